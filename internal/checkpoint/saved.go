package checkpoint

import (
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/partitioner"
)

// State is what saved checkpoints say about a record.
type State int

// The states of a record.
const (
	// Unsent means that no record of its partition was sent.
	Unsent State = iota
	// MaybeSent means that the record is after its partition's checkpoint. It may have been sent since.
	MaybeSent
	// Rejected means that the record was rejected, and may not have been kept elsewhere yet.
	Rejected
	// Finished means that the record is in the log, or was rejected and kept elsewhere.
	Finished
)

// Saved tells the state of single records from saved checkpoints, without asking a broker.
type Saved struct{ topics map[string]*savedTopic }

type savedTopic struct {
	mappings   []mapping // nil if the checkpoints do not tell how records are spread
	checkpoint map[int32]PartitionCheckpoint
}

// NewSaved returns the view of checkpoints.
func NewSaved(checkpoint *Checkpoint) *Saved {
	s := &Saved{topics: make(map[string]*savedTopic, len(checkpoint.Topics))}
	for name, topic := range checkpoint.Topics {
		t := &savedTopic{checkpoint: make(map[int32]PartitionCheckpoint, len(topic.Of))}
		for partition, m := range topic.Of {
			m.Refused, m.Kept = slices.Sorted(slices.Values(m.Refused)), slices.Sorted(slices.Values(m.Kept))
			t.checkpoint[partition] = m
		}
		unknown := func(s PartitionMapping) bool {
			_, err := partitioner.ParseStored(s.Rule)
			return err != nil || s.Partitions <= 0
		}
		if !unknown(PartitionMapping{Partitions: topic.Partitions, Rule: topic.Rule}) && !slices.ContainsFunc(topic.Grown, unknown) {
			t.mappings = mappings(&topic)
		}
		s.topics[name] = t
	}
	return s
}

// State returns the state and the partition of the record at a position. named is the partition that the record names, or -1.
// The result's partition is -1 if none was chosen yet, or if the checkpoints do not tell.
func (s *Saved) State(topic string, named int32, key []byte, position uint64) (state State, partition int32) {
	t := s.topics[topic]
	switch {
	case t == nil || len(t.checkpoint) == 0:
		return Unsent, named
	case named >= 0:
		partition = named
	case t.mappings == nil:
		return MaybeSent, -1
	default:
		at := len(t.mappings) - 1
		for at > 0 && position < t.mappings[at].From {
			at--
		}
		partition = t.mappings[at].picker.Of(key, position)
	}
	m, known := t.checkpoint[partition]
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
