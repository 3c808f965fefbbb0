package follow

// The decision. It reads no clock, opens no file, and changes none of its arguments. Its rules are in holders.go, copies.go, order.go and
// report.go. Each names the situation that it serves, and has a test that fails without it. Most are rows of TestDecide or
// TestDecide_Rules.

import (
	"cmp"
	"slices"
	"time"
)

const (
	// settle is how long a file must rest before what is written to it counts as complete.
	settle = time.Second
	// patience is how long a file that does not change is waited for: an incomplete archive, half a line, a file that has left its log.
	patience = time.Minute
	// memory is how long a stream without a file is remembered.
	memory = 24 * time.Hour

	// comparedBytesMax is the length up to which a start compares all the sent text of a file that has grown. It covers exports, and spares a
	// run from cron the reading of a large log.
	comparedBytesMax = 1 << 30
)

// role is how a file belongs to its log.
type role int

const (
	rotated role = iota // it has a rotated form of the log's name
	live                // it has the log's name
	moved               // it has left these names, and was found by its inode or is still open
	dormant             // it is no longer selected, and is not read
)

// turn is the place of a file among the targets of a link.
type turn struct {
	link   string
	target string // the file's path before any compression
	number int    // rises from 1; it is 0 if the names show no order
}

// text gives the sums of a file's text. ok is false if the text is shorter, or cannot be read.
type text interface {
	crc(from, to int64) (crc uint32, ok bool)
}

// file is one file of a snapshot.
type file struct {
	version
	text    text
	path    string
	role    role
	matched bool   // the user's arguments name it
	stamp   string // what a rotation has added to the log's name
	form    string // not empty if the name may as well be another log's
	turn    turn   // zero unless the log is a link that has moved, and has led to this file
	broken  error  // why the text cannot be read: an incomplete archive, or no permission
}

// begins reports whether the file begins with a text.
func (f *file) begins(s sum) bool { return f.hasAt(0, s) }

func (f *file) hasAt(at int64, s sum) bool {
	if s.N == 0 {
		return true
	}
	if at+s.N > f.Len {
		return false
	}
	crc, ok := f.text.crc(at, at+s.N)
	return ok && crc == s.CRC
}

// has reports whether the file begins with the text of a version, as far as its head and its end show.
func (f *file) has(v version) bool { return f.begins(v.Head) && f.hasAt(v.Len-v.End.N, v.End) }

// beginsWith reports whether the file begins with all the text of another.
func (f *file) beginsWith(other *file) bool {
	if !f.has(other.version) {
		return false
	}
	crc, ok := other.text.crc(0, other.Len)
	return ok && f.begins(sum{other.Len, crc})
}

// hasLineEndAt reports whether a line ends at a place. A nil delimiter is a newline, in UTF-8 or UTF-16.
func (f *file) hasLineEndAt(at int64, delimiter []byte) bool {
	ends := []string{"\n", "\r", "\x00\n", "\x00\r"}
	if delimiter != nil {
		ends = []string{string(delimiter)}
	}
	return slices.ContainsFunc(ends, func(end string) bool { return f.hasAt(at, sum{}.add([]byte(end))) })
}

// isInode reports whether the file is the one that held a row.
func (f *file) isInode(r *row) bool {
	return f.ID.Inode == r.Seen.ID.Inode && !f.ID.isBornApartFrom(r.Seen.ID)
}

// hasTimeOf reports whether the file has the modification time that a row's had. tar keeps only its whole seconds.
func (f *file) hasTimeOf(r *row) bool {
	return f.Modified == r.Seen.Modified || f.Modified == r.Seen.Modified-r.Seen.Modified%int64(time.Second)
}

// awaitsCompression reports whether a rotated file is plain, and has not been deleted in favor of an archive.
func (f *file) awaitsCompression() bool { return f.role == rotated && !f.Packed }

// wasJustLive reports whether a rotation has given the live file a temporary name.
func (f *file) wasJustLive() bool { return f.form == tempSuffix && f.stamp == "" }

// situation is what a decision depends on, besides rows and files.
type situation struct {
	log, origin string
	now         time.Time
	since       int64 // see table.Since
	first       bool  // it is the log's first look at the first start
	starting    bool  // it is the log's first look in this run
	fromEnd     bool
	delimiter   []byte // ends a line; nil for a newline
	watched     bool   // the last look was a moment ago
	named       bool   // an argument names the log, and does not only match it
	copied      bool   // it is the first look after the table was copied or restored, perhaps with the files
	list        bool   // only files that are named are read
	postponed   *file  // the oldest archive that is left to a later look, without its text; or nil
}

// isOld reports whether a new file is not to be sent: it was rotated before the first start, or --from-end skips it.
func (s *situation) isOld(f *file) bool {
	if f.matched {
		return s.first && s.fromEnd
	}
	wasRotated := f.stamp != "" || archiveEnding(f.path) != ""
	return s.first || (wasRotated && f.Modified < s.since)
}

// placement is a row, and the file that holds it now.
type placement struct {
	row
	before  *row  // nil for a new stream
	rank    int   // of before among the log's rows
	file    *file // nil if none does
	copies  []*file
	altered bool // the text that was seen is not all there
	lost    bool // a loss of its text is reported
	queued  bool // it is not to be begun, because a postponed archive precedes it
}

// length returns that of the stream's file, or 0 without one.
func (p *placement) length() int64 {
	if p.file == nil {
		return 0
	}
	return p.file.Len
}

// isNew reports whether the stream had no text before this decision.
func (p *placement) isNew() bool { return p.before == nil || p.before.Seen.Len == 0 }

// hasLeft reports whether no file with one of the log's names holds the stream.
func (p *placement) hasLeft() bool { return p.file == nil || p.file.role == moved }

