package sqloutbox

import (
	"context"
	"slices"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/cluster"
	"github.com/omnibus-kafka/omnibus/internal/forwarder"
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/journalsource"
)

// This file makes the queue a forwarder.Source.

// openProducer returns the producer that sends the rows.
func (q *queue) openProducer(ctx context.Context, config omnibus.Config) (*omnibus.Producer, error) {
	q.tracer, config.Journal = findRelayTracer(config.Interceptors), queueJournal{q}
	config.Internal.Creations = &cluster.Creations{OnCreated: func(topic string) {
		q.log.Info("a topic was missing, and has been created: if its name is misspelt, no consumer reads its rows", "topic", topic)
	}}
	return omnibus.Open(ctx, config)
}

// queueJournal is the omnibus.Journal of the relay's producer.
type queueJournal struct{ source *queue }

func (queueJournal) Validate() error { return nil }
func (j queueJournal) Open() (journalsource.Handle, error) {
	return journalsource.Handle{Source: j.source}, nil
}

func (q *queue) Traits() forwarder.Traits {
	return forwarder.Traits{Resend: q.resend, ResendOption: "omnibus relay --on-doubt again (Relay.Again)", HoldsKeys: q.held != nil}
}

func (q *queue) State() forwarder.State {
	q.mu.Lock()
	defer q.mu.Unlock()
	s := forwarder.State{Oldest: q.mu.next, Readable: q.mu.next - 1, Next: q.mu.next, OwnTimestamps: true, Err: q.mu.err}
	if len(q.mu.pages) > 0 {
		s.Oldest = q.mu.pages[0].first
	}
	return s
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
	now, err := q.lease.withCurrentChecksums(q.ctx, q.lease.db, []rowRef{saved})
	return err != nil || now[0] == saved && saved.sum != 0 || q.revokePositions(q.ctx, q.lease.db, now) != nil // after an error the row is not given up
}

// Assign records the partition of a row. The row is finished when the partition's checkpoint is after it.
func (q *queue) Assign(position uint64, topic string, partition int32) (gap uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	to := broker.TopicPartition{Topic: topic, Partition: partition}
	q.mu.lastForwarded = max(q.mu.lastForwarded, position)
	if p, i := q.findLocked(position); p != nil {
		p.partitionIDs[i] = q.partitionIDLocked(to)
		q.mu.sweepDue = q.mu.sweepDue || position < q.mu.from[p.partitionIDs[i]]
	}
	return q.mu.gaps[to].Position
}

// Encode implements forwarder.Encoder.
func (q *queue) Encode(position uint64, r *journal.Record) (forwarder.Encoding, error) {
	if q.encoder == nil {
		return forwarder.Encoding{Record: r}, nil
	}
	return q.encoder.encode(position, r)
}

func (q *queue) Admit(position uint64, r *journal.Record, _ bool) (a forwarder.Admission, err error) {
	if q.held != nil {
		a.Reject, err = q.holdReason(position, q.encoder.storedFormOf(r))
	}
	a.Callback = q.traceCallback(r)
	return a, err
}

func (q *queue) Checkpoint() []byte {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.mu.checkpoint
}

// Save leaves the removal of rows to sweepFinishedRows.
func (q *queue) Save(cp checkpoint.Checkpoint) error {
	text, err := cp.Encode()
	if err != nil {
		return err
	}
	return q.saveEncoded(text)
}

func (q *queue) saveEncoded(text []byte) error {
	q.saving.Lock()
	defer q.saving.Unlock()
	return q.saveLocked(q.ctx, q.lease.db, text)
}

func (q *queue) Complete(count int, positionOf func(i int) uint64) {
	q.completed.Add(count, positionOf)
}

func (q *queue) MissingPositions() []uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(q.mu.missing), q.completed.Has)
}

// Reject moves the row in one transaction, so its rejection need not be saved first. A row's tag is its position.
func (q *queue) Reject(_ context.Context, position uint64, _ journal.Record, reason string, _ func() error) (tag uint64, err error) {
	return position, q.rejectRow(position, reason)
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
	return q.saveEncoded(q.Checkpoint())
}

// traceCallback returns the callback for an attempt to send a row, or nil.
func (q *queue) traceCallback(r *journal.Record) any {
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
