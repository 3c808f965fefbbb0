package journal

import "context"

// Append adds a record and returns its position. Positions begin at 1. Append keeps no reference to the record. It blocks only
// while more than TailBytes are to be written, or while the disk accepts no writes.
func (l *Log) Append(r *Record) (position uint64, err error) {
	return l.AppendContext(context.Background(), r)
}

// AppendContext is like Append, but stops waiting when ctx ends.
func (l *Log) AppendContext(ctx context.Context, r *Record) (position uint64, err error) {
	size, err := encodedMax(r)
	if err != nil {
		return 0, err
	}
	size += frameHeaderBytes
	l.mu.Lock()
	defer l.mu.Unlock()
	for {
		if err := l.refusalLocked(int64(size)); err != nil {
			return 0, err
		}
		if l.fitsLocked(size) {
			return l.appendLocked(r, size), nil
		}
		if err := l.waitLocked(ctx, &l.mu.changed); err != nil {
			return 0, err
		}
	}
}

// fitsLocked reports whether there is memory for a record, and a disk that accepts it. Logs that spill do not need the disk.
func (l *Log) fitsLocked(size int) bool {
	if l.mu.trouble != nil && !l.options.spills() {
		return false
	}
	return l.mu.unsynced == 0 || l.mu.unsynced+int64(size) <= l.options.TailBytes
}

// WaitRoom blocks until Append would not block. It returns the context's cause, or an error if nothing more can be appended.
func (l *Log) WaitRoom(ctx context.Context, r *Record) error {
	size, err := encodedMax(r)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for !l.fitsLocked(size + frameHeaderBytes) {
		if l.mu.err != nil {
			return l.mu.err
		}
		if err := l.waitLocked(ctx, &l.mu.changed); err != nil {
			return err
		}
	}
	return nil
}

// refusalLocked returns an error if a record of this size cannot be appended, even after a wait.
func (l *Log) refusalLocked(size int64) error {
	switch {
	case l.mu.err != nil:
		return l.mu.err
	case l.mu.closing:
		return ErrClosed
	case l.options.BytesMax > 0 && l.mu.bytes+size > l.options.BytesMax:
		l.mu.full = true
		if len(l.mu.segments) == 1 && !l.mu.crowded { // the only segment cannot be removed while it is being written
			l.mu.crowded = true
			l.wakeWriter()
		}
		return &FullError{Bytes: l.mu.bytes, BytesMax: l.options.BytesMax, Needed: size}
	}
	return nil
}

func (l *Log) appendLocked(r *Record, size int) uint64 {
	position := l.mu.next
	b := l.mu.tail.blockFor(size, position, l.mu.synced)
	before := b.used
	n := len(l.mu.frames)
	if n > 0 && l.mu.frames[n-1].block != b {
		l.closeLocked(&l.mu.frames[n-1])
	}
	if n == 0 || l.mu.frames[n-1].closed {
		l.mu.frames = append(l.mu.frames, frame{block: b, start: b.used, first: position})
		b.used += frameHeaderBytes
		if n == 0 && !l.options.spills() {
			l.wakeWriter()
		}
		n++
	}
	b.last = position
	b.used = len(appendRecord(b.memory[:b.used], r))
	f := &l.mu.frames[n-1]
	f.end = b.used
	f.count++
	l.mu.next++
	l.mu.unsynced += int64(b.used - before)
	l.mu.bytes += int64(b.used - before)
	if l.options.spills() {
		l.mu.appended.happen()
		if l.crowdedLocked() {
			wake(l.crowd)
		}
	}
	return position
}
