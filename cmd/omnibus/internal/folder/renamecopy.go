package folder

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// logrotate's renamecopy renames a log to app.log.tmp, runs its scripts, copies that to app.log.1 and deletes it. Both files may grow
// meanwhile, so neither gets an entry, which would count as finished too early. The follower of app.log waits for the copy itself.

// copyingNotice is the wait after which the user is told of it.
const copyingNotice = 10 * time.Second

// awaitsCopy reports whether a file is one of these two. It waits until neither has changed for tail.CopyTimeout. Without a copy, it
// waits no longer than that, because a program may keep writing to a file with such a name.
func (a *fileMatcher) awaitsCopy(f *file) bool {
	for _, o := range f.origins {
		i := slices.IndexFunc(a.rotated[o.log], func(f *file) bool { return f.hasRelation(tail.Temporary, o.log) })
		if i < 0 {
			continue
		}
		original := a.rotated[o.log][i]
		isRecentCopy := func(f *file) bool { return f.changedWithin(tail.CopyTimeout) && a.isCopyOf(f, original) }
		if f != original && !isRecentCopy(f) {
			continue
		}
		c := a.updatePendingFile(f, o.log)
		waited := time.Since(c.first)
		if f == original && (waited > tail.CopyTimeout || !f.changedWithin(tail.CopyTimeout)) && !slices.ContainsFunc(a.rotated[o.log], isRecentCopy) {
			continue
		}
		if waited > copyingNotice {
			a.notifyOnce(fmt.Sprintf("%s has the name that logrotate's renamecopy gives a log: waiting for its copy, until there was no progress for a minute; "+
				"if it is an upload, add '*.tmp' to --exclude", original.path))
		}
		a.waiting[f.path], c.passive = c, false
		return true
	}
	return false
}

// isCopyOf reports whether a file may be a complete or incomplete copy of another one.
func (a *fileMatcher) isCopyOf(f, original *file) bool {
	if f == original || f.Modified < original.Modified || f.Size > original.Size || original.Size == 0 {
		return false
	}
	return bytes.HasPrefix(a.readFirstBytes(original), a.readFirstBytes(f)) || original.hasChanged() || f.hasChanged()
}

func (f *file) changedWithin(d time.Duration) bool {
	return time.Since(time.Unix(0, f.Changed)).Abs() < d
}
