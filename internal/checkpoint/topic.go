package checkpoint

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/recovery"
)

// Topic holds the checkpoints of one topic. The sender calls Begin, Acked and Rejected in the order of events.
type Topic struct {
	checkpointer *Checkpointer // its lock guards the other fields
	name         string
	checkpoint   TopicCheckpoint
	// refused has the positions of refused records by partition, including partitions without a checkpoint.
	refused map[int32][]uint64
	// ends has the ends that the logs had at Recover.
	ends map[int32]*int64
	// behind has the partitions whose logs may have records of an earlier process after the checkpoint.
	behind map[int32]bool
	// inherited has the producer id of each checkpoint that an earlier process left, until the partition takes another id. begun has
	// the partitions that this process has sent to under its own id.
	inherited map[int32]int64
	begun     map[int32]bool
	// unconfirmed has the partitions with acknowledgements that do not count yet. reading is set while they are read back.
	unconfirmed map[int32]*unconfirmed
	reading     bool
}

func (l *Checkpointer) newTopic(name string, checkpoint TopicCheckpoint) *Topic {
	checkpoint.Of = maps.Clone(checkpoint.Of)
	if checkpoint.Of == nil {
		checkpoint.Of = make(map[int32]PartitionCheckpoint)
	}
	t := &Topic{
		checkpointer: l, name: name, checkpoint: checkpoint, refused: make(map[int32][]uint64), behind: make(map[int32]bool),
		inherited: make(map[int32]int64), begun: make(map[int32]bool), unconfirmed: make(map[int32]*unconfirmed),
	}
	for partition, m := range checkpoint.Of {
		t.refused[partition], t.behind[partition] = slices.Concat(m.Refused, m.Kept), true
		if m.Numbered() {
			t.inherited[partition] = m.ProducerID
		}
		for _, at := range m.Refused {
			l.mu.keeping[at] = struct{}{}
		}
	}
	return t
}

// Topic returns the checkpoints of a topic.
func (l *Checkpointer) Topic(name string) *Topic {
	l.mu.Lock()
	defer l.mu.Unlock()
	t := l.mu.topics[name]
	if t == nil {
		t = l.newTopic(name, TopicCheckpoint{})
		l.mu.topics[name] = t
	}
	return t
}

func (t *Topic) copyLocked() TopicCheckpoint {
	checkpoint := t.checkpoint
	checkpoint.Of = make(map[int32]PartitionCheckpoint, len(t.checkpoint.Of))
	for partition, m := range t.checkpoint.Of {
		m.Refused, m.Kept = nil, nil
		for _, at := range t.refused[partition] {
			if _, open := t.checkpointer.mu.keeping[at]; open {
				m.Refused = append(m.Refused, at)
			} else if at >= m.From {
				m.Kept = append(m.Kept, at)
			}
		}
		checkpoint.Of[partition] = m
	}
	return checkpoint
}

// first notes the position of a partition's first record, before the record is handed over.
func (t *Topic) first(partition int32, position uint64) {
	t.checkpointer.mu.Lock()
	defer t.checkpointer.mu.Unlock()
	if _, known := t.checkpoint.Of[partition]; !known {
		t.checkpoint.Of[partition] = PartitionCheckpoint{ProducerID: unsent, From: position, Offset: -1}
	}
}

// Begin notes that the partition's sequences start again, at 0 with the record at a position. It calls done once that is
// durable.
func (t *Topic) Begin(partition int32, producerID int64, epoch int16, position uint64, done func()) {
	l := t.checkpointer
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.err != nil {
		return
	}
	begin := func() {
		t.beginLocked(partition, producerID, epoch, position)
		if id, ok := t.inherited[partition]; !ok || id != producerID {
			delete(t.inherited, partition)
			t.begun[partition] = true
		}
		l.mu.waiting = append(l.mu.waiting, done)
		l.wakeUp()
	}
	if u := t.unconfirmed[partition]; u != nil { // the new checkpoint would pass their records
		u.then = begin
		return
	}
	begin()
}

func (t *Topic) beginLocked(partition int32, producerID int64, epoch int16, position uint64) {
	m := t.checkpoint.Of[partition]
	m.ProducerID, m.Epoch, m.Next, m.Gap, m.Closed = producerID, epoch, 0, 0, false
	m.Floor = t.ends[partition]
	if m.Fence != noFence {
		m.Fence = fenceBegun
	}
	t.moveLocked(partition, m, position)
	delete(t.behind, partition)
}

// closeLocked sets PartitionCheckpoint.Closed, unless an acknowledgement has not moved the checkpoint.
func (t *Topic) closeLocked(partition int32) {
	m := t.checkpoint.Of[partition]
	if t.checkpointer.mu.err != nil || t.unconfirmed[partition] != nil || !m.Numbered() || m.Closed {
		return
	}
	m.Closed, m.Fence = true, noFence
	t.checkpoint.Of[partition] = m
	delete(t.behind, partition)
	t.checkpointer.mu.changed = true
}

