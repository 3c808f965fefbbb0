package folder

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// Output takes the records. Only Sync and Note are called concurrently.
type Output interface {
	// Store is omnibus.Producer.EnqueueAll for the records of a file. It waits while the journal is full.
	Store(ctx context.Context, path string, records []omnibus.Record, note omnibus.JournalNote) error
	// Note is omnibus.Producer.Note.
	Note(ctx context.Context, name string) (value []byte, found bool, err error)
	// NoteCount is omnibus.Stats.JournalNotes.
	NoteCount() int
	// Sync waits until all that Store and Skip have got is on the disk.
	Sync(ctx context.Context) error
	// Skip gets bad input, unless Config.StopAtBadInput is set.
	Skip(bad *input.BadInputError) error
}

// Config defines the files and how they become records.
type Config struct {
	// Patterns has patterns, folders and names of files. Exclude has patterns for the ends of the paths to leave out.
	Patterns, Exclude []string
	// Dir is the folder of the journal. Written has other files that the command writes.
	Dir     string
	Written []string
	// Acks is the file to which acknowledgements are printed, or nil.
	Acks os.FileInfo
	// Started is when the command began.
	Started time.Time
	// Fixed has the settings that must be the same in each run, by name. Syntax has those that decide where a line or a field ends.
	Fixed, Syntax map[string]string
	// Follow, ExitAtEnd, Olddir, FromEnd, PathKey and PathHeader are the flags of these names.
	Follow, ExitAtEnd, FromEnd, PathKey bool
	Olddir, PathHeader                  string
	// Ordered means that records of several files may have the same key or partition.
	Ordered bool
	// KeyFlags are the flags that define the keys. A change gets a warning.
	KeyFlags string
	// Once means that the format cannot be read while a file grows.
	Once bool
	// StopAtBadInput ends the reading of a file at bad input.
	StopAtBadInput bool

	Topic          string
	Input          *input.Options
	RecordBytesMax int
	// GroupMax limits the records of one call of Output.Store. 0 means no limit.
	GroupMax int
	Output   Output
	// Notify is called with messages for the user. It must be safe for concurrent use.
	Notify func(string)
	// ReserveMemory, if not nil, is called with an estimate of the memory that the files and their sessions need, when that changes.
	ReserveMemory func(bytes int64)
	// ReleaseMemory, if not nil, is called every few seconds while no file is read.
	ReleaseMemory func()
	// Recover is deferred in each goroutine.
	Recover func()
}

func (c *Config) runsForever() bool { return c.Follow && !c.ExitAtEnd }

// settings returns both Fixed and Syntax.
func (c *Config) settings() map[string]string {
	all := make(map[string]string)
	maps.Copy(all, c.Fixed)
	maps.Copy(all, c.Syntax)
	return all
}

// TopicSetting is the key of the topic in Config.Fixed.
const TopicSetting = "the topic"

// Check returns the mistakes that can be found before the journal is opened.
func (c *Config) Check() error {
	s, err := newPathSelector(c)
	if err != nil {
		return err
	}
	if info, err := os.Stat(c.Dir); err == nil && !info.IsDir() {
		return fmt.Errorf("%s is a file, such as the bookmark of a list of files, but these files need a folder for a journal: "+
			"choose another path with --resume=DIR; files that were sent are then sent again, unless you add --from-end, which skips their unsent lines too", c.Dir)
	}
	for _, p := range s.patterns {
		if _, err := os.ReadDir(p.root); err != nil {
			return err
		}
		if s.absolute(p.root) == s.absolute(c.Dir) {
			return fmt.Errorf("--resume is %s, which is also an input: choose another folder", c.Dir)
		}
	}
	entries, _ := os.ReadDir(c.Dir) // it may not exist yet
	for _, entry := range entries {
		if name := entry.Name(); strings.HasPrefix(name, stateName) && tail.HasCompressedName(name) && !HasState(c.Dir) {
			return fmt.Errorf("the journal's file %s is compressed, as by gzip -r: decompress all files in %s", name, c.Dir)
		}
	}
	_, err = readState(c)
	return err
}

// checkInput rejects the files whose reading would never end.
func (c *Config) checkInput(path string) error {
	switch info, err := os.Stat(path); {
	case err != nil: // opening it reports that
	case info.Mode()&os.ModeNamedPipe != 0:
		return fmt.Errorf("%s has become a named pipe, want a regular file: replace it, or use --exclude", path)
	case os.SameFile(info, c.Acks) || slices.ContainsFunc(c.Written, func(own string) bool { return sameFile(path, own) }):
		return fmt.Errorf("%s is the command's own output: redirect that elsewhere, or use --exclude", path)
	}
	return nil
}

// Result is what a run has found, besides records.
type Result struct {
	// Files is the number of matching files at the end.
	Files int
	// Failed has the files and folders that could not be read to their ends, sorted.
	Failed []string
	// Missing has the text that was lost before it was read.
	Missing []tail.DataLoss
	// Gone is the number of files that disappeared after all of their known text was read, but could not be checked for more.
	Gone int
}
