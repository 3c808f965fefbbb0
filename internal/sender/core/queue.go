package core

import (
	"cmp"
	"slices"
	"time"
)

// queue is where partitions wait at their leader, ordered by when they are due. Partitions that are due at the same time, such as
// all that are ready, are served in the order in which they came. A partition is in at most one queue, and records its place
// there in Partition.slot. The zero value is an empty queue.
//
// It is a binary heap in one piece of memory, which includes the times, and nothing outside refers to positions in it.
// container/heap, over pointers that each know their position, touches some twenty of them whenever the first one is removed.
// With ten thousand lingering partitions none of them is in a cache, and each costs a hundred nanoseconds. In return, no entry
// can be removed from the middle: a partition that leaves early leaves a stale entry behind, which is skipped when its turn
// comes, or removed when there are too many stale entries.
type queue struct {
	entries []queueEntry
	waiting int // number of entries that are not stale
}

// queueEntry is a partition's entry in a queue. It is stale once the partition has left the queue.
type queueEntry struct {
	partition *Partition
	number    uint64
	due       time.Duration
}

// queueSlot is a partition's place in a queue. The zero value means none.
type queueSlot struct {
	queue  *queue
	number uint64        // of its entry; counts the queues that the partition has left
	due    time.Duration // 0 if the partition is ready
}

// ready reports whether the partition is in a queue and due now.
func (p *queueSlot) ready() bool { return p.queue != nil && p.due == 0 }

// lingers reports whether the partition is in a queue and due at exactly this time.
func (p *queueSlot) lingers(due time.Duration) bool { return p.queue != nil && p.due == due }

// leave removes the partition from its queue, if it is in one.
func (p *queueSlot) leave() {
	if p.queue != nil {
		p.queue.waiting--
		p.queue, p.number = nil, p.number+1
	}
}

// staleSpare is the number of stale entries that a queue may have whatever its length.
const staleSpare = 64

func (e queueEntry) stale() bool { return e.partition.slot.number != e.number }

// add queues a partition that is in no queue until due, or as ready if due is 0. Partitions usually come in the order in which
// they are due, so the entry stays at the end.
func (q *queue) add(p *Partition, due time.Duration) {
	if len(q.entries) > 2*q.waiting+staleSpare { // most partitions leave early, and none is served while its broker is away
		q.entries = slices.DeleteFunc(q.entries, queueEntry.stale)
		slices.SortStableFunc(q.entries, func(a, b queueEntry) int { return cmp.Compare(a.due, b.due) }) // sorted is a heap
	}
	q.waiting++
	p.slot.queue, p.slot.due = q, due
	q.entries = append(q.entries, queueEntry{})
	i := len(q.entries) - 1
	for up := (i - 1) / 2; i > 0 && due < q.entries[up].due; up = (i - 1) / 2 {
		q.entries[i] = q.entries[up]
		i = up
	}
	q.entries[i] = queueEntry{p, p.slot.number, due}
}

// first returns the lingering partition that is due first, or nil. It does not keep the order of ready partitions: use serve for
// these.
func (q *queue) first() *Partition {
	for len(q.entries) > 0 {
		if e := q.entries[0]; !e.stale() {
			return e.partition
		}
		q.drop()
	}
	return nil
}

// drop removes the first entry.
func (q *queue) drop() {
	last := len(q.entries) - 1
	moved, i := q.entries[last], 0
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

// serve calls offer for the ready partitions in their order, until offer reports that this was the last. A partition that was
// served must have left the queue by then. One that was not served keeps its turn. offer must not add partitions to the queue.
func (q *queue) serve(offer func(p *Partition) (served, last bool)) {
	kept := q.entries[:0]
	for i, e := range q.entries {
		if e.stale() {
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
