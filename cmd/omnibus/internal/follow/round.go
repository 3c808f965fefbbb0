package follow

// What is read next, and how its end is treated.

import (
	"cmp"
	"context"
	"io"
	"slices"
	"time"
)

// idleInterval is the time between two calls of Config.OnIdle.
const idleInterval = 3 * time.Second

// attempt is a reading of a file. To repeat it would give no further record.
type attempt struct {
	version
	ending ending
}

// task is a stream that is to be read up to a length.
type task struct {
	stream *stream
	to     int64
	ending ending
	seen   version // of which to is the length; a scan may find a later one before the task has ended
}

// rounds yields the work of a run.
type rounds struct {
	*follower
	count int  // of the calls of collect
	again bool // the last round has left something for which a run that ends by itself waits
}

// next waits for text that is not finished, and returns it in order. It returns io.EOF at the end of the run.
func (r *rounds) next(ctx context.Context) ([]task, error) {
	for idle := time.Now(); ; {
		if r.OnIdle != nil && time.Since(idle) > idleInterval {
			r.OnIdle()
			idle = time.Now()
		}
		if r.count > 0 && !r.runsForever() && !r.again {
			return nil, io.EOF
		}
		tasks, err := r.scanAndCollect(ctx)
		if err != nil || len(tasks) > 0 {
			return tasks, err
		}
	}
}

func (r *rounds) scanAndCollect(ctx context.Context) ([]task, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.count > 0 {
		pause := time.Until(r.scanned.Add(r.interval))
		r.mu.Unlock()
		err := sleep(ctx, pause)
		r.mu.Lock()
		if err != nil {
			return nil, err
		}
		r.err = cmp.Or(r.err, r.scan())
	}
	if err := cmp.Or(context.Cause(ctx), r.err); err != nil {
		return nil, err
	}
	return r.collect(time.Now()), nil
}

// collect returns the work of the last scan. Logs are in the order of their oldest unfinished files. A list keeps its own order, after the
// files that were begun.
func (r *rounds) collect(now time.Time) []task {
	r.count++
	if r.count == 1 {
		r.deadline = now.Add(max(settle, r.recordTimeout()) + pollMax)
	}
	r.again = false
	if r.calm != nil && r.calm.done {
		return nil
	}

	var logs [][]task
	for _, l := range r.logs {
		r.again = r.again || l.stale
		if tasks := r.collectLog(l, now); len(tasks) > 0 {
			logs = append(logs, tasks)
		}
	}
	slices.SortFunc(logs, func(a, b []task) int {
		return cmp.Or(cmp.Compare(a[0].stream.Written, b[0].stream.Written), compareNatural(a[0].stream.Log, b[0].stream.Log))
	})
	tasks := slices.Concat(logs...)
	if r.selector.onlyNamed {
		slices.SortStableFunc(tasks, func(a, b task) int {
			return cmp.Or(trueLast(a.stream.Progress.finishedBytes() == 0, b.stream.Progress.finishedBytes() == 0),
				r.selector.indexOf(a.stream)-r.selector.indexOf(b.stream))
		})
	}
	return tasks
}

// collectLog returns the work of a log. A stream waits for the older ones, except for half a line that may never be completed.
func (r *rounds) collectLog(l *log, now time.Time) (tasks []task) {
	if l.wait && !r.runsForever() && len(l.streams) == 0 && now.After(r.deadline) { // nothing waits for this archive, so the run does not either
		l.wait = false
		l.failed = []string{l.entries[0].path}
		r.say(newMessage(kindUnreadable, "%s is not sent: %v", l.entries[0].path, l.files[0].broken))
	}
	r.again = r.again || l.wait || l.hasBacklog
	for i, s := range l.streams {
		if !r.hasWork(s) {
			continue
		}
		if s.queued || (l.wait && s.Progress.finishedBytes() == 0) {
			break
		}
		ending, soon := r.endingOf(s, now)
		if soon && now.Before(r.deadline) {
			r.again = true
		}

		switch tried := s.tried == (attempt{s.Seen, ending}); {
		case tried && s.failed:
			return tasks
		case tried:
			if !s.stuck.IsZero() && now.Sub(s.stuck) > patience {
				r.reportWaiting(s)
			}
		case r.needsWholeFile() && ending != final:
			if !soon && !r.runsForever() {
				r.say(newMessage(kindWaiting, "%s is being written: a later run sends it", s.Path))
			}
		default:
			r.reportLate(s, l.streams[i+1:])
			tasks = append(tasks, task{s, s.Seen.Len, ending, s.Seen})
		}
		if soon && s.Role != live && !s.Newest {
			s.holding = cmp.Or(s.holding, now)
			if now.Sub(s.holding) < 2*settle {
				r.again = true
				break
			}
		}
	}
	return tasks
}

// hasWork reports whether a stream needs a reading.
func (f *follower) hasWork(s *stream) bool {
	switch p := &s.Progress; {
	case s.file == nil || s.Role == dormant:
		return false
	case p.Skip > 0: // the files after it may need its column names
		hasSkippedNames := s.Role == live && f.FromEnd && f.Input.IsTable()
		return s.isUnfinished() || hasSkippedNames
	default:
		isUnsentRecord := f.Input.Format == "raw" && p.Lines == 0 && s.file.matched // even if it is empty
		return s.isUnfinished() || isUnsentRecord
	}
}

func (f *follower) reportWaiting(s *stream) {
	f.say(newMessage(kindWaiting, "the record at %s:%d has no end yet: it is sent once its line is ended and its quotes are closed", s.Path, s.Progress.Lines+1))
}

func (f *follower) reportLate(s *stream, newer []*stream) {
	begun := func(other *stream) bool { return other.Progress.Sent.N > 0 }
	if !s.late && !f.selector.onlyNamed && s.isUnfinished() && slices.ContainsFunc(newer, begun) {
		s.late = true
		f.say(newMessage(kindLate, "%s has lines that are sent after those of a newer file of %s: have the logger reopen its log; if it is another log, exclude it",
			s.Path, s.Log))
	}
}
