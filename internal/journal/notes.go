package journal

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"sync/atomic"
)

// Note is a named value that is stored together with a group of records, and outlives them.
type Note struct {
	Name, Value string
	// Written and Expires are in milliseconds since 1970. A note whose Expires is 0 stays until it is replaced.
	Written, Expires int64
}

// maxEncodedSize returns an upper bound for the encoded size of n.
func (n *Note) maxEncodedSize() int { return len(n.Name) + len(n.Value) + 2*binary.MaxVarintLen32 + 16 }

// appendNote appends name and value, each after its length, and the two times.
func appendNote(b []byte, n *Note) []byte {
	b = binary.AppendUvarint(b, uint64(len(n.Name)))
	b = append(b, n.Name...)
	b = binary.AppendUvarint(b, uint64(len(n.Value)))
	b = append(b, n.Value...)
	b = binary.LittleEndian.AppendUint64(b, uint64(n.Written))
	return binary.LittleEndian.AppendUint64(b, uint64(n.Expires))
}

// note decodes the output of appendNote.
func (d *decoder) note() (n Note) {
	d.stringInto(&n.Name)
	d.stringInto(&n.Value)
	n.Written = int64(d.uint64())
	n.Expires = int64(d.uint64())
	return n
}

// skipNote moves past a note without copying it.
func (d *decoder) skipNote() {
	d.bytes(d.uvarint())
	d.bytes(d.uvarint())
	d.bytes(16)
}

// A note is durable with the frame of its group. Before a segment gets its end (see writer.writeSyncMarker), its notes are appended to the file
// notes, so the segment can then be removed or compacted. Open reads that file, and the groups of a segment without an end.
//
//	notes   magic, format version, oldest reader; frames without records, whose bodies are notes
//
// The synced position of the last valid frame is the position up to which the file has all notes. The checkpoints repeat it, so that
// Open can tell an unfinished append from a file that is damaged or missing. Notes that are newer than the checkpoints are still in their
// segments, whose ends have flagHasNotes: if the file lacks them, Open reads them there.

const (
	notesName  = "notes"
	notesMagic = "OMNINOTE"

	// unsavedNoteBytesMax limits the notes that wait in memory for the end of their segment.
	unsavedNoteBytesMax = 256 << 10
	// noteGrowBytes is how far the file is extended ahead of its notes.
	noteGrowBytes = 32 << 10
	// obsoleteNoteBytesMin is the size of obsolete notes below which the file is not rewritten.
	obsoleteNoteBytesMin = 16 << 10
)

// loneNote is some notes that the writer appends to the file notes directly.
type loneNote struct {
	notes []Note
	saved chan error
}

