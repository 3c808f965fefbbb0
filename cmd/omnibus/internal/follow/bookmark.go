package follow

// The file of the direct sink. It has the table, the extents whose records may not be in the topic yet, the checkpoints of package
// checkpoint, and the job that these are for.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
	"github.com/omnibus-kafka/omnibus/internal/sysfile/filelock"
)

const (
	// BookmarkSuffix is added to the name of an input to get the default name of its bookmark.
	BookmarkSuffix = ".omnibus"
	lockSuffix     = ".lock"
	formatVersion  = 4
	// lockTimeout is how long a killed process may take to exit.
	lockTimeout = 2 * time.Second
)

var bookmarkHeader = header{Format: "omnibus bookmark", Version: formatVersion, OldestReader: formatVersion}

// hasBookmarkName reports whether a path has the default name of a bookmark, or of a file beside one.
func hasBookmarkName(path string) bool {
	return strings.HasSuffix(strings.TrimSuffix(strings.TrimSuffix(path, nextSuffix), lockSuffix), BookmarkSuffix)
}

// ResendAdvice returns the advice for sending the whole input again.
func ResendAdvice(path string) string {
	return fmt.Sprintf("to send the whole input again, including what is already in the topic, delete %s or use another bookmark with --resume=FILE", path)
}

// BookmarkConfig defines a run with a bookmark.
type BookmarkConfig struct {
	Config
	// Options are the settings that make records of the files, by the names that users give them.
	Options map[string]string
	// Again starts although a file has changed or is missing.
	Again bool
	// OwnTimestamps reports whether records have other timestamps than the time of sending.
	OwnTimestamps bool
	// SyncDeadLetters is called before each save.
	SyncDeadLetters func() error
}

// bookmarkState is the content of the file.
type bookmarkState struct {
	header
	Topic    string            `json:"topic"`
	Options  map[string]string `json:"options"`
	Followed bool              `json:"followed,omitempty"`

	// The table has the progress that Kafka has acknowledged. Extents has what follows it. Next is the lowest position for further text.
	Table   table     `json:"table"`
	Extents []*extent `json:"extents,omitempty"`
	Next    uint64    `json:"next,omitempty"`

	ClusterID  string                                   `json:"cluster_id,omitempty"`
	TopicID    checkpoint.TopicID                       `json:"topic_id"`
	Partitions int32                                    `json:"partitions"`
	Rule       string                                   `json:"rule,omitempty"`
	Marks      map[int32]checkpoint.PartitionCheckpoint `json:"marks"`
	SavedAt    time.Time                                `json:"saved_at"`
	// Settled is set when each record that was handed over is in the topic or was rejected. With Finished, that was all of the input.
	Settled  bool `json:"settled,omitempty"`
	Finished bool `json:"finished"`

	// LettersFrom is the offset in the dead-letter file before which no dead letter is about a line of the extents.
	LettersFrom int64 `json:"letters_from,omitempty"`
	// Kept has the values that Bookmark.PinSetting returned last.
	Kept map[string]string `json:"kept,omitempty"`
	// Schemas are the schemas that keys and values were written with, by position.
	Schemas map[string][]schemaAtPosition `json:"schemas,omitempty"`
	// BufferBytesMin is the buffer.memory that holds every record that was handed over since the bookmark was last settled.
	BufferBytesMin int64 `json:"buffer_bytes_min,omitempty"`
	// Created is the creation time of the file that this state was written to, or zero. A copy has another one.
	Created time.Time `json:"created,omitzero"`
}

// readBookmark reads a bookmark of any version.
func readBookmark(ctx context.Context, path string, c *Config) (s bookmarkState, err error) {
	text, version, err := readStateFile(path, bookmarkHeader, &s)
	if err == nil && version < bookmarkHeader.Version {
		err = migrateBookmark(ctx, text, &s, c)
	}
	s.Table = s.Table.withPaths(unescapePath)
	return s, err
}

// mayHaveSent reports whether a record may have been sent.
func (s *bookmarkState) mayHaveSent() bool {
	for _, m := range s.Marks {
		if m.Started() {
			return true
		}
	}
	return false
}

// unusedPosition returns a position after all that the checkpoints know.
func (s *bookmarkState) unusedPosition() (position uint64) {
	for _, m := range s.Marks {
		position = max(position, m.From)
		for _, rejected := range slices.Concat(m.Rejected, m.DeadLettered) {
			position = max(position, rejected+1)
		}
	}
	return position
}

// Bookmark is an open bookmark, and the source of its records. Only one process at a time can have it open.
type Bookmark struct {
	rounds
	source
	config   BookmarkConfig
	unlock   func() error
	lockInfo os.FileInfo // nil if unknown
	begun    bool        // an earlier run sent some of the input
	complete bool        // the last run sent all of its input
	state    bookmarkState
	closed   bool
}

