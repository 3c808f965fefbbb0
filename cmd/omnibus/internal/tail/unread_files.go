package tail

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// The search for the next file knows only some names and folders. This file checks its result by other means: a file that looks
// like a rotated log, and changed between the last file and the next one, is read or reported.

// reportUnreadFiles warns of files that may have been the log between the last file and next, and are not read.
func (f *Follower) reportUnreadFiles(next foundFile) {
	if f.last == nil || next.part != nil || f.last.target != f.linkTarget() {
		return
	}
	defer func(unsure error) { f.searchErr = unsure }(f.searchErr)
	if names := f.confirmMissingFiles(func() string { return strings.Join(f.findUnreadFiles(next), " ") }); names != "" {
		f.Notify(fmt.Sprintf("these files look like rotated logs from before %s, but are not sent, because of their name or folder, or "+
			"because they are damaged; if they belong to the log, send them in a separate run, without --follow and --resume: %s", next.name, names))
	}
}

// findUnreadFiles returns the names for reportUnreadFiles.
func (f *Follower) findUnreadFiles(next foundFile) (names []string) {
	read, nearby := f.listRotated(), f.listNearby()
	shape := ""
	if own := filepath.Base(nameAt(nearby, indexOfFile(nearby, *f.last))); own != "." && own != filepath.Base(f.resolved) {
		shape = f.nameShape(own)
	}
	known := append(slices.Clip(read), next, foundFile{name: f.Path})
	for _, at := range nearby {
		base, modified := filepath.Base(at.name), at.info.ModTime()
		switch {
		case !modified.After(f.last.info.ModTime()) || modified.After(next.info.ModTime()):
		case !f.isRotated(base) && (shape == "" || f.nameShape(base) != shape):
		case at.info.Size() == 0:
			if hasCompressedSuffix(base) && indexOfName(nearby, trimCompressedSuffix(at.name)) < 0 { // no compression leaves 0 bytes
				names = append(names, at.name)
			}
		case indexOfName(read, trimCompressedSuffix(at.name)) >= 0 || indexOfName(read, at.name) >= 0:
		case f.isRotated(base) && filepath.Dir(at.name) == filepath.Dir(f.resolved): // excludeOtherLogs has ruled it out
		case f.Neighbors != nil && f.Neighbors.Selects(at.name):
		case !f.isKnownText(at, known):
			names = append(names, at.name)
		}
	}
	return names
}

// listNearby returns the files of the log's folder, of Olddir, and of the subfolders that have no log with the same name.
func (f *Follower) listNearby() []foundFile {
	all := func(string) bool { return true }
	list, folders := f.listSiblings(all), f.olddirs()
	for _, kind := range f.subfolders() {
		for _, folder := range kind {
			if _, err := sysfile.Lstat(filepath.Join(folder, filepath.Base(f.resolved))); err != nil && !slices.Contains(folders, folder) {
				folders = append(folders, folder)
			}
		}
	}
	slices.Sort(folders)
	for _, folder := range folders {
		list = append(list, f.listMatching(folder, func(name string) bool { return strings.Contains(name, f.stem()) })...)
	}
	return list
}

// isKnownText reports whether a file has no text, or is the last file or one of known, or a copy of one of them.
func (f *Follower) isKnownText(at foundFile, known []foundFile) bool {
	if indexOfFile([]foundFile{at}, *f.last) == 0 {
		return true
	}
	head, err := at.headFingerprint()
	return err == nil && slices.ContainsFunc(known, func(other foundFile) bool { return other.hasPrefix(&head) })
}

// stem returns the log's name without its ending.
func (f *Follower) stem() string {
	base := filepath.Base(f.resolved)
	return strings.TrimSuffix(base, filepath.Ext(base))
}

var letterRuns = regexp.MustCompile(`\pL+`)

// nameShape returns what the names that one rotation gives the log have in common, such as app.log.2026-Dec-31 and
// app.log.2027-Jan-01.gz. It is "" for names without the log's stem, and for those of omnibus's own files.
func (f *Follower) nameShape(name string) string {
	before, after, found := strings.Cut(trimCompressedSuffix(name), f.stem())
	if !found || strings.Contains(after, ".omnibus") || name == filepath.Base(f.resolved) {
		return ""
	}
	after = strings.Replace(after, filepath.Ext(f.resolved), "/", 1)
	return digits.ReplaceAllString(letterRuns.ReplaceAllString(before+"/"+after, "a"), "0")
}
