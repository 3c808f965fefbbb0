package journal

import (
	"time"

	"github.com/omnibus-kafka/omnibus/internal/syserr"
)

const (
	// growBytes is how far a file is extended ahead of small groups.
	growBytes = 256 << 10
	// retryPause is the pause between a failed write and the next attempt.
	retryPause = 250 * time.Millisecond
)

// writer is the state of the goroutine that writes.
type writer struct {
	log     *Log
	file    File // file of the last segment
	segment *segment
	seed    uint32
	size    int64 // size of the file's valid content
	extent  int64 // size of the file: the bytes after size are to be overwritten
	frames  []frame
	// hasSyncMarker is set while the end of the file says that all of it was synced.
	hasSyncMarker bool
	// failed is set from a failure until the file was truncated to its synced part.
	failed      bool
	retryAtOnce bool // the next attempt follows at once, with a pause after it
	// next is the first position of a segment that could not be begun, or 0. Its file may already have its name, so the
	// previous segment can no longer be written.
	next uint64
	// needsRoll is set if the only segment must be followed by another one, so that it can be removed.
	needsRoll bool
}

func (w *writer) run() {
	defer close(w.log.writerDone)
	for {
		if w.failed {
			select {
			case <-time.After(retryPause):
			case <-w.log.retry:
			}
		} else {
			w.awaitRecords()
		}
		if !w.commitGroup() {
			return
		}
	}
}

// awaitRecords waits until the writer is woken. Meanwhile it saves the notes that come without records.
func (w *writer) awaitRecords() {
	for {
		select {
		case <-w.log.wake:
			return
		case lone := <-w.log.loneNotes:
			for i := range lone.notes {
				w.log.notes.put(&lone.notes[i])
			}
			err := w.log.notes.save(w.segment.last)
			lone.saved <- withDiskErrorHint(err)
		}
	}
}

// commitGroup stores all records that were appended since the last round, and reports whether another round may follow. Records that
// could not be stored are left to that.
func (w *writer) commitGroup() bool {
	writable, ending := w.takeFrames()

	left := w.frames
	err := w.truncateToSynced()
	if err == nil {
		left, err = w.storeFrames(left)
	}

	if ending {
		w.endLastRound(left, writable, err)
		return false
	}
	w.endRound(left, err)
	return true
}

// endRound prepares the next round. left are the frames that could not be stored, and err is the reason.
func (w *writer) endRound(left []frame, err error) {
	l := w.log
	w.failed = err != nil

	madeRoom := syserr.IsDiskFull(err) && l.spare.freeSpace()
	w.retryAtOnce = madeRoom && !w.retryAtOnce
	if w.retryAtOnce {
		w.requeueFrames(left, nil)
		wake(l.retry)
		return
	}

	notify := w.requeueFrames(left, withDiskErrorHint(err))
	if notify != nil {
		notify(withDiskErrorHint(err))
	}
}

// endLastRound is endRound for a log that is being closed. It finishes and closes the last file.
func (w *writer) endLastRound(left []frame, writable bool, err error) {
	if err == nil {
		err = w.finishLastSegment(writable)
	}
	isAllStored := writable && len(left) == 0
	if syserr.IsDiskFull(err) && isAllStored {
		err = nil // the missing frame would only save the next process some work
	}

	w.requeueFrames(left, nil)
	if err != nil {
		w.log.fail(withDiskErrorHint(err))
	}
	w.file.Close() // the records in it were synced, or never will be
}

// requeueFrames returns frames to the log for the next round, and records why the disk did not accept them. If the disk's state has
// changed, it returns the function to call.
func (w *writer) requeueFrames(frames []frame, diskErr error) (notify func(error)) {
	l := w.log
	l.mu.Lock()
	defer l.mu.Unlock()

	l.requeueLocked(frames)
	clear(w.frames) // drops the references to blocks
	if syserr.IsDiskFull(diskErr) && len(l.mu.segments) == 1 {
		w.needsRoll = true
	}

	works := diskErr == nil
	worked := l.mu.diskErr == nil
	if works && worked {
		return nil
	}
	if works != worked {
		notify = l.mu.onDiskError
	}
	l.mu.diskErr = diskErr
	l.notifyChangedLocked()
	return notify
}

