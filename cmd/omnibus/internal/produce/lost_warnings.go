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
	// waits is set while a run that only a signal ends is under way. Any other run shows the loss in its exit code.
	waits       atomic.Bool
	interrupted <-chan struct{}
	exit        func(code int)
	lost        atomic.Bool
}

// Write waits for free space, or records the loss. A closed stream is the user's choice.
func (w *checkedStderr) Write(p []byte) (written int, err error) {
	for {
		n, err := w.Writer.Write(p[written:])
		if written += n; !syserr.IsDiskFull(err) {
			return written, err
		}
		if !w.waits.Load() || !w.awaitRetry() {
			w.lost.Store(true)
			return written, err
		}
	}
}

// awaitRetry ends the process at a signal. A regular exit would save the progress past the message, so that no later run gives it.
func (w *checkedStderr) awaitRetry() bool {
	select {
	case <-time.After(fullDiskRetry):
		return true
	case <-w.interrupted:
		w.exit(cli.ExitFatal)
		return false
	}
}

func (w *checkedStderr) err() error {
	if !w.lost.Load() {
		return nil
	}
	return cli.Fatal(errors.New("warnings were lost on a full disk"))
}
