package omnibus

import (
	"fmt"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/feed"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/recovery"
	"github.com/omnibus-kafka/omnibus/internal/sender"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

// Watch attaches a trace to a running producer, in addition to Config.Trace, until stop is called. Calls that have
// begun may still finish after stop has returned. Without a trace, this feature costs nothing.
func (p *Producer) Watch(t *Trace) (stop func()) { return p.traces.attach(t) }

// traces are the traces that are attached to a producer.
type traces struct {
	attaching sync.Mutex
	attached  atomic.Pointer[[]*Trace] // replaced as a whole, so that the send loop can read it without a lock
}

// all returns the attached traces. The slice must not be modified.
func (t *traces) all() []*Trace {
	if list := t.attached.Load(); list != nil {
		return *list
	}
	return nil
}

func (t *traces) attach(trace *Trace) (detach func()) {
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

func (t *traces) replace(change func([]*Trace) []*Trace) {
	t.attaching.Lock()
	defer t.attaching.Unlock()
	t.attached.Store(new(change(slices.Clone(t.all()))))
}

// tell calls one function of each trace that has it. of returns this function of a trace, name is used in error
// messages, and about creates the argument, only if a trace has the function. tell must be called on the send loop.
func tell[T any](p *Producer, name string, of func(*Trace) func(T), about func() T) {
	list := p.traces.all()
	if len(list) == 0 {
		p.tracing.clear()
		return
	}
	tellBy(p, p.tracing.run, name, list, of, about)
}

// tellBy is like tell, but for any goroutine. by runs the calls to the traces' functions: it is aside or coroutine.run.
func tellBy[T any](p *Producer, by func(func()), name string, list []*Trace, of func(*Trace) func(T), about func() T) {
	if !slices.ContainsFunc(list, func(t *Trace) bool { return of(t) != nil }) {
		return
	}
	told, next := about(), 0
	tellRest := func() {
		for next < len(list) {
			f := of(list[next])
			next++
			if f != nil {
				tellOne(p, name, f, told)
			}
		}
	}
	for next < len(list) { // usually once; again after a function has ended its goroutine
		by(tellRest)
	}
}

// tellOne calls f and recovers from a panic, like guard, but does not allocate a closure.
func tellOne[T any](p *Producer, name string, f func(T), told T) {
	defer func() {
		if v := recover(); v != nil {
			p.panicked(fmt.Sprintf("Trace.%s: %v", name, v), debug.Stack())
		}
	}()
	f(told)
}

// watch returns the functions that the sender calls for events.
func (p *Producer) watch() sender.Watch {
	return sender.Watch{
		Leaves: p.batchLeaves, Done: p.batchDone, Retried: p.batchRetried, Answered: p.requestDone,
		Connected: p.brokerConnected, Disconnected: p.brokerDisconnected,
		Final: func(f *recordbatch.Failure) bool { return p.journal == nil || feed.Final(f) },
	}
}

func (p *Producer) batchLeaves(
	part *accumulator.Partition, b *core.Batch, why recordbatch.Reason, inFlight int, boarded time.Duration,
) {
	tell(p, "BatchLeaves", func(t *Trace) func(BatchLeave) { return t.BatchLeaves }, func() BatchLeave {
		return BatchLeave{
			Topic: part.Topic.Name, Partition: part.Number, Records: b.Count(), Bytes: b.Bytes(),
			Reason: why.String(), Boarded: boarded, InFlight: inFlight, batch: b.Batch,
		}
	})
}

func (p *Producer) batchDone(part *accumulator.Partition, b *core.Batch, o recordbatch.Outcome, age time.Duration) {
	tell(p, "BatchDone", func(t *Trace) func(BatchOutcome) { return t.BatchDone }, func() BatchOutcome {
		out := outcomeOf(part, b, age)
		out.Offset = o.Offset
		if o.Failure != nil {
			out.Err = o.Failure.Err
		}
		return out
	})
}

func (p *Producer) batchRetried(part *accumulator.Partition, b *core.Batch, err error, age time.Duration) {
	tell(p, "BatchRetried", func(t *Trace) func(BatchOutcome) { return t.BatchRetried }, func() BatchOutcome {
		out := outcomeOf(part, b, age)
		out.Err = err
		return out
	})
}

// outcomeOf returns the common fields of the outcomes for BatchDone and BatchRetried.
func outcomeOf(part *accumulator.Partition, b *core.Batch, age time.Duration) BatchOutcome {
	out := BatchOutcome{
		Topic: part.Topic.Name, Partition: part.Number, Records: b.Count(), Offset: -1, Attempts: b.Attempts, Age: age,
		Broker: -1, Compression: Compression(b.Codec()), RecordsBytes: b.RecordsBytes(), WireBytes: b.Bytes(),
	}
	if out.Attempts > 0 {
		out.Broker = b.Broker
	}
	return out
}

func (p *Producer) requestDone(r *core.Request, throttle time.Duration, err error) {
	tell(p, "RequestDone", func(t *Trace) func(RequestOutcome) { return t.RequestDone }, func() RequestOutcome {
		return RequestOutcome{
			Broker: r.Node.ID, Batches: len(r.Batches), Bytes: r.Bytes,
			Latency: r.Latency(), Throttle: throttle, Err: err,
		}
	})
}

// connection has the arguments of BrokerConnected and BrokerDisconnected.
type connection struct {
	broker  int32
	address string
	err     error
}

func (p *Producer) brokerConnected(id int32, address string) {
	tell(p, "BrokerConnected", func(t *Trace) func(connection) {
		if t.BrokerConnected == nil {
			return nil
		}
		return func(c connection) { t.BrokerConnected(c.broker, c.address) }
	}, func() connection { return connection{broker: id, address: address} })
}

func (p *Producer) brokerDisconnected(id int32, address string, err error) {
	tell(p, "BrokerDisconnected", func(t *Trace) func(connection) {
		if t.BrokerDisconnected == nil {
			return nil
		}
		return func(c connection) { t.BrokerDisconnected(c.broker, c.address, c.err) }
	}, func() connection { return connection{id, address, err} })
}

// metadataUpdated calls Trace.MetadataUpdated. It runs on the metadata manager's goroutine.
func (p *Producer) metadataUpdated(changed []string) {
	tellBy(p, aside, "MetadataUpdated", p.traces.all(), func(t *Trace) func([]string) { return t.MetadataUpdated }, func() []string { return changed })
}

// dataLost reports acknowledged records that are no longer in their partition.
func (p *Producer) dataLost(topic string, partition int32, loss recovery.Loss) {
	p.log.Error("the partition has lost records that it had acknowledged: an unclean leader election or a restored disk; send them again if you still have them",
		"topic", topic, "partition", partition, "from_offset", loss.From, "to_offset", loss.To)
	tell(p, "DataLost", func(t *Trace) func(DataLoss) { return t.DataLost }, func() DataLoss {
		return DataLoss{Topic: topic, Partition: partition, FromOffset: loss.From, ToOffset: loss.To}
	})
}
