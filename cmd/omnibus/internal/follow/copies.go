package follow

// The rules for files that hold no known stream. Each is a copy, a new stream, or another log's.

import (
	"cmp"
	"path/filepath"
	"slices"
	"time"
)

// classifyRest makes each file without a row a copy or a new stream.
func (d *decision) classifyRest() {
	var rest []*file
	for _, f := range d.files {
		if d.holds[f] == nil && f.mayBeginStream() {
			rest = append(rest, f)
		}
	}

	// The copies of known streams are first, because one of them may prove a form.
	slices.SortStableFunc(rest, longestFirst)
	rest = slices.DeleteFunc(rest, d.addIfCopy)

	slices.SortStableFunc(rest, originalsFirst)
	for _, f := range rest {
		if d.addIfCopy(f) {
			continue
		}
		if f.matched || d.isProven(f.form) {
			d.addStream(f)
		}
	}
}

// mayBeginStream leaves out an empty rotated file, which may be the beginning of any copy.
func (f *file) mayBeginStream() bool { return f.role == live || (f.role == rotated && f.Len > 0) }

// longestFirst orders files so that each precedes its beginnings. The log is nobody's copy.
func longestFirst(a, b *file) int {
	return cmp.Or(trueFirst(a.role == live, b.role == live), cmp.Compare(b.Len, a.Len))
}

// originalsFirst also puts a file before those of equal length that a rotation may have made of it.
func originalsFirst(a, b *file) int {
	return cmp.Or(longestFirst(a, b), trueFirst(a.wasJustLive(), b.wasJustLive()), trueLast(a.Packed, b.Packed))
}

func (d *decision) addStream(f *file) {
	p := &placement{row: row{Log: d.log}, file: f}
	if d.isOld(f) && f.Len > 0 {
		p.Progress.Skip = f.Len
		if !f.matched {
			d.skipped = append(d.skipped, f.path)
		}
	}
	d.streams = append(d.streams, p)
	d.holds[f] = p
}

func (d *decision) addIfCopy(f *file) bool {
	original := d.originalOf(f)
	if original != nil {
		original.copies = append(original.copies, f)
	}
	return original != nil
}

// originalOf returns the stream of which a file is a copy, or nil. A banner is the beginning of many, so the shortest counts.
func (d *decision) originalOf(f *file) (original *placement) {
	for _, p := range d.streams {
		isShorter := original == nil || p.length() < original.length()
		if isShorter && isCopy(f, p) {
			original = p
		}
	}
	return original
}

// isCopy reports whether a file has only a beginning of a stream.
func isCopy(f *file, p *placement) bool {
	switch {
	case f.role == live:
		return isUnfinishedCorrection(f, p)
	case isKnownCopy(f, p):
		return true
	case p.file == nil:
		return false
	case p.file.role == live:
		return isCopyOfLog(f, p.file)
	default:
		return isCopyOfRotated(f, p)
	}
}

// isUnfinishedCorrection serves an editor that is still writing the corrected file, while the old one is open.
func isUnfinishedCorrection(f *file, p *placement) bool {
	oldIsOpen := p.file != nil && p.file.role == moved
	return oldIsOpen && p.mayBeCorrectedIn(f) && p.file.beginsWith(f)
}

// isKnownCopy serves copies that outlast their original's name. One that was seen earlier stays a copy while the stream has its text, or
// has finished it.
func isKnownCopy(f *file, p *placement) bool {
	if !p.hadCopy(f) {
		return false
	}
	return f.Len <= p.Progress.finishedBytes() || (p.file != nil && p.file.beginsWith(f))
}

// hadCopy reports whether a file has the text of a copy that was seen earlier.
func (r *row) hadCopy(f *file) bool {
	return slices.ContainsFunc(r.Copies, func(c version) bool { return c.Len == f.Len && f.has(c) })
}

// isCopyOfLog serves copy and copytruncate. The log may have many copies, but none that is older than itself: that is an earlier log with
// only a banner. An archive's creation says nothing about its text.
func isCopyOfLog(f, log *file) bool {
	isOlder := f.Modified < log.ID.Born || (!f.Packed && f.ID.Born < log.ID.Born)
	return !isOlder && log.beginsWith(f)
}

// isCopyOfRotated serves compression and renamecopy. All copies of a rotated file have one stamp, which is its own if it has any.
func isCopyOfRotated(f *file, p *placement) bool {
	fitsOriginal := p.file.stamp == "" || p.file.stamp == f.stamp
	fitsCopies := len(p.copies) == 0 || p.copies[0].stamp == f.stamp
	return fitsOriginal && fitsCopies && p.file.beginsWith(f)
}

// isProven reports whether the files of a doubtful form are the log's, because one of them has held one of its streams. A temporary name
// never is, because uploads have it too.
func (d *decision) isProven(form string) bool {
	if form == "" {
		return true
	}
	return slices.ContainsFunc(d.streams, func(p *placement) bool { return p.Form == form || p.newForm() == form })
}

// newForm returns the doubtful form of the name that a known stream has just got, or of the archive that has replaced it. It may be "".
func (p *placement) newForm() string {
	f := p.namedFile()
	wasRenamed := p.before != nil && f != nil && f.path != p.before.Path
	if !wasRenamed || f.form == tempSuffix {
		return ""
	}
	return f.form
}

// recordCopies keeps the copies that may outlive their original. The archive of a rotated file inherits its row instead.
func (d *decision) recordCopies(p *placement) {
	if len(d.broken) > 0 && len(p.copies) < len(p.Copies) { // a file that cannot be read may be one of them
		return
	}

	p.Copies = nil
	ofLog := p.file != nil && p.file.role == live
	for _, c := range p.copies {
		if p.file == nil || ofLog || p.file.Len > c.Len {
			p.Copies = append(p.Copies, c.version)
		}

		hasRested := d.now.Sub(time.Unix(0, c.Modified)) > settle
		if ofLog && hasRested && d.mayBeInput(c) {
			d.say(kindSameText, false, "%s has only text with which %s begins, so it counts as a copy, and is not sent", c.path, d.log)
		}
	}
}

// mayBeInput reports whether a file with a rotated name may as well be one that the user means to send, like orders-2026.csv.
func (d *decision) mayBeInput(f *file) bool {
	return f.matched && (d.list || filepath.Ext(f.path) == filepath.Ext(d.log))
}