// hasLostItsName reports whether a known stream has left, and was not gone before.
func (p *placement) hasLostItsName() bool {
	return p.before != nil && p.before.Gone == 0 && p.hasLeft()
}

// namedFile returns the file that holds a stream, or the copy that has replaced it among the log's names.
func (p *placement) namedFile() *file {
	if p.file != nil && p.file.role == moved && len(p.copies) > 0 {
		return p.copies[0]
	}
	return p.file
}

// plan is the result of a decision.
type plan struct {
	streams  []*placement // the oldest first
	wait     bool         // an unknown archive is being written, which may be older than the streams that were not begun
	messages []message
	losses   []Loss
	skipped  []string
	failed   []string
}

// decision is the state of decide.
type decision struct {
	situation
	plan
	files  []*file // the readable ones, the oldest first
	broken []*file
	live   *file // or nil
	holds  map[*file]*placement
	// timeless means that the files have the times of their copying, which say nothing about their order.
	timeless bool
}

// decide says which file holds which row of one log.
func decide(rows []*row, files []*file, s situation) plan {
	d := newDecision(rows, files, s)
	known := d.streams

	d.findHolders()
	d.classifyRest()

	for _, p := range known {
		d.report(p)
	}
	d.reportBroken()

	d.update()
	return d.plan
}

func newDecision(rows []*row, files []*file, s situation) *decision {
	d := &decision{situation: s, holds: make(map[*file]*placement, len(files))}
	for _, f := range files {
		switch {
		case f.broken == nil:
			d.files = append(d.files, f)
			if f.role == live {
				d.live = f
			}
		case f.matched || !s.isOld(f):
			d.broken = append(d.broken, f)
		}
	}
	d.sortFiles()

	for i, r := range rows {
		d.streams = append(d.streams, &placement{row: *r, before: r, rank: i})
	}
	slices.SortStableFunc(d.streams, func(a, b *placement) int { // a short text is a prefix of more files, so it chooses last
		return cmp.Or(cmp.Compare(b.Seen.Len, a.Seen.Len), cmp.Compare(b.ID, a.ID))
	})
	return d
}

// update records the snapshot in the rows, sorts them, and removes those that are forgotten.
func (d *decision) update() {
	for _, p := range d.streams {
		d.recordCopies(p)
		if p.file != nil {
			d.recordHolder(p)
		} else if p.Gone == 0 && len(d.broken) == 0 { // a file that cannot be read may hold the row
			d.recordGone(p)
		}
	}

	d.streams = slices.DeleteFunc(d.streams, d.isForgotten)
	slices.SortStableFunc(d.streams, d.compareStreams)
	d.markQueued()
	d.markNewest()
}

func (d *decision) recordHolder(p *placement) {
	f := p.file
	p.Written = p.lastWrite()
	if f.Len < p.Progress.Sent.N { // the reader had got past the end of this copy
		p.Progress = progress{Skip: f.Len}
	}
	if f.role == live {
		p.Origin = d.origin
	} else if p.Origin == "" {
		p.Origin = f.turn.target
	}

	p.Growing = f.role == live && p.Seen.Len > 0 && f.Len > p.Seen.Len
	p.Grew = p.Grew || d.wasAppendedTo(p)
	p.Form = cmp.Or(p.newForm(), p.Form)

	p.Path = f.path
	p.Seen = f.version
	p.Stamp = f.stamp
	p.Role = f.role
	p.Gone = 0
}

// wasAppendedTo reports whether a stream's file is longer than at the last look, also if it was empty then. A correction is no growth, and
// neither is the next version of an export.
func (d *decision) wasAppendedTo(p *placement) bool {
	isLonger := p.before != nil && !p.altered && p.length() > p.before.Seen.Len
	return isLonger && !d.omitsFinalNewline(p)
}

// omitsFinalNewline serves an export whose writer only puts newlines between its lines: the last line that was sent without one has turned
// out to be whole.
func (d *decision) omitsFinalNewline(p *placement) bool {
	r := p.before
	wasSentUnended := r.Progress.Unended.Line > 0 && r.Progress.Sent.N == r.Seen.Len
	return wasSentUnended && p.file.hasLineEndAt(r.Seen.Len, d.delimiter)
}

func (d *decision) recordGone(p *placement) {
	p.Gone = d.now.UnixNano()
	p.Growing = false

	overwritten := slices.ContainsFunc(d.files, func(f *file) bool { return f.isInode(&p.row) })
	if overwritten { // it cannot return, and nothing continues it
		p.Seen.ID = fileID{}
		p.Seen.Modified = 0
		p.Role = rotated
	}
}

// isForgotten reports whether a stream without a file needs no row. One that was begun is remembered for a while, because its file may return.
func (d *decision) isForgotten(p *placement) bool {
	if p.Gone == 0 || len(p.copies) > 0 {
		return false
	}
	wasBegun := p.Progress.finishedBytes() > 0 || p.Progress.Pending
	return !wasBegun || d.now.Sub(time.Unix(0, p.Gone)) > memory
}

// markQueued marks the streams that follow a postponed archive.
func (d *decision) markQueued() {
	if d.postponed == nil {
		return
	}
	next := &placement{row: row{Written: d.postponed.Modified}, file: d.postponed}
	for _, p := range d.streams {
		p.queued = p.Progress.finishedBytes() == 0 && d.compareStreams(p, next) > 0
	}
}

// markNewest marks the last stream with text up to which all files are known. One that has lost its file keeps the mark until a later one
// has text.
func (d *decision) markNewest() {
	found := false
	for _, p := range slices.Backward(d.streams) {
		hasText := p.length() > 0 || (p.file == nil && p.Newest)
		p.Newest = hasText && !p.queued && !found
		found = found || p.Newest
	}
}
