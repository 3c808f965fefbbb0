package fetch

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// formatVersion is the version of an encoded State.
const formatVersion = 1

// StoredPartitionsMax is the number of partitions up to which an encoded State fits into a note of a journal.
const StoredPartitionsMax = 5000

// State is how far a copy has got, and what must stay the same for it to continue.
//
// Its encoding is the version, Source, Target, Since, Translate, RenewsTimestamps, KeepsPartitions, the number of partitions, and the
// offset and epoch of each. An identity is its name, cluster and id. Numbers and flags are signed varints, and texts follow their length.
type State struct {
	Source, Target Identity
	// Since is the text of --since with which the copy began.
	Since string
	// Translate is the value of --translate if the last run has translated schema ids, and else empty.
	Translate string
	// RenewsTimestamps is --renew-timestamps of the last run.
	RenewsTimestamps bool
	// KeepsPartitions is set if records go to the partition of the same number, and not by their keys.
	KeepsPartitions bool
	// Positions has an entry for each partition of the source.
	Positions []Position
}

// Append appends the encoded state.
func (s *State) Append(b []byte) []byte {
	b = binary.AppendVarint(b, formatVersion)
	for _, topic := range []*Identity{&s.Source, &s.Target} {
		b = appendText(b, topic.Name)
		b = appendText(b, topic.Cluster)
		b = appendText(b, string(topic.ID[:]))
	}
	b = appendText(b, s.Since)
	b = appendText(b, s.Translate)
	b = appendFlag(b, s.RenewsTimestamps)
	b = appendFlag(b, s.KeepsPartitions)

	b = binary.AppendVarint(b, int64(len(s.Positions)))
	for _, p := range s.Positions {
		b = binary.AppendVarint(b, p.Offset)
		b = binary.AppendVarint(b, int64(p.Epoch))
	}
	return b
}

func appendFlag(b []byte, isSet bool) []byte {
	if isSet {
		return binary.AppendVarint(b, 1)
	}
	return binary.AppendVarint(b, 0)
}

func appendText(b []byte, text string) []byte {
	return append(binary.AppendVarint(b, int64(len(text))), text...)
}

// ParseState decodes the output of State.Append.
func ParseState(encoded []byte) (*State, error) {
	in := stateParser{rest: encoded}
	if version := in.number(); version > formatVersion {
		return nil, fmt.Errorf("the position of the copy has format %d, and this omnibus reads up to %d: use a newer one", version, formatVersion)
	}

	s := new(State)
	for _, topic := range []*Identity{&s.Source, &s.Target} {
		topic.Name = in.text()
		topic.Cluster = in.text()
		copy(topic.ID[:], in.text())
	}
	s.Since = in.text()
	s.Translate = in.text()
	s.RenewsTimestamps = in.number() == 1
	s.KeepsPartitions = in.number() == 1

	for range in.length() {
		s.Positions = append(s.Positions, Position{Offset: in.number(), Epoch: int32(in.number())})
	}
	if in.damaged || len(in.rest) > 0 {
		return nil, errors.New("the position of the copy is damaged")
	}
	return s, nil
}

// stateParser returns zero values after the first mistake.
type stateParser struct {
	rest    []byte
	damaged bool
}

func (p *stateParser) number() int64 {
	n, size := binary.Varint(p.rest)
	if size <= 0 {
		p.fail()
		return 0
	}
	p.rest = p.rest[size:]
	return n
}

// length returns the number of bytes or entries that follow.
func (p *stateParser) length() int {
	n := p.number()
	if n < 0 || n > int64(len(p.rest)) {
		p.fail()
		return 0
	}
	return int(n)
}

func (p *stateParser) text() string {
	n := p.length()
	text := string(p.rest[:n])
	p.rest = p.rest[n:]
	return text
}

func (p *stateParser) fail() {
	p.rest = nil
	p.damaged = true
}
