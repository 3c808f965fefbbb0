package forwarder

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/internal/callbacks"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/retention"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// Config is the configuration of a Forwarder.
type Config struct {
	Source Source
	// Rule picks the partitions of the records from State.Next on. Earlier records keep the rule in the checkpoints.
	Rule  partitioner.SavedPartitioner
	Owner Owner
	// Callbacks runs the reports. It is that of the owner's pipelines.
	Callbacks *callbacks.Dispatcher
	// AckCallback is the accumulator.AppendOptions.Callback of all records with a callback of their own. If the record is acknowledged,
	// it must call that one, which [Forwarder.TakeWaiter] returns.
	AckCallback any
	// Appended is set if callers add records to the source, and so must be told when these could not be sent: see Refusal.
	Appended bool
	// Interrupted is the error of the batches that a pipeline gives up when it is closed.
	Interrupted error
	Logger      *slog.Logger
}

// Owner is the producer that a Forwarder works for.
type Owner interface {
	// OpenPipeline opens a pipeline that keeps its checkpoints in the checkpointer. Its records must not fail before a broker has responded.
	// It must pass the outcome of each batch to [Forwarder.CompleteBatch], and each record of a final failure to [Forwarder.RejectSent].
	// Its buffer has at least bufferBytesMin.
	OpenPipeline(ctx context.Context, checkpointer *checkpoint.Checkpointer, bufferBytesMin int64) *pipeline.Pipeline
	// CountRejection counts a record that a pipeline did not accept. It may replace the failure's error by one for the application.
	CountRejection(topic string, partition int32, failure *recordbatch.Failure)
	// Report tells the application an outcome. It is called on a callback worker.
	Report(r Report)
}

// Forwarder sends the records of a source. After Start, its methods may be called from any goroutine.
type Forwarder struct {
	Config
	ctx    context.Context // see Start
	traits Traits

	firstPosition  uint64   // the position of the first record of this process
	sourceComplete bool     // whether the source has every record that the previous process may have sent
	lost           []uint64 // records that earlier processes skipped, in order

	verified, warnedOfReusedID bool // see verify.go; one session at a time uses them
	brokersChecked             bool // see watchSupport; likewise

	// The forwarder's goroutine owns these.
	bufferBytesMin int64             // see growBufferIfNeeded
	staleBefore    map[string]uint64 // see markStale

	// These belong to the current session.
	pipeline     atomic.Pointer[pipeline.Pipeline]
	sent         atomic.Pointer[Progress]
	checkpointer atomic.Pointer[checkpoint.Checkpointer]

	pending      *pendingRecords
	hasCallbacks atomic.Bool           // see ExpectCallbacks
	lastErr      atomic.Pointer[error] // the latest error that stopped the sending
	missing      missingRecords
	refusals     refusals
	retention    retention.Checker
	closing      chan struct{}
	ended        chan struct{}
}

// Start reads the source's checkpoint, opens the first pipeline and starts to send. When ctx ends, the forwarder ends, and records without an
// outcome stay in the source.
func (f *Forwarder) Start(ctx context.Context, c Config) error {
	state := c.Source.State()
	f.Config = c
	f.ctx = ctx
	f.traits = c.Source.Traits()
	f.firstPosition = state.Next

	f.closing = make(chan struct{})
	f.ended = make(chan struct{})
	f.staleBefore = make(map[string]uint64)
	f.pending = newPendingRecords()
	f.retention.Expired = f.logExpired
	f.retention.Unknown = f.logUnknownRetention
	f.refusals.added = make(chan struct{}, 1)

	before, err := f.loadCheckpoint()
	if err != nil {
		return err
	}
	f.warnOfChangedRule(&before)
	f.warnOfReportedLosses(&before)
	f.lost = slices.DeleteFunc(before.Missing, func(position uint64) bool { return !c.Source.Has(position) })
	f.sourceComplete = !before.Volatile || !f.traits.Crashed

	f.sent.Store(newProgress(c.Source.State().Oldest)) // the first checkpointer may save its checkpoints before its session is the current one
	first, err := f.openSession(ctx)
	if err != nil {
		return err
	}
	go f.run(ctx, first)
	return nil
}

// logExpired names the topic in its message, like logUnknownRetention, because the log's rate limit is per message.
func (f *Forwarder) logExpired(topic string, age, retention time.Duration) {
	f.Logger.Error("topic "+topic+": records were older than the topic's retention.ms when their delivery was confirmed, so Kafka may delete them "+
		"within minutes: raise retention.ms now, and set message.timestamp.type=LogAppendTime for later outages", "age", age, "retention", retention)
}

