package folder

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// A file that is compressed or moved keeps its name, but no longer matches. This file reports those with text that no entry has read.

// reportUnsentArchives checks the files like app.log.gz, and those like app.log in --olddir.
func (a *fileMatcher) reportUnsentArchives() {
	checked := make(map[fileStat]bool)
	check := func(log string, f *file) {
		if f.matched || f.Size == 0 || f.time().Before(a.since) || f.time().Before(a.forgotten) || a.selection.excludes(log) || a.selection.excludes(f.path) {
			return
		}
		checked[f.fileStat] = a.archives[f.fileStat] || checked[f.fileStat] || a.checkArchive(log, f)
	}
	for log, files := range a.rotated {
		for _, f := range files {
			if f.hasRelation(tail.CompressedForm, log) {
				check(log, f)
			}
		}
	}
	if listing := a.folderSnapshot.listings[a.Olddir]; listing != nil && a.segments[a.Olddir] == nil {
		for _, entry := range listing.Entries {
			for folder := range a.segments {
				if log := filepath.Join(folder, entry.Name()); a.matches(log) {
					if f := a.statFile(filepath.Join(a.Olddir, entry.Name()), entry); f != nil {
						check(log, f)
					}
				}
			}
		}
	}
	a.archives = checked
}

// checkArchive warns unless an entry has the text of a file that was named log. It returns false if that cannot be decided yet.
func (a *fileMatcher) checkArchive(log string, f *file) (decided bool) {
	if slices.ContainsFunc(tail.RotationSources(filepath.Base(log)), func(o tail.RotationSource) bool {
		return a.byPath[filepath.Join(filepath.Dir(log), o.Name)] != nil
	}) {
		return false // it is a rotated file, which that log's follower reads or reports
	}
	head, unreadable := a.readFirstBytes(f), tail.IsUnsupportedArchive(f.path)
	if len(head) == 0 && !unreadable || a.isCopyOfLog(log, f, head) {
		return false
	}
	hasText := func(at progress) bool {
		if unreadable {
			return at.Modified.Equal(f.time())
		}
		return at.Part.Bytes > 0 && at.Part.LikelyPrefixOf(bytes.NewReader(head))
	}
	isSource := func(e *fileEntry) bool {
		return hasText(e.progress) || slices.ContainsFunc(e.Earlier, hasText) || e.Path == log && e.held != nil && (unreadable || e.Part.Bytes == 0)
	}
	if !slices.ContainsFunc(a.family[log], isSource) && !slices.ContainsFunc(a.entries, func(e *fileEntry) bool {
		return (e.Path == log || e.Part.IsDistinctive() || e.Modified.Unix() == f.time().Unix()) && isSource(e)
	}) {
		a.notifyOnce(fmt.Sprintf("%s may have lines that were written to %s between two scans, and is left out because it does not match: "+
			"if so, send them in a separate run", f.path, log))
	}
	return true
}

// isCopyOfLog reports whether the log still has the text of its archive, as while it is being compressed.
func (a *fileMatcher) isCopyOfLog(log string, f *file, head []byte) bool {
	original := a.matched[log]
	if original == nil || len(head) == 0 {
		return original != nil && original.Modified <= f.Modified
	}
	return bytes.HasPrefix(a.readFirstBytes(original), head)
}
