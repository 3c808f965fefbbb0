package omnibus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/callbacks"
	"github.com/omnibus-kafka/omnibus/internal/cluster"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// Producer sends records to the partitions of a Kafka cluster. It is made to be shared: all methods are safe for
// concurrent use, and may also be called in callbacks.
type Producer struct {
	config   Config // as given to Open
	settings *settings
	pipeline *pipeline.Pipeline
	journal  *journaled // nil without Config.Journal
	// transactions is nil without Config.TransactionalID.
	transactions *transactions
	// settled is for producers that send from a journal, and nil for all others. It is called with the outcome of each
	// batch before the callbacks are submitted. The function that it returns is called after that.
	settled  func(*accumulator.Partition, *recordbatch.Batch, recordbatch.Outcome) (submitted func())
	log      *slog.Logger
	failures failureCounters
	traces   *traces
	tracing  coroutine // the send loop calls the functions of traces here
	tellings sync.Pool // of *telling, one per batch whose callbacks run
	// callbacks is nil without a journal. The producer with the journal shares it with the producers that send from the
	// journal, one after another, so that Flush finds the callbacks of all of them.
	callbacks *callbacks.Dispatcher

	shutdown struct {
		begun atomic.Bool
		done  chan struct{} // closed when the shutdown has finished
		err   error
	}
}

// Open validates the configuration and returns a running producer. It does not wait for a connection: if the cluster is
// unreachable, Ready or the first record fails. Only the values of ctx are used; the producer continues after ctx has
// ended. The error is that of Config.Validate, or of opening Config.Journal. Every producer must be closed with Close
// or Shutdown.
func Open(ctx context.Context, config Config) (*Producer, error) {
	settings, notes, err := newSettings(config)
	if err != nil {
		return nil, err
	}
	p := &Producer{config: config, settings: settings, log: limitedLogger(settings.Logger), traces: tracesFrom(ctx, settings.Trace)}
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
	p.callbacks, _ = ctx.Value(callbacksKey{}).(*callbacks.Dispatcher)
	if settings.Journal != nil {
		p.callbacks = callbacks.New(callbacks.Config{OnPanic: p.panicked})
		if err := p.openJournal(context.WithValue(ctx, callbacksKey{}, p.callbacks), config); err != nil {
			return nil, err
		}
		return p, nil
	}
	if settings.TransactionalID != "" {
		p.transactions = new(transactions)
	}
	p.pipeline = pipeline.Open(ctx, p.pipelineConfig())
	for topic := range settings.Topics {
		p.pipeline.Metadata.Want(topic)
	}
	return p, nil
}

// callbacksKey is the context key that passes Producer.callbacks to producers that send from a journal.
type callbacksKey struct{}

// Config returns the configuration that was given to Open. Its Properties method returns the effective values.
func (p *Producer) Config() Config { return p.config }

// pipelineConfig returns the configuration of the pipeline.
func (p *Producer) pipelineConfig() pipeline.Config {
	s := p.settings
	spread := pipeline.Spread{Uniform: s.DisableAdaptive, AvailabilityMax: s.AvailabilityTimeout}
	if s.RackAware {
		spread.Rack = s.Rack
	}
	return pipeline.Config{
		BufferBytes: s.BufferBytes, RequestBytesMax: s.MaxRequestBytes,
		Callbacks: callbacks.Config{OnPanic: p.panicked, Shared: p.callbacks},
		Network:   s.network(p.log), Bootstrap: s.Brokers, CanonicalNames: s.DNSLookup == DNSCanonicalBootstrap,
		KeepBrokers: s.MetadataRecovery == RecoveryNone,
		Reconnect:   broker.Backoff{Min: s.ReconnectBackoff, Max: s.ReconnectBackoffMax},
		Metadata: cluster.Config{
			MaxAge: s.MetadataMaxAge, MaxIdle: s.MetadataMaxIdle, RebootstrapTrigger: s.RebootstrapTrigger, KeepMissing: s.DisableTopicCreation,
			Retry: broker.Backoff{Min: s.RetryBackoff, Max: s.RetryBackoffMax}, Client: s.connection.Client,
		},
		Sender: s.sender(), TransactionTimeout: s.TransactionTimeout, Spread: spread, Topic: s.pipelineTopic,
		Tell: p.tell, Lost: p.dataLost, Updated: p.metadataUpdated, Watch: p.watch(), Logger: p.log,
		PushMetrics: !s.DisableMetricsPush, Rack: s.Rack,
	}
}

