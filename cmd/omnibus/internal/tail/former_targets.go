package tail

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A deployment changes a link like current → releases/2, and its rollback sets that back. This file finds the logs to which such a link
// may have led between two runs. An Inventory checks those of a link to a folder.

// pathLink is a symbolic link on the way to a file. rest is the part of the file's path after it.
type pathLink struct {
	path, rest string
	info       os.FileInfo
}

// linksMax is Linux's limit of links in one path.
const linksMax = 40

// linksTo returns the symbolic links in a path, and those in their targets.
func linksTo(path string) (links []pathLink) {
	for next := []pathLink{{path: path}}; len(next) > 0 && len(links) < linksMax; next = next[1:] {
		for at := next[0]; at.path != filepath.Dir(at.path); at.path, at.rest = filepath.Dir(at.path), filepath.Join(filepath.Base(at.path), at.rest) {
			target, err := os.Readlink(at.path)
			if err != nil {
				continue
			}
			if !filepath.IsAbs(target) {
				target = filepath.Join(targetOf(filepath.Dir(at.path)), target)
			}
			if at.info, err = os.Lstat(at.path); err == nil {
				links, next = append(links, at), append(next, pathLink{path: target, rest: at.rest})
			}
		}
	}
	return links
}

// searchFormerTargets checks each link on the way to the folder that has changed since the first start.
func (s *relatedSearch) searchFormerTargets() {
	if s.Since == 0 {
		return
	}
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
		if link.info.ModTime().UnixNano() < s.Since {
			continue
		}
		others, _ := filepath.Glob(filepath.Join(escapeGlob(filepath.Dir(targetOf(link.path))), "*", escapeGlob(link.rest))) // valid because of escapeGlob
		for _, other := range others {
			if info, err := sysfile.Stat(other); err == nil && info.IsDir() && !isFileAt(info, s.Path) && !s.visited[other] {
				s.visited[other] = true
				s.searchFormerTarget(other, link.info)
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
		if !s.Selects(log) {
			log = s.logOf(trimCompressedSuffix(entry.Name()), hasCompressedSuffix(entry.Name()), false)
		}
		if log == "" || s.Selects(path) || auxiliaryEnding.MatchString(path) || stateName.MatchString(entry.Name()) {
			continue
		}
		info, err := sysfile.Stat(path)
		if err == nil && info.Mode().IsRegular() && !isFileAt(info, log) && info.ModTime().Before(link.ModTime().Add(overlapMax)) {
			s.found = append(s.found, RelatedFile{foundFile: foundFile{name: path, info: info}, Log: log})
		}
	}
}

// linkTime returns when the last symbolic link on the way to a file was made, or zero if there is none.
func linkTime(path string) (made time.Time) {
	for _, link := range linksTo(path) {
		made = latest(made, link.info.ModTime())
	}
	return made
}

// reportFormerTargets warns if a new link leads to the saved file. It names the files to which an earlier one may have led, if their paths
// differ from that file's in its name, or in one of its last two folders.
func (f *Follower) reportFormerTargets(saved *SavedFile) {
	linked, target := linkTime(f.Path), f.linkTarget()
	if saved.Linked.IsZero() || !linked.After(saved.Linked) || saved.Untimed || saved.LinkTarget != f.relativeTarget(target) ||
		saved.Folder != f.linkedFolder() {
		return
	}
	named := false
	folder, name := filepath.Split(escapeGlob(target))
	for pattern, until := range map[string]time.Time{
		filepath.Join(folder, "*"+filepath.Ext(name)):                       linked,
		filepath.Join(folder, "..", "*", name):                              linked.Add(overlapMax),
		filepath.Join(folder, "..", "..", "*", filepath.Base(folder), name): linked.Add(overlapMax),
	} {
		if !f.isLink() { // the Inventory names them
			break
		}
		paths, _ := filepath.Glob(pattern) // valid because of escapeGlob
		for _, path := range paths {
			info, err := sysfile.Stat(path)
			if err != nil || !info.Mode().IsRegular() || !info.ModTime().After(latest(saved.Since, saved.Linked)) || info.ModTime().After(until) {
				continue
			}
			if at := (foundFile{name: path, info: info}); !f.isSelected(at) && !f.isOwnFile(path) && !at.isPrefixOfAny([]foundFile{{name: f.Path}}) {
				f.Notify(unsentMessage(path, f.Path))
				named = true
			}
		}
	}
	if !named {
		f.Notify(fmt.Sprintf("a link on the way to %s was recreated at %s: if it led to another file before that, its lines may be missing",
			f.Path, linked.Format(time.RFC3339)))
	}
}

// linkedFolder returns LocationHints.Folder. With Config.Neighbors the caller identifies the folders.
func (f *Follower) linkedFolder() string {
	if f.Neighbors != nil || f.folder() == filepath.Dir(f.Path) {
		return ""
	}
	return f.folder()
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

// reportInterimFiles reports the files that were at the path for a while, before the open one returned to it. It must be called at the
// end of the log.
func (f *Follower) reportInterimFiles() {
	for _, seen := range f.history.takeInterimFiles(f.last) {
		if size := seen.info.Size(); size > 0 && (seen.name == f.resolved || !f.isSelected(foundFile{name: seen.name})) && f.findSelectedName(&seen) == "" {
			f.reportLoss(DataLoss{File: seen.name, Bytes: size, Why: "deleted before it was read"},
				fmt.Sprintf("%s was the log from %s to %s, before the previous file returned: its %d bytes are not sent; send that file in a separate run",
					seen.name, seen.first.Format(time.RFC3339), seen.last.Format(time.RFC3339), size))
		}
	}
}

// takeInterimFiles removes and returns the observations of other files between two of the open one.
func (s *pathHistory) takeInterimFiles(open *fileIdentity) (interim []pathObservation) {
	s.mu.Lock()
	defer s.mu.Unlock()
	isOpen := func(seen pathObservation) bool {
		return os.SameFile(seen.info, open.info) && seen.born.Equal(open.born)
	}
	last := len(s.list) - 1
	if last < 2 || open.born.IsZero() || !isOpen(s.list[0]) || !isOpen(s.list[last]) {
		return nil
	}
	if interim = slices.DeleteFunc(slices.Clone(s.list), isOpen); len(interim) > 0 {
		s.list = slices.Clone(s.list[last:])
		s.list[0].read = true
	}
	return interim
}
