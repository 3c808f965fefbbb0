package journal

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// RefusedDir is the folder within a log's folder for rejected records. It is a log as well.
const RefusedDir = "refused"

// reasonHeader is the last header of a record in RefusedDir. Its value is the reason.
const reasonHeader = "omnibus.error"

// WithRejectReason returns the record as RefusedDir stores it.
func (r Record) WithRejectReason(reason string) *Record {
	r.Headers = append(slices.Clip(r.Headers), Header{Key: reasonHeader, Value: []byte(reason)})
	return &r
}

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

	mu sync.Mutex
	// copies has the positions in this log of the records that may be added again, by their positions in the parent.
	copies map[uint64]uint64
}

// OpenRefused opens the log's RefusedDir.
func (l *Log) OpenRefused() (*RefusedLog, error) {
	nested, err := l.OpenNested(RefusedDir)
	if err != nil {
		return nil, err
	}
	copies, err := l.FindRefusedCopies()
	if err != nil {
		return nil, errors.Join(err, nested.Close())
	}
	return &RefusedLog{Log: nested, copies: copies}, nil
}

// FindRefusedCopies returns the records that are both in the log and in its RefusedDir: their positions there, by their positions here.
func (l *Log) FindRefusedCopies() (map[uint64]uint64, error) {
	copies, reader := make(map[uint64]uint64), l.Reader(0)
	defer reader.Seek(0) // releases its buffer
	err := readRefused(l.options.Files, l.dir, func(at uint64, refused *Record) error {
		if refused.Tag == 0 || !l.Has(refused.Tag) {
			return nil
		}
		reader.Seek(refused.Tag)
		r, position, ok, err := reader.TryNext()
		if ok && position == refused.Tag && r.Topic == refused.Topic && bytes.Equal(r.Key, refused.Key) && bytes.Equal(r.Value, refused.Value) {
			copies[position] = at
		}
		return err
	})
	return copies, err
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
	return l.AppendContext(ctx, r.WithRejectReason(reason))
}

// Store is like Add, and waits until the disk has the record.
func (l *RefusedLog) Store(ctx context.Context, position uint64, r Record, reason string) error {
	at, err := l.Add(ctx, position, r, reason)
	if err != nil {
		return err
	}
	if err = l.WaitStored(ctx, at); err != nil { // the record may still be written, and the caller may try again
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
	parent := l.options.parent
	parent.mu.Lock()
	defer parent.mu.Unlock()
	parent.mu.refused = max(parent.mu.refused, at)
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
	last, err := lastRefused(l.options.Files, l.dir)
	if err != nil || last >= known {
		return 0, err
	}
	return known - last, nil
}

// lastRefused returns the position of the last readable record in the RefusedDir of the log in dir, or 0.
func lastRefused(files FileSystem, dir string) (last uint64, err error) {
	err = readRefused(files, dir, func(position uint64, _ *Record) error {
		last = position
		return nil
	})
	return last, err
}

// CountRefused returns the number of readable records in the RefusedDir of the log in dir. Another process may be writing it.
func CountRefused(dir string) (count int64, err error) {
	err = readRefused(osFileSystem{}, dir, func(uint64, *Record) error {
		count++
		return nil
	})
	return count, err
}

// readRefused calls visit for the readable records in the RefusedDir of the log in dir, if there is one.
func readRefused(files FileSystem, dir string, visit func(position uint64, r *Record) error) (err error) {
	c := &Contents{files: files, dir: filepath.Join(dir, RefusedDir)}
	c.notes = noteFile{files: files, dir: c.dir, table: newNoteTable()}
	if c.found, err = listSegments(files, c.dir); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return c.Read(visit)
}

// moveName is the file in RefusedDir that names a topic while an operator moves its waiting records there. Until the move has
// finished, records may be in both logs, and no producer may send them.
const moveName = "moving"

// BeginMove records durably that the waiting records of a topic are being moved to this log.
func (l *RefusedLog) BeginMove(topic string) error {
	f, err := l.options.Files.Open(filepath.Join(l.dir, moveName), os.O_WRONLY|os.O_CREATE)
	if err != nil {
		return withDiskErrorHint(err)
	}
	_, err = f.WriteAt([]byte(topic), 0)
	return withDiskErrorHint(errors.Join(err, f.Sync(), f.Close(), l.options.Files.SyncDir(l.dir)))
}

// EndMove records that the log no longer has the records that were moved to its RefusedDir.
func (l *Log) EndMove() error {
	dir := filepath.Join(l.dir, RefusedDir)
	if err := l.options.Files.Remove(filepath.Join(dir, moveName)); err != nil {
		return err
	}
	return l.options.Files.SyncDir(dir)
}

// CheckNoMove returns an error if the move of another topic than except has not finished.
func (l *Log) CheckNoMove(except string) error {
	topic, err := movingTopic(l.options.Files, filepath.Join(l.dir, RefusedDir))
	if err != nil || topic == "" || topic == except {
		return err
	}
	return fmt.Errorf("journal: a move of records to the subfolder refused did not finish: run omnibus journal refuse %s %s again",
		sysfile.QuotePath(l.dir), topic)
}

// MovingTopic returns the topic whose move to the inspected RefusedDir has not finished, or "".
func (c *Contents) MovingTopic() (string, error) { return movingTopic(c.files, c.dir) }

func movingTopic(files FileSystem, dir string) (string, error) {
	f, err := files.Open(filepath.Join(dir, moveName), os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	} else if err != nil {
		return "", err
	}
	defer f.Close()
	const topicBytesMax = 255
	topic, err := io.ReadAll(io.NewSectionReader(f, 0, topicBytesMax))
	return string(topic), err
}
