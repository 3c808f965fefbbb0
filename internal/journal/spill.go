package journal

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"
)

// With Options.SpillAfter, records that are released before they are written never are written, and the next segment begins
// after them. So a process may die with records that were never written, although brokers know their positions. Also, a folder
// may be a copy: from before the last process, or of a folder that another process uses. So if Options.Lives is set, the
// positions of each process begin at another multiple of lifePositions.
const lifePositions = 1 << 40

// Life returns the number of the process that used a position. Between processes, records may be missing.
func Life(position uint64) uint64 { return position / lifePositions }

// NextLife returns the first position of the next process.
func NextLife(position uint64) uint64 { return (Life(position) + 1) * lifePositions }

// begin returns the first position of a process, given the position after the last record.
func (o *Options) begin(next uint64) uint64 {
	if !o.spills() && (!o.Lives || next == 1) {
		return next
	}
	return NextLife(next)
}

func (o *Options) spills() bool { return o.SpillAfter > 0 }

// Orderly reports whether the previous process closed the log, so that the log has all records that the process kept.
func (l *Log) Orderly() bool { return l.orderly }

// KeepOrderly makes the next process get the same result from Orderly. It is for a process that sends nothing, and so does not deal
// with the requests of one that crashed.
func (l *Log) KeepOrderly() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.passing = true
}

// SpillAfter returns Options.SpillAfter.
func (l *Log) SpillAfter() time.Duration { return l.options.SpillAfter }

// Again returns Options.Again.
func (l *Log) Again() bool { return l.options.Again }

// Crowd returns a channel that receives an element when the log becomes Crowded.
func (l *Log) Crowd() <-chan struct{} { return l.crowd }

// Crowded reports whether records that were neither written nor released take half of the memory.
func (l *Log) Crowded() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.crowdedLocked()
}

func (l *Log) crowdedLocked() bool { return l.mu.unsynced > l.options.TailBytes/2 }

// Spilled reports whether there are records on the disk that were not released.
func (l *Log) Spilled() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.segments[len(l.mu.segments)-1].last >= l.mu.released
}

// Write starts writing all records that were appended so far and not released. It does nothing if the saved marks are too old.
func (l *Log) Write() { l.wakeWriter() }

// Marked notes that, according to saved marks, no record before a position is needed. The records after it can then be written.
func (l *Log) Marked(before uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.marked = max(l.mu.marked, before)
}

var errUnmarked = errors.New("the log was closed before")

// unmarkedErr returns why the next records cannot be written.
func (l *Log) unmarkedErr() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return fmt.Errorf("what was sent before the next records is not saved: %w", cmp.Or(l.mu.unmarked, errUnmarked))
}

// writableLocked reports whether the next records may be written. If there is a gap between them and the records on the disk,
// saved marks must first show that the records in the gap were sent.
func (l *Log) writableLocked() bool {
	if len(l.mu.frames) == 0 {
		return true
	}
	written := l.mu.segments[len(l.mu.segments)-1].last
	return l.mu.frames[0].first <= max(written+1, l.mu.marked)
}

// Release notes that this process no longer needs any record before a position. It reports whether that freed memory.
func (l *Log) Release(before uint64) bool {
	before = l.settled(before)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.released = max(l.mu.released, before)
	if !l.options.spills() || before <= l.mu.synced+1 {
		return false
	}
	gone := l.dropLocked(before)
	l.mu.synced = before - 1
	l.changedLocked()
	return gone > 0
}

// dropLocked drops the frames that end before a position, and returns their number.
func (l *Log) dropLocked(before uint64) (gone int) {
	for _, f := range l.mu.frames {
		if f.endPosition() > before {
			break
		}
		l.mu.unsynced -= int64(f.end - f.start)
		l.mu.bytes -= int64(f.end - f.start)
		gone++
	}
	l.mu.frames = slices.Delete(l.mu.frames, 0, gone)
	return gone
}

// orderlyEnd reports whether the log may be marked as closed with all remaining records. That is not so if records were
// released that the saved marks do not cover.
func (l *Log) orderlyEnd() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.passing {
		return l.orderly
	}
	return !l.options.spills() || l.mu.released <= l.mu.marked
}

// Has reports whether there is a record at a position.
func (l *Log) Has(position uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for held := range l.heldLocked(position) {
		return held.first == position
	}
	return false
}
