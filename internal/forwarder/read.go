package forwarder

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/journal"
)

// sourceReader reads the source and passes its records to the pipeline, in order for each partition. A
// partition that accepts no more records, because its broker is unavailable, falls behind. The first reader then
// continues with the other partitions, and a second reader returns to the records that it skipped.
type sourceReader struct {
	*session
	topics  map[string]*topicState
	active  []*topicState // the topics that had records since the last call of checkPartitionCounts
	headers []byte        // memory for the encoded headers of one record

	encoder     Encoder              // or nil
	unencodable map[*topicState]bool // the topics whose wait reason is an Encoding.Cause

	first, second Reader
	next          uint64 // the next position of the first reader
	skipped       int64  // how many pending records the first reader skipped
	lagging       map[*partitionState]bool
	catchingUp    bool // whether the second reader is catching up with the first
	moved         bool // whether it has passed on a record in this round
	pause         time.Duration
	nextRoundAt   time.Time // when it starts the next round
	putTimeout    time.Duration
	recovering    sync.WaitGroup
}

const (
	// recordsPerTurn is the number of records that the first reader reads before it is the second reader's turn. The
	// second reader reads more of them per turn, so that it catches up.
	recordsPerTurn = 1000
	// pauseMin and pauseMax limit the pause between two rounds of the second reader.
	pauseMin = time.Millisecond
	pauseMax = time.Second
	// putTimeoutMax is how long the first reader waits for room before a partition falls behind. It is halved after each
	// wait without success.
	putTimeoutMax = 100 * time.Millisecond
	// noWait is the wait of the second reader.
	noWait = -1
)

func newSourceReader(s *session) *sourceReader {
	encoder, _ := s.Source.(Encoder)
	return &sourceReader{
		session:     s,
		topics:      make(map[string]*topicState),
		encoder:     encoder,
		unencodable: make(map[*topicState]bool),
		first:       s.Source.ReadFrom(0),
		second:      s.Source.ReadFrom(0),
		next:        s.progress.next.Load(),
		lagging:     make(map[*partitionState]bool),
		pause:       pauseMin,
		putTimeout:  putTimeoutMax,
	}
}

// run returns nil when the source is closed and all of its records have been passed on.
func (r *sourceReader) run(ctx context.Context) error {
	more, stop := context.WithCancelCause(ctx)
	defer r.recovering.Wait()
	defer stop(nil)
	go func() {
		select {
		case <-r.closing:
			r.Source.WaitReadable(more, r.Source.State().Next-1)
			stop(nil)
		case <-more.Done():
		}
	}()

	for {
		// Both are taken before reading, so that later records start another round.
		drained := more.Err() != nil
		readable := r.Source.State().Readable

		moved, err := r.takeTurns(ctx)
		if err != nil {
			return err // without note, because the record with the error was read but not passed on
		}

		r.updateProgress()
		if err := r.checkPartitionCounts(); err != nil {
			return err
		}

		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case moved:
		case drained && len(r.lagging) == 0:
			return nil
		case len(r.lagging) > 0:
			r.waitForWork(ctx, more, readable)
		default:
			if err := r.Source.WaitReadable(more, readable+1); err != nil && more.Err() == nil {
				return err
			}
		}
	}
}

// takeTurns gives a turn to the first reader, and one to the second if a partition is behind.
func (r *sourceReader) takeTurns(ctx context.Context) (moved bool, err error) {
	moved, err = r.readNewRecords(ctx)
	if err != nil || len(r.lagging) == 0 {
		return moved, err
	}

	caught, err := r.catchUpLaggingPartitions(ctx)
	return moved || caught, err
}

// waitForWork waits until it is time to retry the partitions that are behind, or for new records.
func (r *sourceReader) waitForWork(ctx, more context.Context, readable uint64) {
	if more.Err() == nil {
		bounded, cancel := context.WithDeadline(more, r.nextRoundAt)
		defer cancel()
		r.Source.WaitReadable(bounded, readable+1)
		return
	}

	select {
	case <-time.After(time.Until(r.nextRoundAt)):
	case <-ctx.Done():
	}
}

