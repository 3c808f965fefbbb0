package journal

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"slices"
)

// compactedName is the name of a compacted segment while it is written.
const compactedName = "compacted.next"

// compactedBytesMin is the size of a compacted segment without records.
const compactedBytesMin = segmentHeaderBytes + 2*frameHeaderBytes + 8

// replace replaces adjacent segments by one with their remainders. The new file takes the name of the first one when it is on
// the disk; the others are removed after that. If a crash leaves them, Open finds that the new one covers them.
func (l *Log) replace(r *Reader, parts []remainder) error {
	next := filepath.Join(l.dir, compactedName)
	s, err := l.writeCompacted(next, r, parts)
	if err == nil {
		err = l.install(next, s, parts)
	}
	if err != nil {
		l.options.Files.Remove(next) // Open tries again
	}
	return err
}

// writeCompacted writes the file of a compacted segment.
func (l *Log) writeCompacted(path string, r *Reader, parts []remainder) (*segment, error) {
	s := newSegment(l.dir, parts[0].of.first)
	l.mu.Lock()
	s.compacted, s.serial = true, l.mu.serial
	l.mu.Unlock()
	f, err := l.options.Files.Open(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return nil, err
	}
	w := compactedWriter{file: f, segment: s, buffer: segmentHeaderFor(s.first, compactedVersion)}
	w.begin(compactedFrame, s.first)
	w.buffer = binary.LittleEndian.AppendUint64(w.buffer, s.serial)
	for _, part := range parts {
		if err := r.each(part.runs, w.add); err != nil {
			return nil, errors.Join(err, f.Close())
		}
	}
	w.seal()
	w.begin(syncedFrame, parts[len(parts)-1].of.last+1)
	w.seal()
	if err = w.flush(); err == nil {
		err = f.Sync()
	}
	return s, errors.Join(err, f.Close())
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
	if w.frame.kind != recordsFrame || position != w.frame.end() || len(w.buffer)-w.start >= indexEvery {
		if w.seal(); len(w.buffer) >= stretchBytes {
			if err := w.flush(); err != nil {
				return err
			}
		}
		w.begin(recordsFrame, position)
	}
	w.buffer = appendRecord(w.buffer, r)
	w.frame.count++
	return nil
}

func (w *compactedWriter) begin(kind uint8, first uint64) {
	w.frame, w.start = frameHeader{kind: kind, first: first, synced: first - 1}, len(w.buffer)
	w.buffer = append(w.buffer, make([]byte, frameHeaderBytes)...)
}

func (w *compactedWriter) seal() {
	b := w.buffer[w.start:]
	sealFrame(b, w.frame, seedOf(w.segment.first))
	w.segment.add(w.frame.first, w.frame.count, int64(len(b)))
}

func (w *compactedWriter) flush() error {
	_, err := w.file.WriteAt(w.buffer, w.written)
	w.written, w.buffer = w.written+int64(len(w.buffer)), w.buffer[:0]
	return err
}

// install puts the file at path, which has the segment s, in the place of parts.
func (l *Log) install(path string, s *segment, parts []remainder) error {
	for _, part := range parts {
		part.of.use.Lock()
		defer part.of.use.Unlock()
		if part.of.removed {
			return errRemoved
		}
	}
	l.files.Lock()
	defer l.files.Unlock()
	if err := l.options.Files.Rename(path, s.path); err != nil {
		return err
	}
	l.mu.Lock()
	i := slices.Index(l.mu.segments, parts[0].of)
	l.mu.segments = slices.Replace(l.mu.segments, i, i+len(parts), s)
	l.mu.bytes += s.bytes
	for _, part := range parts {
		part.of.removed = true
		l.mu.bytes -= part.of.bytes
	}
	l.mu.Unlock()
	l.tally.retain(span{s.first, s.last}, s.runs)
	if err := l.options.Files.SyncDir(l.dir); err != nil {
		return err
	}
	for _, part := range parts[1:] {
		if err := l.recycle(part.of); err != nil {
			return err
		}
	}
	wake(l.retry)
	return nil
}