func (f *Forwarder) logUnknownRetention(topic string, age time.Duration, err error) {
	f.Logger.Warn("topic "+topic+": cannot read the topic's retention.ms: if the records that Kafka has just received are older than that, "+
		"it may delete them within minutes", "age", age, "error", err)
}

// BeginClose makes Append fail. The forwarder ends once it has sent all records.
func (f *Forwarder) BeginClose() {
	f.pending.Lock()
	defer f.pending.Unlock()
	close(f.closing)
}

// Closing returns a channel that BeginClose closes.
func (f *Forwarder) Closing() <-chan struct{} { return f.closing }

// Done returns a channel that is closed when the forwarder has ended and its last pipeline is closed.
func (f *Forwarder) Done() <-chan struct{} { return f.ended }

// Checkpointer returns the checkpointer of the current session.
func (f *Forwarder) Checkpointer() *checkpoint.Checkpointer { return f.checkpointer.Load() }

// Progress returns the progress of the current session.
func (f *Forwarder) Progress() *Progress { return f.sent.Load() }

// Pipeline returns the current pipeline. Between two sessions it is closed.
func (f *Forwarder) Pipeline() *pipeline.Pipeline { return f.pipeline.Load() }

// PendingRecords returns the number of records that Kafka does not have, as far as the current session knows. It may be too high
// for a moment, but never too low: a record is added to its next stage before it leaves the last, and the stages are read in their order.
func (f *Forwarder) PendingRecords() int64 {
	checkpointer := f.checkpointer.Load() // first: a new session's has nothing unconfirmed, which its progress counts as unread
	p := f.sent.Load()

	p.publishing.Lock()
	passedOn := p.unpublished.Load()
	unread := f.Source.Count(max(p.read.Load(), p.done))
	records := max(unread+p.lagging.Load()-passedOn, 0)
	p.publishing.Unlock()

	records += p.pendingRecords()
	records += checkpointer.UnconfirmedRecords()
	return records + int64(len(f.MissingPositions()))
}

// Err returns the error that stops the sending of all records or of a topic, or nil.
func (f *Forwarder) Err() error {
	if err := f.Source.State().Err; err != nil {
		return err
	}
	if err := f.lastErr.Load(); err != nil {
		return *err
	}
	return f.sent.Load().firstTopicErr() // any topic that goes on clears lastErr
}

// BlockedErr is like Err, but also returns the errors of single partitions and of the connections.
func (f *Forwarder) BlockedErr() error {
	if err := f.Err(); err != nil {
		return err
	}
	return f.sent.Load().blockedErr(f.Pipeline())
}

// TopicErrors returns the topics whose records are not passed on, each with the reason.
func (f *Forwarder) TopicErrors() map[string]error {
	p := f.sent.Load()
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.mu.topics)
}

// WaitReason returns the reason why records of a topic are not acknowledged, or nil if none is known.
func (f *Forwarder) WaitReason(topic string) error {
	through := f.Pipeline()
	if err := cmp.Or(f.Source.State().Err, f.sent.Load().topicBlockedErr(through, topic)); err != nil {
		return err
	}

	for _, wait := range through.Metadata.PendingWaits() {
		if wait.Topic == topic {
			return wait.Err
		}
	}
	return through.UnreachableError()
}

const wrongClockWarning = "brokers reject timestamps from this machine's clock, so the records wait and will be sent with the current time; " +
	"either they have waited longer than the topic's message.timestamp.before.max.ms, or the clock differs from the brokers'"

// isClockRejection reports whether an error is a broker's rejection of a timestamp that the source gave a record.
func (f *Forwarder) isClockRejection(err error) bool {
	return errors.Is(err, kerr.InvalidTimestamp) && !f.Source.State().OwnTimestamps
}

// markStale marks the records that a topic has so far, so that they are sent with the current time. It reports whether the topic is
// marked for the first time.
func (f *Forwarder) markStale(topic string) (first bool) {
	first = f.staleBefore[topic] == 0
	f.staleBefore[topic] = f.Source.State().Next
	return first
}

// sendTimestamp returns the time with which a stored record is sent.
func (f *Forwarder) sendTimestamp(r *journal.Record, position uint64) time.Time {
	if position < f.staleBefore[r.Topic] && !f.Source.State().OwnTimestamps {
		return time.Now()
	}
	return timestamp.FromMillis(r.Timestamp)
}

// checkRetention passes the age of a delivered record to the check of its topic's retention. Without a timestamp, retention counts from
// the delivery.
func (f *Forwarder) checkRetention(topic string, millis int64) {
	if millis != timestamp.NoneMillis {
		f.retention.Add(topic, time.Since(time.UnixMilli(millis)))
	}
}