// network returns the configuration that all connections share.
func (s *settings) network(log *slog.Logger) broker.Config {
	return broker.Config{
		ClientID: s.ClientID, SoftwareVersion: Version, Dial: s.Dial, TLS: s.eachTLS(log), CommonNames: s.TLS == nil, SASL: s.connection.SASL,
		ConnectTimeout: s.ConnectTimeout, ConnectTimeoutMax: s.ConnectTimeoutMax,
		RequestTimeout: s.RequestTimeout, Idle: max(s.ConnectionIdle, 0),
		SendBufferBytes: s.SendBufferBytes, ReceiveBufferBytes: s.ReceiveBufferBytes,
		Logger: log,
	}
}

// Ready waits until the cluster has answered and the metadata of every topic in Config.Topics is known, or until ctx
// ends. The error then explains what is missing. Ready has no timeout of its own, so ctx should have a deadline.
// Calling it is optional: it is for services that want to detect problems at start.
func (p *Producer) Ready(ctx context.Context) error {
	p = p.sending()
	if p.pipeline.Closing() {
		return ErrClosed
	}
	if err := p.pipeline.Metadata.Ready(ctx); err != nil {
		return p.closedOr(err)
	}
	for topic := range p.settings.Topics {
		if _, err := p.pipeline.Metadata.Wait(ctx, topic, -1); err != nil {
			return p.closedOr(err)
		}
	}
	return nil
}

// Ping checks whether the cluster answers, for health checks. It returns nil if a broker has answered any request
// within the last second, or answers a small request now. Otherwise it fails as soon as every known broker has failed,
// or when ctx ends. The error reports when a broker last answered, and the problem with each broker. Ping does not
// check topics; use Ready or Send for that.
//
// In Kubernetes, use Ping in a readiness probe and not in a liveness probe. A liveness probe that fails during an
// outage restarts the program, and the records that wait for the cluster are lost.
func (p *Producer) Ping(ctx context.Context) error {
	p = p.sending()
	if p.pipeline.Closing() {
		return ErrClosed
	}
	err := p.pipeline.Ping(ctx)
	if err == nil {
		return nil
	}
	if err = p.closedOr(err); errors.Is(err, ErrClosed) {
		return err
	}
	if last := p.lastAnswer(); !last.IsZero() {
		return fmt.Errorf("the cluster last answered %v ago: %w", time.Since(last).Round(time.Second), err)
	}
	return fmt.Errorf("the cluster has not answered yet: %w", err)
}

// Flush sends all records that were enqueued before the call, without lingering, and waits until their outcomes have
// been reported: each Delivery is done, and each callback, Interceptor.After and Config.OnFailure has returned. A nil
// error does not mean that the records were acknowledged. Flush does not wait for records that are enqueued during the
// call. If ctx ends first, the error is its cause.
//
// A callback may call Flush. That call does not wait for the callback itself, nor for later callbacks of the same
// partition, which run after it. Callbacks that call Flush at the same time do not wait for each other either. But a
// callback must not wait for another goroutine that has called Flush.
func (p *Producer) Flush(ctx context.Context) error {
	if p.journal != nil {
		return p.journal.outcomes.flush(ctx, p.callbacks, p.journal.queue.Next())
	}
	return p.pipeline.Callbacks.Flush(ctx, p.pipeline.Sender.Flush)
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
// A callback may call Shutdown. That call does not wait for the callback itself, nor for other callbacks that wait in
// Flush. With Config.Journal, it returns nil immediately, and the producer closes in the background.
func (p *Producer) Shutdown(ctx context.Context) error {
	if p.shutdown.begun.CompareAndSwap(false, true) {
		if p.journal != nil && p.callbacks.OnWorker() {
			p.journal.shutdownLater(ctx)
			return nil
		}
		p.shutdown.err = p.closePipeline(ctx)
		close(p.shutdown.done)
		return p.shutdown.err
	}
	if p.sending().pipeline.Callbacks.OnWorker() {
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
	if p.journal != nil {
		return p.journal.shutdown(ctx)
	}
	p.endOpen(ctx)
	lost, unsent, untold := p.pipeline.Close(ctx, ErrClosed)
	p.tracing.clear()
	switch {
	case lost != (pipeline.Lost{}):
		return &UnsentError{NotWritten: lost.NotWritten, Unknown: lost.Unknown, Err: unsent}
	case untold != nil:
		return fmt.Errorf("closed before every callback had run: %w", untold)
	}
	return nil
}
