package tail

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/syserr"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// Loggers that write dated files keep a link to the newest one: app.log → app-2026-12-22.log. This file finds the link's
// target, and the targets that the link had while no process followed it.

// linkTarget returns the file to which the path is a link, or the path itself if it is not a link. For a hard link, as made
// by rotatelogs -L, it returns the file's dated name.
func (f *Follower) linkTarget() string {
	f.resolveSymlinks()
	info, err := sysfile.Lstat(f.Path)
	if err != nil || !info.Mode().IsRegular() || runtime.GOOS != "windows" && !HasSeveralNames(info) {
		return f.resolved
	}
	for _, at := range f.listSiblings(func(name string) bool {
		return digits.MatchString(name) && name != filepath.Base(f.Path) && !f.isRotated(name)
	}) {
		if os.SameFile(at.info, info) {
			return at.name
		}
	}
	return f.resolved
}

func (f *Follower) isLink() bool {
	info, err := sysfile.Lstat(f.Path)
	return err == nil && info.Mode()&os.ModeSymlink != 0
}

// folder returns the folder of the path, with symbolic links resolved.
func (f *Follower) folder() string {
	return targetOf(filepath.Dir(f.Path))
}

// relativeTarget converts a target to the form of Part.LinkTarget. That is relative to the folder, so that it stays valid if the folder
// is moved. The path itself becomes "".
func (f *Follower) relativeTarget(target string) string {
	name, err := filepath.Rel(f.folder(), target)
	switch {
	case err != nil:
		return target
	case name == filepath.Base(f.Path):
		return ""
	}
	return name
}

// absoluteTarget is the inverse of relativeTarget.
func (f *Follower) absoluteTarget(name string) string {
	if name == "" || filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(f.folder(), name)
}

// findSavedFile finds the file that an earlier process read, whatever its name is now.
func (f *Follower) findSavedFile(saved *SavedFile) (at foundFile, err error) {
	err = f.atomically(func() (err error) {
		if saved.Bytes == 0 && !saved.Done && f.hasUncopiedPredecessor(saved) && f.isCopyPending() {
			return ErrCopyPending
		}
		at, err = f.findByLinkTarget(f.absoluteTarget(saved.LinkTarget), saved, nil)
		if err == errNotFound && saved.Bytes > 0 {
			at, err = f.findFormerTarget(saved)
		}
		if original, found := f.findDeletedOriginal(saved, err == nil && saved.Bytes > 0 && f.isRotated(filepath.Base(at.name))); found {
			at, err = original, nil
		}
		return err
	})
	if err != nil {
		return foundFile{}, err
	}
	if saved.LinkTarget == "" && at.target == "" && at.name != f.Path && f.isLink() && !f.isRotated(filepath.Base(at.name)) {
		at.target = trimCompressedSuffix(at.name) // the bookmark is from an older version, without LinkTarget
	}
	return at, nil
}

// findFormerTarget finds a saved file if its folder's link has changed, or if it was a link's target and was moved to an archive.
func (f *Follower) findFormerTarget(saved *SavedFile) (foundFile, error) {
	if saved.Folder != "" && saved.Folder != f.folder() && !filepath.IsAbs(saved.LinkTarget) {
		return f.findByLinkTarget(filepath.Join(saved.Folder, cmp.Or(saved.LinkTarget, filepath.Base(f.Path))), saved, nil)
	}
	if target := f.absoluteTarget(saved.LinkTarget); target != "" && target != f.linkTarget() {
		there := newFollower(Config{Path: target, Olddir: f.Olddir})
		there.resolved = target
		for _, at := range there.listNearby(time.Time{}) {
			if trimCompressedSuffix(filepath.Base(at.name)) == filepath.Base(target) && at.hasPrefix(&saved.Fingerprint) {
				at.target = target
				return at, nil
			}
		}
	}
	return foundFile{}, errNotFound
}

