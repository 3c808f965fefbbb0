package core

import (
	"cmp"
	"slices"
	"time"
)

// queue is where partitions wait at their leader. Lingering partitions are ordered by when they are due; for ready ones see forEachReady.
// A queue has only one of the two kinds. A partition is in at most one queue, and records its place there in Partition.slot. The
// zero value is an empty queue.
//
// Lingering partitions form a binary heap in one piece of memory, which includes the times, and nothing outside refers to
// positions in it. container/heap, over pointers that each know their position, touches some twenty of them whenever the first one
// is removed. With ten thousand lingering partitions none of them is in a cache, and each costs a hundred nanoseconds. In return,
// no entry can be removed from the middle: a partition that leaves early leaves a stale entry behind, which is skipped when its
// turn comes, or removed when there are too many stale entries.
type queue struct {
	entries []queueEntry
	waiting int // number of entries that are not stale
}

// queueEntry is a partition's entry in a queue. It is stale once the partition has left the queue.
type queueEntry struct {
	partition *Partition
	number    uint64
	due       time.Duration // if the partition is ready: when its next batch is overdue
}

// queueSlot is a partition's place in a queue. The zero value means none.
type queueSlot struct {
	queue  *queue
	number uint64        // of its entry; counts the queues that the partition has left
	due    time.Duration // 0 if the partition is ready
}

// isReady reports whether the partition is in a queue and due now.
func (p *queueSlot) isReady() bool { return p.queue != nil && p.due == 0 }

// isDueAt reports whether the partition is in a queue and due at exactly this time.
func (p *queueSlot) isDueAt(due time.Duration) bool { return p.queue != nil && p.due == due }

// dequeue removes the partition from its queue, if it is in one.
func (p *queueSlot) dequeue() {
	if p.queue != nil {
		p.queue.waiting--
		p.queue = nil
		p.number++
	}
}

// staleEntriesMin is the number of stale entries that a queue may have whatever its length.
const staleEntriesMin = 64

func (e queueEntry) isStale() bool { return e.partition.slot.number != e.number }

// prune removes the stale entries if there are too many, and reports whether it did. Most partitions leave early, and none is
// served while its broker is away.
func (q *queue) prune() bool {
	if len(q.entries) <= 2*q.waiting+staleEntriesMin {
		return false
	}
	q.entries = slices.DeleteFunc(q.entries, queueEntry.isStale)
	return true
}

// addReady queues a partition that is in no queue as ready. Its next batch is overdue from the given time on.
func (q *queue) addReady(p *Partition, overdue time.Duration) {
	q.prune()
	q.waiting++
	p.slot.queue = q
	p.slot.due = 0
	q.entries = append(q.entries, queueEntry{p, p.slot.number, overdue})
}

// add queues a partition that is in no queue until due. Partitions usually come in the order in which they are due, so the entry
// stays at the end.
func (q *queue) add(p *Partition, due time.Duration) {
	if q.prune() {
		slices.SortStableFunc(q.entries, func(a, b queueEntry) int { return cmp.Compare(a.due, b.due) }) // sorted is a heap
	}
	q.waiting++
	p.slot.queue = q
	p.slot.due = due
	q.entries = append(q.entries, queueEntry{})
	i := len(q.entries) - 1
	for up := (i - 1) / 2; i > 0 && due < q.entries[up].due; up = (i - 1) / 2 {
		q.entries[i] = q.entries[up]
		i = up
	}
	q.entries[i] = queueEntry{p, p.slot.number, due}
}

// first returns the lingering partition that is due first, or nil.
func (q *queue) first() *Partition {
	for len(q.entries) > 0 {
		if e := q.entries[0]; !e.isStale() {
			return e.partition
		}
		q.pop()
	}
	return nil
}

// pop removes the first entry.
func (q *queue) pop() {
	last := len(q.entries) - 1
	moved := q.entries[last]
	i := 0
	q.entries[last] = queueEntry{}
	q.entries = q.entries[:last]
	for down := 1; down < last; down = 2*i + 1 {
		if right := down + 1; right < last && q.entries[right].due < q.entries[down].due {
			down = right
		}
		if moved.due <= q.entries[down].due {
			break
		}
		q.entries[i] = q.entries[down]
		i = down
	}

	if last > 0 {
		q.entries[i] = moved
	}
}

// forEachReady calls offer for the ready partitions, until offer reports that this was the last. A partition that was served must have
// left the queue by then. One that was not served keeps its turn. offer must not add partitions to the queue.
//
// Partitions take turns, so that one with a backlog does not delay the others. But equal turns make the records of a busier
// partition wait longest, and under a quota they time out while newer ones are sent. So overdue batches go first, oldest first.
func (q *queue) forEachReady(now time.Duration, offer func(p *Partition) (served, last bool)) {
	if slices.ContainsFunc(q.entries, func(e queueEntry) bool { return e.due < now }) {
		slices.SortStableFunc(q.entries, func(a, b queueEntry) int { return cmp.Compare(min(a.due, now), min(b.due, now)) })
	}
	kept := q.entries[:0]
	for i, e := range q.entries {
		if e.isStale() {
			continue
		}
		served, last := offer(e.partition)
		if !served {
			kept = append(kept, e)
		}
		if last {
			kept = append(kept, q.entries[i+1:]...)
			break
		}
	}
	clear(q.entries[len(kept):])
	q.entries = kept
}
