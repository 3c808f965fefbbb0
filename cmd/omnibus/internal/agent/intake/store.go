package intake

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/semaphore"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/journalsource"
)

// Store adds requests to the journal of a producer.
type Store struct {
	Topics  *TopicCatalog
	Schemas *SchemaCatalog
	Log     *slog.Logger
	// Health serves GET /health.
	Health http.Handler
	// Rejections is the metric of CountRejection.
	Rejections *prometheus.CounterVec

	producer   *omnibus.Producer
	journal    *Journal
	buffered   *semaphore.Weighted // bytes of bodies
	decoding   *semaphore.Weighted // workspaces
	failure    atomic.Pointer[journalFailure]
	fullTopics sync.Map // the last *journalFailure of each topic that has found no room
	warned     clientSet
	badInput   atomic.Int64 // see RejectedInput

	mu     sync.Mutex
	active map[string]*dedupEntry
}

// dedupEntry is a note that requests are using. It serializes them, and has the latest value before the disk does, so that a
// client's next batch need not wait for the sync of its previous one.
type dedupEntry struct {
	name  string
	users int // guarded by Store.mu

	mu     sync.Mutex
	value  []byte           // nil until a request has stored one
	stored omnibus.Delivery // of value
}

// NewStore returns a store. The producer must have the journal, and a MaxBlock of WaitTimeout.
func NewStore(producer *omnibus.Producer, journal *Journal, topics *TopicCatalog, schemas *SchemaCatalog, log *slog.Logger) *Store {
	return &Store{
		Topics: topics, Schemas: schemas, Log: log, Rejections: newRejectionCounter(),
		producer: producer, journal: journal, active: make(map[string]*dedupEntry),
		buffered: semaphore.NewWeighted(bufferedBytesMax), decoding: semaphore.NewWeighted(workspacesMax),
	}
}

// DedupKey lets the store recognize a repeated request, by the note that the first one left in the journal.
type DedupKey struct {
	// Name and TTL are those of the note. Without a name, each repetition is stored.
	Name string
	TTL  time.Duration
	// Next gets the note's value, or nil. It returns the new value, or nil if the request is a repetition.
	Next func(previous []byte) ([]byte, error)
}

// Receipt stands for an accepted request. Its WaitDurable must be called once.
type Receipt struct {
	// Duplicate reports whether an earlier request has stored the records.
	Duplicate bool

	store  *Store
	note   *dedupEntry       // or nil
	stored *omnibus.Delivery // nil if the records are known to be on the disk
}

// Put encodes the records of a workspace and adds them to the journal, all or none. It keeps no reference to them.
func (s *Store) Put(topic *Topic, w *DecodeWorkspace, e *Encoding, id DedupKey) (Receipt, error) {
	if id.Name == "" {
		stored, err := s.enqueue(topic, w, e, omnibus.JournalNote{})
		return Receipt{store: s, stored: &stored}, err
	}
	receipt := Receipt{store: s, note: s.acquireDedupEntry(id.Name)}
	if err := s.putDeduplicated(&receipt, topic, w, e, id); err != nil {
		s.releaseDedupEntry(receipt.note)
		return Receipt{}, err
	}
	return receipt, nil
}

// putDeduplicated looks for a repetition first: that must succeed even if the topic or its schema would no longer accept the records.
func (s *Store) putDeduplicated(receipt *Receipt, topic *Topic, w *DecodeWorkspace, e *Encoding, id DedupKey) error {
	note := receipt.note
	note.mu.Lock()
	defer note.mu.Unlock()
	previous, err := s.dedupValue(note)
	if err != nil {
		return err
	}
	next, err := id.Next(previous)
	if err != nil {
		return err
	}
	if receipt.Duplicate = next == nil; !receipt.Duplicate {
		stored, err := s.enqueue(topic, w, e, omnibus.JournalNote{Name: id.Name, Value: next, Keep: id.TTL})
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

var errNotSynced = errors.New("timed out waiting for a write to reach the disk")

func (s *Store) dedupValue(note *dedupEntry) ([]byte, error) {
	if note.value != nil {
		return note.value, nil
	}
	ctx, cancel := context.WithTimeoutCause(context.Background(), WaitTimeout, errNotSynced)
	defer cancel()
	value, _, err := s.producer.Note(ctx, note.name)
	if err != nil {
		return nil, s.recordFailure(err)
	}
	return value, nil
}

func (s *Store) enqueue(topic *Topic, w *DecodeWorkspace, e *Encoding, note omnibus.JournalNote) (omnibus.Delivery, error) {
	if topic.err != nil {
		return omnibus.Delivery{}, topic.err
	}
	if err := e.apply(w); err != nil {
		return omnibus.Delivery{}, err
	}

	records := w.Records
	if topic.checkRecords(records) != nil { // a limit may have been raised, or a partition added
		if err := s.Topics.refreshIfStale(topic).checkRecords(records); err != nil {
			return omnibus.Delivery{}, err
		}
	}
	if s.Topics.isReachable(topic) {
		s.journal.checkOnce(topic.Name)
	}

	stored, err := s.producer.EnqueueAll(context.Background(), records, note)
	if rejected, ok := errors.AsType[*omnibus.RecordError](err); ok {
		err = rejected.Err
	}
	_, isUnsendable := errors.AsType[*idempotence.QueryError](err)
	full, isFull := errors.AsType[*journalsource.FullError](err)
	switch {
	case errors.Is(err, omnibus.ErrRecordTooLarge):
		return stored, TooLarge.Errorf("%s", replaceFieldsWithFlags(err.Error()))
	case errors.Is(err, omnibus.ErrInvalidRecord):
		return stored, Invalid.Errorf("%s", replaceFieldsWithFlags(err.Error()))
	case isUnsendable:
		return stored, TopicBlocked.Errorf("%s", err)
	case isFull:
		return stored, s.recordFull(topic.Name, full)
	case err != nil:
		return stored, s.recordFailure(err)
	}
	s.failure.Store(nil)
	s.fullTopics.Delete(topic.Name)
	return stored, nil
}

// WaitDurable waits until the disk has the request. After an error it is unknown whether it ever will.
func (r Receipt) WaitDurable() error {
	if r.note != nil {
		defer r.store.releaseDedupEntry(r.note)
	}
	if r.stored == nil {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(context.Background(), SyncTimeout, errNotSynced)
	defer cancel()
	if err := r.stored.Stored(ctx); err != nil {
		return r.store.recordFailure(err)
	}
	return nil
}

func (s *Store) acquireDedupEntry(name string) *dedupEntry {
	s.mu.Lock()
	defer s.mu.Unlock()
	note := s.active[name]
	if note == nil {
		note = &dedupEntry{name: name}
		s.active[name] = note
	}
	note.users++
	return note
}

func (s *Store) releaseDedupEntry(note *dedupEntry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if note.users--; note.users == 0 {
		delete(s.active, note.name)
	}
}
