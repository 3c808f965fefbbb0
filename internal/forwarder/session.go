package forwarder

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/callbacks"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/ratelog"
	"github.com/omnibus-kafka/omnibus/internal/syserr"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// session sends the records of the source through one pipeline, until an outcome stays unknown or the source is closed.
type session struct {
	*Forwarder
	pipeline     *pipeline.Pipeline
	checkpointer *checkpoint.Checkpointer
	progress     *Progress
	saved        *checkpoint.SavedView // of the checkpoints that the session began with
	newFrom      uint64                // the first position that no earlier session can have read
	ending       chan struct{}         // closed when no more records are sent
	unsent       *callbacks.Queue      // for the reports of records that this session does not send
	suspected    []checkpoint.Loss     // see verify
}

// run sends records until the source is closed and all of them have been sent, or until ctx ends.
func (f *Forwarder) run(ctx context.Context, s *session) {
	defer close(f.ended)

	for failures := 1; ; failures++ {
		err := s.run(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}

		f.lastErr.Store(&err)
		if _, damaged := errors.AsType[*journal.DamageError](err); damaged {
			f.Logger.Error("stored records can no longer be sent", "error", err)
			return
		}

		resetBackoff := f.prepareRestart(err)
		if resetBackoff {
			failures = 0
		}
		s = f.nextSession(ctx, failures)
		if s == nil {
			return
		}
	}
}

// prepareRestart handles the error that has ended a session, and logs it unless it is routine. It reports whether the pauses between
// sessions begin again with the shortest.
func (f *Forwarder) prepareRestart(err error) (resetBackoff bool) {
	lateRequests := errors.Is(err, idempotence.ErrLateRequests) && !errors.Is(err, checkpoint.ErrUnconfirmed)
	if lateRequests || errors.Is(err, checkpoint.ErrRejected) {
		return true
	}

	if rejected, ok := errors.AsType[*checkpoint.RejectedError](err); ok && f.isClockRejection(err) {
		first := f.markStale(rejected.Topic)
		f.lastErr.Store(new(fmt.Errorf("%s: %w", wrongClockWarning, err)))
		// The message names the topic, because the log's rate limit is per message.
		f.Logger.Error("topic "+rejected.Topic+": "+wrongClockWarning, "error", err)
		return first // many topics must not wait for each other's pauses
	}

	f.Logger.Warn("sending restarts, and continues after the last record that Kafka has", "error", err)
	return false
}

// nextSession starts the next session after a pause, and retries until it succeeds. It returns nil if ctx ends first.
func (f *Forwarder) nextSession(ctx context.Context, failures int) *session {
	for ; ; failures++ {
		if !sleep(ctx, restartPause(failures)) {
			return nil
		}

		s, err := f.openSession(ctx)
		if err == nil {
			return s
		}
		f.lastErr.Store(&err)
		f.Logger.Warn("the journal's records are waiting for a new producer", "error", err)
	}
}

// restartPause returns the pause before the next session starts.
func restartPause(failures int) time.Duration {
	return broker.Backoff{Min: 100 * time.Millisecond, Max: 10 * time.Second}.After(failures, .5)
}

// openSession starts a session that continues where the previous one ended.
func (f *Forwarder) openSession(ctx context.Context) (*session, error) {
	cp, err := f.loadCheckpoint()
	if err != nil {
		return nil, err
	}

	state := f.Source.State()
	s := &session{
		Forwarder: f,
		progress:  newProgress(state.Oldest),
		newFrom:   state.Next,
		ending:    make(chan struct{}),
		unsent:    new(callbacks.Queue),
	}
	if f.traits.KeepsFinished {
		s.progress.done = cp.Done
		s.saved = checkpoint.NewSavedView(&cp)
	}

	if err := s.startCheckpointer(cp); err != nil {
		s.end()
		return nil, err
	}

	f.sent.Store(s.progress)
	f.checkpointer.Store(s.checkpointer)
	s.pipeline = f.Owner.OpenPipeline(ctx, s.checkpointer, f.bufferBytesMin)
	f.pipeline.Store(s.pipeline)
	return s, nil
}

// startCheckpointer gives the session a checkpointer that continues from cp. The session has one even after an error.
func (s *session) startCheckpointer(cp checkpoint.Checkpoint) error {
	s.checkpointer = checkpoint.NewCheckpointer(cp, s.saveWithRetry)
	s.checkpointer.SetPartitioner(s.Rule, s.firstPosition)
	if !s.sourceComplete {
		s.checkpointer.FenceEarlierProcess(s.firstPosition)
	}

	if s.traits.Volatile && s.Forwarder.checkpointer.Load() != nil { // the last changes of the previous checkpointer may not have been saved
		if err := s.checkpointer.Sync(); err != nil {
			return err
		}
	}

	s.checkpointer.StopOnRejectionIf(s.isClockRejection)
	if s.traits.HoldsKeys {
		s.checkpointer.StopOnRejection()
	}
	return nil
}

