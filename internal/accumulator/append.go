package accumulator

import (
	"cmp"
	"context"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// ErrFull matches, by errors.Is, the error of an Append that found no room within AppendOptions.Wait. errors.As finds a
// *bufferpool.TimeoutError in it.
var ErrFull = bufferpool.ErrTimeout

// AppendOptions says how to append a record. Append subtracts the time that it waited from Wait.
type AppendOptions struct {
	// Sticky chooses the partition of a record that may go to any. It is the topic's Sticky or the caller's part of it. If it is
	// nil, the record goes to Partition.
	Sticky    *partitioner.Sticky
	Partition *Partition
	// Callback is called with the outcome, Tag and Opaque. All are optional.
	Callback any
	Tag      uint64
	Opaque   any
	// KeptBytes is memory that the caller keeps for the record until its callback has run. It is charged to the pool.
	KeptBytes int32
	// Result makes Append return the batch's Result.
	Result bool
	// Waiter makes the batch leave without lingering, because the caller waits for the outcome.
	Waiter bool
	// Transaction means that the caller sends in a transaction. While the producer has one open, it takes no other records.
	Transaction bool
	// Synchronous means that the caller will wait for the outcome, after it has appended further records.
	Synchronous bool
	// AcceptedAt is the time on the Clock at which a record was accepted that has waited for its topic's metadata, otherwise 0.
	// Its delivery timeout began then, and it does not wait for callbacks that are behind.
	AcceptedAt time.Duration
	// Wait limits how long Append waits for room. 0 means that it does not wait.
	Wait time.Duration
}

// partition returns the partition for the record. The Sticky may still move on before the record is appended. Sticky.Current is
// called before the partitions are loaded, so that they include the partition that it returns.
func (opts *AppendOptions) partition(t *Topic) *Partition {
	if opts.Sticky == nil {
		return opts.Partition
	}
	number := opts.Sticky.Current()
	return t.Partitions()[number]
}

// stillTargetsPartition reports whether the record still goes to p. The caller holds p's lock.
func (opts *AppendOptions) stillTargetsPartition(p *Partition) bool {
	return opts.Sticky == nil || p.Number == opts.Sticky.Current()
}

// AppendResult is the position of an appended record.
type AppendResult struct {
	Partition *Partition
	Result    *recordbatch.Result // nil unless AppendOptions.Result is set
	Index     int32
	Delta     int32 // the record's timestamp minus its batch's, in milliseconds
}

// Append appends the record. It copies the record's bytes and does not retain the caller's. If there is no room, it waits for up
// to opts.Wait or until ctx ends. It returns ErrFull, an error of the pool, an error of the dispatcher (too many callbacks), or
// the cause for which the partition rejects records.
//
// Most records of a batch take the fast path below: there is an open batch with room for the record, and the sender need not be
// notified. It costs half as much as appendSlow.
func (a *Accumulator) Append(ctx context.Context, t *Topic, e *recordbatch.Entry, opts *AppendOptions) (AppendResult, error) {
	p, sizeMax := opts.partition(t), e.SizeMax()
	if !p.mu.TryLock() {
		if opts.Sticky != nil {
			opts.Sticky.RecordContention(sizeMax, p.Settings.BatchBytes)
		}
		p.mu.Lock()
	}
	if b := p.mu.open; b != nil && !opts.Waiter && b.HasRoomFor(sizeMax, int(p.mu.fastBytes)) && opts.stillTargetsPartition(p) {
		appended := AppendResult{Partition: p}
		appended.Index, appended.Delta = b.Append(e, opts.Callback, opts.Tag)
		if opts.Opaque != nil || opts.Result || opts.KeptBytes > 0 {
			appended.Result = p.attachRecordMetaLocked(opts)
		}
		if opts.Sticky != nil && p.addStickyBytesLocked(sizeMax, false) {
			p.switchStickyLocked(opts.Sticky)
		}
		p.mu.Unlock()
		return appended, nil
	}
	p.mu.Unlock()
	return a.appendSlow(ctx, t, e, opts)
}

// attachRecordMetaLocked stores Opaque and KeptBytes of the record that was appended last, and returns the batch's Result if it is wanted.
func (p *Partition) attachRecordMetaLocked(opts *AppendOptions) *recordbatch.Result {
	p.mu.open.AddMetaBytes(opts.KeptBytes)
	if opts.Opaque != nil {
		p.mu.open.SetOpaque(opts.Opaque)
	}
	if !opts.Result {
		return nil
	}
	return p.mu.open.Result(recordbatch.PartitionRef{Topic: p.Topic.Name, Partition: p.Number, Queue: p})
}

// appendState is the state of an Append that cannot take the fast path. It holds memory taken in advance, because nothing is taken
// from the pool under a partition's lock. The record is not part of it: an appendState escapes to the heap, and so would everything
// that is stored in it.
type appendState struct {
	accumulator *Accumulator
	sizeMax     int // upper bound of the record's size in a batch, at any position

	chain     *bufferpool.Slab
	account   *bufferpool.Account // the account that the chain was charged to
	allocated missingMemory       // what the chain was taken for
	waited    time.Duration       // for memory, in all attempts
}

// missingMemory is the memory that a failed attempt lacked.
type missingMemory struct {
	bytes int
	hint  bufferpool.SizeClass
}

// appendSlow is Append without the fast path. Only here is the number of waiting callbacks checked, not for each record: with
// many partitions the check alone is a cache miss, and it does not count callbacks of records that are still on their way anyway.
func (a *Accumulator) appendSlow(ctx context.Context, t *Topic, e *recordbatch.Entry, opts *AppendOptions) (AppendResult, error) {
	w := appendState{accumulator: a, sizeMax: e.SizeMax()}
	defer w.releaseUnused()
	for {
		p := opts.partition(t)
		if opts.Callback != nil && opts.AcceptedAt == 0 {
			if err := a.awaitCallbackSlot(ctx, p, &opts.Wait); err != nil {
				return AppendResult{}, err
			}
		}
		appended, need, err := w.tryAppend(p, e, opts)
		switch {
		case err != nil && p.failOverSticky(opts):
			continue // another partition, which takes records, has the turn now
		case err != nil || appended.Partition != nil:
			return appended, err
		case need.bytes == 0:
			continue // the sticky partition changed in the meantime: follow it
		}
		if err := w.allocate(ctx, p, need, opts); err != nil {
			return AppendResult{}, bufferpool.WithTrouble(err, p.LastError)
		}
	}
}

// tryAppend appends the record to the partition. If it cannot, it returns the zero AppendResult and the reason:
//   - need.bytes > 0: the caller must take that much from the pool and try again;
//   - need.bytes == 0: another partition has the turn of records without a key now;
//   - err != nil: the partition takes no more records.
func (w *appendState) tryAppend(p *Partition, e *recordbatch.Entry, opts *AppendOptions) (appended AppendResult, need missingMemory, err error) {
	var spare *bufferpool.Slab
	defer func() { w.accumulator.pool.Put(spare) }() // runs after the partition's lock is released
	p.mu.Lock()
	defer p.mu.Unlock()
	if refused := p.rejectErr.Load(); refused != nil {
		return AppendResult{}, missingMemory{}, *refused
	}
	if !opts.stillTargetsPartition(p) {
		return AppendResult{}, missingMemory{}, nil
	}
	if b := p.mu.open; b != nil && (p.Settings.OneRecord || p.Settings.reachedMaxRecords(b) || b.Bytes()+w.sizeMax > p.Topic.BatchLimit() || p.expiresTooEarly(b, opts)) {
		spare = p.closeBatchLocked()
		p.notifySenderLocked(eventBatch)
		if opts.Sticky != nil && p.addStickyBytesLocked(0, true) && p.switchStickyLocked(opts.Sticky) {
			return AppendResult{}, missingMemory{}, nil
		}
	}
	if need = w.chargeMetadataLocked(p); need.bytes > 0 {
		return AppendResult{}, need, nil
	}
	need = p.bytesNeededLocked(w.sizeMax)
	if need.bytes > 0 && !w.hasEnoughMemory(need, p) {
		return AppendResult{}, need, nil
	}
	begins := p.mu.open == nil
	if begins {
		b, clock := w.accumulator.getFreeBatch(), w.accumulator.Clock
		b.AgedBefore = clock.Millis() - agedMillis
		b.MayExpireProducerID = e.Timestamp < b.AgedBefore
		p.openBatchLocked(b, clock.Now())
		if opts.AcceptedAt != 0 {
			b.Held = max(b.Created-opts.AcceptedAt, 0)
		}
	}
	b := p.mu.open
	if need.bytes > 0 {
		b.AddSlabs(w.chain)
		w.chain = nil
	}
	appended.Index, appended.Delta = b.Append(e, opts.Callback, opts.Tag)
	appended.Partition, appended.Result = p, p.attachRecordMetaLocked(opts)
	full := !b.Full.Load() && (b.Bytes() >= int(p.mu.readyBytes) || p.Settings.reachedMaxRecords(b))
	if full {
		b.Full.Store(true)
	}
	if opts.Sticky != nil && p.addStickyBytesLocked(w.sizeMax, full) {
		p.switchStickyLocked(opts.Sticky)
	}
	p.updateFastPathLimitLocked()
	switch {
	case opts.Waiter:
		p.notifySenderLocked(eventWaiter)
	case begins && !full && p.mayDelayNotice(b):
		p.notifySenderLocked(eventLinger)
	case begins || full:
		p.notifySenderLocked(eventBatch)
	}
	return appended, missingMemory{}, nil
}

// mayDelayNotice reports whether the sender has nothing to do for a new batch but to let it linger. For a partition's first batch it
// may have to get a producer id, and the delivery timeout of a held record may be almost over.
func (p *Partition) mayDelayNotice(b *recordbatch.Batch) bool {
	return p.Settings.NoticeDelay > 0 && b.First > 0 && b.Held == 0
}

// expiresTooEarly reports whether a batch began with a held record that is too much older than this one. All records of a batch have
// the delivery timeout of the first.
func (p *Partition) expiresTooEarly(b *recordbatch.Batch, opts *AppendOptions) bool {
	return b.Held > 0 && cmp.Or(opts.AcceptedAt, p.accumulator.Clock.Now())-(b.Created-b.Held) > p.Settings.AcceptedSpanMax
}

// chargeMetadataLocked gives the open batch the charge that is due for its manifest, or returns the charge as a shortage.
func (w *appendState) chargeMetadataLocked(p *Partition) missingMemory {
	b := p.mu.open
	if b == nil || b.MetaBytesDue() == 0 {
		return missingMemory{}
	}
	if need := (missingMemory{b.MetaBytesDue(), bufferpool.ChargeOnly}); !w.hasEnoughMemory(need, p) {
		return need
	}
	b.AddMetaReservation(w.chain, w.allocated.bytes)
	w.chain = nil
	return w.chargeMetadataLocked(p)
}

// addStickyBytesLocked adds the bytes of a record without a key to the partition's turn, and reports whether the turn is over: when
// the partition has got batch.size bytes and its batch is full, and at the latest after twice batch.size. If new metadata ends a
// turn early, its bytes count towards the partition's next turn.
func (p *Partition) addStickyBytesLocked(bytes int, batchDone bool) (over bool) {
	p.mu.stickyBytes += int32(bytes)
	quantum := int32(p.Settings.BatchBytes)
	return p.mu.stickyBytes >= quantum && (batchDone || p.mu.stickyBytes >= 2*quantum)
}

// switchStickyLocked ends the partition's turn, and reports whether another partition has the turn now.
func (p *Partition) switchStickyLocked(sticky *partitioner.Sticky) (moved bool) {
	p.mu.stickyBytes = 0
	p.stickyTurns.Add(1)
	sticky.SwitchPartition(p.Number)
	return sticky.Current() != p.Number
}

// hasEnoughMemory reports whether the memory taken in advance is enough and is charged to the right account.
func (w *appendState) hasEnoughMemory(need missingMemory, p *Partition) bool {
	sameKind := (w.allocated.hint == bufferpool.ChargeOnly) == (need.hint == bufferpool.ChargeOnly)
	return w.chain != nil && sameKind && w.allocated.bytes >= need.bytes && (w.account == p.BufferAccount() || w.account == w.accumulator.reserve)
}

// allocate takes the memory that the last attempt lacked from the pool, and returns what was taken before. It waits for up to
// opts.Wait, and subtracts the time that it waited.
func (w *appendState) allocate(ctx context.Context, p *Partition, need missingMemory, opts *AppendOptions) error {
	a := w.accumulator
	if w.chain != nil {
		a.pool.Put(w.chain)
	}
	w.allocated = need
	try := func(account *bufferpool.Account) bool { // Get below waits for the last account tried
		w.account, w.chain = account, a.pool.TryGet(account, &p.Topic.memory, need.bytes, need.hint)
		return w.chain != nil
	}
	// Failed records hold memory until their callbacks have run. If a callback that enqueues such records elsewhere needed that
	// same memory, it would wait for itself and for other callbacks like it. So callbacks may use the reserve.
	if try(p.BufferAccount()) || try(w.partitionWithMemory(p, opts).BufferAccount()) || a.callbacks.InCallback() && try(a.reserve) {
		return nil
	}
	if opts.Wait <= 0 {
		return a.pool.ExhaustedError(p.BufferAccount(), need.bytes, w.waited)
	}
	var err error
	began := time.Now()
	w.chain, err = a.pool.Get(ctx, w.account, &p.Topic.memory, need.bytes, need.hint, opts.Wait)
	took := time.Since(began)
	opts.Wait, w.waited = opts.Wait-took, w.waited+took
	return err
}

// awaitCallbackSlot waits for up to wait until the partition has room for another callback, and subtracts the time that it waited from wait.
func (a *Accumulator) awaitCallbackSlot(ctx context.Context, p *Partition, wait *time.Duration) error {
	if err := a.callbacks.WaitForCapacity(ctx, &p.Callbacks, 0); err == nil || *wait <= 0 {
		return err
	}
	began := time.Now()
	err := a.callbacks.WaitForCapacity(ctx, &p.Callbacks, *wait)
	*wait -= time.Since(began)
	return err
}

// releaseUnused returns memory that was taken and not used.
func (w *appendState) releaseUnused() {
	if w.chain != nil {
		w.accumulator.pool.Put(w.chain)
		w.chain = nil
	}
}

// bytesNeededLocked returns the memory that the partition lacks for the record. The hint for the first slab is at least half the size of
// the last batches. After that it is as much as the batch already has, but not much more than it needs to become full.
func (p *Partition) bytesNeededLocked(sizeMax int) missingMemory {
	b := p.mu.open
	if b == nil {
		return missingMemory{bytes: sizeMax, hint: bufferpool.ClassFor(int(p.mu.avgBatchBytes) / 2)}
	}
	need := b.BytesNeeded(sizeMax)
	if need <= 0 {
		return missingMemory{}
	}
	bytes := b.Bytes()
	more := bytes
	if rest := int(p.mu.readyBytes) - bytes; rest > 0 {
		more = min(bytes, max(rest, need))
	}
	return missingMemory{bytes: need, hint: bufferpool.ClassFor(more)}
}

// agedMillis is the age at which a record counts as old. It is well below any sensible producer.id.expiration.ms.
const agedMillis = 60 * 60 * 1000

// RecordBytesMax returns the size, within a batch, of the largest record that fits into a request and into the buffer.
func RecordBytesMax(requestBytes int, bufferBytes int64) int {
	return int(min(int64(requestBytes), bufferBytes, recordBytesLimit)) - recordbatch.BatchHeaderLen
}

// recordBytesLimit keeps sums of sizes within 32 bits.
const recordBytesLimit = 1 << 30
