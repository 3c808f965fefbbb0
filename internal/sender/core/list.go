package core

import (
	"iter"
	"slices"
	"time"
)

// batchList has all batches without an outcome, oldest first. They are linked through the batches themselves. It is used for delivery
// timeouts and Flush, and for choosing the batches that leave when memory is short.
type batchList struct {
	oldest, newest *Batch
	lastID         uint64
	// earliest is not later than the earliest deadline in the list. It is 0 while no batch was added since expireBatches found the list
	// empty. Removing a batch does not change it, so expireBatches may run once too often and then sets it again.
	earliest time.Duration
	// waiting is a batch such that no older one waits to leave, or nil if no batch waits. With it, oldestWaiting need not walk
	// past the thousands of batches in flight that may come first.
	waiting *Batch
	// searched is the last batch that Core.OnMemoryPressure has looked at, or nil to begin again.
	searched *Batch
	waiters  []flushWaiter
}

// flushWaiter is a caller that waits for all batches up to an id.
type flushWaiter struct {
	upTo uint64
	done chan<- struct{}
}

// addFlushWaiter makes wakeFlushWaiters close done once every batch that was added so far has an outcome.
func (l *batchList) addFlushWaiter(done chan<- struct{}) {
	l.waiters = append(l.waiters, flushWaiter{l.lastID, done})
}

// wakeFlushWaiters closes the channels passed to addFlushWaiter whose batches all have an outcome.
func (l *batchList) wakeFlushWaiters() {
	l.waiters = slices.DeleteFunc(l.waiters, func(w flushWaiter) bool {
		over := l.oldest == nil || l.oldest.id > w.upTo
		if over {
			close(w.done)
		}
		return over
	})
}

// add appends a batch and sets its id.
func (l *batchList) add(b *Batch) {
	l.lastID++
	b.id = l.lastID
	l.insertBetween(l.newest, b, nil)
	l.earliest = earliestTime(l.earliest, b.deadline)
}

// replace puts the parts of a split batch in the place of the whole. The parts get its id.
func (l *batchList) replace(whole *Batch, parts []*Batch) {
	behind := whole
	for _, part := range parts {
		part.id = whole.id
		l.insertBetween(behind, part, behind.next)
		behind = part
	}
	l.remove(whole)
}

// markWaiting marks a batch of the list as waiting to leave again.
func (l *batchList) markWaiting(b *Batch) {
	b.State = Waiting
	l.updateOldestWaiting(b)
}

// updateOldestWaiting makes sure that oldestWaiting does not skip the batch. The parts of a split batch have the same id.
func (l *batchList) updateOldestWaiting(b *Batch) {
	switch {
	case l.waiting == nil:
		l.waiting = b
	case b.id <= l.waiting.id:
		l.waiting = l.oldest
	}
}

// oldestWaiting returns the oldest batch that waits to leave, or nil.
func (l *batchList) oldestWaiting() *Batch {
	for l.waiting != nil && !l.waiting.isWaiting() {
		l.waiting = l.waiting.next
	}
	return l.waiting
}

// firstUnsearched returns the batch after searched, or nil.
func (l *batchList) firstUnsearched() *Batch {
	if l.searched == nil {
		return l.oldestWaiting()
	}
	return l.searched.next
}

// insertBetween inserts b between two neighbours.
func (l *batchList) insertBetween(prev, b, next *Batch) {
	b.prev = prev
	b.next = next
	l.linkNeighbors(prev, b)
	l.linkNeighbors(b, next)
	l.updateOldestWaiting(b)
}

// remove removes a batch from the list.
func (l *batchList) remove(b *Batch) {
	if b == l.waiting {
		l.waiting = b.next
	}
	if b == l.searched {
		l.searched = b.prev
	}
	if b.next != nil {
		b.next.olderAckedAt = max(b.next.olderAckedAt, b.olderAckedAt)
	}
	l.linkNeighbors(b.prev, b.next)
	b.prev = nil
	b.next = nil
}

// linkNeighbors makes two batches neighbours. nil stands for the end of the list.
func (l *batchList) linkNeighbors(older, younger *Batch) {
	if older == nil {
		l.oldest = younger
	} else {
		older.next = younger
	}
	if younger == nil {
		l.newest = older
	} else {
		younger.prev = older
	}
}

// all returns an iterator over the batches of the list, oldest first. It skips batches that end during the iteration.
func (l *batchList) all() iter.Seq[*Batch] {
	var open []*Batch
	for b := l.oldest; b != nil; b = b.next {
		open = append(open, b)
	}
	return func(yield func(*Batch) bool) {
		for _, b := range open {
			if b.State != Ended && !yield(b) {
				return
			}
		}
	}
}

// earliestTime returns the earlier of two times, where 0 means never.
func earliestTime(a, b time.Duration) time.Duration {
	if a == 0 || (b != 0 && b < a) {
		return b
	}
	return a
}
