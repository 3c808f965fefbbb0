package accumulator

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/callbacks"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// Bits of Partition.events. A bit that is raised again before the sender has read it is seen once.
const (
	eventBatch  = 1 << iota // a batch got its first record, became full or was closed
	eventLinger             // a batch got its first record, and the sender need not know before PartitionConfig.NoticeDelay
	eventWaiter             // a caller waits for the queued batches
)

// Partition is one partition of a topic, to which records are appended. With thousands of partitions, each cache line that is
// touched is fetched from memory or from another core. So fields that are used together share a cache line: the first line is for
// appending a record and for the sender's check for events, the second for the start of a batch, the third for its end and for
// what is rarely needed, the fourth for callbacks. Sizes are int32 because the first line is full, and a batch never exceeds 2
// GiB.
type Partition struct {
	events atomic.Uint32 // not yet seen by the sender; 0 while the partition is not in the inbox
	queued atomic.Int32  // number of batches that were begun and have not departed
	next   *Partition    // in the inbox's list; owned by the goroutine that put the partition there
	mu     struct {
		sync.Mutex
		open          *recordbatch.Batch   // the open batch
		fresh         *recordbatch.Batch   // the first batch that is not announced to the sender yet
		closedRecords int64                // records in the batches before the open one
		fastBytes     int32                // size up to which Append takes its fast path; see updateFastPathLimitLocked
		readyBytes    int32                // size at which the sender is notified of the open batch
		stickyBytes   int32                // bytes of records without a key in the partition's turn
		avgBatchBytes int32                // moving average of batch sizes, from which the size of the first slab is derived
		later         []*recordbatch.Batch // further unannounced batches, after fresh
	}

	// Topic and Number identify the partition. Settings are the topic's. All three are fixed.
	Topic    *Topic
	Settings *PartitionConfig
	leader   atomic.Pointer[Leader]
	// ID is the partition's index in the sender's table, from 1. It is 0 before the sender knows the partition, and -1 once the
	// sender has dropped it. The send loop owns ID.
	ID          int
	accumulator *Accumulator

	// Order keeps the partition's callbacks in order. The send loop owns it.
	Order     CompletionOrder
	Number    int32
	rejectErr atomic.Pointer[error] // why the partition takes no more records
	lastErr   atomic.Pointer[error] // why the last attempt to send failed; nil after one succeeded
	// stickyTurns estimates how many turns of records without a key the queued batches hold.
	stickyTurns atomic.Int32
	_           [4]byte

	// Callbacks is the queue that runs the partition's callbacks in order.
	Callbacks callbacks.Queue
}

// PartitionConfig is the part of a topic's configuration that its partitions need.
type PartitionConfig struct {
	// BatchBytes is batch.size. BatchBytesMax is the size up to which a batch may grow while earlier ones are in flight.
	// OneRecord means batch.size=0: each record gets its own batch.
	BatchBytes, BatchBytesMax int
	OneRecord                 bool
	// RecordsMax is the largest number of records in a batch, or 0 for no limit.
	RecordsMax int
	// AcceptedSpanMax is how much later than a held record another may be accepted and still join its batch.
	AcceptedSpanMax time.Duration
	// NoticeDelay is how long the sender may sleep on after a batch has begun. It must not exceed the linger.
	NoticeDelay time.Duration
	// Compresses means that batches will be compressed, so no checksum is computed while records are appended.
	Compresses bool
}

// FullBatchBytes returns the size at which the open batch counts as full while n batches are in flight. Batches get larger the busier
// the partition is.
func (s *PartitionConfig) FullBatchBytes(n int) int {
	size := s.BatchBytes
	for ; n > 0 && size < s.BatchBytesMax && !s.OneRecord; n-- {
		size *= 4
	}
	return min(size, s.BatchBytesMax)
}

// reachedMaxRecords reports whether the batch may take no further record.
func (s *PartitionConfig) reachedMaxRecords(b *recordbatch.Batch) bool {
	return s.RecordsMax > 0 && b.Count() >= s.RecordsMax
}

// Leader is the state of the broker that leads a partition. All partitions of a broker share one Leader.
type Leader struct {
	// Account is the pool's account that the partitions' slabs are charged to.
	Account *bufferpool.Account
	// DownErr returns why the broker cannot be reached, or nil. SlowErr returns an error that says how long the broker has owed a
	// response, or nil if it owes none. Either function may be nil. They are called from any goroutine.
	DownErr, SlowErr func() error

	stalled   atomic.Int64
	saturated atomic.Bool
}

// SetStalled records since when the broker has taken no data, on the accumulator's clock. 0 means that it takes data.
func (l *Leader) SetStalled(since time.Duration) { l.stalled.Store(int64(since)) }

