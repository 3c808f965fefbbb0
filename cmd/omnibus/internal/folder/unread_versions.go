package folder

import (
	"bytes"
	"fmt"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// While an entry waits for its session, later files may come and go at its path. No follower sees them.

// unreadVersion identifies such a file. Its inode number does not, because a deleted file's is reused at once.
type unreadVersion struct {
	born time.Time
	head tail.Fingerprint
}

// hasUnreadVersion reports whether the entry waits, and its path has another file than its own.
func (e *fileEntry) hasUnreadVersion() bool {
	return !e.running && (e.queued || e.after != nil) && e.now.Inode != e.Part.Inode
}

// trackUnreadVersion warns if that file is gone, and records the present one.
func (a *fileMatcher) trackUnreadVersion(e *fileEntry, now pathState) {
	old := e.now
	if old.fileStat == now.fileStat {
		return
	}
	if e.hasUnreadVersion() && old.Size > 0 && old.fileStat != e.Seen.fileStat && old.Rotated == now.Rotated && a.byPath[e.Path] == e && !a.hasVersion(e) {
		a.Notify(fmt.Sprintf("%s had %d unread bytes at %s, and was replaced or removed while it waited: they may be missing",
			e.Path, old.Size, old.time().Format(time.RFC3339)))
	}
	if e.version = nil; now.Size > 0 && now.Inode != e.Part.Inode {
		e.version = &unreadVersion{born: sysfile.CreationTime(e.Path)}
		e.version.head.Add(bytes.TrimRight(a.readFirstBytes(a.matched[e.Path]), "\x00"))
	}
}

// hasVersion reports whether the file that an entry's path had at the last snapshot still matches under some name.
func (a *fileMatcher) hasVersion(e *fileEntry) bool {
	isVersion := func(f *file) bool {
		return f != nil && f.Inode == e.now.Inode &&
			(e.version == nil || e.version.born.Equal(sysfile.CreationTime(f.path)) && e.version.head.BeginsFile(f.path) || f.hasChanged())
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
