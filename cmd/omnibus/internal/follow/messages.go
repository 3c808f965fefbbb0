package follow

import "fmt"

// kind is the class of a message. The list is closed, and docs/files.md has it too.
type kind string

const (
	kindSkipped    kind = "skipped"    // the first start leaves out old files
	kindTruncated  kind = "truncated"  // copytruncate was seen
	kindSameText   kind = "same-text"  // equal text was taken for a copy or a continuation
	kindAgain      kind = "again"      // text that was sent may be sent again
	kindLate       kind = "late"       // lines are sent after those of a newer file
	kindGap        kind = "gap"        // the file that was read last has left its log's names
	kindLost       kind = "lost"       // bytes that were seen are gone
	kindUnreadable kind = "unreadable" // no permission, a damaged archive, bad input
	kindWaiting    kind = "waiting"    // nothing matches, or a line has no end
)

// message is a warning for the user.
type message struct {
	kind kind
	text string
	// stops reports whether a bookmark needs --on-doubt again to start.
	stops bool
}

func newMessage(k kind, format string, args ...any) message {
	return message{kind: k, text: fmt.Sprintf(format, args...)}
}

// repeatsMax limits the messages that are remembered.
const repeatsMax = 10_000

// say prints a message. One that describes a state, and not an event, is printed once.
func (f *follower) say(m message) {
	if f.said[m] {
		return
	}
	if len(f.said) == repeatsMax {
		clear(f.said)
	}
	if m.kind != kindLost && m.kind != kindGap && m.kind != kindAgain {
		f.said[m] = true
	}
	f.stops = f.stops || m.stops
	f.Notify(fmt.Sprintf("warning: %s [%s]", m.text, m.kind))
}

// Loss is text that was seen, and was gone before it was sent.
type Loss struct {
	// File is the last known name of the file with the text.
	File string `json:"file"`
	// From is the position of the first byte that may not have been sent. Bytes is the number of bytes from there to the last known end.
	From  int64 `json:"from_byte"`
	Bytes int64 `json:"bytes,omitempty"`
	// FromLine is the first line that was not sent, or 0 if unknown.
	FromLine uint64 `json:"from_line,omitempty"`
	// Why is the reason.
	Why string `json:"why"`
}

// lossOf returns the loss of a row's unfinished text, of which the first kept bytes still exist.
func lossOf(r *row, kept int64) Loss {
	l := Loss{File: r.Path, From: max(kept, r.Progress.finishedBytes()), Why: "deleted or cut before it was sent"}
	l.Bytes = r.Seen.Len - l.From
	if kept <= r.Progress.finishedBytes() && r.Progress.Skip == 0 {
		l.FromLine = r.Progress.Lines + 1
	}
	return l
}

func (f *follower) reportLoss(l Loss) {
	f.losses = append(f.losses, l)
	if f.OnLoss != nil {
		f.OnLoss(l)
	}
	f.say(newMessage(kindLost, "%s was deleted or cut, and %d bytes from its byte %d on may not have been sent: keep files until they are sent",
		l.File, l.Bytes, l.From))
}

// Result is what a run has found, besides records.
type Result struct {
	// Files is the number of matching files at the end.
	Files int
	// Failed has the files and folders that could not be read to their ends, sorted.
	Failed []string
	// Unsent has the logs with text that is left to the next run, sorted.
	Unsent []string
	// Missing has the text that was lost before it was sent.
	Missing []Loss
	// Gone is the number of files that disappeared after all of their known text was read, but could not be checked for more.
	Gone int
}
