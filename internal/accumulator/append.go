package accumulator

import (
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
	// Wait limits how long Append waits for room. 0 means that it does not wait.
	Wait time.Duration
}

// partition returns the partition for the record. The Sticky may still move on before the record is appended. Sticky.Current is
// called before the partitions are loaded, so that they include the partition that it returns.
func (how *AppendOptions) partition(t *Topic) *Partition {
	if how.Sticky == nil {
		return how.Partition
	}
	number := how.Sticky.Current()
	return t.Partitions()[number]
}

// goesTo reports whether the record still goes to p. The caller holds p's lock.
func (how *AppendOptions) goesTo(p *Partition) bool {
	return how.Sticky == nil || p.Number == how.Sticky.Current()
}

// Appended is the position of an appended record.
type Appended struct {
	Partition *Partition
	Result    *recordbatch.Result // nil unless AppendOptions.Result is set
	Index     int32
	Delta     int32 // the record's timestamp minus its batch's, in milliseconds
}

// Append appends the record. It copies the record's bytes and does not retain the caller's. If there is no room, it waits for up
// to how.Wait or until ctx ends. It returns ErrFull, an error of the pool, an error of the dispatcher (too many callbacks), or
// the cause for which the partition refuses records.
//
// Most records of a batch take the fast path below: there is an open batch with room for the record, and the sender need not be
// notified. It costs half as much as appendSlowly.
func (a *Accumulator) Append(ctx context.Context, t *Topic, e *recordbatch.Entry, how *AppendOptions) (Appended, error) {
	p, sizeMax := how.partition(t), e.SizeMax()
	if !p.mu.TryLock() {
		if how.Sticky != nil {
			how.Sticky.Waited(sizeMax, p.Settings.BatchBytes)
		}
		p.mu.Lock()
	}
	if b := p.mu.open; b != nil && !how.Waiter && b.Takes(sizeMax, int(p.mu.fastBytes)) && how.goesTo(p) {
		appended := Appended{Partition: p}
		appended.Index, appended.Delta = b.Append(e, how.Callback, how.Tag)
		if how.Opaque != nil || how.Result || how.KeptBytes > 0 {
			appended.Result = p.attachLocked(how)
		}
		if how.Sticky != nil && p.countTurnLocked(sizeMax, false) {
			p.endTurnLocked(how.Sticky)
		}
		p.mu.Unlock()
		return appended, nil
	}
	p.mu.Unlock()
	return a.appendSlowly(ctx, t, e, how)
}

// attachLocked stores Opaque and KeptBytes of the record that was appended last, and returns the batch's Result if it is wanted.
func (p *Partition) attachLocked(how *AppendOptions) *recordbatch.Result {
	p.mu.open.Account(how.KeptBytes)
	if how.Opaque != nil {
		p.mu.open.Attach(how.Opaque)
	}
	if !how.Result {
		return nil
	}
	return p.mu.open.Result(recordbatch.Origin{Topic: p.Topic.Name, Partition: p.Number, Queue: p})
}

// appending is the state of an Append that cannot take the fast path. It holds memory taken in advance, because nothing is taken
// from the pool under a partition's lock. The record is not part of it: appending escapes to the heap, and so would everything
// that is stored in it.
type appending struct {
	accumulator *Accumulator
	sizeMax     int // upper bound of the record's size in a batch, at any position

	batch   *recordbatch.Batch // to be opened if the partition has no open batch
	chain   *bufferpool.Slab
	account *bufferpool.Account // the account that the chain was charged to
	taken   shortage            // what the chain was taken for
}

// shortage is the memory that a failed attempt lacked.
type shortage struct {
	bytes int
	hint  bufferpool.Class
}

// appendSlowly is Append without the fast path. Only here is the number of waiting callbacks checked, not for each record: with
// many partitions the check alone is a cache miss, and it does not count callbacks of records that are still on their way anyway.
func (a *Accumulator) appendSlowly(ctx context.Context, t *Topic, e *recordbatch.Entry, how *AppendOptions) (Appended, error) {
	w := appending{accumulator: a, sizeMax: e.SizeMax()}
	defer w.giveBack()
	for {
		p := how.partition(t)
		if how.Callback != nil {
			if err := a.admit(ctx, p, &how.Wait); err != nil {
				return Appended{}, err
			}
		}
		appended, lack, err := w.attempt(p, e, how)
		switch {
		case err != nil && p.detour(how):
			continue // another partition, which takes records, has the turn now
		case err != nil || appended.Partition != nil:
			return appended, err
		case lack.bytes == 0:
			continue // the sticky partition changed in the meantime: follow it
		}
		if err := w.takeRoom(ctx, p, lack, how); err != nil {
			return Appended{}, err
		}
	}
}

