package forwarder

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/ratelog"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// Config is the configuration of a Forwarder.
type Config struct {
	Queue journal.Queue
	// Rule picks the partitions of the records from Queue.NextPosition on. Earlier records keep the rule in the checkpoints.
	Rule  partitioner.SavedPartitioner
	Owner Owner
	// Closing is closed when the queue gets no more records. The forwarder ends once it has sent them all.
	Closing <-chan struct{}
	// Closed is the error of the batches that a pipeline gives up when it is closed.
	Closed error
	Logger *slog.Logger
}

// Owner is the producer that a Forwarder works for. One goroutine at a time calls its methods. Records are valid during the call.
type Owner interface {
	// OpenPipeline opens a pipeline that keeps its checkpoints in the checkpointer. Its records must not fail before a broker has responded,
	// and it must pass the outcome of each batch to [Forwarder.RecordOutcome]. Its buffer has at least bufferBytesMin.
	OpenPipeline(ctx context.Context, checkpointer *checkpoint.Checkpointer, bufferBytesMin int64) *pipeline.Pipeline
	// Callback returns the accumulator.AppendOptions.Callback for the record at a position, or nil.
	Callback(position uint64) any
	// ReportFinished reports a record that an earlier session has finished.
	ReportFinished(r *journal.Record, partition int32, position uint64)
	// Reject stores and reports a record that will not be sent, and calls [Forwarder.MarkDeadLettered]. where is [InQueue], or the step of
	// pipeline.Put that failed. An error ends the session.
	Reject(r *journal.Record, partition int32, position uint64, where string, why error) error
}

// InQueue is the step for a record that is rejected before it is offered to the pipeline.
const InQueue = "journal"

// Forwarder sends the records of a queue. After Start, its methods may be called from any goroutine.
type Forwarder struct {
	Config
	ctx context.Context // see Start
	// The queue is either a disk or a table; the other one is nil. holdsKeys is table.HoldsKeys.
	disk      *journal.Log
	table     journal.ExternalQueue
	holdsKeys bool
	clock     timestampAdjuster

	firstPosition uint64   // the position of the first record of this process
	queueComplete bool     // whether the queue has every record that the previous process may have sent
	lost          []uint64 // records that earlier processes skipped, in order

	verified, warnedOfReusedID bool // see verify.go; one session at a time uses them

	bufferBytesMin int64 // see growBufferIfNeeded; the forwarder's goroutine owns the field

	// These belong to the current session.
	pipeline     atomic.Pointer[pipeline.Pipeline]
	sent         atomic.Pointer[progress]
	checkpointer atomic.Pointer[checkpoint.Checkpointer]

	spaceFreed spaceFreedSignal
	lastErr    atomic.Pointer[error] // the latest error that stopped the sending
	released   struct {              // if the queue spills
		sync.Mutex
		begin uint64    // records before this position are not needed any more
		at    time.Time // according to checkpoints from this time or later
	}
	spillRequested chan struct{}
	missing        missingRecords
	retention      *retentionChecker
	ended          chan struct{}
}

// Start reads the queue's checkpoints, opens the first pipeline and starts to send. When ctx ends, the forwarder ends, and records without an
// outcome stay in the queue.
func (f *Forwarder) Start(ctx context.Context, c Config) error {
	f.Config, f.ctx, f.firstPosition, f.ended = c, ctx, c.Queue.NextPosition(), make(chan struct{})
	f.spillRequested = make(chan struct{}, 1)
	f.retention = newRetentionChecker()
	f.disk, _ = c.Queue.(*journal.Log)
	f.table, _ = c.Queue.(journal.ExternalQueue)
	f.holdsKeys = f.table != nil && f.table.HoldsKeys()
	before, err := f.loadCheckpoint()
	if err != nil {
		return err
	}
	f.warnOfChangedRule(&before)
	f.warnOfReportedLosses(&before)
	if f.disk != nil && (before.GivenTimestamps || f.disk.HasOwnTimestamps()) {
		f.MarkUserTimestamp()
	} else {
		f.clock.given.Store(f.table != nil)
	}
	f.lost = slices.DeleteFunc(before.Missing, func(position uint64) bool { return !c.Queue.Has(position) })
	f.queueComplete = !before.Volatile || f.disk == nil || !f.disk.Verdict().Crashed
	f.sent.Store(newProgress(c.Queue.Oldest())) // the first checkpointer may save its checkpoints before its session is the current one
	first, err := f.openSession(ctx)
	if err != nil {
		return err
	}
	go f.run(ctx, first)
	if f.SpillsToDisk() {
		go f.spillLoop()
	}
	return nil
}

