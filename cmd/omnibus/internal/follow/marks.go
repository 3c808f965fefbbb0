package follow

// The progress of a reading: which text has become records, and how that is committed.

import (
	"bytes"
	"cmp"
	"reflect"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

// mark is a progress that is not committed yet.
type mark struct {
	progress
	at   place
	n    int  // see advance
	ends bool // it is the end of the reading
}

// markAfter returns the progress after a line.
func (r *reading) markAfter(line uint64) mark {
	m := mark{progress: r.from}
	m.at, m.n = r.advance(line)
	if m.n > 0 {
		m.Start = m.at
		m.Preamble = r.records.PreambleAfter(m.at.Line)
	}

	isPending := m.Start.Line < line // its end was not found
	wasFinishedBefore := line < m.Lines || (line == m.Lines && isPending)
	if wasFinishedBefore {
		return m
	}

	m.Lines = line
	m.Unended = input.Unended{}
	m.Pending = isPending
	m.Sent = m.Start.Text
	if isPending {
		m.Sent = r.textRead()
	}
	return m
}

func (r *reading) textRead() sum {
	if read := r.at.Text.add(r.kept[:r.given]); read.N >= r.from.Sent.N {
		return read
	}
	return r.from.Sent
}

// markBefore returns the progress before the record with a tag.
func (r *reading) markBefore(tag uint64) mark { return r.markAfter(tag - r.offset - 1) }

// markReturned returns the progress after the records that were returned.
func (r *reading) markReturned() mark { return r.markAfter(r.records.FinishedLines()) }

// markEnd returns the progress after Next has returned io.EOF.
func (r *reading) markEnd() mark {
	if r.records.HasRest() {
		m := r.markReturned()
		m.ends = true
		return m
	}

	lines := r.records.FinishedLines()
	unended := r.records.Unended()
	lastEnded := lines
	if unended.Line > 0 {
		lastEnded = min(lines, unended.Line-1)
	}

	m := r.markAfter(lastEnded)
	m.Lines = max(lines, m.Lines)
	m.Unended = unended
	m.Pending = false
	m.ends = true
	m.Sent = m.Start.Text
	if m.Start.Text.N < r.to {
		m.Sent = r.textRead()
	}
	return m
}

// commit makes a mark the stream's progress. The caller holds the follower's lock.
func (r *reading) commit(m mark) {
	s := r.stream
	if !reflect.DeepEqual(s.Progress, m.progress) || s.Stopped {
		r.follower.unsaved = max(r.follower.unsaved, lazy)
	}
	if m.Lines > s.Progress.Lines {
		s.stuck = time.Time{}
	}

	r.from = m.progress
	s.Progress = m.progress
	s.Stopped = false
	r.drop(m.at, m.n)
	r.records.ForgetBefore(m.at.Line)

	if m.Sent.N > s.Seen.Len { // a scan has found a shorter copy meanwhile
		r.follower.markStale(s.log)
	}
	if m.ends && m.finishedBytes() < r.to {
		r.noteRest()
	}
}

// noteRest records that the text ends within a record. A run that ends by itself reports that at once, unless it is a log's last line.
func (r *reading) noteRest() {
	f := r.follower
	s := r.stream
	s.stuck = cmp.Or(s.stuck, s.changed)

	leavesOpenRow := f.ExitAtEnd && r.records.HasOpenRow()
	if !f.Follow || leavesOpenRow || time.Since(s.stuck) > patience {
		f.reportWaiting(s)
	}
}

// advance returns the end of a line, or of the last one before it in the text that was given. n is its distance from r.at.
func (r *reading) advance(line uint64) (at place, n int) {
	end, unit := r.records.LineEnd()
	if end == nil || r.uncounted || line <= r.at.Line {
		return r.at, 0
	}

	text := r.kept[:r.given]
	lines, n := countLines(text, end, unit, line-r.at.Line)
	return place{Text: r.at.Text.add(text[:n]), Line: r.at.Line + lines}, n
}

// countLines returns the number of the first whole lines of a text, up to most, and their length. An end counts only at a multiple of unit.
func countLines(text, end []byte, unit int, most uint64) (lines uint64, n int) {
	if all := uint64(bytes.Count(text, end)); len(end) == 1 && all <= most {
		return all, bytes.LastIndexByte(text, end[0]) + 1
	}

	for from := 0; lines < most; {
		i := bytes.Index(text[from:], end)
		if i < 0 {
			break
		}
		from += i
		if from%unit != 0 {
			from++
			continue
		}

		from += len(end)
		n = from
		lines++
	}
	return lines, n
}
