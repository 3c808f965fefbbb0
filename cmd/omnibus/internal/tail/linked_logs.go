package tail

import (
	"maps"
	"path/filepath"
	"regexp"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// If a log is a link, its logger uses other names. This file adds them to the search for related files.

// withHardLinks returns the folder with the further names of its logs, such as access_log for rotatelogs -L current.
func (l *LogFolder) withHardLinks(listings *DirCache) *LogFolder {
	byInode := make(map[uint64]string)
	for _, path := range l.Logs {
		if info, err := sysfile.Stat(path); err == nil && hasSeveralNames(info) {
			byInode[inode(info)] = path
		}
	}
	listing, err := listings.Read(l.Path)
	if err != nil || len(byInode) == 0 {
		return l
	}
	linked := *l
	linked.Logs = maps.Clone(l.Logs)
	for _, entry := range listing.Entries {
		info, err := sysfile.Lstat(filepath.Join(l.Path, entry.Name()))
		if err != nil || byInode[inode(info)] == "" || l.Logs[entry.Name()] != "" {
			continue
		}
		if _, name := LinkTargetName(entry.Name()); l.Logs[name] == "" {
			linked.Logs[name] = byInode[inode(info)]
		}
	}
	return &linked
}

// datedPath matches the end of a path like logs/2026/12/31 or logs/2026-12.
var datedPath = regexp.MustCompile(`(?:^|[/\\])20[0-9]{2}(?:[-._/\\]?[0-9]{2}){0,3}$`)

// searchLaterFolders searches the dated folders after that of a symbolic link's target, because the logger may not update the link.
func (s *relatedSearch) searchLaterFolders() {
	date := datedPath.FindStringIndex(s.Path)
	if date == nil {
		return
	}
	for _, log := range s.Logs {
		if filepath.Dir(log) == s.Path || linkTime(log).IsZero() {
			continue
		}
		folders, _ := filepath.Glob(escapeGlob(s.Path[:date[0]]) + digits.ReplaceAllString(s.Path[date[0]:], "[0-9]*")) // valid because of escapeGlob
		for _, folder := range folders {
			if folder > s.Path {
				s.search(folder, datedFolderDepth)
			}
		}
		return
	}
}
