package idempotence

import (
	"crypto/sha256"
	"maps"
	"math"
	"time"
)

// Brokers recognize a batch that they already have by its producer id and its sequence. The id comes from the cluster
// (FetchProducerID). Sequences are assigned when a batch is first sent. The sender's one goroutine owns everything in
// SequenceTable. There is no clock here: times are arguments.
//
// A broker remembers, for each producer id and partition, the epoch and the last five batches by their first and last sequence.
// How it handles the next batch was tested on real Kafka 4.3.1 [K]:
//
//	the same first and last sequence again     accepted, acknowledged with the old offset; the bytes are not compared [K]
//	the next sequence                          appended
//	a gap, or the same with other boundaries   OUT_OF_ORDER_SEQUENCE_NUMBER (45) [K]
//	epoch + 1 with sequence 0                  appended, without any request for a new id or epoch [K]
//	an older epoch                             INVALID_PRODUCER_EPOCH (47), even for a batch that it has [K]
//	any sequence, partition never written      appended (KAFKA-15591), and what should have come before it is lost [K]
//
// Invariants, one for each row above:
//
//  1. A sequence is never used again for other bytes: the broker would acknowledge them with the old offset and drop them. So
//     sequences live as long as the producer, in a table that is not affected when idle topics are evicted. The sequences of a
//     deleted topic are dropped. Only a later epoch than theirs is kept, in case the topic was merely hidden.
//  2. Each partition has its own epoch, chosen by the client. A single epoch for the whole producer, as in Java and librdkafka,
//     must wait for every partition before it can change, or it renumbers batches whose outcome is not known (librdkafka issue
//     4953: duplicates).
//  3. A partition's epoch changes only when nothing more can be learned about any of its batches, because the new epoch makes
//     the broker reject requests of the old one that are still under way. That also makes it a fence: a batch known to be
//     absent stays absent. The fence alone is not enough, because Redpanda has none: it compares a batch of an older epoch with
//     the sequences of the newer one, and appends it if it happens to follow (rm_stm.cc). So a batch in doubt must first be
//     absent for some seconds (package idempotence), by when no request is under way, or it must come after a sequence that the
//     log will never have ([SequenceState.IsAfterGap]).
//  4. The first batch is sent alone ([SequenceState.MustSendAlone]) whenever the leader may have forgotten the partition's sequences, so
//     that it cannot mistake a second batch for the first.
//
// Sequences end at 2147483647. Kafka continues with 0, but Redpanda rejects the batch that contains both. So the next epoch
// begins before that.
//
// Epochs end at 32767. Then the partition continues under a new producer id, while others keep theirs. Each batch carries its
// producer id and epoch, so the partitions of one producer need not share an id.
//
// Rejected: asking the broker for a new epoch (InitProducerId with the current id, KIP-360). Without a transactional id every
// broker responds with a new id and forgets nothing. So that costs a round trip and fences nobody.

const (
	// MaxSequence is the last sequence, and the mask that wraps sequences: 0 follows.
	MaxSequence = math.MaxInt32
	// sequenceEnd is the sequence after which a partition takes the next epoch. Redpanda rejects permanently a batch that crosses
	// the end of the sequences, because its last sequence is below its first. No batch has as many records as there are
	// sequences left then: a batch has at most 2 GiB, and a record at least 7 bytes.
	sequenceEnd = math.MaxInt32 - math.MaxInt32/7
	// idleMax is how long a partition may be idle before its next batch is sent alone again. It is well below any sensible
	// producer.id.expiration.ms (a day by default), and it covers brokers that lost their state meanwhile.
	idleMax = 5 * time.Minute
)

// SequenceState is the producer id, epoch and sequences of one partition. It is not safe for concurrent use: the sender owns it.
type SequenceState struct {
	// ID is the producer id and epoch that the next batch carries.
	ID   ProducerID
	next int32
	// proven is set if a batch was acked since the start, or since the last change of epoch or leader.
	proven bool
	acked  bool
	// LastAcked is the last sequence that was acked in the current epoch, -1 if there is none.
	LastAcked int32
	// LastAckedOffset is the highest offset in the partition that is known to be written by this producer, in any epoch, -1 if
	// there is none. LastAckedBy is the producer id that wrote it: after SetProducerID it differs from the current one.
	LastAckedOffset, LastAckedBy int64
	lastAckedAt                  time.Duration
	// Floor is an end that the log had before this producer sent anything, or 0.
	Floor int64
	// Checkpointed is set if the id and epoch were saved for the next process.
	Checkpointed bool
	// ended is set if the epoch's sequences are used up. needsOwnID is set if the next batches are sent under this process's own
	// id.
	ended, needsOwnID bool
	// absent is the first sequence that the log will never have, -1 if none is known.
	absent int32
}

// NewSequenceState starts a partition's sequences at 0 in the id's epoch.
func NewSequenceState(id ProducerID) *SequenceState {
	return &SequenceState{ID: id, LastAcked: -1, LastAckedOffset: -1, absent: -1}
}

