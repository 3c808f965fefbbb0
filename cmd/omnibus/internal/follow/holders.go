package follow

// The rules by which a known stream finds its file.

import (
	"slices"
	"strings"
)

// findHolders gives each row its file, by the strongest evidence first.
func (d *decision) findHolders() {
	d.assignByInode()
	d.assign(d.isExactHeir)
	d.assign(d.isHeir)
	d.assign(d.isPartialHeir)
	d.takeFromRefilledLog()
}

// assignByInode is assign for isSameFile. It places nearly all rows, so it does not try each pair.
func (d *decision) assignByInode() {
	byInode := make(map[uint64][]*file, len(d.files))
	for _, f := range d.files {
		byInode[f.ID.Inode] = append(byInode[f.ID.Inode], f)
	}
	for _, p := range d.streams {
		d.choose(p, byInode[p.Seen.ID.Inode], d.isSameFile)
	}
}

// assign lets each row without a file choose one.
func (d *decision) assign(fits func(*file, *row) bool) {
	var free []*file
	for _, f := range d.files {
		if d.holds[f] == nil {
			free = append(free, f)
		}
	}
	for _, p := range d.streams {
		if p.file == nil {
			d.choose(p, free, fits)
		}
	}
}

// choose gives a row the oldest free file that fits, unless that is only a copy of another one that does.
func (d *decision) choose(p *placement, files []*file, fits func(*file, *row) bool) {
	for _, f := range files {
		if d.holds[f] != nil || !fits(f, &p.row) {
			continue
		}
		if p.file == nil || p.isOriginal(f, p.file) {
			p.file = f
		}
	}
	if p.file != nil {
		d.holds[p.file] = p
	}
}

// isOriginal reports whether a rotated file is the one of which an older file was made: an archive beside its plain file, or an earlier
// copy of the log. Equal text alone may be a banner.
func (r *row) isOriginal(f, older *file) bool {
	isBetter := f.Len > older.Len || (older.Packed && !f.Packed)
	isRelated := f.stamp == older.stamp || r.hadCopy(older)
	return f.role == rotated && isBetter && isRelated && f.beginsWith(older)
}

// isSameFile serves a log that grows or is renamed. A deleted file stays the row's while its archive exists, because a program may still
// write to it.
func (d *decision) isSameFile(f *file, r *row) bool {
	if !f.isInode(r) || !f.has(r.Seen) || d.isRewritten(f, r) {
		return false
	}
	return f.hasLogsName() || !d.isSuperseded(f, r)
}

// isRewritten serves an export that is overwritten. Its ends may be the same, so all of the sent text decides. A log grows between any two
// looks, so a longer file is compared only at the start.
func (d *decision) isRewritten(f *file, r *row) bool {
	isTouched := f.Len == r.Seen.Len && f.Modified != r.Seen.Modified
	mayBeLongerExport := f.Len > r.Seen.Len && d.starting && r.Progress.Sent.N <= comparedBytesMax
	return (isTouched || mayBeLongerExport) && !f.agreesWithSent(r)
}

// hasLogsName reports whether the file is the log or one of its rotated files.
func (f *file) hasLogsName() bool { return f.role == live || f.role == rotated }

// isSuperseded reports whether another file has taken the place of a row's old one, which is still open or was kept as a backup.
func (d *decision) isSuperseded(old *file, r *row) bool {
	return slices.ContainsFunc(d.files, func(f *file) bool {
		if r.mayBeCorrectedIn(f) {
			return isCorrection(f, r) || evictsBadInput(f, old)
		}
		return d.isUpdatedCopy(f, old, r)
	})
}

// isUpdatedCopy serves rsync and editors, which write all of the old file and more to a new one. That has the log's name, or a rotated one
// if the original was rotated meanwhile.
func (d *decision) isUpdatedCopy(f, old *file, r *row) bool {
	isMirroredRotation := f.Len > old.Len && d.holds[f] == nil && !d.isBanner(r)
	return (f.role == live || isMirroredRotation) && d.isHeir(f, r) && f.beginsWith(old)
}

// mayBeCorrectedIn reports whether a stream has stopped at bad input, and a file has the name under which the user would correct it.
func (r *row) mayBeCorrectedIn(f *file) bool {
	switch {
	case !r.Stopped:
		return false
	case f.role == live:
		return r.Role != rotated
	default:
		return f.role == rotated && f.path == r.Path && r.Gone == 0
	}
}

// isCorrection serves the user who corrects bad input, and leaves the lines before it as they were.
func isCorrection(f *file, r *row) bool { return r.mayBeCorrectedIn(f) && f.begins(r.Progress.Sent) }

// evictsBadInput serves a new file that takes the name of one with bad input. Nobody can correct the old one then, so it must not hold up
// the log. A beginning of the old text is a correction that is still being written.
func evictsBadInput(f, old *file) bool { return f.path == old.path && !old.beginsWith(f) }

// isExactHeir serves gzip and cp -p, which keep a file's length and time. That tells its archive from others that begin with the same banner.
func (d *decision) isExactHeir(f *file, r *row) bool {
	return f.Len == r.Seen.Len && f.hasTimeOf(r) && d.isHeir(f, r)
}

// isHeir serves a file that was compressed or copied: another one has all that was seen of it.
func (d *decision) isHeir(f *file, r *row) bool {
	return d.mayFollow(f, r) && f.has(r.Seen) && !d.isClaimed(f, r) && f.agreesWithSent(r)
}

