package journal

import (
	"cmp"
	"errors"
	"fmt"
	"time"
)

// With Options.SpillAfter, records that are released before they are written never are written, and the next segment begins
// after them. So a process may die with records that were never written, although brokers know their positions. Also, a folder
// may be a copy: from before the last process, or of a folder that another process uses. So if Options.Generations is set, the
// positions of each process begin at another multiple of generationPositions.
const generationPositions = 1 << 40

// Generation returns the number of the process that used a position. Between processes, records may be missing.
func Generation(position uint64) uint64 { return position / generationPositions }

// NextGeneration returns the first position of the next process.
func NextGeneration(position uint64) uint64 { return (Generation(position) + 1) * generationPositions }

// firstPosition returns the first position of a process, given the position after the last record.
func (o *Options) firstPosition(next uint64) uint64 {
	beginsGeneration := o.spills() || (o.Generations && next != 1)
	if beginsGeneration {
		return NextGeneration(next)
	}
	return next
}

// PreserveShutdownState makes the next process get the same Verdict.Crashed. It is for a process that sends nothing, and so does not deal
// with the requests of one that crashed.
func (l *Log) PreserveShutdownState() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.keepShutdownState = true
}

// SpillAfter returns Options.SpillAfter.
func (l *Log) SpillAfter() time.Duration { return l.options.SpillAfter }

// ResendsInDoubt returns Options.Resend.
func (l *Log) ResendsInDoubt() bool { return l.options.Resend }

// MemoryPressure returns a channel that receives an element when the log becomes NearMemoryLimit.
func (l *Log) MemoryPressure() <-chan struct{} { return l.memoryPressure }

// NearMemoryLimit reports whether records that were neither written nor released take half of the memory.
func (l *Log) NearMemoryLimit() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.nearMemoryLimitLocked()
}

func (l *Log) nearMemoryLimitLocked() bool { return l.mu.unsynced > l.options.TailBytes/2 }

// HasSpilledRecords reports whether there are records on the disk that were not released.
func (l *Log) HasSpilledRecords() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lastSegmentLocked().last >= l.mu.released
}

// StartSpill starts writing all records that were appended so far and not released. It does nothing if the saved checkpoints are too old.
func (l *Log) StartSpill() { l.wakeWriter() }

// setCheckpointPosition records that, according to saved checkpoints, no record before a position is needed. The records after it can then be written.
func (l *Log) setCheckpointPosition(before uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.checkpointed = max(l.mu.checkpointed, before)
}

var errNoCheckpoint = errors.New("the log is already closed")

// unwritableErr returns why the next records cannot be written.
func (l *Log) unwritableErr() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return fmt.Errorf("cannot save the checkpoint that must precede the next records: %w", cmp.Or(l.mu.checkpointErr, errNoCheckpoint))
}

// writableLocked reports whether the next records may be written. If there is a gap between them and the records on the disk,
// saved checkpoints must first show that the records in the gap were sent.
func (l *Log) writableLocked() bool {
	if len(l.mu.frames) == 0 {
		return true
	}
	written := l.lastSegmentLocked().last
	return l.mu.frames[0].first <= max(written+1, l.mu.checkpointed)
}

// ReleaseBefore records that this process no longer needs any record before a position. It reports whether that freed memory.
func (l *Log) ReleaseBefore(before uint64) bool {
	before = l.removablePosition(before)

	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.released = max(l.mu.released, before)
	if !l.options.spills() || before <= l.mu.synced+1 {
		return false
	}

	gone := l.dropFramesLocked(before)
	l.mu.synced = before - 1
	l.notifyChangedLocked()
	return gone > 0
}

// canMarkCleanShutdown reports whether the log may be marked as closed with all remaining records. That is not so if records were
// released that the saved checkpoints do not cover.
func (l *Log) canMarkCleanShutdown() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.keepShutdownState {
		return !l.verdict.Crashed
	}
	return !l.options.spills() || l.mu.released <= l.mu.checkpointed
}
