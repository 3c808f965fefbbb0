package journalsource

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/forwarder"
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// errDiskBehind means that too much data is waiting to be written to disk.
var errDiskBehind = errors.New("the journal's disk is not keeping up")

// Append adds a group to the journal: see forwarder.Forwarder.Append. It waits for room or for the disk for up to *wait, and subtracts the
// time that it took. If *wait is negative, it does not wait.
func (s *Source) Append(
	ctx context.Context, group journal.RecordGroup, wait *time.Duration, waiterOf func(i int) forwarder.Waiter, result *recordbatch.Result,
) (last uint64, err error) {
	if err := s.checkSendable(group); err != nil {
		return 0, err
	}

	var room, counted <-chan struct{}
	for {
		tryAppend := func() (uint64, error) { return s.log.TryAppendGroup(group) }
		last, err := s.forwarder.Append(len(group.Records), tryAppend, waiterOf, result)
		if err == nil {
			return last, nil
		}

		full, isFull := errors.AsType[*journal.FullError](err)
		switch {
		case isFull && s.rejectsStuck && s.forwarder.WaitReason(group.Records[0].Topic) != nil:
			err = s.fullError(s.timeout, full)
		case isFull && room == nil:
			err = nil // try once more, with the signals
		case isFull:
			err = s.within(ctx, wait, func(ctx context.Context) error { return s.waitForRoom(ctx, room, counted, full) })
		case errors.Is(err, journal.ErrWouldBlock):
			err = s.within(ctx, wait, func(ctx context.Context) error { return s.waitForDisk(ctx, group) })
		}
		if err != nil {
			return 0, err
		}

		// The signals are taken before the append, so that room made in the meantime ends the wait.
		room = s.spaceFreed.next()
		counted = s.sharesCounted.next()
	}
}

// within calls block with a timeout of *wait, and subtracts the time that it took.
func (s *Source) within(ctx context.Context, wait *time.Duration, block func(context.Context) error) error {
	began := time.Now()
	ctx, cancel := context.WithTimeoutCause(ctx, max(*wait, 0), s.timeout)
	defer cancel()

	err := block(ctx)
	if *wait >= 0 {
		*wait = max(*wait-time.Since(began), 0)
	}
	return err
}

// waitForRoom waits until room or counted is closed, after which a full journal may have room.
func (s *Source) waitForRoom(ctx context.Context, room, counted <-chan struct{}, full *journal.FullError) error {
	select {
	case <-room:
		return nil
	case <-counted:
		return nil
	case <-s.forwarder.Closing():
		return forwarder.ErrClosed
	case <-ctx.Done():
		return s.fullError(context.Cause(ctx), full)
	}
}

// waitForDisk waits until the journal has written enough to take a group.
func (s *Source) waitForDisk(ctx context.Context, group journal.RecordGroup) error {
	err := s.log.WaitForSpace(ctx, group)
	if err != nil && s.log.Err() == nil {
		return fmt.Errorf("%w: %w", err, errDiskBehind)
	}
	return err
}

// FullError is why an Append has found no room. It matches the cause that ended its wait.
type FullError struct {
	// FreeBytes is the room that the journal had for all topics together.
	FreeBytes int64

	text  string
	cause error
}

// Error returns the sizes, the topic that holds the room, and why.
func (e *FullError) Error() string { return e.text }

// Unwrap returns the cause that ended the wait.
func (e *FullError) Unwrap() error { return e.cause }

// oldestPending is the first record of a journal that has no outcome.
type oldestPending struct {
	position uint64
	topic    string
}

// fullError returns the error for a record that did not fit into the journal before a wait ended with cause.
func (s *Source) fullError(cause error, full *journal.FullError) error {
	text := fmt.Sprintf("the journal is full, with %d bytes of BytesMax (%d): ", full.Bytes, full.BytesMax)
	var ownTrouble error
	if full.Topic != "" {
		text = fmt.Sprintf("the journal is full, with %d bytes of BytesMax (%d) and the rest kept for other topics: ", full.Bytes, full.BytesMax)
		ownTrouble = s.forwarder.WaitReason(full.Topic)
	}

	oldest := s.oldestPendingRecord()
	switch {
	case full.Needed > full.BytesMax:
		text = fmt.Sprintf("the record needs %d bytes, but the journal's BytesMax is %d: raise it", full.Needed, full.BytesMax)
	case oldest == nil:
		text += "its records were sent, and their space is being freed; slow down or raise BytesMax"
	case s.forwarder.IsOverflow(oldest.position):
		text += fmt.Sprintf("its oldest record, number %d for topic %q, was rejected, and %v", oldest.position, oldest.topic, s.OverflowError())
	case ownTrouble != nil && full.Topic != oldest.topic:
		text += fmt.Sprintf("topic %q %s", full.Topic, s.waitingText(full.Topic, ownTrouble))
	default:
		text += fmt.Sprintf("its oldest record, number %d for topic %q, ", oldest.position, oldest.topic)
		if why := s.forwarder.WaitReason(oldest.topic); why != nil {
			text += s.waitingText(oldest.topic, why)
		} else {
			text += "is not acknowledged yet; slow down or raise BytesMax"
		}
	}

	if !errors.Is(cause, s.timeout) {
		text = fmt.Sprintf("%v: %s", cause, text)
	}
	return &FullError{FreeBytes: full.BytesMax - full.Bytes, text: text, cause: cause}
}

// waitingText says why a topic's records wait, and what to do.
func (s *Source) waitingText(topic string, why error) string {
	return fmt.Sprintf("is waiting: %v; fix that, or stop the program and set the topic's records aside: omnibus journal refuse %s %s",
		why, sysfile.QuotePath(s.log.Dir()), topic)
}

// oldestPendingRecord returns the journal's first record without an outcome, or nil.
func (s *Source) oldestPendingRecord() *oldestPending {
	position, ok := s.log.OldestPending()
	if !ok {
		return nil
	}
	if known := s.oldest.Load(); known != nil && known.position == position { // TryEnqueue may fail millions of times
		return known
	}
	reader := s.log.Reader(position)
	defer reader.Seek(0) // releases its memory
	r, position, ok, _ := reader.TryNext()
	if !ok {
		return nil
	}
	oldest := &oldestPending{position, r.Topic}
	s.oldest.Store(oldest)
	return oldest
}

// spaceFreedSignal lets callers wait until a segment of the journal is removed.
type spaceFreedSignal struct {
	sync.Mutex
	freed chan struct{}
}

// next returns a channel that is closed when records have been removed.
func (r *spaceFreedSignal) next() <-chan struct{} {
	r.Lock()
	defer r.Unlock()
	if r.freed == nil {
		r.freed = make(chan struct{})
	}
	return r.freed
}

func (r *spaceFreedSignal) broadcast() {
	r.Lock()
	defer r.Unlock()
	if r.freed != nil {
		close(r.freed)
		r.freed = nil
	}
}
