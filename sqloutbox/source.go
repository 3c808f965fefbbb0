package sqloutbox

import (
	"context"
	"slices"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/journal"
)

// This file is where the relay meets the forwarder. The producer takes the queue for its journal.

// openProducer returns the producer that sends the rows.
func (q *queue) openProducer(ctx context.Context, config omnibus.Config) (*omnibus.Producer, error) {
	q.tracer, config.Journal = findRelayTracer(config.Interceptors), q
	return omnibus.Open(ctx, config)
}

// Validate implements omnibus.Journal.
func (q *queue) Validate() error { return nil }

// Open implements omnibus.Journal.
func (q *queue) Open() (journal.Queue, error) { return q, nil }

// Oldest implements journal.Queue, like the following methods.
func (q *queue) Oldest() uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.mu.pages) > 0 {
		return q.mu.pages[0].first
	}
	return q.mu.next
}

func (q *queue) NextPosition() uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.mu.next
}

func (q *queue) ReadablePosition() uint64 { return q.NextPosition() - 1 }

func (q *queue) WaitReadable(ctx context.Context, position uint64) error {
	for {
		q.mu.Lock()
		next, changed, err := q.mu.next, q.mu.changed, q.mu.err
		q.mu.Unlock()
		if next > position || err != nil {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (q *queue) ReadFrom(position uint64) journal.QueueReader {
	return &reader{queue: q, number: q.readers.Add(1), next: position, limit: readFirst}
}

func (q *queue) Count(from uint64) int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.countLocked(from)
}

// CountLost returns an upper bound for the number of positions in [from, to) that were revoked, by this relay or an earlier one.
// Kafka may have records for them. Rows that a relay removed because they were sent or rejected do not count. A position is
// counted before a reader returns a later one.
func (q *queue) CountLost(from, to uint64) (rows int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, s := range q.mu.vanished {
		if begin, end := max(from, s.From), min(to, s.To); begin < end {
			rows += min(s.Rows, int(end-begin))
		}
	}
	return rows
}

func (q *queue) Has(position uint64) bool {
	saved, ok := q.row(position)
	if !ok {
		return false
	}
	now, err := q.lease.withCurrentChecksums(q.ctx, q.lease.db, []outboxRowRef{saved})
	return err != nil || now[0] == saved && saved.sum != 0 || q.revokePositions(q.ctx, q.lease.db, now) != nil // after an error the row is not given up
}

func (q *queue) Checkpoint() []byte {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.mu.checkpoint
}

// Completed implements journal.Queue.
func (q *queue) Completed() *journal.CompletedSet { return &q.completed }

// MissingPositions implements journal.Queue.
func (q *queue) MissingPositions() []uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(q.mu.missing), q.completed.Has)
}

// Save saves checkpoints. It leaves the removal of rows to sweep.
func (q *queue) Save(text []byte, _ uint64) error {
	q.saving.Lock()
	defer q.saving.Unlock()
	return q.saveLocked(q.ctx, q.lease.db, text)
}

func (q *queue) ResendsInDoubt() bool { return q.resend }

// ResendOptionName returns the name of the option that makes Again return true.
func (q *queue) ResendOptionName() string { return "omnibus relay --on-doubt again (Relay.Again)" }

func (q *queue) Err() error {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.mu.err
}

func (q *queue) Close() (err error) {
	for err == nil && q.sweepDue() {
		err = q.sweepFinishedRows(q.ctx)
	}
	if err != nil {
		return err
	}
	q.mu.Lock()
	q.mu.closed = true
	q.mu.Unlock()
	return q.Save(q.Checkpoint(), 0)
}

// RecordPartition implements journal.ExternalQueue.
func (q *queue) RecordPartition(position uint64, topic string, partition int32) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.mu.lastForwarded = max(q.mu.lastForwarded, position)
	if p, i := q.findLocked(position); p != nil {
		p.partitionIDs[i] = q.partitionIDLocked(broker.TopicPartition{Topic: topic, Partition: partition})
		q.mu.sweepDue = q.mu.sweepDue || position < q.mu.from[p.partitionIDs[i]]
	}
}

// SequenceGap implements journal.ExternalQueue.
func (q *queue) SequenceGap(topic string, partition int32) uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.mu.gaps) == 0 {
		return 0
	}
	return q.mu.gaps[broker.TopicPartition{Topic: topic, Partition: partition}].Position
}

// HoldsKeys implements journal.ExternalQueue.
func (q *queue) HoldsKeys() bool { return q.held != nil }

// Reject implements journal.ExternalQueue.
func (q *queue) Reject(position uint64, reason string) error { return q.refuse(position, reason) }

// HoldReason implements journal.ExternalQueue.
func (q *queue) HoldReason(position uint64, r *journal.Record) (string, error) {
	return q.holdReason(position, r)
}

// Callback implements journal.ExternalQueue.
func (q *queue) Callback(r *journal.Record) any {
	if q.tracer == nil || len(r.Headers) == 0 {
		return nil
	}
	out := &omnibus.Outgoing{Topic: r.Topic, Key: r.Key, Value: r.Value, Headers: make([]omnibus.Header, len(r.Headers))}
	for i, h := range r.Headers {
		out.Headers[i] = omnibus.Header(h)
	}
	if callback := q.tracer.TraceRelay(out); callback != nil {
		return callback
	}
	return nil // not a nil function, which would be called
}

// relayTracer is the interceptor of package telemetry. This package does not import that one, so that programs without
// OpenTelemetry do not link it.
type relayTracer interface {
	// TraceRelay returns the callback for a row that is sent now, or nil.
	TraceRelay(r *omnibus.Outgoing) func(omnibus.Ack, error)
}

func findRelayTracer(interceptors []omnibus.Interceptor) relayTracer {
	for _, i := range interceptors {
		if tracer, ok := i.(relayTracer); ok {
			return tracer
		}
	}
	return nil
}
