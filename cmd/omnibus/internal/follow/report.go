package follow

// The rules for what a decision says. An ordinary rotation gets no message.

import (
	"path/filepath"
	"slices"
	"time"
)

func (d *decision) say(k kind, stops bool, format string, args ...any) {
	m := newMessage(k, format, args...)
	m.stops = stops
	d.messages = append(d.messages, m)
}

// report says what has happened to a known stream.
func (d *decision) report(p *placement) {
	f, r := p.file, p.before
	p.altered = f == nil || !f.has(r.Seen)

	mayBeUnreadable := f == nil && len(d.broken) > 0
	if r.Seen.Len == 0 || mayBeUnreadable {
		return
	}
	isCorrected := f != nil && r.Stopped
	if r.Gone != 0 && !isCorrected { // its loss was reported when it went
		d.reportGap(p)
		return
	}

	p.lost = p.altered && r.isUnfinished() && !isCorrected
	if p.lost {
		d.losses = append(d.losses, lossOf(r, p.keptBytes()))
	}

	switch {
	case d.wasCut(p) && (f != nil || len(p.copies) > 0):
		d.say(kindTruncated, false, "%s was truncated after it was copied, which destroys any lines in between: prefer a rotation that renames", d.log)
	case d.wasCut(p) || d.wasOverwritten(p) || d.wasEdited(p):
		d.say(kindAgain, d.hasNewText(), "%s no longer has the text that was read, and counts as a new file: lines may be missing, or arrive twice", r.Path)
	case d.mayRepeatInput(p):
		d.say(kindSameText, false, "%s is another file that begins with the %d bytes that were sent: continuing after them", f.path, r.Progress.Sent.N)
	case f != nil && f.role == dormant:
		if d.list && f.Len > r.Seen.Len {
			d.say(kindGap, d.hasNewText(), "%s has grown, but is not among the files: list it too, or use --follow --exit-at-end", f.path)
		}
	default:
		d.reportGap(p)
	}
}

// keptBytes returns how much of the text that was seen an early copy has.
func (p *placement) keptBytes() int64 {
	if f := p.file; f != nil && f.Len < p.before.Seen.Len && !f.isInode(p.before) {
		return f.Len
	}
	return 0
}

// wasCut reports whether the log is still the file that held a stream, but no longer has its text.
func (d *decision) wasCut(p *placement) bool {
	return p.before.Role == live && d.live != nil && d.live != p.file && d.live.isInode(p.before)
}

// wasOverwritten is wasCut for the other files. Without creation times, a new file may only have got the number of a deleted one.
func (d *decision) wasOverwritten(p *placement) bool {
	if p.file != nil || p.before.Seen.ID.Born == 0 {
		return false
	}
	return slices.ContainsFunc(d.files, func(f *file) bool { return f.isInode(p.before) && f.role != moved })
}

// wasEdited serves sed -i and editors: the log is another file with another text, but one of its ends is the old one's.
func (d *decision) wasEdited(p *placement) bool {
	r := p.before
	next := d.holds[d.live]
	isReplaced := r.Role == live && p.hasLeft() && next != nil && next.before == nil
	if !isReplaced || r.Seen.Len <= window || d.live.Len <= window || d.showsRotation() {
		return false
	}
	return d.live.begins(r.Seen.Head) || d.live.hasAt(d.live.Len-r.Seen.End.N, r.Seen.End)
}

// showsRotation reports whether the log has a rotated file, or had one that is remembered.
func (d *decision) showsRotation() bool {
	isRotated := func(f *file) bool { return f.role == rotated }
	return slices.ContainsFunc(d.files, isRotated) || slices.ContainsFunc(d.broken, isRotated) ||
		slices.ContainsFunc(d.streams, func(p *placement) bool { return p.before != nil && p.before.Role == rotated })
}

// mayRepeatInput reports whether only its text links a file to a stream, although the user may mean it as new input. A log that has more
// than the sent text, or has grown before, is a mirror.
func (d *decision) mayRepeatInput(p *placement) bool {
	f, r := p.file, p.before
	if f == nil || r.Progress.Sent.N == 0 {
		return false
	}
	if isRotation := f.Packed || f.isInode(r) || f.hasTimeOf(r); isRotation {
		return false
	}
	if f.role == live {
		isMirror := f.Len > r.Progress.Sent.N || r.Grew
		return !isMirror
	}
	return d.mayBeInput(f)
}

