package journal

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/omnibus-kafka/omnibus/internal/syserr"
)

// open opens a log without starting its writer.
func open(dir string, o Options) (*writer, error) {
	o = o.withDefaults()
	dir, err := filepath.Abs(dir) // the process may change its working directory
	if err != nil {
		return nil, advise(err)
	}
	if err := o.Files.MakeDir(dir); err != nil {
		return nil, advise(err)
	}
	unlock, err := o.lock(dir)
	if errors.Is(err, ErrInUse) {
		return nil, fmt.Errorf("journal: %s is %w: stop that, or use another folder", dir, err)
	}
	if err != nil {
		return nil, advise(err)
	}
	l := &Log{
		dir: dir, options: o, unlock: unlock, notes: newNoteTable(),
		wake: make(chan struct{}, 1), retry: make(chan struct{}, 1), crowd: make(chan struct{}, 1), ended: make(chan struct{}),
		writing: make(chan struct{}, 1), compacting: make(chan struct{}, 1),
	}
	l.mu.tail.bytesMax, l.mu.unsyncedNotes = o.TailBytes, make(map[string]uint64)
	l.noteFile = noteFile{files: o.Files, dir: dir, table: l.notes}
	w := &writer{log: l}
	if err := w.load(); err != nil {
		if w.file != nil {
			w.file.Close()
		}
		return nil, errors.Join(err, unlock())
	}
	return w, nil
}

// load reads the folder and prepares the log for new records. It changes nothing before it has read everything.
func (w *writer) load() error {
	l := w.log
	marks, err := loadMarks(l.options.Files, l.dir)
	if err != nil {
		return err
	}
	found, err := list(l.options.Files, l.dir)
	if err != nil {
		return err
	}
	l.mu.marks = marks
	inventory := inventoryOf(marks)
	if err := cmp.Or(l.noteFile.load(), l.noteFile.check(inventory.Notes)); err != nil {
		return err
	}
	var last *surveyed
	var covered []string
	for i := range found {
		s := &found[i]
		if last != nil && last.covers(s.segment) {
			covered = append(covered, s.path)
			continue
		}
		s.visit = l.noteFile.add
		if err := s.survey(l.options.Files); err != nil {
			return s.explain(err)
		}
		last, l.mu.segments = s, append(l.mu.segments, s.segment)
		l.mu.bytes += s.bytes
	}
	next := uint64(1)
	if last != nil {
		next = last.last + 1
	}
	if err := l.noteFile.checkNotAhead(max(next, inventory.Done)); err != nil {
		return err
	}
	if err := cmp.Or(l.tidy(covered), l.noteFile.resume()); err != nil {
		return advise(err)
	}
	l.compare(&inventory)
	l.orderly = last == nil || last.closed
	if last != nil && !last.compacted {
		if err := w.resume(last); err != nil {
			return advise(err)
		}
	}
	// The marks and the notes also know the positions of a segment that was deleted.
	begin := l.options.begin(max(next, inventory.End, inventory.Done, l.noteFile.through.Load()+1))
	l.mu.next, l.mu.synced, l.mu.marked = begin, begin-1, begin
	if w.file == nil || w.full() || begin > next {
		err := w.begin(begin)
		w.failed = err != nil
		if w.file == nil || !syserr.DiskFull(err) { // otherwise the writer tries again, while readers can read
			return advise(err)
		}
	}
	return nil
}

// tidy completes what a process that died has left undone. covered are the files that a compacted segment has replaced.
func (l *Log) tidy(covered []string) error {
	if err := l.options.Files.SyncDir(l.dir); err != nil {
		return err
	}
	l.options.Files.Remove(filepath.Join(l.dir, compactedName)) // it seldom exists, and only takes room
	for _, path := range covered {
		if err := l.options.Files.Remove(path); err != nil {
			return err
		}
	}
	if len(covered) == 0 {
		return nil
	}
	return l.options.Files.SyncDir(l.dir)
}

// resume prepares the last segment for writing. It truncates the unfinished end, and writes the last group again: the previous
// process may have died because that group could not be synced.
func (w *writer) resume(s *surveyed) error {
	f, err := w.log.options.Files.Open(s.path, os.O_RDWR)
	if err != nil {
		return err
	}
	w.use(f, s.segment, s.bytes)
	w.told = s.group > 0 && s.told == s.last
	if err := f.Truncate(s.bytes); err != nil {
		return err
	}
	b := make([]byte, min(stretchBytes, s.bytes-s.group))
	for offset := s.group; offset < s.bytes; offset += int64(len(b)) {
		b = b[:min(int64(len(b)), s.bytes-offset)]
		if _, err := f.ReadAt(b, offset); err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if _, err := f.WriteAt(b, offset); err != nil {
			return err
		}
	}
	return f.Sync()
}