// findByLinkTarget finds a file that was read through the link when its target was this one. It looks at that target first, and
// then calls findByFingerprint.
func (f *Follower) findByLinkTarget(target string, saved *SavedFile, cut os.FileInfo) (foundFile, error) {
	if target != "" && (target != f.linkTarget() || f.isMissing()) {
		there := newFollower(Config{Path: target, Olddir: f.Olddir})
		at, err := there.findAtOriginalPath(&saved.Fingerprint)
		if err != nil {
			at, err = there.findByFingerprint(saved, cut)
		}
		atPath := err == nil && isFileAt(at.info, f.Path) // only its other name is gone
		if err == nil && !atPath || err == ErrRotating || syserr.IsOutOfResources(err) {
			at.target = target
			return at, err
		}
	}
	return f.findByFingerprint(saved, cut)
}

// findAtOriginalPath finds the file at the path, which may have been compressed. It fails if an older file has the same name with
// a number after it. Files are renamed there, so find must look at all of them.
func (f *Follower) findAtOriginalPath(sum *Fingerprint) (at foundFile, err error) {
	list := f.listRotated()
	at.name = f.Path
	if at.info, err = sysfile.Stat(at.name); err != nil {
		for ending := range decompressors {
			if info, packed := sysfile.Stat(f.Path + ending); packed == nil && !isUnsupportedArchive(ending) {
				at, err = foundFile{name: f.Path + ending, info: info}, nil
			}
		}
	}
	older := func(other foundFile) bool { return other.info.ModTime().Before(at.info.ModTime()) }
	if err != nil || slices.ContainsFunc(list, older) || !at.hasPrefix(sum) {
		return foundFile{}, errNotFound
	}
	return at, nil
}

// linkCheckGapMax is the longest interval between two checks of a link that does not count as a pause.
const linkCheckGapMax = time.Second

// pathWatch records what the path named since the last file was opened.
type pathWatch struct {
	same  time.Time // when the path last named that file
	other time.Time // when the path first named another file
}

func (w *pathWatch) record(same bool) {
	switch now := time.Now(); {
	case same:
		*w = pathWatch{same: now}
	case w.other.IsZero():
		w.other = now
	}
}

// sawChange reports whether the checks were frequent enough to know that the path named no older file in between.
func (w *pathWatch) sawChange() bool {
	return !w.same.IsZero() && w.other.Sub(w.same) <= linkCheckGapMax
}

// missedLinkTargets returns the targets that the link had between the last file and newest, which is the present target. If names and
// times leave doubt, it reports the files to the user instead. The files in following are read after the returned ones in
// any case.
func (f *Follower) missedLinkTargets(last fileIdentity, newest os.FileInfo, following []foundFile) []foundFile {
	target := f.linkTarget()
	if last.target == "" || last.target == target {
		return nil
	}
	there := newFollower(Config{Path: last.target, Olddir: f.Olddir})
	next, known := there.filesRenamedSince(last)
	if there.searchErr != nil {
		f.searchErr = there.searchErr
		return nil
	}
	known = append(known, following...)
	s := newDatedSeries(last.target, target)
	lastBegun := last.born
	if !lastBegun.IsZero() && hasCompressedSuffix(last.info.Name()) { // it was created by its compression
		lastBegun = last.since
	}
	if begun := creationTime(f.Path); !begun.IsZero() && begun.Before(lastBegun) {
		f.reportLinkToOlderFile(last.target, target) // a copy of the folder has such times too, so there may be files between
	}
	between, sure := s.between(last.info.ModTime(), newest.ModTime(), known)
	between = slices.DeleteFunc(between, func(at foundFile) bool {
		return s.mayBeOtherLog(at) && (f.belongsToOtherLog(at.name, at.info) || f.isExcludedUnlike(at.target, target))
	})
	if sure {
		f.reportUncertainSuccessor(last.target, target, slices.DeleteFunc(s.variants(last.info.ModTime()), f.isSelected))
		if change := (targetChange{last.target, target}); len(between) > 0 && s.mayBeOtherLog(between[0]) && f.reportedNumbered != change {
			f.reportedNumbered = change
			f.Notify(fmt.Sprintf("%s is sent because its number is between those of two targets of %s: if it is another log, rename it; "+
				"with a pattern, --exclude works too",
				between[0].name, f.Path))
		}
		return append(next, between...)
	}
	observed := f.history.unreadAmong(s.files(), last.born)
	f.reportUncertainSuccessor(last.target, target, slices.DeleteFunc(between, func(at foundFile) bool {
		older := !at.info.ModTime().After(last.info.ModTime()) || creationTime(at.name).Before(last.born) && !weekdayInName.MatchString(filepath.Base(at.name))
		sent := slices.ContainsFunc(f.finished.get(), func(file FinishedFile) bool { return file.Bytes == at.info.Size() && file.isSameFile(at) })
		return sent || slices.ContainsFunc(observed, at.isSameFile) || older && f.watched.sawChange()
	}))
	return append(next, observed...)
}

