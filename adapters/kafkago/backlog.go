package omnikafkago

import (
	"context"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus"
)

// backlog has the messages that wait until the producer has the metadata of their topic. So no call waits for that
// itself.
type backlog struct {
	waiting []waiting
	bytes   int64
	changed chan struct{} // closed when messages leave; nil unless Writer.drain runs
}

type waiting struct {
	record omnibus.Record
	bytes  int64
	since  time.Time
}

// postpone adds a record to the backlog of its topic, and reports false if the topic has been reached. It waits while
// the backlog is full.
func (w *Writer) postpone(ctx context.Context, t *topic, r omnibus.Record, bytes int64) (bool, error) {
	for {
		t.mu.Lock()
		if t.reached.Load() {
			t.mu.Unlock()
			return false, nil
		}
		if t.mu.changed == nil {
			t.mu.changed = make(chan struct{})
			w.calls.Go(func() { w.drain(t) })
		}
		if t.mu.bytes < bufferBytes {
			t.mu.waiting, t.mu.bytes = append(t.mu.waiting, waiting{detached(r), bytes, time.Now()}), t.mu.bytes+bytes
			t.mu.Unlock()
			return true, nil
		}
		changed := t.mu.changed
		t.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			return false, ctx.Err()
		}
	}
}

// detached returns a record with copies of its bytes, because the producer would have copied them before the call returns.
func detached(r omnibus.Record) omnibus.Record {
	r.Key, r.Value = slices.Clone(r.Key), slices.Clone(r.Value)
	for i := range r.Headers {
		r.Headers[i].Value = slices.Clone(r.Headers[i].Value)
	}
	return r
}

// drain passes the backlog to the producer, or fails it, until it is empty.
func (w *Writer) drain(t *topic) {
	began := time.Now()
	for err := w.reach(t); ; {
		var taken []waiting
		if err == nil {
			taken, err = w.release(t.take(func(*waiting) bool { return true }))
		} else {
			taken = t.take(w.firstBatches(began.Add(time.Since(began) / 4)))
		}
		failed := make([]*message, len(taken))
		for i := range taken {
			failed[i] = taken[i].record.Opaque.(*message)
		}
		w.reject(failed, err)
		if t.endDrain(err == nil) {
			return
		}
		if err != nil {
			began = time.Now()
			err = w.reach(t)
		}
	}
}

// release passes messages to the producer. If it cannot find a partition, release returns the rest.
func (w *Writer) release(all []waiting) (rest []waiting, err error) {
	hurry := false
	for i := range all {
		m := all[i].record.Opaque.(*message)
		hurry = hurry || m.call != nil || time.Since(all[i].since) >= w.engine.limits.batchTimeout
		if err = w.submit(context.Background(), all[i].record); rejectedAt(err, "partitioner") {
			rest = all[i:]
			break
		} else if err != nil {
			w.reject([]*message{m}, err)
			err = nil
		}
	}
	if hurry {
		w.engine.producer.Flush(w.ended)
	}
	return rest, err
}

// firstBatches selects what kafka-go would have failed: one batch of each partition, and no message that came after until.
func (w *Writer) firstBatches(until time.Time) func(*waiting) bool {
	counts := map[omnibus.Partition]int{}
	return func(m *waiting) bool {
		counts[m.record.Partition]++
		return counts[m.record.Partition] <= w.engine.limits.batchSize && !m.since.After(until)
	}
}

// take removes the selected messages from the backlog.
func (t *topic) take(selects func(*waiting) bool) (taken []waiting) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.waiting = slices.DeleteFunc(t.mu.waiting, func(m waiting) bool {
		selected := selects(&m)
		if selected {
			taken, t.mu.bytes = append(taken, m), t.mu.bytes-m.bytes
		}
		return selected
	})
	close(t.mu.changed)
	t.mu.changed = make(chan struct{})
	return taken
}

// endDrain reports whether the backlog is empty. Later messages then go directly to the producer if reached is set.
func (t *topic) endDrain(reached bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.mu.waiting) > 0 {
		return false
	}
	t.mu.backlog = backlog{}
	t.reached.Store(reached)
	return true
}
