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

// warnOfAbandonedBookmarks names the logs of other bookmarks that have unsent lines, as yesterday's app-$(date +%a).log does.
func (w *Job) warnOfAbandonedBookmarks(paths []string) {
	for _, path := range paths {
		var s state
		if info, err := os.Stat(path); err != nil || time.Since(info.ModTime()) > abandonedAgeMax || s.read(path) != nil || s.Topic != w.Topic {
			continue
		}
		seen := make(map[string]bool)
		for _, file := range w.Files {
			seen[canonicalPath(file)] = true
		}
		for _, in := range slices.Backward(s.allInputs()) {
			if !seen[canonicalPath(in.Name)] && !in.Gone && s.mayBeUnsent(in) {
				w.Notify(fmt.Sprintf("%s may have lines that were not sent with its bookmark %s: unless another command sends it, run this one for it too; "+
					"if the log's name changes, use a pattern in quotes", in.Name, path))
			}
			seen[canonicalPath(in.Name)] = true
		}
	}
}

// mayBeUnsent reports whether an input's file has text that is not known to be sent, or is a log that is gone. The caller of SentTexts
// checks the files with dates.
func (s *state) mayBeUnsent(in *inputFile) bool {
	info, err := os.Stat(in.Name)
	if err != nil {
		return s.Followed || tail.MayBeActiveLog(in.Name, in.Modified)
	}
	return tail.DateOf(in.Name) == "" && info.Size() > 0 && (info.Size() != in.Bytes || !s.isSent(in))
}

// isSent reports whether all text that was read of an input has its outcome.
func (s *state) isSent(in *inputFile) bool {
	return in.Complete || s.Followed && s.Settled && !s.ReadAhead
}

// HasInput reports whether path is a bookmark for the topic and one of the names.
func HasInput(path, topic string, names []string) bool {
	return slices.ContainsFunc(InputNames(path, topic), func(name string) bool { return slices.Contains(names, name) })
}

// InputNames returns the files of a bookmark, or nil unless path is one for the topic.
func InputNames(path, topic string) (names []string) {
	var s state
	if s.read(path) == nil && s.Topic == topic {
		for _, in := range s.allInputs() {
			names = append(names, in.Name)
		}
	}
	return names
}

// SentTexts returns the texts that a bookmark has sent. found is false unless it is one for the topic.
func SentTexts(path, topic string) (texts []tail.ReadText, found bool) {
	var s state
	if s.read(path) != nil || s.Topic != topic {
		return nil, false
	}
	for _, in := range s.allInputs() {
		if s.isSent(in) {
			texts = append(texts, tail.ReadText{Fingerprint: in.Fingerprint, Modified: in.Modified})
		}
	}
	return texts, true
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
