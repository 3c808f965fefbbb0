package follow

import (
	"maps"
	"os"
	"slices"
	"time"
)

// calm is what to poll while no log needs a look. It is one array, because a walk through thousands of logs mostly waits for memory.
type calm struct {
	files []calmFile
	until time.Time // when the first log is due, or zero
	done  bool      // no stream has work
}

type calmFile struct {
	open   *os.File // or nil
	path   string
	status status
}

// newCalm must follow a scan that has found no log due. The result is valid until a log is stale.
func (f *follower) newCalm(now time.Time) *calm {
	c := &calm{done: true}
	for _, name := range slices.Sorted(maps.Keys(f.logs)) {
		l := f.logs[name]
		if !l.due.IsZero() && (c.until.IsZero() || l.due.Before(c.until)) {
			c.until = l.due
		}
		c.done = c.done && !l.wait && !slices.ContainsFunc(l.streams, f.hasWork)
		for _, e := range f.listing.logs[name] {
			seen := l.lastSeen(e.status.inode)
			if seen.isResting(now) {
				continue
			}
			file := calmFile{path: e.path, status: e.status}
			if h := seen.sharedHandle(); h != nil {
				file.open = h.File
			}
			c.files = append(c.files, file)
		}
	}
	return c
}

// lasts reports whether no log is due, and no file has changed.
func (c *calm) lasts(now time.Time) bool {
	return (c.until.IsZero() || now.Before(c.until)) && !slices.ContainsFunc(c.files, calmFile.hasChanged)
}

func (f calmFile) hasChanged() bool {
	if f.open != nil {
		return statOpen(f.open) != f.status
	}
	now, _ := statPath(f.path)
	return now != f.status
}
