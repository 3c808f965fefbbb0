package folder_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/folder"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// countingJournal is a folder.Output that only counts records.
type countingJournal struct {
	memoryJournal
	records atomic.Int64
}

func (j *countingJournal) Store(_ context.Context, _ string, records []omnibus.Record, _ omnibus.JournalNote) error {
	j.records.Add(int64(len(records)))
	return nil
}

// BenchmarkFollow_AllLogsRotate measures the time from a rotation of all logs, as logrotate does each night, until their lines are stored.
func BenchmarkFollow_AllLogsRotate(b *testing.B) {
	for _, logs := range []int{200, 2000} {
		b.Run(fmt.Sprint(logs), func(b *testing.B) {
			dir, out, written := b.TempDir(), new(countingJournal), int64(0)
			round := func(rotation int) {
				for i := range logs {
					path := filepath.Join(dir, fmt.Sprintf("app%d.log", i))
					for n := rotation; n > 1; n-- {
						os.Rename(fmt.Sprint(path, ".", n-1), fmt.Sprint(path, ".", n))
					}
					os.Rename(path, path+".1")
					if written++; os.WriteFile(path, fmt.Appendln(nil, "line", written), 0o600) != nil {
						b.Fatal("cannot write ", path)
					}
				}
			}
			await := func() {
				testutil.Eventually(b, "all lines are stored", func() bool { return out.records.Load() == written })
			}
			round(0)
			ctx, cancel := context.WithCancel(b.Context())
			var running sync.WaitGroup
			defer running.Wait()
			defer cancel()
			running.Go(func() {
				folder.Run(ctx, folder.Config{
					Patterns: []string{filepath.Join(dir, "*.log")}, Dir: b.TempDir(), Started: time.Now(), Follow: true, Input: &input.Options{},
					RecordBytesMax: 1 << 20, Output: out, Notify: func(string) {}, Recover: func() {},
				})
			})
			await()
			b.ReportAllocs()
			before := cpuTime()
			for rotation := 1; b.Loop(); rotation++ {
				round(rotation)
				await()
			}
			b.ReportMetric(float64((cpuTime()-before).Microseconds())/float64(b.N*logs), "CPU-µs/log")
		})
	}
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
