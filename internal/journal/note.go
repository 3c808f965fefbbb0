package journal

import (
	"context"
	"encoding/binary"
	"slices"
	"sync"
	"time"
)

// Note is a named value that is stored together with a group of records, and outlives them.
type Note struct {
	Name, Value string
	// Written and Expires are in milliseconds since 1970. A note whose Expires is 0 stays until it is replaced.
	Written, Expires int64
}

func (n *Note) expired(now time.Time) bool { return n.Expires != 0 && n.Expires <= now.UnixMilli() }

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
	value, found = l.notes.get(name)
	return value, found, nil
}

// NoteStats describes the notes on the disk. Expired ones may be included for up to sweepInterval.
type NoteStats struct {
	Count   int
	Age     time.Duration // of the oldest note with an expiry; 0 if there is none
	Evicted int64         // notes that were dropped before their expiry, because there were too many
}

// NoteStats returns the statistics of the notes.
func (l *Log) NoteStats() NoteStats { return l.notes.stats() }

const (
	// expiringNotesMax limits the number of shortLived notes, and that of longLived ones. Beyond it, their oldest tenth is evicted.
	expiringNotesMax = 1_000_000
	// shortLife is the longest life of a shortLived note.
	shortLife = 24 * time.Hour
	// sweepInterval is the time between two searches for expired notes.
	sweepInterval = time.Minute
)

// lifetime is a class of notes. Each has its own limit, so that a flood of short-lived notes evicts no long-lived one.
type lifetime int

const (
	permanent lifetime = iota
	shortLived
	longLived
	lifetimes
)

// noteTable has the latest note of each name whose group is on the disk.
type noteTable struct {
	mu      sync.Mutex
	byName  map[string]noteEntry
	limit   int // expiringNotesMax, except in tests
	counts  [lifetimes]int
	bytes   int64 // upper bound for the encoded size of all notes
	oldest  int64 // when the oldest note with an expiry was written
	evicted int64
	swept   time.Time
}

// noteEntry is a Note without its name.
type noteEntry struct {
	value            string
	written, expires int64
}

func (e noteEntry) toNote(name string) *Note { return &Note{name, e.value, e.written, e.expires} }

func (e noteEntry) lifetime() lifetime {
	switch {
	case e.expires == 0:
		return permanent
	case e.expires-e.written <= shortLife.Milliseconds():
		return shortLived
	}
	return longLived
}

func newNoteTable() *noteTable {
	return &noteTable{byName: make(map[string]noteEntry), limit: expiringNotesMax}
}

func (t *noteTable) get(name string) (value string, found bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e, found := t.byName[name]
	if !found || e.toNote(name).expired(time.Now()) {
		return "", false
	}
	return e.value, true
}

func (t *noteTable) put(n Note) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.deleteLocked(n.Name)
	e := noteEntry{n.Value, n.Written, n.Expires}
	t.byName[n.Name] = e
	t.bytes += int64(n.maxEncodedSize())
	class := e.lifetime()
	if t.counts[class]++; class == permanent {
		return
	}
	if len(t.byName) == t.counts[permanent]+1 {
		t.oldest = n.Written
	}
	if t.counts[class] > t.limit {
		t.evictLocked(class)
	}
}

func (t *noteTable) deleteLocked(name string) {
	e, found := t.byName[name]
	if !found {
		return
	}
	delete(t.byName, name)
	t.bytes -= int64(e.toNote(name).maxEncodedSize())
	t.counts[e.lifetime()]--
}

// evictLocked makes room for a tenth of the limit, so that its cost is shared by many notes.
func (t *noteTable) evictLocked(class lifetime) {
	t.deleteExpiredLocked()
	excess := t.counts[class] - (t.limit - t.limit/10)
	if excess <= 0 {
		return
	}
	times := make([]int64, 0, t.counts[class])
	for _, e := range t.byName {
		if e.lifetime() == class {
			times = append(times, e.written)
		}
	}
	slices.Sort(times)
	firstKept := times[excess]
	older, _ := slices.BinarySearch(times, firstKept)
	ties := excess - older
	t.oldest = firstKept
	for name, e := range t.byName {
		switch {
		case e.lifetime() == class && e.written < firstKept:
			t.deleteLocked(name)
		case e.lifetime() == class && e.written == firstKept && ties > 0:
			t.deleteLocked(name)
			ties--
		case e.lifetime() != permanent:
			t.oldest = min(t.oldest, e.written)
		}
	}
	t.evicted += int64(excess)
}

// deleteExpiredLocked deletes the expired notes.
func (t *noteTable) deleteExpiredLocked() {
	t.swept, t.oldest = time.Now(), 0
	for name, e := range t.byName {
		switch {
		case e.toNote(name).expired(t.swept):
			t.deleteLocked(name)
		case e.expires != 0 && (t.oldest == 0 || e.written < t.oldest):
			t.oldest = e.written
		}
	}
}

func (t *noteTable) deleteExpiredIfDueLocked() {
	if time.Since(t.swept) >= sweepInterval {
		t.deleteExpiredLocked()
	}
}

func (t *noteTable) stats() NoteStats {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.deleteExpiredIfDueLocked()
	s := NoteStats{Count: len(t.byName), Evicted: t.evicted}
	if len(t.byName) > t.counts[permanent] {
		s.Age = time.Since(time.UnixMilli(t.oldest))
	}
	return s
}

// size returns an upper bound for the encoded size of the notes.
func (t *noteTable) size() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.deleteExpiredIfDueLocked()
	return t.bytes
}

// forEach calls visit for each note until it fails.
func (t *noteTable) forEach(visit func(*Note) error) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	for name, e := range t.byName {
		if err := visit(e.toNote(name)); err != nil {
			return err
		}
	}
	return nil
}
