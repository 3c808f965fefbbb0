package folder

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// fileMatcher decides which entry each file of a snapshot belongs to. Its methods are called with runner.mu held.
type fileMatcher struct {
	*runner
	*folderSnapshot
	firstScan bool         // of the first start
	fromEnd   bool         // new files begin at their ends
	vanished  []*fileEntry // the entries whose files are not at their paths
	// compresses has the logs with a compressed file like app-1.log.gz, which shows that such names are those of rotated files.
	compresses map[string]bool
	copies     map[fileStat]bool
	waiting    map[string]*pendingFile
	sent       map[textHead][]sentText // nil until a file is new
	samples    tail.SampleIndex        // the same

	checkedFolders map[string]bool       // see reportUnlistableSubfolders
	series         map[string][]*file    // see unmatchedSeries; nil until it is needed
	movedFrom      map[string]*fileEntry // the entries that have got other paths, by their old ones

	sawHardLink bool
}

// matchFiles updates the entries for a snapshot.
func (r *runner) matchFiles(v *folderSnapshot, firstScan bool) {
	a := &fileMatcher{runner: r, folderSnapshot: v, firstScan: firstScan, fromEnd: firstScan && r.FromEnd}
	a.copies, a.waiting = make(map[fileStat]bool), make(map[string]*pendingFile)
	a.checkedFolders, a.movedFrom = make(map[string]bool), make(map[string]*fileEntry)
	r.problems, r.stale = v.errors, false
	a.buildIndex()
	var others []*file
	for _, path := range slices.Sorted(maps.Keys(v.matched)) {
		f := v.matched[path]
		if e := r.byPath[path]; (e == nil || !a.isEntryFile(e, f)) && !a.followRename(f) {
			others = append(others, f)
		}
	}
	// Only after all renames is it known which paths have no entry.
	others = slices.DeleteFunc(others, func(f *file) bool { return r.byPath[f.path] != nil })
	// A log's entry must know the separate files with names like its rotated ones, and its true rotated files must know the log.
	slices.SortStableFunc(others, func(f, g *file) int { return a.newFileRank(f) - a.newFileRank(g) })
	for _, f := range oldestRotatedFirst(others) {
		a.trackNewFile(f)
	}
	a.findMissingLogs()
	a.reportSharedOlddir()
	a.recordRemovedFiles()
	for _, e := range r.byPath {
		a.updateFromSnapshot(e)
	}
	a.keepRenamedFilesOpen()
	a.orderAfterRenamedLogs(others)
	a.orderNewFiles()
	if r.urgent || !maps.Equal(r.copies, a.copies) { // a save meanwhile may have had incomplete entries
		r.changes++
	}
	r.view, r.copies, r.waiting = v, a.copies, a.waiting
	r.untracked = slices.DeleteFunc(slices.Collect(maps.Values(v.matched)), func(f *file) bool {
		return r.byPath[f.path] != nil || tail.HasCompressedName(f.path)
	})
	r.freeDeletedSlots(v)
}

// buildIndex sets up the maps, and detaches the single entries whose paths have lost their files.
func (a *fileMatcher) buildIndex() {
	a.family, a.byInode = make(map[string][]*fileEntry), make(map[uint64][]*fileEntry)
	a.compresses = make(map[string]bool)
	for log, files := range a.rotated {
		a.compresses[log] = slices.ContainsFunc(files, func(f *file) bool { return f.hasRelation(tail.Infixed, log) && tail.HasCompressedName(f.path) })
	}
	for _, e := range a.entries {
		if e.unmatched = false; !e.isFreeSlot() {
			a.indexEntry(e)
		}
	}
	for _, e := range a.entries {
		if e.isFreeSlot() || e.isAtPath() && a.mayBeIncompleteFor(e.Path) {
			continue
		}
		f := a.matched[e.Path]
		if e.isAtPath() && !e.dormant {
			if a.updateFromSnapshot(e); e.single && (f == nil || !a.isEntryFile(e, f)) && a.requestPause(e) {
				a.detachFromPath(e)
			}
		}
		if !e.isAtPath() || f == nil || e.isBeingDetached() {
			a.vanished = append(a.vanished, e)
		}
	}
}

