package folder

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A log may be created and rotated between two scans. No text is known then by which a follower could check its files. This file
// reports what may be left out, or sent again.

// reportHistory checks the files that a new log may have had before it was first seen.
func (a *fileMatcher) reportHistory(e *fileEntry, log *file) {
	if a.fromEnd || a.continuesInNumberedFiles(log) {
		return
	}
	if e.single {
		a.reportSkippedInSeries(e, log)
		return
	}
	if log.Size == 0 && tail.MayBeActiveLog(log.path, log.time()) {
		a.reportTruncatedNewLog(log.path)
	}
	since := a.rotatedFilesCutoff(e)
	a.reportUnlistableSubfolders(filepath.Dir(log.path), since)
	for _, f := range a.rotated[log.path] {
		if f.time().Before(since) {
			a.reportOldFile(e, f)
			continue
		}
		if born := sysfile.CreationTime(f.path); a.FromEnd && e.Part.Inode == f.Inode && !born.IsZero() && born.Before(a.since) {
			a.notifyOnce(tail.OldLinesMessage(f.path, log.path))
		}
		// The follower skips the files of a log with this name unless that was gone, and one that is only renamed.
		if text, found := a.findSentText(f); found && !a.isEntryFile(text.entry, f) &&
			(a.byPath[f.path] == nil && filepath.Base(text.path) != filepath.Base(log.path) || (text.entry.Closed || text.gone || a.matched[text.path] == nil) && text.path != log.path) {
			a.notifyOnce(tail.NotACopy(f.path, text.path, text.sum.Bytes))
		} else if !f.matched && f.Size > 0 && (f.hasRelation(tail.Suffixed, log.path) && processID.MatchString(f.path) || e.beginsInNumberedFile(f)) {
			a.notifyOnce(unmatchedMessage(f.path, log.path))
		}
	}
	a.reportUnseenRotations(e)
}

// reportOldFile is reportOldFiles for a log that matches only after the first start. It warns once for each folder.
func (a *fileMatcher) reportOldFile(e *fileEntry, f *file) {
	if !a.firstScan && !f.matched && f.Size > 0 && len(a.family[e.Path]) == 1 && tail.IsCopyName(f.path, e.Path, true) {
		a.notifyOnce(fmt.Sprintf("%s has a log that no earlier run knows: its rotated files from before %s are not sent",
			filepath.Dir(e.Path), a.since.Format(time.RFC3339)))
	}
}

// reportUnseenRotations must be called for the new entry of a log. If the previous one is not closed yet, reportGone warns.
func (a *fileMatcher) reportUnseenRotations(e *fileEntry) {
	absent := a.since
	for _, other := range a.family[e.Path] {
		if other != e && other.Path == e.Path && !other.Closed {
			return
		}
		if other != e && other.Modified.After(absent) {
			absent = other.Modified.Add(1)
		}
	}
	if len(a.rotated[e.Path]) > 0 {
		config := a.tailConfig(e.Path, "")
		a.mu.Unlock()
		defer a.mu.Lock()
		tail.ReportUnseenRotations(config, absent)
	}
}

// beginsInNumberedFile reports whether a new log begins in a file like app-1.log, which may be a separate one.
func (e *fileEntry) beginsInNumberedFile(f *file) bool {
	return e.Part.Inode == f.Inode && !tail.IsCopyName(f.path, e.Path, true)
}

// processID matches a name like that of the shell's $name.$$.
var processID = regexp.MustCompile(`\pL[-._][0-9]{3,7}$`)

func unmatchedMessage(name, log string) string {
	return fmt.Sprintf("%s does not match, but is sent because it may have been %s between two scans: "+
		"if it is a copy or a temporary file, its lines may be sent twice, so give such files another name or folder", name, log)
}

// reportSkippedInSeries names the files that may have had the name of a file like app.log.0 since it was last seen, and now have one
// that does not match. java.util.logging renames app.log.0 to app.log.1.
func (a *fileMatcher) reportSkippedInSeries(e *fileEntry, newest *file) {
	if len(newest.origins) > 0 { // the follower of its log finds them
		return
	}
	for _, f := range a.unmatchedSeries(newest.path) {
		wasRead := slices.ContainsFunc(a.family[e.Path], func(other *fileEntry) bool {
			return other != e && (!other.Modified.Before(f.time()) || other.held != nil && other.heldStamp.Inode == f.Inode)
		})
		if !wasRead && f.Modified <= newest.Modified {
			a.notifyOnce(fmt.Sprintf("%s may have been %s between two scans, and is left out because it does not match: "+
				"if so, send it in a separate run, and use a pattern that matches both names", f.path, newest.path))
		}
	}
}

