package journal

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/syserr"
)

// open opens a log without starting its writer.
func open(dir string, o Options) (*writer, error) {
	o = o.withDefaults()
	dir, err := filepath.Abs(dir) // the process may change its working directory
	if err != nil {
		return nil, withDiskErrorHint(err)
	}
	if err := o.Files.MakeDir(dir); err != nil {
		return nil, withDiskErrorHint(err)
	}
	unlock, err := o.lock(dir)
	if errors.Is(err, ErrInUse) {
		return nil, fmt.Errorf("journal: %s is %w: stop that process, or use another folder", dir, err)
	}
	if err != nil {
		return nil, withDiskErrorHint(err)
	}
	l := &Log{
		dir: dir, options: o, unlock: unlock, notes: newNoteTable(),
		wake: make(chan struct{}, 1), retry: make(chan struct{}, 1), memoryPressure: make(chan struct{}, 1), writerDone: make(chan struct{}),
		writing: make(chan struct{}, 1), compacting: make(chan struct{}, 1),
	}
	l.mu.tail.bytesMax, l.mu.tail.cacheMax, l.mu.unsyncedNotes = o.TailBytes, o.TailBytes, make(map[string]uint64)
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
	checkpoint, err := loadCheckpoint(l.options.Files, l.dir)
	if err != nil {
		return err
	}
	found, err := listSegments(l.options.Files, l.dir)
	if err != nil {
		return err
	}
	l.mu.checkpoint, l.end = checkpoint, loadEndMarker(l.options.Files, l.dir)
	listed := l.judgeCheckpoint()
	if err := cmp.Or(l.noteFile.load(), l.noteFile.checkComplete(listed.Notes), l.loadOwnTimestamps()); err != nil {
		return err
	}
	last, covered, err := l.loadSegments(found, &listed)
	if err != nil {
		return err
	}
	next := uint64(1)
	if last != nil {
		next = last.last + 1
	}
	if err := l.noteFile.checkNotAheadOfLog(max(next, listed.Done)); err != nil {
		return err
	}
	if err := cmp.Or(l.cleanUpAfterCrash(covered), l.end.sync(), l.noteFile.rewriteLastFrame()); err != nil {
		return withDiskErrorHint(err)
	}
	l.judgeContents(&listed, last)
	if last != nil && !last.compacted {
		if err := w.reopenLastSegment(last); err != nil {
			return withDiskErrorHint(err)
		}
	}
	// Notes that were read from a finished segment must be saved before it can be removed. On a full disk the writer does that.
	if err := l.noteFile.save(next - 1); err != nil && !syserr.IsDiskFull(err) {
		return withDiskErrorHint(err)
	}
	// The checkpoints and the notes also know the positions of a segment that was deleted.
	begin := l.options.firstPosition(max(next, listed.End, listed.Done, l.noteFile.through.Load()+1))
	l.mu.next, l.mu.synced, l.mu.checkpointed = begin, begin-1, begin
	if w.file == nil || w.segmentFull() || begin > next {
		err := w.startSegment(begin)
		w.failed = err != nil
		if w.file == nil || !syserr.IsDiskFull(err) { // otherwise the writer tries again, while readers can read
			return withDiskErrorHint(err)
		}
	}
	return nil
}

// loadSegments reads the segments and adds them to the log. It returns the last one, and the files that a compacted segment has replaced.
func (l *Log) loadSegments(found []segmentScan, listed *manifest) (last *segmentScan, covered []string, err error) {
	for i := range found {
		s := &found[i]
		if last != nil && last.supersedes(s.segment) {
			if err := listed.checkNotReturned(s.segment, false); err != nil {
				return nil, nil, err
			}
			covered = append(covered, s.path)
			continue
		}
		s.visit, s.notesThrough = l.noteFile.addIfMissing, l.noteFile.through.Load()
		if err := s.findRecords(l.options.Files); err != nil {
			return nil, nil, errors.Join(s.annotateError(err), l.end.checkSingle())
		}
		if err := listed.checkNotReturned(s.segment, true); err != nil {
			return nil, nil, err
		}
		last, l.mu.segments = s, append(l.mu.segments, s.segment)
		l.mu.bytes += s.bytes
	}
	return last, covered, nil
}

