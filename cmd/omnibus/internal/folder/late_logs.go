package folder

import (
	"cmp"
	"path/filepath"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// A scan may find app.log.1 while there is no app.log, and gives it an entry of its own. When the log appears, it takes over that entry, and
// continues as if the scan had found both. Its follower then finishes the rotated file first, whatever happens to that.

// continueRotatedFile reports whether a new log has got such an entry, or waits for it.
func (a *fileMatcher) continueRotatedFile(log *file) bool {
	if a.Once || tail.HasCompressedName(log.path) {
		return false
	}
	entries := a.entriesOfRotatedFiles(log)
	if len(entries) == 0 {
		return false
	}
	probe := &fileEntry{savedFileState: savedFileState{progress: progress{Path: log.path, Modified: entries[0].Modified}}}
	if a.updateFromSnapshot(probe); probe.single { // its entry would return to the rotated file, at each scan
		return false
	}
	paused := true
	for _, e := range entries {
		paused = a.requestPause(e) && paused
	}
	if !paused {
		a.waiting[log.path] = a.updatePendingFile(log, log.path)
		return true
	}
	last := 0 // the older ones keep their entries, and the follower reads the newer ones
	for i, e := range entries {
		if e.hasProgress() {
			last = i
		}
	}
	a.giveEntryToLog(entries[last], log)
	for _, e := range entries[last+1:] {
		f := a.matched[e.Path]
		if e.isAtPath() {
			a.detachFromPath(e)
		}
		if a.clearSlot(e); f != nil && a.byPath[f.path] == nil {
			a.trackNewFile(f)
		}
	}
	return true
}

// awaitsLateLog reports whether a file may be the rotated file of a log that waits in continueRotatedFile.
func (a *fileMatcher) awaitsLateLog(f *file) bool {
	i := slices.IndexFunc(f.origins, func(o rotationSource) bool { return a.waiting[o.log] != nil && a.waiting[o.log].log == o.log })
	if i >= 0 {
		a.waiting[f.path] = a.updatePendingFile(f, f.origins[i].log)
	}
	return i >= 0
}

func (e *fileEntry) hasProgress() bool { return e.Lines > 0 || e.From > 0 || len(e.Earlier) > 0 }

// entriesOfRotatedFiles returns the entries that a log may take over, the oldest first. None is older than its earlier entries.
func (a *fileMatcher) entriesOfRotatedFiles(log *file) (entries []*fileEntry) {
	if len(a.rotated[log.path]) == 0 {
		return nil
	}
	family, since := slices.Clone(a.familyInAllFolders(log.path)), time.Time{}
	for _, e := range family {
		if e.Path == log.path && e.Modified.After(since) {
			since = e.Modified
		}
	}
	for _, e := range family {
		usable := !e.isFreeSlot() && !e.isNew && !e.dormant && !e.Closed && !e.Stopped && e.failure == "" && !e.link && e.givenTo != log.path
		if usable && !e.Modified.Before(since) && !slices.Contains(entries, e) && a.wasRotatedFrom(e, log) && a.keepsFileOf(log.path, e) {
			entries = append(entries, e)
		}
	}
	slices.SortFunc(entries, func(e, other *fileEntry) int { return cmp.Or(e.Modified.Compare(other.Modified), e.index-other.index) })
	return entries
}

// wasRotatedFrom reports whether the name and the history of an entry's file are those of a log's rotated file.
func (a *fileMatcher) wasRotatedFrom(e *fileEntry, log *file) bool {
	folder := filepath.Dir(e.Path)
	isSecondLog := func(o tail.RotationSource) bool { // app-2.1.log is more likely of app-2.log than of app.log
		return tail.HasInstanceNumber(o.Name) && a.hasRotationRelation(o.Name, log.path, tail.Infixed) && o.Relation != tail.CompressedForm
	}
	switch {
	case folder != filepath.Dir(log.path) && !a.isOlddir(folder) && !tail.IsOlddirName(filepath.Base(folder)),
		!tail.IsCopyName(e.Path, log.path, true) || processID.MatchString(e.Path) && rotationNumberOf(e.Path) == 0 && tail.DateOf(e.Path) == "",
		e.Preamble.Table != nil && !tail.HasLogName(log.path), // separate tables may have other columns
		a.hasOwnRotatedFile(e.Path),
		slices.ContainsFunc(tail.RotationSources(filepath.Base(e.Path)), isSecondLog):
		return false
	case a.hasRotationRelation(e.Path, log.path, tail.Suffixed):
		return true
	}
	// A second process has a log like app.1.log too, but does not rename it.
	return a.hasRotationRelation(e.Path, log.path, tail.Infixed) && (e.WasRenamed || !e.isAtPath())
}

// looksRenamed reports whether a file has the name of a rotated one, and may have got that after its last write.
func (f *file) looksRenamed() bool { return len(f.origins) > 0 && f.Changed > f.Modified }

// keepsFileOf reports whether the rotated files of a log have an entry's file, or its archive.
func (a *fileMatcher) keepsFileOf(log string, e *fileEntry) bool {
	return slices.ContainsFunc(a.rotated[log], func(f *file) bool { return a.isEntryFile(e, f) }) ||
		slices.ContainsFunc(a.rotated[log], func(f *file) bool {
			return tail.HasCompressedName(f.path) && (e.Part.Bytes == 0 && !f.time().Before(e.Part.Born) || a.hasTextOf(f, e))
		})
}

// giveEntryToLog makes an entry without a session that of a log, whose follower begins in the entry's file.
func (a *fileMatcher) giveEntryToLog(e *fileEntry, log *file) {
	if !tail.ShowsRotation(e.Path, log.path) && (e.Lines == 0 || !e.isUpToDate()) {
		a.notifyOnce(tail.GuessedOwnerMessage(e.Path, log.path))
	}
	if e.Lines > 0 {
		a.reportOwnKeysOf(log.path)
	}
	a.attachToPath(e, log.path)
	e.Seen, e.now, e.caughtUp, e.version = pathState{}, pathState{}, time.Time{}, nil
	e.Compressed, e.WasRenamed, e.PreviousKey, e.givenTo = false, false, "", log.path
	e.Part.RotationOrder, e.Part.LastRotation = tail.RotationOrder{}, time.Time{} // they were of the files named after its old path
	if e.Part.Bytes == 0 {
		e.Part.Since = e.Part.Since.Add(-1) // as in rotatedFilesCutoff
	}
	for _, earlier := range a.family[log.path] {
		if earlier != e && earlier.Path == log.path && !earlier.Closed {
			e.after = earlier
		}
	}
	a.indexEntry(e)
	a.updateFromSnapshot(e)
	a.reportUnseenRotations(e)
}
