package produce

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/retention"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// interruptHintDelay is the delay after an interrupt before a message says how long the rest may take, and how to exit at once.
const interruptHintDelay = 500 * time.Millisecond

// memoryOverhead is the memory that the program needs besides buffer.memory. Inputs of all kinds needed up to 20 MiB; the
// rest is reserve. It becomes part of the garbage collector's memory limit, so that the collector works harder before the
// process grows.
const memoryOverhead = 30 << 20

// producerSink sends records from memory.
type producerSink struct {
	to      *destination
	ledger  *ledger
	display *display
	limiter *rateLimiter // nil without --rate
	isSync  bool
	// followsInput is set if the input grows, so that its size says nothing about the rate.
	followsInput bool

	producer *omnibus.Producer
	outcomes outcomeCounter
	monitor  *monitor
	callback func(omnibus.Ack, error) // prints a line of -o that needs no key; nil without -o

	// isPlain is set if no flag asks for more work for each record.
	isPlain bool

	checkpoints checkpoints
	// waitsForCluster makes a record wait for room in the buffer however long that takes.
	waitsForCluster bool
	// stallTimeout is how long records may time out without any acknowledgement before the run is given up.
	stallTimeout time.Duration

	startupLog    *startupLogFilter
	delays        retention.Checker
	finishDelays  func()                     // reports the last of them
	retentions    map[string]*retentionCheck // of topics with old records
	tooLargeTopic atomic.Pointer[string]     // a topic that has rejected a record for its size
}

// checkpoints is the part of a checkpoint.Checkpointer that outcomes depend on.
type checkpoints interface {
	// Err is not nil once the records without an outcome are left to the next run.
	Err() error
	WaitConfirmed(ctx context.Context) error
	MarkDeadLettered(tag uint64)
}

// noCheckpoints is for a run that no other run continues.
type noCheckpoints struct{}

func (noCheckpoints) Err() error                          { return nil }
func (noCheckpoints) WaitConfirmed(context.Context) error { return nil }
func (noCheckpoints) MarkDeadLettered(uint64)             {}

func newProducerSink(to *destination, l *ledger, d *display, limiter *rateLimiter, isSync bool) *producerSink {
	s := &producerSink{
		to: to, ledger: l, display: d, limiter: limiter, isSync: isSync, checkpoints: noCheckpoints{}, retentions: make(map[string]*retentionCheck),
	}
	s.outcomes.mu.partitions = make(map[broker.TopicPartition]*PartitionSummary)
	s.isPlain = d.acks == nil && limiter == nil && !isSync
	if d.acks != nil {
		s.callback = func(ack omnibus.Ack, err error) { s.printAck(&ack, nil, err) }
	}
	return s
}

func (s *producerSink) connect(ctx context.Context) (*connect.Target, error) {
	return s.to.connectForSending(ctx)
}

func (s *producerSink) open(ctx context.Context) error { return s.openProducer(ctx, nil) }

func (*producerSink) close(int) {}

// openProducer opens the producer. checkpointer may be nil. The error carries the exit code.
func (s *producerSink) openProducer(ctx context.Context, checkpointer *checkpoint.Checkpointer) (err error) {
	s.limitMemory()
	s.outcomes.sentOnly = s.to.config.Acks == omnibus.AcksNone
	s.stallTimeout = time.Duration(s.to.setting("delivery.timeout.ms")) * time.Millisecond

	s.startupLog = &startupLogFilter{Handler: s.to.config.Logger.Handler()}
	s.to.config.Logger = slog.New(s.startupLog)
	s.to.config.OnFailure = s.onFailure
	s.to.config.Trace = &omnibus.Trace{DataLost: s.display.service.OnDataLost, BatchDone: s.onBatchDone}
	if _, total := s.ledger.input.Progress(); total >= bulkBytes && !s.followsInput && s.limiter == nil {
		tuneForLargeFiles(&s.to.config)
	}
	if s.to.topic != "" {
		s.to.config.Topics = map[string]omnibus.TopicConfig{s.to.topic: {}} // checks the topic and fetches its metadata first
	}

	config := s.to.config
	config.Internal.Checkpointer = checkpointer
	config.Internal.InputCanWait = true
	config.Internal.NeedsMetadata = true

	s.producer, err = omnibus.Open(ctx, config)
	if err != nil {
		return cli.UsageError(err)
	}
	s.display.watch(s.producer, func() int64 { return s.producer.Stats().NotWritten }, func() error { return nil })
	return nil
}

// limitMemory makes the garbage collector work harder before the process grows far beyond its buffer.
func (s *producerSink) limitMemory() {
	if s.to.tunesMemory() {
		s.to.factory.LimitMemory(s.to.setting("buffer.memory") + memoryOverhead + s.to.sourceMemory)
	}
}

// From bulkBytes of input files on, batches are full at bulkBatchBytes. A broker that responds quickly would otherwise get a
// request for every 16 KiB, which costs a third of the command's CPU time. Smaller files still spread over the partitions.
const bulkBytes, bulkBatchBytes = 64 << 20, 256 << 10

