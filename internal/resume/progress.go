package resume

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/recovery"
)

// ResumeFunc asks the leaders of a topic how far each partition with a mark has got, and makes the producer continue with the
// sequences that follow. If there are no marks, it fills in the topic's id and number of partitions.
type ResumeFunc func(ctx context.Context, topic string, marks *TopicInquiry) (map[int32]Progress, error)

// TopicInquiry is the input of a [ResumeFunc].
type TopicInquiry struct {
	TopicMarks
	// At is when the marks were taken.
	At time.Time
	// OwnTimestamps and Done are those of [Marks].
	OwnTimestamps bool
	Done          uint64
	// Compare asks for checksums of the records that the logs have after the marks.
	Compare  bool
	contents map[int32]*recovery.Contents
	// Renew is set by the ResumeFunc. It gives the next records of a partition new sequences, so that brokers do not mistake
	// records of an earlier process for them: see [recovery.Numbering.End].
	Renew func(partition int32, own bool)
}

// Progress is how far a partition has got.
type Progress struct {
	// Next is the sequence that the partition's leader accepts next.
	Next int32
	// Skip is the number of the partition's records at or after Mark.From that the log has, without the refused ones.
	Skip int64
	// Doubt is the reason if that is not known, otherwise nil.
	Doubt error
}

var (
	errOldMark = errors.New("the log has records that were sent after the saved position was: that is a copy of an older one")
	errForgot  = errors.New("the records that were sent last were deleted from the log, and its leader does not remember them")
)

// LostError means that a log lacks records that were acknowledged.
type LostError struct{ From int64 }

// Error returns a text with the first lost offset.
func (e *LostError) Error() string {
	return fmt.Sprintf("acknowledged records are lost from offset %d on: the log was cut off, by an unclean election or a lost disk", e.From)
}

// Begun reports whether a record of the partition was sent.
func (m *Mark) Begun() bool { return m.ProducerID != unsent }

// Numbered reports whether the partition's leader knows the sequences in the mark.
func (m *Mark) Numbered() bool { return m.ProducerID >= 0 }

// Progress returns how far the partition has got, from the evidence of its leader and its log. It returns an error if the
// client may not ask for that.
func (m *Mark) Progress(e *recovery.Evidence) (Progress, error) {
	last, _ := e.LastOf(m.Epoch)
	next := recovery.AddSequence(last, 1)
	ahead := (next - m.Next) & recovery.MaxSequence
	switch {
	case e.Refused:
		return Progress{}, e.Cause
	case e.Loss != nil:
		return Progress{Doubt: &LostError{e.Loss.From}}, nil
	case e.HasLater(m.Epoch):
		return Progress{Doubt: errOldMark}, nil
	case last < 0 && e.Removed:
		return Progress{Doubt: errForgot}, nil
	case last < 0 && !e.Remembered: // the log has the acknowledged records, and none after them
		return Progress{Next: m.Next}, nil
	case ahead > recovery.MaxSequence/2:
		return Progress{Doubt: &LostError{m.Offset - int64(recovery.MaxSequence-ahead)}}, nil
	}
	return Progress{Next: next, Skip: int64(ahead)}, nil
}

// forgetful is the age from which on a leader may have forgotten a producer.
const forgetful = time.Hour

// Old reports whether leaders may have forgotten the producer, either since the marks were taken or because its records have
// old timestamps.
func (m *TopicInquiry) Old() bool { return m.OwnTimestamps || time.Since(m.At) > forgetful }

// Since returns a timestamp in milliseconds that is older than all records sent after the marks were taken.
func (m *TopicInquiry) Since(skew time.Duration) int64 {
	if m.OwnTimestamps {
		return 0
	}
	return m.At.Add(-skew).UnixMilli()
}

// Contents returns the Contents to fill in when the partition's log is read back after its mark. It returns nil if the contents
// are not to be compared.
func (m *TopicInquiry) Contents(partition int32) *recovery.Contents {
	if !m.Compare {
		return nil
	}
	if m.contents == nil {
		m.contents = make(map[int32]*recovery.Contents)
	}
	m.contents[partition] = recovery.NewContents(m.Of[partition].Next)
	return m.contents[partition]
}

// Attach sets the function by which Recover asks the leaders.
func (l *Ledger) Attach(r ResumeFunc) { l.recover = r }

// Recover finds out how far an earlier process got, and over how many partitions records are spread. It is called before the
// topic's first record is handed over. After a *[DoubtError] it may be called again.
func (t *Topic) Recover(ctx context.Context) (left *Cursor, partitions int32, err error) {
	l := t.ledger
	l.mu.Lock()
	r := TopicInquiry{TopicMarks: t.copyLocked(), At: l.began, OwnTimestamps: l.ownTimestamps, Done: l.done, Compare: l.compare}
	l.mu.Unlock()
	progress, err := l.recover(ctx, t.name, &r)
	if err != nil {
		return nil, 0, err
	}
	l.mu.Lock()
	t.marks.ID, t.marks.Partitions = r.ID, r.Partitions
	maps.DeleteFunc(t.behind, func(partition int32, _ bool) bool { return progress[partition].Skip == 0 })
	err = t.applyRuleLocked()
	r.TopicMarks = t.copyLocked()
	l.mu.Unlock()
	if err != nil {
		return nil, 0, err
	}
	return t.newCursor(&r, progress), r.Partitions, nil
}
