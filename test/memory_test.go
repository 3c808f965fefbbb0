//go:build perf

package test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// The parameters of the outage: records are enqueued while no broker is available.
const (
	outageTopic      = "outage"
	outagePartitions = 16
	outageCallers    = 64
	outageValueBytes = 10 << 10
	outageTime       = 30 * time.Second
	outageMaxBlock   = 2 * time.Second
	outageContext    = 500 * time.Millisecond
)

// outageReport has the observations of the child during the outage.
type outageReport struct {
	PeakBytes       int64 // of the process, according to the system
	Accepted        int
	ByMaxBlock      int // calls that ended because of max.block.ms
	ByContext       int // calls that ended because of their context
	Unexplained     []string
	Tries, TriesIn  int // calls of TryEnqueue, and those that succeeded
	TryP99, TryMax  time.Duration
	BufferUsedBytes int64
}

// drainReport has the observations of the child after a broker is back.
type drainReport struct {
	PeakBytes       int64
	Accepted        []uint64
	Complaints      []string
	BufferUsedBytes int64
	CloseError      string
}

// TestPerfMemoryStaysBoundedWhileAllBrokersAreGone checks the limit of buffer.memory for the whole process.
func TestPerfMemoryStaysBoundedWhileAllBrokersAreGone(t *testing.T) {
	cluster := kafkatest.Start(t, kafkatest.Nodes(3), kafkatest.Topic(outageTopic, outagePartitions))
	child := startChild(t, "outage", cluster.Brokers())
	var baseline int64
	child.do("warm up", &baseline)
	cluster.StopBroker(0, 1, 2) // all at once: a broker that leads no partition has no share of the buffer
	var during outageReport
	child.do("enqueue", &during)
	t.Logf("peak before the outage %.1f MiB, during %.1f MiB; %d records accepted, %d calls ended by max.block.ms, %d by context; %d calls of TryEnqueue, %d accepted, p99 %v, max %v",
		mib(baseline), mib(during.PeakBytes), during.Accepted, during.ByMaxBlock, during.ByContext, during.Tries, during.TriesIn, during.TryP99, during.TryMax)
	if most := int64(64 << 20); during.PeakBytes > most && !underRace() {
		t.Errorf("the process took %.1f MiB at its peak; want at most 64", mib(during.PeakBytes))
	}
	// The shares for partitions without a leader and for callbacks, a fifth of one half each, stay empty.
	if least := (16 << 20) * 7 / 10 / outageValueBytes; during.Accepted < least {
		t.Errorf("only %d records of 10 KiB were accepted into 16 MiB; want %d or more", during.Accepted, least)
	}
	if during.ByMaxBlock == 0 || during.ByContext == 0 {
		t.Errorf("%d calls ended by max.block.ms and %d by context; want some of both", during.ByMaxBlock, during.ByContext)
	}
	for _, what := range during.Unexplained {
		t.Error(what)
	}
	testutil.Goal(t, during.TryP99 <= time.Millisecond, "TryEnqueue has a p99 of %v in %d calls, want at most 1 ms", during.TryP99, during.Tries)
	for node := range int32(3) {
		cluster.StartBroker(node)
	}
	var after drainReport
	child.do("drain", &after)
	if most := int64(64 << 20); after.PeakBytes > most && !underRace() {
		t.Errorf("the process took %.1f MiB at its peak, draining included; want at most 64", mib(after.PeakBytes))
	}
	for _, what := range after.Complaints {
		t.Error(what)
	}
	if after.BufferUsedBytes != 0 || after.CloseError != "" {
		t.Errorf("after the drain %d bytes of the pool are in use, and Close returned %q", after.BufferUsedBytes, after.CloseError)
	}
	expectInLog(t, cluster, outageTopic, after.Accepted)
}

// outage is the child process of TestPerfMemoryStaysBoundedWhileAllBrokersAreGone.
type outage struct {
	producer *omnibus.Producer
	outcomes *outcomes
	full     atomic.Bool // a call failed because the buffer was full

	mu struct {
		sync.Mutex
		accepted []uint64
		report   outageReport
		waits    []func() // waits for the outcomes of deliveries
	}
}

func outageChild(brokers []string) (map[string]func() (any, error), error) {
	p, err := omnibus.Open(context.Background(), omnibus.Config{
		Brokers: brokers, BufferBytes: 16 << 20, MaxBlock: outageMaxBlock, Logger: quiet(),
	})
	if err != nil {
		return nil, err
	}
	o := &outage{producer: p, outcomes: newOutcomes()}
	return map[string]func() (any, error){"warm up": o.warmUp, "enqueue": o.enqueue, "drain": o.drain}, nil
}

// warmUp sends a record to each partition, so that all connections are open and the metadata are known.
func (o *outage) warmUp() (any, error) {
	for partition := range outagePartitions {
		value, record := numbered(outageCallers+2, partition, 8)
		ack, err := o.producer.Send(context.Background(), omnibus.Record{
			Topic: outageTopic, Partition: omnibus.At(int32(partition)), Value: value, Tag: record,
		})
		if err != nil {
			return nil, err
		}
		o.accepted(record)
		o.outcomes.tell(ack.Tag, nil)
	}
	return peakMemory()
}