// attempt appends the record to the partition. If it cannot, it returns the zero Appended and the reason:
//   - lack.bytes > 0: the caller must take that much from the pool and try again;
//   - lack.bytes == 0: another partition has the turn of records without a key now;
//   - err != nil: the partition takes no more records.
func (w *appending) attempt(p *Partition, e *recordbatch.Entry, how *AppendOptions) (appended Appended, lack shortage, err error) {
	var spare *bufferpool.Slab
	defer func() { w.accumulator.pool.Put(spare) }() // runs after the partition's lock is released
	p.mu.Lock()
	defer p.mu.Unlock()
	if refused := p.refused.Load(); refused != nil {
		return Appended{}, shortage{}, *refused
	}
	if !how.goesTo(p) {
		return Appended{}, shortage{}, nil
	}
	if b := p.mu.open; b != nil && (p.Settings.OneRecord || p.Settings.atRecordsMax(b) || b.Bytes()+w.sizeMax > p.Topic.BatchLimit()) {
		spare = p.closeLocked()
		p.raiseLocked(newsAny)
		if how.Sticky != nil && p.countTurnLocked(0, true) && p.endTurnLocked(how.Sticky) {
			return Appended{}, shortage{}, nil
		}
	}
	if lack = w.chargeLocked(p); lack.bytes > 0 {
		return Appended{}, lack, nil
	}
	lack = p.lackLocked(w.sizeMax)
	if lack.bytes > 0 && !w.covers(lack, p) {
		return Appended{}, lack, nil
	}
	begins := p.mu.open == nil
	if begins { // there was no open batch in the previous attempt either, so takeRoom has set w.batch
		clock := w.accumulator.Clock
		w.batch.Aged = e.Timestamp < clock.Millis()-agedMillis
		p.openLocked(w.batch, clock.Now())
		w.batch = nil
	}
	b := p.mu.open
	if lack.bytes > 0 {
		b.AddSlabs(w.chain)
		w.chain = nil
	}
	appended.Index, appended.Delta = b.Append(e, how.Callback, how.Tag)
	appended.Partition, appended.Result = p, p.attachLocked(how)
	full := !b.Full.Load() && (b.Bytes() >= int(p.mu.readyBytes) || p.Settings.atRecordsMax(b))
	if full {
		b.Full.Store(true)
	}
	if how.Sticky != nil && p.countTurnLocked(w.sizeMax, full) {
		p.endTurnLocked(how.Sticky)
	}
	p.limitLocked()
	if how.Waiter {
		p.raiseLocked(newsWaiter)
	} else if begins || full {
		p.raiseLocked(newsAny)
	}
	return appended, shortage{}, nil
}

// chargeLocked gives the open batch the charge that is due for its manifest, or returns the charge as a shortage.
func (w *appending) chargeLocked(p *Partition) shortage {
	b := p.mu.open
	if b == nil || b.Due() == 0 {
		return shortage{}
	}
	if lack := (shortage{b.Due(), bufferpool.ChargeOnly}); !w.covers(lack, p) {
		return lack
	}
	b.AddCharge(w.chain, w.taken.bytes)
	w.chain = nil
	return w.chargeLocked(p)
}

// countTurnLocked adds the bytes of a record without a key to the partition's turn, and reports whether the turn is over: when
// the partition has got batch.size bytes and its batch is full, and at the latest after twice batch.size. If new metadata ends a
// turn early, its bytes count towards the partition's next turn.
func (p *Partition) countTurnLocked(bytes int, batchDone bool) (over bool) {
	p.mu.stickyBytes += int32(bytes)
	quantum := int32(p.Settings.BatchBytes)
	return p.mu.stickyBytes >= quantum && (batchDone || p.mu.stickyBytes >= 2*quantum)
}

