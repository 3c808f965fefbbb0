package journal

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
)

// unboundedPosition is the last position of damage after which nothing in the file can be read.
const unboundedPosition = math.MaxUint64

// DamageError means that a file of the log has changed since it was written. An unfinished end is not damage.
type DamageError struct {
	Path string
	// Offset is the beginning of the damage.
	Offset int64
	// First and Last are the positions of the first and the last record that cannot be read. There is none if Last is less than
	// First. If Last is the largest number, no later record in the file can be read.
	First, Last uint64

	resumeOffset int64 // offset from which on the file can be read again, or 0
}

// Error returns a text that includes which records are lost, and how to save the others.
func (e *DamageError) Error() string {
	return fmt.Sprintf("journal: %s is damaged at byte %d: %s; omnibus journal export saves what can be read, "+
		"then move the folder away to start over, which also forgets its notes and an agent's idempotency keys", e.Path, e.Offset, e.describeLoss())
}

// describeLoss returns a text that names the records that cannot be read.
func (e *DamageError) describeLoss() string {
	switch {
	case e.Last < e.First:
		return "that part has no record"
	case e.Last == unboundedPosition:
		return fmt.Sprintf("the records from %d on cannot be read in this file", e.First)
	case e.Last == e.First:
		return fmt.Sprintf("record %d cannot be read", e.First)
	}
	return fmt.Sprintf("the records %d to %d cannot be read", e.First, e.Last)
}

// segmentScan is a segment as found on the disk.
type segmentScan struct {
	*segment
	newest          bool   // the segment may have an unfinished end
	lastGroupOffset int64  // offset of the last group; 0 if there is none
	synced          uint64 // the last position that was synced, according to the file
	unfinished      bool   // the file ends with records that cannot be read
	closed          bool   // the log was closed after its last record

	file File
	size int64
	// visit, if not nil, is called for each frame.
	visit func(h frameHeader, body []byte) error
	// notesThrough is the position up to which the notes file has all notes.
	notesThrough uint64
}

// listSegments returns the segments in a folder.
func listSegments(d folder) ([]segmentScan, error) {
	names, err := d.names()
	if err != nil {
		return nil, withDiskErrorHint(err)
	}

	var found []segmentScan
	for _, name := range names {
		if first, ok := parseSegmentName(name); ok {
			found = append(found, segmentScan{segment: newSegment(d.dir, first)})
		}
	}

	slices.SortFunc(found, func(a, b segmentScan) int { return cmp.Compare(a.first, b.first) })
	if len(found) > 0 {
		found[len(found)-1].newest = true
	}
	return found, nil
}

// findRecords finds out which records the file has. With trustEnd, it reads the whole file only if there is no syncedFrame at its end, or
// for notes that the notes file lacks. Damage before such an end is found later, by a reader of the records.
func (s *segmentScan) findRecords(d folder, trustEnd bool) error {
	return d.withFile(s.name(), os.O_RDONLY, func(f File, size int64) error {
		if err := s.readHeader(f, size); err != nil {
			return err
		}
		if trustEnd && !s.compacted { // only the frames of a compacted segment show which records it has
			if ended, err := s.readSyncMarker(); ended || err != nil {
				return err
			}
		}
		return s.read()
	})
}

// damageErrorAt returns the error for a segment that cannot be read at an offset.
func (s *segment) damageErrorAt(d folder, offset int64) error {
	again := segmentScan{segment: newSegment(d.dir, s.first)}
	if err := again.findRecords(d, false); err != nil {
		return annotateError(s.path, err)
	}
	return &DamageError{Path: s.path, Offset: offset, First: s.first, Last: unboundedPosition} // by now the file can be read
}

// readSyncMarker reports whether the file ends with a frame that writer.writeSyncMarker wrote and need not be read, and then takes the positions
// from that frame.
func (s *segmentScan) readSyncMarker() (ended bool, err error) {
	begin := s.size - frameHeaderBytes
	if begin < segmentHeaderBytes {
		return false, nil
	}
	b := make([]byte, frameHeaderBytes)
	if _, err := readAt(s.file, b, begin); err != nil {
		return false, err
	}

	size, err := checkFrame(b, checksumSeed(s.first))
	h := decodeFrameHeader(b)
	isValid := err == nil && size != 0
	isMarker := h.kind == syncedFrame && h.first == h.synced+1 && h.first >= s.first
	if !isValid || !isMarker {
		return false, nil // the caller reads the file and finds the reason
	}

	s.closed = h.flags&flagCleanShutdown != 0
	hasUnsavedNotes := h.flags&flagHasNotes != 0 && h.synced > s.notesThrough
	if hasUnsavedNotes {
		return false, nil
	}

	s.last = h.synced
	s.synced = h.synced
	s.lastGroupOffset = begin
	s.bytes = s.size
	return true, nil
}

