package drive

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/bench/internal/client"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
)

// InProcess returns a Contender for a client that runs in this process. The process should do nothing else.
func InProcess(m client.Factory) Contender {
	return Contender{Factory: m, Start: func(_ context.Context, t client.Target) (Driver, error) {
		c, err := m.Open(t)
		if err != nil {
			return nil, err
		}
		return &inProcessDriver{client: c, load: t.Load}, nil
	}}
}

type inProcessDriver struct {
	client client.Client
	load   workload.Workload
	next   int // index of the next record
}

func (d *inProcessDriver) Close() error {
	d.client.Close()
	return nil
}

// A warm-up consists of at least warmUpRounds rounds. Each has twice as many records as the previous one.
const (
	warmUpFirst  = 500
	warmUpRounds = 3
	// Differences between rounds below 1/warmUpBlur of a round's time are noise.
	warmUpBlur = 32
	// A steady load has a single round, of this part of the span.
	steadyWarmUpDivisor = 5
)

// WarmUp derives the client's rate from the difference between two rounds: the additional records divided by the
// additional time. So constant delays cancel out, above all the linger before the last outcomes, which is a second by
// default in some clients. The first round also connects, and is not compared.
func (d *inProcessDriver) WarmUp(ctx context.Context, span time.Duration) (rate float64, err error) {
	if d.load.Steady {
		_, err := d.timeWarmUpRound(ctx, max(int(float64(d.load.Rate)*span.Seconds()/steadyWarmUpDivisor), 1))
		return float64(d.load.Rate), err
	}
	records := max(warmUpFirst, d.load.Goroutines)
	last, err := d.timeWarmUpRound(ctx, records)
	if err != nil {
		return 0, err
	}
	for connected, round := time.Now(), 2; ; round++ {
		records *= 2
		took, err := d.timeWarmUpRound(ctx, records)
		if err != nil {
			return 0, err
		}
		if round >= warmUpRounds && (took > span/2 || time.Since(connected) > 4*span) {
			return float64(records) / 2 / max(took-last, took/warmUpBlur, time.Microsecond).Seconds(), nil
		}
		last = took
	}
}

// timeWarmUpRound returns the duration of a round of the warm-up.
func (d *inProcessDriver) timeWarmUpRound(ctx context.Context, records int) (time.Duration, error) {
	start := time.Now()
	if err := d.send(ctx, records, nil); err != nil {
		return 0, fmt.Errorf("warm-up: %w", err)
	}
	return time.Since(start), nil
}

func (d *inProcessDriver) Drive(ctx context.Context, records int) (Measurements, error) {
	var times []time.Duration
	if d.load.Drive != workload.Throughput {
		times = make([]time.Duration, records)
	}
	runtime.GC() // so that garbage from before does not count
	before, err := currentUsage()
	if err != nil {
		return Measurements{}, err
	}
	if err := d.send(ctx, records, times); err != nil {
		return Measurements{}, err
	}
	after, err := currentUsage()
	if err != nil {
		return Measurements{}, err
	}
	return Measurements{
		Elapsed: after.at.Sub(before.at), User: after.user - before.user, System: after.system - before.system,
		Mallocs: int64(after.mallocs - before.mallocs), HeapBytes: int64(after.heapBytes - before.heapBytes),
		PeakRSSBytes: PeakRSS("self"), Latency: latencyOf(times),
	}, nil
}

// send sends the next records in the way of the load and waits for all outcomes. If times is not nil, it gets the latency
// of each record.
func (d *inProcessDriver) send(ctx context.Context, records int, times []time.Duration) error {
	from := d.next
	d.next += records
	switch d.load.Drive {
	case workload.Synchronous:
		return d.runParallel(records, func(first, last int) error { return d.sendSynchronously(ctx, from, first, last, times) })
	case workload.Paced:
		return d.sendPaced(ctx, from, records, times)
	}
	d.client.Outcomes().Expect(records, nil)
	if d.load.Transaction > 0 {
		return d.sendInTransactions(ctx, from, d.next)
	}
	produce := d.client.Produce
	if d.load.Closures {
		produce = d.offerEach
	}
	err := d.runParallel(records, func(first, last int) error { return produce(from+first, from+last) })
	if err != nil {
		return err
	}
	return d.awaitOutcomes(ctx)
}

// offerEach is Client.Produce with a callback for each record.
func (d *inProcessDriver) offerEach(from, to int) error {
	for i := from; i < to; i++ {
		if err := d.client.Offer(i); err != nil {
			return err
		}
	}
	return nil
}

// sendInTransactions sends the records in consecutive transactions.
func (d *inProcessDriver) sendInTransactions(ctx context.Context, from, to int) error {
	for ; from < to; from += d.load.Transaction {
		if err := d.client.(client.Transactor).Transact(ctx, from, min(from+d.load.Transaction, to)); err != nil {
			return err
		}
	}
	return d.client.Outcomes().Wait(ctx)
}

// awaitOutcomes waits for the outcomes of all enqueued records.
func (d *inProcessDriver) awaitOutcomes(ctx context.Context) error {
	if err := d.client.Flush(ctx); err != nil {
		return fmt.Errorf("flush: %w", err)
	}
	return d.client.Outcomes().Wait(ctx)
}

// runParallel divides the records into a range for each of the load's goroutines.
func (d *inProcessDriver) runParallel(records int, do func(first, last int) error) error {
	errs := make([]error, d.load.Goroutines)
	var senders sync.WaitGroup
	for g := range errs {
		senders.Go(func() { errs[g] = do(records*g/len(errs), records*(g+1)/len(errs)) })
	}
	senders.Wait()
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// sendSynchronously sends a range of records and waits for each one.
func (d *inProcessDriver) sendSynchronously(ctx context.Context, from, first, last int, times []time.Duration) error {
	for i := first; i < last; i++ {
		began := time.Now()
		if err := d.client.Send(ctx, from+i); err != nil {
			return err
		}
		if times != nil {
			times[i] = time.Since(began)
		}
	}
	return nil
}

// sendPaced enqueues each record at its scheduled moment, or as soon after it as this goroutine runs.
func (d *inProcessDriver) sendPaced(ctx context.Context, from, records int, times []time.Duration) error {
	offsets, began := schedule(d.load, records), time.Now()
	moment := func(i int) time.Time { return began.Add(offsets[i]) }
	d.client.Outcomes().Expect(records, func(i int) {
		if times != nil {
			times[i-from] = time.Since(moment(i - from))
		}
	})
	moments := newPreciseSleeper(ctx)
	defer moments.close()
	for i := range records {
		for early := time.Until(moment(i)); early > 0; early = time.Until(moment(i)) {
			if err := moments.sleep(early); err != nil {
				return err
			}
		}
		if err := d.client.Offer(from + i); err != nil {
			return err
		}
	}
	return d.awaitOutcomes(ctx)
}

// schedule returns the moments of a paced load, from its start. They are the same in every run.
func schedule(w workload.Workload, records int) []time.Duration {
	offsets := make([]time.Duration, records)
	random, gaps := rand.New(rand.NewPCG(1, 2)), 0.0
	for i := range offsets {
		offsets[i] = time.Duration(gaps * float64(time.Second) / float64(w.Rate))
		if w.Steady {
			gaps += random.ExpFloat64()
		} else {
			gaps++
		}
	}
	return offsets
}
