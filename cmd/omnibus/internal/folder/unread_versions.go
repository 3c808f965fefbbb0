package folder

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// Later files may come and go at an entry's path while no follower watches it. So the scans record the present one in
// fileEntry.version. Each is reported here, or added to the backlog, which a follower reads or reports.

// isPathWatched reports whether a follower watches the entry's path.
func (e *fileEntry) isPathWatched() bool { return e.running && !e.single }

// hasUnreadVersion reports whether none does, and the path has another file than the entry's.
func (e *fileEntry) hasUnreadVersion() bool { return !e.isPathWatched() && e.now.Inode != e.Part.Inode }

// trackUnreadVersion warns if that file is gone, and records the present one. A deleted file's inode number is reused at once.
func (a *fileMatcher) trackUnreadVersion(e *fileEntry, now pathState) {
	old := e.now
	if old.fileStat == now.fileStat {
		return
	}
	switch {
	case !e.hasUnreadVersion() || old.Size == 0 || old.fileStat == e.Seen.fileStat || a.byPath[e.Path] != e || a.hasVersion(e):
	case old.Rotated != now.Rotated && !e.single:
		e.addVersionToBacklog()
	default:
		a.Notify(fmt.Sprintf("%s had %d unread bytes at %s, and was replaced or removed while it waited: they may be missing",
			e.Path, old.Size, old.time().Format(time.RFC3339)))
	}
	if e.version = nil; !e.isPathWatched() && now.Size > 0 && now.Inode != e.Part.Inode {
		e.version = &tail.FinishedFile{Waiting: true, Inode: now.Inode, Born: sysfile.CreationTime(e.Path), Modified: now.time(), Size: now.Size}
		e.version.Add(bytes.TrimRight(a.readFirstBytes(a.matched[e.Path]), "\x00"))
		a.changes, a.urgent = a.changes+1, a.urgent || old.Inode != now.Inode || old.Size == 0
	}
}

// addVersionToBacklog leaves the unread file to the next follower, which knows whether it was rotated.
func (e *fileEntry) addVersionToBacklog() { e.Late, e.version = e.lateWithVersion(), nil }

// lateWithVersion returns Late with the unread file in its backlog.
func (e *fileEntry) lateWithVersion() []tail.FinishedFile {
	v := e.version
	if v == nil || v.Bytes == 0 || !e.hasUnreadVersion() {
		return e.Late
	}
	return append([]tail.FinishedFile{*v}, slices.DeleteFunc(slices.Clone(e.Late), func(known tail.FinishedFile) bool { // from an earlier run
		return known.Waiting && known.Inode == v.Inode && known.Fingerprint == v.Fingerprint
	})...)
}

// hasVersion reports whether the file that an entry's path had at the last snapshot still matches under some name.
func (a *fileMatcher) hasVersion(e *fileEntry) bool {
	isVersion := func(f *file) bool {
		return f != nil && f.Inode == e.now.Inode &&
			(e.version == nil || e.version.Born.Equal(sysfile.CreationTime(f.path)) && e.version.BeginsFile(f.path) || f.hasChanged())
	}
	if isVersion(a.matched[e.Path]) {
		return true
	}
	for _, f := range a.matched {
		if isVersion(f) {
			return true
		}
	}
	return false
}
