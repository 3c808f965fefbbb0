package folder_test

import (
	"context"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/root"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// limitedDisk is a file that takes no more than free bytes.
type limitedDisk struct {
	mu           sync.Mutex
	text         strings.Builder
	free, failed int
}

func (d *limitedDisk) Write(p []byte) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	n, _ := d.text.Write(p[:min(len(p), d.free)])
	if d.free -= n; n < len(p) {
		d.failed++
		return n, syscall.ENOSPC
	}
	return n, nil
}

func (d *limitedDisk) setFree(bytes int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.free = bytes
}

func (d *limitedDisk) state() (text string, failed int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.text.String(), d.failed
}

func TestFollow_AReportWaitsForFreeSpaceUntilASignal(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		disk := &limitedDisk{free: 1 << 20}
		ctx, cancel := context.WithCancelCause(s.Context())
		defer cancel(nil)
		factory, code := &cli.Factory{IO: &cli.IO{Out: io.Discard, Err: disk}, Getenv: func(string) string { return "" }}, make(chan int, 1)
		var exitedAtOnce atomic.Bool
		factory.Exit = func(code int) { exitedAtOnce.Store(code == cli.ExitFatal) }
		s.add("app.log", `{"k":1}`+"\n")
		go func() {
			code <- root.Execute(ctx, factory, s.args(argument, []string{"--follow", "--key", ".k", "--on-bad-input", "skip"}))
		}()
		s.await(1)
		failReport := func() {
			_, before := disk.state()
			disk.setFree(5)
			s.add("app.log", "no JSON\n"+`{"k":2}`+"\n")
			testutil.Eventually(s, "a write has failed", func() bool { _, failed := disk.state(); return failed > before })
		}
		failReport()
		disk.setFree(1 << 20)
		s.await(2)
		testutil.Eventually(s, "the report is complete", func() bool {
			text, _ := disk.state()
			return strings.Contains(text, "\nomnibus: "+s.path("app.log")+":2")
		})
		failReport()
		cancel(cli.ErrInterrupted)
		if <-code; !exitedAtOnce.Load() {
			s.Error("the command has ended regularly, and so has saved its progress past the report")
		}
	})
}
