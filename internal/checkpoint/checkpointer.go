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
	cp := &Checkpointer{
		save:            save,
		previousSavedAt: checkpoint.At,
		ownTimestamps:   checkpoint.OwnTimestamps,
		done:            checkpoint.Done,
		stopped:         make(chan struct{}),
		wake:            make(chan struct{}, 1),
		ended:           make(chan struct{}),
		closing:         make(chan struct{}),
	}
	cp.ctx, cp.cancel = context.WithCancel(context.Background())

	cp.mu.clusterID = checkpoint.ClusterID
	cp.mu.awaitingDeadLetter = make(map[uint64]bool)
	cp.mu.topics = make(map[string]*Topic)
	for name, topic := range checkpoint.Topics {
		cp.mu.topics[name] = cp.newTopic(name, topic)
	}

	go cp.run()
	return cp
}

// SetCluster sets the cluster. It is called before the first Recover.
func (cp *Checkpointer) SetCluster(c Cluster) { cp.cluster = c }

// SetPartitioner sets the rule for the partitions of all records from a position on. Records before it keep the rule in the checkpoints. It is
// called before the first Recover.
func (cp *Checkpointer) SetPartitioner(rule partitioner.SavedPartitioner, from uint64) {
	cp.rule = rule
	cp.ruleFrom = from
}

// Topic returns the checkpoints of a topic.
func (cp *Checkpointer) Topic(name string) *Topic {
	cp.mu.Lock()
	defer cp.mu.Unlock()
	t := cp.mu.topics[name]
	if t == nil {
		t = cp.newTopic(name, TopicCheckpoint{})
		cp.mu.topics[name] = t
	}
	return t
}

// run saves the checkpoints whenever a caller waits for that, and otherwise at intervals.
func (cp *Checkpointer) run() {
	defer close(cp.ended)

	pause := firstSaveInterval
	ticker := time.NewTicker(pause)
	defer ticker.Stop()

	for {
		select {
		case <-cp.wake:
		case <-ticker.C:
			if pause < saveInterval {
				pause = min(2*pause, saveInterval)
				ticker.Reset(pause)
			}
		case <-cp.closing:
			cp.saveNow()
			return
		}
		cp.saveNow()
	}
}

// saveNow saves changed checkpoints, then calls the waiting functions.
func (cp *Checkpointer) saveNow() {
	cp.mu.Lock()
	if !cp.mu.changed {
		cp.mu.Unlock()
		return
	}
	checkpoint := cp.copyLocked()
	waiting := cp.mu.waiting
	cp.mu.changed = false
	cp.mu.waiting = nil
	cp.mu.Unlock()

	if err := cp.save(checkpoint); err != nil {
		cp.Stop(fmt.Errorf("the position in the input could not be saved: %w", err))
		return
	}

	cp.markRejectionsSaved(&checkpoint)
	for _, done := range waiting {
		done()
	}
}

func (cp *Checkpointer) markRejectionsSaved(saved *Checkpoint) {
	cp.mu.Lock()
	defer cp.mu.Unlock()
	if len(cp.mu.awaitingDeadLetter) == 0 {
		return
	}
	for _, topic := range saved.Topics {
		for _, partition := range topic.ByPartition {
			for _, position := range partition.Rejected {
				if _, waits := cp.mu.awaitingDeadLetter[position]; waits {
					cp.mu.awaitingDeadLetter[position] = true
				}
			}
		}
	}
}

// SyncRejection is like Sync, but returns at once if the rejection of the record at a position is already saved. It must succeed before
// the record is dead-lettered: otherwise the next process could send a record that is also a dead letter.
func (cp *Checkpointer) SyncRejection(position uint64) error {
	cp.mu.Lock()
	saved := cp.mu.awaitingDeadLetter[position]
	cp.mu.Unlock()
	if saved {
		return nil
	}
	return cp.Sync()
}

// Checkpoint returns the current checkpoints.
func (cp *Checkpointer) Checkpoint() Checkpoint {
	cp.mu.Lock()
	defer cp.mu.Unlock()
	return cp.copyLocked()
}

func (cp *Checkpointer) copyLocked() Checkpoint {
	checkpoint := Checkpoint{
		Topics:        make(map[string]TopicCheckpoint, len(cp.mu.topics)),
		ClusterID:     cp.mu.clusterID,
		At:            cp.timeToSaveLocked(),
		OwnTimestamps: cp.ownTimestamps,
	}
	for name, t := range cp.mu.topics {
		checkpoint.Topics[name] = t.copyLocked()
	}
	return checkpoint
}

// timeToSaveLocked returns Checkpoint.At, by which the next process decides whether it can rely on the leaders' memory.
func (cp *Checkpointer) timeToSaveLocked() time.Time {
	now := time.Now()
	hasPrevious := !cp.previousSavedAt.IsZero()

	switch {
	case cp.ownTimestamps:
		// The next process reads the logs, whatever the age of the checkpoints.
		return now

	case errors.Is(cp.mu.err, idempotence.ErrLateRequests):
		// Leaders remembered less than their logs have. Checkpoints that look old make the next process read the logs.
		old := now.Add(-2 * producerExpiryMin)
		if hasPrevious && cp.previousSavedAt.Before(old) {
			return cp.previousSavedAt
		}
		return old

	case hasPrevious && cp.mayLagLogLocked():
		// The records that the earlier process sent are as old as before.
		return cp.previousSavedAt
	}
	return now
}