func (a *fileMatcher) indexEntry(e *fileEntry) {
	a.byInode[e.Part.Inode] = append(a.byInode[e.Part.Inode], e)
	for _, earlier := range e.Earlier {
		a.byInode[earlier.Part.Inode] = append(a.byInode[earlier.Part.Inode], e)
	}
	a.family[e.Path] = append(a.family[e.Path], e)
	for _, o := range tail.RotationSources(filepath.Base(e.Path)) {
		log := filepath.Join(filepath.Dir(e.Path), o.Name)
		a.family[log] = append(a.family[log], e)
	}
}

// updateFromSnapshot sets what the snapshot shows of an entry's path.
func (a *fileMatcher) updateFromSnapshot(e *fileEntry) {
	if e.dormant || a.mayBeIncompleteFor(e.Path) {
		return
	}
	now, f := pathState{Rotated: a.rotatedDigest(e.Path)}, a.matched[e.Path]
	if f != nil {
		if now.fileStat, e.link = f.fileStat, f.link; f.fileStat != e.now.fileStat && f.fileStat != e.Seen.fileStat && e.Lines == 0 {
			e.Compressed = tail.IsCompressed(f.path)
		}
	}
	a.trackUnreadVersion(e, now)
	e.recordPathState(now)
	e.single = a.isUnfollowable(e) || a.looksRotated(e.Path) && !a.isLiveInstance(e.progress) && !a.hasOwnRotatedFile(e.Path)
	if e.renamed = ""; !e.single && e.Part.Inode != now.Inode && e.Seen != now {
		e.renamed = a.unmatchedNameOf(e.Part.LocationHints)
	}
	a.reportEmptyLogGone(e)
}

// hasSuffixRotatedFile reports whether a log has a rotated file like app.log.1.
func (a *fileMatcher) hasSuffixRotatedFile(log string) bool {
	return slices.ContainsFunc(a.rotated[log], func(f *file) bool { return f.hasRelation(tail.Suffixed, log) })
}

// isLiveInstance reports whether a file like app-2.log was written after the first start. A rotated file of that age belongs to its
// log's entry, so this one is a log. It must be called with runner.mu held.
func (r *runner) isLiveInstance(at progress) bool {
	return !at.Modified.Before(r.since) && tail.HasInstanceNumber(filepath.Base(at.Path))
}

// hasOwnRotatedFile reports whether a rotated file shows that a path is a log, whatever its own name looks like.
func (a *fileMatcher) hasOwnRotatedFile(log string) bool {
	return slices.ContainsFunc(a.rotated[log], func(f *file) bool {
		relation, _ := f.relationTo(log)
		return tail.RotationSource{Name: filepath.Base(log), Relation: relation}.IsCertain()
	}) || tail.HasRotatedFilesElsewhere(a.tailConfig(log, ""))
}

// looksRotated reports whether a rotation of another log may give a path another file.
func (a *fileMatcher) looksRotated(path string) bool {
	return slices.ContainsFunc(tail.RotationSources(filepath.Base(path)), func(o tail.RotationSource) bool {
		log := filepath.Join(filepath.Dir(path), o.Name)
		return o.Relation != tail.Infixed || a.matched[log] != nil || a.byPath[log] != nil
	})
}

// requestPause reports whether an entry has no session. Otherwise it asks the session to end, and the next scan to try again.
func (r *runner) requestPause(e *fileEntry) bool {
	if e.running {
		e.mustExit, r.stale = true, true
	}
	return !e.running
}

// reusesInodes reports whether a new file commonly gets the inode number of a deleted one. APFS and NTFS avoid that.
const reusesInodes = !windows && runtime.GOOS != "darwin"

// isEntryFile reports whether f is the entry's file.
func (a *fileMatcher) isEntryFile(e *fileEntry, f *file) bool {
	switch {
	case e.Part.Inode != f.Inode:
		return false
	case e.Seen.fileStat == f.fileStat || e.Path == f.path && e.held != nil && e.heldStamp.Inode == f.Inode:
		return true
	case !e.Part.Born.IsZero():
		return e.Part.Born.Equal(sysfile.CreationTime(f.path))
	case e.Closed && !e.Part.IsDistinctive() && e.Seen.Modified != f.Modified: // it was deleted, and a new file may have the same short text
		return false
	case reusesInodes && e.held == nil && !e.Modified.Equal(f.time()) && (e.Closed || e.Path != f.path && !tail.IsCopyName(f.path, e.Path, true)):
		return false // a new file may have the same number, and begin with the same text
	}
	sum, same := e.Part.Fingerprint, true
	a.withContent(f, func(text tail.File) { same = sum.LikelyPrefixOf(text) })
	return same
}

