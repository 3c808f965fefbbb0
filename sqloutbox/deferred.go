package sqloutbox

import (
	"context"
	"encoding/binary"
	"slices"
	"time"
)

// A position costs memory and time until its row is finished, so their number is limited. A topic that accepts no rows must not use
// them up. So its further rows are deferred: the search passes them like any others, but only notes their ids. They get their
// positions later, in the order in which they were found. None of this is saved, because the next relay finds these rows again.

// waitingMax is the number of rows that wait for their topics, from which on these topics are blocked.
const waitingMax = 100_000

// blockedTopics returns the topics whose rows must not get positions now.
func (q *queue) blockedTopics() map[string]bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	positions := q.countLocked(0)
	if positions < q.lease.waitingMax {
		return nil
	}

	// Open rows were read. Those that the producer has not taken are waiting.
	open, waiting := make([]int64, len(q.mu.topicIDs)+1), make([]int64, len(q.mu.topicIDs)+1)
	allWaiting := int64(0)
	for _, p := range q.mu.pages {
		for i, topic := range p.topicIDs {
			if topic == 0 || !isPresent(p.partitionIDs[i]) {
				continue
			}
			open[topic]++
			if p.partitionIDs[i] == 0 {
				waiting[topic]++
				allWaiting++
			}
		}
	}

	blocked := make(map[string]bool)
	for name, topic := range q.mu.topicIDs {
		waits := allWaiting >= q.lease.waitingMax && waiting[topic] > 1      // one row may be on its way from the reader to its partition
		fillsBuffer := positions >= openRowsMax/2 && open[topic] > unreadMax // the producer has room for very many small rows
		if waits || fillsBuffer {
			blocked[name] = true
		}
	}
	return blocked
}

// topicIDLocked returns the number of a topic in page.topicIDs.
func (q *queue) topicIDLocked(name string) int32 {
	topic := q.mu.topicIDs[name]
	if topic == 0 {
		topic = int32(len(q.mu.topicIDs) + 1)
		q.mu.topicIDs[name] = topic
	}
	return topic
}

// deferBlockedTopics begins to defer the rows of blocked topics. Another topic gets positions for a page of its deferred rows, if
// that keeps new rows waiting only briefly. It returns the number of these rows.
func (p *positionAssigner) deferBlockedTopics(ctx context.Context) (resumed int, err error) {
	blocked := p.blockedTopics()
	for topic := range blocked {
		if p.deferred[topic] == nil {
			p.deferred[topic] = new(idQueue)
		}
	}

	for topic, ids := range p.deferred {
		switch {
		case blocked[topic]:
		case ids.isEmpty():
			delete(p.deferred, topic)
		case p.hasRoomUpTo(pageMax):
			return p.resume(ctx, ids)
		}
	}
	return 0, nil
}

// resume gives positions to the first of a topic's deferred rows.
func (p *positionAssigner) resume(ctx context.Context, deferred *idQueue) (resumed int, err error) {
	ids := deferred.take(pageMax)
	slices.Sort(ids)
	rows := make([]rowRef, len(ids))
	p.mu.Lock()
	for i, id := range ids {
		rows[i].id = id
		p.mu.known.remove(id) // the row may be gone
	}
	p.mu.Unlock()

	if added, err := p.assignPositions(ctx, rows); err != nil || !added {
		p.begin = min(p.begin, ids[0]-1)
		p.forgetDeferredRows()
		return 0, err
	}
	return len(ids), nil
}

// splitDeferred removes the rows of deferred topics from the new rows of a search, and returns their ids.
func (p *positionAssigner) splitDeferred(fresh []rowRef) (others []rowRef, deferred []int64) {
	if len(p.foundDeferred) == 0 {
		return fresh, nil
	}
	others = slices.DeleteFunc(fresh, func(r rowRef) bool {
		defers := p.foundDeferred[r.id] != nil
		if defers {
			deferred = append(deferred, r.id)
		}
		return defers
	})
	return others, deferred
}

// deferRows notes the result of splitDeferred.
func (p *positionAssigner) deferRows(ids []int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, id := range ids {
		p.foundDeferred[id].add(id)
		p.mu.known.add(id)
	}
}

// forgetDeferredRows makes searches find all deferred rows again.
func (p *positionAssigner) forgetDeferredRows() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, deferred := range p.deferred {
		for !deferred.isEmpty() {
			for _, id := range deferred.take(pageMax) {
				p.mu.known.remove(id)
				p.begin = min(p.begin, id-1)
			}
		}
	}
}

// steppedScan replaces the search from the first id while rows are deferred, because that would delay other topics.
type steppedScan struct {
	after int64 // noID between two scans
	took  time.Duration
}

// isFullScanDue reports whether the next search begins at the first id.
func (p *positionAssigner) isFullScanDue(now time.Time) bool {
	return p.nextFullScan.IsZero() || now.After(p.nextFullScan) && len(p.deferred) == 0
}

// stepScan looks for late rows among the next ids. If there is one, the next search begins at the first id.
func (p *positionAssigner) stepScan(ctx context.Context) error {
	began := time.Now()
	if began.Before(p.nextFullScan) || p.isFullScanDue(began) {
		p.scan = steppedScan{after: noID}
		return nil
	}

	var rows []rowRef
	var id int64
	err := p.lease.query(ctx, p.lease.pinnedConnection(), func() error {
		rows = append(rows, rowRef{id: id})
		return nil
	}, []any{integer[int64]{&id}}, `select id from {rows} where id > $1 and {is event} order by id limit $2`, p.scan.after, unreadMax)
	if err != nil {
		return err
	}

	p.scan.after = id
	p.scan.took += time.Since(began)
	switch {
	case len(p.lateRows(rows)) > 0:
		p.nextFullScan = time.Time{}
	case len(rows) < unreadMax:
		p.nextFullScan = began.Add(p.fullScanPause(p.scan.took))
	}
	return nil
}

// idQueue is a queue of ids. It keeps their differences, which mostly take one byte.
type idQueue struct {
	differences  []byte
	added, taken int64 // the last ids
}

func (q *idQueue) isEmpty() bool { return len(q.differences) == 0 }

func (q *idQueue) add(id int64) {
	q.differences = binary.AppendVarint(q.differences, id-q.added)
	q.added = id
}

// take removes and returns the first ids, at most the given number.
func (q *idQueue) take(most int) (ids []int64) {
	for len(ids) < most && !q.isEmpty() {
		difference, size := binary.Varint(q.differences)
		q.differences = q.differences[size:]
		q.taken += difference
		ids = append(ids, q.taken)
	}
	return ids
}
