package journal

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync/atomic"
)

// RecordGroup is one or more records and an optional note. They are written in one frame, which has one checksum, so after a crash
// the log has all of them or none.
type RecordGroup struct {
	Records []Record
	Note    *Note
}

// maxFrameSize returns an upper bound for the size of a frame with only this group.
func (g RecordGroup) maxFrameSize() (size int, err error) {
	if g.Note != nil {
		size = g.Note.maxEncodedSize()
	}
	for i := range g.Records {
		recordSize, err := maxEncodedSize(&g.Records[i])
		if err != nil {
			return 0, err
		}
		if recordSize > recordBytesMax-size {
			return 0, fmt.Errorf("the records exceed %d bytes in total: store fewer at a time", recordBytesMax)
		}
		size += recordSize
	}
	return frameHeaderBytes + size, nil
}

// FullError means that a record would exceed the size limit of the log.
type FullError struct {
	// Bytes is the size of the log, and BytesMax its limit.
	Bytes, BytesMax int64
	// Needed is the space that the record needs at most.
	Needed int64
	// Topic is set if the log has room, but keeps it for other topics than this one.
	Topic string
}

// Error returns a text with both sizes and how to make room.
func (e *FullError) Error() string {
	return fmt.Sprintf("journal: it is full, with %d bytes of %d: space is freed as records are sent; wait, or raise the limit", e.Bytes, e.BytesMax)
}

// CheckSize returns an error if a group is so large that the log may never have room for it.
func (l *Log) CheckSize(g RecordGroup) error {
	size, err := g.maxFrameSize()
	if err != nil {
		return err
	}

	limit := l.options.BytesMax / 2
	if limit > 0 && int64(size) > limit {
		return fmt.Errorf("the records need up to %d bytes, more than half of the journal's BytesMax (%d): store fewer at a time, "+
			"or raise it", size, l.options.BytesMax)
	}
	return nil
}

// AppendGroup adds a group and returns the position of its first record. Positions begin at 1. It keeps no reference to the group. It
// blocks only while more than TailBytes are to be written, or while the disk accepts no writes. A log that spills must not be
// given a note, because it may never write the group.
func (l *Log) AppendGroup(ctx context.Context, g RecordGroup) (first uint64, err error) {
	for {
		first, err = l.TryAppendGroup(g)
		if !errors.Is(err, ErrWouldBlock) {
			return first, err
		}
		if err := l.WaitForSpace(ctx, g); err != nil {
			return 0, err
		}
	}
}

