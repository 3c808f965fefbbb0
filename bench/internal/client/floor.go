package client

import (
	"context"
	"errors"

	"github.com/omnibus-kafka/omnibus/bench/internal/floor"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
)

// FloorName is the name of the client that does the least that is needed.
const FloorName = "floor"

func floorFactory() Factory {
	return Factory{Name: FloorName, Version: "-", Open: openFloor, Declines: func(w workload.Workload) string {
		hasFeatures := w.Codec != "none" || w.TLS || w.Defaults || w.Closures
		waits := w.Drive != workload.Throughput && !w.Steady
		if hasFeatures || waits || !w.UsesIdealBroker() {
			return "the floor has no codecs, no TLS, no defaults, one callback, one broker near by and nobody who waits"
		}
		return ""
	}}
}

type floorClient struct {
	Target
	producer *floor.Producer
	outcomes *Outcomes
}

func openFloor(t Target) (Client, error) {
	c := &floorClient{Target: t, outcomes: NewOutcomes()}
	var err error
	c.producer, err = floor.Open(floor.Config{
		Broker: t.Brokers[0], Topics: t.Topics, Linger: t.Load.Linger, Steady: t.Load.Steady,
		BatchBytesMax: BatchBytes, RequestBytesMax: BatchBytes, BufferBytes: t.Load.BufferBytes, InFlight: InFlight,
		Callback: c.outcomes.Count, Broken: c.outcomes.Abort,
	})
	return c, err
}

func (c *floorClient) Produce(from, to int) error {
	for i := from; i < to; i++ {
		if err := c.producer.Enqueue(c.TopicIndex(i), c.Data.Key(i), c.Data.Value(i)); err != nil {
			return err
		}
	}
	return nil
}

func (c *floorClient) Send(context.Context, int) error { return errors.ErrUnsupported }

// Offer counts the outcome without its index, so no latency is measured.
func (c *floorClient) Offer(i int) error {
	return c.producer.EnqueueSteady(c.TopicIndex(i), c.Data.Key(i), c.Data.Value(i))
}

func (c *floorClient) Flush(context.Context) error {
	c.producer.Flush()
	return nil
}

func (c *floorClient) Outcomes() *Outcomes { return c.outcomes }

func (c *floorClient) Close() { c.producer.Close() }
