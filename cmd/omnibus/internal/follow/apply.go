package follow

// How a decision becomes the state of its log.

import (
	"slices"
	"time"
)

// apply makes a decision the state of its log.
func (f *follower) apply(k *look, now time.Time) {
	if k.grown != nil {
		f.applyGrowth(k, now)
		return
	}

	for _, loss := range k.losses {
		f.reportLoss(loss)
		f.unsaved = urgent
	}
	for _, m := range k.messages {
		f.say(m)
	}
	f.skipped = append(f.skipped, k.skipped...)

	l := k.log
	l.streams = f.placeAll(k, now)
	l.takeSnapshot(k)
	f.inheritPreambles(l)

	l.due = l.nextLook(now)
	if len(l.streams) == 0 && len(l.entries) == 0 {
		delete(f.logs, l.name)
	}
}

// placeAll returns the streams of a decision: the known ones that it keeps, and new ones.
func (f *follower) placeAll(k *look, now time.Time) []*stream {
	unplaced := make(map[*row]*stream, len(k.log.streams))
	for _, s := range k.log.streams {
		unplaced[&s.row] = s
		s.file = nil
	}

	streams := make([]*stream, 0, len(k.streams))
	for _, p := range k.streams {
		s := unplaced[p.before]
		delete(unplaced, p.before)
		if s == nil {
			f.lastID = max(f.lastID+1, now.UnixMicro()) // a restored table must not give out an ID again
			p.ID = f.lastID
			s = &stream{log: k.log}
		}
		f.place(s, p, now)
		streams = append(streams, s)
	}

	if len(unplaced) > 0 {
		f.unsaved = urgent
	}
	return streams
}

// takeSnapshot replaces the log's files with those of a look.
func (l *log) takeSnapshot(k *look) {
	for _, disk := range l.files {
		disk.close()
	}
	l.files = k.files
	slices.SortFunc(l.files, func(a, b *diskFile) int { return compareInodes(a.status.inode, b.status.inode) })
	l.entries = k.entries
	l.examined = nil

	l.wait = k.wait
	l.failed = k.failed
	l.stale = false
	l.first = false
	l.mustDecide = false
	l.hasBacklog = k.postponed != nil
	if !l.hasBacklog {
		l.heads = nil
	}
}

// place updates a stream.
func (f *follower) place(s *stream, p *placement, now time.Time) {
	was := &s.row
	hasOtherFiles := p.Gone != was.Gone || p.Seen.ID != was.Seen.ID || !slices.Equal(p.Copies, was.Copies)
	// A journal's note has no Grew, and a restart takes a longer text in it for growth.
	outgrewUnended := was.Progress.Unended.Line > 0 && p.Seen.Len > was.Seen.Len
	switch {
	case hasOtherFiles || outgrewUnended || p.ID != was.ID || p.Role != was.Role || p.Newest != was.Newest:
		f.unsaved = urgent
	case p.Seen != was.Seen || p.Path != was.Path || p.Growing != was.Growing:
		f.unsaved = max(f.unsaved, lazy)
	}
	if p.Gone != 0 && was.Gone == 0 && was.Role == live && !p.lost {
		f.gone++
	}
	if written := time.Unix(0, p.Seen.Modified); s.changed.IsZero() && written.Before(now) {
		s.changed = written
	} else if s.changed.IsZero() || p.Seen.Len != was.Seen.Len { // the file's clock may be another machine's
		s.changed = now
	}

	s.row = p.row
	s.altered = s.altered || p.altered
	s.lost = s.lost || p.lost
	s.queued = p.queued
	if p.file != nil {
		s.file = p.file.text.(*diskFile)
	}
}

// nextLook returns when a log needs a look although its entries stay the same, or zero. The longer it has rested, the later that is.
func (l *log) nextLook(now time.Time) (due time.Time) {
	consider := func(changed time.Time) {
		if at := now.Add(min(now.Sub(changed).Abs()/8, patience/8)); due.IsZero() || at.Before(due) {
			due = at
		}
	}
	for _, f := range l.files {
		if f.isPreallocated() {
			return now
		} else if f.broken != nil {
			consider(time.Unix(0, f.Modified))
		}
	}
	for _, s := range l.streams {
		if s.file != nil && s.Role != dormant && (s.Role == moved || s.Growing || s.isUnfinished()) {
			consider(s.changed)
		} else if at := time.Unix(0, s.Gone).Add(memory + settle); s.Gone != 0 && len(s.Copies) == 0 && (due.IsZero() || at.Before(due)) {
			due = at
		}
	}
	return due
}
