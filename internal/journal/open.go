package journal

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/syserr"
)

// Options are the limits of a log. A field that is 0 has its default.
type Options struct {
	SegmentBytes int64 // size at which a segment is full: 64 MiB, and at most an eighth of BytesMax
	BytesMax     int64 // limit for all segments, not counting room for the next one; none by default
	TailBytes    int64 // memory for records that are not on the disk yet, and for the reader: 32 MiB
	// SpillAfter, if not 0, lets readers have records at once. Nothing is written before StartSpill or Close is called, and records
	// that were released by then never are. The log does not use the duration itself: it is for the caller of StartSpill.
	SpillAfter time.Duration
	// SharedByTopics keeps each topic from taking all of BytesMax. The user of the log must call CountTopics.
	SharedByTopics bool
	// Generations makes the positions of each process begin at a new multiple: see NextGeneration.
	Generations bool
	// ReserveBytes are kept free for the checkpoints. Otherwise a disk that the log itself has filled would stay full forever.
	ReserveBytes int64
	// Resend is for the sender of the records: see package journal of the API.
	Resend bool
	// Lock keeps other processes out of the folder. If it is nil, the caller must ensure that.
	Lock LockFunc

	Files FileSystem // the operating system's, except in tests

	sharedSpare *spareFile // of the log that also has the reserve for this one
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
	if o.Lock == nil {
		o.Lock = func(string) (func() error, error) { return func() error { return nil }, nil }
	}
	return o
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

	unlock, err := o.Lock(filepath.Join(dir, lockName))
	if errors.Is(err, ErrInUse) {
		return nil, fmt.Errorf("journal: %s is %w: stop that process, or use another folder", dir, err)
	}
	if err != nil {
		return nil, withDiskErrorHint(err)
	}

	w := &writer{log: newLog(folder{o.Files, dir}, o, unlock)}
	if err := w.load(); err != nil {
		if w.file != nil {
			w.file.Close()
		}
		return nil, errors.Join(err, unlock())
	}
	return w, nil
}

// newLog returns a log that has not read its folder yet.
func newLog(d folder, o Options, unlock func() error) *Log {
	l := &Log{
		folder:         d,
		options:        o,
		unlock:         unlock,
		notes:          noteFile{folder: d, table: newNoteTable()},
		compactor:      compactor{running: make(slowLock, 1)},
		wake:           make(chan struct{}, 1),
		writerDone:     make(chan struct{}),
		retry:          make(chan struct{}, 1),
		memoryPressure: make(chan struct{}, 1),
		countsWanted:   make(chan struct{}, 1),
		loneNotes:      make(chan loneNote),
	}

	l.spare = spareFile{folder: d, options: &l.options, files: &l.files, writing: make(slowLock, 1)}
	l.mu.tail.bytesMax = o.TailBytes
	l.mu.tail.cacheMax = o.TailBytes
	l.mu.unsyncedNotes = make(map[string]uint64)
	return l
}

