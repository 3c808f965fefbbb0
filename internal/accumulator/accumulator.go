package accumulator

import (
	"slices"
	"sync"

	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/callbacks"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// Accumulator appends records to batches. A producer has one.
type Accumulator struct {
	Clock *Clock
	Inbox *Inbox
	pool  *bufferpool.Pool
	// reserve is the account for records that callbacks enqueue while the other accounts have no room.
	reserve *bufferpool.Account
	// callbacks limits the number of callbacks that wait to run.
	callbacks *callbacks.Dispatcher
	// spares are released batches, kept for reuse. A sync.Pool would drop them at each garbage collection, and thousands of
	// partitions have one or two batches each.
	spares struct {
		sync.Mutex
		batches []*recordbatch.Batch
		unused  int // number of batches at the front of the slice that were not used since the last Trim
	}
}

// New returns an accumulator that takes memory from the pool. Callbacks of its records run on callbacks.
func New(pool *bufferpool.Pool, callbacks *callbacks.Dispatcher) *Accumulator {
	clock := NewClock()
	return &Accumulator{
		Clock: clock, Inbox: NewInbox(clock), pool: pool, reserve: pool.Account(bufferpool.Callbacks), callbacks: callbacks,
	}
}

// Pool returns the buffer pool.
func (a *Accumulator) Pool() *bufferpool.Pool { return a.pool }

// getFreeBatch returns an empty batch.
func (a *Accumulator) getFreeBatch() *recordbatch.Batch {
	a.spares.Lock()
	defer a.spares.Unlock()
	last := len(a.spares.batches) - 1
	if last < 0 {
		return recordbatch.New()
	}
	b := a.spares.batches[last]
	a.spares.batches, a.spares.unused = a.spares.batches[:last], min(a.spares.unused, last)
	return b
}

func (a *Accumulator) putFreeBatch(b *recordbatch.Batch) {
	a.spares.Lock()
	defer a.spares.Unlock()
	a.spares.batches = append(a.spares.batches, b)
}

// Trim drops the spare batches that were not used since the last Trim. It is called every few seconds.
func (a *Accumulator) Trim() {
	a.spares.Lock()
	defer a.spares.Unlock()
	a.spares.batches = slices.Delete(a.spares.batches, 0, a.spares.unused)
	a.spares.unused = len(a.spares.batches)
}

// ReleaseBatch drops a reference to the batch. With the last reference, the batch's slabs go back to the pool and the batch
// itself is kept for reuse.
func (a *Accumulator) ReleaseBatch(b *recordbatch.Batch) {
	for b != nil && b.Release() {
		whole := b.Parent()
		a.pool.Put(b.TakeSlabs())
		b.Reset()
		a.putFreeBatch(b)
		b = whole
	}
}

// ReleaseSlabs returns the slabs of an acknowledged batch to the pool while the batch still waits for its callbacks. The caller
// must hold the only reference.
func (a *Accumulator) ReleaseSlabs(b *recordbatch.Batch) { a.pool.Put(b.TakeSlabs()) }

// newPartition returns a partition of the topic, without a leader.
func (a *Accumulator) newPartition(t *Topic, number int32) *Partition {
	p := &Partition{Topic: t, Number: number, Settings: t.Settings, accumulator: a}
	p.SetLeader(nil)
	p.mu.readyBytes = int32(t.Settings.BatchBytes)
	return p
}
