package resume

import (
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/partitioner"
)

// State is what saved marks say about a record.
type State int

// The states of a record.
const (
	// Unsent means that no record of its partition was sent.
	Unsent State = iota
	// MaybeSent means that the record is after its partition's mark. It may have been sent since.
	MaybeSent
	// Rejected means that the record was rejected, and may not have been kept elsewhere yet.
	Rejected
	// Finished means that the record is in the log, or was rejected and kept elsewhere.
	Finished
)

// Saved tells the state of single records from saved marks, without asking a broker.
type Saved struct{ topics map[string]*savedTopic }

type savedTopic struct {
	spread []spreading // nil if the marks do not tell how records are spread
	marks  map[int32]Mark
}

// NewSaved returns the view of marks.
func NewSaved(marks *Marks) *Saved {
	s := &Saved{topics: make(map[string]*savedTopic, len(marks.Topics))}
	for name, topic := range marks.Topics {
		t := &savedTopic{marks: make(map[int32]Mark, len(topic.Of))}
		for partition, m := range topic.Of {
			m.Refused, m.Kept = slices.Sorted(slices.Values(m.Refused)), slices.Sorted(slices.Values(m.Kept))
			t.marks[partition] = m
		}
		unknown := func(s Spread) bool {
			_, err := partitioner.ParseStored(s.Rule)
			return err != nil || s.Partitions <= 0
		}
		if !unknown(Spread{Partitions: topic.Partitions, Rule: topic.Rule}) && !slices.ContainsFunc(topic.Grown, unknown) {
			t.spread = spreadings(&topic)
		}
		s.topics[name] = t
	}
	return s
}

// State returns the state and the partition of the record at a position. named is the partition that the record names, or -1.
// The result's partition is -1 if none was chosen yet, or if the marks do not tell.
func (s *Saved) State(topic string, named int32, key []byte, position uint64) (state State, partition int32) {
	t := s.topics[topic]
	switch {
	case t == nil || len(t.marks) == 0:
		return Unsent, named
	case named >= 0:
		partition = named
	case t.spread == nil:
		return MaybeSent, -1
	default:
		at := len(t.spread) - 1
		for at > 0 && position < t.spread[at].From {
			at--
		}
		partition = t.spread[at].picker.Of(key, position)
	}
	m, known := t.marks[partition]
	_, rejected := slices.BinarySearch(m.Refused, position)
	_, kept := slices.BinarySearch(m.Kept, position)
	switch {
	case rejected:
		return Rejected, partition
	case kept || position < m.From:
		return Finished, partition
	case known && m.Begun():
		return MaybeSent, partition
	}
	return Unsent, partition
}
