package tail

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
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

// A logger may keep half a line in its buffer, and create the next log only when it has a line. These are the times after which that is reported.
const (
	unterminatedMax = time.Hour
	missingLogMax   = 24 * time.Hour
)

// reportStalled warns once if the last file has long been waiting for the end of a line, or for the next log.
func (r *reader) reportStalled() {
	idle := time.Since(r.info.ModTime())
	switch {
	case r.stalled || r.searchErr != nil:
		return
	case r.isWrittenAfterRotation():
		r.Notify(fmt.Sprintf("%s is empty, and its logger still writes to the rotated file: have it reopen the log, because its lines are lost "+
			"once that file is compressed or deleted", r.Path))
	case r.mayHaveHiddenWriter():
		r.Notify(fmt.Sprintf("%s has had no line since its last file was compressed: if its logger has not reopened it, lines are missing; "+
			"to have that noticed, keep --follow running, or run omnibus as the logger's user on Linux", r.Path))
		if empty := r.finished.emptyLog; empty != nil {
			reported := *empty
			reported.Reported = r.sum.Bytes
			r.finished.setEmptyLog(&reported)
		}
	case r.Neighbors != nil:
		return
	case idle > unterminatedMax && !r.buffer.keepNULs && !r.endsLine(nil):
		r.Notify(fmt.Sprintf("the last line of %s is not terminated: it waits for its end, or for the next log's first line; "+
			"if lines end in another way, set --delimiter", r.file.Name()))
	case r.ExitAtEnd && r.missing.err != nil && (idle > missingLogMax || !strings.Contains(filepath.Base(r.file.Name()), r.stem())):
		r.Notify(fmt.Sprintf("%s does not exist, and its last file is %s, from %s: check that the logger still uses this name",
			r.Path, r.file.Name(), r.info.ModTime().Format(time.RFC3339)))
	default:
		return
	}
	r.stalled = true
}

// isWrittenAfterRotation reports whether this process has read text that the file got well after an empty log had taken its place.
func (r *reader) isWrittenAfterRotation() bool {
	empty := r.finished.emptyLog
	return empty != nil && r.plain && r.sum.Bytes > r.known.Bytes && r.born.Before(empty.Born) &&
		r.info.ModTime().Sub(latest(empty.Modified, empty.Born)) > errorGracePeriod
}

// mayHaveHiddenWriter reports whether the logger may still write to the file that a compression has deleted, without that being noticed.
// If an empty log follows the file, it is true only once.
func (r *reader) mayHaveHiddenWriter() bool {
	empty := r.finished.emptyLog
	if r.plain || !keepsRotatedOpen || r.findsWriters(r.info) {
		return false
	}
	if empty == nil { // a spool's file may be compressed when it is complete
		return r.missing.err != nil && (r.Neighbors == nil || MayBeActiveLog(r.Path, r.info.ModTime()))
	}
	return empty.Reported == 0
}

// findReturnedLog returns the file at the path if that is the last one, which has ended, and has unread text. A rotation or the change of
// a link may be undone before the next file is opened.
func (f *Follower) findReturnedLog() (log foundFile, found bool) {
	log = f.newReadSet().log
	if log.info == nil || !os.SameFile(log.info, f.last.info) || !f.isAtPath(f.last) {
		return log, false
	}
	same := (&FinishedFile{Fingerprint: *f.last.sum}).matches(log)
	if end := TextEnd(f.Path, log.info.Size()); end == 0 || end == f.bytesRead() && same {
		return log, false
	}
	if same {
		f.Notify(movedBackMessage(f.Path, f.bytesRead()))
	}
	return log, true
}

func movedBackMessage(path string, sent int64) string {
	return fmt.Sprintf("%s is a rotated file that was moved back: it counts as a new log, so its first %d bytes are sent twice", path, sent)
}