// updateProgress publishes how far the readers have got.
func (r *sourceReader) updateProgress() {
	next := r.next
	for p := range r.lagging {
		next = min(next, p.next)
	}

	r.progress.publishing.Lock()
	r.progress.lagging.Store(r.skipped)
	r.progress.unpublished.Store(0)
	grown := r.progress.read.Swap(r.next) != r.next
	r.progress.publishing.Unlock()

	// The source removes records only at a save, and no acknowledgement may follow a rejected record. A save also records where a
	// journal ends, so that the next process notices if it is shorter.
	moved := r.progress.next.Swap(next) != next
	if moved || grown && r.traits.KeepsFinished {
		r.checkpointer.SaveSoon()
	}
}

// readNewRecords is the turn of the first reader. moved is false if there was nothing to read.
func (r *sourceReader) readNewRecords(ctx context.Context) (moved bool, err error) {
	for range recordsPerTurn {
		record, position, ok, err := r.first.TryNext()
		if err != nil || !ok {
			return moved, err
		}
		moved = true
		r.next = position + 1

		if r.topics[record.Topic] == nil && r.skipIfFinished(record, position) {
			continue
		}

		t := r.topic(ctx, record.Topic, position)
		if r.lagging[&t.all] {
			r.countSkipped(position, 1)
			continue
		}
		if !t.ready {
			r.markLagging(&t.all, position)
			continue
		}

		if r.encoder != nil {
			encoding, err := r.encode(t, record, position)
			if err != nil {
				return true, err
			}
			if encoding.Wait {
				r.markLagging(&t.all, position)
			}
			record = encoding.Record
			if record == nil {
				continue
			}
		}

		number := r.partitionOf(t, record, position)
		p := r.partition(t, record.Topic, number)
		if r.lagging[p] {
			r.countSkipped(position, 1)
			continue
		}

		var began time.Time
		if r.putTimeout < putTimeoutMax { // reading the clock would be a twentieth of a record's cost
			began = time.Now()
		}

		taken, err := r.forward(ctx, t, p, number, record, position, r.putTimeout)
		switch {
		case err != nil:
			return true, err
		case taken:
			if !began.IsZero() && time.Since(began) > pauseMin {
				r.putTimeout = putTimeoutMax
			}
		default:
			r.putTimeout /= 2
			r.markLagging(p, position)
		}
	}
	return moved, nil
}

// encode calls the encoder, and keeps the topic's wait reason up to date.
func (r *sourceReader) encode(t *topicState, stored *journal.Record, position uint64) (Encoding, error) {
	encoding, err := r.encoder.Encode(position, stored)
	switch {
	case encoding.Cause != nil:
		r.recordWaitReason(t.name, encoding.Cause, !r.unencodable[t])
		r.unencodable[t] = true
	case len(r.unencodable) > 0 && !encoding.Wait && position >= t.all.next:
		r.clearEncodingFailure(t)
	}
	return encoding, err
}

func (r *sourceReader) clearEncodingFailure(t *topicState) {
	if r.unencodable[t] {
		delete(r.unencodable, t)
		r.clearWaitReason(t.name)
	}
}

// skipIfFinished skips a record that the saved checkpoints show as finished. Such a record must not wait for its topic, which may have
// been deleted.
func (r *sourceReader) skipIfFinished(record *journal.Record, position uint64) bool {
	_, lost := slices.BinarySearch(r.lost, position)
	if r.saved == nil || lost {
		return false
	}

	state, partition := r.saved.State(record.Topic, record.Partition, record.Key, position)
	if state != checkpoint.Finished {
		return false
	}

	r.completeFinished(record, partition, position)
	return true
}

func (r *sourceReader) markLagging(p *partitionState, position uint64) {
	p.next = position
	r.lagging[p] = true
	p.caughtUp.Store(false)
	r.countSkipped(position, 1)
}