func (o *outage) accepted(record uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.mu.accepted = append(o.mu.accepted, record)
}

// enqueue runs all callers for the duration of the outage.
func (o *outage) enqueue() (any, error) {
	end := time.Now().Add(outageTime)
	var callers sync.WaitGroup
	for caller := range outageCallers {
		callers.Go(func() { o.call(caller, end) })
	}
	callers.Go(func() { o.try(end) })
	callers.Wait()
	peak, err := peakMemory()
	o.mu.Lock()
	defer o.mu.Unlock()
	o.mu.report.PeakBytes, o.mu.report.Accepted = peak, len(o.mu.accepted)
	o.mu.report.BufferUsedBytes = o.producer.Stats().BufferUsedBytes
	return o.mu.report, err
}

// call is one caller. It enqueues until the end, with a Delivery or a callback. Every other caller has a context with a timeout.
func (o *outage) call(caller int, end time.Time) {
	for n := 1; time.Now().Before(end); {
		value, record := numbered(caller, n, outageValueBytes)
		r := omnibus.Record{Topic: outageTopic, Partition: omnibus.At(int32(caller % outagePartitions)), Value: value, Tag: record}
		ctx, cancel, began := context.Background(), context.CancelFunc(func() {}), time.Now()
		if caller%2 == 1 {
			ctx, cancel = context.WithTimeout(ctx, outageContext)
		}
		var err error
		if caller%4 < 2 {
			err = o.producer.EnqueueFunc(ctx, r, func(a omnibus.Ack, err error) { o.outcomes.tell(record, err) })
		} else {
			var d omnibus.Delivery
			if d, err = o.producer.Enqueue(ctx, r); err == nil {
				o.waitLater(d, record)
			}
		}
		cancel()
		if err == nil {
			o.accepted(record)
			n++
			continue
		}
		o.refused(caller, time.Since(began), err)
	}
}

// waitLater stores a delivery, whose outcome is read at the end.
func (o *outage) waitLater(d omnibus.Delivery, record uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.mu.waits = append(o.mu.waits, func() {
		_, err := d.Wait(context.Background())
		o.outcomes.tell(record, err)
	})
}

// refused checks the error of a failed call: it must name the limit that ended the wait, and must not be late.
func (o *outage) refused(caller int, after time.Duration, err error) {
	o.full.Store(true)
	o.mu.Lock()
	defer o.mu.Unlock()
	bound := outageMaxBlock
	switch {
	case caller%2 == 0 && errors.Is(err, omnibus.ErrBufferFull) && strings.Contains(err.Error(), "max.block.ms"):
		o.mu.report.ByMaxBlock++
	case caller%2 == 1 && errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, omnibus.ErrBufferFull):
		bound = outageContext
		o.mu.report.ByContext++
	default:
		o.complainLocked("a call ended after %v with %v", after, err)
	}
	if after < bound || after > bound+time.Second {
		o.complainLocked("a call that %v bounds ended after %v with %v", bound, after, err)
	}
	if !omnibus.NotWritten(err) {
		o.complainLocked("the error of a refused record proves nothing: %v", err)
	}
}

func (o *outage) complainLocked(format string, arguments ...any) {
	if len(o.mu.report.Unexplained) < 20 {
		o.mu.report.Unexplained = append(o.mu.report.Unexplained, fmt.Sprintf(format, arguments...))
	}
}

// try calls TryEnqueue every 5 ms once the buffer is full, and measures the duration of each call.
func (o *outage) try(end time.Time) {
	var times []time.Duration
	for n := 1; time.Now().Before(end); pause(5 * time.Millisecond) {
		if !o.full.Load() {
			continue
		}
		value, record := numbered(outageCallers, n, outageValueBytes)
		began := time.Now()
		d, err := o.producer.TryEnqueue(context.Background(), omnibus.Record{
			Topic: outageTopic, Partition: omnibus.At(int32(len(times) % outagePartitions)), Value: value, Tag: record,
		})
		times = append(times, time.Since(began))
		switch {
		case err == nil:
			o.accepted(record)
			o.waitLater(d, record)
			n++
		case !errors.Is(err, omnibus.ErrBufferFull):
			o.mu.Lock()
			o.complainLocked("TryEnqueue: %v", err)
			o.mu.Unlock()
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	r := &o.mu.report
	r.Tries, r.TryP99, r.TryMax = len(times), quantile(times, 0.99), quantile(times, 1)
	r.TriesIn = len(o.mu.waits)
}

// drain waits for all outcomes and closes the producer.
func (o *outage) drain() (any, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := o.producer.Flush(ctx); err != nil {
		return nil, err
	}
	for _, wait := range o.mu.waits {
		wait()
	}
	var report drainReport
	report.Accepted = o.mu.accepted
	report.BufferUsedBytes = o.producer.Stats().BufferUsedBytes
	if err := o.producer.Close(); err != nil {
		report.CloseError = err.Error()
	}
	report.Complaints = o.outcomes.complaints(report.Accepted)
	peak, err := peakMemory()
	report.PeakBytes = peak
	return report, err
}