// agreesWithSent compares all of the sent text, and not only the ends. That is impossible if the row's file was a copy with less than that.
func (f *file) agreesWithSent(r *row) bool {
	return r.Progress.Sent.N > r.Seen.Len || f.begins(r.Progress.Sent)
}

// isPartialHeir reports whether a file continues a stream although it lacks some of the text that was seen.
func (d *decision) isPartialHeir(f *file, r *row) bool {
	switch {
	case r.hasUncheckedSkip():
		return false
	case isCorrection(f, r):
		return true
	case d.awaitsArchive():
		return false
	default:
		return isEditedAfterSent(f, r) || d.isEarlyCopy(f, r) || d.extendsSent(f, r)
	}
}

// hasUncheckedSkip reports whether the row skips text of which it has no sum, as after --from-end. Any file would seem to begin with that.
func (r *row) hasUncheckedSkip() bool { return r.Progress.Skip > r.Progress.Sent.N }

// awaitsArchive reports whether an archive is still being written. It may turn out to have all of a stream's text.
func (d *decision) awaitsArchive() bool {
	return slices.ContainsFunc(d.broken, func(f *file) bool { return f.broken == errArchiveGrowing })
}

// isEditedAfterSent serves a file that is changed in place, but only in text that was not sent.
func isEditedAfterSent(f *file, r *row) bool {
	return r.Gone == 0 && f.isInode(r) && !f.has(r.Seen) && f.begins(r.Progress.Sent)
}

// isEarlyCopy serves copytruncate, whose copy lacks the lines that were written while it was made.
func (d *decision) isEarlyCopy(f *file, r *row) bool {
	if r.Gone != 0 || !d.mayFollow(f, r) || d.isClaimed(f, r) {
		return false
	}
	endsWithinHead := f.Len < r.Seen.Head.N && r.Progress.Sent.N > 0 // then only the sent text can be compared
	return (endsWithinHead || f.begins(r.Seen.Head)) && f.begins(r.Progress.Sent)
}

// extendsSent serves a longer file under the log's name that begins with all the sent text, whatever has become of the rest. An unreadable
// file may have more of that.
func (d *decision) extendsSent(f *file, r *row) bool {
	sent := r.Progress.Sent
	isLonger := sent.N > 0 && f.Len > sent.N
	isSameLog := f.role == live && r.Role == live && r.Gone == 0
	return isSameLog && isLonger && len(d.broken) == 0 && f.begins(sent)
}

// mayFollow reports whether names and times let another file continue a stream. Equal text alone may be a banner, or a repeated export.
func (d *decision) mayFollow(f *file, r *row) bool {
	switch {
	case r.Seen.Len == 0 || !f.hasLogsName():
		return false
	case keepsTime(f, r):
		return true
	case f.role == live:
		return r.mayContinueAsLog()
	case r.Gone != 0: // a rotation makes its copy before it deletes the original
		return false
	default:
		return !hasOtherDate(f, r) && !d.outgrowsBanner(f, r)
	}
}

// keepsTime serves compression and restores, which keep a file's time. No rotation gives a rotated file the log's name again.
func keepsTime(f *file, r *row) bool {
	return f.hasTimeOf(r) && (f.role == rotated || r.hadLogsName())
}

// hadLogsName reports whether the row's file was the log, or an archive with its name, such as orders.csv.gz.
func (r *row) hadLogsName() bool { return r.Role == live || (r.Seen.Packed && r.Stamp == "") }

// mayContinueAsLog serves a file that replaces the log: an updated copy, or a correction. After the log was missing, only a correction does.
// A spool's next file is new, however it begins.
func (r *row) mayContinueAsLog() bool { return r.hadLogsName() && (r.Gone == 0 || r.Stopped) }

// hasOtherDate serves dated names, which compression keeps: the file of one day never continues that of another.
func hasOtherDate(f *file, r *row) bool {
	return !strings.HasPrefix(f.stamp, r.Stamp) && isDate(r.Stamp)
}

// outgrowsBanner serves loggers that begin each file with the same banner. A longer file proves nothing about an old stream that has no
// more than that.
func (d *decision) outgrowsBanner(f *file, r *row) bool {
	mayStillGrow := r.Role == live || r.Newest
	return f.Len > r.Seen.Len && !mayStillGrow && d.isBanner(r)
}

// isBanner reports whether the log, or the file of another stream, begins with all of a stream's text.
func (d *decision) isBanner(r *row) bool {
	if d.live != nil && d.live.has(r.Seen) {
		return true
	}
	return slices.ContainsFunc(d.streams, func(p *placement) bool { return p.file != nil && p.ID != r.ID && p.file.has(r.Seen) })
}

// isClaimed keeps a row that has only a banner from taking the archive of another stream, which that fits better by its length or its time.
func (d *decision) isClaimed(f *file, r *row) bool {
	original := d.originalOf(f)
	if original == nil {
		return false
	}
	fitsByTime := original.hasLostItsName() && f.hasTimeOf(&original.row) && !f.hasTimeOf(r)
	return f.Len > r.Seen.Len || fitsByTime
}

// takeFromRefilledLog serves copytruncate with a banner: the truncated log has got the same beginning again, so its row belongs to its copy.
func (d *decision) takeFromRefilledLog() {
	p := d.holds[d.live]
	if p == nil {
		return
	}
	for _, f := range d.files {
		isLaterCopy := d.holds[f] == nil && f.Modified >= p.Seen.Modified && f.Len > p.Seen.Len
		if isLaterCopy && d.isProven(f.form) && d.isHeir(f, &p.row) {
			p.file = f
			d.holds[f] = p
			delete(d.holds, d.live)
			return
		}
	}
}