// warnOfChangedRule logs if new records are partitioned in another way than those of the last process.
func (f *Forwarder) warnOfChangedRule(before *checkpoint.Checkpoint) {
	for name, topic := range before.Topics {
		if rule := topic.LatestRule(); rule != "" && rule != f.Rule.String() {
			f.Logger.WarnContext(ratelog.Unlimited(), "the partitioner has changed: keys move to other partitions, and lose their order across this change",
				"topic", name, "before", rule, "now", f.Rule.String())
		}
	}
}

// Wait waits until the forwarder has ended and its last pipeline is closed.
func (f *Forwarder) Wait() { <-f.ended }

// Pipeline returns the current pipeline. Between two sessions it is closed.
func (f *Forwarder) Pipeline() *pipeline.Pipeline { return f.pipeline.Load() }

// IsFinalFailure reports whether a failure is the final outcome of its records. Otherwise the next session sends them again.
func (f *Forwarder) IsFinalFailure(failure *recordbatch.Failure) bool {
	return failure.NotWritten && idempotence.IsRecordError(failure.Err) && !f.clock.isTimestampRejection(failure.Err)
}

// RecordOutcome records the outcome of a batch, whose tags are positions, and reports whether it is final. It must be called on the send
// loop, which ends before the next session begins.
func (f *Forwarder) RecordOutcome(part *accumulator.Partition, b *recordbatch.Batch, o recordbatch.Outcome) (final bool) {
	if o.Failure != nil && !f.IsFinalFailure(o.Failure) {
		return false
	}
	p := f.sent.Load().partition(part.Topic.Name, part.Number)
	if o.Failure == nil {
		p.acked.Store(max(p.acked.Load(), b.Tag(b.Count()-1))) // before the records cease to be open
	}
	if !f.holdsKeys || o.Failure == nil { // else this session ends, and no record may be sent as if the rejected one had never existed
		p.open.Add(-int64(b.Count()))
	}
	if o.Failure == nil {
		f.Queue.Completed().Add(b.Count(), b.Tag)
	}
	if o.Failure == nil && o.LogAppendTime < 0 {
		f.retention.add(part.Topic.Name, time.Since(time.UnixMilli(b.BaseTimestamp())))
	}
	return true
}

// MarkDeadLettered records that a rejected record has been stored with the rejected records.
func (f *Forwarder) MarkDeadLettered(position uint64) {
	f.markCompleted(position)
	f.ReapplyDeadLettered(position)
}

// ReapplyDeadLettered records that MarkDeadLettered was called for a record in an earlier session, whose checkpoints may not have it. The checkpointer may be that
// of a later session than the rejection, if callbacks took long.
func (f *Forwarder) ReapplyDeadLettered(position uint64) {
	f.checkpointer.Load().MarkDeadLettered(position)
}

// markCompleted is called when a record has its final outcome, so that the queue may remove it.
func (f *Forwarder) markCompleted(position uint64) {
	f.Queue.Completed().Add(1, func(int) uint64 { return position })
}

// PendingRecords returns the number of records that Kafka does not have, as far as the current session knows. It may be too high
// for a moment, but never too low: a record is added to its next stage before it leaves the last, and the stages are read in their order.
func (f *Forwarder) PendingRecords() int64 {
	checkpointer := f.checkpointer.Load() // first: a new session's has nothing unconfirmed, which its progress counts as unread
	p := f.sent.Load()
	records := f.Queue.Count(max(p.read.Load(), p.done))
	records += p.lagging.Load()
	records += p.pendingRecords()
	records += checkpointer.UnconfirmedRecords()
	return records + int64(len(f.MissingPositions()))
}

// UnstoredRejections returns the number of rejected records that are not dead-lettered yet. PendingRecords may not include them.
func (f *Forwarder) UnstoredRejections() int64 { return f.checkpointer.Load().UnstoredRejections() }

// Err returns the error that stops the sending of all records or of a topic, or nil.
func (f *Forwarder) Err() error {
	if err := f.Queue.Err(); err != nil {
		return err
	}
	if err := f.lastErr.Load(); err != nil {
		return *err
	}
	return nil
}

// BlockedErr is like Err, but also returns the errors of single partitions and of the connections.
func (f *Forwarder) BlockedErr() error {
	if err := f.Err(); err != nil {
		return err
	}
	return f.sent.Load().blockedErr(f.Pipeline())
}