// OpenBookmark opens the bookmark, or creates it, and looks at the files. Its errors explain why the job cannot continue from there.
func OpenBookmark(ctx context.Context, c BookmarkConfig) (*Bookmark, error) {
	for _, name := range c.Files { // a pattern such as e/* includes them
		if hasBookmarkName(name) {
			return nil, fmt.Errorf("%s is a bookmark: remove it from the input files, or store it elsewhere with --resume=FILE", name)
		}
		if s, err := statPath(name); err != nil && !c.Follow {
			return nil, fmt.Errorf("input file %s: %w", name, errors.Unwrap(err))
		} else if err == nil && !s.regular {
			return nil, fmt.Errorf("%s is not a regular file: --resume needs input that can be read again", name)
		}
	}
	b := &Bookmark{config: c}
	if err := b.acquire(ctx); err != nil {
		return nil, err
	}
	if err := b.load(ctx); err != nil {
		b.closed = true
		return nil, errors.Join(err, b.Close())
	}
	return b, nil
}

// Watch begins to look at a followed log also while Next is not called. It ends with Close.
func (b *Bookmark) Watch(ctx context.Context) { b.watch(ctx) }

func (b *Bookmark) acquire(ctx context.Context) error {
	path := b.config.State
	if _, err := os.Stat(filepath.Dir(b.config.Files[0])); err != nil {
		return fmt.Errorf("%w: check the name of the log's folder", err)
	}
	if err := sysfile.MakeDir(filepath.Dir(path)); err != nil {
		return fmt.Errorf("create the bookmark's folder: %w: choose another location with --resume=FILE", err)
	}
	var err error
	switch b.unlock, err = filelock.Lock(ctx, path+lockSuffix, lockTimeout); {
	case err != nil && ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(err, filelock.ErrLocked):
		return fmt.Errorf("%s is in use: another omnibus produce is sending the same input", path)
	case err != nil:
		return fmt.Errorf("lock the bookmark: %w: choose another location with --resume=FILE", err)
	}
	b.lockInfo, _ = sysfile.Stat(b.config.State + lockSuffix)
	return nil
}

// deadLetterBytes returns the size of the dead-letter file, or 0 if there is none.
func (c *Config) deadLetterBytes() int64 {
	s, _ := statPath(c.DeadLetters)
	return s.size
}

// errClosed is the error of a save after the end of the run.
var errClosed = errors.New("the bookmark was closed")

// write saves the state. The caller holds the lock.
func (b *Bookmark) write() error {
	if b.closed {
		return errClosed
	}
	// Another process may have the lock too if its file was deleted and created again.
	if now, err := sysfile.Stat(b.config.State + lockSuffix); err == nil && b.lockInfo != nil && !os.SameFile(b.lockInfo, now) {
		return fmt.Errorf("%s was replaced while it was locked: if another command has used the bookmark, lines may be duplicated", b.config.State+lockSuffix)
	}
	if err := b.config.SyncDeadLetters(); err != nil {
		return err
	}
	err := writeStateFile(b.State, func(file *os.File) ([]byte, error) {
		s := b.state
		s.Table = b.table()
		s.Created = sysfile.CreationTimeOfOpen(file)
		return json.Marshal(&s)
	})
	if err != nil {
		return fmt.Errorf("the bookmark cannot be written: %w", err)
	}
	b.markSaved()
	return nil
}

// Started reports whether an earlier run sent some of the input.
func (b *Bookmark) Started() bool { return b.begun }

// LastRunCompleted reports whether the last run sent all of its input, and all outcomes were known.
func (b *Bookmark) LastRunCompleted() bool { return b.complete }

// DeadLetterOffset returns the offset in the dead-letter file from which on dead letters are about lines that this run may read again.
func (b *Bookmark) DeadLetterOffset() int64 { return b.state.LettersFrom }

// Checkpoint returns the saved checkpoints.
func (b *Bookmark) Checkpoint() checkpoint.Checkpoint {
	s := &b.state
	topic := checkpoint.TopicCheckpoint{ID: s.TopicID, Partitions: s.Partitions, Rule: s.Rule, ByPartition: s.Marks}
	c := checkpoint.Checkpoint{Topics: map[string]checkpoint.TopicCheckpoint{s.Topic: topic}, At: s.SavedAt, OwnTimestamps: b.config.OwnTimestamps}
	if b.begun {
		c.ClusterID = s.ClusterID
	}
	return c
}

// Save saves the checkpoints. It is the save function for checkpoint.NewCheckpointer.
func (b *Bookmark) Save(c checkpoint.Checkpoint) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := &b.state
	topic := c.Topics[s.Topic]
	s.ClusterID = cmp.Or(c.ClusterID, s.ClusterID)
	s.TopicID = topic.ID
	s.Partitions = topic.Partitions
	s.Marks = topic.ByPartition
	s.SavedAt = c.At
	if !b.begun { // otherwise the rule is saved already, or is a guess until ConfirmPartitioner
		s.Rule = topic.Rule
	}

	s.Finished = false
	s.Settled = false
	b.acknowledge(b.finishedPoints())
	return b.write()
}

// Close releases the files and the bookmark. It does not remove the lock file, because another process may have locked it already.
func (b *Bookmark) Close() (err error) {
	if b.follower != nil {
		b.closeReading()
		if err = b.close(); err == errClosed {
			err = nil
		}
		b.mu.Lock()
		defer b.mu.Unlock()
	}
	b.closed = true
	return errors.Join(err, b.unlock())
}