// MarkStalled records that the broker takes no data now. If it was stalled already, the earlier time stays.
func (l *Leader) MarkStalled(now time.Duration) { l.stalled.CompareAndSwap(0, int64(now)) }

// SetSaturated records whether the broker has as many requests in flight as it may have. No batch can leave for a saturated broker
// until one of its requests ends, and the send loop runs then anyway. So events of its partitions do not wake the loop.
func (l *Leader) SetSaturated(saturated bool) { l.saturated.Store(saturated) }

// BufferAccount returns the pool's account of the partition's leader.
func (p *Partition) BufferAccount() *bufferpool.Account { return p.leader.Load().Account }

// SetLeader sets the partition's leader. Nil means that it has none.
func (p *Partition) SetLeader(l *Leader) {
	if l == nil {
		l = p.Topic.leaderless
	}
	p.leader.Store(l)
}

// StalledSince returns when the partition's leader last stopped taking data, on the accumulator's clock, or 0 while the leader
// takes data.
func (p *Partition) StalledSince() time.Duration {
	return time.Duration(p.leader.Load().stalled.Load())
}

// QueuedBatches returns the number of batches that wait to leave.
func (p *Partition) QueuedBatches() int { return int(p.queued.Load()) }

// QueueLoad is QueuedBatches for the adaptive partitioner: a batch that has grown beyond batch.size counts once for each turn that it took.
func (p *Partition) QueueLoad() int {
	if queued := p.QueuedBatches(); queued > 0 {
		return max(queued, int(p.stickyTurns.Load()))
	}
	return 0
}

// MarkDequeued subtracts n batches from QueuedBatches, and their average share of the turns from QueueLoad.
func (p *Partition) MarkDequeued(n int) {
	before := int(p.queued.Add(int32(-n))) + n
	if turns := int(p.stickyTurns.Load()); turns > 0 && n > 0 {
		p.stickyTurns.Add(int32(-turns * n / max(before, n)))
	}
}

// RejectAppends makes every later Append fail with the cause, and reports whether the partition took records until then. When RejectAppends
// returns, no Append is in progress that could still succeed.
func (p *Partition) RejectAppends(cause error) (first bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.fastBytes = 0
	return p.rejectErr.CompareAndSwap(nil, &cause)
}

// SkipLinger tells the sender that a caller waits for the queued batches.
func (p *Partition) SkipLinger() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.notifySenderLocked(eventWaiter)
}

// SetLastError records why an attempt to send failed. Nil records a success.
func (p *Partition) SetLastError(err error) {
	switch {
	case err != nil:
		p.lastErr.Store(new(err)) // a copy: &err would move err to the heap in all calls, one for each acked batch
	case p.lastErr.Load() != nil:
		p.lastErr.Store(nil)
	}
}

// DelayReason returns the known reason why the partition's records are not acknowledged yet: the leader cannot be reached, the last
// attempt failed, or a response is outstanding. Otherwise it returns nil. It may be called from any goroutine.
func (p *Partition) DelayReason() error {
	if err := p.LastError(); err != nil {
		return err
	}
	if leader := p.leader.Load(); leader.SlowErr != nil {
		return leader.SlowErr()
	}
	return nil
}

// LastError is like DelayReason, but ignores outstanding responses.
func (p *Partition) LastError() error {
	if leader := p.leader.Load(); leader.DownErr != nil {
		if err := leader.DownErr(); err != nil {
			return err
		}
	}
	if err := p.lastErr.Load(); err != nil {
		return *err
	}
	return nil
}

// AcceptedRecords returns the number of records appended so far.
func (p *Partition) AcceptedRecords() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.open == nil {
		return p.mu.closedRecords
	}
	return p.mu.closedRecords + int64(p.mu.open.Count())
}

// BatchSize returns the number of records in b and their size. It may be called while records are appended to b.
func (p *Partition) BatchSize(b *recordbatch.Batch) (records, recordsBytes int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return b.Count(), b.RecordsBytes()
}

// SetFullBatchBytes sets the size at which the open batch is full.
func (p *Partition) SetFullBatchBytes(sizeBytes int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.setFullBatchBytesLocked(sizeBytes)
}

func (p *Partition) setFullBatchBytesLocked(sizeBytes int) {
	p.mu.readyBytes = int32(sizeBytes)
	if p.mu.open != nil {
		p.mu.open.Full.Store(p.mu.open.Bytes() >= sizeBytes || p.Settings.reachedMaxRecords(p.mu.open))
	}
	p.updateFastPathLimitLocked()
}