// load reads the folder and prepares the log for new records. It changes nothing before it has read everything.
func (w *writer) load() error {
	l := w.log
	checkpoint, err := loadCheckpoint(l.folder)
	if err != nil {
		return err
	}
	found, err := listSegments(l.folder)
	if err != nil {
		return err
	}

	l.mu.checkpoint = checkpoint
	l.end = loadEndMarker(l.folder)
	listed := l.judgeCheckpoint()

	notesErr := l.notes.load()
	incompleteErr := l.notes.checkComplete(listed.Notes)
	timestampsErr := l.ownTimestamps.load(l.folder)
	if err := cmp.Or(notesErr, incompleteErr, timestampsErr); err != nil {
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
	if err := l.notes.checkNotAheadOfLog(max(next, listed.Done)); err != nil {
		return err
	}

	if err := w.repair(&listed, last, covered, next); err != nil {
		return withDiskErrorHint(err)
	}
	return withDiskErrorHint(w.beginWriting(&listed, next))
}

// repair makes durable what load has read, and completes the verdict. last and covered are the results of loadSegments, and next is
// the position after the last record.
func (w *writer) repair(listed *manifest, last *segmentScan, covered []string, next uint64) error {
	l := w.log
	cleanUpErr := l.cleanUpAfterCrash(covered)
	markerErr := l.end.sync()
	notesErr := l.notes.rewriteLastFrame()
	if err := cmp.Or(cleanUpErr, markerErr, notesErr); err != nil {
		return err
	}

	l.judgeContents(listed, last)
	if last != nil && !last.compacted {
		if err := w.reopenLastSegment(last); err != nil {
			return err
		}
	}

	// Notes that were read from a finished segment must be saved before it can be removed. On a full disk the writer does that.
	if err := l.notes.save(next - 1); err != nil && !syserr.IsDiskFull(err) {
		return err
	}
	return nil
}

// beginWriting chooses the first position of this process, and begins a segment unless the last one can be continued. next is the
// position after the last record.
func (w *writer) beginWriting(listed *manifest, next uint64) error {
	l := w.log
	// The checkpoints and the notes also know the positions of a segment that was deleted.
	firstUnused := max(next, listed.End, listed.Done, l.notes.through.Load()+1)
	begin := l.options.firstPosition(firstUnused)
	l.mu.next = begin
	l.mu.synced = begin - 1
	l.mu.checkpointed = begin

	needsSegment := w.file == nil || w.segmentFull() || begin > next
	if !needsSegment {
		return nil
	}

	err := w.startSegment(begin)
	w.failed = err != nil
	if w.file != nil && syserr.IsDiskFull(err) {
		return nil // the writer tries again, while readers can read
	}
	return err
}

// loadSegments reads the segments and adds them to the log. It returns the last one, and the files that a compacted segment has replaced.
func (l *Log) loadSegments(found []segmentScan, listed *manifest) (last *segmentScan, covered []string, err error) {
	for i := range found {
		s := &found[i]
		if last != nil && last.supersedes(s.segment) {
			if err := listed.checkNotReturned(s.segment, false); err != nil {
				return nil, nil, err
			}
			covered = append(covered, s.name())
			continue
		}

		s.visit = l.notes.addIfMissing
		s.notesThrough = l.notes.through.Load()
		if err := s.findRecords(l.folder, true); err != nil {
			return nil, nil, errors.Join(annotateError(s.path, err), l.end.checkSingle())
		}
		if err := listed.checkNotReturned(s.segment, true); err != nil {
			return nil, nil, err
		}

		last = s
		l.mu.segments = append(l.mu.segments, s.segment)
		l.mu.bytes += s.bytes
	}
	return last, covered, nil
}

// cleanUpAfterCrash completes what a process that died has left undone. covered are the files that a compacted segment has replaced.
func (l *Log) cleanUpAfterCrash(covered []string) error {
	if err := l.folder.sync(); err != nil {
		return err
	}

	l.folder.remove(compactedName) // it seldom exists, and only takes room
	for _, name := range covered {
		if err := l.folder.remove(name); err != nil {
			return err
		}
	}
	if len(covered) == 0 {
		return nil
	}
	return l.folder.sync()
}

// reopenLastSegment prepares the last segment for writing. It truncates the unfinished end, and writes the last group again.
func (w *writer) reopenLastSegment(s *segmentScan) error {
	f, _, err := w.log.folder.open(s.name(), os.O_RDWR)
	if err != nil {
		return err
	}
	w.setSegment(f, s.segment, s.bytes)
	w.hasSyncMarker = s.lastGroupOffset > 0 && s.synced == s.last
	if err := f.Truncate(s.bytes); err != nil {
		return err
	}
	return writeAgain(f, s.lastGroupOffset, s.bytes)
}

// judgeCheckpoint begins the verdict, and returns the manifest that applies to the folder. It drops a checkpoint that is about other records.
func (l *Log) judgeCheckpoint() manifest {
	m := parseManifest(l.mu.checkpoint)
	l.verdict.addIf(Copied, isCopy(l.folder, l.end, &m))
	if l.end.isForeign(&m) {
		l.verdict.Altered |= Overwritten
		l.mu.checkpoint = nil
		m = manifest{}
	}
	return m
}

// judgeContents completes the verdict. last is the newest segment, or nil.
func (l *Log) judgeContents(m *manifest, last *segmentScan) {
	v := &l.verdict
	holes := l.findLostRanges(m)
	for i, h := range holes {
		v.Last = max(v.Last, h.Last)
		if i == 0 || h.First < v.First {
			v.First = h.First
		}
	}

	v.Crashed = last != nil && !last.closed
	v.LostRefused, v.RefusedErr = l.countLostRefused()

	lacksCheckpoint := l.mu.checkpoint == nil
	hasRecords := slices.ContainsFunc(l.mu.segments, func(s *segment) bool { return s.count(0) > 0 })
	onlyMarkerIsLeft := last == nil && lacksCheckpoint && l.end.inherited.Position > 0
	endsEarly := last != nil && last.last+1 < m.End

	v.addIf(MissingCheckpoint, lacksCheckpoint && hasRecords)
	v.addIf(MissingRecords, len(holes) > 0)
	v.addIf(Deleted, onlyMarkerIsLeft && !v.Has(Overwritten))
	v.addIf(DroppedEnd, last != nil && last.unfinished)
	v.addIf(EmptiedNotes, l.notes.emptied && m.Notes > 0)
	v.addIf(Overwritten, l.end.showsOlderFiles(m, l.mu.segments))
	v.addIf(Overwritten, endsEarly && len(holes) == 0) // the records that it lacks were sent, but their notes may be lost
	v.addIf(MissingRefused, v.LostRefused > 0)
}

// findLostRanges sets the log's holes from the manifest of its checkpoints and the segments that Open has found. It returns the new ones.
func (l *Log) findLostRanges(v *manifest) (holes []lostRange) {
	l.mu.serial = v.Serial
	l.mu.done = v.Done
	l.mu.refused = v.Refused

	holes = v.missingIn(l.mu.segments)
	for _, s := range l.mu.segments {
		gaps := s.last + 1 - s.first - s.count(0)
		isNewerThanCheckpoint := s.serial > v.Serial
		if isNewerThanCheckpoint && gaps > 0 {
			holes = append(holes, lostRange{s.first, s.last, gaps})
		}
		l.mu.serial = max(l.mu.serial, s.serial)
	}
	if len(holes) > 0 {
		l.mu.serial++ // a compaction may cover the holes before they are saved: its gaps must then count as well
	}

	l.holes = joinOldestHoles(slices.Concat(v.Holes, holes))
	return holes
}

// joinOldestHoles joins the first holes, in place, until at most holesMax are left.
func joinOldestHoles(holes []lostRange) []lostRange {
	for len(holes) > holesMax {
		a := holes[0]
		b := holes[1]
		holes[1] = lostRange{First: min(a.First, b.First), Last: max(a.Last, b.Last), Count: a.Count + b.Count}
		holes = holes[1:]
	}
	return holes
}

// Verdict returns what Open has found.
func (l *Log) Verdict() Verdict { return l.verdict }

// CountLost returns an upper bound for the number of positions in [from, to) whose records the log lacks, although the checkpoints that
// it was opened with may not count them as finished. It is 0 after a crash and after Close. The bound may be very large.
//
// It does not count records that a log that spills never wrote. Checkpoints of format 2 and older have no manifest, so with them only
// the gaps of later compactions are known.
func (l *Log) CountLost(from, to uint64) int {
	var count uint64
	for _, h := range l.holes {
		first := max(h.First, from)
		end := min(h.Last+1, to)
		if first < end {
			count += min(h.Count, end-first)
		}
	}
	return int(min(count, math.MaxInt32))
}
