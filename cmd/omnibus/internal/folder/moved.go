package folder

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// Progress belongs to a file, not to its name. This file finds the entry of a file that was renamed, moved or compressed.

// followRename reports whether a file is that of another path's entry, and moves the entry if the file was renamed.
func (a *fileMatcher) followRename(f *file) bool {
	for _, e := range a.byInode[f.Inode] {
		if e == a.byPath[f.path] || !a.isEntryFile(e, f) {
			continue
		}
		if _, rotated := f.relationTo(e.Path); rotated && e.isAtPath() && !e.dormant && !e.single {
			return e.Part.Bytes > 0 // its follower continues there, but may pass a file that it knows only as empty
		}
		if at := a.matched[e.Path]; e.isAtPath() && at != nil && at.Inode == f.Inode { // it was renamed during the listing
			a.stale = true
			return true
		}
		if sum, begins := e.Part.Fingerprint, e.Seen.fileStat == f.fileStat; !begins {
			err := a.withContent(f, func(text tail.File) { begins = sum.IsPrefixOf(text) })
			if a.stale = a.stale || err == errChanged; err == nil && !begins {
				continue
			}
		}
		if e.Lines > 0 && e.Seen.Inode != f.Inode && f.Size == e.Part.Bytes && f.time().After(e.Modified) { // a session compares only with Seen
			a.notifyOnce(tail.TouchedMessage(f.path))
		} else if e.Closed && e.Lines > 0 && filepath.Base(e.Path) != filepath.Base(f.path) && !tail.IsLaterName(f.path, e.Path) {
			a.notifyOnce(fmt.Sprintf("%s is the file that was sent as %s and had disappeared: it is not sent again up to line %d", f.path, e.Path, e.Lines))
		} else if e.Lines > 0 && f.isLink() {
			a.reportSecondName(f.path, e.Path)
		}
		a.moveEntry(e, f)
		return true
	}
	return false
}

// matchFinishedFile reports whether a new file is one that a log's follower had finished when it got an unrelated name. It adds an entry
// for the file's further lines.
func (a *fileMatcher) matchFinishedFile(f *file) bool {
	var longest progress // it may have been read under several names
	for _, e := range a.byInode[f.Inode] {
		for _, text := range slices.Backward(slices.Clone(e.Earlier)) {
			if text.Part.Inode != f.Inode || text.Part.Bytes <= longest.Part.Bytes || !text.Part.Born.Equal(sysfile.CreationTime(f.path)) {
				continue
			}
			switch verdict, err := a.compareContent(f, a.readFirstBytes(f), text.Part.Fingerprint); {
			case err == errChanged:
				a.stale = true
				return true
			case verdict != textDiffers:
				a.requestPause(e) // its follower would report these lines as late
				longest = text
				longest.Path = e.Path
			}
		}
	}
	if longest.Part.Bytes > 0 {
		a.trackLateLines(f, longest)
	}
	return longest.Part.Bytes > 0
}

// wasReadUnderOtherName reports whether the next file is at the session's path, and another entry has read it. That entry may have
// finished it since the last snapshot. The session's own entry counts if a link has led to another file in between.
func (s *readSession) wasReadUnderOtherName(next tail.LocationHints) bool {
	isNext := func(at *progress) bool { return at.Part.Inode == next.Inode && at.Part.Born.Equal(next.Born) }
	if next.Born.IsZero() || isNext(&s.at) || !next.Born.Equal(sysfile.CreationTime(s.at.Path)) {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.entries, func(e *fileEntry) bool {
		if e.dormant || e == s.entry && next.LinkTarget == s.at.Part.LinkTarget {
			return false
		}
		for i := range e.Earlier { // copying each would take most of the time
			if isNext(&e.Earlier[i]) {
				return true
			}
		}
		return isNext(&e.progress)
	})
}

// moveEntry continues an entry in a file with its text, once neither has a session.
func (a *fileMatcher) moveEntry(e *fileEntry, f *file) {
	location, found := f.locate()
	if !found {
		a.stale = true
		return
	}
	other := a.byPath[f.path]
	if ready := a.requestPause(e); other != nil && !a.requestPause(other) || !ready {
		return
	}
	if e.Part.Inode != f.Inode || !location.Born.IsZero() && !e.Part.Born.Equal(location.Born) {
		e.Part.LocationHints = location
	} else if e.Closed {
		a.withdrawLoss(e)
	}
	compressed := tail.IsCompressed(f.path)
	if compressed == e.Compressed && e.Grown.Length > 0 { // a restored copy may lack the end
		e.Grown.Inode = f.Inode
	}
	e.Part.LinkTarget, e.Compressed, e.WasRenamed = "", compressed, f.looksRenamed()
	if !e.Compressed && f.Size > e.Seen.Size { // a log of which it is now a rotated file must wait for its rest
		e.Seen, e.caughtUp = pathState{}, time.Time{}
	}
	a.reassignPath(e, f.path)
}