// moveLocked sets a partition's checkpoint, at a later position.
func (t *Topic) moveLocked(partition int32, m PartitionCheckpoint, position uint64) {
	if m.From = position; m.Gap < position { // a leader that forgot the producer accepts records behind a gap
		m.Gap = 0
	}
	t.checkpoint.Of[partition] = m
	t.checkpointer.mu.changed = true
	if refused := t.refused[partition]; len(refused) > 0 {
		t.refused[partition] = slices.DeleteFunc(refused, func(at uint64) bool {
			_, open := t.checkpointer.mu.keeping[at]
			return at < position && !open
		})
	}
}

// found notes that the log has more records than the checkpoint of an earlier process says. next is the sequence of the first record at
// or after from, and last is set if the log has no further records.
func (t *Topic) found(partition int32, next int32, from uint64, last bool) {
	t.checkpointer.mu.Lock()
	defer t.checkpointer.mu.Unlock()
	m := t.checkpoint.Of[partition]
	m.Next = next
	t.moveLocked(partition, m, from)
	if last {
		delete(t.behind, partition)
	}
}

// Ack is a batch that a broker has acknowledged.
type Ack struct {
	Epoch    int16
	Sequence int32 // of the first record
	Count    int32
	Offset   int64  // of the first record, or -1
	Position uint64 // of the last record
	// Checksums are those of the records if the acknowledgement may be for another process's batch, otherwise nil.
	Checksums []uint64
}

// Inherited reports whether the partition's records are sent under the producer id of an earlier process, which a copy of the
// source may use too.
func (t *Topic) Inherited(partition int32) bool {
	t.checkpointer.mu.Lock()
	defer t.checkpointer.mu.Unlock()
	_, inherited := t.inherited[partition]
	return inherited
}

// Acked moves the partition's checkpoint past a batch. If the batch has checksums, that happens only after it was read back.
func (t *Topic) Acked(partition int32, ack Ack) {
	t.checkpointer.mu.Lock()
	defer t.checkpointer.mu.Unlock()
	switch m := t.checkpoint.Of[partition]; {
	case t.checkpointer.mu.err != nil || m.Epoch != ack.Epoch || ack.Position < m.From:
	case ack.Checksums != nil || t.unconfirmed[partition] != nil:
		t.confirmLocked(partition, ack)
	default:
		t.ackedLocked(partition, ack)
	}
}

func (t *Topic) ackedLocked(partition int32, ack Ack) {
	m := t.checkpoint.Of[partition]
	if ack.Position < m.From {
		return
	}
	if m.Next = recovery.AddSequence(ack.Sequence, ack.Count); m.Fence == fenceBegun {
		m.Fence = noFence
	}
	if ack.Offset >= 0 {
		m.Offset, m.OffsetBy, m.Floor = ack.Offset+int64(ack.Count)-1, m.ProducerID, nil
	}
	t.moveLocked(partition, m, ack.Position+1)
	delete(t.behind, partition)
}

// Rejected notes that a broker rejected the records of a batch for good. Until MarkDeadLettered is called with their positions, the next run
// must keep them elsewhere.
func (t *Topic) Rejected(partition int32, positions []uint64, why error) {
	l := t.checkpointer
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stopsAt != nil && l.stopsAt(why) {
		l.stopLocked(&RejectedError{positions[0], why})
	}
	for _, position := range positions {
		if !t.refuseLocked(partition, position) {
			return
		}
	}
	if m, known := t.checkpoint.Of[partition]; known && m.Numbered() {
		m.Gap = min(cmp.Or(m.Gap, positions[0]), positions[0])
		t.checkpoint.Of[partition] = m
	}
	if l.endsAtRefusal {
		l.stopLocked(ErrRefused)
	}
}

// refuseLocked notes a refused record, unless recording has ended.
func (t *Topic) refuseLocked(partition int32, position uint64) (noted bool) {
	if t.checkpointer.mu.err != nil {
		return false
	}
	t.refused[partition] = append(t.refused[partition], position)
	t.checkpointer.mu.keeping[position] = struct{}{}
	t.checkpointer.mu.changed = true
	return true
}

// fenceLocked makes the partition begin a new epoch before it leaves the inherited producer id.
func (t *Topic) fenceLocked(partition int32) {
	m := t.checkpoint.Of[partition]
	m.Fence = fenceWanted
	t.checkpoint.Of[partition] = m
	t.checkpointer.mu.changed = true
}

// skipEpochLocked begins the next epoch after a record that this process cannot send, although an earlier process may have a
// request with it in flight. That is noted at once: the record may reach the log before the next one is sent.
func (t *Topic) skipEpochLocked(partition int32, position uint64) {
	t.fenceLocked(partition)
	if m := t.checkpoint.Of[partition]; m.Epoch == math.MaxInt16 {
		t.beginLocked(partition, doubted, 0, position+1)
	} else {
		t.beginLocked(partition, m.ProducerID, m.Epoch+1, position+1)
	}
}
