package folder

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// A log may be both moved to another folder and rotated between two scans. The file at its new path is then unknown, and only a rotated
// file beside it shows which entry it continues.

// followMovedLog reports whether a new file is the log of an entry in another folder, and gives the entry its path.
func (a *fileMatcher) followMovedLog(f *file) bool {
	rotated := slices.DeleteFunc(slices.Clone(a.rotated[f.path]), func(g *file) bool { return filepath.Dir(g.path) != filepath.Dir(f.path) })
	if len(rotated) == 0 {
		return false
	}
	e := a.findNamesakeByIdentity(f, rotated)
	if e == nil {
		e = a.findNamesakeByText(f, rotated)
	}
	if e != nil && a.requestPause(e) {
		a.reassignPath(e, f.path)
	}
	return e != nil
}

// isNamesakeOf reports whether the entry is a log with the name of a path, in another folder.
func (e *fileEntry) isNamesakeOf(path string) bool {
	return e.Path != path && filepath.Base(e.Path) == filepath.Base(path) && !e.single && !e.dormant && e.Part.Bytes > 0
}

// findNamesakeByIdentity returns the entry whose file is the log or one of its rotated files, or nil.
func (a *fileMatcher) findNamesakeByIdentity(log *file, rotated []*file) *fileEntry {
	for _, f := range append(rotated, log) {
		for _, e := range a.byInode[f.Inode] {
			if e.isNamesakeOf(log.path) && !a.hasFileInOwnFolder(e) && a.isEntryFile(e, f) {
				return e
			}
		}
	}
	return nil
}

// hasFileInOwnFolder reports whether the entry's file is still its log or beside that, as with a hard link.
func (a *fileMatcher) hasFileInOwnFolder(e *fileEntry) bool {
	return slices.ContainsFunc(append([]*file{a.matched[e.Path]}, a.rotated[e.Path]...), func(f *file) bool {
		return f != nil && f.Inode == e.Part.Inode && filepath.Dir(f.path) == filepath.Dir(e.Path)
	})
}

// findNamesakeByText returns an entry that has just lost all its files, and with whose text an archive of the log begins, or nil.
func (a *fileMatcher) findNamesakeByText(log *file, rotated []*file) *fileEntry {
	for _, f := range rotated {
		var head []byte
		for _, e := range a.vanished {
			if !tail.HasCompressedName(f.path) || !e.isNamesakeOf(log.path) || e.Closed || !e.Part.IsDistinctive() || f.time().Unix() < e.Modified.Unix() ||
				a.matched[e.Path] != nil || a.hasLaterRotatedFile(e, f) {
				continue
			}
			if head == nil {
				head = a.readFirstBytes(f)
			}
			if verdict, _ := a.compareContent(f, head, e.Part.Fingerprint); verdict != textDiffers {
				a.notifyOnce(fmt.Sprintf("%s begins with the text of the earlier %s, so that log is continued as %s: it is not sent again up to line %d",
					f.path, e.Path, log.path, e.Lines))
				return e
			}
		}
	}
	return nil
}

// hasLaterRotatedFile reports whether the entry's text may be in a rotated file of its own path, other than one.
func (a *fileMatcher) hasLaterRotatedFile(e *fileEntry, other *file) bool {
	return slices.ContainsFunc(a.rotated[e.Path], func(f *file) bool { return f != other && f.time().Unix() >= e.Modified.Unix() })
}