// isExcludedUnlike reports whether the user has excluded a name, but not all targets of the link.
func (f *Follower) isExcludedUnlike(name, target string) bool {
	return f.Neighbors != nil && f.Neighbors.Excludes(name) && !f.Neighbors.Excludes(target)
}

// unreadAmong returns those of the files that were created after a time and seen at the path, in that order.
func (s *pathHistory) unreadAmong(files []foundFile, after time.Time) (unread []foundFile) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, seen := range s.list {
		if !seen.read && seen.born.After(after) {
			if i := slices.IndexFunc(files, seen.isRenamedTo); i >= 0 {
				unread = append(unread, files[i])
			}
		}
	}
	return unread
}

// filesRenamedSince handles loggers that also rename a dated file when it is full. If the last file was renamed, next has the
// files that followed it, up to the one at the path. all also includes the files before it.
func (f *Follower) filesRenamedSince(last fileIdentity) (next, all []foundFile) {
	info, err := sysfile.Stat(f.Path)
	all = f.listRotated()
	if indexOfFile(all, last) < 0 && !f.isAtPath(&last) &&
		f.findOlddir(func(at foundFile) bool { return hasInodeAndBirthTime(at, last.info, last.born) || at.isCopy(last) }) {
		all = f.listRotated()
	}
	i := indexOfFile(all, last)
	if i < 0 || f.isAtPath(&last) {
		return nil, slices.DeleteFunc(all, func(at foundFile) bool { return !isOlder(at, foundFile{name: f.Path, info: last.info}) })
	}
	if err == nil {
		all = append(all, foundFile{name: f.Path, info: info})
	}
	for j := range all {
		all[j].target = f.Path
	}
	return slices.Clone(all[i+1:]), all
}

// targetChange has two successive targets of the link.
type targetChange struct{ from, to string }

// reportLinkToOlderFile reports that the link now leads to an older file than before.
func (f *Follower) reportLinkToOlderFile(from, to string) {
	if f.reportedOlder == (targetChange{from, to}) {
		return
	}
	f.reportedOlder = targetChange{from, to}
	f.Notify(fmt.Sprintf("%s now points to %s, which is older than its previous target %s: all of it may be sent, including lines that were sent before", f.Path, to, from))
}

// targetOf returns the path with symbolic links resolved.
func targetOf(path string) string {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		return target
	}
	return path
}

// doubtfulNamesMax is the maximum number of file names in a message about files that may have been left out.
const doubtfulNamesMax = 50

func (f *Follower) reportUncertainSuccessor(from, to string, files []foundFile) {
	if len(files) == 0 || f.reportedTargets == (targetChange{from, to}) {
		return
	}
	f.reportedTargets = targetChange{from, to}
	var names []string
	for _, at := range files {
		names = append(names, at.name)
	}
	more := ""
	if len(names) > doubtfulNamesMax {
		names, more = names[:doubtfulNamesMax], fmt.Sprintf(" and %d more", len(names)-doubtfulNamesMax)
	}
	f.Notify(fmt.Sprintf("%s now points to %s, and previously pointed to %s: file names and times do not show whether it pointed to other "+
		"files in between. These files are not sent; if they belong to the log, send what the topic lacks in a separate run, without --follow and --resume: %s%s",
		f.Path, to, from, strings.Join(names, " "), more))
}
