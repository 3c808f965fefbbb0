package tail

import (
	"errors"
	"io/fs"
)

// CaughtUp reports whether the follower has been at the end of the log. All text that it returns from then on was written
// after the follower was created. Only the reading goroutine may call it.
func (f *Follower) CaughtUp() bool { return f.caughtUp }

// noSuccessor is called when a file is read to its end and successor has found no other. That is the end of the log, unless
// the search may have missed a file.
func (f *Follower) noSuccessor() {
	if f.unsure == nil && (f.missing.err == nil || errors.Is(f.missing.err, fs.ErrNotExist)) {
		f.caughtUp = true
	}
}
