package produce

import (
	"errors"
	"io"
	"sync/atomic"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/syserr"
)

// checkedStderr notices that a message was lost. --resume gives most warnings only once, so its exit code must then show that.
type checkedStderr struct {
	io.Writer
	full atomic.Bool
}

// Write records a full disk. A closed stream is the user's choice.
func (w *checkedStderr) Write(p []byte) (int, error) {
	n, err := w.Writer.Write(p)
	if syserr.IsDiskFull(err) {
		w.full.Store(true)
	}
	return n, err
}

func (w *checkedStderr) err() error {
	if !w.full.Load() {
		return nil
	}
	return cli.Fatal(errors.New("warnings were lost on a full disk"))
}