// unmatchedSeries returns the files that differ from a path only in a rotation's number, do not match, and were written since the first start.
func (a *fileMatcher) unmatchedSeries(path string) []*file {
	if a.series == nil {
		a.series = make(map[string][]*file)
		for folder := range a.segments {
			for _, entry := range a.folderSnapshot.listings[folder].Entries {
				other := filepath.Join(folder, entry.Name())
				if a.matches(other) || seriesOf(other) == "" || a.selection.excludes(other) {
					continue
				}
				if info, err := sysfile.Stat(other); err == nil && info.Mode().IsRegular() && info.Size() > 0 && !info.ModTime().Before(a.since) {
					a.series[seriesOf(other)] = append(a.series[seriesOf(other)], &file{path: other, fileStat: fileStatOf(info)})
				}
			}
		}
	}
	return a.series[seriesOf(path)]
}

// seriesOf returns app.log for app.log.0 and app.log.1.gz, and "" for a name that does not end with a number.
func seriesOf(path string) string {
	for _, o := range tail.RotationSources(filepath.Base(path)) {
		if o.Relation == tail.Suffixed {
			return filepath.Join(filepath.Dir(path), o.Name)
		}
	}
	return ""
}

// reportUnlistableSubfolders names the subfolders that have changed since a time and cannot be listed. It checks a folder once.
func (a *fileMatcher) reportUnlistableSubfolders(folder string, since time.Time) {
	if a.checkedFolders[folder] {
		return
	}
	a.checkedFolders[folder] = true
	for _, entry := range a.folderSnapshot.listings[folder].Entries {
		if !entry.IsDir() {
			continue
		}
		path := filepath.Join(folder, entry.Name())
		if info, err := sysfile.Stat(path); err != nil || info.ModTime().Before(since) || a.errors[path] != nil || a.selection.excludes(path) {
			continue
		}
		if _, err := a.runner.listings.Read(path); errors.Is(err, fs.ErrPermission) {
			a.notifyOnce(fmt.Sprintf("%v: if a new log was rotated to that folder before it was first seen, these lines are left out", err))
		}
	}
}

// reportOrphans names the rotated files of a log that was never seen and cannot be followed, if they were written since a time.
func (a *fileMatcher) reportOrphans(log string, since time.Time) {
	for _, f := range a.rotated[log] {
		folder := filepath.Dir(f.path)
		hasOtherSource := slices.ContainsFunc(f.origins, func(o rotationSource) bool {
			return len(a.family[o.log]) > 0 || o.log != log && filepath.Dir(o.log) == folder && !a.isOlddir(folder)
		})
		if f.Size > 0 && !f.matched && !f.time().Before(since) && f.hasRelation(tail.Suffixed, log) && !hasOtherSource && !a.isKnownCopy(f) &&
			!a.isExcludedTemporaryFile(log, f) {
			a.notifyOnce(fmt.Sprintf("%s looks like a rotated file of a log that was never seen, and is left out until that log exists: "+
				"create the log as an empty file", f.path))
		}
	}
}

func (a *fileMatcher) reportTruncatedNewLog(path string) {
	config, since := a.tailConfig(path, ""), a.since
	a.mu.Unlock()
	defer a.mu.Lock()
	tail.ReportTruncatedNewLog(config, since)
}

// reportRefilledLogs checks the logs that the last process left without records. It must be called before any session starts.
func (r *runner) reportRefilledLogs() {
	for _, e := range r.entries {
		empty, onlyHeader := e.Part.Bytes == 0 && e.Seen.Size == 0, e.Preamble.Table != nil && e.Lines == 0 && e.From == 0
		refilled := e.isAtPath() && (empty || onlyHeader) && e.now.Modified != e.Seen.Modified && e.Seen.Inode == e.now.Inode
		if refilled && !e.single && (r.Follow || onlyHeader || tail.MayBeActiveLog(e.Path, e.now.time())) {
			tail.ReportRefilledLog(r.tailConfig(e.Path, ""), e.Seen.time())
		}
	}
}
