package checkpoint

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/idempotence"
)

// Producer ids of checkpoints without sequences.
const (
	producerIDUnsent  = -1 // the partition has records, and none was sent
	producerIDInDoubt = -2 // which records after the checkpoint were sent is not known; they are to be sent again
)

// PartitionCheckpoint ties the sequences of a partition to positions of the source.
type PartitionCheckpoint struct {
	ProducerID int64 `json:"producer_id"` // negative if no sequences are valid
	Epoch      int16 `json:"epoch"`
	// Next is the sequence of the partition's first record at or after From. All records before From are finished.
	Next int32  `json:"next"`
	From uint64 `json:"from"`
	// Rejected are the positions of records that were rejected permanently and may not have been dead-lettered yet.
	Rejected []uint64 `json:"refused,omitempty"`
	// DeadLettered are the positions, from From on, of rejected records that were dead-lettered and reported.
	DeadLettered []uint64 `json:"kept,omitempty"`
	// Gap is the position of the epoch's first record that a broker rejected, or 0. Its sequence must stay unused. Otherwise a
	// broker would accept requests that are still under way, with the records after it.
	Gap uint64 `json:"gap,omitempty"`
	// Offset is the offset of the last acknowledged record, -1 if there is none. OffsetBy is the producer id that wrote it.
	Offset   int64 `json:"offset"`
	OffsetBy int64 `json:"offset_by"`
	// OffsetMillis is the greatest timestamp of that record's batch, or 0 if it is not known. A restored cluster assigns producer
	// ids again, so OffsetBy alone does not identify the batch.
	OffsetMillis int64 `json:"offset_millis,omitempty"`
	// LostFrom is set once the records from that offset up to Offset were reported as lost. It is -1 if the topic is gone.
	LostFrom *int64 `json:"lost_from,omitempty"`
	// Unverified is the last record before an election or reconnect, until the leader has said whether it still has that.
	Unverified *AckedRecord `json:"unverified,omitempty"`
	// Floor is an end that the log had before the epoch began, if that is known. It is kept until the epoch has an Offset.
	Floor *int64 `json:"floor,omitempty"`
	// Fence is set if requests may be under way with records that the source lacks.
	Fence epochFenceState `json:"fence,omitempty"`
	// Closed is set if no record from From on was sent under this producer id, or will be.
	Closed bool `json:"closed,omitempty"`
}

// inDoubtFrom returns the checkpoint of a partition that continues at a position under new sequences.
func inDoubtFrom(position uint64) PartitionCheckpoint {
	return PartitionCheckpoint{ProducerID: producerIDInDoubt, From: position, Offset: -1}
}

// Started reports whether a record of the partition was sent.
func (pc *PartitionCheckpoint) Started() bool { return pc.ProducerID != producerIDUnsent }

// HasSequences reports whether the partition's leader knows the sequences in the checkpoint.
func (pc *PartitionCheckpoint) HasSequences() bool { return pc.ProducerID >= 0 }

// isOpen reports whether records from From on may have been sent under the checkpoint's sequences.
func (pc *PartitionCheckpoint) isOpen() bool { return pc.HasSequences() && !pc.Closed }

// producer returns the producer id and epoch of the checkpoint's sequences.
func (pc *PartitionCheckpoint) producer() idempotence.ProducerID {
	return idempotence.ProducerID{ID: pc.ProducerID, Epoch: pc.Epoch}
}

// epochFenceState is the state of a partition's change to a new epoch. Once the leader has a record of the new epoch, it rejects requests
// of an earlier process.
type epochFenceState int

const (
	noFence     epochFenceState = iota
	fenceWanted                 // the next epoch is to keep requests out
	fenceBegun                  // the current epoch keeps them out, once the leader has a record of it
)

// Checkpoint is the state from which the next process continues.
type Checkpoint struct {
	Topics map[string]TopicCheckpoint `json:"topics"`
	// ClusterID is the id of the cluster that the records are for. It is empty until the first successful check.
	ClusterID string `json:"cluster_id,omitempty"`
	// At is when the checkpoints were taken. Without OwnTimestamps it is never later than the sending of a record after a checkpoint, so it
	// stays that of an earlier process until the checkpoints cover all records of that process.
	At time.Time `json:"saved_at"`
	// Done is the position before which all records of all topics are finished, or 0 if that is not known.
	Done uint64 `json:"done,omitempty"`
	// Missing are the positions of records that the sender skipped because of a fault. These records must be kept.
	Missing []uint64 `json:"missing,omitempty"`
	// Volatile is set if, after a crash of the process, the source may lack records that were sent.
	Volatile bool `json:"volatile,omitempty"`
	// GivenTimestamps is set once an application has given a journal's record a timestamp.
	GivenTimestamps bool `json:"given_timestamps,omitempty"`
	// OwnTimestamps is set if records may have timestamps other than the time at which they were sent.
	OwnTimestamps bool `json:"-"`
}

// TopicCheckpoint holds the checkpoints of a topic.
type TopicCheckpoint struct {
	ID TopicID `json:"topic_id"`
	// Partitions and Rule describe how the first records are spread over partitions, even if the topic and the configuration
	// have changed since. Grown describes how records from later positions on are spread.
	Partitions int32              `json:"partitions"`
	Rule       string             `json:"rule,omitempty"`
	Grown      []PartitionMapping `json:"grown,omitempty"`
	// ByPartition has the checkpoint of each partition that was written to.
	ByPartition map[int32]PartitionCheckpoint `json:"marks"`
}

