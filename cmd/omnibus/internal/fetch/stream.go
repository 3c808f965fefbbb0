package fetch

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// NoEnd is the end of a span that grows with its partition.
const NoEnd = math.MaxInt64

// NoEpoch is the epoch of a position that was not reached by reading.
const NoEpoch = -1

// Position is a place in a partition.
type Position struct {
	// Offset is the next offset to read.
	Offset int64
	// Epoch is the leader epoch of a batch that ends at or after Offset. With it a leader can tell if its log has changed before Offset.
	Epoch int32
}

// Span is the part of a partition to read. The zero Span is empty.
type Span struct {
	From Position
	End  int64
}

// Between returns the span from one offset up to another.
func Between(from, end int64) Span {
	return Span{From: Position{Offset: from, Epoch: NoEpoch}, End: end}
}

// Piece is some consecutive offsets of a partition, or the end of a stream.
type Piece struct {
	Stream *Stream
	// Err is set in a stream's last piece, which has no offsets. It is io.EOF if all spans were read.
	Err error

	Partition int32
	// Records are the committed records among these offsets. There may be none.
	Records []*kgo.Record
	// From is the piece's first offset. Next is the position after it.
	From int64
	Next Position
	// HasGap is set if compaction has removed records among these offsets, or may have.
	HasGap bool
	// IsTooLarge is set if the piece has no records because they cannot be decoded within RecordBytesMax.
	IsTooLarge bool
}

// ErrTooLarge describes a piece that IsTooLarge.
var ErrTooLarge = fmt.Errorf("it has more than the %d MiB that are decompressed at once", RecordBytesMax>>20)

// Loss is a range of offsets that were deleted before they were read. ToOffset is the last of them.
type Loss struct {
	Topic      string `json:"topic"`
	Partition  int32  `json:"partition"`
	FromOffset int64  `json:"from_offset"`
	ToOffset   int64  `json:"to_offset"`
}

// Error describes the range, without its topic.
func (l Loss) Error() string {
	return fmt.Sprintf("partition %d: the offsets %d to %d were deleted before they were read", l.Partition, l.FromOffset, l.ToOffset)
}

// TruncatedError means that a partition no longer has records that were read from it, and may have others in their place.
type TruncatedError struct {
	Partition int32
	// Offset is the position that was reached. From is the offset from which all records that may be new are read.
	Offset, From int64
}

// Error describes the partition.
func (e *TruncatedError) Error() string {
	return fmt.Sprintf("partition %d has lost records before offset %d after they were read", e.Partition, e.Offset)
}

// ReadOptions define what is read of a topic. The functions are called by Reader.Next, and may be nil.
type ReadOptions struct {
	// Spans has an entry for each partition.
	Spans []Span
	// Follow reads on after the ends of the spans, and adds the partitions that the topic gets later.
	Follow bool
	// OnLoss is called before the reading continues after the loss. Without it, the stream ends with the Loss.
	OnLoss func(Loss)
	// OnTruncation returns nil to continue at From. Without it, the stream ends with the error.
	OnTruncation func(*TruncatedError) error
	// OnOpenTransaction is called once, if an open transaction keeps a partition from its end for some time.
	OnOpenTransaction func(partition int32, offset int64)
	// OnGrowth gets the number of offsets by which a followed partition has grown.
	OnGrowth func(offsets int64)
}

// Stream is one topic of a Reader. Only the goroutine that uses the reader may use it.
type Stream struct {
	topic   *Topic
	options ReadOptions
	meta    Metadata

	partitions []*partition // those that were not done at the beginning
	known      int          // the number of the topic's partitions that the stream knows
	attempts   endurance
	absent     absence
	toldOpen   bool // OnOpenTransaction was called

	isPaused  bool
	hasEnded  bool // its last piece is queued
	isDropped bool
}

// partition is the state of the requests for a partition. Decoding may be behind it.
type partition struct {
	stream   *Stream
	number   int32
	next     Position
	end      int64
	knownEnd int64 // the highest end that the partition was seen to have
	fetching bool

	err          error // of the last attempt
	failingSince time.Time
	needsLeader  bool      // it waits until the metadata is refreshed
	blockedSince time.Time // by an open transaction

	// goal is an end of the partition, and goalAt a time at which it had no later one. reachedAt is the goalAt of the last goal that next
	// has reached. caughtUpAt follows it once the records have been decoded.
	goal                          int64
	goalAt, reachedAt, caughtUpAt time.Time
}

func (p *partition) isDone() bool { return p.next.Offset >= p.end }

// trackEnd is called with the end that the response to a request has shown, after next has moved.
func (p *partition) trackEnd(end int64, askedAt time.Time) {
	if p.next.Offset < p.goal {
		return
	}
	p.reachedAt = p.goalAt
	p.goal = end
	p.goalAt = askedAt
}

// trackGrowth is called with the partition's high watermark.
func (p *partition) trackGrowth(end int64) {
	if onGrowth := p.stream.options.OnGrowth; onGrowth != nil && p.end == NoEnd && end > p.knownEnd {
		onGrowth(end - p.knownEnd)
		p.knownEnd = end
	}
}

// CaughtUpAt returns a time before which the topic has got no record that is still to come, in the last result of Next or later.
// It is zero until that is known.
func (s *Stream) CaughtUpAt() time.Time {
	if len(s.partitions) == 0 {
		return time.Time{}
	}
	return slices.MinFunc(s.partitions, func(a, b *partition) int { return a.caughtUpAt.Compare(b.caughtUpAt) }).caughtUpAt
}

// SetPaused stops or continues the requests. Records that were fetched still come.
func (s *Stream) SetPaused(isPaused bool) { s.isPaused = isPaused }

// Drop ends the stream. Later calls of Next return none of its pieces.
func (s *Stream) Drop() {
	s.isDropped = true
	s.hasEnded = true
	s.attempts.end()
}

// addPartition returns nil if there is nothing to read in the span.
func (s *Stream) addPartition(span Span) *partition {
	p := &partition{stream: s, number: int32(s.known), next: span.From, end: span.End, knownEnd: span.End}
	s.known++
	if s.options.Follow {
		p.end = NoEnd
	}
	if p.isDone() {
		return nil
	}

	s.partitions = append(s.partitions, p)
	return p
}

// status returns io.EOF if all spans were fetched, and another error if the stream has failed for too long.
func (s *Stream) status() error {
	var worst *partition
	isDone := true
	for _, p := range s.partitions {
		isDone = isDone && p.isDone()
		if p.err != nil && (worst == nil || p.failingSince.Before(worst.failingSince)) {
			worst = p
		}
	}

	switch {
	case isDone:
		return io.EOF
	case worst == nil || s.isPaused:
		s.attempts.end()
		return nil
	}
	return s.attempts.endure(fmt.Errorf("partition %d: %w", worst.number, worst.err), worst.failingSince)
}

// updateMetadata takes the leaders from a description. An error ends the stream.
func (s *Stream) updateMetadata(now description) error {
	for _, p := range s.partitions {
		p.needsLeader = false
	}
	if err := s.absent.judge(s.meta.Identity, now); err != nil {
		return err
	}

	switch {
	case errors.Is(now.err, ErrMissing):
	case now.err != nil && s.topic.cluster.isPermanent(now.err):
		return now.err
	case now.err != nil: // the known leaders may still respond
	case now.Partitions() >= s.meta.Partitions(): // otherwise it is from a broker that lags
		s.meta = now.Metadata
	}
	return nil
}