// takeFrames takes the frames that can be written.
func (w *writer) takeFrames() (writable, ending bool) {
	l := w.log
	l.mu.Lock()
	defer l.mu.Unlock()

	w.frames = w.frames[:0]
	writable = l.writableLocked()
	if writable {
		w.frames, l.mu.frames = l.mu.frames, w.frames
	}
	for i := range w.frames {
		l.closeFrameLocked(&w.frames[i])
		w.frames[i].block.readers++
	}

	if l.mu.needsRoll {
		w.needsRoll = true
	}
	l.mu.needsRoll = false
	return writable, l.mu.closing
}

// truncateToSynced truncates the file to its synced part after a failure, and begins a segment if one is due. All later records are written
// again from memory: the kernel may mark pages as written that were not, so a later sync proves nothing about them.
func (w *writer) truncateToSynced() error {
	if w.failed {
		if err := w.file.Truncate(w.segment.bytes); err != nil {
			return err
		}
		if err := w.file.Sync(); err != nil {
			return err
		}
		w.size = w.segment.bytes
		w.extent = w.segment.bytes
	}

	switch {
	case w.next > 0:
		return w.startSegment(w.next)
	case w.segmentFull(), w.needsRoll && w.segmentHasRecords():
		return w.startSegment(w.segment.last + 1)
	}
	return nil
}

// storeFrames writes frames, and returns the remaining ones after an error.
func (w *writer) storeFrames(frames []frame) (left []frame, err error) {
	for len(frames) > 0 {
		if err := w.prepareWrite(frames[0].first); err != nil {
			return frames, err
		}

		n, err := w.write(frames)
		if err != nil {
			return frames, err
		}
		if err := w.file.Sync(); err != nil {
			return frames, err
		}

		w.log.end.recordsStored(frames[n-1].last(), false) // before they are confirmed
		w.publish(frames[:n])
		frames = frames[n:]

		if err := w.finishWrite(); err != nil {
			return frames, err
		}
	}
	return nil, nil
}

// prepareWrite stores what must be on the disk before the record at a position.
func (w *writer) prepareWrite(first uint64) error {
	if err := w.log.ownTimestamps.save(w.log.folder); err != nil {
		return err
	}
	if first > w.segment.last+1 { // the records in between were released
		return w.startSegment(first)
	}
	return nil
}

// finishWrite saves the notes if many of them wait, and begins a segment if the current one is full.
func (w *writer) finishWrite() error {
	notes := &w.log.notes
	if len(notes.unsaved) >= unsavedNoteBytesMax {
		if err := notes.save(w.segment.last); err != nil {
			return err
		}
	}

	if w.segmentFull() {
		return w.startSegment(w.segment.last + 1)
	}
	return nil
}

// finishLastSegment completes the last file when the log is closed.
func (w *writer) finishLastSegment(writable bool) error {
	if !writable {
		return w.log.unwritableErr()
	}
	if w.segmentHasRecords() {
		w.log.end.recordsStored(w.segment.last, true)
	}
	if w.log.canMarkCleanShutdown() {
		return w.writeSyncMarker(flagCleanShutdown)
	}
	return w.writeSyncMarker(0)
}

// write writes frames until the segment is full, and returns their number.
func (w *writer) write(frames []frame) (n int, err error) {
	w.log.spare.writing.Lock()
	defer w.log.spare.writing.Unlock()

	if err := w.log.spare.ensureReserve(); err != nil { // each new segment uses the spare file
		return 0, err
	}
	if err := w.log.notes.preallocate(maxNotesSize(frames)); err != nil {
		return 0, err
	}

	synced := frames[0].first - 1
	sizeBefore := w.size
	for n < len(frames) && (n == 0 || w.size < w.log.options.SegmentBytes) {
		f := &frames[n]
		b := f.bytes()
		putChecksumFields(b, synced, w.seed)
		_, err := w.file.WriteAt(b, w.size)
		if n > 0 && syserr.IsDiskFull(err) {
			break // the frames that fit are stored
		}
		if err != nil {
			return 0, err
		}
		w.size += int64(len(b))
		n++
	}

	w.hasSyncMarker = false
	return n, w.preallocate(w.size - sizeBefore)
}

