package journal

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"path/filepath"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"
)

const segmentSuffix = ".journal"

const (
	// readChunkBytes is the size of one read.
	readChunkBytes = 1 << 20
	// indexIntervalBytes is the distance between the entries of a segment's index.
	indexIntervalBytes = 256 << 10
)

// segment is a file of the log. The log's lock guards last, bytes, index and topics.
type segment struct {
	path   string
	first  uint64
	last   uint64 // position of the last record; first - 1 without records
	bytes  int64  // size of the synced part
	index  []indexEntry
	topics topicCounts

	// A compacted segment covers the positions from first to last, but has records only in runs. It never changes.
	compacted bool
	runs      []positionRange
	records   uint64 // number of positions in runs
	serial    uint64 // see manifest.Serial
	stats     segmentCompactionStats

	fileMu  sync.RWMutex // held while the file is read, because some systems cannot remove an open file
	removed bool
}

// indexEntry is the offset of a frame, and the position of its first record.
type indexEntry struct {
	position uint64
	offset   int64
}

func newSegment(dir string, first uint64) *segment {
	path := filepath.Join(dir, fmt.Sprintf("%020d%s", first, segmentSuffix))
	return &segment{path: path, first: first, last: first - 1, bytes: segmentHeaderBytes}
}

// name returns the name of the file in its folder.
func (s *segment) name() string { return filepath.Base(s.path) }

// addFrame records a frame after the last one.
func (s *segment) addFrame(first uint64, count uint32, bytes int64) {
	s.addIndexEntry(indexEntry{first, s.bytes})
	s.last = first + uint64(count) - 1
	s.bytes += bytes
	if s.compacted && count > 0 {
		s.runs = appendSpan(s.runs, positionRange{first, s.last})
		s.records += uint64(count)
	}
}

// supersedes reports whether s has replaced a later segment.
func (s *segment) supersedes(later *segment) bool { return s.compacted && later.first <= s.last }

// positionRange is a range of positions. It includes both ends.
type positionRange struct{ first, last uint64 }

// appendSpan appends a span to earlier ones, or joins it with the last one.
func appendSpan(runs []positionRange, next positionRange) []positionRange {
	if n := len(runs); n > 0 && runs[n-1].last+1 == next.first {
		runs[n-1].last = next.last
		return runs
	}
	return append(runs, next)
}

// spansFrom returns the positions of the segment's records, from a position on.
func (s *segment) spansFrom(from uint64) iter.Seq[positionRange] {
	return func(yield func(positionRange) bool) {
		if !s.compacted {
			if first := max(s.first, from); first <= s.last {
				yield(positionRange{first, s.last})
			}
			return
		}

		start := sort.Search(len(s.runs), func(i int) bool { return s.runs[i].last >= from })
		for _, run := range s.runs[start:] {
			if !yield(positionRange{max(run.first, from), run.last}) {
				return
			}
		}
	}
}

// nextPosition returns the position of the segment's first record from a position on.
func (s *segment) nextPosition(from uint64) (position uint64, ok bool) {
	for run := range s.spansFrom(from) {
		return run.first, true
	}
	return 0, false
}

// count returns the number of the segment's records from a position on.
func (s *segment) count(from uint64) (count uint64) {
	if s.compacted && from <= s.first {
		return s.records
	}
	for run := range s.spansFrom(from) {
		count += run.last + 1 - run.first
	}
	return count
}

// addIndexEntry adds an entry to the index, unless there is one near it.
func (s *segment) addIndexEntry(p indexEntry) {
	i := sort.Search(len(s.index), func(i int) bool { return s.index[i].offset > p.offset-indexIntervalBytes })
	if i == len(s.index) || s.index[i].offset >= p.offset+indexIntervalBytes {
		s.index = slices.Insert(s.index, i, p)
	}
}

// offsetOf returns the offset at which to start reading for the record at a position.
func (s *segment) offsetOf(position uint64) int64 {
	behind := sort.Search(len(s.index), func(i int) bool { return s.index[i].position > position })
	if behind == 0 {
		return segmentHeaderBytes
	}
	return s.index[behind-1].offset
}

// parseSegmentName returns the first position, from the name of a segment.
func parseSegmentName(name string) (first uint64, ok bool) {
	digits, ok := strings.CutSuffix(name, segmentSuffix)
	if !ok || len(digits) != 20 {
		return 0, false
	}
	first, err := strconv.ParseUint(digits, 10, 64)
	return first, err == nil && first > 0
}

// frameReader reads the frames of a segment from the disk, several at a time.
type frameReader struct {
	file   io.ReaderAt
	seed   uint32
	offset int64 // offset of the next frame
	end    int64 // end of the part to read
	buf    []byte
}

// next returns at least one complete and valid frame. The frames are valid until the next call. The error is io.EOF at the end,
// and errInvalidFrame if there is no valid frame.
func (s *frameReader) next() ([]byte, error) {
	want := int64(readChunkBytes)
	for {
		left := s.end - s.offset
		if left <= 0 {
			return nil, io.EOF
		}

		want = min(want, left)
		if int64(cap(s.buf)) < want {
			s.buf = make([]byte, want)
		}
		n, err := readAt(s.file, s.buf[:want], s.offset)
		if err != nil {
			return nil, err
		}

		b := s.buf[:n]
		whole, err := validFramesSize(b, s.seed)
		if whole > 0 {
			s.offset += whole
			return b[:whole], nil
		}
		if err != nil {
			return nil, err
		}

		// b has only a part of the first frame: read again, with the size of that frame.
		if n < frameHeaderBytes {
			return nil, errInvalidFrame
		}
		h := decodeFrameHeader(b)
		if h.size() > left || int64(n) < want {
			return nil, errInvalidFrame
		}
		want = h.size()
	}
}

// forEach calls visit for each remaining frame, until an error.
func (s *frameReader) forEach(visit func(h frameHeader, body []byte) error) error {
	for {
		frames, err := s.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}

		for len(frames) > 0 {
			h := decodeFrameHeader(frames)
			if err := visit(h, frames[frameHeaderBytes:h.size()]); err != nil {
				return err
			}
			frames = frames[h.size():]
		}
	}
}

// validFramesSize returns the size of the valid frames at the start of b. If there are none, it returns the reason, or nil if b is
// too short for a frame.
func validFramesSize(b []byte, seed uint32) (whole int64, err error) {
	for {
		size, err := checkFrame(b[whole:], seed)
		if err == nil && size != 0 {
			whole += size
			continue
		}

		if whole > 0 {
			return whole, nil
		}
		return 0, err
	}
}
