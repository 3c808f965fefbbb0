package tail

import (
	"cmp"
	"path/filepath"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A deployment changes a link like current → releases/2, or renames folders, and its rollback undoes that. This file adds the folders that
// may have had a log's path to the search for related files.

// searchFormerTargets checks each link on the way to the folder that has changed since the first start.
func (s *relatedSearch) searchFormerTargets() {
	links := linksTo(cmp.Or(s.Alias, s.Path))
	for _, log := range s.Logs {
		if filepath.Dir(log) == s.Path {
			continue
		}
		for _, link := range linksTo(log) {
			if link.rest != "" {
				links = append(links, pathLink{link.path, filepath.Dir(link.rest), link.info})
			}
		}
	}
	for _, link := range links {
		if lastChange(link.info) < s.Since {
			continue
		}
		others, _ := filepath.Glob(filepath.Join(escapeGlob(filepath.Dir(targetOf(link.path))), "*", escapeGlob(link.rest))) // valid because of escapeGlob
		for _, other := range others {
			s.searchFormerFolder(other, time.Unix(0, lastChange(link.info)))
		}
	}
}

// renamedLevelsMax is the number of folders at the end of a path that searchRenamedFolders checks.
const renamedLevelsMax = 3

// searchRenamedFolders checks folders like app.failed/log for app/log, if they were renamed since the first start. A rename changes a
// folder's inode, but not its modification time. A copy that keeps the times looks the same.
func (s *relatedSearch) searchRenamedFolders() {
	for level, path, rest := 0, s.Path, ""; level < renamedLevelsMax && path != filepath.Dir(path); level++ {
		parent, name := filepath.Dir(path), filepath.Base(path)
		if own, err := sysfile.Stat(path); err == nil && (level == 0 || lastChange(own) >= s.Since) {
			for _, other := range s.foldersNamedAfter(parent, name) {
				if info, err := sysfile.Stat(other); err == nil && lastChange(info) > max(s.Since, info.ModTime().UnixNano()) {
					s.searchFormerFolder(filepath.Join(other, rest), time.Unix(0, lastChange(info)))
				}
			}
		}
		path, rest = parent, filepath.Join(name, rest)
	}
}

func (s *relatedSearch) foldersNamedAfter(parent, name string) (paths []string) {
	listing, err := s.listings.Read(parent)
	if err != nil {
		return nil
	}
	for _, entry := range listing.WithPrefix(name) {
		if path := filepath.Join(parent, entry.Name()); entry.IsDir() && isSeparated(entry.Name()[len(name):]) && !s.Excludes(path) {
			paths = append(paths, path)
		}
	}
	return paths
}

// searchFormerFolder adds the files of a folder that would be sent if it had the log's path, and ended when it lost that or before.
func (s *relatedSearch) searchFormerFolder(folder string, until time.Time) {
	listing, err := s.listings.Read(folder)
	if err != nil || isFileAt(listing.info, s.Path) || s.visited[folder] || s.Excludes(folder) {
		return
	}
	s.visited[folder] = true
	for _, entry := range listing.Entries {
		path, log := filepath.Join(folder, entry.Name()), s.prefix+entry.Name()
		if !s.Selects(log) {
			log = s.logOf(trimCompressedSuffix(entry.Name()), hasCompressedSuffix(entry.Name()), false)
		}
		if log == "" || s.Selects(path) || auxiliaryEnding.MatchString(path) || stateName.MatchString(entry.Name()) {
			continue
		}
		info, err := sysfile.Stat(path)
		if err == nil && info.Mode().IsRegular() && !isFileAt(info, log) && info.ModTime().Before(until.Add(overlapMax)) {
			s.found = append(s.found, RelatedFile{foundFile: foundFile{name: path, info: info}, Log: log})
		}
	}
}

// CheckFolders warns once if folders of logs may have been renamed and put back since the first start. A change of their permissions
// looks the same. It reports whether the state has changed.
func (v *Inventory) CheckFolders(folders ...string) bool {
	v.mu.Lock()
	since, reported := v.state.Since, max(v.state.Since, v.state.FolderChanged)
	v.mu.Unlock()
	var changed []string
	newest := reported
	for _, folder := range folders {
		info, err := sysfile.Stat(folder)
		if err != nil || ChangeTime(info) <= max(reported, info.ModTime().Add(creationDelay).UnixNano()) {
			continue
		}
		if born := creationTime(folder); !born.IsZero() && born.UnixNano() < since {
			changed, newest = append(changed, folder), max(newest, ChangeTime(info))
		}
	}
	for _, folder := range changed {
		v.notify("the folder " + folder + " was renamed or got other attributes: if another folder had its name meanwhile, the lines there may be missing")
	}
	if len(changed) > 0 {
		v.mu.Lock()
		v.state.FolderChanged = newest
		v.mu.Unlock()
	}
	return len(changed) > 0
}
