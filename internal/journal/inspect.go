package journal

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// Contents is the content of a log's folder.
type Contents struct {
	Checkpoint []byte
	// Segments are the files that were read.
	Segments []Segment
	// Damage has an error for each part that could not be read.
	Damage []error
	// NotesErr is set if the notes file cannot be read completely. That does not affect the records.
	NotesErr error
	// Copied is set if Open would find the alteration Copied.
	Copied bool

	folder  folder
	listed  manifest // of Checkpoint
	notes   noteFile
	end     *endMarker
	foreign bool // the folder has a checkpoint that is not its own
	found   []segmentScan
	removed []uint64 // first positions of the segments that were not there any more
	next    uint64   // the records before this position were visited
	// refusedThrough is the last position that the folder must have if it is a RefusedDir, or 0.
	refusedThrough uint64
}

func newContents(d folder) *Contents {
	return &Contents{folder: d, notes: noteFile{folder: d, table: newNoteTable()}}
}

// Inspect reads the folder of a log that may be damaged, or that another process writes. It changes nothing. It returns an
// error if there is no log.
func Inspect(dir string) (*Contents, error) {
	c := newContents(folder{osFileSystem{}, dir})
	c.end = loadEndMarker(c.folder)
	c.readCheckpoint() // first, so that the listing has the segments that it names
	c.refusedThrough = lastListedByParent(dir)

	var err error
	c.found, err = listSegments(c.folder)
	switch {
	case err != nil:
		return nil, err
	case len(c.found) == 0 && c.Checkpoint != nil:
		return nil, fmt.Errorf("journal: %s has a checkpoint, but the files with its records were deleted", dir)
	case len(c.found) == 0:
		return nil, fmt.Errorf("journal: %s is not a journal: specify the folder in which a producer stores its records", dir)
	}

	loadErr := c.notes.load()
	c.NotesErr = cmp.Or(loadErr, c.notes.checkComplete(c.listed.Notes))
	return c, nil
}

// readCheckpoint reads the checkpoint and its manifest, and compares them with the end marker. It drops a checkpoint that is about
// other records.
func (c *Contents) readCheckpoint() {
	var err error
	c.Checkpoint, err = loadCheckpoint(c.folder)
	if err != nil {
		c.Damage = append(c.Damage, err)
	}
	c.listed = parseManifest(c.Checkpoint)

	copied := isCopy(c.folder, c.end, &c.listed)
	if !slices.Equal(c.end.list(), c.end.names) { // a process has just renamed the marker
		return
	}

	c.Copied = copied
	c.foreign = c.end.isForeign(&c.listed)
	if c.foreign {
		c.Checkpoint = nil
		c.listed = manifest{}
	}
}

// lastListedByParent returns the last position that a folder must have if it is a RefusedDir, or 0.
func lastListedByParent(dir string) uint64 {
	path, err := filepath.Abs(dir)
	if err != nil || filepath.Base(path) != RefusedDir {
		return 0
	}

	parent, _ := loadCheckpoint(folder{osFileSystem{}, filepath.Dir(path)})
	return parseManifest(parent).Refused
}

// HasOwnTimestamps is [Log.HasOwnTimestamps].
func (c *Contents) HasOwnTimestamps() bool {
	var mark ownTimestamps
	_ = mark.load(c.folder) // a mark that cannot be read counts as set
	return mark.marked.Load()
}

// NoteCount returns the number of notes, after Read.
func (c *Contents) NoteCount() int { return c.notes.table.stats().Count }

// Note returns the value of the latest note with a name, after Read.
func (c *Contents) Note(name string) (value string, found bool) { return c.notes.table.get(name) }

// Read calls visit for each readable record, in order, and fills Segments and Damage. It may be called once. The record is
// valid until visit returns. An error of visit ends Read, which returns it.
func (c *Contents) Read(visit func(position uint64, r *Record) error) error {
	var last *segment
	for len(c.found) > 0 {
		s := &c.found[0]
		c.found = c.found[1:]
		if last != nil && last.supersedes(s.segment) {
			c.addDamage(c.listed.checkNotReturned(s.segment, false))
			continue
		}

		err := c.read(s, visit)
		switch {
		case errors.Is(err, errRemoved):
			last = nil
			if err := c.relistSegments(s.first); err != nil {
				return err
			}
		case err != nil:
			return err
		default:
			last = s.segment
			c.addDamage(c.listed.checkNotReturned(s.segment, true))
		}
	}

	if len(c.Damage) > 0 && c.end != nil {
		c.addDamage(c.end.checkSingle())
	}
	return nil
}

// addDamage adds an error to Damage, unless it is nil.
func (c *Contents) addDamage(err error) {
	if err != nil {
		c.Damage = append(c.Damage, err)
	}
}