// endTurnLocked ends the partition's turn, and reports whether another partition has the turn now.
func (p *Partition) endTurnLocked(sticky *partitioner.Sticky) (moved bool) {
	p.mu.stickyBytes = 0
	sticky.EndTurn(p.Number)
	return sticky.Current() != p.Number
}

// covers reports whether the memory taken in advance is enough and is charged to the right account.
func (w *appending) covers(lack shortage, p *Partition) bool {
	sameKind := (w.taken.hint == bufferpool.ChargeOnly) == (lack.hint == bufferpool.ChargeOnly)
	return w.chain != nil && sameKind && w.taken.bytes >= lack.bytes && (w.account == p.Account() || w.account == w.accumulator.reserve)
}

// takeRoom takes the memory that the last attempt lacked from the pool, and returns what was taken before. It waits for up to
// how.Wait, and subtracts the time that it waited.
func (w *appending) takeRoom(ctx context.Context, p *Partition, lack shortage, how *AppendOptions) error {
	a := w.accumulator
	if w.chain != nil {
		a.pool.Put(w.chain)
	}
	w.taken = lack
	if w.batch == nil {
		w.batch = a.takeBatch()
	}
	try := func(account *bufferpool.Account) bool { // Get below waits for the last account tried
		w.account, w.chain = account, a.pool.TryGet(account, lack.bytes, lack.hint)
		return w.chain != nil
	}
	// Failed records hold memory until their callbacks have run. If a callback that enqueues such records elsewhere needed that
	// same memory, it would wait for itself and for other callbacks like it. So callbacks may use the reserve.
	if try(p.Account()) || try(w.roomier(p, how).Account()) || a.callbacks.OnWorker() && try(a.reserve) {
		return nil
	}
	if how.Wait <= 0 {
		return a.pool.Full(p.Account(), lack.bytes)
	}
	var err error
	began := time.Now()
	w.chain, err = a.pool.Get(ctx, w.account, lack.bytes, lack.hint, how.Wait)
	how.Wait -= time.Since(began)
	return err
}

// admit waits for up to wait until the partition has room for another callback, and subtracts the time that it waited from wait.
func (a *Accumulator) admit(ctx context.Context, p *Partition, wait *time.Duration) error {
	if err := a.callbacks.Admit(ctx, &p.Callbacks, 0); err == nil || *wait <= 0 {
		return err
	}
	began := time.Now()
	err := a.callbacks.Admit(ctx, &p.Callbacks, *wait)
	*wait -= time.Since(began)
	return err
}

// giveBack returns memory that was taken and not used.
func (w *appending) giveBack() {
	if w.chain != nil {
		w.accumulator.pool.Put(w.chain)
		w.chain = nil
	}
	if w.batch != nil {
		w.accumulator.putBatch(w.batch)
		w.batch = nil
	}
}

// lackLocked returns the memory that the partition lacks for the record. The hint for the first slab is at least half the size of
// the last batches. After that it is as much as the batch already has, but not much more than it needs to become full.
func (p *Partition) lackLocked(sizeMax int) shortage {
	b := p.mu.open
	if b == nil {
		return shortage{bytes: sizeMax, hint: bufferpool.ClassFor(int(p.mu.usualBytes) / 2)}
	}
	lack := b.Missing(sizeMax)
	if lack <= 0 {
		return shortage{}
	}
	bytes := b.Bytes()
	more := bytes
	if rest := int(p.mu.readyBytes) - bytes; rest > 0 {
		more = min(bytes, max(rest, lack))
	}
	return shortage{bytes: lack, hint: bufferpool.ClassFor(more)}
}

// agedMillis is the age at which a record counts as old. It is well below any sensible producer.id.expiration.ms.
const agedMillis = 60 * 60 * 1000

// RecordBytesMax returns the size, within a batch, of the largest record that fits into a request and into the buffer.
func RecordBytesMax(requestBytes int, bufferBytes int64) int {
	return int(min(int64(requestBytes), bufferBytes, recordBytesMost)) - recordbatch.BatchHeaderLen
}

// recordBytesMost keeps sums of sizes within 32 bits.
const recordBytesMost = 1 << 30
