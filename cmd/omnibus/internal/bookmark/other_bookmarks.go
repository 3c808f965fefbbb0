package bookmark

import (
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// A command whose arguments change may get a new bookmark. This file warns of what the old one leaves unsent, or has sent already.

// warnOfUnfinishedBookmark reports a bookmark of other files if one of them is gone and was not sent to its end. No run opens it again.
func (w *Job) warnOfUnfinishedBookmark(c *bookmarkCandidate) {
	for _, in := range c.state.Inputs {
		if !c.state.Followed && !c.state.Finished && !in.Complete && !exists(in.Name) {
			w.Notify(fmt.Sprintf("%s was not sent completely, and is missing: list it again, under any name, or delete %s to skip the rest of it",
				in.Name, c.path))
			return
		}
	}
}

// abandonedAgeMax is how long after its last run a bookmark may still be the predecessor of a new one.
const abandonedAgeMax = 48 * time.Hour

// warnOfAbandonedBookmarks names the logs of other bookmarks that have unsent lines, as yesterday's app-$(date +%F).log does.
func (w *Job) warnOfAbandonedBookmarks(paths []string) {
	for _, path := range paths {
		var s state
		if info, err := os.Stat(path); err != nil || time.Since(info.ModTime()) > abandonedAgeMax || s.read(path) != nil || s.Topic != w.Topic {
			continue
		}
		name := s.logWithUnsentLines()
		if name != "" && !slices.ContainsFunc(w.Files, func(file string) bool { return canonicalPath(file) == canonicalPath(name) }) {
			w.Notify(fmt.Sprintf("%s may have lines that were not sent with its bookmark %s: unless another command sends it, run this one for it too; "+
				"if the log's name changes, use a pattern in quotes", name, path))
		}
	}
}

// logWithUnsentLines returns the name of the last input if it has text that is not known to be sent, or is a log that is gone.
func (s *state) logWithUnsentLines() string {
	if len(s.Inputs) == 0 {
		return ""
	}
	in := &s.Inputs[len(s.Inputs)-1]
	switch info, err := os.Stat(in.Name); {
	case err != nil && (s.Followed || tail.MayBeActiveLog(in.Name, in.Modified)):
	case err == nil && (info.Size() != in.Listed.Size || info.Size() > 0 && (!s.Settled || s.ReadAhead || !s.Followed && !in.Complete)):
	default:
		return ""
	}
	return in.Name
}

// warnOfUnusedBookmark reports the default bookmark of a file that gets a new one.
func (f *File) warnOfUnusedBookmark() {
	for _, name := range f.work.Files {
		var s state
		if s.read(name+Suffix) == nil && s.Topic == f.work.Topic && s.mayHaveSent() {
			f.work.Notify(fmt.Sprintf("%s is a new bookmark, so the progress in %s is ignored: the files are sent from their beginnings, "+
				"and rotated files not at all", f.path, name+Suffix))
			return
		}
	}
}
