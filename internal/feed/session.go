package feed

import (
	"context"

	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/resume"
)

// session sends the records of the queue through one pipeline, until an outcome stays unknown or the queue is closed.
type session struct {
	*Feed
	pipeline *pipeline.Pipeline
	ledger   *resume.Ledger
	progress *progress
	ending   chan struct{} // closed when no more records are sent
}

// open starts a session that continues where the previous one ended.
func (f *Feed) open(ctx context.Context) (*session, error) {
	marks, err := f.marks()
	if err != nil {
		return nil, err
	}
	s := &session{Feed: f, progress: newProgress(f.Queue.Oldest()), ending: make(chan struct{})}
	s.ledger = resume.NewLedger(marks, s.save)
	s.ledger.Place(f.Rule, f.begun)
	if !f.whole {
		s.ledger.Fence(f.begun)
	}
	if f.Spills() && f.ledger.Load() != nil { // the last changes of the previous ledger may not have been saved
		if err := s.ledger.Sync(); err != nil {
			s.end()
			return nil, err
		}
	}
	if f.holder != nil {
		s.ledger.EndAtRefusal()
	}
	f.sent.Store(s.progress)
	f.ledger.Store(s.ledger)
	s.pipeline = f.Owner.OpenPipeline(ctx, s.ledger)
	f.line.Store(s.pipeline)
	return s, nil
}

// run sends the records of the queue. If it returns an error, another session must take over.
func (s *session) run(ctx context.Context) error {
	sending, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	s.ledger.OnStop(stop)
	err := newReading(s).run(sending)
	if err == nil {
		err = s.pipeline.Callbacks.Flush(sending, s.pipeline.Sender.Flush)
	}
	if err != nil {
		stop(err)
	}
	s.pipeline.Close(sending, s.Closed) // immediately, if sending has ended
	s.end()
	stopped := s.ledger.Err()
	if stopped == nil || err == nil && journal.NoRoom(stopped) { // all was sent; the next process will detect that
		return err
	}
	return stopped
}

// end saves the marks for the last time.
func (s *session) end() {
	close(s.ending)
	if s.Spills() {
		s.ledger.Sync() // even without changes: the saved marks must cover all records that were released
	}
	s.ledger.Close()
}
