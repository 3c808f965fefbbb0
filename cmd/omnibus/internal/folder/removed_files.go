package folder

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A pendingFile has no entry that would report its deletion. It may also have been compressed, so this file compares its first text with
// what was read, once its log has caught up.

// removedFile is a file that disappeared while it waited.
type removedFile struct {
	*pendingFile
	path    string
	noticed time.Time
}

// unreadFile is the stored form of a file that waits, or of a removedFile.
type unreadFile struct {
	fileStat
	Path string           `json:"path"`
	Log  string           `json:"log"`
	Born time.Time        `json:"born,omitzero"`
	Head tail.Fingerprint `json:"head"`
	// Removed reports whether it is known to be gone.
	Removed bool `json:"removed,omitempty"`
}

// unreadFiles returns the files whose loss the next run must report. It needs runner.mu.
func (r *runner) unreadFiles() (files []unreadFile) {
	add := func(f removedFile, removed bool) {
		if f.head.Bytes > 0 && !f.wasReadBy(r.family[f.log]) {
			files = append(files, unreadFile{f.fileStat, tail.EscapePath(f.path), tail.EscapePath(f.log), f.born, f.head, removed})
		}
	}
	for path, c := range r.waiting {
		if c.unreadable == nil { // otherwise its original exists, or it is reported as failed
			add(removedFile{pendingFile: c, path: path}, false)
		}
	}
	for _, f := range r.removed {
		add(f, true)
	}
	return files
}

// restoreUnreadFiles is the reverse of unreadFiles. The first snapshot finds those that were removed since.
func (r *runner) restoreUnreadFiles(files []unreadFile) {
	r.waiting = make(map[string]*pendingFile)
	for _, f := range files {
		path, now := tail.UnescapePath(f.Path), time.Now()
		c := &pendingFile{fileStat: f.fileStat, born: f.Born, first: now, changed: now, log: tail.UnescapePath(f.Log), head: f.Head}
		if f.Removed {
			r.removed = append(r.removed, removedFile{c, path, now})
		} else if r.selection.includes(path) {
			r.waiting[path] = c
		}
	}
}

// updatePendingFile returns the state of a file that may have to wait for a log.
func (a *fileMatcher) updatePendingFile(f *file, log string) *pendingFile {
	c := a.runner.waiting[f.path]
	if c != nil && c.fileStat == f.fileStat {
		return c
	}
	head, born := a.readFirstBytes(f), sysfile.CreationTime(f.path)
	if c == nil || c.Size == 0 || c.Inode != f.Inode || !c.born.Equal(born) || !c.head.IsPrefixOf(bytes.NewReader(head)) {
		c = &pendingFile{born: born, first: a.taken, log: log}
	}
	c.fileStat, c.changed, c.head = f.fileStat, a.taken, tail.Fingerprint{}
	c.head.Add(bytes.TrimRight(head, "\x00"))
	return c
}

// recordRemovedFiles finds the files that waited at the last snapshot, and are not in this one. It has a change of these files saved.
func (a *fileMatcher) recordRemovedFiles() {
	for path, c := range a.runner.waiting {
		if a.waiting[path] != c && c.head.Bytes > 0 && !a.hasFileWithHead(path, c) {
			a.removed = append(a.removed, removedFile{c, path, a.taken})
		}
	}
	a.urgent = a.urgent || !maps.Equal(a.waiting, a.runner.waiting)
}

// hasFileWithHead reports whether the text of a waiting file still begins its log, or one of that log's rotated files.
func (a *fileMatcher) hasFileWithHead(path string, c *pendingFile) bool {
	files := append([]*file{a.matched[c.log]}, a.rotated[c.log]...)
	return slices.ContainsFunc(files, func(f *file) bool { return f != nil && f.fileStat == c.fileStat }) ||
		slices.ContainsFunc(files, func(f *file) bool {
			return f != nil && c.mayHaveBecome(path, f.path, f.time()) && c.head.IsPrefixOf(bytes.NewReader(a.readFirstBytes(f)))
		})
}

// mayHaveBecome reports whether a file with the same beginning may be the one that waited at a path. orders-2.csv may repeat the
// beginning of orders-1.csv, so it needs that file's modification time, which the copy of renamecopy does not get.
func (c *pendingFile) mayHaveBecome(path, other string, modified time.Time) bool {
	return other == c.log || other == path || tail.IsLaterName(other, path) || path == c.log+".tmp" && tail.IsCopyName(other, c.log, false) ||
		fileStat{Modified: modified.UnixNano()}.hasCopiedTime(c.time())
}

// wasReadBy reports whether one of the entries has the file's text. It needs runner.mu.
func (f removedFile) wasReadBy(entries []*fileEntry) bool {
	return slices.ContainsFunc(entries, func(e *fileEntry) bool {
		return slices.ContainsFunc(e.texts(), func(text progress) bool {
			return text.Part.Head == f.head.Head && (text.Part.Inode == f.Inode && text.Part.Born.Equal(f.born) || f.mayHaveBecome(f.path, e.Path, text.Modified))
		})
	})
}

// reportRemovedFiles warns of those whose text was not read. last means that no call follows.
func (r *runner) reportRemovedFiles(last bool) {
	if len(r.removed) == 0 {
		return
	}
	if r.removedWait == nil {
		r.removedWait = r.startCatchUp(r.removed[len(r.removed)-1].noticed)
	}
	wait := r.removedWait
	done := r.updateCatchUp(wait)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.removed = slices.DeleteFunc(r.removed, func(f removedFile) bool {
		switch {
		case f.wasReadBy(r.entries):
		case !last && (f.noticed.After(wait.since) || !wait.hasRead(f.log)):
			return false
		default:
			r.Notify(fmt.Sprintf("%s was removed while it waited for %s, because it has the name of its rotated file: its lines may be missing", f.path, f.log))
		}
		r.changes++
		return true
	})
	if done || len(r.removed) == 0 {
		r.removedWait = nil
	}
}
