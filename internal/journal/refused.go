package journal

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"

	"github.com/omnibus-kafka/omnibus/internal/syserr"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// RefusedDir is the folder within a log's folder for rejected records. It is a log as well.
const RefusedDir = "refused"

// reasonHeader is the last header of a record in RefusedDir. Its value is the reason.
const reasonHeader = "omnibus.error"

// RejectReason returns why a record of RefusedDir was rejected, or "", and the record's own headers.
func (r *Record) RejectReason() (reason string, headers []Header) {
	if last := len(r.Headers) - 1; last >= 0 && r.Headers[last].Key == reasonHeader {
		return string(r.Headers[last].Value), r.Headers[:last]
	}
	return "", r.Headers
}

// RefusedLog is the log in RefusedDir. The tag of each record is its position in the parent log. A crash can make a process reject a
// record again, and the tag shows that it is already there.
type RefusedLog struct {
	*Log
	parent *Log

	mu sync.Mutex
	// copies has the positions in this log of the records that may be added again, by their positions in the parent.
	copies map[uint64]uint64
}

// OpenRefused opens the log's RefusedDir. This log's lock covers both. Each has BytesMax for itself.
func (l *Log) OpenRefused() (*RefusedLog, error) {
	dir := l.folder.path(RefusedDir)
	o := Options{BytesMax: l.options.BytesMax, TailBytes: l.options.TailBytes, Files: l.options.Files, sharedSpare: &l.spare}
	nested, err := Open(dir, o)
	madeRoom := syserr.IsDiskFull(err) && l.spare.release()
	if madeRoom {
		nested, err = Open(dir, o)
	}
	if err != nil {
		return nil, err
	}

	copies, err := l.FindRefusedCopies()
	if err != nil {
		return nil, errors.Join(err, nested.Close())
	}
	return &RefusedLog{Log: nested, parent: l, copies: copies}, nil
}

// FindRefusedCopies returns the records that are both in the log and in its RefusedDir: their positions there, by their positions here.
func (l *Log) FindRefusedCopies() (map[uint64]uint64, error) {
	copies := make(map[uint64]uint64)
	reader := l.Reader(0)
	defer reader.Seek(0) // releases its buffer

	err := readRefused(l.folder, func(at uint64, refused *Record) error {
		if refused.Tag == 0 || !l.Has(refused.Tag) {
			return nil
		}

		reader.Seek(refused.Tag)
		r, position, ok, err := reader.TryNext()
		if ok && position == refused.Tag && hasSameContent(r, refused) {
			copies[position] = at
		}
		return err
	})
	return copies, err
}

// hasSameContent reports whether two records have the same topic, key and value.
func hasSameContent(a, b *Record) bool {
	return a.Topic == b.Topic && bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value)
}

// Add appends the parent's record at a position, with the reason, unless this log has it. It returns its position in this log.
func (l *RefusedLog) Add(ctx context.Context, position uint64, r Record, reason string) (at uint64, err error) {
	l.mu.Lock()
	at, found := l.copies[position]
	l.mu.Unlock()
	if found {
		return at, nil
	}

	r.Tag = position
	r.Headers = append(slices.Clip(r.Headers), Header{Key: reasonHeader, Value: []byte(reason)})
	return l.AppendGroup(ctx, RecordGroup{Records: []Record{r}})
}

// Store is like Add, and waits until the disk has the record.
func (l *RefusedLog) Store(ctx context.Context, position uint64, r Record, reason string) error {
	at, err := l.Add(ctx, position, r, reason)
	if err != nil {
		return err
	}

	err = l.WaitStored(ctx, at)
	if err != nil { // the record may still be written, and the caller may try again
		l.mu.Lock()
		defer l.mu.Unlock()
		l.copies[position] = at
	}
	return err
}

// WaitStored waits until the disk has the records up to a position of this log. The parent's next checkpoint then lists them.
func (l *RefusedLog) WaitStored(ctx context.Context, at uint64) error {
	if err := l.WaitSynced(ctx, at); err != nil {
		return err
	}
	l.parent.mu.Lock()
	defer l.parent.mu.Unlock()
	l.parent.mu.refused = max(l.parent.mu.refused, at)
	return nil
}

// AcceptLostRefused returns the number of records that RefusedDir had when the checkpoints were saved, and no longer has. The next
// checkpoints do not count them again.
func (l *Log) AcceptLostRefused() (lost uint64, err error) {
	lost, err = l.countLostRefused()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.refused -= lost
	return lost, err
}

func (l *Log) countLostRefused() (lost uint64, err error) {
	l.mu.Lock()
	known := l.mu.refused
	l.mu.Unlock()
	if known == 0 {
		return 0, nil
	}

	_, last, err := summarizeRefused(l.folder)
	if err != nil || last >= known {
		return 0, err
	}
	return known - last, nil
}

// summarizeRefused returns the number of readable records in the RefusedDir of the log in a folder, and the position of the last one or 0.
func summarizeRefused(d folder) (count int64, last uint64, err error) {
	err = readRefused(d, func(position uint64, _ *Record) error {
		count++
		last = position
		return nil
	})
	return count, last, err
}

// CountRefused returns the number of readable records in the RefusedDir of the log in dir. Another process may be writing it.
func CountRefused(dir string) (count int64, err error) {
	count, _, err = summarizeRefused(folder{osFileSystem{}, dir})
	return count, err
}

// readRefused calls visit for the readable records in the RefusedDir of the log in a folder, if there is one.
func readRefused(d folder, visit func(position uint64, r *Record) error) (err error) {
	c := newContents(d.sub(RefusedDir))
	c.found, err = listSegments(c.folder)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return c.Read(visit)
}

// moveName is the file in RefusedDir that names a topic while an operator moves its waiting records there. Until the move has
// finished, records may be in both logs, and no producer may send them.
const moveName = "moving"

// BeginMove records durably that the waiting records of a topic are being moved to this log.
func (l *RefusedLog) BeginMove(topic string) error {
	return withDiskErrorHint(l.folder.create(moveName, topic))
}

// EndMove records that the log no longer has the records that were moved to its RefusedDir.
func (l *Log) EndMove() error {
	refused := l.folder.sub(RefusedDir)
	if err := refused.remove(moveName); err != nil {
		return err
	}
	return refused.sync()
}

// CheckNoMove returns an error if the move of another topic than except has not finished.
func (l *Log) CheckNoMove(except string) error {
	topic, err := movingTopic(l.folder.sub(RefusedDir))
	if err != nil || topic == "" || topic == except {
		return err
	}
	return fmt.Errorf("journal: a move of records to the subfolder refused did not finish: run omnibus journal refuse %s %s again",
		sysfile.QuotePath(l.folder.dir), topic)
}

func movingTopic(refused folder) (string, error) {
	const topicBytesMax = 255
	topic, err := refused.readFile(moveName)
	return string(topic[:min(len(topic), topicBytesMax)]), err
}
