package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
)

// saveInterval is how often checkpoints are saved if no caller waits for them. The first saves come sooner, starting with an interval of
// firstSaveInterval, so that a process that always dies early still makes progress.
const (
	firstSaveInterval = 50 * time.Millisecond
	saveInterval      = time.Second
)

var (
	// ErrRejected means that the leader rejected a record. The partition's next records are not sent before the caller has
	// decided what to do about it: see [Checkpointer.StopOnRejection].
	ErrRejected = errors.New("a record was rejected")

	errClosed = errors.New("the checkpointer was closed")
)

// Checkpointer keeps the checkpoints of a running producer.
type Checkpointer struct {
	save func(Checkpoint) error

	mu struct {
		sync.Mutex
		topics             map[string]*Topic
		clusterID          string
		changed            bool
		waiting            []func()        // called after the next save
		awaitingDeadLetter map[uint64]bool // positions of rejected records that are not dead-lettered yet; true once that is saved
		err                error           // why recording ended
		onStop             []func(error)
		// unconfirmed is the number of acknowledged records that wait to be read back. confirmed is closed when none is left.
		unconfirmed int64
		confirmed   chan struct{}
	}
	cluster         Cluster
	rule            partitioner.SavedPartitioner
	ruleFrom        uint64
	stopOnRejection bool
	stopsAt         func(rejection error) bool
	previousSavedAt time.Time // when the checkpoints of the earlier process were saved
	ownTimestamps   bool
	done            uint64 // see Checkpoint.Done
	stopped         chan struct{}
	wake            chan struct{}
	ended           chan struct{}
	closing         chan struct{}

	// ctx ends with the recording. It bounds the goroutines in confirming.
	ctx        context.Context
	cancel     context.CancelFunc
	confirming sync.WaitGroup

	closeOnce sync.Once
}

// NewCheckpointer continues the given checkpoints. save makes checkpoints durable; only one goroutine at a time calls it.
func NewCheckpointer(checkpoint Checkpoint, save func(Checkpoint) error) *Checkpointer {
	l := &Checkpointer{
		save: save, previousSavedAt: checkpoint.At, ownTimestamps: checkpoint.OwnTimestamps, done: checkpoint.Done, stopped: make(chan struct{}), wake: make(chan struct{}, 1),
		ended: make(chan struct{}), closing: make(chan struct{}),
	}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	l.mu.topics, l.mu.awaitingDeadLetter = make(map[string]*Topic), make(map[uint64]bool)
	l.mu.clusterID = checkpoint.ClusterID
	for name, checkpoint := range checkpoint.Topics {
		l.mu.topics[name] = l.newTopic(name, checkpoint)
	}
	go l.run()
	return l
}

// SetCluster sets the cluster. It is called before the first Recover.
func (l *Checkpointer) SetCluster(c Cluster) { l.cluster = c }

// SetPartitioner sets the rule for the partitions of all records from a position on. Records before it keep the rule in the checkpoints. It is
// called before the first Recover.
func (l *Checkpointer) SetPartitioner(rule partitioner.SavedPartitioner, from uint64) {
	l.rule, l.ruleFrom = rule, from
}

// Topic returns the checkpoints of a topic.
func (l *Checkpointer) Topic(name string) *Topic {
	l.mu.Lock()
	defer l.mu.Unlock()
	t := l.mu.topics[name]
	if t == nil {
		t = l.newTopic(name, TopicCheckpoint{})
		l.mu.topics[name] = t
	}
	return t
}

// run saves the checkpoints whenever a caller waits for that, and otherwise at intervals.
func (l *Checkpointer) run() {
	defer close(l.ended)
	pause := firstSaveInterval
	ticker := time.NewTicker(pause)
	defer ticker.Stop()
	for {
		select {
		case <-l.wake:
		case <-ticker.C:
			if pause < saveInterval {
				pause = min(2*pause, saveInterval)
				ticker.Reset(pause)
			}
		case <-l.closing:
			l.saveNow()
			return
		}
		l.saveNow()
	}
}

// saveNow saves changed checkpoints, then calls the waiting functions.
func (l *Checkpointer) saveNow() {
	l.mu.Lock()
	if !l.mu.changed {
		l.mu.Unlock()
		return
	}
	checkpoint, waiting := l.copyLocked(), l.mu.waiting
	l.mu.changed, l.mu.waiting = false, nil
	l.mu.Unlock()
	if err := l.save(checkpoint); err != nil {
		l.Stop(fmt.Errorf("the position in the input could not be saved: %w", err))
		return
	}
	l.markRejectionsSaved(&checkpoint)
	for _, done := range waiting {
		done()
	}
}

func (l *Checkpointer) markRejectionsSaved(saved *Checkpoint) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.mu.awaitingDeadLetter) == 0 {
		return
	}
	for _, topic := range saved.Topics {
		for _, partition := range topic.ByPartition {
			for _, position := range partition.Rejected {
				if _, waits := l.mu.awaitingDeadLetter[position]; waits {
					l.mu.awaitingDeadLetter[position] = true
				}
			}
		}
	}
}

// SyncRejection is like Sync, but returns at once if the rejection of the record at a position is already saved. It must succeed before
// the record is dead-lettered: otherwise the next process could send a record that is also a dead letter.
func (l *Checkpointer) SyncRejection(position uint64) error {
	l.mu.Lock()
	saved := l.mu.awaitingDeadLetter[position]
	l.mu.Unlock()
	if saved {
		return nil
	}
	return l.Sync()
}

// Checkpoint returns the current checkpoints.
func (l *Checkpointer) Checkpoint() Checkpoint {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.copyLocked()
}

