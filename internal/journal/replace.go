package journal

import (
	"encoding/binary"
	"os"
	"slices"
)

// compactedName is the name of a compacted segment while it is written.
const compactedName = "compacted.next"

// compactedBytesMin is the size of a compacted segment without records.
const compactedBytesMin = segmentHeaderBytes + 2*frameHeaderBytes + 8

// replaceSegments replaces adjacent segments by one with their remainders. The new file takes the name of the first one when it is on
// the disk; the others are removed after that. If a crash leaves them, Open finds that the new one covers them.
func (l *Log) replaceSegments(r *Reader, parts []survivingRecords) error {
	s := newSegment(l.folder.dir, parts[0].source.first)
	l.mu.Lock()
	s.compacted, s.serial = true, l.mu.serial
	l.mu.Unlock()
	err := l.folder.withFile(compactedName, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, func(f File, _ int64) error { return writeCompacted(f, s, r, parts) })
	if err == nil {
		err = l.installSegment(s, parts)
	}
	if err != nil {
		l.folder.remove(compactedName) // Open tries again
	}
	return err
}

// writeCompacted writes the file of a compacted segment.
func writeCompacted(f File, s *segment, r *Reader, parts []survivingRecords) error {
	w := compactedWriter{file: f, segment: s, buffer: segmentHeaderFor(s.first, compactedVersion)}
	w.beginFrame(compactedFrame, s.first)
	w.buffer = binary.LittleEndian.AppendUint64(w.buffer, s.serial)
	for _, part := range parts {
		if err := r.forEachRecord(part.runs, w.add); err != nil {
			return err
		}
	}
	w.sealFrame()
	w.beginFrame(syncedFrame, parts[len(parts)-1].source.last+1)
	w.sealFrame()
	return writeAndSync(f, w.buffer, w.written)
}

// compactedWriter writes a frame for each run of records, and several for a long one.
type compactedWriter struct {
	file    File
	segment *segment
	buffer  []byte
	written int64
	frame   frameHeader // of the open frame, which begins at start
	start   int
}

func (w *compactedWriter) add(position uint64, r *Record) error {
	if w.frame.kind != recordsFrame || position != w.frame.end() || len(w.buffer)-w.start >= indexIntervalBytes {
		if w.sealFrame(); len(w.buffer) >= readChunkBytes {
			if _, err := w.file.WriteAt(w.buffer, w.written); err != nil {
				return err
			}
			w.written, w.buffer = w.written+int64(len(w.buffer)), w.buffer[:0]
		}
		w.beginFrame(recordsFrame, position)
	}
	w.buffer = appendRecord(w.buffer, r)
	w.frame.count++
	return nil
}

func (w *compactedWriter) beginFrame(kind uint8, first uint64) {
	w.frame, w.start = frameHeader{kind: kind, first: first, synced: first - 1}, len(w.buffer)
	w.buffer = append(w.buffer, make([]byte, frameHeaderBytes)...)
}

func (w *compactedWriter) sealFrame() {
	b := w.buffer[w.start:]
	sealFrame(b, w.frame, checksumSeed(w.segment.first))
	w.segment.addFrame(w.frame.first, w.frame.count, int64(len(b)))
}

// installSegment puts the compacted segment s in the place of parts.
func (l *Log) installSegment(s *segment, parts []survivingRecords) error {
	for _, part := range parts {
		part.source.fileMu.Lock()
		defer part.source.fileMu.Unlock()
		if part.source.removed {
			return errRemoved
		}
	}
	l.files.Lock()
	defer l.files.Unlock()
	if err := l.folder.rename(compactedName, s.name()); err != nil {
		return err
	}
	l.mu.Lock()
	i := slices.Index(l.mu.segments, parts[0].source)
	l.mu.segments = slices.Replace(l.mu.segments, i, i+len(parts), s)
	l.mu.bytes += s.bytes
	for _, part := range parts {
		part.source.removed = true
		l.mu.bytes -= part.source.bytes
	}
	l.mu.Unlock()
	l.completed.retainRuns(positionRange{s.first, s.last}, s.runs)
	if err := l.folder.sync(); err != nil {
		return err
	}
	for _, part := range parts[1:] {
		if err := l.recycle(part.source); err != nil {
			return err
		}
	}
	wake(l.retry)
	return nil
}