// SaveNote stores notes without records, after all groups that were appended so far, and waits until they are on the disk. No group
// with a note of their names may be appended meanwhile. It takes several syncs, so it is for the rare note that has no record to go with.
// After an error of the disk the notes stay readable, and are written with the next ones.
func (l *Log) SaveNote(ctx context.Context, notes ...Note) error {
	if err := l.WaitWritten(ctx); err != nil {
		return err
	}

	lone := loneNote{notes: notes, saved: make(chan error, 1)}
	select {
	case l.loneNotes <- lone:
		return <-lone.saved
	case <-l.writerDone:
		return ErrClosed
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// noteFile is the notes file. The writer owns it.
type noteFile struct {
	folder folder
	table  *noteTable

	through atomic.Uint64 // the file has the notes of all records up to this position
	unsaved []byte        // the later notes that are in the table, encoded
	last    int64         // offset of the last frame
	size    int64         // size of the valid content
	extent  int64         // size of the file
	emptied bool          // Open found a file of length 0
}

func (n *noteFile) path() string { return n.folder.path(notesName) }

// load reads the file into the table.
func (n *noteFile) load() error {
	err := n.folder.withFile(notesName, os.O_RDONLY, n.read)
	isMissing := errors.Is(err, fs.ErrNotExist)
	endsEarly := errors.Is(err, io.EOF) || errors.Is(err, errInvalidHeader) || errors.Is(err, errInvalidFrame)
	if isMissing || endsEarly {
		return nil // checkComplete decides whether anything is missing
	}
	return annotateError(n.path(), err)
}

// read reads frames until the end or an error.
func (n *noteFile) read(f File, size int64) error {
	n.extent = size
	n.emptied = size == 0
	n.table.reserve(size)

	preface := make([]byte, prefaceBytes)
	if _, err := f.ReadAt(preface, 0); err != nil {
		return err
	}
	if err := checkFileMagic(preface, notesMagic); err != nil {
		return err
	}

	frames := frameReader{file: f, offset: prefaceBytes, end: n.extent}
	return frames.forEach(n.readFrame)
}

// readFrame puts the notes of the file's next frame into the table.
func (n *noteFile) readFrame(h frameHeader, body []byte) error {
	notes := decoder{rest: body}
	for len(notes.rest) > 0 {
		note := notes.note()
		if !notes.bad {
			n.table.put(note)
		}
	}

	start := max(n.size, prefaceBytes)
	n.advanceValidSize(start+h.size(), h.size(), h.first-1)
	return nil
}

// advanceValidSize records that the valid content now has a size, and ends with a frame of frameSize.
func (n *noteFile) advanceValidSize(size, frameSize int64, through uint64) {
	n.size = size
	n.last = size - frameSize
	n.extent = max(n.extent, size)
	n.through.Store(through)
}

// checkComplete returns an error if the file lacks notes that it had when the checkpoints were saved. An empty file is the operator's consent.
func (n *noteFile) checkComplete(marked uint64) error {
	if n.through.Load() >= marked || n.emptied {
		return nil
	}
	return fmt.Errorf("journal: %s is missing, damaged, or older than the checkpoint file, named marks: restore it, "+
		"or replace it with an empty file to continue without its notes; records may then be stored twice", n.path())
}

// checkNotAheadOfLog returns an error if the file has notes of records from end on, which are neither in the folder nor known to be
// finished. Such a note would make a retry of those records look like a duplicate.
func (n *noteFile) checkNotAheadOfLog(end uint64) error {
	if n.through.Load() < end {
		return nil
	}
	return fmt.Errorf("journal: %s has notes for records that are missing from the folder, as in a backup of a running journal: restore the newest "+
		"segments, or replace it with an empty file to continue without these records and all notes; retries may then be stored twice", n.path())
}

// addIfMissing adds the note of a frame that is on the disk, unless the file has it.
func (n *noteFile) addIfMissing(h frameHeader, body []byte) error {
	if h.kind != groupFrame || h.first <= n.through.Load() {
		return nil
	}
	d := decoder{rest: body}
	note := d.note()
	if d.bad {
		return errInvalidFrame
	}
	n.put(&note)
	return nil
}

// put adds a note whose group is on the disk.
func (n *noteFile) put(note *Note) {
	n.table.put(*note)
	n.unsaved = appendNote(n.unsaved, note)
}

// rewriteLastFrame writes the last frame again, and the preface with the first one.
func (n *noteFile) rewriteLastFrame() error {
	if n.size == 0 {
		return nil
	}
	start := n.last
	if start == prefaceBytes {
		start = 0
	}
	return n.folder.withFile(notesName, os.O_RDWR, func(f File, _ int64) error {
		return writeAgain(f, start, n.size)
	})
}

// preallocate extends the file for further notes, before their groups are written. Otherwise a full disk would stay full: a segment
// cannot be removed until its notes are saved.
func (n *noteFile) preallocate(noteBytes int) error {
	needed := max(n.size, prefaceBytes) + int64(frameHeaderBytes+len(n.unsaved)+noteBytes)
	missing := needed - n.extent
	if noteBytes == 0 || missing <= 0 {
		return nil
	}

	zeros := make([]byte, missing+noteGrowBytes)
	err := n.folder.withFile(notesName, os.O_RDWR|os.O_CREATE, func(f File, _ int64) error {
		_, err := f.WriteAt(zeros, n.extent)
		return err
	})
	if err == nil {
		n.extent += int64(len(zeros))
	}
	return err
}

// save appends the unsaved notes, which are those of the records up to a position.
func (n *noteFile) save(through uint64) error {
	if len(n.unsaved) == 0 {
		return nil
	}

	var b []byte
	if n.size == 0 {
		b = appendFileMagic(b, notesMagic, groupsVersion)
	}
	b = appendNotesFrame(b, n.unsaved, through)

	err := n.folder.withFile(notesName, os.O_RDWR|os.O_CREATE, func(f File, _ int64) error {
		return writeAndSync(f, b, n.size)
	})
	if err != nil {
		return err
	}
	if err := n.folder.sync(); err != nil { // the file may be new, or rewritten
		return err
	}

	n.advanceValidSize(n.size+int64(len(b)), int64(frameHeaderBytes+len(n.unsaved)), through)
	n.unsaved = n.unsaved[:0]
	if n.size > 2*n.table.size()+obsoleteNoteBytesMin {
		n.rewrite()
	}
	return nil
}

// rewrite replaces the file with one without obsolete notes. Both have the same content, so a failure only costs space.
func (n *noteFile) rewrite() {
	const next = notesName + ".next"
	through := n.through.Load()

	w := notesWriter{buffer: appendFileMagic(nil, notesMagic, groupsVersion)}
	err := n.folder.withFile(next, os.O_RDWR|os.O_CREATE|os.O_TRUNC, func(f File, _ int64) error {
		return w.writeTable(f, n.table, through)
	})
	if err == nil {
		err = n.folder.rename(next, notesName)
	}
	if err != nil {
		n.folder.remove(next)
		return
	}

	n.extent = 0
	n.advanceValidSize(w.written+int64(len(w.buffer)), int64(frameHeaderBytes+len(w.body)), through)
}

// notesWriter writes a whole notes file.
type notesWriter struct {
	written int64  // offset of buffer in the file
	buffer  []byte // the bytes of the next write; in the end, of the last one
	body    []byte // the notes of the next frame; in the end, of the last one
}

// writeTable writes and syncs the notes of a table, which are those of the records up to a position.
func (w *notesWriter) writeTable(f File, table *noteTable, through uint64) error {
	err := table.forEach(func(note *Note) error { return w.add(f, note) })
	if err != nil {
		return err
	}

	w.buffer = appendNotesFrame(w.buffer, w.body, through)
	return writeAndSync(f, w.buffer, w.written)
}

// add adds a note to the next frame, and writes the frame if it is full.
func (w *notesWriter) add(f File, note *Note) error {
	w.body = appendNote(w.body, note)
	if len(w.body) < unsavedNoteBytesMax {
		return nil
	}

	w.buffer = appendNotesFrame(w.buffer, w.body, 0) // only the last frame makes the file complete
	_, err := f.WriteAt(w.buffer, w.written)
	w.written += int64(len(w.buffer))
	w.buffer = w.buffer[:0]
	w.body = w.body[:0]
	return err
}

func appendNotesFrame(b, notes []byte, through uint64) []byte {
	start := len(b)
	b = append(b, make([]byte, frameHeaderBytes)...)
	b = append(b, notes...)
	sealFrame(b[start:], frameHeader{kind: groupFrame, first: through + 1, synced: through}, 0)
	return b
}