// relistSegments continues after the segment that begins at a position was removed. An earlier one may have its records now.
func (c *Contents) relistSegments(removed uint64) (err error) {
	c.found, err = listSegments(c.folder)
	if err != nil {
		return err
	}

	c.removed = append(c.removed, removed) // a link without a target stays in the list
	c.found = slices.DeleteFunc(c.found, func(s segmentScan) bool { return slices.Contains(c.removed, s.first) })
	for len(c.found) > 1 && c.found[1].first <= c.next {
		c.found = c.found[1:]
	}
	if len(c.found) > 0 {
		c.Segments = slices.DeleteFunc(c.Segments, func(s Segment) bool { return s.First >= c.found[0].first })
	}
	return nil
}

// visitError wraps an error that visit returned.
type visitError struct{ error }

// read reads one segment.
func (c *Contents) read(s *segmentScan, visit func(uint64, *Record) error) error {
	var record Record
	s.visit = func(h frameHeader, body []byte) error {
		return c.readFrame(h, body, &record, visit)
	}
	err := c.folder.withFile(s.name(), os.O_RDONLY, func(f File, size int64) error {
		return c.readPastDamage(s, f, size)
	})
	if errors.Is(err, fs.ErrNotExist) { // removed since the folder was read
		return errRemoved
	}

	c.Segments = append(c.Segments, Segment{First: s.first, Last: s.last, Bytes: s.size, Path: s.path})
	if own, ok := errors.AsType[visitError](err); ok {
		return own.error
	}
	if err != nil {
		c.Damage = append(c.Damage, annotateError(s.path, err))
	}
	return nil
}

// readFrame takes a frame's note, and visits those of its records that were not visited yet. It decodes each of them into record.
func (c *Contents) readFrame(h frameHeader, body []byte, record *Record, visit func(uint64, *Record) error) error {
	records, ok := h.records(body)
	if !ok {
		return nil
	}
	if err := c.notes.addIfMissing(h, body); err != nil {
		return err
	}

	for position := h.first; position < h.end(); position++ {
		records.record(record)
		if records.bad {
			return errInvalidFrame
		}
		if position < c.next {
			continue
		}

		c.next = position + 1
		if err := visit(position, record); err != nil {
			return visitError{err}
		}
	}
	return nil
}

// readPastDamage scans a segment's file, and continues after each damaged part if there is something to read there.
func (c *Contents) readPastDamage(s *segmentScan, f File, size int64) error {
	err := s.readHeader(f, size)
	if err == nil {
		err = s.read()
	}

	for {
		damage, damaged := errors.AsType[*DamageError](err)
		if !damaged {
			return err
		}
		if err := c.folder.touch(s.name(), os.O_RDONLY); errors.Is(err, fs.ErrNotExist) {
			return err // the segment was removed meanwhile, and its file may have the records of another one
		}

		c.Damage = append(c.Damage, damage)
		if damage.resumeOffset == 0 {
			return nil
		}

		s.last = damage.Last
		s.bytes = damage.resumeOffset
		err = s.read()
	}
}

// CheckComplete returns an error if the folder lacks records that its checkpoints list, or those of its parent if it is a RefusedDir.
// It must be called after Read.
func (c *Contents) CheckComplete() error {
	segments := make([]*segment, len(c.Segments))
	for i, s := range c.Segments {
		segments[i] = &segment{first: s.First, last: s.Last}
	}
	now, _ := loadCheckpoint(c.folder) // if it has changed, a running process may have removed segments
	unchanged := bytes.Equal(now, c.Checkpoint) && slices.Equal(c.end.list(), c.end.names)

	lacksOwn := unchanged && len(c.listed.missingIn(segments)) > 0
	lacksRefused := c.refusedThrough >= max(c.next, 1)
	hasOlderFiles := unchanged && c.end.showsOlderFiles(&c.listed, segments)
	switch {
	case lacksOwn || lacksRefused:
		return missingRecordsError(c.folder.dir)
	case c.foreign || hasOlderFiles:
		return fmt.Errorf("journal: %s: %s", c.folder.dir, Overwritten.Warning())
	}
	return nil
}

// CheckRefused returns an error if the folder's RefusedDir lacks records that its checkpoints list.
func (c *Contents) CheckRefused() error {
	_, last, err := summarizeRefused(c.folder)
	if err == nil && last < c.listed.Refused {
		return missingRecordsError(c.folder.path(RefusedDir))
	}
	return err
}

func missingRecordsError(dir string) error {
	return fmt.Errorf("journal: records are missing from %s: a file was truncated or deleted, or is an older copy", dir)
}

// MovingTopic returns the topic whose move to the inspected RefusedDir has not finished, or "".
func (c *Contents) MovingTopic() (string, error) { return movingTopic(c.folder) }
