package sqloutbox

import (
	"context"
	"slices"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/forwarder"
	"github.com/omnibus-kafka/omnibus/internal/journal"
)

// This file is where the relay meets the forwarder. The producer takes the queue for its journal.

// openProducer returns the producer that sends the rows.
func (q *queue) openProducer(ctx context.Context, config omnibus.Config) (*omnibus.Producer, error) {
	q.tracer, config.Journal = findRelayTracer(config.Interceptors), source{q}
	return omnibus.Open(ctx, config)
}

// source is the queue as a forwarder.Source, and as the omnibus.Journal of the relay's producer.
type source struct{ *queue }

func (s source) Validate() error                 { return nil }
func (s source) Open() (forwarder.Source, error) { return s, nil }

func (s source) Traits() forwarder.Traits {
	return forwarder.Traits{Resend: s.resend, ResendOption: "omnibus relay --on-doubt again (Relay.Again)", HoldsKeys: s.held != nil}
}

func (s source) State() forwarder.State {
	oldest, next := s.Oldest(), s.NextPosition()
	return forwarder.State{Oldest: oldest, Readable: next - 1, Next: next, OwnTimestamps: true, Err: s.Err()}
}

func (s source) Assign(position uint64, topic string, partition int32) (gap uint64) {
	s.RecordPartition(position, topic, partition)
	return s.SequenceGap(topic, partition)
}

func (s source) Admit(position uint64, r *journal.Record, _ bool) (a forwarder.Admission, err error) {
	if s.held != nil {
		a.Reject, err = s.holdReason(position, r)
	}
	a.Callback = s.Callback(r)
	return a, err
}

func (s source) Save(cp checkpoint.Checkpoint) error {
	text, err := cp.Encode()
	if err != nil {
		return err
	}
	return s.queue.Save(text, cp.Done)
}

// Reject moves the row in one transaction, so its rejection need not be saved first. A row's tag is its position.
func (s source) Reject(_ context.Context, position uint64, _ journal.Record, reason string, _ func() error) (tag uint64, err error) {
	return position, s.refuse(position, reason)
}

// Oldest returns the first position that may have a row.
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

func (q *queue) ReadFrom(position uint64) forwarder.Reader {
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

// Complete implements forwarder.Source.
func (q *queue) Complete(count int, positionOf func(i int) uint64) {
	q.completed.Add(count, positionOf)
}

// MissingPositions implements forwarder.Source.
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

// RecordPartition records the partition of a row. The row is finished when the partition's checkpoint is after it.
func (q *queue) RecordPartition(position uint64, topic string, partition int32) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.mu.lastForwarded = max(q.mu.lastForwarded, position)
	if p, i := q.findLocked(position); p != nil {
		p.partitionIDs[i] = q.partitionIDLocked(broker.TopicPartition{Topic: topic, Partition: partition})
		q.mu.sweepDue = q.mu.sweepDue || position < q.mu.from[p.partitionIDs[i]]
	}
}

// SequenceGap returns the position of a partition's gap, or 0.
func (q *queue) SequenceGap(topic string, partition int32) uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.mu.gaps) == 0 {
		return 0
	}
	return q.mu.gaps[broker.TopicPartition{Topic: topic, Partition: partition}].Position
}

// Callback returns the callback for an attempt to send a row, or nil.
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