func (l *Checkpointer) copyLocked() Checkpoint {
	checkpoint := Checkpoint{Topics: make(map[string]TopicCheckpoint, len(l.mu.topics)), ClusterID: l.mu.clusterID, At: time.Now(), OwnTimestamps: l.ownTimestamps}
	switch {
	case l.ownTimestamps: // the next process reads the logs whatever the age of the checkpoints
	case errors.Is(l.mu.err, idempotence.ErrLateRequests): // leaders remembered less than their logs have: the logs must be read
		if checkpoint.At = checkpoint.At.Add(-2 * producerExpiryMin); !l.previousSavedAt.IsZero() && l.previousSavedAt.Before(checkpoint.At) {
			checkpoint.At = l.previousSavedAt
		}
	case l.mayLagLogLocked() && !l.previousSavedAt.IsZero(): // the records that the earlier process sent are as old as before
		checkpoint.At = l.previousSavedAt
	}
	for name, t := range l.mu.topics {
		checkpoint.Topics[name] = t.copyLocked()
	}
	return checkpoint
}

// mayLagLogLocked reports whether a log may have records of an earlier process that the checkpoints do not cover yet.
func (l *Checkpointer) mayLagLogLocked() bool {
	for _, t := range l.mu.topics {
		if len(t.behind)+len(t.unconfirmed) > 0 {
			return true
		}
	}
	return false
}

func (l *Checkpointer) wakeUp() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// Sync blocks until the current checkpoints are durable, or until recording ends.
func (l *Checkpointer) Sync() error {
	done := make(chan struct{})
	l.mu.Lock()
	l.mu.changed = true
	l.mu.waiting = append(l.mu.waiting, func() { close(done) })
	l.wakeUp()
	l.mu.Unlock()
	select {
	case <-done:
		return nil
	case <-l.stopped:
		return l.Err()
	case <-l.ended:
		return errClosed
	}
}

// SaveSoon has the checkpoints saved at the next interval, even if they have not changed.
func (l *Checkpointer) SaveSoon() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.changed = true
}

// FenceEarlierProcess records that the earlier process may have sent records that the source lacks. The source has no record of that process
// from position before on. FenceEarlierProcess is called before the first Recover.
func (l *Checkpointer) FenceEarlierProcess(before uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, t := range l.mu.topics {
		for partition, m := range t.checkpoint.ByPartition {
			if m.HasSequences() && !m.Closed && m.From < before {
				m.Fence = fenceWanted
				t.checkpoint.ByPartition[partition] = m
			}
		}
	}
	l.mu.changed = true
}

// MarkDeadLettered records that a rejected record needs no further handling.
func (l *Checkpointer) MarkDeadLettered(position uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.mu.awaitingDeadLetter, position)
	l.mu.changed = true
}

// UnstoredRejections returns the number of rejected records that are not dead-lettered yet.
func (l *Checkpointer) UnstoredRejections() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return int64(len(l.mu.awaitingDeadLetter))
}

// StopOnRejection makes recording end with [ErrRejected] when a leader rejects a record permanently. The partition's next records are
// not written then: they would need new sequences, and a checkpoint for these must be saved first. StopOnRejection is called before the
// producer opens.
func (l *Checkpointer) StopOnRejection() { l.stopOnRejection = true }

// StopOnRejectionIf makes recording end with a *[RejectedError] if a leader rejects a record and stops returns true for the reason. The
// record stays unfinished, so that the next run sends it again. StopOnRejectionIf is called before the producer opens. stops must not block.
func (l *Checkpointer) StopOnRejectionIf(stops func(rejection error) bool) { l.stopsAt = stops }

// RejectedError is why recording ended at a record: see [Checkpointer.StopOnRejectionIf].
type RejectedError struct {
	Topic    string
	Position uint64
	Err      error
}

// Error returns the broker's reason.
func (e *RejectedError) Error() string { return e.Err.Error() }

// Unwrap returns the broker's reason.
func (e *RejectedError) Unwrap() error { return e.Err }

// MarkFinished records that every record that was handed over has its outcome, and that no other will follow. The next process then
// knows that nothing was in flight, whatever the logs and their leaders have lost by then.
func (l *Checkpointer) MarkFinished() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, t := range l.mu.topics {
		for partition := range t.checkpoint.ByPartition {
			if t.begun[partition] {
				t.markPartitionClosedLocked(partition)
			}
		}
	}
}

// Stop ends recording. Records that have no outcome yet are left to the next run.
func (l *Checkpointer) Stop(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stopLocked(err)
}

func (l *Checkpointer) stopLocked(err error) {
	if l.mu.err != nil {
		return
	}
	l.mu.err = err
	l.mu.changed = l.mu.changed || errors.Is(err, idempotence.ErrLateRequests) // see copyLocked
	close(l.stopped)
	l.cancel()
	for _, notify := range l.mu.onStop {
		notify(err)
	}
}

// OnStop registers a function that is called when recording ends, or at once if it has ended. The function must not block.
func (l *Checkpointer) OnStop(notify func(error)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.err != nil {
		notify(l.mu.err)
		return
	}
	l.mu.onStop = append(l.mu.onStop, notify)
}

// Err returns why recording ended, or nil.
func (l *Checkpointer) Err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.err
}

// Close saves the last checkpoints. The producer must be closed by then. Further calls do nothing.
func (l *Checkpointer) Close() {
	l.closeOnce.Do(func() {
		l.cancel()
		l.confirming.Wait()
		close(l.closing)
	})
	<-l.ended
}

// OpenProducer is set by the root package, for package resumable. It has no type here, because the root imports this package.
var OpenProducer any