func (d *decision) reportGap(p *placement) {
	if !d.mayHaveGap(p) {
		return
	}
	wasTheLog := p.before.Role == live && p.before.Gone == 0
	d.say(kindGap, wasTheLog && d.hasNewText(), "the file that was read last as %s is not among its rotated files, "+
		"so later lines may be missing: keep files for longer, or name them with a pattern or --olddir", d.log)
}

// mayHaveGap reports whether whole files may have come and gone unseen. Loggers delete the oldest file first, so there is no gap while the
// one that was read last is there.
func (d *decision) mayHaveGap(p *placement) bool {
	r := p.before
	switch {
	case !r.Newest || r.Role == dormant || len(p.copies) > 0:
		return false
	case d.wasDropped(p):
		return false
	case r.Role == moved || r.Gone != 0:
		return p.hasLeft() && !d.sawAll() && d.hasLostEmptyLog()
	case p.file == nil:
		return r.Growing || d.isReplaced(p)
	default:
		return d.hasLeftUnseen(p) || d.isRelinked(r)
	}
}

// wasDropped serves a folder in which finished files come and go under the same name. Nothing has shown that name to be a log's.
func (d *decision) wasDropped(p *placement) bool {
	hasGrown := func(s *placement) bool { return s.Grew || d.wasAppendedTo(s) }
	isLog := d.named || p.Origin != "" || slices.ContainsFunc(d.streams, hasGrown)
	return !isLog && p.hasLeft() && !d.showsRotation()
}

// sawAll reports whether the last look was a moment ago, and no rotated file has appeared since.
func (d *decision) sawAll() bool {
	isUnknown := func(f *file) bool { return f.role == rotated && (d.holds[f] == nil || d.holds[f].before == nil) }
	return d.watched && !slices.ContainsFunc(d.files, isUnknown)
}

// hasLostEmptyLog serves a quiet log whose last file with text has expired before. Only the empty file in its place has shown where it was.
func (d *decision) hasLostEmptyLog() bool {
	return slices.ContainsFunc(d.streams, func(p *placement) bool { return p.hasLostItsName() && p.before.Role == live })
}

// hasLeftUnseen serves a file that is still open or was found elsewhere, while others may have followed it there. An unreadable file may
// be its archive.
func (d *decision) hasLeftUnseen(p *placement) bool {
	return p.hasLeft() && !d.sawAll() && len(d.broken) == 0 && d.isReplaced(p)
}

// isReplaced reports whether another file has taken a stream's place.
func (d *decision) isReplaced(p *placement) bool {
	hasOtherLog := p.before.Role == live && d.live != nil && d.live != p.file
	return hasOtherLog || d.hasNewText()
}

// hasNewText reports whether a stream has got its first text.
func (d *decision) hasNewText() bool {
	return slices.ContainsFunc(d.streams, func(p *placement) bool { return p.isNew() && p.length() > p.Progress.Skip })
}

// isRelinked reports whether the log is a link that has changed unobserved, to a name that does not show which targets it had in between.
func (d *decision) isRelinked(r *row) bool {
	if r.Role != live || r.Origin == "" || d.watched || d.live == nil {
		return false
	}
	return d.live.stamp == "" && filepath.Dir(d.origin) != filepath.Dir(r.Origin)
}

// reportBroken names the files that cannot be read, and waits for an archive that is being written.
func (d *decision) reportBroken() {
	for _, f := range d.broken {
		switch {
		case !d.mayBeIncomplete(f):
			d.failed = append(d.failed, f.path)
			d.say(kindUnreadable, false, "%s is not sent: %v", f.path, f.broken)
		case !slices.ContainsFunc(d.streams, func(p *placement) bool { return p.isCompressedTo(f) }):
			d.wait = true
		}
	}
}

// mayBeIncomplete tells an archive that is being written from a damaged one. Its time is not enough: logrotate ends by setting an old one.
func (d *decision) mayBeIncomplete(f *file) bool {
	if !f.Packed || f.broken == errUnsupported {
		return false
	}
	isRecent := d.now.Sub(time.Unix(0, f.Modified)).Abs() <= patience
	return isRecent || f.broken == errArchiveGrowing
}

// isCompressedTo reports whether an incomplete archive is being made of a stream's file. Nothing need wait for it then.
func (p *placement) isCompressedTo(archive *file) bool {
	f := p.file
	return f != nil && f.awaitsCompression() && f.stamp == archive.stamp && f.begins(archive.Head)
}
