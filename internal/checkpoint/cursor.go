package checkpoint

import (
	"iter"
	"maps"
	"slices"
)

// Cursor determines the partition of each record of the source, and what to do with the record. It is used in the order of each
// partition. The decisions are those of partitionCursor; the Cursor applies them to the checkpoints and to the producer.
type Cursor struct {
	// Vanished, if set, returns how many records in [from, to) the source may have lost without having finished them.
	Vanished func(from, to uint64) int

	topic    *Topic
	id       TopicID
	mappings mappingList
	first    []partitionCursor          // partitions, from 0
	others   map[int32]*partitionCursor // partitions that the topic got later, or does not have
	behind   int                        // number of partitions with records to compare
	last     uint64                     // the last position at which a partition begins

	recoveredPartitions int32
}

func (t *Topic) newCursor(checkpoint TopicCheckpoint, found map[int32]logProgress) *Cursor {
	c := &Cursor{
		topic:    t,
		id:       checkpoint.ID,
		mappings: newMappingList(&checkpoint),
		first:    make([]partitionCursor, checkpoint.Partitions),
		others:   make(map[int32]*partitionCursor),
	}

	for partition, pc := range checkpoint.ByPartition {
		*c.cursorFor(partition) = newPartitionCursor(pc, found[partition])
		c.last = max(c.last, pc.From)
		if c.NeedsRecordContents(partition) {
			c.behind++
		}
	}
	return c
}

func (c *Cursor) cursorFor(partition int32) *partitionCursor {
	if partition >= 0 && int(partition) < len(c.first) {
		return &c.first[partition]
	}
	p := c.others[partition]
	if p == nil {
		p = new(partitionCursor)
		c.others[partition] = p
	}
	return p
}

// checkpointedPartitions returns the partitions that have a checkpoint, in order.
func (c *Cursor) checkpointedPartitions() iter.Seq2[int32, *partitionCursor] {
	return func(yield func(int32, *partitionCursor) bool) {
		for partition := range c.first {
			if p := &c.first[partition]; p.known && !yield(int32(partition), p) {
				return
			}
		}
		for _, partition := range slices.Sorted(maps.Keys(c.others)) {
			if p := c.others[partition]; p.known && !yield(partition, p) {
				return
			}
		}
	}
}

// Partition returns the partition of the record at a position. It is the same in each process.
func (c *Cursor) Partition(key []byte, position uint64) int32 {
	return c.mappings.at(position).picker.Partition(key, position)
}

// MappingStartPosition returns the first position of the mapping that a position belongs to.
func (c *Cursor) MappingStartPosition(position uint64) uint64 { return c.mappings.at(position).From }

// PartitionCount returns the number of partitions that the newest records are spread over.
func (c *Cursor) PartitionCount() int32 { return c.mappings[len(c.mappings)-1].Partitions }

// RecoveredPartitionCount returns the number of partitions that the topic had at Recover.
func (c *Cursor) RecoveredPartitionCount() int32 { return c.recoveredPartitions }

// UsePartitions spreads the records from a position on over count partitions. The change is durable once the checkpointer was synced.
func (c *Cursor) UsePartitions(from uint64, count int32) {
	latest := c.mappings[len(c.mappings)-1]
	next := PartitionMapping{From: from, Partitions: count, Rule: latest.Rule}
	c.mappings = append(c.mappings, newMapping(next))

	c.topic.checkpointer.mu.Lock()
	defer c.topic.checkpointer.mu.Unlock()
	c.topic.addMappingLocked(next)
}

// StartPosition returns the position of the first record that may not be finished.
func (c *Cursor) StartPosition() (begin uint64) {
	for _, p := range c.checkpointedPartitions() {
		for _, position := range append(slices.Clone(p.rejected), p.from) {
			if begin == 0 || position < begin {
				begin = position
			}
		}
	}
	return begin
}

// PartitionStartPosition returns the position from which on records of a partition may be unfinished, or 0 if there are none before.
func (c *Cursor) PartitionStartPosition(partition int32) uint64 { return c.cursorFor(partition).from }

// CaughtUp reports whether an earlier run sent no record from a position on, in any partition.
func (c *Cursor) CaughtUp(position uint64) bool { return c.behind == 0 && position >= c.last }

// NeedsRecordContents reports whether Decide may need the contents of the partition's next record.
func (c *Cursor) NeedsRecordContents(partition int32) bool {
	return len(c.cursorFor(partition).logged) > 0
}

// UsesInheritedID reports whether the partition's next record would be sent under the producer id of an earlier process.
func (c *Cursor) UsesInheritedID(partition int32) bool { return c.cursorFor(partition).inherited }

// SendsAllRemaining reports whether Decide would return Send for this record and all later ones of its partition. It saves a long input the
// cost of asking.
func (c *Cursor) SendsAllRemaining(partition int32, position uint64) bool {
	return uint(partition) < uint(len(c.first)) && c.first[partition].sendsAllRemaining(position)
}

