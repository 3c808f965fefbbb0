package produce

import (
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/syserr"
)

// fullDiskRetry is the pause between two attempts to write a message to a full disk.
const fullDiskRetry = 200 * time.Millisecond

// checkedStderr keeps a full disk from losing a message unnoticed, because --resume gives most warnings only once.
type checkedStderr struct {
	io.Writer
	// waitUntil ends the waiting for free space. It is nil if the run ends by itself, so that its exit code can show the loss.
	waitUntil <-chan struct{}
	lost      atomic.Bool
}

// Write waits for free space, or records the loss. A closed stream is the user's choice.
func (w *checkedStderr) Write(p []byte) (written int, err error) {
	for {
		n, err := w.Writer.Write(p[written:])
		if written += n; !syserr.IsDiskFull(err) {
			return written, err
		}
		if !w.awaitRetry() {
			w.lost.Store(true)
			return written, err
		}
	}
}

func (w *checkedStderr) awaitRetry() bool {
	if w.waitUntil == nil {
		return false
	}
	select {
	case <-time.After(fullDiskRetry):
		return true
	case <-w.waitUntil:
		return false
	}
}

func (w *checkedStderr) err() error {
	if !w.lost.Load() {
		return nil
	}
	return cli.Fatal(errors.New("warnings were lost on a full disk"))
}
