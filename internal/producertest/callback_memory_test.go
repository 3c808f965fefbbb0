package producertest

import (
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim"
)

// TestCallbacksOfFailedRecordsMayEnqueueElsewhere tests a dead-letter topic: the callbacks of records that one topic
// refuses enqueue them to another, while callers keep the buffer full. Refused records hold their memory until their
// callbacks have run, so callbacks that wait for memory must not wait for each other.
func TestCallbacksOfFailedRecordsMayEnqueueElsewhere(t *testing.T) {
	const partitions, callers, each = 8, 8, 400
	inBubble(t, partitions, omnibus.Config{BufferBytes: 512 << 10, BatchBytesMax: 64 << 10}, func(r *rig) {
		r.cluster.AddTopic("letters", partitions, sim.TopicOptions{})
		denied := refuse(kerr.TopicAuthorizationFailed.Code)
		denied.Refusal.Only = func(topic string, _ int32) bool { return topic == "t" }
		denied.Delay = time.Millisecond // so that the buffer fills
		r.cluster.SetScript(sim.ScriptAll(sim.Produce, denied))
		var open sync.WaitGroup
		bury := func(_ omnibus.Ack, err error) {
			defer open.Done()
			failure, ok := errors.AsType[*omnibus.RecordError](err)
			if !ok {
				r.Errorf("the outcome of a refused record: %v", err)
				return
			}
			letter, ok := failure.Record()
			letter.Topic = "letters"
			if _, err := r.producer.Enqueue(r.Context(), letter); !ok || err != nil {
				r.Errorf("dead letter: readable %v, %v", ok, err)
			}
		}
		for range callers {
			open.Go(func() {
				for n := range int32(each) {
					open.Add(1)
					refused := omnibus.Record{Topic: "t", Partition: omnibus.At(n % partitions), Value: make([]byte, 4<<10)}
					if err := r.producer.EnqueueFunc(r.Context(), refused, bury); err != nil {
						r.Error(err)
						open.Done()
					}
				}
			})
		}
		open.Wait()
		r.producer.Flush(r.Context()) // the counts below show failures
		r.settles(callers*each, callers*each, 0)
		if r.producer.Stats().Blocks == 0 {
			r.Error("nobody waited for memory")
		}
	})
}

// TestCallbacksMayCallTheProducerWithLittleMemory makes the callbacks of 64 partitions call all blocking methods concurrently.
func TestCallbacksMayCallTheProducerWithLittleMemory(t *testing.T) {
	const partitions, generations = 64, 10
	inBubble(t, partitions, omnibus.Config{BufferBytes: 256 << 10}, func(r *rig) {
		p, ctx := r.producer, r.Context()
		check := func(what string, err error) {
			if err != nil {
				r.Errorf("%s: %v", what, err)
			}
		}
		var open sync.WaitGroup
		var enqueue func(partition, generation int32)
		enqueue = func(partition, generation int32) {
			open.Add(1)
			err := p.EnqueueFunc(ctx, tagged(partition, 0), func(_ omnibus.Ack, err error) {
				defer open.Done()
				check("outcome", err)
				own, next := tagged(partition, 0), tagged((partition+1)%partitions, 0)
				switch (partition + generation) % 4 {
				case 0:
					check("Flush", p.Flush(ctx))
				case 1:
					_, err := p.Send(ctx, own)
					check("Send", err)
				case 2:
					next.Value = make([]byte, 8<<10)
					d, err := p.Enqueue(ctx, next)
					if err == nil {
						_, err = d.Wait(ctx)
					}
					check("Enqueue and Wait", err)
				case 3:
					for _, result := range p.SendAll(ctx, []omnibus.Record{own, next}) {
						check("SendAll", result.Err)
					}
					_, err := p.PartitionsFor(ctx, "t")
					check("PartitionsFor", err)
				}
				if generation+1 < generations {
					enqueue(partition, generation+1)
				}
			})
			if check("EnqueueFunc", err); err != nil {
				open.Done()
			}
		}
		for partition := range int32(partitions) {
			enqueue(partition, 0)
		}
		open.Wait()
	})
}

func TestCallback_AnErrorNeverReturnsALaterRecordOfItsBatch(t *testing.T) {
	inBubble(t, 1, omnibus.Config{Linger: time.Second}, func(r *rig) {
		r.cluster.SetScript(sim.ScriptAll(sim.Produce, refuse(kerr.TopicAuthorizationFailed.Code)))
		var earlier []*omnibus.RecordError
		values := []string{"a", "b", "c"}
		for _, value := range values {
			err := r.producer.EnqueueFunc(r.Context(), record(value), func(_ omnibus.Ack, err error) {
				failure, _ := errors.AsType[*omnibus.RecordError](err)
				if own, ok := failure.Record(); !ok || string(own.Value) != value {
					r.Errorf("the callback of %q reads %q, %v", value, own.Value, ok)
				}
				for _, kept := range earlier {
					if other, ok := kept.Record(); ok {
						r.Errorf("an earlier error returns %q", other.Value)
					}
				}
				earlier = append(earlier, failure)
			})
			if err != nil {
				r.Fatal(err)
			}
		}
		if r.flush(); len(earlier) != len(values) {
			r.Errorf("%d callbacks ran", len(earlier))
		}
	})
}