// isRecreated reports whether the topic with an id is another one than that of the checkpoints.
func (tc *TopicCheckpoint) isRecreated(id TopicID) bool { return tc.ID != id && tc.ID != TopicID{} }

// ResetToPosition makes sending continue at a position after all others, whatever became of the records before it.
func (tc *TopicCheckpoint) ResetToPosition(position uint64) {
	for partition := range tc.ByPartition {
		tc.ByPartition[partition] = inDoubtFrom(position)
	}
}

// TopicID is Kafka's topic id, zero on brokers without topic ids. Its text form is hexadecimal.
type TopicID [16]byte

// MarshalText implements encoding.TextMarshaler.
func (id TopicID) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, id[:]), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *TopicID) UnmarshalText(text []byte) error {
	if len(text) == 0 {
		*id = TopicID{}
		return nil
	}
	if len(text) != hex.EncodedLen(len(id)) {
		return errors.New("a topic id must have 32 digits")
	}

	_, err := hex.Decode(id[:], text)
	return err
}

// formatVersion is the version that Encode writes.
const formatVersion = 1

// checkpointJSON is the JSON form of Checkpoint.
type checkpointJSON struct {
	Version int `json:"version"`
	Checkpoint
}

// Encode returns the checkpoints as JSON, for a source that stores nothing else.
func (c Checkpoint) Encode() ([]byte, error) { return json.Marshal(checkpointJSON{formatVersion, c}) }

// Parse reads the output of Encode. An empty text has no checkpoints.
func Parse(text []byte) (Checkpoint, error) {
	if len(text) == 0 {
		return Checkpoint{}, nil
	}

	var stored checkpointJSON
	if err := json.Unmarshal(text, &stored); err != nil {
		return stored.Checkpoint, err
	}
	if stored.Version > formatVersion {
		return stored.Checkpoint, fmt.Errorf("written by a newer omnibus (format version %d, this one reads %d): use the newer omnibus",
			stored.Version, formatVersion)
	}
	return stored.Checkpoint, nil
}

// RecordState is what saved checkpoints say about a record.
type RecordState int

// The states of a record.
const (
	// Unsent means that no record of its partition was sent.
	Unsent RecordState = iota
	// MaybeSent means that the record is after its partition's checkpoint. It may have been sent since.
	MaybeSent
	// Rejected means that the record was rejected, and may not have been dead-lettered yet.
	Rejected
	// Finished means that the record is in the log, or was rejected and dead-lettered.
	Finished
)

// SavedView gives the state of single records from saved checkpoints, without asking a broker.
type SavedView struct{ topics map[string]*savedTopic }

type savedTopic struct {
	mappings   mappingList // nil if the checkpoints do not show how records are spread
	checkpoint map[int32]PartitionCheckpoint
}

// NewSavedView returns the view of checkpoints.
func NewSavedView(checkpoint *Checkpoint) *SavedView {
	s := &SavedView{topics: make(map[string]*savedTopic, len(checkpoint.Topics))}
	for name, topic := range checkpoint.Topics {
		s.topics[name] = newSavedTopic(&topic)
	}
	return s
}

func newSavedTopic(topic *TopicCheckpoint) *savedTopic {
	t := &savedTopic{checkpoint: make(map[int32]PartitionCheckpoint, len(topic.ByPartition))}
	for partition, pc := range topic.ByPartition {
		pc.Rejected = sorted(pc.Rejected)
		pc.DeadLettered = sorted(pc.DeadLettered)
		t.checkpoint[partition] = pc
	}

	if !slices.ContainsFunc(topic.mappings(), PartitionMapping.isUnknown) {
		t.mappings = newMappingList(topic)
	}
	return t
}

// sorted returns a sorted copy of positions.
func sorted(positions []uint64) []uint64 { return slices.Sorted(slices.Values(positions)) }

// State returns the state and the partition of the record at a position. named is the partition that the record names, or -1.
// The result's partition is -1 if none was chosen yet, or if the checkpoints do not show.
func (s *SavedView) State(topic string, named int32, key []byte, position uint64) (state RecordState, partition int32) {
	t := s.topics[topic]
	switch {
	case t == nil || len(t.checkpoint) == 0:
		return Unsent, named
	case named >= 0:
		partition = named
	case t.mappings == nil:
		return MaybeSent, -1
	default:
		partition = t.mappings.at(position).picker.Partition(key, position)
	}

	pc, known := t.checkpoint[partition]
	_, rejected := slices.BinarySearch(pc.Rejected, position)
	_, deadLettered := slices.BinarySearch(pc.DeadLettered, position)
	switch {
	case rejected:
		return Rejected, partition
	case deadLettered || position < pc.From:
		return Finished, partition
	case known && pc.Started():
		return MaybeSent, partition
	}
	return Unsent, partition
}

// MarkDeadLettered records that the rejected records at the given positions, which are sorted, need no further handling. It reports
// whether that changes the checkpoints.
func (c *Checkpoint) MarkDeadLettered(positions []uint64) (changed bool) {
	isStored := func(position uint64) bool {
		_, found := slices.BinarySearch(positions, position)
		return found
	}

	for _, topic := range c.Topics {
		for partition, pc := range topic.ByPartition {
			for _, position := range pc.Rejected {
				if isStored(position) {
					pc.DeadLettered = append(pc.DeadLettered, position)
					changed = true
				}
			}
			pc.Rejected = slices.DeleteFunc(pc.Rejected, isStored)
			topic.ByPartition[partition] = pc
		}
	}
	return changed
}
