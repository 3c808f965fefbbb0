package resume

import (
	"cmp"
	"maps"
	"math"
	"slices"
)

// Topic holds the marks of one topic. The sender calls Begin, Acked and Refused in the order of events.
type Topic struct {
	ledger *Ledger // its lock guards the other fields
	name   string
	marks  TopicMarks
	// refused has the positions of refused records by partition, including partitions without a mark.
	refused map[int32][]uint64
	// behind has the partitions whose logs may have records of an earlier process after the mark.
	behind map[int32]bool
}

func (l *Ledger) newTopic(name string, marks TopicMarks) *Topic {
	marks.Of = maps.Clone(marks.Of)
	if marks.Of == nil {
		marks.Of = make(map[int32]Mark)
	}
	t := &Topic{ledger: l, name: name, marks: marks, refused: make(map[int32][]uint64), behind: make(map[int32]bool)}
	for partition, m := range marks.Of {
		t.refused[partition], t.behind[partition] = slices.Concat(m.Refused, m.Kept), true
		for _, at := range m.Refused {
			l.mu.keeping[at] = struct{}{}
		}
	}
	return t
}

// Topic returns the marks of a topic.
func (l *Ledger) Topic(name string) *Topic {
	l.mu.Lock()
	defer l.mu.Unlock()
	t := l.mu.topics[name]
	if t == nil {
		t = l.newTopic(name, TopicMarks{})
		l.mu.topics[name] = t
	}
	return t
}

func (t *Topic) copyLocked() TopicMarks {
	marks := t.marks
	marks.Of = make(map[int32]Mark, len(t.marks.Of))
	for partition, m := range t.marks.Of {
		m.Refused, m.Kept = nil, nil
		for _, at := range t.refused[partition] {
			if _, open := t.ledger.mu.keeping[at]; open {
				m.Refused = append(m.Refused, at)
			} else if at >= m.From {
				m.Kept = append(m.Kept, at)
			}
		}
		marks.Of[partition] = m
	}
	return marks
}

// First notes the position of a partition's first record, before the record is handed over.
func (t *Topic) First(partition int32, position uint64) {
	t.ledger.mu.Lock()
	defer t.ledger.mu.Unlock()
	if _, known := t.marks.Of[partition]; !known {
		t.marks.Of[partition] = Mark{ProducerID: unsent, From: position, Offset: -1}
	}
}

// Begin notes that the partition's sequences start again, at 0 with the record at a position. It calls done once that is
// durable.
func (t *Topic) Begin(partition int32, producerID int64, epoch int16, position uint64, done func()) {
	l := t.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.err != nil {
		return
	}
	t.beginLocked(partition, producerID, epoch, position)
	l.mu.waiting = append(l.mu.waiting, done)
	l.wakeUp()
}

func (t *Topic) beginLocked(partition int32, producerID int64, epoch int16, position uint64) {
	m := t.marks.Of[partition]
	m.ProducerID, m.Epoch, m.Next, m.Gap = producerID, epoch, 0, 0
	if m.Fence != noFence {
		m.Fence = fenceBegun
	}
	t.moveLocked(partition, m, position)
}

// moveLocked sets a partition's mark, at a later position.
func (t *Topic) moveLocked(partition int32, m Mark, position uint64) {
	if m.From = position; m.Gap < position { // a leader that forgot the producer accepts records behind a gap
		m.Gap = 0
	}
	t.marks.Of[partition] = m
	delete(t.behind, partition)
	t.ledger.mu.changed = true
	if refused := t.refused[partition]; len(refused) > 0 {
		t.refused[partition] = slices.DeleteFunc(refused, func(at uint64) bool {
			_, open := t.ledger.mu.keeping[at]
			return at < position && !open
		})
	}
}

// passed notes that the log has the partition's records up to a position, which is more than the marks of the earlier process
// say.
func (t *Topic) passed(partition int32, next int32, position uint64) {
	t.ledger.mu.Lock()
	defer t.ledger.mu.Unlock()
	m := t.marks.Of[partition]
	m.Next = next
	t.moveLocked(partition, m, position+1)
}

// Acked notes that a batch is in the log. next is the sequence after its last record, position the position of that record, and
// offset its offset or -1.
func (t *Topic) Acked(partition int32, epoch int16, next int32, position uint64, offset int64) {
	t.ledger.mu.Lock()
	defer t.ledger.mu.Unlock()
	m := t.marks.Of[partition]
	if t.ledger.mu.err != nil || m.Epoch != epoch || position < m.From {
		return
	}
	if m.Next = next; m.Fence == fenceBegun {
		m.Fence = noFence
	}
	if offset >= 0 {
		m.Offset, m.OffsetBy = offset, m.ProducerID
	}
	t.moveLocked(partition, m, position+1)
}

// Refused notes that a record was refused for good, either by the producer before it was accepted or, if sent is set, by the
// broker. Until Kept is called with its position, the next run must keep the record elsewhere.
func (t *Topic) Refused(partition int32, position uint64, sent bool) {
	t.ledger.mu.Lock()
	defer t.ledger.mu.Unlock()
	if !t.refuseLocked(partition, position) || !sent {
		return
	}
	if m, known := t.marks.Of[partition]; known && m.Numbered() {
		m.Gap = min(cmp.Or(m.Gap, position), position)
		t.marks.Of[partition] = m
	}
	if t.ledger.endsAtRefusal {
		t.ledger.stopLocked(ErrRefused)
	}
}

// refuseLocked notes a refused record, unless recording has ended.
func (t *Topic) refuseLocked(partition int32, position uint64) (noted bool) {
	if t.ledger.mu.err != nil {
		return false
	}
	t.refused[partition] = append(t.refused[partition], position)
	t.ledger.mu.keeping[position] = struct{}{}
	t.ledger.mu.changed = true
	return true
}

// Unsendable is Refused for a record that this process cannot send, although an earlier process may have a request with it
// under way. All records before it have an outcome. The next epoch is noted at once: the record may reach the log before the
// next one is sent, and another process would mistake it for that one.
func (t *Topic) Unsendable(partition int32, position uint64) {
	t.ledger.mu.Lock()
	defer t.ledger.mu.Unlock()
	if !t.refuseLocked(partition, position) {
		return
	}
	switch m := t.marks.Of[partition]; {
	case !m.Numbered():
	case m.Epoch == math.MaxInt16:
		t.beginLocked(partition, doubted, 0, position+1)
	default:
		t.beginLocked(partition, m.ProducerID, m.Epoch+1, position+1)
	}
}
