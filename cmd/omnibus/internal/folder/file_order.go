package folder

import (
	"cmp"
	"math"
	"path/filepath"
	"slices"
	"time"
)

// A key may have records in several files. With Config.Ordered, the files that wait are therefore read one at a time, the oldest first.
// Rotated logs without a date take no turns: they are written at the same time, and their followers may have to wait. The methods here need
// runner.mu.

const (
	// turnBytesSpare is how much a file may grow during its turn. A log that grows faster than it is read must not block the others.
	turnBytesSpare = 1 << 20
	// barrierWaitMax is how long files wait for an older one that is not being read.
	barrierWaitMax = 10 * time.Second
	never          = math.MaxInt64
)

// fileOrder decides which file is next.
type fileOrder struct {
	turn *readSession // the one for which other files wait, or nil
	// barrier is the least unreadSince of the files that are not queued for a turn. blocked is since when it holds up the queue.
	barrier int64
	blocked time.Time
	check   orderCheck
}

// turnKey is the place of a file in the order.
type turnKey struct {
	time int64
	path string
}

func (k turnKey) compare(other turnKey) int {
	if k.time != other.time || k.path == other.path {
		return cmp.Compare(k.time, other.time)
	}
	return compareNames(k.path, other.path)
}

// takesTurn reports whether an entry must wait for the older files. One that has left its path is first searched for without a turn.
func (r *runner) takesTurn(e *fileEntry) bool {
	if !e.isAtPath() {
		return r.Ordered && e.Pending && e.held != nil
	}
	if e.date != "" && e.now.Rotated != 0 {
		return r.Ordered
	}
	if e.now.Inode == 0 && e.now.Rotated != 0 { // it was compressed or renamed while it waited
		return r.Ordered && e.Pending && len(e.Earlier) == 0
	}
	unread := e.mayBeSpoolFile() && e.Pending && e.Lines == 0 // it may begin with a file like orders.json.1
	return r.Ordered && e.now.Size > 0 && (e.now.Rotated == 0 || e.mayBeSpoolFile()) && (e.now.Inode == e.Part.Inode || unread)
}

// wouldTakeTurn reports whether an entry takes no turn only because its file is empty.
func (r *runner) wouldTakeTurn(e *fileEntry) bool {
	filled := *e
	filled.now.Size++
	return e.Part.Bytes == 0 && !r.takesTurn(e) && r.takesTurn(&filled)
}

// mayBeSpoolFile reports whether only other names suggest that a file is a log, as orders-2.json does for orders.json.
func (e *fileEntry) mayBeSpoolFile() bool {
	return len(e.Earlier) == 0 && (filepath.Ext(e.Path) != ".log" || e.date != "")
}

// barrierTime is unreadSince, but does not hold up the file for which the entry waits.
func (e *fileEntry) barrierTime() int64 {
	if e.after == nil || e.after.unblocksSuccessors() || !e.after.isAtPath() || e.after.unreadSince() == never {
		return e.unreadSince()
	}
	return max(e.unreadSince(), e.after.unreadSince())
}

// unreadSince returns the time by which the entry's unread text is ordered, or never.
func (e *fileEntry) unreadSince() int64 {
	since := e.oldestUnreadTime()
	if since != never && e.timeLimit != 0 {
		return min(since, e.timeLimit)
	}
	return since
}

// oldestUnreadTime returns the modification time of the entry's oldest file that may have unread text, or never.
func (e *fileEntry) oldestUnreadTime() int64 {
	switch {
	case e.isFreeSlot() || e.dormant || e.Closed || e.failure != "" || e.running && e.stalled:
		return never
	case e.isAtPath() && e.isUpToDate() && !e.queued:
		return never
	case e.now.Inode != e.Part.Inode && (e.Pending || e.now.Rotated != 0):
		return e.Modified.UnixNano()
	case e.Pending && e.Lines > 0 && e.now.Size > 0 && e.now.Size == e.Part.Length: // touching it does not interrupt its turn
		return min(e.Modified.UnixNano(), e.now.Modified)
	case e.now.Size > 0, e.date != "" && e.now.Rotated != 0:
		return e.now.Modified
	}
	return never
}

// isUpToDate reports whether all text at the entry's path is stored. Without a file there, only the rotated files can show that.
func (e *fileEntry) isUpToDate() bool {
	if e.now.fileStat == (fileStat{}) {
		return e.Seen == e.now && !(e.running && e.Pending)
	}
	return e.Seen.Inode == e.now.Inode && e.Seen.Size == e.now.Size && e.Seen.Modified == e.now.Modified
}

// orderQueue puts the entries that take no turns first, and sets the barrier.
func (r *runner) orderQueue() {
	r.limitTimesByDates()
	var first, turns []*fileEntry
	for _, e := range r.queue {
		if r.takesTurn(e) {
			turns = append(turns, e)
		} else {
			first = append(first, e)
		}
	}
	slices.SortFunc(turns, func(a, b *fileEntry) int {
		return turnKey{a.unreadSince(), a.Path}.compare(turnKey{b.unreadSince(), b.Path})
	})
	o := &r.order
	r.queue, o.barrier = append(first, turns...), never
	if len(turns) == 0 {
		o.blocked = time.Time{}
	}
	for _, e := range r.entries {
		finished := !r.runsForever() && e.ran && e.isAtPath() && !e.running && !e.queued
		if !finished && !(e.queued && r.takesTurn(e)) && (o.turn == nil || o.turn.entry != e) {
			o.barrier = min(o.barrier, e.barrierTime())
			if e.running && len(turns) > 0 && e.barrierTime() < turns[0].unreadSince() { // its backlog has an end
				o.blocked = time.Time{}
			}
		}
	}
	for _, c := range r.waiting {
		if !c.passive {
			o.barrier = min(o.barrier, c.Modified)
		}
	}
}

// mayBegin reports whether the entry that is next may have its turn.
func (o *fileOrder) mayBegin(e *fileEntry) bool {
	switch {
	case o.turn != nil:
		return false
	case e.unreadSince() <= o.barrier:
		o.blocked = time.Time{}
		return true
	case o.blocked.IsZero():
		o.blocked = time.Now()
	}
	return time.Since(o.blocked) > barrierWaitMax
}

// endTurn lets the next file begin, unless this one still has older text.
func (s *readSession) endTurn() {
	if e := s.entry; e.awaited && e.unblocksSuccessors() {
		e.awaited = false
		s.unblocked.Store(true)
		s.wakeLoop()
	}
	if o := &s.order; o.turn == s {
		o.turn, o.barrier = nil, min(o.barrier, s.entry.unreadSince())
		s.wakeLoop()
	}
}