// updateFastPathLimitLocked sets fastBytes, the size up to which Append may take its fast path: below it, no record has to be announced to the
// sender, and the topic does not reject the batch.
func (p *Partition) updateFastPathLimitLocked() {
	p.mu.fastBytes = 0
	if p.mu.open == nil || p.mu.open.Held > 0 || p.Settings.OneRecord || p.Settings.RecordsMax > 0 || p.rejectErr.Load() != nil {
		return
	}
	if p.mu.fastBytes = int32(p.Topic.BatchLimit()); !p.mu.open.Full.Load() {
		p.mu.fastBytes = min(p.mu.fastBytes, p.mu.readyBytes-1)
	}
}

// updateFastPathLimit calls updateFastPathLimitLocked after the topic's limit has changed.
func (p *Partition) updateFastPathLimit() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.updateFastPathLimitLocked()
}

// CloseBatch closes b if it is still open, and returns its unused memory to the pool. It also does what SetFullBatchBytes does, for later
// batches.
func (p *Partition) CloseBatch(b *recordbatch.Batch, sizeBytes int) {
	p.mu.Lock()
	var spare *bufferpool.Slab
	if p.mu.open == b {
		spare = p.closeBatchLocked()
	}
	p.setFullBatchBytesLocked(sizeBytes)
	p.mu.Unlock()
	pool := p.accumulator.pool
	pool.Put(spare)
	if last := b.LastSlab(); last != nil {
		pool.ReleaseUnusedTail(last)
	}
}

// TakeEvents reports whether a caller waits, and appends the batches begun since the last call to dst, oldest first. dst must be
// empty.
func (p *Partition) TakeEvents(dst []*recordbatch.Batch) (waiter bool, fresh []*recordbatch.Batch) {
	waiter = p.events.Swap(0)&eventWaiter != 0
	// News raised from here on puts the partition on the inbox's list again. Batches that were begun earlier are returned now.
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.fresh != nil {
		dst = append(append(dst, p.mu.fresh), p.mu.later...)
		clear(p.mu.later)
		p.mu.fresh, p.mu.later = nil, p.mu.later[:0]
	}
	return waiter, dst
}

// closeBatchLocked closes the open batch and updates avgBatchBytes.
func (p *Partition) closeBatchLocked() (spare *bufferpool.Slab) {
	b := p.mu.open
	p.mu.open, p.mu.fastBytes = nil, 0
	p.mu.closedRecords += int64(b.Count())
	p.mu.avgBatchBytes = int32((int(p.mu.avgBatchBytes) + b.Bytes()) / 2)
	b.Full.Store(true)
	return b.Close()
}

// openBatchLocked begins a batch.
func (p *Partition) openBatchLocked(b *recordbatch.Batch, now time.Duration) {
	b.Created, b.First = now, p.mu.closedRecords
	p.mu.open = b
	if !p.Settings.Compresses {
		b.EnableRunningCRC()
	}
	if p.mu.fresh == nil {
		p.mu.fresh = b
	} else {
		p.mu.later = append(p.mu.later, b)
	}
	p.queued.Add(1)
}

// notifySenderLocked leaves partition events for the sender and puts the partition on the inbox's list unless it is there already.
//
// It runs under the lock because other appends rely on that: the next record goes to the same batch or finds the event raised
// already, so its Append does not notify the sender. If that Append could return before the partition is on the list, a following
// Flush or Close would miss the record.
//
// The partition is put on the list before saturated is read. If the leader is not saturated, the send loop is woken, since it may
// have read the list already. If the leader is saturated, the loop reads the list again before it sleeps.
func (p *Partition) notifySenderLocked(events uint32) {
	inbox, before := p.accumulator.Inbox, p.events.Or(events)
	if before == 0 {
		inbox.put(p)
	}
	switch {
	case before&^eventLinger != 0, p.leader.Load().saturated.Load():
	case events == eventLinger:
		inbox.WakeBy(p.mu.open.Created + p.Settings.NoticeDelay)
	default:
		inbox.Wake()
	}
}

// ErrRetired is returned by an Append to a partition whose topic was dropped. The caller looks up the topic again.
var ErrRetired = errors.New("the topic was evicted because it was idle")

// Retire makes every later Append fail with the cause, an ErrRetired, and reports whether it did so. It does nothing while the
// partition is in use or already rejects records. The caller must know that the sender has no batch of the partition. Revive with
// the same pointer undoes it.
func (p *Partition) Retire(cause *error) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.open != nil || p.mu.fresh != nil || p.Callbacks.Pending() > 0 {
		return false
	}
	return p.rejectErr.CompareAndSwap(nil, cause)
}

// Unretire undoes the Retire that was given the same pointer.
func (p *Partition) Unretire(cause *error) { p.rejectErr.CompareAndSwap(cause, nil) }
