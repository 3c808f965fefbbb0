package intake

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/omnibus-kafka/omnibus"
)

// Store adds requests to the journal of a producer.
type Store struct {
	Topics *Catalog
	Log    *slog.Logger

	producer *omnibus.Producer
	buffered *semaphore.Weighted // bytes of bodies
	decoding *semaphore.Weighted // workspaces
	failure  atomic.Pointer[failure]
	warned   clientSet

	mu     sync.Mutex
	active map[string]*activeNote
}

// activeNote is a note that requests are using. It serializes them, and has the latest value before the disk does, so that a
// client's next batch need not wait for the sync of its previous one.
type activeNote struct {
	name  string
	users int // guarded by Store.mu

	mu     sync.Mutex
	value  []byte           // nil until a request has stored one
	stored omnibus.Delivery // of value
}

// NewStore returns a store. The producer must have a journal, and a MaxBlock of WaitTimeout.
func NewStore(producer *omnibus.Producer, topics *Catalog, log *slog.Logger) *Store {
	return &Store{
		Topics: topics, Log: log, producer: producer, active: make(map[string]*activeNote),
		buffered: semaphore.NewWeighted(bufferedBytesMax), decoding: semaphore.NewWeighted(workspacesMax),
	}
}

// Identity lets the store recognize a repeated request, by the note that the first one left in the journal.
type Identity struct {
	// Name and Keep are those of the note. Without a name, each repetition is stored.
	Name string
	Keep time.Duration
	// Next gets the note's value, or nil. It returns the new value, or nil if the request is a repetition.
	Next func(previous []byte) ([]byte, error)
}

// Receipt stands for an accepted request. Its Wait must be called once.
type Receipt struct {
	// Repeated reports whether an earlier request has stored the records.
	Repeated bool

	store  *Store
	note   *activeNote       // or nil
	stored *omnibus.Delivery // nil if the records are known to be on the disk
}

// Put adds one or more records of a topic to the journal, all or none. It keeps no reference to them.
func (s *Store) Put(topic *Topic, records []omnibus.Record, id Identity) (Receipt, error) {
	if id.Name == "" {
		stored, err := s.enqueue(topic, records, omnibus.JournalNote{})
		return Receipt{store: s, stored: &stored}, err
	}
	receipt := Receipt{store: s, note: s.acquireNote(id.Name)}
	if err := s.putOnce(&receipt, topic, records, id); err != nil {
		s.releaseNote(receipt.note)
		return Receipt{}, err
	}
	return receipt, nil
}

// putOnce looks for a repetition first: that must succeed even if the topic would no longer accept the records.
func (s *Store) putOnce(receipt *Receipt, topic *Topic, records []omnibus.Record, id Identity) error {
	note := receipt.note
	note.mu.Lock()
	defer note.mu.Unlock()
	previous, err := s.valueOf(note)
	if err != nil {
		return err
	}
	next, err := id.Next(previous)
	if err != nil {
		return err
	}
	if receipt.Repeated = next == nil; !receipt.Repeated {
		stored, err := s.enqueue(topic, records, omnibus.JournalNote{Name: id.Name, Value: next, Keep: id.Keep})
		if err != nil {
			return err
		}
		note.value, note.stored = next, stored
	}
	if note.value != nil { // a repetition also waits: the first request may not be on the disk yet
		receipt.stored = new(note.stored)
	}
	return nil
}

func (s *Store) valueOf(note *activeNote) ([]byte, error) {
	if note.value != nil {
		return note.value, nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), WaitTimeout)
	defer cancel()
	value, _, err := s.producer.Note(ctx, note.name)
	if err != nil {
		return nil, s.failed(err)
	}
	return value, nil
}

func (s *Store) enqueue(topic *Topic, records []omnibus.Record, note omnibus.JournalNote) (omnibus.Delivery, error) {
	if topic.check(records) != nil { // a limit may have been raised, or a partition added
		if err := s.Topics.fresh(topic).check(records); err != nil {
			return omnibus.Delivery{}, err
		}
	}
	stored, err := s.producer.EnqueueAll(context.Background(), records, note)
	if rejected, ok := errors.AsType[*omnibus.RecordError](err); ok {
		err = rejected.Err
	}
	switch {
	case errors.Is(err, omnibus.ErrRecordTooLarge):
		return stored, TooLarge.Errorf("%s", withFlagNames(err.Error()))
	case errors.Is(err, omnibus.ErrInvalidRecord):
		return stored, Invalid.Errorf("%s", withFlagNames(err.Error()))
	case err != nil:
		return stored, s.failed(err)
	}
	s.failure.Store(nil)
	return stored, nil
}

// Wait waits until the disk has the request. After an error it is unknown whether it ever will.
func (r Receipt) Wait() error {
	if r.note != nil {
		defer r.store.releaseNote(r.note)
	}
	if r.stored == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), SyncTimeout)
	defer cancel()
	if err := r.stored.Stored(ctx); err != nil {
		return r.store.failed(err)
	}
	return nil
}

func (s *Store) acquireNote(name string) *activeNote {
	s.mu.Lock()
	defer s.mu.Unlock()
	note := s.active[name]
	if note == nil {
		note = &activeNote{name: name}
		s.active[name] = note
	}
	note.users++
	return note
}

func (s *Store) releaseNote(note *activeNote) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if note.users--; note.users == 0 {
		delete(s.active, note.name)
	}
}