// preallocate writes zeros after a small group that made the file longer, so that the next groups do not. Their syncs then take a
// fraction of the time, because only their own bytes have changed.
func (w *writer) preallocate(group int64) error {
	if w.size <= w.extent {
		return nil
	}

	w.extent = w.size
	room := min(growBytes, w.log.options.SegmentBytes-w.size)
	if group > growBytes/4 || room <= 0 {
		return nil
	}

	_, err := w.file.WriteAt(make([]byte, room), w.size)
	if syserr.IsDiskFull(err) { // the space is better used for records
		return w.file.Truncate(w.size)
	}
	w.extent += room
	return err
}

// publish makes frames that are on the disk available to readers.
func (w *writer) publish(frames []frame) {
	l := w.log
	for i := range frames {
		if note := frames[i].note; note != nil {
			l.notes.put(note)
		}
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if l.needsCountsLocked() {
		wake(l.countsWanted)
	}

	for i := range frames {
		f := &frames[i]
		f.block.ready = max(f.block.ready, f.end)
		f.block.readers--
		w.segment.addFrame(f.first, f.count, int64(f.end-f.start))
		l.mu.unsynced -= int64(f.end - f.start)
		if f.note != nil && l.mu.unsyncedNotes[f.note.Name] == f.first {
			delete(l.mu.unsyncedNotes, f.note.Name)
		}
	}

	l.mu.synced = max(l.mu.synced, w.segment.last)
	l.notifyChangedLocked()
}

// startSegment begins a segment after one that is on the disk.
func (w *writer) startSegment(first uint64) error {
	if w.file != nil {
		if err := w.writeSyncMarker(0); err != nil {
			return err
		}
	}

	w.next = first
	s := newSegment(w.log.folder.dir, first)
	f, extent, err := w.log.spare.becomeSegment(s)
	if err != nil {
		return err
	}
	if w.file != nil {
		w.file.Close()
	}
	w.setSegment(f, s, extent)
	w.hasSyncMarker = false
	w.next = 0
	w.needsRoll = false

	w.log.mu.Lock()
	defer w.log.mu.Unlock()
	w.log.mu.segments = append(w.log.mu.segments, s)
	w.log.mu.bytes += s.bytes
	w.log.mu.hasSegment = true
	w.log.mu.needsRoll = false // an Append may have asked again while this segment was made
	w.log.notifyChangedLocked()
	return nil
}

func (w *writer) segmentFull() bool {
	return w.size >= w.log.options.SegmentBytes && w.segmentHasRecords()
}

func (w *writer) segmentHasRecords() bool { return w.segment.last >= w.segment.first }

// setSegment makes a segment the current one.
func (w *writer) setSegment(f File, s *segment, extent int64) {
	w.file = f
	w.segment = s
	w.seed = checksumSeed(s.first)
	w.size = s.bytes
	w.extent = extent
	w.hasSyncMarker = true
}

// writeSyncMarker adds a frame that says that the whole file was synced, so that damage can be distinguished from an unfinished end, and
// truncates the file after it. flags is flagCleanShutdown or 0. Open does not read a file with such an end, so its notes are saved first.
func (w *writer) writeSyncMarker(flags uint8) error {
	if err := w.log.notes.save(w.segment.last); err != nil {
		return err
	}
	if w.hasSyncMarker && w.extent <= w.size {
		return nil
	}

	if w.log.notes.through.Load() >= w.segment.first {
		flags |= flagHasNotes
	}
	last := w.segment.last
	b := make([]byte, frameHeaderBytes)
	sealFrame(b, frameHeader{kind: syncedFrame, flags: flagSkippable | flags, first: last + 1, synced: last}, w.seed)
	if _, err := w.file.WriteAt(b, w.size); err != nil {
		return err
	}
	w.size += frameHeaderBytes

	if err := w.file.Truncate(w.size); err != nil {
		return err
	}
	if err := w.file.Sync(); err != nil {
		return err
	}
	w.extent = w.size
	w.hasSyncMarker = true

	w.log.mu.Lock()
	defer w.log.mu.Unlock()
	w.segment.addFrame(last+1, 0, frameHeaderBytes)
	w.log.mu.bytes += frameHeaderBytes
	return nil
}