// mayLagLogLocked reports whether a log may have records of an earlier process that the checkpoints do not cover yet.
func (cp *Checkpointer) mayLagLogLocked() bool {
	for _, t := range cp.mu.topics {
		if len(t.behind)+len(t.unconfirmed) > 0 {
			return true
		}
	}
	return false
}

func (cp *Checkpointer) wakeUp() {
	select {
	case cp.wake <- struct{}{}:
	default:
	}
}

// Sync blocks until the current checkpoints are durable, or until recording ends.
func (cp *Checkpointer) Sync() error {
	done := make(chan struct{})

	cp.mu.Lock()
	cp.mu.changed = true
	cp.mu.waiting = append(cp.mu.waiting, func() { close(done) })
	cp.wakeUp()
	cp.mu.Unlock()

	select {
	case <-done:
		return nil
	case <-cp.stopped:
		return cp.Err()
	case <-cp.ended:
		return errClosed
	}
}

// SaveSoon has the checkpoints saved at the next interval, even if they have not changed.
func (cp *Checkpointer) SaveSoon() {
	cp.mu.Lock()
	defer cp.mu.Unlock()
	cp.mu.changed = true
}

// FenceEarlierProcess records that the earlier process may have sent records that the source lacks. The source has no record of that process
// from position before on. FenceEarlierProcess is called before the first Recover.
func (cp *Checkpointer) FenceEarlierProcess(before uint64) {
	cp.mu.Lock()
	defer cp.mu.Unlock()

	for _, t := range cp.mu.topics {
		for partition, pc := range t.checkpoint.ByPartition {
			if pc.isOpen() && pc.From < before {
				pc.Fence = fenceWanted
				t.checkpoint.ByPartition[partition] = pc
			}
		}
	}
	cp.mu.changed = true
}

// MarkDeadLettered records that a rejected record needs no further handling.
func (cp *Checkpointer) MarkDeadLettered(position uint64) {
	cp.mu.Lock()
	defer cp.mu.Unlock()
	delete(cp.mu.awaitingDeadLetter, position)
	cp.mu.changed = true
}

// UnstoredRejections returns the number of rejected records that are not dead-lettered yet.
func (cp *Checkpointer) UnstoredRejections() int64 {
	cp.mu.Lock()
	defer cp.mu.Unlock()
	return int64(len(cp.mu.awaitingDeadLetter))
}

// StopOnRejection makes recording end with [ErrRejected] when a leader rejects a record permanently. The partition's next records are
// not written then: they would need new sequences, and a checkpoint for these must be saved first. StopOnRejection is called before the
// producer opens.
func (cp *Checkpointer) StopOnRejection() { cp.stopOnRejection = true }

// StopOnRejectionIf makes recording end with a *[RejectedError] if a leader rejects a record and stops returns true for the reason. The
// record stays unfinished, so that the next run sends it again. StopOnRejectionIf is called before the producer opens. stops must not block.
func (cp *Checkpointer) StopOnRejectionIf(stops func(rejection error) bool) { cp.stopsAt = stops }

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
func (cp *Checkpointer) MarkFinished() {
	cp.mu.Lock()
	defer cp.mu.Unlock()
	for _, t := range cp.mu.topics {
		for partition := range t.checkpoint.ByPartition {
			if t.begun[partition] {
				t.markPartitionClosedLocked(partition)
			}
		}
	}
}

// Stop ends recording. Records that have no outcome yet are left to the next run.
func (cp *Checkpointer) Stop(err error) {
	cp.mu.Lock()
	defer cp.mu.Unlock()
	cp.stopLocked(err)
}

func (cp *Checkpointer) stopLocked(err error) {
	if cp.mu.err != nil {
		return
	}

	cp.mu.err = err
	if errors.Is(err, idempotence.ErrLateRequests) {
		cp.mu.changed = true // see timeToSaveLocked
	}

	close(cp.stopped)
	cp.cancel()
	for _, notify := range cp.mu.onStop {
		notify(err)
	}
}

// OnStop registers a function that is called when recording ends, or at once if it has ended. The function must not block.
func (cp *Checkpointer) OnStop(notify func(error)) {
	cp.mu.Lock()
	defer cp.mu.Unlock()
	if cp.mu.err != nil {
		notify(cp.mu.err)
		return
	}
	cp.mu.onStop = append(cp.mu.onStop, notify)
}

// Err returns why recording ended, or nil.
func (cp *Checkpointer) Err() error {
	cp.mu.Lock()
	defer cp.mu.Unlock()
	return cp.mu.err
}

// Close saves the last checkpoints. The producer must be closed by then. Further calls do nothing.
func (cp *Checkpointer) Close() {
	cp.closeOnce.Do(func() {
		cp.cancel()
		cp.confirming.Wait()
		close(cp.closing)
	})
	<-cp.ended
}
