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
	waiting []backlogEntry
	bytes   int64
	changed chan struct{} // closed when messages leave; nil unless Writer.drainBacklog runs
}

type backlogEntry struct {
	record omnibus.Record
	bytes  int64
	since  time.Time
}

// addToBacklog adds a record to the backlog of its topic, and reports false if the topic has been reached. It waits while
// the backlog is full.
func (w *Writer) addToBacklog(ctx context.Context, t *topicState, r omnibus.Record, bytes int64) (bool, error) {
	for {
		t.mu.Lock()
		if t.ready.Load() {
			t.mu.Unlock()
			return false, nil
		}
		if t.mu.changed == nil {
			t.mu.changed = make(chan struct{})
			w.calls.Go(func() { w.drainBacklog(t) })
		}
		if t.mu.bytes < bufferBytes {
			t.mu.waiting, t.mu.bytes = append(t.mu.waiting, backlogEntry{cloneRecord(r), bytes, time.Now()}), t.mu.bytes+bytes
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

// cloneRecord returns a record with copies of its bytes, because the producer would have copied them before the call returns.
func cloneRecord(r omnibus.Record) omnibus.Record {
	r.Key, r.Value = slices.Clone(r.Key), slices.Clone(r.Value)
	for i := range r.Headers {
		r.Headers[i].Value = slices.Clone(r.Headers[i].Value)
	}
	return r
}

// drainBacklog passes the backlog to the producer, or fails it, until it is empty.
func (w *Writer) drainBacklog(t *topicState) {
	began := time.Now()
	for err := w.awaitMetadata(t); ; {
		var taken []backlogEntry
		if err == nil {
			taken, err = w.submitBacklog(t.takeBacklog(func(*backlogEntry) bool { return true }))
		} else {
			taken = t.takeBacklog(w.selectFirstBatches(began.Add(time.Since(began) / 4)))
		}
		failed := make([]*messageState, len(taken))
		for i := range taken {
			failed[i] = taken[i].record.Opaque.(*messageState)
		}
		w.reject(failed, err)
		if t.finishDrainIfEmpty(err == nil) {
			return
		}
		if err != nil {
			began = time.Now()
			err = w.awaitMetadata(t)
		}
	}
}

// submitBacklog passes messages to the producer. If it cannot find a partition, it returns the rest.
func (w *Writer) submitBacklog(all []backlogEntry) (rest []backlogEntry, err error) {
	hurry := false
	for i := range all {
		m := all[i].record.Opaque.(*messageState)
		hurry = hurry || m.call != nil || time.Since(all[i].since) >= w.engine.limits.batchTimeout
		if err = w.submit(context.Background(), all[i].record); isRecordErrorAt(err, omnibus.WherePartitioner) {
			rest = all[i:]
			break
		} else if err != nil {
			w.reject([]*messageState{m}, err)
			err = nil
		}
	}
	if hurry {
		w.engine.producer.Flush(w.canceledCtx)
	}
	return rest, err
}

// selectFirstBatches selects what kafka-go would have failed: one batch of each partition, and no message that came after until.
func (w *Writer) selectFirstBatches(until time.Time) func(*backlogEntry) bool {
	counts := map[omnibus.Partition]int{}
	return func(m *backlogEntry) bool {
		counts[m.record.Partition]++
		return counts[m.record.Partition] <= w.engine.limits.batchSize && !m.since.After(until)
	}
}

// takeBacklog removes the selected messages from the backlog.
func (t *topicState) takeBacklog(selects func(*backlogEntry) bool) (taken []backlogEntry) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.waiting = slices.DeleteFunc(t.mu.waiting, func(m backlogEntry) bool {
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

// finishDrainIfEmpty reports whether the backlog is empty. Later messages then go directly to the producer if reached is set.
func (t *topicState) finishDrainIfEmpty(reached bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.mu.waiting) > 0 {
		return false
	}
	t.mu.backlog = backlog{}
	t.ready.Store(reached)
	return true
}
