// Package journalsource makes a journal on the disk the source of a forwarder. It adds what the two do only together: callers wait for
// room (append.go), finished records give up their space (compact.go), and records that Kafka takes in time are never written (spill.go).
package journalsource

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/forwarder"
	"github.com/omnibus-kafka/omnibus/internal/glossary"
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// Source is a forwarder.Source to which this process appends. Its owner calls Prepare, starts the forwarder, and calls Start.
type Source struct {
	log          *journal.Log
	logger       *slog.Logger
	forwarder    *forwarder.Forwarder
	timeout      error // see Start
	rejectsStuck bool  // see RejectStuckTopicsAtOnce

	oldest        atomic.Pointer[oldestPending] // see oldestPendingRecord
	spaceFreed    spaceFreedSignal
	sharesCounted spaceFreedSignal // a topic may have room although no space was freed
	tags          struct {
		sync.Mutex
		reader *journal.Reader
	}
	deadLetters struct {
		sync.Mutex
		log    *journal.RefusedLog // opened with the first dead letter
		closed bool
	}
	released struct { // if the journal spills
		sync.Mutex
		begin uint64    // records before this position are not needed any more
		at    time.Time // according to checkpoints from this time or later
	}
	spillRequested chan struct{}
}

// Open opens the journal in a folder.
func Open(dir string, o journal.Options) (Handle, error) {
	o.SharedByTopics = true
	log, err := journal.Open(dir, o)
	if err != nil {
		return Handle{}, err
	}

	s := &Source{log: log, logger: slog.New(slog.DiscardHandler), spillRequested: make(chan struct{}, 1)}
	s.tags.reader = log.Reader(0)
	return s.Handle(), nil
}

// Log returns the journal.
func (s *Source) Log() *journal.Log { return s.log }

// Prepare checks that the records may be sent, and logs what has happened to the folder since its last process.
func (s *Source) Prepare(logger *slog.Logger) error {
	if err := s.log.CheckNoMove(""); err != nil {
		s.log.PreserveShutdownState()
		return err
	}

	s.logger = logger
	s.log.OnDiskError(s.logDiskState)

	saved := s.log.Checkpoint()
	cp, err := checkpoint.Parse(saved)
	s.warnOfAlterations(cp.At)
	if err != nil {
		return nil // the forwarder reports it
	}

	if saved == nil {
		cp = checkpoint.Checkpoint{At: time.Now(), Done: s.State().Oldest}
	}
	if cp.GivenTimestamps {
		s.log.MarkOwnTimestamps()
	}

	// With a checkpoint before the first record, records without one show that it was deleted, and the end marker follows all records.
	if text, err := cp.Encode(); err == nil {
		s.log.Save(text, 0) // if the disk is full, the forwarder saves a checkpoint before it sends
	}
	return nil
}

// warnOfAlterations logs that the journal is not as its last process left it.
func (s *Source) warnOfAlterations(savedAt time.Time) {
	verdict := s.log.Verdict()
	for _, a := range verdict.Reportable() {
		args := []any{"dir", s.log.Dir()}
		switch a {
		case journal.MissingCheckpoint:
			args = append(args, "records", s.log.Count(0))
		case journal.MissingRecords:
			args = append(args, "first", verdict.First, "last", verdict.Last)
		case journal.Copied:
			args = append(args, "checkpoint", savedAt)
		case journal.MissingRefused:
			args = append(args, "records", verdict.LostRefused)
			s.log.AcceptLostRefused() // after an error, the next start warns again
		}
		s.logger.Warn(a.Warning(), args...)
	}

	if verdict.RefusedErr != nil {
		s.logger.Warn("cannot read the journal's subfolder refused", "dir", s.log.Dir(), "error", verdict.RefusedErr)
	}
}

// logDiskState logs that the disk no longer accepts records, or that it does again.
func (s *Source) logDiskState(diskErr error) {
	if diskErr != nil {
		s.logger.Error("the journal rejects new records until its disk is writable again; stored records are still sent", "error", diskErr)
		return
	}
	s.logger.Info("the journal accepts records again")
}

// Start begins the work in the background, which ends with the forwarder. timeout is the cause of an Append that has waited for too long.
func (s *Source) Start(f *forwarder.Forwarder, timeout error) {
	s.forwarder = f
	s.timeout = timeout

	if s.Spills() {
		go s.spillLoop()
	}
	go s.compactLoop()

	s.log.CountTopics() // before the first append, which the records of earlier processes would count against
	go s.countLoop()
}

// Traits implements forwarder.Source, like the following methods.
func (s *Source) Traits() forwarder.Traits {
	return forwarder.Traits{
		Resend:        s.log.ResendsInDoubt(),
		ResendOption:  glossary.JournalAgain,
		Volatile:      s.Spills(),
		Crashed:       s.log.Verdict().Crashed,
		KeepsFinished: true,
	}
}

