package folder

import (
	"fmt"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// logrotate's renamecopy renames a log to app.log.tmp, runs its scripts, copies that to app.log.1 and deletes it. The follower of a known log
// waits for this. The files of a new log wait here.

// copyingMax is how long they wait.
const copyingMax = time.Minute

// uncopiedFileOf returns the temporary file of a log, if it has text from after the first start, and else nil.
func (a *fileMatcher) uncopiedFileOf(log string) *file {
	for _, f := range a.rotated[log] {
		if tail.HasLogName(log) && f.hasRelation(tail.Temporary, log) && f.Size > 0 && !f.time().Before(a.since) {
			return f
		}
	}
	return nil
}

// awaitsCopy reports whether a log without an entry has a file that is about to be copied.
func (a *fileMatcher) awaitsCopy(log string) bool {
	f := a.uncopiedFileOf(log)
	return f != nil && a.byPath[log] == nil && f.wasJustRenamed()
}

// followsUncopiedLog reports whether a new log must wait, because its entry would begin after that copy. It warns if the wait is over.
func (a *fileMatcher) followsUncopiedLog(log *file) bool {
	if a.awaitsCopy(log.path) {
		return true
	}
	if f := a.uncopiedFileOf(log.path); f != nil && !f.matched && !a.selection.excludes(f.path) {
		a.notifyOnce(fmt.Sprintf("%s has the name that logrotate's renamecopy gives a log, and %s is sent without waiting for its copy: "+
			"if it has log lines, they may be missing or out of order", f.path, log.path))
	}
	return false
}

// mayBeBeingCopied reports whether a file like app.log.tmp may be a new log that logrotate's renamecopy is about to replace by a copy.
func (a *fileMatcher) mayBeBeingCopied(f *file) bool {
	return f.wasJustRenamed() && slices.ContainsFunc(f.origins, func(o rotationSource) bool {
		return o.relation == tail.Temporary &&
			(a.awaitsCopy(o.log) || slices.ContainsFunc(a.rotated[o.log], func(f *file) bool { return f.changedWithin(settleTime) }))
	})
}

// mayBeIncompleteCopy reports whether a file like app.log.1 may be that copy. With an entry, it would count as finished too early, and
// the next log would not wait for its rest.
func (a *fileMatcher) mayBeIncompleteCopy(f *file) bool {
	return slices.ContainsFunc(f.origins, func(o rotationSource) bool {
		return o.relation != tail.Temporary && slices.ContainsFunc(a.rotated[o.log], func(original *file) bool {
			return original.hasRelation(tail.Temporary, o.log) && original.wasJustRenamed() && f.Modified >= original.Modified && f.Size < original.Size
		})
	})
}

// wasJustRenamed is false for a file that is being written, because a write sets both times.
func (f *file) wasJustRenamed() bool { return f.Changed > f.Modified && f.changedWithin(copyingMax) }

func (f *file) changedWithin(d time.Duration) bool {
	return time.Since(time.Unix(0, f.Changed)).Abs() < d
}