// reassignPath gives an entry without a session another path.
func (a *fileMatcher) reassignPath(e *fileEntry, path string) {
	if e.Path != path && !e.single && (len(e.Earlier) > 0 || len(a.rotated[e.Path]) > 0) { // the old path must remember what its rotated files are
		if left := a.allocateEntry(progress{Path: e.Path, Modified: e.Modified}); left != nil {
			left.Gone, left.Closed, left.Earlier, e.Late = time.Now(), true, slices.Clone(e.Earlier), nil
			a.indexEntry(left)
		}
	}
	a.movedFrom[e.Path] = e
	a.attachToPath(e, path)
	a.indexEntry(e)
}

// orderAfterRenamedLogs orders the files of a log whose rotation gives names like app.log.Mon or 2026-01-31.log, which no follower
// knows: the renamed file, the new files with such names by their times, and then the log.
func (a *fileMatcher) orderAfterRenamedLogs(added []*file) {
	if len(a.movedFrom) == 0 {
		return
	}
	series := make(map[string][]*file)
	for _, f := range added {
		if e := a.byPath[f.path]; e != nil && e.Lines == 0 && a.movedFrom[f.path] == nil && !a.looksRotated(f.path) {
			name := seriesInDatedFolders(f.path)
			series[name] = append(series[name], f)
		}
	}
	for log, last := range a.movedFrom {
		renamed, name := a.matched[last.Path], seriesInDatedFolders(last.Path)
		if renamed == nil || a.matched[log] == nil && !tail.MayBeActiveLog(log, renamed.time()) {
			continue
		}
		next, first := a.byPath[log], last
		slices.SortStableFunc(series[name], func(f, g *file) int { return cmp.Compare(f.Modified, g.Modified) })
		for _, f := range series[name] {
			if e := a.byPath[f.path]; f.Modified > renamed.Modified && e.after == nil {
				e.after, last = last, e
				a.reportOwnKeysOf(log)
			}
		}
		if delete(series, name); next != nil && next.after == first {
			next.after = last
		}
	}
}

// seriesInDatedFolders is tail.SeriesName, but the same for folders that differ only in a date.
func seriesInDatedFolders(path string) string {
	return timeLayouts[0].ReplaceAllString(filepath.ToSlash(tail.SeriesName(path)), "*")
}

// matchMovedFile reports whether a new file is one that has vanished: its compressed form, or a copy with its name and modification
// time, as after a restore or a move between file systems. It moves the entry there. The text alone is no evidence, because a new file
// may begin with it too. With onlyPacked, f must be the compressed form of a file that no follower looks for.
func (a *fileMatcher) matchMovedFile(f *file, onlyPacked bool) bool {
	var head []byte
	related := a.entriesWithRelatedNames(f)
	for _, e := range a.vanished {
		if a.matched[e.Path] != nil && e.isAtPath() && !e.isBeingDetached() {
			continue
		}
		if e.Part.Bytes == 0 {
			if !a.isArchiveOfEmptyFile(f, e) {
				continue
			}
			a.moveEntry(e, f)
			return true
		}
		recent := e.isAtPath() || !e.Closed
		byName, isRelated := related[e]
		if date := tail.DateOf(filepath.Base(e.Path)); date != "" && !tail.IsLaterName(f.path, e.Path) { // a rotation changes no date
			byName = byName && date == tail.DateOf(filepath.Base(f.path))
		}
		sameTime := e.Modified.Unix() == f.time().Unix()
		packed := isRelated && !e.Compressed && (byName && recent || sameTime) && !hasOtherDate(f.path, e.Path)
		copied := f.hasCopiedTime(e.Modified) && (e.Path == f.path || recent && (filepath.Base(e.Path) == filepath.Base(f.path) || e.isArchiveOf(f)))
		if onlyPacked && (!packed || e.isAtPath() || len(e.Earlier) > 0) || !packed && !copied {
			continue
		}
		if head == nil {
			head = a.readFirstBytes(f)
		}
		verdict, err := a.compareContent(f, head, e.Part.Fingerprint)
		if err != nil || verdict == textDiffers || verdict == textLonger && !e.Part.Identifies(head) && !e.Pending && !e.hadUnreadText() && e.From == 0 {
			continue
		}
		expected := byName && sameTime || tail.IsLaterName(f.path, e.Path) && (sameTime || tail.HasLogName(e.Path))
		if !tail.HasLogName(e.Path) { // the next export may repeat or continue the last one
			expected = expected && f.hasCopiedTime(e.Modified) && (verdict == textEqual || e.Pending || e.From > 0)
		}
		if !packed && !e.running {
			a.notifyOnce(fmt.Sprintf("%s has the name, modification time and text of the earlier %s, so it is treated as the same file: "+
				"it is not sent again up to line %d", f.path, e.Path, e.Lines))
		} else if !e.running && !expected {
			a.notifyOnce(fmt.Sprintf("%s has a similar name and the text of the earlier %s, so it is treated as its compressed form: "+
				"it is not sent again up to line %d", f.path, e.Path, e.Lines))
		}
		a.moveEntry(e, f)
		return true
	}
	return false
}