// Decide returns what to do with the partition's next record. Unless that is Skip or DeadLetter, it may be asked about the same record again.
//
// If the record needs new sequences, Decide calls drain, which reports whether the partition has no open record, and may wait for that. It
// returns Renew if the sequences cannot be renewed yet. If the log may have the record, Decide calls resend, and returns Stop unless that
// returns true.
//
// extra is the number of records that the log has and the source should have, which shows that the source is an older copy.
func (c *Cursor) Decide(partition int32, r *Record, drain func() bool, resend func(*InDoubtError) bool) (action Action, extra int) {
	for {
		action, doubt := c.advance(partition, r)
		switch action {
		case Renew:
			if !drain() {
				return Renew, extra
			}
			unmatched, done := c.renew(partition, r)
			extra += unmatched
			if !done {
				return Renew, extra
			}

		case Stop:
			if !resend(doubt) {
				return Stop, extra
			}
			c.switchToOwnProducerID(partition, 0)

		default:
			return action, extra
		}
	}
}

// advance is one step of Decide. With Stop it returns the doubt.
func (c *Cursor) advance(partition int32, r *Record) (Action, *InDoubtError) {
	p := c.cursorFor(partition)
	if !p.known {
		p.known = true
		p.from = r.Position
		c.topic.recordFirstPosition(partition, r.Position)
	}

	logged := len(p.logged)
	vanished := 0
	if logged > 0 && c.Vanished != nil && r.Position > p.from {
		vanished = c.Vanished(p.from, r.Position)
	}

	action, why := p.advance(r, vanished)

	if len(p.logged) < logged {
		atEndOfLog := p.logged == nil && p.unseen == nil
		c.topic.advanceToLogProgress(partition, p.next, p.from, atEndOfLog)
		if p.logged == nil {
			c.behind--
		}
	}

	if action == Stop {
		doubt := InDoubtPartition{Partition: partition, From: r.Position, Err: why}
		return Stop, &InDoubtError{Topic: c.topic.name, ID: c.id, Partitions: []InDoubtPartition{doubt}}
	}
	return action, nil
}

// renew gives the partition's records from r on new sequences, as advance has demanded. No record of the partition may be open.
// done is false while acknowledged records are read back.
func (c *Cursor) renew(partition int32, r *Record) (extra int, done bool) {
	p := c.cursorFor(partition)
	t := c.topic

	t.checkpointer.mu.Lock()
	fence := t.checkpoint.ByPartition[partition].Fence
	unconfirmed := t.unconfirmed[partition] != nil
	t.checkpointer.mu.Unlock()

	if unconfirmed {
		return 0, false
	}

	// A later epoch in the log is a fence too.
	needsFence := fence != noFence && p.unseen != errStaleCheckpoint
	if r.New && p.inherited && !needsFence {
		return c.switchToOwnProducerID(partition, r.Position), true
	}

	// Only the next epoch makes the broker reject requests that are still in flight.
	c.renewSequences(partition, r.Position, false)
	return 0, true
}

// switchToOwnProducerID moves a partition to this process's own producer id.
func (c *Cursor) switchToOwnProducerID(partition int32, position uint64) (unmatched int) {
	c.cursorFor(partition).inherited = false
	return c.renewSequences(partition, position, true)
}

func (c *Cursor) renewSequences(partition int32, position uint64, own bool) (unmatched int) {
	unmatched = c.cursorFor(partition).markSequencesRenewed(position)
	if unmatched > 0 {
		c.behind--
	}

	c.topic.checkpointer.cluster.RenewSequences(c.topic.name, c.id, partition, own)
	return unmatched
}

// MarkNothingSent records that no earlier process can have sent any of the records that follow. No record may be open or unconfirmed. It is
// quicker than to renew the sequences of each partition when its first new record comes.
func (c *Cursor) MarkNothingSent() {
	t := c.topic
	for partition, p := range c.checkpointedPartitions() {
		t.checkpointer.mu.Lock()
		leavesInheritedID := p.inherited && t.checkpoint.ByPartition[partition].Fence == noFence
		if leavesInheritedID {
			t.markPartitionClosedLocked(partition)
		}
		t.checkpointer.mu.Unlock()

		if leavesInheritedID {
			c.switchToOwnProducerID(partition, 0)
		}
	}
}

// MarkSourceGap makes the records after a position begin new sequences, because the source may have dropped a record there that had a
// sequence: see PartitionCheckpoint.Gap. inFlight is set if the log may still accept that record itself.
func (c *Cursor) MarkSourceGap(partition int32, position uint64, inFlight bool) {
	p := c.cursorFor(partition)
	p.gap = position
	if !inFlight || !p.inherited {
		return
	}

	c.topic.checkpointer.mu.Lock()
	defer c.topic.checkpointer.mu.Unlock()
	c.topic.fenceInheritedIDLocked(partition)
}

// MarkRejected records that this process does not send the record at a position. If the record is too large here, an earlier process
// with a higher limit may still have it in flight. Then no other record of the partition may be open or unconfirmed: until that
// is so, MarkRejected returns false and must be called again.
func (c *Cursor) MarkRejected(partition int32, position uint64, tooLarge, othersOpen bool) (done bool) {
	t := c.topic
	mayBeInFlight := tooLarge && c.cursorFor(partition).inherited

	t.checkpointer.mu.Lock()
	othersUnsettled := othersOpen || t.unconfirmed[partition] != nil
	if mayBeInFlight && othersUnsettled {
		t.checkpointer.mu.Unlock()
		return false
	}
	recorded := t.markRejectedLocked(partition, position)
	if recorded && mayBeInFlight {
		t.skipEpochLocked(partition, position)
	}
	t.checkpointer.mu.Unlock()

	if mayBeInFlight {
		c.renewSequences(partition, position, false)
	}
	return true
}
