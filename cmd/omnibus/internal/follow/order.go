package follow

// The rules for the order of a log's files and streams.

import (
	"cmp"
	"path/filepath"
	"slices"
)

// sortFiles puts the oldest file first.
func (d *decision) sortFiles() {
	keptTimes := slices.ContainsFunc(d.files, func(f *file) bool { return f.Modified < f.ID.Born })
	d.timeless = d.copied && !keptTimes

	slices.SortStableFunc(d.files, func(a, b *file) int {
		order := cmp.Or(compareTurns(a, b), d.compareTimes(a.Modified, b.Modified))
		return cmp.Or(d.sequelsLast(a, b), compareFiles(a, b, order))
	})
}

// compareFiles orders a log's files: dated ones by their dates, the live one last, others as given or else by falling numbers.
func compareFiles(a, b *file, otherwise int) int {
	if a.isDated() && b.isDated() && a.stamp != b.stamp {
		return compareNatural(a.stamp, b.stamp)
	}
	order := cmp.Or(
		trueLast(a.role == live, b.role == live),
		trueLast(a.wasJustLive(), b.wasJustLive()),
		otherwise,
	)
	if order != 0 {
		return order
	}
	return compareNatural(b.stamp, a.stamp)
}

func (f *file) isDated() bool { return isDate(f.stamp) }

func (d *decision) sequelsLast(a, b *file) int { return trueLast(d.isSequel(a), d.isSequel(b)) }

// isSequel serves winston, which leaves a full app-2026-01-31.log as it is, and goes on in app-2026-01-31.log.1. A file that was renamed
// is older than the log, and a copy is written before the log is truncated.
func (d *decision) isSequel(f *file) bool {
	if d.live == nil || d.timeless || !f.awaitsCompression() || f.isDated() {
		return false
	}
	isYounger := f.ID.Born >= d.live.ID.Born && f.Modified > d.live.Modified
	return isYounger && hasDate(filepath.Base(d.log))
}

// compareTurns serves the targets of a link, whose numbers rise, and which a logger may flush or compress in any order.
func compareTurns(a, b *file) int {
	if a.turn.number == 0 || b.turn.number == 0 {
		return 0
	}
	return cmp.Compare(a.turn.number, b.turn.number)
}

func (d *decision) compareTimes(a, b int64) int {
	if d.timeless {
		return 0
	}
	return cmp.Compare(a, b)
}

// compareStreams orders a log's streams.
func (d *decision) compareStreams(a, b *placement) int {
	switch {
	case a.Gone != 0 || b.Gone != 0: // loggers delete the oldest file first
		return cmp.Or(trueFirst(a.Gone != 0, b.Gone != 0), cmp.Compare(a.ID, b.ID))
	case a.file == nil || b.file == nil: // a file that cannot be read yet may hold it, so it keeps its place
		return cmp.Or(trueLast(a.isNew(), b.isNew()), cmp.Compare(a.rank, b.rank))
	}
	order := cmp.Or(compareHistories(a, b), d.compareTimes(a.Written, b.Written))
	return cmp.Or(d.sequelsLast(a.namedFile(), b.namedFile()), compareFiles(a.namedFile(), b.namedFile(), order))
}

// compareHistories orders streams by what is more reliable than the times of their files.
func compareHistories(a, b *placement) int {
	if !a.isNew() && !b.isNew() { // streams that had text keep their order, whatever times their files get
		return cmp.Compare(a.rank, b.rank)
	}
	return cmp.Or(compareTurns(a.namedFile(), b.namedFile()), trueFirst(a.wasBegun(), b.wasBegun()), archivesFirst(a, b))
}

// archivesFirst serves compression in the background. The oldest file is compressed first, perhaps after the last write to the next.
func archivesFirst(a, b *placement) int {
	return trueLast(a.namedFile().awaitsCompression(), b.namedFile().awaitsCompression())
}

// wasBegun reports whether some of a known stream is finished. A late write to it must not put it behind a new one.
func (p *placement) wasBegun() bool { return !p.isNew() && p.Progress.finishedBytes() > 0 }

// lastWrite returns row.Written for a stream that has a file.
func (p *placement) lastWrite() int64 {
	f, named := p.file, p.namedFile()
	switch {
	case named != f && !named.Packed: // after renamecopy, the files before it have the times of their copying too
		return named.Modified
	case p.before == nil:
		return f.Modified
	case f.Len != p.Seen.Len && !f.Packed: // an archive may have the time of its compression
		return f.Modified
	default:
		return p.Written
	}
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

func trueFirst(a, b bool) int { return trueLast(b, a) }
