package journal

import (
	"context"
	"encoding/binary"
	"time"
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
	b = append(binary.AppendUvarint(b, uint64(len(n.Name))), n.Name...)
	b = append(binary.AppendUvarint(b, uint64(len(n.Value))), n.Value...)
	b = binary.LittleEndian.AppendUint64(b, uint64(n.Written))
	return binary.LittleEndian.AppendUint64(b, uint64(n.Expires))
}

// note decodes the output of appendNote.
func (d *decoder) note() (n Note) {
	d.stringInto(&n.Name)
	d.stringInto(&n.Value)
	n.Written, n.Expires = int64(d.uint64()), int64(d.uint64())
	return n
}

// skipNote moves past a note without copying it.
func (d *decoder) skipNote() {
	d.bytes(d.uvarint())
	d.bytes(d.uvarint())
	d.bytes(16)
}

// Note returns the value of the latest note with a name. It waits until that note is on the disk.
func (l *Log) Note(ctx context.Context, name string) (value string, found bool, err error) {
	l.mu.Lock()
	position, closed := l.mu.unsyncedNotes[name], l.mu.closed
	l.mu.Unlock()
	if closed {
		return "", false, ErrClosed
	}
	if err := l.WaitSynced(ctx, position); err != nil {
		return "", false, err
	}
	value, found = l.notes.table.get(name)
	return value, found, nil
}

// NoteStats describes the notes on the disk. Expired ones may be included for up to sweepInterval.
type NoteStats struct {
	Count   int
	Age     time.Duration // of the oldest note with an expiry; 0 if there is none
	Evicted int64         // notes that were dropped before their expiry, because there were too many
}

// NoteStats returns the statistics of the notes.
func (l *Log) NoteStats() NoteStats { return l.notes.table.stats() }
