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
	_, bad := errors.AsType[*input.BadInputError](err)
	_, unreadable := errors.AsType[*text.ReadError](err)
	damaged, stored := unreadable && !errors.As(err, new(*fs.PathError)), uint32(0)
	if (bad || damaged) && ctx.Err() == nil {
		stored = s.checksumBeforeBadInput(ctx)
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
	switch retry := e.recordRetry(err); {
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
		s.passOnWait(e)
		if next := s.byPath[e.Path]; next != nil && next.now.Inode == e.Part.Inode { // it was truncated, and may get the same header again
			e.forgetEarlierTextsOf(e.Part.Inode)
			e.Part.Inode = 0
		}
	case err == nil || errors.Is(err, tail.ErrEnd):
		if s.once {
			s.reportLostEnd(e)
		}
		e.Seen, e.caughtUp, e.Stopped, e.StoredCRC = s.seen(), s.observedAt, false, 0
		s.stale = s.stale || failed
		s.reportTouched()
	case err == errGone || err == errFinished:
		if e.Part.Bytes == 0 {
			e.Part.Fingerprint = s.at.Part.Fingerprint
		}
		s.detachFromPath(e)
		if s.stale, e.unmatched, e.Closed = true, true, err == errFinished; e.Closed {
			s.closeIdleFile(e)
		}
	case retry:
		s.stale, e.wake, e.ran = true, true, false // newer files must still wait for it
	default:
		if bad || damaged {
			s.urgent = s.urgent || stored != e.StoredCRC
			e.Stopped, e.StoredCRC = true, stored
			err = e.withCorrectionAdvice(err)
		}
		if isDisturbed(err) {
			err = fmt.Errorf("%s is not sent, because no attempt has found the file that was read last (%w): move it away, or copy it to a new name "+
				"to send it from its beginning", e.Path, err)
		}
		s.recordGrowth(e)
		s.failFile(err, bad || damaged || errors.Is(err, errNoteTooLong))
	}
}

// retries are successive sessions that a rotation seems to have disturbed.
type retries struct {
	count int
	since time.Time
}

// No rotation explains more of them, over a longer time, while the path does not change.
const (
	retriesMax  = 5
	retryingMax = 30 * time.Second
)

// recordRetry records the end of a session. It reports whether another one must follow at once, without a report.
func (e *fileEntry) recordRetry(err error) (retry bool) {
	if !isDisturbed(err) || e.retries.count == 0 || e.retries.since.Before(e.changed) {
		e.retries = retries{since: time.Now()}
	}
	if !isDisturbed(err) {
		return false
	}
	e.retries.count++
	return e.retries.count <= retriesMax || time.Since(e.retries.since) <= retryingMax
}

func isDisturbed(err error) bool { return err == errReassign || errors.Is(err, tail.ErrRotating) }

// failFile reports the error of a file. If its text is the cause, it is tried again only after it has changed.
func (s *readSession) failFile(err error, byText bool) {
	e := s.entry
	e.failure, e.tried, e.retry = err.Error(), pathState{Rotated: 1}, time.Now().Add(lingerMin)
	if byText {
		e.tried, e.retry = s.observed, time.Now().Add(s.lingerTime())
	}
	s.notifyOnce(e.failure)
}