// ResumeSequenceState continues where the log of a partition ends, after another process. next is the sequence after the last one
// that the leader has. ackedOffset is the offset of a record that ackedBy wrote, or -1.
func ResumeSequenceState(id ProducerID, next int32, ackedOffset, ackedBy int64) *SequenceState {
	return &SequenceState{
		ID:              id,
		next:            next,
		acked:           next > 0,
		LastAcked:       next - 1,
		LastAckedOffset: ackedOffset,
		LastAckedBy:     ackedBy,
		Checkpointed:    true,
		absent:          -1,
	}
}

// MarkCheckpointed records that an id and epoch were saved.
func (n *SequenceState) MarkCheckpointed(id ProducerID) {
	if n.ID == id {
		n.Checkpointed = true
	}
}

// Assign assigns sequences to a batch of count records, at least 1, and returns the first. They belong to that batch permanently,
// whatever its outcome.
func (n *SequenceState) Assign(count int32) (base int32) {
	base = n.next
	n.next = AddSequence(base, count)
	return base
}

// MarkSequenceGap records that the log will never have a sequence that was assigned.
func (n *SequenceState) MarkSequenceGap(sequence int32) {
	if n.absent < 0 || SequenceAfter(n.absent, sequence) {
		n.absent = sequence
	}
}

// IsAfterGap reports whether the log cannot have a batch with the sequence, because it lacks an earlier one: a leader accepts
// sequences only in order.
func (n *SequenceState) IsAfterGap(sequence int32) bool {
	return n.absent >= 0 && SequenceAfter(sequence, n.absent)
}

// NearOverflow reports whether the epoch's sequences are nearly used up. Then BumpEpoch should be called as soon as that is allowed.
func (n *SequenceState) NearOverflow() bool { return n.ended || n.next > sequenceEnd }

// MarkEpochExhausted marks the epoch's sequences as used up. If own is set, the next batches are sent under the producer id of this process,
// which no copy of the source shares. Otherwise they take the next epoch, which makes brokers reject older requests that are
// still under way. Until a batch is sent, the first call decides: it knows whether such requests may exist.
func (n *SequenceState) MarkEpochExhausted(own bool) {
	if !n.ended {
		n.ended = true
		n.needsOwnID = own
	}
}

// NeedsOwnProducerID reports whether the next sequences belong to the process's own id.
func (n *SequenceState) NeedsOwnProducerID() bool { return n.needsOwnID }

// PeekSequence returns the first sequence that Assign will return.
func (n *SequenceState) PeekSequence() int32 { return n.next }

// AddSequence returns the sequence that is count after another. Kafka counts modulo 2^31, as in
// DefaultRecordBatch.incrementSequence: 0 follows 2147483647.
func AddSequence(sequence, count int32) int32 {
	return int32((uint32(sequence) + uint32(count)) & MaxSequence)
}

// LastSequence returns the last sequence of a batch of count records, at least 1, that begins at base.
func LastSequence(base, count int32) int32 { return AddSequence(base, count-1) }

// BumpEpoch moves the partition to the next epoch, at sequence 0. The caller ensures that every batch of the partition has its final
// outcome: nothing of the old epoch can be written or learned afterwards. At the last epoch BumpEpoch changes nothing and returns
// false. Then SetProducerID must be called with a new producer id.
func (n *SequenceState) BumpEpoch() bool {
	if n.ID.Epoch == math.MaxInt16 {
		return false
	}
	n.SetProducerID(ProducerID{ID: n.ID.ID, Epoch: n.ID.Epoch + 1})
	return true
}

// SetProducerID moves the partition to another producer id, at sequence 0, under the same condition as BumpEpoch. The last acked offset
// stays known. The last acked sequence does not, because it belongs to the old id.
func (n *SequenceState) SetProducerID(id ProducerID) {
	n.ID = id
	n.next = 0
	n.absent = -1

	n.proven = false
	n.acked = false
	n.LastAcked = -1

	n.Checkpointed = false
	n.ended = false
	n.needsOwnID = false
}

// RecordAck records that the leader has acknowledged a batch of the current epoch with the given number of records. lastOffset is the
// offset of its last record, or -1 if that is not known. now is the time since some fixed moment. An ack of an older batch,
// which follows from a resent duplicate, only proves that the leader knows the partition.
//
// RecordAck returns false if a batch after the last acked one was given an offset that is not above the last acked offset. Then the
// log was truncated, and acked records are gone.
func (n *SequenceState) RecordAck(records, lastSequence int32, lastOffset int64, now time.Duration) (sound bool) {
	n.proven = true
	n.lastAckedAt = now
	if n.acked && !SequenceAfter(lastSequence, n.LastAcked) {
		return true
	}

	n.acked = true
	n.LastAcked = lastSequence
	if lastOffset < 0 {
		return true
	}

	sound = lastOffset-int64(records) >= n.LastAckedOffset
	n.LastAckedOffset = lastOffset
	n.LastAckedBy = n.ID.ID
	return sound
}

