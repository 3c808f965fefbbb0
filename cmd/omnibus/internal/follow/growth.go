package follow

// Most looks find only that the log has grown. They decide about that one file, so their cost does not depend on the number of archives.

import (
	"slices"
	"time"
)

// isResting reports whether a file is a complete archive that was last written long ago. Its folder shows if it is renamed or deleted,
// so it is not polled. listing.renew notices other changes.
func (f *diskFile) isResting(now time.Time) bool {
	if f == nil {
		return false
	}
	isCompleteArchive := f.role == rotated && f.Packed && f.broken == nil
	return isCompleteArchive && now.Sub(time.Unix(0, f.Modified)) > patience
}

// soleChange returns the stream of the live file if nothing else has changed or needs attention, or nil.
func (l *log) soleChange(entries []entry) *stream {
	isOrderly := !l.mustDecide && !l.wait && !l.hasBacklog
	hasAsManyRotations := len(entries) >= 2 && len(entries) == len(l.entries)
	if !isOrderly || !hasAsManyRotations || len(l.streams) == 0 {
		return nil
	}

	s := l.streams[len(l.streams)-1]
	isActive := s.Growing || entries[0].status.size > l.entries[0].status.size
	if !isActive || !slices.Equal(entries[1:], l.entries[1:]) {
		return nil
	}

	isLive := s.Role == live && entries[0].role == live
	isSameFile := s.file != nil && s.Path == entries[0].path && s.file.status.inode == entries[0].status.inode
	if !isLive || !isSameFile || !s.Newest {
		return nil
	}

	needsLook := func(f *diskFile) bool { return f.role == moved || f.broken != nil || f.isPreallocated() }
	if len(s.Copies) > 0 || slices.ContainsFunc(l.files, needsLook) {
		return nil
	}
	return s
}

// lookAtGrowth returns a look at only the live file, or nil unless it has only grown, or has stopped growing.
func (f *follower) lookAtGrowth(l *log, now time.Time) *look {
	entries := f.listing.logs[l.name]
	s := l.soleChange(entries)
	if s == nil {
		return nil
	}

	k := &look{log: l, entries: slices.Clone(entries), grown: s}
	if f.addFiles(k, entries[:1]) == nil {
		f.decide(k, []*stream{s}, now)
		isSame := len(k.streams) == 1 && !k.streams[0].altered
		if isSame && k.files[0].check() == nil {
			return k
		}
	}
	k.close()
	return nil
}

// applyGrowth is apply for the result of lookAtGrowth.
func (f *follower) applyGrowth(k *look, now time.Time) {
	l := k.log
	s := k.grown
	l.files[slices.Index(l.files, s.file)] = k.files[0]
	wasOpen := s.file.handle != nil
	s.file.close()
	f.place(s, k.streams[0], now)

	if !wasOpen && !f.hasHandleFor(s.file) {
		s.file.close()
	}
	l.entries = k.entries
	l.examined = nil
	l.stale = false
	l.due = l.nextLook(now)
}