// isArchiveOfEmptyFile reports whether f may have the lines that a rotated file got after it was read empty, and no log's follower looks for it.
func (a *fileMatcher) isArchiveOfEmptyFile(f *file, e *fileEntry) bool {
	return e.single && !e.Closed && !e.Compressed && tail.HasCompressedName(f.path) && tail.IsLaterName(f.path, e.Path) &&
		filepath.Dir(f.path) == filepath.Dir(e.Path) && !f.time().Before(e.Part.Born) && len(a.candidateLogsFor(f)) == 0
}

// hasOtherDate reports whether a name has another date than an earlier one. A rotation only adds to a name with a date.
func hasOtherDate(path, earlier string) bool {
	name, old := filepath.Base(path), filepath.Base(earlier)
	return (hasEarlierTime(old, name) || hasEarlierTime(name, old)) && !isRotatedNameOf(name, old)
}

// isRotatedNameOf reports whether a file's name is that of any rotated form of a log.
func isRotatedNameOf(path, log string) bool {
	return slices.ContainsFunc(tail.RotationSources(filepath.Base(path)), func(o tail.RotationSource) bool { return o.Name == filepath.Base(log) })
}

// isArchiveOf reports whether the entry's file is compressed, and f is named like its decompressed or recompressed form.
func (e *fileEntry) isArchiveOf(f *file) bool {
	if !e.Compressed || e.Closed || !tail.HasCompressedName(e.Path) {
		return false
	}
	plain := strings.TrimSuffix(e.Path, filepath.Ext(e.Path))
	return f.path == plain || f.path != e.Path && tail.HasCompressedName(f.path) && strings.TrimSuffix(f.path, filepath.Ext(f.path)) == plain
}

// keepRenamedFilesOpen opens the files of single entries that a rotation has given a name that does not match, so that they are finished.
func (a *fileMatcher) keepRenamedFilesOpen() {
	for _, e := range a.vanished {
		if e.isAtPath() || e.Closed || e.running || e.held != nil || e.Part.Bytes == 0 || !e.Pending {
			continue
		}
		for _, o := range tail.RotationSources(filepath.Base(e.Path)) {
			for _, f := range a.rotated[filepath.Join(filepath.Dir(e.Path), o.Name)] {
				if f.matched || e.held != nil {
					continue
				}
				if verdict, _ := a.compareContent(f, a.readFirstBytes(f), e.Part.Fingerprint); verdict != textDiffers && !e.running {
					if e.held, _ = sysfile.Open(f.path); e.held != nil {
						e.heldStamp, a.descriptors = f.fileStat, a.descriptors-1
					}
				}
			}
		}
	}
}

// entriesWithRelatedNames returns the entries whose names may be of the same log as that of a compressed file. The value is false if there
// is no such log: part-1.txt and part-2.txt.gz may be separate files.
func (a *fileMatcher) entriesWithRelatedNames(f *file) map[*fileEntry]bool {
	if len(a.vanished) == 0 || !tail.IsCompressed(f.path) {
		return nil
	}
	related := make(map[*fileEntry]bool)
	for _, o := range tail.RotationSources(filepath.Base(f.path)) {
		log := filepath.Join(filepath.Dir(f.path), o.Name)
		isKnown := a.isOrWasLog(log)
		for _, e := range a.family[log] {
			related[e] = related[e] || isKnown
		}
	}
	return related
}
