package checkpoint

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/idempotence"
)

// A broker acknowledges a batch whose sequences it already has, without comparing the records. If another process may use the
// same producer id, an acknowledgement therefore proves nothing. Batches under an inherited id are read back, and only then move
// their checkpoints. So are those that may have been taken for duplicates: a copy of a running process inherits that process's id.
//
// Without DescribeProducers, only the producer ids in the log tell a restart what was sent. So a topic's first batch is then read back too.

// ErrUnconfirmed ends the recording. The next run compares the log with the source, and reports what differs.
var ErrUnconfirmed = fmt.Errorf("%w, and the log is missing records that a broker acknowledged", idempotence.ErrLateRequests)

// unconfirmedAcks has the acknowledged batches of a partition that have not moved its checkpoint, oldest first.
type unconfirmedAcks struct {
	acks        []Ack
	onConfirmed func() // is called with the checkpointer locked, after the last of them has moved it
}

// queueReadBackLocked has a batch read back.
func (t *Topic) queueReadBackLocked(partition int32, ack Ack) {
	cp := t.checkpointer

	if t.unconfirmed[partition] == nil {
		t.unconfirmed[partition] = new(unconfirmedAcks)
	}
	u := t.unconfirmed[partition]
	u.acks = append(u.acks, ack)

	if cp.mu.unconfirmed == 0 {
		cp.mu.confirmed = make(chan struct{})
	}
	cp.mu.unconfirmed += int64(ack.Count)

	if !t.reading && cp.ctx.Err() == nil {
		t.reading = true
		cp.confirming.Go(t.readBackLoop)
	}
}

// readBackLoop confirms batches until none is left, or recording ends.
func (t *Topic) readBackLoop() {
	cp := t.checkpointer
	for {
		id, queries := t.nextReadBackQueries()
		if len(queries) == 0 {
			return
		}

		evidence, err := cp.cluster.QueryLeaders(cp.ctx, t.name, id, queries)
		if cp.ctx.Err() != nil {
			return
		}
		if err != nil {
			cp.Stop(err)
			continue
		}

		t.confirm(queries, evidence)
	}
}

// confirm applies the evidence for each query. It ends the recording at the first batch that the log lacks.
func (t *Topic) confirm(queries []idempotence.StateQuery, evidence []idempotence.LeaderState) {
	cp := t.checkpointer
	cp.mu.Lock()
	defer cp.mu.Unlock()

	for i := range queries {
		if cp.mu.err != nil {
			return
		}
		if err := t.confirmByChecksumsLocked(&queries[i], &evidence[i]); err != nil {
			cp.stopLocked(err)
		}
	}
}

// nextReadBackQueries returns a query for each partition with unconfirmed batches. If there is none, the reading ends.
func (t *Topic) nextReadBackQueries() (id TopicID, queries []idempotence.StateQuery) {
	t.checkpointer.mu.Lock()
	defer t.checkpointer.mu.Unlock()

	t.reading = len(t.unconfirmed) > 0 && t.checkpointer.mu.err == nil
	if !t.reading {
		return id, nil
	}

	for _, partition := range slices.Sorted(maps.Keys(t.unconfirmed)) {
		pc := t.checkpoint.ByPartition[partition]
		queries = append(queries, pc.readBackQuery(partition, t.unconfirmed[partition].acks))
	}
	return t.checkpoint.ID, queries
}

// readBackQuery returns the query for the checksums of acknowledged batches.
func (pc *PartitionCheckpoint) readBackQuery(partition int32, acks []Ack) idempotence.StateQuery {
	first := acks[0]
	last := acks[len(acks)-1]
	records := max(last.Sequence+last.Count-first.Sequence, first.Count)

	q := idempotence.StateQuery{
		Partition:   partition,
		ID:          idempotence.ProducerID{ID: pc.ProducerID, Epoch: first.Epoch},
		Acked:       first.Sequence - 1,
		AckedOffset: pc.Offset,
		AckedBy:     pc.OffsetBy,
		Locate:      true,
		Checksums:   int(records),
	}
	if first.Offset >= 0 {
		q.AckedOffset = first.Offset
		q.AckedBy = pc.ProducerID
	}
	return q
}

// confirmByChecksumsLocked moves a partition's checkpoint past the batches that a query covers, as long as the log has their records.
func (t *Topic) confirmByChecksumsLocked(q *idempotence.StateQuery, e *idempotence.LeaderState) error {
	cp := t.checkpointer
	_, inherited := t.inherited[q.Partition]
	if e.Denied && inherited {
		return fmt.Errorf("partition %d of topic %s: %w", q.Partition, t.name, e.Cause)
	}

	u := t.unconfirmed[q.Partition]
	if e.NoProducerID {
		t.recordAckLocked(q.Partition, u.acks[0]) // the next run then looks for this batch, and stops before it sends
		return fmt.Errorf("partition %d of topic %s: %w", q.Partition, t.name, idempotence.ErrNoProducerID)
	}

	for len(u.acks) > 0 {
		ack := u.acks[0]
		if ack.Checksums != nil {
			from := int(ack.Sequence - (q.Acked + 1))
			covered := from >= 0 && from+int(ack.Count) <= q.Checksums
			if !covered {
				return nil // it is left to the next query
			}

			logged := e.Checksums[min(from, len(e.Checksums)):]
			if !checksumsMatch(logged, ack.Checksums, inherited) {
				t.dropFloorLocked(q.Partition)
				return fmt.Errorf("partition %d of topic %s: %w", q.Partition, t.name, ErrUnconfirmed)
			}
		}

		t.recordAckLocked(q.Partition, ack)
		u.acks[0] = Ack{} // frees its checksums
		u.acks = u.acks[1:]

		cp.mu.unconfirmed -= int64(ack.Count)
		if cp.mu.unconfirmed == 0 {
			close(cp.mu.confirmed)
		}
	}

	delete(t.unconfirmed, q.Partition)
	if u.onConfirmed != nil {
		u.onConfirmed()
	}
	return nil
}

// checksumsMatch reports whether the checksums of the log begin with those of a batch. Under the process's own id a record that
// cannot be read counts as equal: nothing suggests that another process has this id.
func checksumsMatch(logged, sent []uint64, inherited bool) bool {
	for i, checksum := range sent {
		readable := i < len(logged) && logged[i] != 0
		if readable && logged[i] != checksum {
			return false
		}
		if !readable && inherited {
			return false
		}
	}
	return true
}

// UnconfirmedRecords returns the number of acknowledged records that were not read back yet.
func (cp *Checkpointer) UnconfirmedRecords() int64 {
	cp.mu.Lock()
	defer cp.mu.Unlock()
	return cp.mu.unconfirmed
}

// WaitConfirmed waits until all acknowledgements so far have moved their checkpoints.
func (cp *Checkpointer) WaitConfirmed(ctx context.Context) error {
	cp.mu.Lock()
	unconfirmed := cp.mu.unconfirmed
	confirmed := cp.mu.confirmed
	cp.mu.Unlock()

	if unconfirmed == 0 {
		return nil
	}
	select {
	case <-confirmed:
		return nil
	case <-cp.stopped:
		return cp.Err()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
