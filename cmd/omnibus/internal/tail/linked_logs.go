package tail

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// If a log is a link, its logger uses other names. This file adds them to the search for related files.

// withHardLinks returns the folder with the further names of its logs, such as access_log for rotatelogs -L current.
func (l *LogFolder) withHardLinks(listings *DirCache) *LogFolder {
	listing, err := listings.Read(l.Path)
	if err != nil || !slices.ContainsFunc(listing.Entries, func(entry os.DirEntry) bool { return l.Logs[entry.Name()] == "" }) {
		return l
	}
	byInode := make(map[uint64]string)
	for _, path := range l.Logs {
		if info, err := sysfile.Stat(path); err == nil && HasSeveralNames(info) {
			byInode[inode(info)] = path
		}
	}
	if len(byInode) == 0 {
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

// ReportHardLinkElsewhere warns if the logger may use another name for the log. Its rotation would leave the old file at the path.
// It reports whether it had to list the folder.
func ReportHardLinkElsewhere(config Config) (listed bool) {
	info, err := sysfile.Stat(config.Path)
	if err != nil || !HasSeveralNames(info) {
		return false
	}
	f := newFollower(config)
	f.resolveSymlinks()
	siblings := f.listSiblings(func(name string) bool { return name != filepath.Base(f.resolved) })
	if !slices.ContainsFunc(siblings, (&foundFile{info: info}).isSameFile) {
		f.Notify(f.Path + " has a hard link in another folder: if it is rotated only there, later lines are missing; use a symbolic link")
	}
	return true
}

const monthNames = `Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec`

var (
	// datedPath matches the end of a path like logs/2026/12/31, logs/2026/Dec or logs/2026-12.
	datedPath = regexp.MustCompile(`(?:^|[/\\])20[0-9]{2}(?:[-._/\\]?(?:[0-9]{2}|` + monthNames + `)){0,5}$`)
	monthName = regexp.MustCompile(monthNames)
)

// earlierFoldersMax limits the dated folders before that of a link's target that are searched.
const earlierFoldersMax = 31

// searchDatedFolders searches the other dated folders of a symbolic link's target: the earlier ones that have changed since the first
// start, and the later ones, because the logger may not update the link.
func (s *relatedSearch) searchDatedFolders() {
	date := datedPath.FindStringIndex(s.Path)
	if date == nil {
		return
	}
	for _, log := range s.Logs {
		if filepath.Dir(log) == s.Path || linkTime(log).IsZero() {
			continue
		}
		anyDate := monthName.ReplaceAllString(digits.ReplaceAllString(s.Path[date[0]:], "[0-9]*"), "???")
		folders, _ := filepath.Glob(escapeGlob(s.Path[:date[0]]) + anyDate) // valid because of escapeGlob
		own, _ := slices.BinarySearch(folders, s.Path)
		for _, folder := range folders[max(0, own-earlierFoldersMax):] {
			if info, err := sysfile.Stat(folder); folder > s.Path || err == nil && s.Since > 0 && lastChange(info) >= s.Since {
				s.search(folder, datedFolderDepth, false)
			}
		}
		return
	}
}

// earlierTargets returns the files that differ from a link's dated target only in the numbers from its date on, and precede it.
func earlierTargets(link string, skip func(path string) bool) (files []RelatedFile) {
	target := targetOf(link)
	shared, _ := filepath.Split(commonPrefix(link, target))
	date := dateInPath.FindStringIndex(filepath.ToSlash(target[len(shared):]))
	if date == nil || DateOf(target) == DateOf(link) {
		return nil
	}
	fixed := len(shared) + date[0]
	paths, _ := filepath.Glob(escapeGlob(target[:fixed]) + digits.ReplaceAllString(escapeGlob(target[fixed:]), "[0-9]*") + "*") // valid because of escapeGlob
	for _, path := range paths {
		if info, err := sysfile.Stat(path); err == nil && path < target && info.Mode().IsRegular() && info.Size() > 0 && !skip(path) {
			files = append(files, RelatedFile{foundFile: foundFile{name: path, info: info}, Log: link})
		}
	}
	return files
}

// FormerTargets returns the files to which a link led when the finished files were read.
func FormerTargets(link string, finished []FinishedFile) (targets []string) {
	for _, file := range finished {
		if file.LinkTarget != "" {
			targets = append(targets, newFollower(Config{Path: link}).absoluteTarget(file.LinkTarget))
		}
	}
	return slices.Compact(targets)
}

// logOfOtherRestart returns the link to a file like 2.log for the name 1.log or 3.log, or "". kubelet numbers restarts in this way.
func (s *relatedSearch) logOfOtherRestart(name string) (link string) {
	const restartsMax = 100
	number, err := strconv.Atoi(strings.TrimSuffix(name, ".log"))
	for i := 1; err == nil && i <= restartsMax && link == ""; i++ {
		link = cmp.Or(s.Logs[strconv.Itoa(number+i)+".log"], s.Logs[strconv.Itoa(number-i)+".log"])
	}
	if link == "" || filepath.Dir(link) == s.Path {
		return ""
	}
	return link
}
