package folder

import (
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"runtime"
	"slices"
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
	copies     map[fileStat]knownCopy
	waiting    map[string]*pendingFile
	sent       map[textHead][]sentText // nil until a file is new
	samples    tail.SampleIndex        // the same

	rotationsBegan map[string]time.Time  // see rotatedSince
	checkedFolders map[string]bool       // see reportUnlistableSubfolders
	bookmarked     map[string]bool       // see hasBookmark; nil until it is needed
	series         map[string][]*file    // see unmatchedSeries; nil until it is needed
	movedFrom      map[string]*fileEntry // the entries that have got other paths, by their old ones

	sawHardLink bool
}

// matchFiles updates the entries for a snapshot.
func (r *runner) matchFiles(v *folderSnapshot, firstScan bool) {
	a := &fileMatcher{runner: r, folderSnapshot: v, firstScan: firstScan, fromEnd: firstScan && r.FromEnd}
	a.copies, a.waiting = make(map[fileStat]knownCopy), make(map[string]*pendingFile)
	a.checkedFolders, a.movedFrom, a.rotationsBegan = make(map[string]bool), make(map[string]*fileEntry), make(map[string]time.Time)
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
	moving := a.followMovedLogs()
	others = slices.DeleteFunc(others, func(f *file) bool { return r.byPath[f.path] != nil || moving[f.path] })
	// A log's entry must know the separate files with names like its rotated ones, and its true rotated files must know the log.
	slices.SortStableFunc(others, func(f, g *file) int { return a.newFileRank(f) - a.newFileRank(g) })
	for _, f := range oldestRotatedFirst(others) {
		a.trackNewFile(f)
	}
	a.findMissingLogs(moving)
	a.reportMissingDates()
	a.reportSharedOlddir()
	a.recordRemovedFiles()
	for _, e := range r.byPath {
		a.updateFromSnapshot(e)
	}
	a.keepRenamedFilesOpen()
	a.reopenRenamedLogs()
	a.orderAfterRenamedLogs(others)
	a.orderNewFiles()
	a.removeCyclicWaits()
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
			a.updateFromSnapshot(e)
			if left := e.single && (f == nil || !a.isEntryFile(e, f)); (left || a.wasRemovedAtBadInput(e)) && a.requestPause(e) {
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
	if a.Follow && !e.Followed {
		e.Followed, a.changes, a.urgent = true, a.changes+1, true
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
		return tail.RotationSource{Name: filepath.Base(log), Relation: relation}.IsCertain() ||
			relation == tail.Temporary && slices.ContainsFunc(a.family[log], f.wasReadBy)
	}) || a.wasRotatedDuringListing(log) || tail.HasRotatedFilesElsewhere(a.tailConfig(log, ""))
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

func (a *fileMatcher) hasRotationRelation(path, log string, relation tail.RotationKind) bool {
	return slices.Contains(tail.RotationSources(filepath.Base(path)), tail.RotationSource{Name: filepath.Base(log), Relation: relation})
}
