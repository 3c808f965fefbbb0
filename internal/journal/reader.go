package journal

import (
	"errors"
	"io"
	"os"
	"sort"
)

// Reader reads records in order: those on the disk or, with Options.SpillAfter, all. It reads them from memory while they are
// there. Only one goroutine at a time may use it. It need not be closed.
type Reader struct {
	log  *Log
	next uint64

	record  Record
	records decoder // records of the current frame, from next on
	left    uint32  // number of records in it
	frames  []byte  // frames after the current one

	block       *block // the block that frames belongs to, or nil
	until       int    // end of frames in the block
	disk        frameReader
	diskSegment *segment // the segment that disk reads, up to the position before next
}

// Reader returns a reader that starts at a position.
func (l *Log) Reader(from uint64) *Reader {
	return &Reader{log: l, next: max(from, 1)}
}

// Seek continues at a position, which may be an earlier one. Positions without records are skipped.
func (r *Reader) Seek(position uint64) {
	r.next = max(position, 1)
	r.left = 0
	r.frames = nil
	r.diskSegment = nil

	if r.block != nil {
		r.log.mu.Lock()
		r.releaseLocked()
		r.log.mu.Unlock()
	}
}

// TryNext returns the next record and its position. It does not block: ok is false if there is no record yet. The record is
// valid until the next call. The error is the reason why there will be no more records.
func (r *Reader) TryNext() (record *Record, position uint64, ok bool, err error) {
	for r.left == 0 {
		if ok, err := r.nextFrame(); !ok || err != nil {
			return nil, 0, false, err
		}
	}
	if err := r.decode(); err != nil {
		return nil, 0, false, err
	}
	r.next++
	return &r.record, r.next - 1, true, nil
}

func (r *Reader) decode() error {
	r.records.record(&r.record)
	r.left--
	if r.records.bad {
		return errors.New("journal: a record has a format that this version does not support")
	}
	return nil
}

// nextFrame moves to the frame that has the next record, and in the frame to that record.
func (r *Reader) nextFrame() (ok bool, err error) {
	if len(r.frames) == 0 {
		if ok, err := r.fillFrames(); !ok || err != nil {
			return false, err
		}
	}

	h, body, rest := cutFrame(r.frames)
	r.frames = rest
	records, ok := h.records(body)
	if !ok || h.end() <= r.next {
		return true, nil
	}

	r.next = max(r.next, h.first)
	r.records = records
	r.left = h.count
	for skip := r.next - h.first; skip > 0; skip-- {
		if err := r.decode(); err != nil {
			return false, err
		}
	}
	return true, nil
}

// fillFrames gets more frames. ok is false if there are none yet.
func (r *Reader) fillFrames() (ok bool, err error) {
	for {
		s, end, err := r.tryReadFromMemory()
		if err != nil || s == nil {
			return len(r.frames) > 0, err
		}

		if err := r.read(s, end); err != nil {
			return false, err
		}
		if len(r.frames) > 0 {
			return true, nil
		}
	}
}

// tryReadFromMemory takes frames from memory if the next record is there. Otherwise it returns the segment that has the record, and how
// much of the segment may be read. If it does neither, there is no record yet.
func (r *Reader) tryReadFromMemory() (s *segment, end int64, err error) {
	l := r.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.closed {
		return nil, 0, ErrClosed
	}

	// The current block may have got more frames.
	if r.block != nil && r.until < l.readableBytesLocked(r.block) {
		r.takeFramesLocked(r.until)
		return nil, 0, nil
	}

	// A compacted segment is always read from the disk: memory still has the records that were dropped.
	segments := l.mu.segments
	i := sort.Search(len(segments), func(i int) bool { return segments[i].last >= r.next })
	for ; i < len(segments) && segments[i].compacted; i++ {
		compacted := segments[i]
		if next, ok := compacted.nextPosition(r.next); ok {
			r.next = next
			r.releaseLocked()
			return r.openLocked(compacted), compacted.bytes, nil
		}
		r.next = compacted.last + 1
	}

	// Skip the positions without records.
	switch {
	case i < len(segments):
		s = segments[i]
		r.next = max(r.next, s.first)
	case len(l.mu.tail.blocks) > 0: // the records in between were released
		r.next = max(r.next, l.mu.tail.blocks[0].first)
	default: // the next segment could not be begun yet
		r.next = max(r.next, l.mu.synced+1)
	}
	if r.next > l.readablePositionLocked() {
		return nil, 0, l.mu.err
	}

	r.releaseLocked()
	b := l.mu.tail.find(r.next)
	if b == nil {
		return r.openLocked(s), s.bytes, nil
	}

	l.readableBytesLocked(b) // closes its open frame, if the log spills
	r.block = b
	r.diskSegment = nil
	b.readers++
	r.takeFramesLocked(0)
	return nil, 0, nil
}

// openLocked prepares the reading of a segment, and returns it.
func (r *Reader) openLocked(s *segment) *segment {
	if r.diskSegment != s {
		r.diskSegment = s
		r.disk = frameReader{seed: checksumSeed(s.first), offset: s.offsetOf(r.next), buf: r.disk.buf}
	}
	return s
}

// takeFramesLocked takes the frames of the current block from an offset on.
func (r *Reader) takeFramesLocked(from int) {
	r.until = r.block.ready
	r.frames = r.block.memory[from:r.until]
}

func (r *Reader) releaseLocked() {
	if r.block != nil {
		r.block.readers--
		r.block = nil
	}
}

// read reads frames of a segment, or none if the segment was removed meanwhile. It does not keep the file open, so that the
// file can be removed.
func (r *Reader) read(s *segment, end int64) error {
	s.fileMu.RLock()
	defer s.fileMu.RUnlock()
	if s.removed {
		return nil
	}

	f, _, err := r.log.folder.open(s.name(), os.O_RDONLY)
	if err != nil {
		return withDiskErrorHint(err)
	}
	defer f.Close()

	r.disk.file = f
	r.disk.end = end
	begin := r.disk.offset
	r.frames, err = r.disk.next()
	if errors.Is(err, errInvalidFrame) || errors.Is(err, io.EOF) {
		return r.log.fail(s.damageErrorAt(r.log.folder, begin))
	}
	if err != nil {
		return withDiskErrorHint(err)
	}

	r.log.mu.Lock()
	defer r.log.mu.Unlock()
	first := decodeFrameHeader(r.frames).first
	s.addIndexEntry(indexEntry{position: first, offset: begin})
	return nil
}
