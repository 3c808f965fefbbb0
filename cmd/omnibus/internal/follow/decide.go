package follow

// The decision. It reads no clock, opens no file, and changes none of its arguments.

import (
	"cmp"
	"path/filepath"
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
)

// role is how a file belongs to its log.
type role int

const (
	rotated role = iota // it has a rotated form of the log's name
	live                // it has the log's name
	moved               // it has left these names, and was found by its inode or is still open
	dormant             // it is no longer selected, and is not read
)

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
	broken  error  // why the text cannot be read: an incomplete archive, or no permission
}

// begins reports whether the file begins with a text.
func (f *file) begins(s sum) bool { return f.hasAt(0, s) }

func (f *file) hasAt(at int64, s sum) bool {
	if s.N == 0 || at+s.N > f.Len {
		return s.N == 0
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

// isInode reports whether the file is the one that held a row.
func (f *file) isInode(r *row) bool {
	return f.ID.Inode == r.Seen.ID.Inode && (f.ID.Born == r.Seen.ID.Born || f.ID.Born == 0 || r.Seen.ID.Born == 0)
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
	fromEnd     bool
	watched     bool // the last look was a moment ago
	continues   bool // a file that replaces the log and has its sent text continues it, as with a bookmark
	copied      bool // it is the first look after the table was copied or restored, perhaps with the files
	list        bool // only files that are named are read
}

// isOld reports whether a new file is not to be sent.
func (s *situation) isOld(f *file) bool {
	if f.matched {
		return s.first && s.fromEnd
	}
	return s.first || f.Modified < s.since && (f.stamp != "" || archiveEnding(f.path) != "")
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
	d := &decision{situation: s, holds: make(map[*file]*placement)}
	for _, f := range files {
		if f.broken == nil {
			d.files = append(d.files, f)
		} else if !s.isOld(f) || f.matched {
			d.broken = append(d.broken, f)
		}
		if f.broken == nil && f.role == live {
			d.live = f
		}
	}
	d.timeless = s.copied && !slices.ContainsFunc(d.files, func(f *file) bool { return f.Modified < f.ID.Born })
	slices.SortStableFunc(d.files, func(a, b *file) int { return compareFiles(a, b, d.compareTimes(a.Modified, b.Modified)) })
	for i, r := range rows {
		d.streams = append(d.streams, &placement{row: *r, before: r, rank: i})
	}
	slices.SortStableFunc(d.streams, func(a, b *placement) int { // a short text is a prefix of more files, so it chooses last
		return cmp.Or(cmp.Compare(b.Seen.Len, a.Seen.Len), cmp.Compare(b.ID, a.ID))
	})
	known := d.streams

	d.assign(d.isUnchanged)
	d.assign(func(f *file, r *row) bool {
		return d.isHeir(f, r) && f.Len == r.Seen.Len && f.hasTimeOf(r)
	})
	d.assign(d.isHeir)
	d.assign(d.hasSentText)
	d.takeFromRefilledLog()
	d.classifyRest()
	for _, p := range known {
		d.report(p)
	}
	d.reportBroken()
	d.update()
	return d.plan
}

// compareFiles orders a log's files: dated ones by their dates, the live one last, others as given or else by falling numbers.
func compareFiles(a, b *file, otherwise int) int {
	byDate := 0
	if a.stamp != "" && b.stamp != "" && dated.MatchString(a.stamp) && dated.MatchString(b.stamp) {
		byDate = compareNatural(a.stamp, b.stamp)
	}
	return cmp.Or(byDate, trueLast(a.role == live, b.role == live), trueLast(a.wasJustLive(), b.wasJustLive()), otherwise, compareNatural(b.stamp, a.stamp))
}

func (d *decision) compareTimes(a, b int64) int {
	if d.timeless {
		return 0
	}
	return cmp.Compare(a, b)
}

func trueLast(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// assign gives each row without a file the oldest free one that fits, unless that is only a copy of another one that does.
func (d *decision) assign(fits func(*file, *row) bool) {
	for _, p := range d.streams {
		if p.file != nil {
			continue
		}
		for _, f := range d.files {
			if d.holds[f] != nil || !fits(f, &p.row) {
				continue
			}
			if p.file == nil || p.prefers(f, p.file) {
				p.file = f
			}
		}
		if p.file != nil {
			d.holds[p.file] = p
		}
	}
}

// prefers reports whether a rotated file is the original of an older one. Equal text alone may be a banner.
func (r *row) prefers(f, older *file) bool {
	return f.role == rotated && (f.Len > older.Len || older.Packed && !f.Packed) && (f.stamp == older.stamp || r.hadCopy(older)) && f.beginsWith(older)
}

// hadCopy reports whether a file has the text of a copy that was seen earlier.
func (r *row) hadCopy(f *file) bool {
	return slices.ContainsFunc(r.Copies, func(c version) bool { return c.Len == f.Len && f.has(c) })
}

// isUnchanged reports whether a file is the row's, and has only been appended to. A deleted file stays the row's while its archive
// exists, because a program may still write to it.
func (d *decision) isUnchanged(f *file, r *row) bool {
	if !f.isInode(r) || !f.has(r.Seen) {
		return false
	}
	return f.role == live || f.role == rotated || !slices.ContainsFunc(d.files, func(g *file) bool { return d.replaces(g, f, r) })
}

// replaces reports whether a file has taken the place of a row's old one, as with an editor or rsync. Nobody can correct a file whose
// name another has, so its bad input does not hold up the log.
func (d *decision) replaces(f, old *file, r *row) bool {
	if r.mayBeCorrectedIn(f) {
		return f.begins(r.Progress.Sent) || f.path == old.path && !old.beginsWith(f)
	}
	return f.role == live && d.isHeir(f, r) && f.beginsWith(old)
}

// mayBeCorrectedIn reports whether a stream has stopped at bad input, and a file has the name under which the user would correct it.
func (r *row) mayBeCorrectedIn(f *file) bool {
	return r.Stopped && (f.role == live && r.Role != rotated || f.role == rotated && f.path == r.Path && r.Gone == 0)
}

// isHeir reports whether another file has all that was seen of a stream, and continues it.
func (d *decision) isHeir(f *file, r *row) bool {
	sent := r.Progress.Sent
	return d.mayInherit(f, r) && f.has(r.Seen) && (sent.N > r.Seen.Len || f.begins(sent))
}

// hasSentText reports whether a file continues a stream although it lacks some of the text that was seen: a correction, or a copy that
// was made before the last lines.
func (d *decision) hasSentText(f *file, r *row) bool {
	sent := r.Progress.Sent
	switch {
	case r.Progress.Skip > sent.N:
		return false
	case r.mayBeCorrectedIn(f):
	case slices.ContainsFunc(d.broken, func(g *file) bool { return g.broken == errArchiveGrowing }): // that may have all of the text
		return false
	case r.Gone == 0 && f.isInode(r) && !f.has(r.Seen):
	case r.Gone != 0 || !d.mayInherit(f, r) || !f.begins(r.Seen.Head) && (sent.N == 0 || f.Len >= r.Seen.Head.N):
		return false
	}
	return f.begins(sent)
}

// mayInherit reports whether names and times let another file continue a stream. Equal text alone may be a banner, or a repeated export.
func (d *decision) mayInherit(f *file, r *row) bool {
	return d.mayFollow(f, r) && !d.isClaimed(f, r)
}

// isClaimed reports whether a file is the copy of a stream that it fits better than a row, by its length or by its time.
func (d *decision) isClaimed(f *file, r *row) bool {
	original := d.originalOf(f)
	return original != nil && (f.Len > r.Seen.Len || original.hasLostItsName() && f.hasTimeOf(&original.row) && !f.hasTimeOf(r))
}

func (d *decision) mayFollow(f *file, r *row) bool {
	hadLogsName := r.Role == live || r.Seen.Packed && r.Stamp == ""
	switch {
	case r.Seen.Len == 0 || f.role == moved || f.role == dormant:
		return false
	case f.hasTimeOf(r) && (f.role == rotated || hadLogsName):
		return true
	case f.role == live:
		return hadLogsName && (r.Stopped || d.continues && (r.Gone == 0 || d.list))
	case r.Gone != 0 || dated.MatchString(r.Stamp) && r.Stamp != f.stamp[:min(len(r.Stamp), len(f.stamp))]:
		return false
	}
	return f.Len <= r.Seen.Len || r.Role == live || r.Newest || !d.isBanner(r)
}

// isBanner reports whether the file of another stream begins with all of a stream's text.
func (d *decision) isBanner(r *row) bool {
	return slices.ContainsFunc(d.streams, func(p *placement) bool { return p.file != nil && p.ID != r.ID && p.file.has(r.Seen) }) ||
		d.live != nil && d.live.has(r.Seen)
}

// takeFromRefilledLog gives the live file's row to its copy if the log was truncated, and has got the same beginning again.
func (d *decision) takeFromRefilledLog() {
	p := d.holds[d.live]
	if p == nil {
		return
	}
	for _, f := range d.files {
		if d.holds[f] == nil && f.Modified >= p.Seen.Modified && f.Len > p.Seen.Len && d.isProven(f.form) && d.isHeir(f, &p.row) {
			p.file, d.holds[f], d.holds[d.live] = f, p, nil
			return
		}
	}
}

// classifyRest makes each file without a row a copy or a new stream.
func (d *decision) classifyRest() {
	rest := slices.DeleteFunc(slices.Clone(d.files), func(f *file) bool {
		return d.holds[f] != nil || f.role != live && (f.role != rotated || f.Len == 0)
	})
	longestFirst := func(a, b *file) int {
		return cmp.Or(trueLast(b.role == live, a.role == live), cmp.Compare(b.Len, a.Len))
	}
	slices.SortStableFunc(rest, longestFirst)
	rest = slices.DeleteFunc(rest, d.addIfCopy) // first, because the copy of a known stream may prove a form
	slices.SortStableFunc(rest, func(a, b *file) int {
		return cmp.Or(longestFirst(a, b), trueLast(b.wasJustLive(), a.wasJustLive()), trueLast(a.Packed, b.Packed))
	})
	for _, f := range rest { // an original before its copies
		if d.addIfCopy(f) || !f.matched && !d.isProven(f.form) {
			continue
		}
		p := &placement{row: row{Log: d.log}, file: f}
		if d.isOld(f) && f.Len > 0 {
			if p.Progress.Skip = f.Len; !f.matched {
				d.skipped = append(d.skipped, f.path)
			}
		}
		d.streams, d.holds[f] = append(d.streams, p), p
	}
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
		if (original == nil || p.length() < original.length()) && isCopy(f, p) {
			original = p
		}
	}
	return original
}

func (p *placement) length() int64 {
	if p.file == nil {
		return 0
	}
	return p.file.Len
}

// isCopy reports whether a file has only a beginning of a stream. The live file may have many copies, none older than itself. A rotated
// file has them under one stamp. A copy that was seen earlier stays one while the stream has its text, or has finished it.
func isCopy(f *file, p *placement) bool {
	if f.role == live { // a correction that is being written
		return p.mayBeCorrectedIn(f) && p.file != nil && p.file.role == moved && p.file.beginsWith(f)
	}
	if p.hadCopy(f) && (f.Len <= p.Progress.finishedBytes() || p.file != nil && p.file.beginsWith(f)) {
		return true
	}
	switch original := p.file; {
	case original == nil:
		return false
	case original.role == live:
		return f.Modified >= original.ID.Born && (f.Packed || f.ID.Born >= original.ID.Born) && original.beginsWith(f)
	default:
		return (len(p.copies) == 0 || p.copies[0].stamp == f.stamp) && (original.stamp == f.stamp || original.stamp == "") && original.beginsWith(f)
	}
}

// isProven reports whether the files of a doubtful form are the log's, because one of them has held one of its streams.
func (d *decision) isProven(form string) bool {
	return form == "" || form != tempSuffix && slices.ContainsFunc(d.streams, func(p *placement) bool { return p.Form == form || p.newForm() == form })
}

// newForm returns the doubtful form of the name that a known stream has just got, or of the archive that has replaced it. It may be "".
func (p *placement) newForm() string {
	f := p.namedFile()
	if p.before == nil || f == nil || f.path == p.before.Path || f.form == tempSuffix {
		return ""
	}
	return f.form
}

// namedFile returns the file that holds a stream, or the copy that has replaced it among the log's names.
func (p *placement) namedFile() *file {
	if p.file != nil && p.file.role == moved && len(p.copies) > 0 {
		return p.copies[0]
	}
	return p.file
}

func (d *decision) say(k kind, stops bool, format string, args ...any) {
	m := newMessage(k, format, args...)
	m.stops = stops
	d.messages = append(d.messages, m)
}

// report says what has happened to a known stream, unless that was an ordinary rotation.
func (d *decision) report(p *placement) {
	f, r := p.file, p.before
	if p.altered = f == nil || !f.has(r.Seen); r.Seen.Len == 0 || f == nil && len(d.broken) > 0 {
		return
	}
	if r.Gone != 0 && (f == nil || !r.Stopped) {
		d.reportGap(p)
		return
	}
	if p.lost = p.altered && r.isUnfinished() && (f == nil || !r.Stopped); p.lost {
		kept := int64(0)
		if f != nil && f.Len < r.Seen.Len && !f.isInode(r) {
			kept = f.Len
		}
		d.losses = append(d.losses, lossOf(r, kept))
	}
	cut := d.live != nil && d.live != f && d.live.isInode(r) && r.Role == live
	switch {
	case cut && (f != nil || len(p.copies) > 0):
		d.say(kindTruncated, false, "%s was truncated after it was copied, which destroys any lines in between: prefer a rotation that renames", d.log)
	case f == nil && slices.ContainsFunc(d.files, func(g *file) bool { return g.isInode(r) && g.role != moved && r.Seen.ID.Born != 0 }), cut:
		d.say(kindAgain, d.hasNewText(), "%s no longer has the text that was read, and counts as a new file: lines may be missing, or arrive twice", r.Path)
	case f != nil && (f.role == live || d.mayBeInput(f)) && !f.Packed && !f.isInode(r) && !f.hasTimeOf(r) && r.Progress.Sent.N > 0:
		d.say(kindSameText, false, "%s is another file that begins with the %d bytes that were sent: continuing after them", f.path, r.Progress.Sent.N)
	case f != nil && f.role == dormant:
		if d.list && f.Len > r.Seen.Len {
			d.say(kindGap, d.hasNewText(), "%s has grown, but is not among the files: list it too, or use --follow --exit-at-end", f.path)
		}
	default:
		d.reportGap(p)
	}
}

func (d *decision) reportGap(p *placement) {
	if r := p.before; d.mayHaveGap(p) {
		d.say(kindGap, r.Role == live && r.Gone == 0 && d.hasNewText(), "the file that was read last as %s is not among its rotated files, "+
			"so later lines may be missing: keep files for longer, or name them with a pattern or --olddir", d.log)
	}
}

// mayHaveGap reports whether whole files may have come and gone unseen. Loggers delete the oldest file first, so there is no gap while the
// one that was read last is there.
func (d *decision) mayHaveGap(p *placement) bool {
	r := p.before
	if !r.Newest || r.Role == dormant || len(p.copies) > 0 {
		return false
	}
	hasLeft := p.file == nil || p.file.role == moved
	sawAll := d.watched && !slices.ContainsFunc(d.files, func(f *file) bool { return f.role == rotated && (d.holds[f] == nil || d.holds[f].before == nil) })
	switch {
	case r.Role == moved || r.Gone != 0: // it had left before, so only the empty file in its place has shown where the log was
		return hasLeft && !sawAll && slices.ContainsFunc(d.streams, func(next *placement) bool { return next.hasLostItsName() && next.before.Role == live })
	case p.file != nil:
		return hasLeft && !sawAll && len(d.broken) == 0 && d.isReplaced(p) || d.isRelinked(r)
	default:
		return r.Growing || d.isReplaced(p)
	}
}

// isReplaced reports whether another file has taken a stream's place.
func (d *decision) isReplaced(p *placement) bool {
	return p.before.Role == live && d.live != nil && d.live != p.file || d.hasNewText()
}

// hasNewText reports whether a stream has got its first text.
func (d *decision) hasNewText() bool {
	return slices.ContainsFunc(d.streams, func(other *placement) bool {
		return other.file != nil && other.file.Len > other.Progress.Skip && (other.before == nil || other.before.Seen.Len == 0)
	})
}

// isRelinked reports whether the log is a link that has changed unobserved, to a name that does not show which targets it had in between.
func (d *decision) isRelinked(r *row) bool {
	return r.Role == live && r.Origin != "" && !d.watched && d.live != nil && d.live.stamp == "" && filepath.Dir(d.origin) != filepath.Dir(r.Origin)
}

// reportBroken names the files that cannot be read, and waits for an archive that is being written.
func (d *decision) reportBroken() {
	for _, f := range d.broken {
		age := d.now.Sub(time.Unix(0, f.Modified)).Abs()
		switch {
		case !f.Packed || f.broken == errUnsupported || age > patience && f.broken != errArchiveGrowing: // logrotate ends by setting an old time
			d.failed = append(d.failed, f.path)
			d.say(kindUnreadable, false, "%s is not sent: %v", f.path, f.broken)
		case !slices.ContainsFunc(d.streams, func(p *placement) bool { return p.isCompressedTo(f) }):
			d.wait = true
		}
	}
}

// isCompressedTo reports whether an incomplete archive is being made of a stream's file.
func (p *placement) isCompressedTo(archive *file) bool {
	f := p.file
	return f != nil && f.awaitsCompression() && f.stamp == archive.stamp && f.begins(archive.Head)
}

// update records the snapshot in the rows, sorts them, and removes those that are forgotten.
func (d *decision) update() {
	for _, p := range d.streams {
		d.recordCopies(p)
		switch {
		case p.file != nil:
			d.recordHolder(p)
		case p.Gone == 0 && len(d.broken) == 0: // a file that cannot be read may hold the row
			p.Gone, p.Growing = d.now.UnixNano(), false
			if slices.ContainsFunc(d.files, func(f *file) bool { return f.isInode(&p.row) }) {
				p.Seen.ID, p.Seen.Modified, p.Role = fileID{}, 0, rotated // it was overwritten, and cannot return
			}
		}
	}
	d.streams = slices.DeleteFunc(d.streams, func(p *placement) bool {
		return p.Gone != 0 && len(p.copies) == 0 && (p.Progress.finishedBytes() == 0 && !p.Progress.Pending || d.now.Sub(time.Unix(0, p.Gone)) > memory)
	})
	slices.SortStableFunc(d.streams, d.compareStreams)
	newest := true
	for _, p := range slices.Backward(d.streams) {
		p.Newest = newest && (p.length() > 0 || p.file == nil && p.Newest)
		newest = newest && !p.Newest
	}
}

// compareStreams orders a log's streams. Those that had text keep their order, whatever times their files get. Of new ones, archives are
// first: the oldest file is compressed first, perhaps after the last write to the next.
func (d *decision) compareStreams(a, b *placement) int {
	var order int
	switch aNew, bNew := a.before == nil || a.before.Seen.Len == 0, b.before == nil || b.before.Seen.Len == 0; {
	case a.Gone != 0 || b.Gone != 0:
		return cmp.Or(trueLast(a.Gone == 0, b.Gone == 0), cmp.Compare(a.ID, b.ID))
	case a.file == nil || b.file == nil: // a file that cannot be read yet may hold it
		return cmp.Or(trueLast(aNew, bNew), cmp.Compare(a.rank, b.rank))
	case aNew && bNew:
		order = trueLast(a.namedFile().awaitsCompression(), b.namedFile().awaitsCompression())
	case aNew || bNew:
		order = trueLast(!bNew && b.Progress.finishedBytes() > 0, !aNew && a.Progress.finishedBytes() > 0)
	default:
		order = cmp.Compare(a.rank, b.rank)
	}
	return compareFiles(a.namedFile(), b.namedFile(), cmp.Or(order, d.compareTimes(a.Written, b.Written)))
}

func (d *decision) recordHolder(p *placement) {
	f := p.file
	if f.Len != p.Seen.Len && !f.Packed || p.before == nil {
		p.Written = f.Modified
	}
	if named := p.namedFile(); named != f && !named.Packed { // the files before it have the times of their copying too
		p.Written = named.Modified
	}
	if f.Len < p.Progress.Sent.N { // the reader had got past the end of this copy
		p.Progress = progress{Skip: f.Len}
	}
	if f.role == live {
		p.Origin = d.origin
	}
	p.Growing = f.role == live && p.Seen.Len > 0 && f.Len > p.Seen.Len
	p.Grew, p.Form = p.Grew || p.Growing, cmp.Or(p.newForm(), p.Form)
	p.Path, p.Seen, p.Stamp, p.Role, p.Gone = f.path, f.version, f.stamp, f.role, 0
}

// mayBeInput reports whether a file with a rotated name may as well be one that the user means to send, like orders-2026.csv.
func (d *decision) mayBeInput(f *file) bool {
	return f.matched && (d.list || filepath.Ext(f.path) == filepath.Ext(d.log))
}

// recordCopies keeps the copies that may outlive their original. The archive of a rotated file inherits its row instead.
func (d *decision) recordCopies(p *placement) {
	if len(d.broken) > 0 && len(p.copies) < len(p.Copies) { // a file that cannot be read may be one of them
		return
	}
	p.Copies = nil
	for _, c := range p.copies {
		if p.file == nil || p.file.role == live || p.file.Len > c.Len {
			p.Copies = append(p.Copies, c.version)
		}
		if p.file != nil && p.file.role == live && d.mayBeInput(c) && d.now.Sub(time.Unix(0, c.Modified)) > settle {
			d.say(kindSameText, false, "%s has only text with which %s begins, so it counts as a copy, and is not sent", c.path, d.log)
		}
	}
}
