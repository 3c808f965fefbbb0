package folder

import (
	"cmp"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// orderNewFiles makes files that were never read to their ends wait for each other, if they may be the rotated files of one log:
// the oldest goes first, and the log last. Names such as part-0001 do not count.
func (a *fileMatcher) orderNewFiles() {
	for path, family := range a.family {
		log := a.byPath[path]
		for _, f := range a.rotated[path] {
			if e := a.byPath[f.path]; e != nil && filepath.Dir(f.path) != filepath.Dir(path) { // a family has only one folder
				family = append(slices.Clip(family), e)
			}
		}
		if len(family) < 2 || log != nil && (log.unblocksSuccessors() || log.single) {
			continue
		}
		infixed := log != nil && !(a.takesTurn(log) && log.mayBeSpoolFile()) // the turns order those
		files := slices.DeleteFunc(slices.Clone(family), func(e *fileEntry) bool {
			return e.isFreeSlot() || e.Path == path || e.dormant || e.unblocksSuccessors() || a.isOfSecondLog(e, path) ||
				!(infixed && a.hasRotationRelation(e.Path, path, tail.Infixed) || filepath.Ext(path) != "" && a.hasRotationRelation(e.Path, path, tail.Suffixed))
		})
		slices.SortFunc(files, func(e, other *fileEntry) int { return cmp.Or(e.Modified.Compare(other.Modified), e.index-other.index) })
		files = slices.Compact(files)
		a.reportRisingNumbers(files)
		if log != nil {
			files = append(files, log)
		}
		for i := 1; i < len(files); i++ {
			if e := files[i]; e.after == nil || e.after.unblocksSuccessors() || e.after.Modified.Before(files[i-1].Modified) {
				if e.after = files[i-1]; e != log && e.Pending && e.after.Pending && e.Modified.Equal(e.after.Modified) {
					a.notifyOnce(tail.EqualTimesMessage(e.Path, e.after.Path))
				}
			}
		}
	}
}

// isOfSecondLog reports whether an entry is that of a log like app-2.log with its own rotated files, or of one of these.
func (a *fileMatcher) isOfSecondLog(e *fileEntry, first string) bool {
	return slices.ContainsFunc(append(tail.RotationSources(filepath.Base(e.Path)), tail.RotationSource{Name: filepath.Base(e.Path)}), func(o tail.RotationSource) bool {
		log := filepath.Join(filepath.Dir(e.Path), o.Name)
		return log != first && a.byPath[log] != nil && a.hasRotationRelation(log, first, tail.Infixed) && a.hasOwnRotatedFile(log)
	})
}

// removeCyclicWaits frees the oldest of some entries that wait for each other. A name may have a place in the orders of several logs.
func (a *fileMatcher) removeCyclicWaits() {
	reachedFrom := make(map[*fileEntry]*fileEntry)
	for _, start := range a.entries {
		e := start
		for ; e.after != nil && reachedFrom[e] == nil; e = e.after {
			reachedFrom[e] = start
		}
		if reachedFrom[e] != start || e.after == nil {
			continue
		}
		oldest := e
		for other := e.after; other != e; other = other.after {
			if other.Modified.Before(oldest.Modified) {
				oldest = other
			}
		}
		oldest.after = nil
	}
}

// orderAfterRotatedFiles makes the first lines of a log wait for its rotated files with entries of their own. A program writes to such a
// file until it reopens its log. It does so once, because that file may keep growing.
func (r *runner) orderAfterRotatedFiles(log *fileEntry) {
	if log.ordered || log.single || log.running || !log.isAtPath() || log.now.Size == 0 || log.Lines > 0 || len(log.Earlier) > 0 {
		return
	}
	log.ordered = true
	for _, e := range r.family[log.Path] {
		if e == log || !e.isAtPath() || e.dormant || e.failure != "" || e.isUpToDate() || !e.unblocksSuccessors() ||
			filepath.Ext(log.Path) == "" || !tail.IsCopyName(e.Path, log.Path, true) || e.now.Modified > log.now.Modified {
			continue
		}
		e.Seen, e.caughtUp, e.ran = pathState{}, time.Time{}, false
		if log.after == nil || log.after.unblocksSuccessors() || log.after.now.Modified < e.now.Modified {
			log.after = e
		}
	}
}

// reportRisingNumbers warns if app.log.1 is older than app.log.2, as after a copy without the times. files is sorted by these.
func (a *fileMatcher) reportRisingNumbers(files []*fileEntry) {
	for i := 1; i < len(files); i++ {
		first, next := files[i-1], files[i]
		if n := rotationNumberOf(first.Path); n > 0 && n < rotationNumberOf(next.Path) && first.Pending && first.Modified.Before(next.Modified) {
			a.notifyOnce(tail.OrderedByTimeMessage(first.Path))
			return
		}
	}
}

// rotationNumberOf returns 2 for app.log.2 and app.log.2.gz, and 0 for other kinds of names, such as data.csv.002.
func rotationNumberOf(path string) int {
	if tail.HasCompressedName(path) {
		path = strings.TrimSuffix(path, filepath.Ext(path))
	}
	suffix := strings.TrimPrefix(filepath.Ext(path), ".")
	if number, err := strconv.Atoi(suffix); err == nil && number < 1000 && suffix[0] != '0' {
		return number
	}
	return 0
}

// newFileRank orders the new files: separate files with a name like app-1.log, logs, and what may be rotated files. These come
// after each of their logs, which may look like a rotated file too: app-2.log precedes app-2.1.log.
func (a *fileMatcher) newFileRank(f *file) int {
	if a.isNumberedSibling(f) {
		return 0
	}
	rank := 1
	for _, o := range f.origins {
		hasVanished := func(e *fileEntry) bool { return e.Path == o.log && e.single && !e.isAtPath() && !e.Closed }
		if o.relation == tail.CompressedForm && slices.ContainsFunc(a.family[o.log], hasVanished) {
			return 0 // it may continue that entry, and a new log must not begin with it
		}
		switch {
		case o.relation != tail.Infixed || a.compresses[o.log] || a.wasRotatedLately(f, o.log):
			return 1 + len(f.origins)
		case a.matched[o.log] != nil:
			rank = 0
		}
	}
	return rank
}

// isNumberedSibling reports whether a file is like orders-1 beside orders, and so more likely a separate file than a rotated one.
func (a *fileMatcher) isNumberedSibling(f *file) (sibling bool) {
	for _, o := range f.origins {
		if a.matched[o.log] == nil {
			continue
		}
		if sibling = o.relation == tail.Suffixed && !tail.HasLogName(o.log) && !tail.IsCopyName(f.path, o.log, true); !sibling {
			break
		}
	}
	return sibling
}

// wasRotatedLately reports whether a file like app.1.log counts as a rotated one, and not as a separate file.
func (a *fileMatcher) wasRotatedLately(f *file, log string) bool {
	return a.matched[log] != nil && tail.IsCopyName(f.path, log, true) && !a.isNumberedLog(f, log) && !f.time().Before(a.rotatedSince(log))
}

// rotatedSince returns the time from which they do. That is the first start, unless the program may not have reopened its log yet.
func (a *fileMatcher) rotatedSince(log string) time.Time {
	since, known := a.rotationsBegan[log]
	if known {
		return since
	}
	since = a.since
	for _, f := range a.rotated[log] {
		if a.matched[log].Size == 0 && f.time().Before(since) && f.looksRenamed() && f.changedWithin(tail.CopyTimeout) && tail.IsCopyName(f.path, log, true) {
			since = f.time()
		}
	}
	a.rotationsBegan[log] = since
	return since
}

// trackNewFile handles a matching file whose path has no entry.
func (a *fileMatcher) trackNewFile(f *file) {
	if a.isKnownCopy(f) || a.matchCorrection(f) {
		return
	}
	if !a.fromEnd && (a.followRenamedLink(f) || a.matchMovedFile(f, true) || a.matchRotatedFile(f) || a.matchFinishedFile(f) || a.matchMovedFile(f, false)) {
		if c := a.waiting[f.path]; c != nil && !c.passive {
			a.recordMissedFile(f)
		}
		return
	}
	if !a.fromEnd && a.continueRotatedFile(f) {
		return
	}
	identified := a.identifyNewFile(f)
	if identified == nil || a.followsMissedFile(f) && !a.fromEnd {
		a.recordMissedFile(f)
		a.stale = true
		return
	}
	e := a.addEntry(identified.progress)
	if e == nil {
		return
	}
	if !a.sawHardLink && tail.MayBeActiveLog(f.path, f.time()) { // a backup may have linked thousands
		a.sawHardLink = tail.ReportHardLinkElsewhere(tail.Config{Path: f.path, Notify: a.notifyOnce})
	}
	e.after, e.WasRenamed = identified.after, f.looksRenamed()
	a.updateFromSnapshot(e)
	if f.Size == 0 && e.now.Rotated == 0 && e.Part.Bytes == 0 { // it may get lines and lose them before its first session
		e.Seen = e.now.unverified()
	}
	a.recordEmptyLog(e, f)
	a.indexEntry(e)
	a.reportChangeDuringScan(e, f)
	a.reportRepeated(e, f)
	a.reportHistory(e, f)
	if a.fromEnd {
		a.skipExistingText(e, f)
	} else {
		a.reportUnskippedFile(f)
	}
}

// recordEmptyLog stores with a new entry what its first session would find. The result of a session may be saved only later, and a
// run after a crash could not report that the log's first files have expired.
func (a *fileMatcher) recordEmptyLog(e *fileEntry, log *file) {
	if log.Size > 0 || e.single || e.Part.Bytes > 0 || e.Part.Inode != log.Inode {
		return
	}
	empty := tail.FinishedFile{Newest: true, Inode: log.Inode, Born: e.Part.Born, Modified: log.time(), LastRotation: log.time()}
	for _, f := range a.rotated[log.path] {
		if tail.IsCopyName(f.path, log.path, true) {
			empty.AddRotatedFile(f.time())
		}
	}
	e.Late = []tail.FinishedFile{empty}
}

// identifyNewFile returns an entry without a slot. That has the file's first text, because the file may be rotated before any of it is
// stored. It returns nil if this has happened since the snapshot.
func (a *fileMatcher) identifyNewFile(f *file) *fileEntry {
	e := new(fileEntry)
	e.progress = progress{Path: f.path, Modified: f.time(), Pending: f.Size > 0 && !a.fromEnd, Preamble: a.inheritedPreamble(f.path)}
	e.Part.LocationHints, _ = f.locate()
	if !a.looksRotated(f.path) { // orderNewFiles orders those
		e.after = a.movedFrom[f.path]
	}
	if a.updateFromSnapshot(e); e.single || a.continuesInNumberedFiles(f) {
		err := a.withContent(f, func(text tail.File) {
			io.CopyN(io.Discard, text, headBytes)
			e.Part = text.Position().SavedFile
			e.Pending = e.Pending && e.Part.Bytes > 0
		})
		if err == errChanged && len(f.origins) > 0 && !a.fromEnd {
			return nil
		}
		return e
	}
	since := a.rotatedFilesCutoff(e)
	if part, err := a.oldestFileModifiedSince(e.Path, since); err == nil || err == tail.ErrCopyPending {
		e.Part, e.Modified = part, part.Since
	} else if since.Before(e.Part.Since) {
		e.Part.Since, e.Modified = since, since
	}
	return e
}

// oldestFileModifiedSince returns the oldest file of a log that has changed since a time.
func (a *fileMatcher) oldestFileModifiedSince(log string, since time.Time) (tail.SavedFile, error) {
	config := a.tailConfig(log, "")
	config.Neighbors.Snapshot = a.listingWhileUnchanged(log)
	var replaced []tail.SavedFile
	for _, e := range a.family[log] {
		if e.Path == log {
			replaced = append(replaced, e.Part)
		}
	}
	a.mu.Unlock()
	defer a.mu.Lock()
	return tail.IdentifyOldestSince(config, since, replaced...)
}

// rotatedFilesCutoff returns the time from which the rotated files of a new log are sent, and makes it wait for the path's previous file.
func (a *fileMatcher) rotatedFilesCutoff(e *fileEntry) time.Time {
	if a.fromEnd {
		return time.Now().AddDate(100, 0, 0) // a clock may have been wrong
	}
	since, known, kind := a.since, false, tail.Infixed
	if a.hasSuffixRotatedFile(e.Path) {
		kind = tail.Suffixed
	}
	hasOtherNames := slices.ContainsFunc(a.rotated[e.Path], func(f *file) bool { return !tail.HasCompressedName(f.path) && a.wasRotatedLately(f, e.Path) })
	for _, other := range a.familyInAllFolders(e.Path) {
		isSecondLog := a.isLiveInstance(other.progress) || hasOtherNames && !tail.IsCopyName(other.Path, e.Path, true)
		if other == e || other.isFreeSlot() || other.Path != e.Path && (!a.hasRotationRelation(other.Path, e.Path, kind) || isSecondLog) {
			continue
		}
		if read := a.readUntil(other); !known || !read.Before(since) {
			since, known = read.Add(1), true
		}
		if other.Path == e.Path && !other.Closed {
			e.after = other
		}
	}
	for _, f := range a.rotated[e.Path] {
		if known || !f.matched || !f.hasRelation(kind, e.Path) && !f.hasRelation(tail.Temporary, e.Path) {
			continue
		}
		oldest := f.time()
		if f.hasRelation(tail.Temporary, e.Path) { // its archive gets the time from before the last writes
			oldest = cmp.Or(sysfile.CreationTime(f.path), oldest)
		}
		if !oldest.After(since) {
			since = oldest.Add(-1) // a file with exactly this time would count as finished
		}
	}
	return since
}

// readUntil returns the latest modification time of an entry's files. A copy or an archive may have a later one than the log after it.
func (a *fileMatcher) readUntil(e *fileEntry) time.Time {
	until, unchanged := e.Modified, e.Seen.Rotated == a.rotatedDigest(e.Path)
	for _, f := range a.rotated[e.Path] {
		if f.time().After(until) && f.time().Before(a.taken) && tail.IsCopyName(f.path, e.Path, false) && (unchanged || a.isCopyOfPreviousFile(f, e)) {
			until = f.time()
		}
	}
	return until
}

// isCopyOfPreviousFile reports whether a rotated file was made soon after an entry's file had begun, and has the text of the one before.
func (a *fileMatcher) isCopyOfPreviousFile(f *file, e *fileEntry) bool {
	if len(e.Earlier) == 0 || e.Part.Born.IsZero() || sysfile.CreationTime(f.path).Sub(e.Part.Born) > tail.CopyTimeout {
		return false
	}
	if a.isKnownCopy(f) {
		return true
	}
	verdict, _ := a.compareContent(f, a.readFirstBytes(f), e.Earlier[len(e.Earlier)-1].Part.Fingerprint)
	if verdict == textEqual {
		a.recordCopy(f)
		a.notifyOnce(otherTimeMessage(f.path, e.Path))
	}
	return verdict == textEqual
}