// TryAppendGroup is like AppendGroup, but returns ErrWouldBlock instead of waiting.
func (l *Log) TryAppendGroup(g RecordGroup) (first uint64, err error) {
	size, err := g.maxFrameSize()
	if err != nil {
		return 0, err
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.appendErrLocked(g, int64(size)); err != nil {
		return 0, err
	}
	if !l.hasSpaceLocked(size) {
		return 0, ErrWouldBlock
	}
	return l.appendLocked(g, size), nil
}

// hasSpaceLocked reports whether there is memory for a record, and a disk that accepts it. Logs that spill do not need the disk.
func (l *Log) hasSpaceLocked(size int) bool {
	if l.mu.diskErr != nil && !l.options.spills() {
		return false
	}
	return l.mu.unsynced == 0 || l.mu.unsynced+int64(size) <= l.options.TailBytes
}

// WaitForSpace blocks until AppendGroup would not block. It returns the context's cause, or an error if nothing more can be appended.
func (l *Log) WaitForSpace(ctx context.Context, g RecordGroup) error {
	size, err := g.maxFrameSize()
	if err != nil {
		return err
	}
	return l.waitUntil(ctx, &l.mu.changed, func() bool { return l.hasSpaceLocked(size) })
}

// appendErrLocked returns an error if a group of this size cannot be appended, even after a wait for the disk.
func (l *Log) appendErrLocked(g RecordGroup, size int64) error {
	var full *FullError
	switch {
	case l.mu.err != nil:
		return l.mu.err
	case l.mu.closing:
		return ErrClosed
	case l.options.BytesMax > 0 && l.mu.bytes+size > l.options.BytesMax:
		full = &FullError{Bytes: l.mu.bytes, BytesMax: l.options.BytesMax, Needed: size}
	case l.isCrowdedLocked(size):
		full = l.checkSharesLocked(g, size)
	default:
		return nil
	}

	l.mu.full = true // also if the group has room: the rest is smaller than a segment, so it must be freed sooner
	if full == nil {
		return nil
	}

	if len(l.mu.segments) == 1 && !l.mu.needsRoll { // the only segment cannot be removed while it is being written
		l.mu.needsRoll = true
		l.wakeWriter()
	}
	return full
}

// appendLocked adds a group to the open frame. A note can only be at the start of a frame, so its group begins a new one.
func (l *Log) appendLocked(g RecordGroup, size int) (first uint64) {
	first = l.mu.next
	b := l.mu.tail.blockFor(size, first, l.mu.synced)
	usedBefore := b.used

	// Continue the open frame, or begin one.
	n := len(l.mu.frames)
	if n > 0 && (l.mu.frames[n-1].block != b || g.Note != nil) {
		l.closeFrameLocked(&l.mu.frames[n-1])
	}
	if n == 0 || l.mu.frames[n-1].closed {
		l.mu.frames = append(l.mu.frames, frame{block: b, start: b.used, first: first})
		b.used += frameHeaderBytes
		if n == 0 && !l.options.spills() {
			l.wakeWriter()
		}
		n++
	}
	f := &l.mu.frames[n-1]

	encoded := b.memory[:b.used]
	if g.Note != nil {
		f.note = new(*g.Note) // a copy, so that the group's records can stay on the caller's stack
		encoded = appendNote(encoded, g.Note)
		l.mu.unsyncedNotes[g.Note.Name] = first
	}
	for i := range g.Records {
		encoded = appendRecord(encoded, &g.Records[i])
	}

	l.mu.next += uint64(len(g.Records))
	b.used = len(encoded)
	b.last = l.mu.next - 1
	f.end = b.used
	f.count += uint32(len(g.Records))

	added := int64(b.used - usedBefore)
	l.mu.unsynced += added
	l.mu.bytes += added

	if l.options.spills() {
		l.mu.appended.broadcast()
		if l.nearMemoryLimitLocked() {
			wake(l.memoryPressure)
		}
	}
	return first
}

// closeFrameLocked ends the growth of a frame, and completes the fields that readers in memory use.
func (l *Log) closeFrameLocked(f *frame) {
	if f.closed {
		return
	}

	f.closed = true
	h := frameHeader{kind: recordsFrame, count: f.count, first: f.first}
	if f.note != nil {
		h.kind = groupFrame
	}
	putBodyFields(f.bytes(), h)

	if l.options.spills() {
		f.block.ready = f.end
	}
}

// readableBytesLocked returns how many bytes of a block readers may read.
func (l *Log) readableBytesLocked(b *block) int {
	n := len(l.mu.frames)
	hasLastFrame := n > 0 && l.mu.frames[n-1].block == b
	if l.options.spills() && hasLastFrame {
		l.closeFrameLocked(&l.mu.frames[n-1])
	}
	return b.ready
}

// requeueLocked takes back frames that could not be written, except those that were released meanwhile.
func (l *Log) requeueLocked(frames []frame) {
	if len(frames) == 0 {
		return
	}
	for i := range frames {
		frames[i].block.readers--
	}
	l.mu.frames = slices.Concat(frames, l.mu.frames)
	l.dropFramesLocked(l.mu.synced + 1)
}

// dropFramesLocked drops the frames that end before a position, and returns their number.
func (l *Log) dropFramesLocked(before uint64) (gone int) {
	for _, f := range l.mu.frames {
		if f.last() >= before {
			break
		}
		l.mu.unsynced -= int64(f.end - f.start)
		l.mu.bytes -= int64(f.end - f.start)
		gone++
	}
	l.mu.frames = slices.Delete(l.mu.frames, 0, gone)
	return gone
}

// LimitCache limits the memory in which records that are on the disk wait for readers. Records that are not may still take
// Options.TailBytes.
func (l *Log) LimitCache(bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.tail.cacheMax = min(bytes, l.mu.tail.bytesMax)
}

// ownTimestampsName is an empty file. It is on the disk before the first record that has the application's own timestamp.
const ownTimestampsName = "own-timestamps"

// ownTimestamps records whether the log has ever had such a record.
type ownTimestamps struct {
	marked atomic.Bool
	saved  bool // the writer owns it
}

// MarkOwnTimestamps must be called before a record is appended whose timestamp is not from this machine's clock. It does not block.
func (l *Log) MarkOwnTimestamps() {
	if !l.HasOwnTimestamps() { // a store for each record would make callers contend
		l.ownTimestamps.marked.Store(true)
	}
}

// HasOwnTimestamps reports whether this process or an earlier one has called MarkOwnTimestamps for a record that the log may have.
func (l *Log) HasOwnTimestamps() bool { return l.ownTimestamps.marked.Load() }

func (t *ownTimestamps) load(d folder) error {
	err := d.touch(ownTimestampsName, os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	t.marked.Store(true) // not saved: its creation may not have been synced
	return withDiskErrorHint(err)
}

// save is called before records are written.
func (t *ownTimestamps) save(d folder) error {
	if t.saved || !t.marked.Load() {
		return nil
	}
	err := d.create(ownTimestampsName, "")
	t.saved = err == nil
	return err
}
