package tail

import (
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// Rotated files may be in a folder within the log's folder, such as old/app.log.1 with logrotate's olddir, or
// 2026-12/app-22.log.gz with log4j2. Other folders may have copies of these files, or logs with the same name. So only the
// folder in which the last file was found counts.

// datedFolderPattern returns the part that dated folder names have in common.
func datedFolderPattern(name string) string { return digits.ReplaceAllString(filepath.Base(name), "0") }

// olddirs returns the folders with rotated files, except the log's own folder.
func (f *Follower) olddirs() []string {
	switch {
	case f.Olddir != "" && !isSameFolder(f.Olddir, filepath.Dir(f.resolved)):
		return []string{f.Olddir}
	case f.oldKind != "":
		return f.subfolders()[f.oldKind]
	}
	return nil
}

func isSameFolder(a, b string) bool {
	info, err := sysfile.Stat(a)
	return err == nil && isFileAt(info, b)
}

// subfolders returns the folders within the log's folder, grouped by kind.
func (f *Follower) subfolders() map[string][]string {
	kinds := make(map[string][]string)
	entries, _ := f.dirEntries(filepath.Dir(f.resolved)) // successor reports the error
	for _, entry := range entries {
		if isFolder(filepath.Dir(f.resolved), entry) {
			kind := datedFolderPattern(entry.Name())
			kinds[kind] = append(kinds[kind], filepath.Join(filepath.Dir(f.resolved), entry.Name()))
		}
	}
	f.reads.recordSubfolders(kinds)
	return kinds
}

// hasChangedSubfolder reports whether a subfolder may have got a file since a time. It lists none of them.
func (f *Follower) hasChangedSubfolder(since time.Time) bool {
	return slices.ContainsFunc(slices.Concat(slices.Collect(maps.Values(f.subfolders()))...), func(folder string) bool {
		info, err := sysfile.Stat(folder)
		return err == nil && !info.ModTime().Before(since)
	})
}

// isFolder reports whether an entry of a folder is a folder, or a link to one.
func isFolder(parent string, entry fs.DirEntry) bool {
	if entry.Type()&fs.ModeSymlink == 0 {
		return entry.IsDir()
	}
	info, err := sysfile.Stat(filepath.Join(parent, entry.Name()))
	return err == nil && info.IsDir()
}

// guessOlddir finds the folders with rotated files for a file of which too little was read to recognize it: they have a
// rotated file that changed since, and is neither another log's nor a backup. rotated has the rotated files beside the log.
func (f *Follower) guessOlddir(rotated []foundFile, read *Fingerprint, hints LocationHints) bool {
	changed := func(at foundFile) bool { return at.info.Size() > 0 && at.info.ModTime().After(hints.Since) }
	if hints.Since.IsZero() || slices.ContainsFunc(rotated, func(at foundFile) bool { return changed(at) && !f.mayBeSelectedLog(at) }) {
		return false
	}
	return f.findOlddir(func(at foundFile) bool {
		folder := filepath.Dir(at.name)
		if !changed(at) || f.isKnownLog(filepath.Join(folder, filepath.Base(f.resolved))) {
			return false
		}
		if !hints.hasInodeOf(at) && !f.mayGuessOlddir(filepath.Base(folder)) {
			return false
		}
		if read.Bytes == 0 && f.Neighbors != nil && f.Neighbors.Excludes(folder) {
			return false
		}
		head, err := at.headFingerprint()
		original := func(other foundFile) bool { return other.hasPrefix(&head) }
		if err != nil || !hasCompressedSuffix(at.name) && at.info.Size() < read.Bytes || !at.hasPrefix(read) || slices.ContainsFunc(rotated, original) {
			return false
		}
		return !original(foundFile{name: f.Path}) || slices.Contains([]copyOutcome{logTruncated, logInDoubt}, f.compareWithPath(at))
	})
}

var (
	olddirName = regexp.MustCompile(`(?i)(^|[-._])(old|rotat)`)
	// logArchiveName matches the further names that loggers use. In a spool such a folder has copies.
	logArchiveName = regexp.MustCompile(`(?i)archiv|backup|bak|hist|^[-._0-9]+$`)
)

// IsOlddirName reports whether a folder has a name like old, which is more likely for rotated files than for logs.
func IsOlddirName(name string) bool { return olddirName.MatchString(name) }

// mayGuessOlddir reports whether the name of a subfolder suggests rotated files. A wrong guess sends files that no pattern has selected,
// whereas the Inventory reports those that are left out.
func (f *Follower) mayGuessOlddir(name string) bool {
	return f.Neighbors == nil || IsOlddirName(name) || HasLogName(f.Path) && logArchiveName.MatchString(name)
}

// findOlddir finds the folders with rotated files by searching for a file that was read. If a rotation may have hidden that
// file, it sets f.searchErr to ErrRotating. Errors of other folders are ignored.
func (f *Follower) findOlddir(is func(foundFile) bool) bool {
	if f.Olddir != "" || f.oldKind != "" {
		return false
	}
	unsure := f.searchErr
	for kind, folders := range f.subfolders() {
		if f.isOutcomeFolder(kind) {
			continue
		}
		for _, folder := range folders {
			f.searchErr = nil
			list := f.listRotatedIn(folder)
			if slices.ContainsFunc(list, is) {
				f.oldKind, f.searchErr = kind, unsure
				return true
			}
			if f.searchErr == ErrRotating || slices.ContainsFunc(list, func(at foundFile) bool { return at.wasMovedOrDeleted() }) {
				unsure = ErrRotating
			}
		}
	}
	f.searchErr = unsure
	return false
}
