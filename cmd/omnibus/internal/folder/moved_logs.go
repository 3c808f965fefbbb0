package folder

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A log may be both moved or renamed, and rotated between two scans. The file at its new path is then unknown or absent, and only
// a rotated file beside it shows which entry it continues.

// followMovedLogs gives such entries their new paths. It returns the paths whose entries must first end their sessions.
func (a *fileMatcher) followMovedLogs() (waiting map[string]bool) {
	waiting = make(map[string]bool)
	for _, log := range slices.Sorted(maps.Keys(a.rotated)) {
		if a.byPath[log] != nil || a.fromEnd || a.selection.excludes(log) {
			continue
		}
		if e := a.findMovedLog(log); e != nil && a.requestPause(e) {
			e.Seen, e.caughtUp = pathState{}, time.Time{} // a new log at the old path must wait for its rest
			a.reassignPath(e, log)
		} else if e != nil {
			waiting[log] = true
		}
	}
	return waiting
}

// findMovedLog returns the entry of another path that a log without an entry continues, or nil.
func (a *fileMatcher) findMovedLog(log string) *fileEntry {
	exists := a.matched[log] != nil
	files := slices.DeleteFunc(slices.Clone(a.rotated[log]), func(f *file) bool {
		if exists {
			return filepath.Dir(f.path) != filepath.Dir(log)
		}
		// The other files stay without an entry, and would be read again for each snapshot.
		return len(a.family[log]) > 0 || f.time().Before(a.since) || !a.mayBeOfMissingLog(log, f) || a.selection.excludes(f.path) || a.isKnownCopy(f)
	})
	if exists && len(files) > 0 {
		files = append(files, a.matched[log]) // it may have been truncated
	}
	for _, f := range files {
		for _, e := range a.byInode[f.Inode] {
			if e.mayHaveBecome(log) && !a.hasFileInOwnFolder(e) && a.isEntryFile(e, f) && (e.isNamesakeOf(log) || a.showsRename(e, log, f)) {
				return e
			}
		}
	}
	for _, f := range files {
		if e := a.findCompressedNamesake(log, f); e != nil {
			a.notifyOnce(fmt.Sprintf("%s begins with the text of the earlier %s, so that log is continued as %s: it is not sent again up to line %d; "+
				"if it is another file, those lines are missing",
				f.path, e.Path, log, e.Lines))
			return e
		}
	}
	return nil
}

// showsRename reports whether an entry's file f is a rotated file of a log with another name, and the entry was no link to that log.
func (a *fileMatcher) showsRename(e *fileEntry, log string, f *file) bool {
	return f.hasRelation(tail.Suffixed, log) && (a.matched[log] != nil || tail.HasLogName(log)) &&
		e.Part.LinkTarget == "" && !a.linkedLogs()[a.canonical(log)]
}

// isNamesakeOf reports whether the entry is a log with the name of a path, in another folder.
func (e *fileEntry) isNamesakeOf(path string) bool {
	return e.mayHaveBecome(path) && filepath.Base(e.Path) == filepath.Base(path)
}

func (e *fileEntry) mayHaveBecome(log string) bool {
	return e.Path != log && !e.single && !e.dormant && e.Part.Bytes > 0
}

// hasFileInOwnFolder reports whether the entry's file is still its log or beside that.
func (a *fileMatcher) hasFileInOwnFolder(e *fileEntry) bool {
	return slices.ContainsFunc(append([]*file{a.matched[e.Path]}, a.rotated[e.Path]...), func(f *file) bool {
		return f != nil && f.Inode == e.Part.Inode && filepath.Dir(f.path) == filepath.Dir(e.Path) && a.isEntryFile(e, f)
	})
}

// findCompressedNamesake returns an entry that has just lost its file, and with whose text an archive begins, or nil.
func (a *fileMatcher) findCompressedNamesake(log string, f *file) *fileEntry {
	if !tail.HasCompressedName(f.path) {
		return nil
	}
	text, found := a.findSentText(f)
	e := text.entry
	mayHaveText := func(f *file) bool { return f.time().Unix() >= e.Modified.Unix() }
	if !found || !e.isNamesakeOf(log) || e.Closed || text.sum != e.Part.Fingerprint || !text.sum.IsDistinctive() || !mayHaveText(f) ||
		a.hasFileInOwnFolder(e) || slices.ContainsFunc(a.rotated[e.Path], func(own *file) bool { return own != f && mayHaveText(own) }) {
		return nil
	}
	return e
}

// keepsFileOfTime reports whether a log or one of its rotated files, other than f, has a modification time. The log's file of that time
// was then not moved to f.
func (a *fileMatcher) keepsFileOfTime(log string, modified time.Time, f *file) bool {
	return slices.ContainsFunc(append([]*file{a.matched[log]}, a.rotated[log]...), func(own *file) bool {
		return own != nil && own != f && own.Size > 0 && own.hasCopiedTime(modified)
	})
}

// isArchivedElsewhere reports whether a file is a finished one of a log with the same name in another folder: it has that file's text
// and modification time.
func (a *fileMatcher) isArchivedElsewhere(log string, f *file) bool {
	if a.isKnownCopy(f) {
		return true
	}
	sent, found := a.findSentText(f)
	if !found || sent.path == log || filepath.Base(sent.path) != filepath.Base(log) {
		return false
	}
	texts := slices.Clone(sent.entry.texts())
	i := slices.IndexFunc(texts, func(text progress) bool {
		return text.Part.Fingerprint == sent.sum && !text.Pending && f.hasCopiedTime(text.Modified)
	})
	if i < 0 || a.keepsFileOfTime(sent.path, texts[i].Modified, f) {
		return false
	}
	if verdict, _ := a.compareContent(f, nil, sent.sum); verdict != textEqual {
		return false
	}
	if part := texts[i].Part; !sent.sum.IsDistinctive() && (part.Inode != f.Inode || !part.Born.Equal(sysfile.CreationTime(f.path))) {
		a.notifyOnce(fmt.Sprintf("%s has the text and modification time of a sent file of %s, so it is treated as the same file: it is not sent", f.path, sent.path))
	}
	a.recordCopy(f)
	return true
}