// run sends the records of the source. If it returns an error, another session must take over.
func (s *session) run(ctx context.Context) error {
	sending, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	s.checkpointer.OnStop(stop)

	stopChecking := s.retention.Start(sending, s.retentionSettings)
	stopVerifying := s.startVerifying(sending)
	err := s.sendAll(sending)
	stopVerifying()

	if err == nil {
		s.verifyAtEnd(sending)
	} else {
		stop(err)
	}
	s.reportSuspected()
	stopChecking()

	s.pipeline.Close(sending, s.Interrupted) // immediately, if sending has ended
	if s.progress.pendingRecords() == 0 {
		s.checkpointer.MarkFinished()
	}
	s.end()

	stopped := s.checkpointer.Err()
	switch {
	case stopped == nil:
		return err
	case err == nil && syserr.IsDiskFull(stopped): // all was sent; the next process will detect that
		return nil
	}
	return stopped
}

func (s *session) retentionSettings(ctx context.Context, topic string) (map[string]string, error) {
	return s.pipeline.TopicSettings(ctx, topic, timestamp.RetentionSettings())
}

// startVerifying starts the checks of the cluster that run beside the sending. stop ends them, and waits for that.
func (s *session) startVerifying(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)

	var verifying sync.WaitGroup
	verifying.Go(func() { s.verifyAtStart(ctx) })
	if s.Appended {
		verifying.Go(func() { s.watchSupport(ctx) })
	}

	return func() {
		cancel()
		verifying.Wait()
	}
}

// sendAll passes on records until the source is closed, and then waits until all of them are confirmed.
func (s *session) sendAll(ctx context.Context) error {
	if err := newSourceReader(s).run(ctx); err != nil {
		return err
	}
	if err := s.pipeline.Callbacks.Flush(ctx, s.pipeline.Sender.Flush); err != nil {
		return err
	}
	return s.checkpointer.WaitConfirmed(ctx)
}

// end saves the checkpoints for the last time.
func (s *session) end() {
	close(s.ending)
	if s.traits.Volatile {
		s.checkpointer.Sync() // even without changes: the saved checkpoints must cover all records that were released
	} else if s.traits.KeepsFinished {
		s.checkpointer.SaveSoon() // records where the journal ends
	}
	s.checkpointer.Close()
}

// allowResend reports whether the records of a doubt are to be sent again, and logs that.
func (f *Forwarder) allowResend(doubt *checkpoint.InDoubtError) bool {
	if f.traits.Resend {
		f.Logger.WarnContext(ratelog.Unlimited(), "resending records from the last saved position, which may duplicate some of them",
			"topic", doubt.Topic, "error", doubt, "partitions", doubt.PartitionNumbers(), "option", f.traits.ResendOption)
	}
	return f.traits.Resend
}

// recordWaitReason records why records of a topic wait.
func (f *Forwarder) recordWaitReason(topic string, err error, log bool) {
	args := []any{"topic", topic, "error", err}
	doubt, inDoubt := errors.AsType[*checkpoint.InDoubtError](err)
	switch {
	case inDoubt && doubt.Cluster != nil:
		args = append(args, "option", f.traits.ResendOption)
		err = fmt.Errorf("%w; check the brokers' address, or send the records here with %s", err, f.traits.ResendOption)
	case inDoubt:
		args = append(args, "partitions", doubt.PartitionNumbers(), "option", f.traits.ResendOption)
		err = fmt.Errorf("%w; %s resends its records, which may duplicate some of them", err, f.traits.ResendOption)
	}

	f.lastErr.Store(&err)
	f.sent.Load().setTopicErr(topic, err)
	if log {
		f.Logger.Warn("records are waiting for their topic", args...)
	}
}

func (s *session) clearWaitReason(topic string) {
	s.lastErr.Store(nil)
	s.progress.setTopicErr(topic, nil)
}

// saveRetryPause is the pause between two attempts to save checkpoints on a full disk.
const saveRetryPause = 250 * time.Millisecond

// saveWithRetry calls Forwarder.saveCheckpoint, and retries while the disk is full. Records that do not depend on the checkpoints are sent in
// the meantime.
func (s *session) saveWithRetry(cp checkpoint.Checkpoint) error {
	for {
		err := s.Forwarder.saveCheckpoint(cp, false)
		if !syserr.IsDiskFull(err) {
			return err
		}

		s.Logger.Warn("cannot save the journal's checkpoint, so some of its records are waiting", "error", err)
		select {
		case <-time.After(saveRetryPause):
		case <-s.ending:
			return err
		case <-s.ctx.Done():
			return err
		}
	}
}