// cleanUpAfterCrash completes what a process that died has left undone. covered are the files that a compacted segment has replaced.
func (l *Log) cleanUpAfterCrash(covered []string) error {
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

// reopenLastSegment prepares the last segment for writing. It truncates the unfinished end, and writes the last group again: the previous
// process may have died because that group could not be synced.
func (w *writer) reopenLastSegment(s *segmentScan) error {
	f, err := w.log.options.Files.Open(s.path, os.O_RDWR)
	if err != nil {
		return err
	}
	w.setSegment(f, s.segment, s.bytes)
	w.hasSyncMarker = s.lastGroupOffset > 0 && s.synced == s.last
	if err := f.Truncate(s.bytes); err != nil {
		return err
	}
	b := make([]byte, min(readChunkBytes, s.bytes-s.lastGroupOffset))
	for offset := s.lastGroupOffset; offset < s.bytes; offset += int64(len(b)) {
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

// Options are the limits of a log. A field that is 0 has its default.
type Options struct {
	SegmentBytes int64 // size at which a segment is full: 64 MiB, and at most an eighth of BytesMax
	BytesMax     int64 // limit for all segments, not counting room for the next one; none by default
	TailBytes    int64 // memory for records that are not on the disk yet, and for the reader: 32 MiB
	// SpillAfter, if not 0, lets readers have records at once. Nothing is written before StartSpill or Close is called, and records
	// that were released by then never are. The log does not use the duration itself: it is for the caller of StartSpill.
	SpillAfter time.Duration
	// Generations makes the positions of each process begin at a new multiple: see NextGeneration.
	Generations bool
	// ReserveBytes are kept free for the checkpoints. Otherwise a disk that the log itself has filled would stay full forever.
	ReserveBytes int64
	// Resend is for the sender of the records: see package journal of the API.
	Resend bool
	// Lock keeps other processes out of the folder. If it is nil, the caller must ensure that.
	Lock LockFunc

	Files FileSystem // the operating system's, except in tests

	parent *Log // the log that also has the reserve for this one
}

// LockFunc creates and locks a file. The lock is held until unlock is called. The error is ErrInUse if another process holds
// the lock. The caller provides the function, so that programs without a journal are not linked with the code that locks files.
type LockFunc func(path string) (unlock func() error, err error)

func (o Options) withDefaults() Options {
	if o.SegmentBytes <= 0 {
		o.SegmentBytes = 64 << 20
		if o.BytesMax > 0 {
			o.SegmentBytes = min(o.SegmentBytes, o.BytesMax/8)
		}
	}
	if o.TailBytes <= 0 {
		o.TailBytes = 32 << 20
	}
	if o.Files == nil {
		o.Files = osFileSystem{}
	}
	return o
}

func (o Options) lock(dir string) (unlock func() error, err error) {
	if o.Lock == nil {
		return func() error { return nil }, nil
	}
	return o.Lock(filepath.Join(dir, lockName))
}

func (o *Options) spills() bool { return o.SpillAfter > 0 }

// Open opens the log in a folder, and creates the folder if necessary. It truncates the unfinished end that a crash left.
// Damage anywhere else is a [*DamageError], returned by Open or by a Reader that reaches it. After that, nothing can be
// appended. A disk error is temporary: see Err.
func Open(dir string, o Options) (*Log, error) {
	w, err := open(dir, o)
	if err != nil {
		return nil, err
	}
	go w.run()
	return w.log, nil
}

// OpenNested opens another log in a folder inside this log's folder. This log's lock covers both. Each has BytesMax for itself.
func (l *Log) OpenNested(name string) (*Log, error) {
	dir, o := filepath.Join(l.dir, name), Options{BytesMax: l.options.BytesMax, TailBytes: l.options.TailBytes, Files: l.options.Files, parent: l}
	within, err := Open(dir, o)
	if syserr.IsDiskFull(err) && l.releaseReservedSpace() {
		within, err = Open(dir, o)
	}
	return within, err
}
