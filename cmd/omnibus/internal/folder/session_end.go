package folder

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// end records how the session has ended.
func (s *readSession) end(ctx context.Context, err error) {
	if s.err != nil {
		err = s.err
	}
	if cause, ok := errors.AsType[fatalError](err); ok {
		s.fail(cause.error)
	}
	s.matching <- struct{}{}
	defer func() { <-s.matching }()
	s.mu.Lock()
	defer s.mu.Unlock()
	e, failed := s.entry, s.entry.failure != ""
	e.running, e.ran, e.failure = false, true, ""
	s.running, s.changes = s.running-1, s.changes+1
	defer s.endTurn()
	if s.resident {
		s.lingering--
	}
	if s.follower != nil {
		e.Late, s.losses = s.finishedFiles(), append(s.losses, s.follower.Losses()...)
	}
	switch {
	case ctx.Err() != nil:
		if failed {
			e.failure = "interrupted"
		}
		if e.Seen.Modified == s.observed.Modified { // the next run would see no change
			s.reportTouched()
		}
	case s.gone:
		e.Closed = true
		s.closeIdleFile(e)
		if next := s.byPath[e.Path]; next != nil && next.now.Inode == e.Part.Inode { // it was truncated, and may get the same header again
			e.forgetEarlierTextsOf(e.Part.Inode)
			e.Part.Inode = 0
		}
	case err == nil || errors.Is(err, tail.ErrEnd):
		if s.once {
			s.reportLostEnd(e)
		}
		e.Seen, e.caughtUp, e.Stopped = s.seen(), s.observedAt, false
		s.stale = s.stale || failed
		s.reportTouched()
	case err == errGone && s.stopped && !s.Resend && e.Lines > 0 && e.now.fileStat != fileStat{} && e.now.Rotated == 0:
		s.failFile(fmt.Errorf("%s was changed after it had stopped at bad input, and its earlier text was sent up to line %d: "+
			"--on-doubt again sends it from its beginning, as a new log needs; only if it still begins with those lines, "+
			"you can instead remove it, and send its other lines as a new file: the next run then reports the removal once, with exit code 4", e.Path, e.Lines), true)
	case err == errGone || err == errFinished:
		if e.Part.Bytes == 0 {
			e.Part.Fingerprint = s.at.Part.Fingerprint
		}
		s.detachFromPath(e)
		if s.stale, e.unmatched, e.Closed = true, true, err == errFinished; e.Closed {
			s.closeIdleFile(e)
		}
	case err == errReassign || errors.Is(err, tail.ErrRotating):
		s.stale, e.wake, e.ran = true, true, false // newer files must still wait for it
	default:
		cause, bad := errors.AsType[*input.BadInputError](err)
		_, unreadable := errors.AsType[*text.ReadError](err)
		if e.Stopped = bad; bad {
			err = fmt.Errorf("%w; the rest of this file waits: --on-bad-input skip or dlq %s%s", err, effectOfSkipping(cause), e.resendCaveat())
		} else if unreadable && e.Compressed && e.Lines > 0 {
			err = fmt.Errorf("%w; its first %d lines are sent, and are sent again unless it is completed in place, as by rsync --inplace", err, e.Lines)
		}
		s.failFile(err, bad || errors.Is(err, errNoteTooLong) || unreadable && !errors.As(err, new(*fs.PathError)))
	}
}

// failFile reports the error of a file. If its text is the cause, it is tried again only after it has changed.
func (s *readSession) failFile(err error, byText bool) {
	e := s.entry
	e.failure, e.tried, e.retry = err.Error(), pathState{Rotated: 1}, time.Now().Add(lingerMin)
	if byText {
		e.tried, e.retry = s.observed, time.Now().Add(s.lingerTime())
	}
	s.notifyOnce(e.failure)
}

func effectOfSkipping(bad *input.BadInputError) string {
	if bad.EndsFile {
		return "would send none of it"
	}
	return "continues"
}

// resendCaveat qualifies the advice of a parser, which does not know that the earlier lines are stored.
func (e *fileEntry) resendCaveat() string {
	if e.Lines == 0 {
		return ""
	}
	return "; its earlier lines are sent, and a corrected file or another syntax can only be sent from the beginning"
}
