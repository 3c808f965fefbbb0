package omnibus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/callbacks"
	"github.com/omnibus-kafka/omnibus/internal/forwarder"
	"github.com/omnibus-kafka/omnibus/internal/goexit"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/ratelog"
)

// Version is the version of the library. Brokers see it as the client's software version (KIP-511).
const Version = "0.1.0"

// Producer sends records to the partitions of a Kafka cluster. It is made to be shared: all methods are safe for
// concurrent use, and may also be called in callbacks.
type Producer struct {
	config   Config // as given to Open
	settings *settings
	pipeline *pipeline.Pipeline // nil with Config.Journal, see currentPipeline
	journal  *journalProducer   // nil without Config.Journal
	// transactions is nil without Config.TransactionalID.
	transactions *transactionState
	held         heldRecords // unused with Config.Journal
	log          *slog.Logger
	logQueue     *ratelog.Queue
	failures     failureCounters
	traces       traceSet
	traceRunner  goexit.Coroutine // the send loop calls the trace functions here
	callbackJobs sync.Pool        // of *callbackJob, one per batch whose callbacks run
	// callbacks outlives the pipelines of a journal, so that Flush finds the callbacks of all of them.
	callbacks *callbacks.Dispatcher

	shutdown struct {
		begun atomic.Bool
		done  chan struct{} // closed when the shutdown has finished
		err   error
	}
}

// Open validates the configuration and returns a running producer. It does not wait for a connection: if the cluster is
// unreachable, Ready and Send fail, and Enqueue buffers. Only the values of ctx are used; the producer continues after ctx has
// ended. The error is that of Config.Validate, or of opening Config.Journal. Every producer must be closed with Close
// or Shutdown.
func Open(ctx context.Context, config Config) (*Producer, error) {
	settings, notes, err := newSettings(config)
	if err != nil {
		return nil, err
	}
	p := &Producer{config: config, settings: settings}
	p.log, p.logQueue = ratelog.New(settings.Logger)
	p.traces.attach(settings.Trace)
	for _, note := range notes {
		level := slog.LevelWarn
		switch {
		case note.Service != "":
			level = slog.LevelInfo
		case note.Name == "enable.idempotence": // a consequence of the configured acks or retries
			level = slog.LevelDebug
		}
		p.log.Log(ctx, level, "configuration: "+note.String())
	}
	p.shutdown.done = make(chan struct{})
	p.callbacks = callbacks.New(callbacks.Config{PendingBytesMax: settings.BufferBytes / 2, OnPanic: p.reportPanic})
	if settings.Journal != nil {
		if err := p.openJournal(ctx); err != nil {
			return nil, err
		}
		return p, nil
	}
	if settings.TransactionalID != "" {
		p.transactions = new(transactionState)
	}
	p.pipeline = p.openPipeline(ctx, settings.Internal.Checkpointer, p.settings.BufferBytes)
	p.held.init(ctx, p)
	return p, nil
}

// Config returns the configuration that was given to Open. Its Properties method returns the effective values.
func (p *Producer) Config() Config { return p.config }

// currentPipeline returns the pipeline. With a journal it is the current one, which another may replace at any time.
func (p *Producer) currentPipeline() *pipeline.Pipeline {
	if p.journal == nil {
		return p.pipeline
	}
	return p.journal.forwarder.Pipeline()
}

// Ready waits until the cluster has responded and the metadata of every topic in Config.Topics is known, or until ctx
// ends. The error then explains what is missing. Ready has no timeout of its own, so ctx should have a deadline.
// Calling it is optional: it is for services that want to detect problems at start.
//
// With Config.Journal, Ready also fails if no record could be sent: if the brokers lack a request that exactly once
// needs, or this client may not read a topic in Config.Topics. New records are then rejected with the same cause.
func (p *Producer) Ready(ctx context.Context) error {
	pipe := p.currentPipeline()
	if pipe.Closing() {
		return ErrClosed
	}
	if err := pipe.Metadata.WaitReady(ctx); err != nil {
		return errClosedIfClosing(pipe, err)
	}
	for topic := range p.settings.Topics {
		if _, err := pipe.Metadata.WaitForTopic(ctx, topic, -1); err != nil {
			return errClosedIfClosing(pipe, err)
		}
	}
	if p.journal == nil {
		return nil
	}
	for _, topic := range append([]string{forwarder.AllTopics}, slices.Sorted(maps.Keys(p.settings.Topics))...) {
		if err := p.journal.forwarder.CheckSupport(ctx, topic); err != nil {
			return errClosedIfClosing(pipe, err)
		}
	}
	return nil
}

// Ping checks whether the cluster responds, for health checks. It returns nil if a broker has responded to any request
// within the last second, or responds to a small request now. Otherwise it fails as soon as every known broker has failed,
// or when ctx ends. The error reports when a broker last responded, and the problem with each broker. Ping does not
// check topics; use Ready or Send for that.
//
// In Kubernetes, use Ping in a readiness probe and not in a liveness probe. A liveness probe that fails during an
// outage restarts the program, and the records that wait for the cluster are lost.
func (p *Producer) Ping(ctx context.Context) error {
	pipe := p.currentPipeline()
	if pipe.Closing() {
		return ErrClosed
	}
	err := pipe.Ping(ctx)
	if err == nil {
		return nil
	}
	if err = errClosedIfClosing(pipe, err); errors.Is(err, ErrClosed) {
		return err
	}
	if last := lastResponseTime(pipe); !last.IsZero() {
		return fmt.Errorf("the cluster last responded %v ago: %w", time.Since(last).Round(time.Second), err)
	}
	return fmt.Errorf("the cluster has not responded yet: %w", err)
}