// MarkTruncated records that the log ends, or has other records, from an offset on. Later acks are compared with the remaining log,
// so that one loss is reported once.
func (n *SequenceState) MarkTruncated(from int64) { n.LastAckedOffset = min(n.LastAckedOffset, from-1) }

// SequenceAfter reports whether sequence a comes after b. Both must belong to recent batches of one partition, so that they are
// less than half of all sequences apart.
func SequenceAfter(a, b int32) bool {
	distance := (uint32(a) - uint32(b)) & MaxSequence
	return distance != 0 && distance < 1<<30
}

// OnLeaderChange records that the partition has another leader, or the same one in a new leader epoch. It may have forgotten the
// sequences, and accept any.
func (n *SequenceState) OnLeaderChange() {
	n.proven = false
	n.absent = -1
}

// MustSendAlone reports whether the next batch must be sent alone, with nothing else of the partition in flight until its ack. That is
// so until the first ack after the start, after a change of epoch, id or leader, and after 5 minutes without acks. now is on
// the same clock as in RecordAck.
func (n *SequenceState) MustSendAlone(now time.Duration) bool {
	return !n.proven || now-n.lastAckedAt >= idleMax
}

// SequenceTable holds the sequences of every partition that the producer has written to and that was not deleted, about 100 bytes
// for each. The sender owns it.
type SequenceTable struct {
	states map[partitionKey]*SequenceState
	// dropped is the newest producer id, with an epoch above those of all dropped sequences of that id.
	dropped ProducerID
	// deleted is how many entries were deleted since the map was made. A map never shrinks.
	deleted int
}

// partitionKey is a partition of a topic, by the topic's id. For a topic without an id, on brokers before 2.8, it has a hash of
// the name.
type partitionKey struct {
	topic     [16]byte
	partition int32
}

func keyOf(topicID [16]byte, name string, partition int32) partitionKey {
	if topicID == [16]byte{} {
		hash := sha256.Sum256([]byte(name))
		topicID = [16]byte(hash[:])
	}
	return partitionKey{topicID, partition}
}

// NewSequenceTable returns an empty table.
func NewSequenceTable() *SequenceTable {
	return &SequenceTable{states: make(map[partitionKey]*SequenceState)}
}

// Get returns a partition's sequences, or nil if it has none yet. If an upgrade of the brokers gave the topic an id, Get moves
// the sequences from the topic's name to its id, because the partition is still the same.
func (t *SequenceTable) Get(topicID [16]byte, name string, partition int32) *SequenceState {
	key := keyOf(topicID, name, partition)
	if n := t.states[key]; n != nil {
		return n
	}

	named := keyOf([16]byte{}, name, partition)
	n := t.states[named]
	if n != nil {
		delete(t.states, named)
		t.states[key] = n
	}
	return n
}

// GetOrCreate is like Get, but a partition without sequences starts at 0 of the given id.
func (t *SequenceTable) GetOrCreate(topicID [16]byte, name string, partition int32, id ProducerID) *SequenceState {
	if n := t.Get(topicID, name, partition); n != nil {
		return n
	}

	if id.ID == t.dropped.ID {
		id.Epoch = max(id.Epoch, t.dropped.Epoch)
	}
	n := NewSequenceState(id)
	t.Put(topicID, name, partition, n)
	return n
}

// Put sets a partition's sequences.
func (t *SequenceTable) Put(topicID [16]byte, name string, partition int32, n *SequenceState) {
	t.states[keyOf(topicID, name, partition)] = n
}

// compactAfterDeletes is the least number of deleted entries after which the map is copied.
const compactAfterDeletes = 1000

// Drop forgets the sequences of a partition that was deleted. newest is the producer id that new partitions get. The
// partition may come back: if it used that id, GetOrCreate starts it at a later epoch, so that no sequence is used twice.
// Drop returns false if the epochs are used up: then GetOrCreate must be called with another id.
func (t *SequenceTable) Drop(topicID [16]byte, name string, partition int32, newest ProducerID) bool {
	n := t.Get(topicID, name, partition)
	t.remove(keyOf(topicID, name, partition))

	if t.dropped.ID != newest.ID {
		t.dropped = newest
	}
	mayBeReused := n != nil && n.ID.ID == newest.ID && n.ID.Epoch >= t.dropped.Epoch
	if !mayBeReused {
		return true
	}

	if n.ID.Epoch == math.MaxInt16 {
		return false
	}
	t.dropped.Epoch = n.ID.Epoch + 1
	return true
}

// remove deletes an entry, and copies the map once most of its memory is unused.
func (t *SequenceTable) remove(key partitionKey) {
	delete(t.states, key)
	t.deleted++
	if t.deleted > len(t.states)+compactAfterDeletes {
		t.states = maps.Collect(maps.All(t.states))
		t.deleted = 0
	}
}
