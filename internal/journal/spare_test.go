package journal

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sim/disk"
	"github.com/omnibus-kafka/omnibus/internal/syserr"
)

// TestALogThatFilledItsDiskGoesOnWhenItsRecordsAreDone uses a disk on which only the log itself can free space.
func TestALogThatFilledItsDiskGoesOnWhenItsRecordsAreDone(t *testing.T) {
	for seed := range uint64(200) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			files := disk.New(random)
			l := mustOpen(t, "journal", Options{
				ReserveBytes: 4096, SegmentBytes: 1000 << random.IntN(10), TailBytes: 4 * 5000, Files: files,
			})
			files.SetCapacity(20_000 + random.Int64N(100_000))
			for range 5 {
				for l.Err() == nil {
					for range 1 + random.IntN(20) {
						ctx, stop := context.WithTimeout(t.Context(), time.Second)
						_, err := l.AppendContext(ctx, &Record{Value: make([]byte, random.IntN(3000))})
						if stop(); err != nil && !errors.Is(err, context.DeadlineExceeded) {
							t.Fatal(err)
						}
					}
					synctest.Wait()
				}
				for tries := 1; l.Err() != nil; tries++ {
					if tries > 10 {
						t.Fatalf("seed %d: still full, with %d bytes in %+v: %v", seed, files.UsedBytes(), l.Segments(), l.Err())
					}
					before := l.SyncedPosition() + 1
					l.Completed().Add(int(before), func(i int) uint64 { return uint64(i) })
					if err := l.Save(make([]byte, 500), before); err != nil && !syserr.IsDiskFull(err) {
						t.Fatal(err)
					}
					time.Sleep(time.Second)
				}
			}
			files.SetCapacity(-1)
		})
	}
}

func TestALogOpensOnAFullDiskAndIsRead(t *testing.T) {
	for _, spillAfter := range []time.Duration{0, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			files := disk.New(rand.New(rand.NewPCG(1, 2)))
			o := Options{Generations: true, SpillAfter: spillAfter, Files: files}
			l := mustOpen(t, "journal", Options{Generations: true, Files: files})
			mustStore(t, l, "a")
			l.Close()
			files.Remove(l.folder.path(spareName))
			files.SetCapacity(0)
			l = mustOpen(t, "journal", o)
			r := l.Reader(1)
			if values := valuesFrom(t, r); len(values) != 1 {
				t.Errorf("read %q", values)
			}
			if _, err := l.Append(&Record{}); err != nil {
				t.Fatal(err)
			}
			// Otherwise the next process would use its position again.
			if values := valuesFrom(t, r); len(values) > 0 {
				t.Errorf("read %q before there was a segment for it", values)
			}
			files.SetCapacity(-1)
			time.Sleep(time.Second)
			if values := valuesFrom(t, r); len(values) != 1 {
				t.Errorf("then read %q", values)
			}
		})
	}
}

func TestLog_DoesNotKeepTheSizeOfAnOversizedSegment(t *testing.T) {
	const segmentBytes = 8 << 10
	dir, options := t.TempDir(), Options{SegmentBytes: segmentBytes, Generations: true}
	l := mustOpen(t, dir, options)
	mustStore(t, l, strings.Repeat("x", 10*segmentBytes), "a")
	if err := errors.Join(l.Remove(l.Segments()[0].First), l.Close()); err != nil {
		t.Fatal(err)
	}
	l = mustOpen(t, dir, options)
	mustStore(t, l, "b")
	for _, s := range l.Segments() {
		if file, err := os.ReadFile(s.Path); err != nil || len(file) > segmentBytes {
			t.Errorf("%s has %d bytes, want at most %d: %v", s.Path, len(file), segmentBytes, err)
		}
	}
	if got := valuesFrom(t, l.Reader(0)); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("the log has %.20q", got)
	}
}
