package folder

import (
	"path/filepath"
	"regexp"
	"slices"
	"time"
)

// catchUpMax is how long a check waits for entries before it is done without the files of their logs.
const catchUpMax = 5 * time.Second

// catchUp tracks the entries that have yet to read what their logs had at a time. An entry that has caught up once is not tracked
// again, because in a busy folder there is no moment at which all are idle.
type catchUp struct {
	since, began time.Time
	behind       []*fileEntry
	// These are the paths of the entries that are behind, and the first words of those that have not failed.
	paths, words map[string]bool
}

// startCatchUp must be called after a scan that began after since.
func (r *runner) startCatchUp(since time.Time) *catchUp {
	r.mu.Lock()
	defer r.mu.Unlock()
	return &catchUp{since: since, began: time.Now(), behind: slices.Clone(r.entries)}
}

// updateCatchUp reports whether to stop waiting.
func (r *runner) updateCatchUp(c *catchUp) (done bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c.behind = slices.DeleteFunc(c.behind, func(e *fileEntry) bool { return !r.isBehind(e, c.since) })
	c.paths, c.words = make(map[string]bool), make(map[string]bool)
	for _, e := range c.behind {
		if c.paths[e.Path] = true; e.failure == "" { // a failed one may never catch up
			c.words[firstWord(e.Path)] = true
		}
	}
	return len(c.words) == 0 || time.Since(c.began) > catchUpMax
}

// isBehind reports whether an entry may not have read all that its log had at a time.
func (r *runner) isBehind(e *fileEntry, since time.Time) bool {
	busy := e.running || e.failure != "" || e.after != nil && !e.after.unblocksSuccessors() || !e.isAtPath() && !e.Closed
	return !e.isFreeSlot() && !e.dormant && !e.caughtUp.After(since) && (busy || r.needsSession(e))
}

// hasRead reports whether no entry that is behind may still read a file of a log.
func (c *catchUp) hasRead(log string) bool { return !c.paths[log] && !c.words[firstWord(log)] }

var letters = regexp.MustCompile(`\pL+`)

// firstWord returns what a log has in common with its rotated files in any folder, even if these seem to be other logs.
func firstWord(path string) string { return letters.FindString(filepath.Base(path)) }
