package tail

import (
	"errors"
	"io/fs"
)

// ErrEnd is returned by Open and Read at the end of the log, if Config.ExitAtEnd is set. Unlike io.EOF it does not end the
// last line.
var ErrEnd = errors.New("reached the end of the log")

// CaughtUp reports whether the follower has been at the end of the log. All text that it returns from then on was written
// after the follower was created. Only the reading goroutine may call it.
func (f *Follower) CaughtUp() bool { return f.caughtUp }

// handleEndOfLog is called when a file is read to its end and successor has found no other. That is the end of the log, unless
// the search may have missed a file.
func (f *Follower) handleEndOfLog() {
	if f.searchErr != nil || f.missing.err != nil && !errors.Is(f.missing.err, fs.ErrNotExist) {
		return
	}
	f.caughtUp = true
	f.reportDroppedSuccessors(foundFile{})
	ends := f.ExitAtEnd && (f.Linger == nil || !f.Linger())
	f.checkLateWrites(ends)
	if ends {
		f.Fail(ErrEnd)
	}
}