// tuneForLargeFiles sets batch.size for large files. It does not if batch.size, its maximum, max.request.size or buffer.memory is set, nor
// with acks=0, where a topic rejects a large batch silently.
func tuneForLargeFiles(config *omnibus.Config) {
	sized := config.BatchBytes != 0 || config.BatchBytesMax != 0 || config.MaxRequestBytes != 0 || config.BufferBytes != 0
	if !sized && config.Acks != omnibus.AcksNone {
		config.BatchBytes = bulkBatchBytes
	}
}

func (s *producerSink) start(_, reading context.Context) {
	s.finishDelays = s.checkDelays()
	s.monitor = s.startMonitor(reading)
}

func (s *producerSink) send(ctx context.Context, record *omnibus.Record) bool {
	if !record.Timestamp.IsZero() {
		s.noteTimestamp(ctx, record)
	}
	if !s.isPlain {
		return s.sendWithFlags(ctx, record)
	}

	// This is put without its checks, which would cost short lines 2 % of the command's time.
	if err := s.producer.EnqueueFunc(ctx, *record, nil); err != nil {
		if err = s.retryEnqueue(ctx, record, nil, err); err != nil {
			return s.ledger.handleEnqueueError(ctx, s.to, record, err)
		}
	}
	s.ledger.countAccepted(record)
	return true
}

// sendWithFlags is send with --rate, -o or --sync.
func (s *producerSink) sendWithFlags(ctx context.Context, record *omnibus.Record) bool {
	if err := s.put(ctx, record); err != nil {
		return s.ledger.handleEnqueueError(ctx, s.to, record, err)
	}
	return !s.isSync || s.awaitOutcome(ctx)
}

// givenTimestamp is the Opaque of a record whose timestamp is from the input. A failed record has a timestamp in any case.
type givenTimestamp struct{}

// noteTimestamp is called for a record that has a timestamp from its source.
func (s *producerSink) noteTimestamp(ctx context.Context, record *omnibus.Record) {
	if timestamp.IsNone(record.Timestamp) {
		return
	}
	s.checkRetention(ctx, record)
	if s.ledger.dlq != nil {
		record.Opaque = givenTimestamp{}
	}
}

// put waits for the rate limit, then enqueues the record and counts it.
func (s *producerSink) put(ctx context.Context, record *omnibus.Record) error {
	err := s.limiter.throttle(ctx, record)
	switch {
	case err != nil:
	case s.display.acks != nil && s.display.acks.needsKey && record.Key != nil:
		err = s.enqueueKeepingKey(ctx, record)
	default:
		if err = s.producer.EnqueueFunc(ctx, *record, s.callback); err != nil {
			err = s.retryEnqueue(ctx, record, s.callback, err)
		}
	}

	if err == nil {
		s.ledger.countAccepted(record)
	}
	return err
}

// enqueueKeepingKey enqueues a record with a callback that holds a copy of its key for -o.
func (s *producerSink) enqueueKeepingKey(ctx context.Context, record *omnibus.Record) error {
	if !pollUntil(ctx, func() bool { return s.display.acks.keyBytes.Load() < keyBytesMax }) {
		return context.Cause(ctx)
	}
	key := bytes.Clone(record.Key)
	kept := int64(len(key)) + keyOverheadBytes
	s.display.acks.keyBytes.Add(kept)
	callback := func(ack omnibus.Ack, err error) {
		s.printAck(&ack, key, err)
		s.display.acks.keyBytes.Add(-kept)
	}

	err := s.producer.EnqueueFunc(ctx, *record, callback)
	err = s.retryEnqueue(ctx, record, callback, err)
	if err != nil {
		s.display.acks.keyBytes.Add(-kept)
	}
	return err
}

// printAck prints the line of -o if the record was acknowledged.
func (s *producerSink) printAck(ack *omnibus.Ack, key []byte, err error) {
	if err == nil {
		s.display.acks.print(ack, key, s.ledger.locationOf)
	}
}

// retryEnqueue retries a record that the producer rejected with err, as long as the producer is busy and other records get
// outcomes. A slow cluster alone must not end the run.
func (s *producerSink) retryEnqueue(ctx context.Context, r *omnibus.Record, callback func(omnibus.Ack, error), err error) error {
	var told uint64
	for err != nil && s.shouldRetry(err, &told) {
		err = s.producer.EnqueueFunc(ctx, *r, callback)
	}
	return err
}

// shouldRetry reports whether err only means that the producer is lagging, and outcomes have arrived since the last call for the
// same record. Callbacks may be blocked by a reader of standard output that has paused; this does not end the run.
func (s *producerSink) shouldRetry(err error, told *uint64) bool {
	if errors.Is(err, omnibus.ErrCallbacksBehind) {
		return true
	}
	if s.waitsForCluster && errors.Is(err, omnibus.ErrBufferFull) {
		return true
	}
	before := *told
	*told = s.outcomes.counts().total()
	return errors.Is(err, omnibus.ErrBufferFull) && *told > before
}

// awaitOutcome waits for the outcome of the last record, and reports whether it was acknowledged. With --sync no other
// record is open.
func (s *producerSink) awaitOutcome(ctx context.Context) bool {
	if s.producer.Flush(ctx) != nil {
		return false
	}
	if counts := s.outcomes.counts(); counts.notWritten+counts.unknown > 0 {
		s.ledger.markUnread()
		s.ledger.errors.printLine("stopped here: --sync sends nothing after a failed record")
		return false
	}
	return true
}
