package folder

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A copy that a rotation is making must not get an entry, which would send it again or count as finished too early. logrotate's renamecopy
// renames a log to app.log.tmp, runs its scripts, copies that to app.log.1 and deletes it. The follower of app.log waits for this itself.

// copyingNotice is the wait after which the user is told of it.
const copyingNotice = 10 * time.Second

// awaitsCopy reports whether a file is one of those two, and needs no entry so far.
func (a *fileMatcher) awaitsCopy(f *file) bool {
	return slices.ContainsFunc(f.origins, func(o rotationSource) bool {
		i := slices.IndexFunc(a.rotated[o.log], func(f *file) bool { return f.hasRelation(tail.Temporary, o.log) })
		if i < 0 {
			return false
		}
		original := a.rotated[o.log][i]
		if !slices.ContainsFunc(a.family[o.log], original.wasReadBy) {
			return a.awaitsCopyOfUnreadLog(f, original, o.log)
		}
		return f.Size > 0 && f.Size < original.Size && tail.IsCopyName(f.path, o.log, false) && a.isCopyOf(f, original) && a.skipIncompleteCopy(f, original)
	})
}

// skipIncompleteCopy reports whether a file is still growing, or has only text of its original. It then records that, because after a kill of
// logrotate the copy stays incomplete, and outlasts the original.
func (a *fileMatcher) skipIncompleteCopy(f, original *file) (skipped bool) {
	if f.changedWithin(settleTime) {
		a.stale = true
		return true
	}
	var sum tail.Fingerprint
	var readErr error
	err := a.withContent(f, func(text tail.File) { _, readErr = io.Copy(&sum, text) })
	if err == nil && readErr == nil {
		err = a.withContent(original, func(text tail.File) { skipped = sum.IsPrefixOf(text) })
	}
	if err == errChanged || f.hasChanged() {
		a.stale = true
		return true
	}
	if skipped {
		a.recordCopy(f)
	}
	return skipped
}

// awaitsCopyOfUnreadLog lets both files wait until neither has changed for tail.CopyTimeout. Without a copy, the original waits no longer
// than that, because a program may keep writing to a file with such a name.
func (a *fileMatcher) awaitsCopyOfUnreadLog(f, original *file, log string) bool {
	isRecentCopy := func(f *file) bool { return f.changedWithin(tail.CopyTimeout) && a.isCopyOf(f, original) }
	if f != original && !isRecentCopy(f) {
		return false
	}
	c := a.updatePendingFile(f, log)
	waited := time.Since(c.first)
	if f == original && (waited > tail.CopyTimeout || !f.changedWithin(tail.CopyTimeout)) && !slices.ContainsFunc(a.rotated[log], isRecentCopy) {
		return false
	}
	if waited > copyingNotice {
		a.notifyOnce(fmt.Sprintf("%s has the name that logrotate's renamecopy gives a log, so it waits for its copy, or for a minute without one: "+
			"if it is an upload, add --exclude '*.tmp'", original.path))
	}
	a.waiting[f.path], c.passive = c, false
	return true
}

// wasReadBy reports whether an entry has read from the file.
func (f *file) wasReadBy(e *fileEntry) bool {
	return e.Path != f.path && slices.ContainsFunc(e.texts(), f.hasInodeOf)
}

// isCopyOf reports whether a file is a complete or incomplete copy of another one, or that one has changed too much to tell.
func (a *fileMatcher) isCopyOf(f, original *file) bool {
	if f == original || f.Modified < original.Modified || f.Size > original.Size || original.Size == 0 {
		return false
	}
	return bytes.HasPrefix(a.readFirstBytes(original), a.readFirstBytes(f)) || original.hasShrunk()
}

// awaitsTruncation reports whether a file like app.1.log has the beginning of its log. If copytruncate is making it, only the truncation
// shows that it is no separate log.
func (a *fileMatcher) awaitsTruncation(f *file, logs []*fileEntry) bool {
	return f.changedWithin(tail.CopyTimeout) && slices.ContainsFunc(logs, func(e *fileEntry) bool {
		log := a.matched[e.Path]
		if log == nil || f.Size > log.Size || tail.IsCopyName(f.path, e.Path, false) || !tail.IsCopyName(f.path, e.Path, true) {
			return false
		}
		head := a.readFirstBytes(f)
		return hasTimeOrIsLong(head) && (bytes.HasPrefix(a.readFirstBytes(log), head) || log.hasShrunk())
	})
}

// hasShrunk reports whether a file was truncated or removed since the snapshot.
func (f *file) hasShrunk() bool {
	info, err := sysfile.Stat(f.path)
	return err != nil || info.Size() < f.Size
}

func (f *file) changedWithin(d time.Duration) bool {
	return time.Since(time.Unix(0, f.Changed)).Abs() < d
}
