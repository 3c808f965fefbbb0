package tail

import (
	"errors"
	"fmt"
	"io/fs"
	"time"
)

// trouble is an error that may be temporary.
type trouble struct {
	err   error
	since time.Time // zero for none
	told  bool
}

// note reports an error once, when it has lasted for patience. It also reports the end of a reported error.
func (f *Follower) note(t *trouble, err error) {
	switch t.err = err; {
	case err == nil:
		if t.told {
			f.Tell(fmt.Sprintf("%s can be read again", f.Path))
		}
		*t = trouble{}
	case t.since.IsZero():
		t.since = time.Now()
	case t.told || time.Since(t.since) < patience:
	case f.ExitAtEnd:
		if t != &f.missing || !errors.Is(err, fs.ErrNotExist) { // rotated files can be read without the log
			f.Fail(err)
		}
	default:
		t.told = true
		f.Tell(fmt.Sprintf("%v: waiting until it can be read", err))
	}
}
