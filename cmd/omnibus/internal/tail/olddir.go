package tail

import (
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// Rotated files may be in a folder within the log's folder, such as old/app.log.1 with logrotate's olddir, or
// 2026-12/app-22.log.gz with log4j2. Other folders may have copies of these files, or logs with the same name. So only the
// folder in which the last file was found counts.

// folderKind returns the part that dated folder names have in common.
func folderKind(name string) string { return digits.ReplaceAllString(filepath.Base(name), "0") }

// olddirs returns the folders with rotated files, except the log's own folder.
func (f *Follower) olddirs() []string {
	switch {
	case f.Olddir != "":
		return []string{f.Olddir}
	case f.oldKind != "":
		return f.folders()[f.oldKind]
	}
	return nil
}

// folders returns the folders within the log's folder, grouped by kind.
func (f *Follower) folders() map[string][]string {
	kinds := make(map[string][]string)
	entries, _ := os.ReadDir(filepath.Dir(f.resolved)) // successor reports the error
	for _, entry := range entries {
		if entry.IsDir() {
			kind := folderKind(entry.Name())
			kinds[kind] = append(kinds[kind], filepath.Join(filepath.Dir(f.resolved), entry.Name()))
		}
	}
	return kinds
}

// guessOlddir finds the folders with rotated files for a file of which too little was read to recognize it: they have a
// rotated file that changed since, and is neither another log's nor a backup. rotated has the rotated files beside the log.
func (f *Follower) guessOlddir(rotated []found, read *Sum, since time.Time) bool {
	changed := func(at found) bool { return at.info.Size() > 0 && at.info.ModTime().After(since) }
	if since.IsZero() || slices.ContainsFunc(rotated, changed) {
		return false
	}
	return f.findOlddir(func(at found) bool {
		if _, err := sysfile.Lstat(filepath.Join(filepath.Dir(at.name), filepath.Base(f.resolved))); err == nil || !changed(at) {
			return false
		}
		head, err := at.head()
		original := func(other found) bool { return other.begins(&head) }
		if err != nil || !compressed(at.name) && at.info.Size() < read.Bytes || !at.begins(read) || slices.ContainsFunc(rotated, original) {
			return false
		}
		return !original(found{name: f.Path}) || slices.Contains([]verdict{logTruncated, logInDoubt}, f.compareWithPath(at))
	})
}

// findOlddir finds the folders with rotated files by searching for a file that was read. If a rotation may have hidden that
// file, it sets f.unsure to ErrRotating. Errors of other folders are ignored.
func (f *Follower) findOlddir(is func(found) bool) bool {
	if f.Olddir != "" || f.oldKind != "" {
		return false
	}
	unsure := f.unsure
	for kind, folders := range f.folders() {
		for _, folder := range folders {
			f.unsure = nil
			list := f.rotatedIn(folder)
			if slices.ContainsFunc(list, is) {
				f.oldKind, f.unsure = kind, unsure
				return true
			}
			if f.unsure == ErrRotating || slices.ContainsFunc(list, func(at found) bool { return at.moved() }) {
				unsure = ErrRotating
			}
		}
	}
	f.unsure = unsure
	return false
}