// Flush sends all records that were enqueued before the call, without lingering, and waits until their outcomes have
// been reported: each Delivery is done, and each callback, Interceptor.After and Config.OnFailure has returned. A nil
// error does not mean that the records were acknowledged. Flush does not wait for records that are enqueued during the
// call, nor for those that an earlier run left in Config.Journal; Shutdown does. If ctx ends first, the error is its cause.
//
// A callback may call Flush. That call does not wait for the callback itself, nor for later callbacks of the same
// partition, which run after it. Callbacks that call Flush at the same time do not wait for each other either. But a
// callback must not wait for another goroutine that has called Flush.
func (p *Producer) Flush(ctx context.Context) error {
	if p.journal != nil {
		return p.journal.forwarder.Flush(ctx)
	}
	return p.pipeline.Callbacks.Flush(ctx, p.held.flush)
}

// Close calls Shutdown with a timeout of Config.CloseTimeout.
func (p *Producer) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), p.settings.CloseTimeout)
	defer cancel()
	return p.Shutdown(ctx)
}

// Shutdown rejects new records, sends all accepted ones without lingering, waits for all outcomes and callbacks, and
// releases all resources. If ctx ends first, the remaining records fail with ErrClosed, each as either not written or
// unknown, and the error is an *UnsentError. Callbacks then have another quarter of a second; Shutdown returns after
// that, but slower callbacks still run to completion. If only such callbacks are left, the error wraps the cause of
// ctx. Further calls wait for the first one and return its error.
//
// If other code of the application blocks, such as a Trace or a Compressor, Shutdown returns half a second after the end
// of ctx. The records without an outcome count as unknown then, and closing continues when that code returns.
//
// A callback may call Shutdown. That call does not wait for the callback itself, nor for other callbacks that wait in
// Flush. With Config.Journal, it returns nil immediately, and the producer closes in the background.
func (p *Producer) Shutdown(ctx context.Context) error {
	if p.shutdown.begun.CompareAndSwap(false, true) {
		if p.journal != nil && p.callbacks.InCallback() {
			p.journal.shutdownAsync(ctx)
			return nil
		}
		p.shutdown.err = p.closePipeline(ctx)
		close(p.shutdown.done)
		return p.shutdown.err
	}
	if p.callbacks.InCallback() {
		return nil // the first call waits for this callback
	}
	select {
	case <-p.shutdown.done:
		return p.shutdown.err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// closePipeline does the work of the first call to Shutdown.
func (p *Producer) closePipeline(ctx context.Context) error {
	defer p.drainLog(ctx)
	defer p.settings.connection.StopRenewal()

	if p.journal != nil {
		return p.journal.shutdown(ctx)
	}
	p.endOpenTransaction(ctx)
	p.pipeline.BeginClose()
	abandoned := p.held.close(ctx)
	lost, unsent := p.pipeline.Shutdown(ctx, ErrClosed)
	if abandoned > 0 {
		lost.NotWritten, unsent = lost.NotWritten+abandoned, cmp.Or(unsent, context.Cause(ctx))
	}
	unreported := p.callbacks.Drain(ctx)
	p.callbacks.Close()
	switch {
	case lost != (pipeline.AbandonedCounts{}):
		return &UnsentError{NotWritten: lost.NotWritten, Unknown: lost.Unknown, Err: unsent}
	case errors.Is(unsent, pipeline.ErrBlocked):
		return fmt.Errorf("closed without losing a record: %w", unsent)
	case unreported != nil:
		return fmt.Errorf("closed before every callback had run: %w", unreported)
	}
	return nil
}

// logDrainTimeout limits how long closing waits for a log handler that is behind.
const logDrainTimeout = time.Second

// drainLog gives the log handler time for the last lines, because the program may exit next.
func (p *Producer) drainLog(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, logDrainTimeout)
	defer cancel()
	p.logQueue.Drain(ctx)
}

// PartitionInfo is the metadata of one partition.
type PartitionInfo struct {
	// Partition is the number of the partition, starting from 0.
	Partition int32
	// Leader is the broker id of the leader, or -1 if there is none.
	Leader int32
	// LeaderEpoch is the leader epoch, or -1 if the brokers do not report it.
	LeaderEpoch int32
}

// PartitionsFor returns the partitions of a topic, in order. Like Send, it waits for the topic's metadata for at
// most max.block.ms. But it never creates the topic: if the topic does not exist, it returns an error after some
// seconds.
func (p *Producer) PartitionsFor(ctx context.Context, topic string) ([]PartitionInfo, error) {
	if fault := broker.CheckTopicName(topic); fault != "" {
		return nil, invalidTopicError(topic, fault)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, p.settings.MaxBlock, pipeline.ErrMaxBlock)
	defer cancel()
	pipe := p.currentPipeline()
	known, err := pipe.Metadata.Lookup(ctx, topic)
	if err != nil {
		return nil, errClosedIfClosing(pipe, err)
	}
	infos := make([]PartitionInfo, len(known.Partitions))
	for i, partition := range known.Partitions {
		infos[i] = PartitionInfo{Partition: int32(i), Leader: partition.Leader, LeaderEpoch: partition.LeaderEpoch}
	}
	return infos, nil
}

// RefreshMetadata requests the metadata of a topic now, for programs that know of new partitions or leaders. When it has
// returned nil, records are sent by that metadata. It waits and fails like PartitionsFor.
func (p *Producer) RefreshMetadata(ctx context.Context, topic string) error {
	if fault := broker.CheckTopicName(topic); fault != "" {
		return invalidTopicError(topic, fault)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, p.settings.MaxBlock, pipeline.ErrMaxBlock)
	defer cancel()
	pipe := p.currentPipeline()
	return errClosedIfClosing(pipe, pipe.Refresh(ctx, topic))
}
