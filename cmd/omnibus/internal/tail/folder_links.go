package tail

import (
	"cmp"
	"os"
	"path/filepath"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A deployment changes a link like current → releases/2, and its rollback sets that back. This file finds the logs to which such a link
// may have led between two runs, so that an Inventory can check them.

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
