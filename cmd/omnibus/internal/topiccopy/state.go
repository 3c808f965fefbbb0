package topiccopy

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
)

// formatVersion is the version of an encoded State.
const formatVersion = 2

// storedPartitionsMax is the number of partitions up to which an encoded State fits into a note of a journal.
const storedPartitionsMax = 5000

// State is how far a copy has got, and what must stay the same for it to continue.
//
// Its encoding is the version, and the fields in their order. Format 1 ends with Positions, and lacks the time of Since. An identity is its
// name, cluster and id. Numbers and flags are signed varints, times are milliseconds, and texts and lists follow their length.
type State struct {
	Source, Target fetch.Identity
	// Since is the --since with which the copy began.
	Since timeFlag
	// Translate is the value of --translate if the last run has translated schema ids, and else empty.
	Translate string
	// RenewsTimestamps is --renew-timestamps of the last run.
	RenewsTimestamps bool
	// Placement says which partition a record gets.
	Placement placement
	// Positions has an entry for each partition of the source.
	Positions []fetch.Position

	// Partitioner is the name of the rule by which keys were hashed. It is empty while none was.
	Partitioner string
	// PassedUntil is the earliest --until for which a position has passed a record. Then no later run can copy that record.
	PassedUntil timeFlag
	// IsAtEnd is set if the last run has read all that it was to read when it began, and has not given up the topic since.
	IsAtEnd bool
	// CaughtUpAt is a time after which all tombstones were written that the target needs and lacks.
	CaughtUpAt time.Time
}

// Append appends the encoded state.
func (s *State) Append(b []byte) []byte {
	b = binary.AppendVarint(b, formatVersion)
	for _, topic := range []*fetch.Identity{&s.Source, &s.Target} {
		b = appendText(b, topic.Name)
		b = appendText(b, topic.Cluster)
		b = appendText(b, string(topic.ID[:]))
	}
	b = appendText(b, s.Since.text)
	b = appendTime(b, s.Since.at)
	b = appendText(b, s.Translate)
	b = appendFlag(b, s.RenewsTimestamps)
	b = binary.AppendVarint(b, int64(s.Placement))

	b = binary.AppendVarint(b, int64(len(s.Positions)))
	for _, p := range s.Positions {
		b = binary.AppendVarint(b, p.Offset)
		b = binary.AppendVarint(b, int64(p.Epoch))
	}

	b = appendText(b, s.Partitioner)
	b = appendText(b, s.PassedUntil.text)
	b = appendTime(b, s.PassedUntil.at)
	b = appendFlag(b, s.IsAtEnd)
	return appendTime(b, s.CaughtUpAt)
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

// noTime is the encoding of the zero time.
const noTime = math.MinInt64

func appendTime(b []byte, t time.Time) []byte {
	if t.IsZero() {
		return binary.AppendVarint(b, noTime)
	}
	return binary.AppendVarint(b, t.UnixMilli())
}

// ParseState decodes the output of State.Append. lastRun is when its journal was last used.
func ParseState(encoded []byte, lastRun time.Time) (*State, error) {
	in := stateParser{rest: encoded}
	version := in.number()
	if version > formatVersion {
		return nil, fmt.Errorf("the position of the copy has format %d, and this omnibus reads up to %d: use a newer one", version, formatVersion)
	}

	s := new(State)
	for _, topic := range []*fetch.Identity{&s.Source, &s.Target} {
		topic.Name = in.text()
		topic.Cluster = in.text()
		copy(topic.ID[:], in.text())
	}
	s.Since.text = in.text()
	if version > 1 {
		s.Since.at = in.time()
	}
	s.Translate = in.text()
	s.RenewsTimestamps = in.number() == 1
	s.Placement = placement(in.number())

	for range in.length() {
		s.Positions = append(s.Positions, fetch.Position{Offset: in.number(), Epoch: int32(in.number())})
	}

	if version > 1 {
		s.Partitioner = in.text()
		s.PassedUntil = timeFlag{text: in.text(), at: in.time()}
		s.IsAtEnd = in.number() == 1
		s.CaughtUpAt = in.time()
	} else {
		s.completeFormat1(lastRun)
	}

	if in.damaged || len(in.rest) > 0 {
		return nil, errors.New("the position of the copy is damaged")
	}
	return s, nil
}

// completeFormat1 derives what that format lacks. Its copies kept the partitions of translated keys, and a key must not be split.
func (s *State) completeFormat1(lastRun time.Time) {
	s.CaughtUpAt = lastRun
	if s.Placement == byNumber && s.Translate != "" {
		s.Placement = kept
	}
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

func (p *stateParser) time() time.Time {
	millis := p.number()
	if millis == noTime {
		return time.Time{}
	}
	return time.UnixMilli(millis)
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
