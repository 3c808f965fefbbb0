package folder

import (
	"fmt"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// reportUnreadFiles must be called after all sessions have ended. A signal counts as a normal end, but no run may follow.
func (r *runner) reportUnreadFiles() {
	r.scan(false)
	r.mu.Lock()
	defer r.mu.Unlock()
	a := &fileMatcher{runner: r, folderSnapshot: r.view}
	var paths, removed []string
	for _, e := range r.entries {
		removedUnfinished := e.Pending && e.now.fileStat == fileStat{} // Seen is zero too until the first session has caught up
		if e.isFreeSlot() || e.dormant || e.Closed || e.failure != "" || e.isAtPath() && e.Seen == e.now && !e.wake && !removedUnfinished {
			continue
		}
		if r.recordGrowth(e); e.hasUnreadDeletedFile() {
			removed, e.Pending, r.changes = append(removed, e.Path), true, r.changes+1 // the next run finds the lines, or reports the loss
		} else if e.hasUnreadLines() || slices.ContainsFunc(r.view.rotated[e.Path], func(f *file) bool {
			return f.time().After(e.Modified) && r.byPath[f.path] == nil && a.isUnread(f, e.Path)
		}) {
			paths = append(paths, e.Path)
		}
	}
	for path, c := range r.waiting {
		if a.isUnread(r.view.matched[path], c.log) {
			paths = append(paths, path)
		}
	}
	if len(paths) > 0 {
		r.Notify(fmt.Sprintf("files with unread lines are left for the next run: found %d, such as %s", len(paths), slices.Min(paths)))
	}
	if len(removed) > 0 {
		r.Notify(fmt.Sprintf("deleted files have unread lines, which the next run can only send from an archive or a copy: found %d, such as %s",
			len(removed), slices.Min(removed)))
	}
}

// hasUnreadDeletedFile reports whether the entry's file has unread text, and exists only while it is open.
func (e *fileEntry) hasUnreadDeletedFile() bool {
	if e.held == nil {
		return false
	}
	held, exists := statOpenFile(e.held.Fd())
	return !exists && (e.Pending || e.showsUnreadText(held))
}

// hasUnreadLines checks the entry's file, even if that is deleted, and a later one at its path.
func (e *fileEntry) hasUnreadLines() bool {
	info, err := sysfile.Stat(e.Path)
	switch {
	case err != nil || !e.isAtPath() || tail.Inode(info) != e.Part.Inode:
		held, heldErr := e.held.Stat()
		return e.Pending || err == nil && e.isAtPath() && info.Size() > 0 ||
			heldErr == nil && !e.Compressed && tail.Inode(held) == e.Part.Inode && held.Size() > e.Part.Bytes
	case info.Size() == e.Seen.Size && tail.Inode(info) == e.Seen.Inode:
		return e.Pending
	}
	return e.Pending || info.Size() > 0 && !e.Compressed && (info.Size() < e.Part.Bytes || tail.TextEnd(e.Path, info.Size()) > e.Part.Bytes)
}

// isUnread reports whether a file has other text than the files that were read of a log.
func (a *fileMatcher) isUnread(f *file, log string) bool {
	head := a.readFirstBytes(f)
	return len(head) > 0 && !slices.ContainsFunc(a.family[log], func(e *fileEntry) bool {
		return slices.ContainsFunc(e.texts(), func(text progress) bool {
			verdict, _ := a.compareContent(f, head, text.Part.Fingerprint)
			return verdict == textEqual
		})
	})
}
