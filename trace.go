package omnibus

import (
	"fmt"
	"iter"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/goexit"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/ratelog"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/sender"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

// Trace is a set of functions that are called for events of batches and requests, similar to net/http/httptrace. Any of
// them may be nil. None is called once per record. They run on the producer's own goroutines, so they must return
// quickly and must not call the producer: while one blocks, nothing is sent and no record gets an outcome, although
// Shutdown still obeys its context. A panic is logged and counted. A function that ends its goroutine, as
// testing.T.FailNow does, does not affect the producer. But a function that calls runtime.LockOSThread must unlock the
// thread before it returns, because Go ends the program otherwise.
type Trace struct {
	// BatchLeaves is called when a batch is closed and added to a request.
	BatchLeaves func(BatchLeave)
	// BatchDone is called when the outcome of a batch is known.
	BatchDone func(BatchOutcome)
	// BatchRetried is called when an attempt failed and the batch waits for a retry. It keeps its place in the
	// partition's order.
	BatchRetried func(BatchOutcome)
	// RequestDone is called for each Produce request that got a response, or whose response was lost.
	RequestDone func(RequestOutcome)
	// BrokerConnected and BrokerDisconnected are called for the connections that carry Produce requests.
	BrokerConnected    func(broker int32, address string)
	BrokerDisconnected func(broker int32, address string, err error)
	// DataLost is called when a partition no longer has records that it had acknowledged, for example after an unclean
	// leader election or after a disk was restored. This is also logged as an error and counted (Stats.DataLosses).
	DataLost func(DataLoss)
	// MetadataUpdated is called with the topics that changed, after new metadata has taken effect.
	MetadataUpdated func(topics []string)
}

// DataLoss describes acknowledged records that are no longer in their partition. The producer detects this when the
// leader rejects a sequence number, has no state for the producer, or acknowledges a batch at an offset that was
// already in use.
type DataLoss struct {
	// Topic and Partition identify the partition.
	Topic     string
	Partition int32
	// FromOffset is the offset from which the log differs from its earlier contents. ToOffset is the highest offset
	// that was acknowledged to this producer. Records of other producers may lie between them.
	FromOffset, ToOffset int64
}

// BatchLeave describes a batch that is being sent.
type BatchLeave struct {
	// Topic and Partition identify the batch's partition, and Records is the number of its records. Bytes is its size
	// including the header, before compression unless it was already compressed for an earlier attempt.
	Topic     string
	Partition int32
	Records   int
	Bytes     int
	// Reason is one of "full", "linger", "waiter", "flush", "pressure", "company", "close" and "retry".
	Reason string
	// Boarded is the time from the batch's first record until it is sent.
	Boarded time.Duration
	// InFlight is the number of the partition's batches that were already in flight.
	InFlight int

	batch *recordbatch.Batch
}

// Contents returns copies of the batch's records, for sampling. Reading them costs about as much as enqueueing them
// did, and the sender waits meanwhile. It must not be called after BatchLeaves has returned.
func (b BatchLeave) Contents() iter.Seq[Record] {
	return func(yield func(Record) bool) {
		if b.batch == nil {
			return // made by a test
		}
		records, _, err := b.batch.DecodeRecords()
		if err != nil {
			return
		}
		for i := range records {
			if !yield(recordFromBatch(b.Topic, b.Partition, b.batch, &records[i], b.batch.Labels(i))) {
				return
			}
		}
	}
}

// BatchOutcome describes the outcome of a batch, or of an attempt to send it.
type BatchOutcome struct {
	// Topic and Partition identify the batch's partition, and Records is the number of its records.
	Topic     string
	Partition int32
	Records   int
	// Offset is the offset of the first record, or -1 if it is unknown.
	Offset int64
	// Attempts is the number of requests that contained the batch.
	Attempts int
	// Age is the time since the batch's first record.
	Age time.Duration
	// Err is nil for an acknowledged batch.
	Err error

	// Broker is the id of the broker that the batch was last sent to, or -1 if it was never sent.
	Broker int32
	// Compression is the codec of the batch. It is CompressionNone if compression would not have made the batch
	// smaller.
	Compression Compression
	// RecordsBytes is the uncompressed size of the records. WireBytes is the size of the batch with its header, as it
	// was last sent or is ready to be sent.
	RecordsBytes, WireBytes int
}

// RequestOutcome describes the outcome of a Produce request.
type RequestOutcome struct {
	// Broker is the id of the broker, and Batches the number of batches in the request. Bytes is the sum of their sizes
	// when they were added to the request.
	Broker  int32
	Batches int
	Bytes   int
	// Latency is the time from passing the request to the connection until the response. It is 0 if no response arrived or
	// none was requested (acks=0).
	Latency time.Duration
	// Throttle is how long the broker throttled the producer, or 0.
	Throttle time.Duration
	// Err is nil if the request got a response, even if the response has errors for single batches. Otherwise it is the
	// reason why no response will arrive.
	Err error
}

// Watch attaches a trace to a running producer, in addition to Config.Trace, until stop is called. Calls that have
// begun may still finish after stop has returned. Without a trace, this feature costs nothing.
func (p *Producer) Watch(t *Trace) (stop func()) { return p.traces.attach(t) }

// traceSet has the traces that are attached to a producer.
type traceSet struct {
	attachMu sync.Mutex
	attached atomic.Pointer[[]*Trace] // replaced as a whole, so that the send loop can read it without a lock
}

// all returns the attached traces. The slice must not be modified.
func (t *traceSet) all() []*Trace {
	if list := t.attached.Load(); list != nil {
		return *list
	}
	return nil
}

func (t *traceSet) attach(trace *Trace) (detach func()) {
	if trace == nil {
		return func() {}
	}
	own := new(*trace) // a copy, so that a trace that was attached twice can be detached once
	t.replace(func(list []*Trace) []*Trace { return append(list, own) })
	return func() {
		t.replace(func(list []*Trace) []*Trace {
			return slices.DeleteFunc(list, func(other *Trace) bool { return other == own })
		})
	}
}

func (t *traceSet) replace(change func([]*Trace) []*Trace) {
	t.attachMu.Lock()
	defer t.attachMu.Unlock()
	t.attached.Store(new(change(slices.Clone(t.all()))))
}

// emitTrace calls one function of each trace that has it. hookOf returns this function of a trace, name is used in error
// messages, and makeArg creates the argument, only if a trace has the function. It must be called on the send loop.
func emitTrace[T any](p *Producer, name string, hookOf func(*Trace) func(T), makeArg func() T) {
	list := p.traces.all()
	if len(list) == 0 {
		p.traceRunner.Stop()
		return
	}
	emitTraceWithRunner(p, p.traceRunner.Run, name, list, hookOf, makeArg)
}

// emitTraceWithRunner is like emitTrace, but for any goroutine. run calls the traces' functions: it is goexit.Run or Coroutine.Run.
func emitTraceWithRunner[T any](p *Producer, run func(func()), name string, list []*Trace, hookOf func(*Trace) func(T), makeArg func() T) {
	if !slices.ContainsFunc(list, func(t *Trace) bool { return hookOf(t) != nil }) {
		return
	}
	told, next := makeArg(), 0
	tellRest := func() {
		for next < len(list) {
			f := hookOf(list[next])
			next++
			if f != nil {
				callTraceHook(p, name, f, told)
			}
		}
	}
	for next < len(list) { // usually once; again after a function has ended its goroutine
		run(tellRest)
	}
}

// callTraceHook calls f and recovers from a panic, like callWithRecover, but does not allocate a closure.
func callTraceHook[T any](p *Producer, name string, f func(T), arg T) {
	defer func() {
		if v := recover(); v != nil {
			p.reportPanic(fmt.Sprintf("Trace.%s: %v", name, v), debug.Stack())
		}
	}()
	f(arg)
}

// senderHooks returns the functions that the sender calls for events.
func (p *Producer) senderHooks() sender.Hooks {
	return sender.Hooks{
		BatchSent: p.onBatchSend, BatchDone: p.onBatchDone, Retried: p.onBatchRetried, RequestDone: p.onRequestDone,
		Connected: p.onBrokerConnected, Disconnected: p.onBrokerDisconnected, Stopped: p.traceRunner.Stop,
		IsFinal: func(f *recordbatch.Failure) bool { return p.journal == nil || p.journal.forwarder.IsFinalFailure(f) },
	}
}

func (p *Producer) onBatchSend(
	part *accumulator.Partition, b *core.Batch, why recordbatch.SendReason, inFlight int, boarded time.Duration,
) {
	emitTrace(p, "BatchLeaves", func(t *Trace) func(BatchLeave) { return t.BatchLeaves }, func() BatchLeave {
		return BatchLeave{
			Topic: part.Topic.Name, Partition: part.Number, Records: b.Count(), Bytes: b.Bytes(),
			Reason: why.String(), Boarded: boarded, InFlight: inFlight, batch: b.Batch,
		}
	})
}

func (p *Producer) onBatchDone(part *accumulator.Partition, b *core.Batch, o recordbatch.Outcome, age time.Duration) {
	emitTrace(p, "BatchDone", func(t *Trace) func(BatchOutcome) { return t.BatchDone }, func() BatchOutcome {
		out := newBatchOutcome(part, b, age)
		out.Offset = o.Offset
		if o.Failure != nil {
			out.Err = o.Failure.Err
		}
		return out
	})
}

func (p *Producer) onBatchRetried(part *accumulator.Partition, b *core.Batch, err error, age time.Duration) {
	emitTrace(p, "BatchRetried", func(t *Trace) func(BatchOutcome) { return t.BatchRetried }, func() BatchOutcome {
		out := newBatchOutcome(part, b, age)
		out.Err = err
		return out
	})
}

// newBatchOutcome returns the common fields of the outcomes for BatchDone and BatchRetried.
func newBatchOutcome(part *accumulator.Partition, b *core.Batch, age time.Duration) BatchOutcome {
	out := BatchOutcome{
		Topic: part.Topic.Name, Partition: part.Number, Records: b.Count(), Offset: -1, Attempts: b.Attempts, Age: age,
		Broker: -1, Compression: Compression(b.Codec()), RecordsBytes: b.RecordsBytes(), WireBytes: b.Bytes(),
	}
	if out.Attempts > 0 {
		out.Broker = b.Broker
	}
	return out
}

func (p *Producer) onRequestDone(r *core.Request, throttle time.Duration, err error) {
	emitTrace(p, "RequestDone", func(t *Trace) func(RequestOutcome) { return t.RequestDone }, func() RequestOutcome {
		return RequestOutcome{
			Broker: r.Node.ID, Batches: len(r.Batches), Bytes: r.Bytes,
			Latency: r.Latency(), Throttle: throttle, Err: err,
		}
	})
}

// connectionEvent has the arguments of BrokerConnected and BrokerDisconnected.
type connectionEvent struct {
	broker  int32
	address string
	err     error
}

func (p *Producer) onBrokerConnected(id int32, address string) {
	emitTrace(p, "BrokerConnected", func(t *Trace) func(connectionEvent) {
		if t.BrokerConnected == nil {
			return nil
		}
		return func(c connectionEvent) { t.BrokerConnected(c.broker, c.address) }
	}, func() connectionEvent { return connectionEvent{broker: id, address: address} })
}

func (p *Producer) onBrokerDisconnected(id int32, address string, err error) {
	emitTrace(p, "BrokerDisconnected", func(t *Trace) func(connectionEvent) {
		if t.BrokerDisconnected == nil {
			return nil
		}
		return func(c connectionEvent) { t.BrokerDisconnected(c.broker, c.address, c.err) }
	}, func() connectionEvent { return connectionEvent{id, address, err} })
}

// onMetadataUpdated calls Trace.MetadataUpdated. It runs on the metadata manager's goroutine.
func (p *Producer) onMetadataUpdated(changed []string) {
	emitTraceWithRunner(p, goexit.Run, "MetadataUpdated", p.traces.all(), func(t *Trace) func([]string) { return t.MetadataUpdated }, func() []string { return changed })
}

// onDataLost reports acknowledged records that are no longer in their partition.
func (p *Producer) onDataLost(topic string, partition int32, loss idempotence.LostRange) {
	p.log.ErrorContext(ratelog.Unlimited(),
		"the partition lost acknowledged records, through an unclean leader election, a restored disk or the deletion of its topic; send them again if you still have them",
		"topic", topic, "partition", partition, "from_offset", loss.From, "to_offset", loss.To)
	emitTrace(p, "DataLost", func(t *Trace) func(DataLoss) { return t.DataLost }, func() DataLoss {
		return DataLoss{Topic: topic, Partition: partition, FromOffset: loss.From, ToOffset: loss.To}
	})
}
