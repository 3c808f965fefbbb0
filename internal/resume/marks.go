package resume

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

// Producer ids of marks without sequences.
const (
	unsent  = -1 // the partition has records, and none was sent
	doubted = -2 // which records after the mark were sent is not known; they are to be sent again
)

// Mark ties the sequences of a partition to positions of the source.
type Mark struct {
	ProducerID int64 `json:"producer_id"` // negative if no sequences are valid
	Epoch      int16 `json:"epoch"`
	// Next is the sequence of the partition's first record at or after From. All records before From are finished.
	Next int32  `json:"next"`
	From uint64 `json:"from"`
	// Refused are the positions of records that were refused for good and may not have been kept elsewhere yet.
	Refused []uint64 `json:"refused,omitempty"`
	// Kept are the positions, from From on, of refused records that were kept elsewhere and reported.
	Kept []uint64 `json:"kept,omitempty"`
	// Gap is the position of the epoch's first record that a broker refused, or 0. Its sequence must stay unused. Otherwise a
	// broker would accept requests that are still under way, with the records after it.
	Gap uint64 `json:"gap,omitempty"`
	// Offset is the offset of the last acknowledged record, -1 if there is none. OffsetBy is the producer id that wrote it.
	Offset   int64 `json:"offset"`
	OffsetBy int64 `json:"offset_by"`
	// Floor is an end that the log had before the epoch began, or 0. It is kept until the epoch has an Offset.
	Floor int64 `json:"floor,omitempty"`
	// BegunAt is when the first record was about to be sent, in milliseconds since 1970. It is kept while there is no Offset.
	BegunAt int64 `json:"begun_at,omitempty"`
	// Fence is set if requests may be under way with records that the source lacks.
	Fence fence `json:"fence,omitempty"`
	// Closed is set if no record from From on was sent under this producer id, or will be.
	Closed bool `json:"closed,omitempty"`
}

// Begun reports whether a record of the partition was sent.
func (m *Mark) Begun() bool { return m.ProducerID != unsent }

// Numbered reports whether the partition's leader knows the sequences in the mark.
func (m *Mark) Numbered() bool { return m.ProducerID >= 0 }

// fence is the state of a partition's change to a new epoch. Once the leader has a record of the new epoch, it refuses requests
// of an earlier process.
type fence int

const (
	noFence     fence = iota
	fenceWanted       // the next epoch is to keep requests out
	fenceBegun        // the current epoch keeps them out, once the leader has a record of it
)

// Marks is the state from which the next process continues.
type Marks struct {
	Topics map[string]TopicMarks `json:"topics"`
	// At is when the marks were taken. Without OwnTimestamps it is never later than the sending of a record after a mark, so it
	// stays that of an earlier process until the marks cover all records of that process.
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

// TopicMarks are the marks of a topic.
type TopicMarks struct {
	ID TopicID `json:"topic_id"`
	// Partitions and Rule describe how the first records are spread over partitions, even if the topic and the configuration
	// have changed since. Grown describes how records from later positions on are spread.
	Partitions int32    `json:"partitions"`
	Rule       string   `json:"rule,omitempty"`
	Grown      []Spread `json:"grown,omitempty"`
	// Of has the mark of each partition that was written to.
	Of map[int32]Mark `json:"marks"`
}

// Spread is the number of partitions that records from a position on are spread over, and the rule for it.
type Spread struct {
	From       uint64 `json:"from"`
	Partitions int32  `json:"partitions"`
	// Rule is the name of a partitioner.Stored. Marks of version 1 may lack it: then the configured rule applies.
	Rule string `json:"rule,omitempty"`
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
		return errors.New("a topic's id has 32 digits")
	}
	_, err := hex.Decode(id[:], text)
	return err
}

// formatVersion is the version that Encode writes.
const formatVersion = 1

// versioned is the JSON form of Marks.
type versioned struct {
	Version int `json:"version"`
	Marks
}

// Encode returns the marks as JSON, for a source that stores nothing else.
func (m Marks) Encode() ([]byte, error) { return json.Marshal(versioned{formatVersion, m}) }

// ParseMarks reads the output of Encode. An empty text has no marks.
func ParseMarks(text []byte) (Marks, error) {
	var v versioned
	if len(text) == 0 {
		return v.Marks, nil
	}
	switch err := json.Unmarshal(text, &v); {
	case err != nil:
		return v.Marks, err
	case v.Version > formatVersion:
		return v.Marks, fmt.Errorf("a newer omnibus wrote them (version %d, this one reads %d): use that one", v.Version, formatVersion)
	}
	return v.Marks, nil
}