// readHeader begins the scan of a file: it reads and checks the header.
func (s *segmentScan) readHeader(f File, size int64) error {
	s.file = f
	s.size = size

	b := make([]byte, segmentHeaderBytes)
	n, err := readAt(f, b, 0)
	if err != nil {
		return err
	}

	s.synced = s.last
	err = checkSegmentHeader(b[:n], s.first)
	if errors.Is(err, errInvalidHeader) && n < segmentHeaderBytes {
		return &DamageError{Path: s.path, First: s.first, Last: unboundedPosition}
	}
	if errors.Is(err, errInvalidHeader) {
		return &DamageError{Path: s.path, First: s.first, Last: s.last, resumeOffset: segmentHeaderBytes}
	}

	if err == nil && binary.LittleEndian.Uint32(b[12:]) == compactedVersion {
		s.compacted = true
		s.newest = false
	}
	return err
}

// read reads the frames after those that were read already, up to the end or a *DamageError.
func (s *segmentScan) read() error {
	for again := false; ; again = true {
		before := s.bytes
		err := s.scan()
		if err == nil && !s.newest && s.lacksEnd() {
			return &DamageError{Path: s.path, Offset: s.bytes, First: s.last + 1, Last: unboundedPosition}
		}
		if !errors.Is(err, errInvalidFrame) {
			return err
		}

		// A frame that looks damaged may just have been written, so it counts only if a second scan stops there too.
		err = s.classifyInvalidFrame()
		stoppedTwice := again && s.bytes == before
		if err == nil || stoppedTwice {
			return err
		}
	}
}

// lacksEnd reports whether the frames that were read do not end as those of a finished file do.
func (s *segmentScan) lacksEnd() bool {
	hasNoFrame := s.lastGroupOffset == 0
	endsUnsynced := s.synced < s.last
	isTooShort := s.compacted && s.bytes < compactedBytesMin
	return hasNoFrame || endsUnsynced || isTooShort
}

// scan reads frames until the end, or returns errInvalidFrame.
func (s *segmentScan) scan() error {
	frames := frameReader{file: s.file, seed: checksumSeed(s.first), offset: s.bytes, end: s.size}
	return frames.forEach(s.scanFrame)
}

// scanFrame adds the file's next frame to the segment, or returns errInvalidFrame if its positions do not follow those before it.
func (s *segmentScan) scanFrame(h frameHeader, body []byte) error {
	if h.kind == compactedFrame && len(body) >= 8 {
		s.compacted = true
		s.newest = false
		s.serial = binary.LittleEndian.Uint64(body)
	}

	goesBack := h.first <= s.last
	leavesGap := h.first > s.last+1
	if goesBack || (leavesGap && !s.compacted) {
		return errInvalidFrame
	}

	if s.visit != nil {
		if err := s.visit(h, body); err != nil {
			return err
		}
	}

	beginsGroup := s.lastGroupOffset == 0 || h.synced != s.synced
	if beginsGroup {
		s.lastGroupOffset = s.bytes
		s.synced = h.synced
	}
	s.addFrame(h.first, h.count, h.size())
	return nil
}

// classifyInvalidFrame decides whether an invalid frame is an unfinished end or damage.
func (s *segmentScan) classifyInvalidFrame() error {
	if s.newest {
		_, proof, err := s.findValidFrame(s.last + 1)
		if err != nil || proof == 0 {
			s.unfinished = s.beginsNextRecord()
			return err
		}
	}

	h, offset, err := s.findValidFrame(0)
	if err != nil {
		return err
	}
	damage := &DamageError{Path: s.path, Offset: s.bytes, First: s.last + 1, Last: unboundedPosition, resumeOffset: offset}
	if offset > 0 {
		damage.Last = h.first - 1
	}
	return damage
}

// beginsNextRecord reports whether the invalid frame has the header of the next records. What a reused file had there does not.
func (s *segmentScan) beginsNextRecord() bool {
	b := make([]byte, frameHeaderBytes)
	_, err := s.file.ReadAt(b, s.bytes)
	h := decodeFrameHeader(b)
	return err == nil && h.first == s.last+1 && h.count > 0
}

// findValidFrame searches the rest of the file for the next valid frame whose synced position is at least synced. It returns offset 0 if
// there is none.
func (s *segmentScan) findValidFrame(synced uint64) (h frameHeader, offset int64, err error) {
	b := make([]byte, min(readChunkBytes, s.size))
	for at := s.bytes + 1; at+frameHeaderBytes <= s.size; at += int64(len(b)) - frameHeaderBytes + 1 {
		n, err := readAt(s.file, b, at)
		if err != nil {
			return h, 0, err
		}

		for i := 0; i+frameHeaderBytes <= n; i++ {
			first := binary.LittleEndian.Uint64(b[i+16:])
			isTooFarAhead := !s.compacted && first-s.last > uint64(s.size)
			if first <= s.last || isTooFarAhead {
				continue // this check alone rules out most offsets
			}
			h := decodeFrameHeader(b[i:])
			if h.synced < synced || h.synced >= h.first {
				continue
			}

			one := frameReader{file: s.file, seed: checksumSeed(s.first), offset: at + int64(i), end: s.size}
			if _, err := one.next(); err == nil {
				return h, at + int64(i), nil
			}
		}
	}
	return h, 0, nil
}

// annotateError adds to an error the name of the file, or what can be done, if the error lacks that.
func annotateError(path string, err error) error {
	if _, ok := errors.AsType[*newerFormatError](err); ok {
		return fmt.Errorf("journal: %s %w", path, err)
	}
	if _, ok := errors.AsType[*DamageError](err); ok {
		return err
	}
	return withDiskErrorHint(err)
}