func (r *sourceReader) countSkipped(position uint64, change int64) {
	if position >= r.progress.done {
		r.skipped += change
	}
}

// catchUpLaggingPartitions is the turn of the second reader.
func (r *sourceReader) catchUpLaggingPartitions(ctx context.Context) (moved bool, err error) {
	if !r.catchingUp {
		if time.Now().Before(r.nextRoundAt) {
			return false, nil
		}
		r.beginCatchUp()
	}

	for range 4 * recordsPerTurn {
		record, position, ok, err := r.second.TryNext()
		if err != nil {
			return false, err
		}
		if !ok || position >= r.next {
			r.finishCatchUp()
			return r.moved, nil
		}

		waits, err := r.forwardSkipped(ctx, record, position)
		if err != nil {
			return false, err
		}
		if waits && !r.seek(position+1) {
			r.finishCatchUp()
			return r.moved, nil
		}
	}
	return true, nil
}

// beginCatchUp begins a round of the second reader, in which each partition that is behind is tried again.
func (r *sourceReader) beginCatchUp() {
	r.catchingUp = true
	r.moved = false
	for p := range r.lagging {
		p.waits = false
	}
	r.seek(0)
}

// seek moves the second reader to the first record, starting at from, whose partition may accept it. It reports whether
// there is one.
func (r *sourceReader) seek(from uint64) bool {
	next := r.next
	for p := range r.lagging {
		if !p.waits {
			next = min(next, max(p.next, from))
		}
	}
	r.second.Seek(next)
	return next < r.next
}

// finishCatchUp ends a round of the second reader. Partitions that accepted all of their records continue with the first
// reader. The others wait for the next round.
func (r *sourceReader) finishCatchUp() {
	r.catchingUp = false
	for p := range r.lagging {
		if !p.waits {
			delete(r.lagging, p)
			p.caughtUp.Store(true)
		}
	}

	for t := range r.unencodable {
		if !r.lagging[&t.all] { // the records that waited were removed from the source
			r.clearEncodingFailure(t)
		}
	}
	if len(r.lagging) == 0 {
		r.skipped = 0 // some of them may have been removed from the source in the meantime
	}

	r.pause = min(2*r.pause, pauseMax)
	if r.moved {
		r.pause = pauseMin
	}
	r.nextRoundAt = time.Now().Add(r.pause)
}

// forwardSkipped passes on a record if the first reader skipped it. waits reports that its partition accepts no more records.
func (r *sourceReader) forwardSkipped(ctx context.Context, record *journal.Record, position uint64) (waits bool, err error) {
	if r.topics[record.Topic] == nil { // see skipIfFinished
		return false, nil
	}

	t := r.topic(ctx, record.Topic, position)
	ofTopic := r.lagging[&t.all] && position >= t.all.next
	if ofTopic && t.all.waits { // the topic may have become ready after this round skipped some of its records
		return false, nil
	}
	if !t.ready {
		t.all.waits = ofTopic
		return ofTopic, nil
	}

	if r.encoder != nil {
		encoding, err := r.encode(t, record, position)
		if err != nil {
			return false, err
		}
		if encoding.Wait {
			t.all.next = position
			t.all.waits = true
			r.lagging[&t.all] = true
			return true, nil
		}
		record = encoding.Record
		if record == nil {
			r.countSkipped(position, -1)
			r.moved = true
			return false, nil
		}
	}
	if ofTopic {
		t.all.next = position + 1
	}

	number := r.partitionOf(t, record, position)
	p := r.partition(t, record.Topic, number)
	late := r.lagging[p]
	isDue := ofTopic
	if late {
		isDue = !p.waits && position >= p.next
	}
	if !isDue {
		return false, nil
	}

	taken, err := r.forward(ctx, t, p, number, record, position, noWait)
	if err != nil {
		return false, err
	}
	if !taken {
		p.next = position
		p.waits = true
		r.lagging[p] = true
		return true, nil
	}
	r.countSkipped(position, -1)
	r.moved = true
	p.next = position + 1
	return false, nil
}
