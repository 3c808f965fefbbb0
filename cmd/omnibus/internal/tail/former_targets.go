package tail

import (
	"cmp"
	"os"
	"path/filepath"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A deployment changes a link like current → releases/2, and its rollback sets that back. This file finds the logs to which such a link
// may have led between two runs. An Inventory checks those of a link to a folder.

// searchFormerTargets checks each link in the folder's path that has changed since the first start.
func (s *relatedSearch) searchFormerTargets() {
	folder := cmp.Or(s.Alias, s.Path)
	for path, rest := folder, ""; s.Since > 0 && path != filepath.Dir(path); path, rest = filepath.Dir(path), filepath.Join(filepath.Base(path), rest) {
		link, err := sysfile.Lstat(path)
		if err != nil || link.Mode()&os.ModeSymlink == 0 || link.ModTime().UnixNano() < s.Since {
			continue
		}
		target, err := filepath.EvalSymlinks(path)
		if err != nil {
			continue
		}
		others, _ := filepath.Glob(filepath.Join(escapeGlob(filepath.Dir(target)), "*", escapeGlob(rest))) // valid because of escapeGlob
		for _, other := range others {
			if info, err := sysfile.Stat(other); err == nil && info.IsDir() && !isFileAt(info, folder) {
				s.searchFormerTarget(other, link)
			}
		}
	}
}

// searchFormerTarget adds the files of a folder that would be sent through the link, and ended when that was changed or before.
func (s *relatedSearch) searchFormerTarget(folder string, link os.FileInfo) {
	listing, err := s.listings.Read(folder)
	if err != nil {
		return
	}
	for _, entry := range listing.Entries {
		path, log := filepath.Join(folder, entry.Name()), s.prefix+entry.Name()
		if !s.Selects(log) || s.Selects(path) {
			continue
		}
		info, err := sysfile.Stat(path)
		if err == nil && info.Mode().IsRegular() && !isFileAt(info, log) && info.ModTime().Before(link.ModTime().Add(overlapMax)) {
			s.found = append(s.found, RelatedFile{foundFile: foundFile{name: path, info: info}, Log: log})
		}
	}
}

// linkTime returns when the symbolic link at a path was made, or zero if there is none.
func linkTime(path string) time.Time {
	if link, err := sysfile.Lstat(path); err == nil && link.Mode()&os.ModeSymlink != 0 {
		return link.ModTime()
	}
	return time.Time{}
}

// reportFormerTargets names the files to which the log's own link may have led, if that is a new one to the saved file. Their paths differ
// from that file's in its name, or in one of its last two folders.
func (f *Follower) reportFormerTargets(saved *SavedFile) {
	linked, target := linkTime(f.Path), f.linkTarget()
	if saved.Linked.IsZero() || !linked.After(saved.Linked) || saved.Untimed || saved.LinkTarget != f.relativeTarget(target) {
		return
	}
	folder, name := filepath.Split(escapeGlob(target))
	for pattern, until := range map[string]time.Time{
		filepath.Join(folder, "*"+filepath.Ext(name)):                       linked,
		filepath.Join(folder, "..", "*", name):                              linked.Add(overlapMax),
		filepath.Join(folder, "..", "..", "*", filepath.Base(folder), name): linked.Add(overlapMax),
	} {
		paths, _ := filepath.Glob(pattern) // valid because of escapeGlob
		for _, path := range paths {
			info, err := sysfile.Stat(path)
			if err != nil || !info.Mode().IsRegular() || !info.ModTime().After(latest(saved.Since, saved.Linked)) || info.ModTime().After(until) {
				continue
			}
			if at := (foundFile{name: path, info: info}); !f.isSelected(at) && !f.isOwnFile(path) && !at.isPrefixOfAny([]foundFile{{name: f.Path}}) {
				f.Notify(unsentMessage(path, f.Path))
			}
		}
	}
}
