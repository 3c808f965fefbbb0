package journal

import (
	"crypto/sha256"
	"slices"
	"sync"
	"time"
)

// NoteStats describes the notes on the disk. Expired ones may be included for up to sweepInterval.
type NoteStats struct {
	Count   int
	Age     time.Duration // of the oldest note with an expiry; 0 if there is none
	Evicted int64         // notes that were dropped before their expiry, because there were too many
}

const (
	// expiringNotesMax limits the number of shortLived notes, and that of longLived ones. Beyond it, their oldest tenth is evicted.
	expiringNotesMax = 1_000_000
	// shortLife is the longest life of a shortLived note.
	shortLife = 24 * time.Hour
	// unusedTextBytesMin is the size of deleted notes below which their memory is not freed.
	unusedTextBytesMin = 64 << 10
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

// noteTable has the latest note of each name whose group is on the disk. Its entries have no pointers: otherwise each garbage
// collection would visit millions of strings, which would be most of the CPU time of a start.
type noteTable struct {
	mu      sync.Mutex
	entries map[noteKey]noteEntry
	texts   []byte // the names and values of the entries, and of deleted ones
	unused  int    // bytes of texts that belong to no entry
	limit   int    // expiringNotesMax, except in tests
	counts  [lifetimes]int
	oldest  int64 // when the oldest note with an expiry was written
	evicted int64
	swept   time.Time
}

// noteKey is the beginning of the SHA-256 of a name.
type noteKey [16]byte

func keyOfNote(name string) noteKey {
	sum := sha256.Sum256([]byte(name))
	return noteKey(sum[:])
}

// noteEntry is a Note whose name and value are in noteTable.texts.
type noteEntry struct {
	offset              int
	nameSize, valueSize int32
	written, expires    int64
}

func (e noteEntry) text(texts []byte) []byte { return texts[e.offset:][:e.nameSize+e.valueSize] }

func (e noteEntry) expired(now time.Time) bool { return e.expires != 0 && e.expires <= now.UnixMilli() }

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
	return &noteTable{entries: make(map[noteKey]noteEntry), limit: expiringNotesMax}
}

// reserve makes room for the texts of a notes file, so that a start does not hold several copies of them.
func (t *noteTable) reserve(fileBytes int64) {
	const plausibleBytesMax = 256 << 20
	t.mu.Lock()
	defer t.mu.Unlock()
	t.texts = append(make([]byte, 0, min(fileBytes, plausibleBytesMax)), t.texts...)
}

func (t *noteTable) get(name string) (value string, found bool) {
	key := keyOfNote(name)
	t.mu.Lock()
	defer t.mu.Unlock()
	e, found := t.entries[key]
	if !found || e.expired(time.Now()) {
		return "", false
	}
	return string(e.text(t.texts)[e.nameSize:]), true
}

func (t *noteTable) put(n Note) {
	key := keyOfNote(n.Name)
	t.mu.Lock()
	defer t.mu.Unlock()

	t.deleteLocked(key)
	t.compactIfDueLocked()

	e := noteEntry{
		offset:    len(t.texts),
		nameSize:  int32(len(n.Name)),
		valueSize: int32(len(n.Value)),
		written:   n.Written,
		expires:   n.Expires,
	}
	t.entries[key] = e
	t.texts = append(t.texts, n.Name...)
	t.texts = append(t.texts, n.Value...)

	class := e.lifetime()
	t.counts[class]++
	if class == permanent {
		return
	}

	isOnlyExpiring := len(t.entries) == t.counts[permanent]+1
	if isOnlyExpiring {
		t.oldest = n.Written
	}
	if t.counts[class] > t.limit {
		t.evictLocked(class)
	}
}

func (t *noteTable) deleteLocked(key noteKey) {
	if e, found := t.entries[key]; found {
		delete(t.entries, key)
		t.unused += len(e.text(t.texts))
		t.counts[e.lifetime()]--
	}
}

// compactIfDueLocked drops the texts of deleted notes once they are a third of all, so that its cost is shared by many notes.
func (t *noteTable) compactIfDueLocked() {
	if t.unused < max(len(t.texts)/3, unusedTextBytesMin) {
		return
	}

	texts := make([]byte, 0, len(t.texts)-t.unused/2)
	for key, e := range t.entries {
		text := e.text(t.texts)
		e.offset = len(texts)
		t.entries[key] = e
		texts = append(texts, text...)
	}
	t.texts = texts
	t.unused = 0
}

// evictLocked makes room for a tenth of the limit, so that its cost is shared by many notes.
func (t *noteTable) evictLocked(class lifetime) {
	t.deleteExpiredLocked()
	excess := t.counts[class] - (t.limit - t.limit/10)
	if excess <= 0 {
		return
	}

	times := t.sortedTimesLocked(class)
	firstKept := times[excess]
	older, _ := slices.BinarySearch(times, firstKept)
	ties := excess - older // notes to evict that are exactly as old as the first one that stays

	t.oldest = firstKept
	for key, e := range t.entries {
		switch {
		case e.lifetime() == class && e.written < firstKept:
			t.deleteLocked(key)
		case e.lifetime() == class && e.written == firstKept && ties > 0:
			t.deleteLocked(key)
			ties--
		case e.lifetime() != permanent:
			t.oldest = min(t.oldest, e.written)
		}
	}
	t.evicted += int64(excess)
}

// sortedTimesLocked returns when the notes of a class were written, the oldest first.
func (t *noteTable) sortedTimesLocked(class lifetime) []int64 {
	times := make([]int64, 0, t.counts[class])
	for _, e := range t.entries {
		if e.lifetime() == class {
			times = append(times, e.written)
		}
	}
	slices.Sort(times)
	return times
}

// deleteExpiredLocked deletes the expired notes.
func (t *noteTable) deleteExpiredLocked() {
	t.swept = time.Now()
	t.oldest = 0
	for key, e := range t.entries {
		switch {
		case e.expired(t.swept):
			t.deleteLocked(key)
		case e.expires != 0 && (t.oldest == 0 || e.written < t.oldest):
			t.oldest = e.written
		}
	}
}

func (t *noteTable) deleteExpiredIfDueLocked() {
	if time.Since(t.swept) >= sweepInterval {
		t.deleteExpiredLocked()
		t.compactIfDueLocked()
	}
}

func (t *noteTable) stats() NoteStats {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.deleteExpiredIfDueLocked()
	s := NoteStats{Count: len(t.entries), Evicted: t.evicted}
	if len(t.entries) > t.counts[permanent] {
		s.Age = time.Since(time.UnixMilli(t.oldest))
	}
	return s
}

// size returns an upper bound for the encoded size of the notes.
func (t *noteTable) size() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.deleteExpiredIfDueLocked()
	return int64(len(t.texts) - t.unused + len(t.entries)*new(Note).maxEncodedSize())
}

// forEach calls visit for each note until it fails.
func (t *noteTable) forEach(visit func(*Note) error) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range t.entries {
		text := string(e.text(t.texts))
		note := Note{Name: text[:e.nameSize], Value: text[e.nameSize:], Written: e.written, Expires: e.expires}
		if err := visit(&note); err != nil {
			return err
		}
	}
	return nil
}