// withContent calls use with the text of a file, and without runner.mu. It fails with errChanged if the path has another file by now.
func (a *fileMatcher) withContent(f *file, use func(tail.File)) error {
	a.mu.Unlock()
	defer a.mu.Lock()
	open, err := sysfile.Open(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		return errChanged
	} else if err != nil {
		return err
	}
	text := tail.OpenStatic(open, !a.Input.NoDecompress)
	defer text.Close()
	if now := text.Position(); f.isReplacedBy(now.Info, now.Born) {
		return errChanged
	}
	use(text)
	return nil
}

// orderNewFiles makes files that were never read to their ends wait for each other, if they may be the rotated files of one log:
// the oldest goes first, and the log last. Names such as part-0001 do not count.
func (a *fileMatcher) orderNewFiles() {
	for path, family := range a.family {
		log := a.byPath[path]
		if len(family) < 2 || log != nil && (log.unblocksSuccessors() || log.single) {
			continue
		}
		infixed := log != nil && !(a.takesTurn(log) && log.mayBeSpoolFile()) // the turns order those
		files := slices.DeleteFunc(slices.Clone(family), func(e *fileEntry) bool {
			return e.isFreeSlot() || e.Path == path || e.dormant || e.unblocksSuccessors() ||
				!(infixed && a.hasRotationRelation(e.Path, path, tail.Infixed) || filepath.Ext(path) != "" && a.hasRotationRelation(e.Path, path, tail.Suffixed))
		})
		slices.SortFunc(files, func(e, other *fileEntry) int { return cmp.Or(e.Modified.Compare(other.Modified), e.index-other.index) })
		if files = slices.Compact(files); log != nil {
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

// newFileRank orders the new files: separate files with a name like app-1.log, logs, and what may be rotated files. These come
// after each of their logs, which may look like a rotated file too: app-2.log precedes app-2.1.log.
func (a *fileMatcher) newFileRank(f *file) int {
	rank := 1
	for _, o := range f.origins {
		rotatedLately := a.matched[o.log] != nil && !f.time().Before(a.since) && tail.IsCopyName(f.path, o.log, true) && !a.isNumberedLog(f, o.log)
		switch {
		case o.relation != tail.Infixed || a.compresses[o.log] || rotatedLately:
			return 1 + len(f.origins)
		case a.matched[o.log] != nil:
			rank = 0
		}
	}
	return rank
}

// trackNewFile handles a matching file whose path has no entry.
func (a *fileMatcher) trackNewFile(f *file) {
	if key := f.copyKey(); a.runner.copies[key] {
		a.copies[key] = true
		return
	}
	if !a.fromEnd && (a.followRenamedLink(f) || a.matchMovedFile(f, true) || a.matchRotatedFile(f) || a.matchFinishedFile(f) || a.matchMovedFile(f, false)) {
		if c := a.waiting[f.path]; c != nil && !c.passive {
			a.recordMissedFile(f)
		}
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
	e.after = identified.after
	a.updateFromSnapshot(e)
	if f.Size == 0 && e.now.Rotated == 0 && e.Part.Bytes == 0 { // it may get lines and lose them before its first session
		e.Seen = e.now.unverified()
	}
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
	if part, err := a.oldestFileModifiedSince(e.Path, since); err == nil {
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
		return time.Now().Add(time.Hour)
	}
	since, known, kind := a.since, false, tail.Infixed
	if a.hasSuffixRotatedFile(e.Path) {
		kind = tail.Suffixed
	}
	for _, other := range a.familyInAllFolders(e.Path) {
		if other == e || other.isFreeSlot() || other.Path != e.Path && (!a.hasRotationRelation(other.Path, e.Path, kind) || a.isLiveInstance(other.progress)) {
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
		if !known && f.matched && f.hasRelation(kind, e.Path) && f.time().Before(since) {
			since = f.time()
		}
	}
	return since
}

// readUntil returns the latest modification time of an entry's files. An archive may have a later one than the log after it.
func (a *fileMatcher) readUntil(e *fileEntry) time.Time {
	until := e.Modified
	if e.Seen.Rotated == a.rotatedDigest(e.Path) {
		for _, f := range a.rotated[e.Path] {
			if f.time().After(until) && f.time().Before(a.taken) && tail.IsCopyName(f.path, e.Path, false) {
				until = f.time()
			}
		}
	}
	return until
}

func (a *fileMatcher) hasRotationRelation(path, log string, relation tail.RotationKind) bool {
	return slices.Contains(tail.RotationSources(filepath.Base(path)), tail.RotationSource{Name: filepath.Base(log), Relation: relation})
}

// findMissingLogs adds the logs that were created and rotated or compressed between two scans, if the patterns do not match the rotated files.
func (a *fileMatcher) findMissingLogs() {
	linked := sync.OnceValue(a.linkedLogs)
	for log, files := range a.rotated {
		if a.Once || a.fromEnd || a.byPath[log] != nil || a.matched[log] != nil || a.selection.excludes(log) || len(linked()) > 0 && linked()[a.canonical(log)] {
			continue
		}
		probe := &fileEntry{savedFileState: savedFileState{progress: progress{Path: log}}}
		since := a.rotatedFilesCutoff(probe)
		i := slices.IndexFunc(files, func(f *file) bool {
			return f.Size > 0 && !f.time().Before(since) && !a.matches(f.path) && (f.hasRelation(tail.Suffixed, log) || a.isCompressedNewLog(log, f)) &&
				a.isOnlyRotationSource(log, f)
		})
		if i < 0 {
			a.reportOrphans(log, since)
			continue
		}
		part, err := a.oldestFileModifiedSince(log, since)
		if err != nil && files[i].hasRelation(tail.CompressedForm, log) {
			err = a.withContent(files[i], func(text tail.File) { io.CopyN(io.Discard, text, headBytes); part = text.Position().SavedFile })
		}
		if err == nil && part.Bytes > 0 {
			if text, found := a.findSentText(files[i]); found && text.path != log {
				a.notifyOnce(tail.NotACopy(files[i].path, text.path, text.sum.Bytes))
			} else {
				a.notifyOnce(unmatchedMessage(files[i].path, log))
			}
			a.addMissingLog(probe, part)
		} else {
			a.reportOrphans(log, since)
		}
	}
}

// addMissingLog adds the entry of a log whose path has no file. probe has passed through rotatedFilesCutoff.
func (a *fileMatcher) addMissingLog(probe *fileEntry, first tail.SavedFile) (added bool) {
	e := a.addEntry(progress{Path: probe.Path, Part: first, Modified: first.Since, Pending: true, Preamble: a.inheritedPreamble(probe.Path)})
	if e != nil {
		e.after, e.wake = probe.after, true
		a.indexEntry(e)
		a.reportUnseenRotations(e)
	}
	return e != nil
}

// isCompressedNewLog reports whether a file is the compressed form of a log that was never seen, under this name or another.
func (a *fileMatcher) isCompressedNewLog(log string, f *file) bool {
	return f.hasRelation(tail.CompressedForm, log) && len(a.family[log]) == 0 && !a.selection.excludes(f.path) &&
		!slices.ContainsFunc(a.vanished, func(e *fileEntry) bool { return e.Modified.Unix() == f.time().Unix() && a.hasTextOf(f, e) })
}

func (a *fileMatcher) hasTextOf(f *file, e *fileEntry) bool {
	verdict, _ := a.compareContent(f, nil, e.Part.Fingerprint)
	return e.Part.Bytes > 0 && verdict != textDiffers
}

// isOnlyRotationSource reports whether a rotated file is beside a log's path, and no other log may have been rotated there.
func (a *fileMatcher) isOnlyRotationSource(log string, f *file) bool {
	folder := filepath.Dir(f.path)
	return folder == filepath.Dir(log) && !a.isOlddir(folder) && !slices.ContainsFunc(f.origins, func(o rotationSource) bool {
		return o.log != log && a.isOrWasLog(o.log)
	})
}