// State implements forwarder.Source.
func (s *Source) State() forwarder.State {
	oldest, readable, next := s.log.Bounds()
	return forwarder.State{Oldest: oldest, Readable: readable, Next: next, OwnTimestamps: s.log.HasOwnTimestamps(), Err: s.log.Err()}
}

// WaitReadable implements forwarder.Source.
func (s *Source) WaitReadable(ctx context.Context, position uint64) error {
	return s.log.WaitReadable(ctx, position)
}

// ReadFrom implements forwarder.Source.
func (s *Source) ReadFrom(position uint64) forwarder.Reader { return s.log.Reader(position) }

// Has implements forwarder.Source.
func (s *Source) Has(position uint64) bool { return s.log.Has(position) }

// Count implements forwarder.Source.
func (s *Source) Count(from uint64) int64 { return s.log.Count(from) }

// CountLost implements forwarder.Source.
func (s *Source) CountLost(from, to uint64) int { return s.log.CountLost(from, to) }

// Assign implements forwarder.Source.
func (s *Source) Assign(uint64, string, int32) (gap uint64) { return 0 }

// Checkpoint implements forwarder.Source.
func (s *Source) Checkpoint() []byte { return s.log.Checkpoint() }

// Complete implements forwarder.Source.
func (s *Source) Complete(count int, positionOf func(i int) uint64) {
	s.log.Completed().Add(count, positionOf)
}

// MissingPositions implements forwarder.Source.
func (s *Source) MissingPositions() []uint64 { return s.log.MissingPositions() }

// readTag returns the tag of the record at a position.
func (s *Source) readTag(position uint64) uint64 {
	s.tags.Lock()
	defer s.tags.Unlock()

	s.tags.reader.Seek(position)
	defer s.tags.reader.Seek(0) // releases its block
	r, at, ok, _ := s.tags.reader.TryNext()
	if ok && at == position {
		return r.Tag
	}
	return 0
}

// Admit implements forwarder.Source.
func (s *Source) Admit(position uint64, _ *journal.Record, inherited bool) (forwarder.Admission, error) {
	// A copy of the journal may use the same inherited id, and then an acknowledgement proves nothing until it is read back. The
	// application gets it at once, so the record must survive a crash.
	wait := inherited && s.Spills() && position > s.log.SyncedPosition()
	if wait {
		s.requestSpill()
	}
	return forwarder.Admission{Wait: wait}, nil
}

// Save implements forwarder.Source.
func (s *Source) Save(cp checkpoint.Checkpoint) error {
	cp.Done = s.release(cp.Done, cp.At)
	cp.GivenTimestamps = s.log.HasOwnTimestamps()
	text, err := cp.Encode()
	if err != nil {
		return err
	}

	if err := s.log.Save(text, cp.Done); err != nil {
		return err
	}
	s.spaceFreed.broadcast()
	return nil
}

// Reject implements forwarder.Source.
func (s *Source) Reject(ctx context.Context, position uint64, r journal.Record, reason string, saveRejection func() error) (tag uint64, err error) {
	tag = s.readTag(position)
	if err := saveRejection(); err != nil {
		return tag, err
	}

	refused, err := s.openDeadLetters()
	if err == nil {
		err = refused.Store(ctx, position, r, reason)
	}
	if _, full := errors.AsType[*journal.FullError](err); full {
		s.logger.Error("cannot move a rejected record to the journal's subfolder refused", "topic", r.Topic, "error", s.OverflowError())
		return tag, forwarder.ErrNoRoom
	}
	return tag, err
}

// openDeadLetters returns the journal of dead letters.
func (s *Source) openDeadLetters() (log *journal.RefusedLog, err error) {
	s.deadLetters.Lock()
	defer s.deadLetters.Unlock()

	if s.deadLetters.closed { // a late callback; the next start stores the record
		return nil, journal.ErrClosed
	}
	if s.deadLetters.log == nil {
		s.deadLetters.log, err = s.log.OpenRefused()
	}
	return s.deadLetters.log, err
}

// OverflowError returns the reason why rejected records stay in the journal.
func (s *Source) OverflowError() error {
	return fmt.Errorf("the journal's subfolder refused has reached BytesMax, so rejected records stay in the journal: stop the program, "+
		"export that folder, and empty it: omnibus journal empty-refused %s", sysfile.QuotePath(s.log.Dir()))
}

// Close closes the dead letters and then the journal, whose lock covers both.
func (s *Source) Close() (err error) {
	s.deadLetters.Lock()
	s.deadLetters.closed = true
	if s.deadLetters.log != nil {
		err = s.deadLetters.log.Close()
	}
	s.deadLetters.Unlock()

	return errors.Join(err, s.log.Close())
}
