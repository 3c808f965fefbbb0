package forwarder

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/callbacks"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// forward passes a record to the pipeline, unless an earlier session has dealt with it. taken is false if there was no
// room within the time.
func (r *queueReader) forward(
	ctx context.Context, t *topicState, p *partitionState, partition int32, stored *journal.Record, position uint64,
	wait time.Duration,
) (taken bool, err error) {
	if r.table != nil {
		r.table.Handed(position, stored.Topic, partition)
	}
	if _, lost := slices.BinarySearch(r.lost, position); lost {
		return true, nil
	}
	switch r.decide(t, p, partition, stored, position) {
	case checkpoint.Keep:
		return true, r.Owner.Refuse(stored, partition, position, InQueue, errRefusedBefore)
	case checkpoint.Skip:
		if position < t.cursor.From(partition) { // it may just have moved the checkpoint, which is not saved yet
			p.acked.Store(max(p.acked.Load(), position))
		}
		r.settled(position)
		r.Owner.Found(stored, partition, position)
		return true, nil
	case checkpoint.Renew, checkpoint.Stop:
		return false, nil
	}
	if r.holds {
		if !r.previousMappingDone(t, position) {
			return false, nil
		}
		reason, err := r.table.Held(position, stored)
		if err != nil {
			return false, err
		}
		if reason != "" {
			return r.refuse(t, p, partition, stored, position, InQueue, errors.New(reason))
		}
	}
	route := r.pipeline.Known(stored.Topic)
	if r.awaited(p, route, stored.Topic, partition) {
		return false, nil
	}
	p.open.Add(1)
	where, err := r.put(ctx, partition, stored, position, wait)
	if err == nil {
		p.last.Store(position) // before progress says that it was passed on
		return true, nil
	}
	p.open.Add(-1)
	switch {
	case ctx.Err() != nil: // the cause may be the failure of another record
		return false, context.Cause(ctx)
	case where == "partitioner" && route == nil: // the record has not waited for its partition yet
		return false, nil
	case r.outgrowsBuffer(err, position):
		return false, errSmallBuffer
	case tooLarge(err), errors.Is(err, pipeline.ErrInvalidRecord):
		return r.refuse(t, p, partition, stored, position, where, err)
	case errors.Is(err, accumulator.ErrFull), errors.Is(err, pipeline.ErrPending), errors.Is(err, callbacks.ErrQueueFull):
		return false, nil
	}
	return false, fmt.Errorf("record for topic %q (%s): %w", stored.Topic, where, err)
}

// put appends a record to its partition, with its position as the tag.
func (r *queueReader) put(
	ctx context.Context, partition int32, stored *journal.Record, position uint64, wait time.Duration,
) (where string, err error) {
	var entry recordbatch.Entry
	entry.Record.Key, entry.Record.Value = stored.Key, stored.Value
	entry.Record.Headers, entry.Record.HeaderCount = r.encodeHeaders(stored), int32(len(stored.Headers))
	how := accumulator.AppendOptions{Wait: wait, Tag: position, Callback: r.Owner.Callback(position)}
	return r.pipeline.Put(ctx, stored.Topic, partition, r.clock.timestamp(stored.Timestamp, position), &entry, &how)
}

// encodeHeaders returns the headers of a record as a batch has them. They are valid until the next call.
func (r *queueReader) encodeHeaders(stored *journal.Record) []byte {
	r.headers = r.headers[:0]
	for _, h := range stored.Headers {
		r.headers = recordbatch.AppendHeader(r.headers, h.Key, h.Value)
	}
	return r.headers
}

func tooLarge(err error) bool {
	_, is := errors.AsType[*bufferpool.TooLargeError](err)
	return is
}

// errSmallBuffer ends a session, so that the next one has a larger buffer.
var errSmallBuffer = errors.New("a stored record is larger than buffer.memory, which is raised for this process")

// outgrowsBuffer reports whether a record of an earlier process needs a larger buffer, and notes the size. That process may have
// a request with it in flight. To refuse the record would be untrue then, and would duplicate the records behind it.
func (r *queueReader) outgrowsBuffer(err error, position uint64) bool {
	large, is := errors.AsType[*bufferpool.TooLargeError](err)
	if !is || position >= r.begun || large.Wanted+recordbatch.BatchHeaderLen <= r.bufferBytesMin {
		return false
	}
	r.bufferBytesMin = 2 * (large.Wanted + recordbatch.BatchHeaderLen) // so that growing records end few sessions
	return true
}

// refuse refuses a record that must not be sent. taken is false if this has to wait.
func (r *queueReader) refuse(
	t *topicState, p *partitionState, number int32, stored *journal.Record, position uint64, where string, why error,
) (taken bool, err error) {
	if !t.cursor.Reject(number, position, tooLarge(why), p.open.Load() > 0) {
		return false, nil
	}
	if err := r.Owner.Refuse(stored, number, position, where, why); err != nil {
		return false, err
	}
	// This must be saved before the next record of the partition gets the sequence number of this one.
	return true, r.checkpointer.Sync()
}

// errRefusedBefore is the error of a record that was refused in an earlier process, which may not have reported it.
var errRefusedBefore = errors.New("it was refused before the last restart")
