package bookmark

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// PathOf returns the path that a new bookmark for these files gets by default.
func PathOf(files []string) string {
	return strings.TrimSuffix(files[0], string(filepath.Separator)) + Ending
}

// Locate returns the path of the bookmark for work that names none. The first file may be another one than when the bookmark was
// created. So this is the bookmark in the files' folders that knows some of them, and PathOf only if there is none.
func Locate(work Work) (string, error) {
	usual := PathOf(work.Files)
	if _, err := os.Stat(usual); err == nil && work.Follow != nil {
		return usual, nil
	}
	paths, folders := nearby(work.Files)
	if folders > 1 {
		work.Tell("the files are in several folders, and the bookmark is found only while some file of its folder is among them: " +
			"name it with --resume=FILE")
	}
	if !slices.ContainsFunc(paths, func(path string) bool { return path != filepath.Clean(usual) }) {
		return usual, nil
	}
	files, err := work.list()
	if err != nil {
		return usual, nil // Open reports it, or the file is followed and does not exist yet
	}
	var found []*claim
	for _, path := range paths {
		c, err := work.claimOf(path, files)
		if err != nil {
			return "", err
		}
		if c != nil {
			found = append(found, c)
		}
	}
	if len(found) == 0 {
		return usual, nil
	}
	best := slices.MaxFunc(found, func(a, b *claim) int {
		if more := len(a.files) - len(b.files); more != 0 {
			return more
		}
		return a.state.SavedAt.Compare(b.state.SavedAt)
	})
	for _, other := range found {
		for _, file := range other.files {
			if !slices.Contains(best.files, file) {
				return "", fmt.Errorf("%s was sent with the bookmark %s, and %s with %s: send the files of each bookmark with a command of their own",
					best.files[0].name, best.path, file.name, other.path)
			}
		}
	}
	if work.Follow != nil {
		return "", fmt.Errorf("%s was sent with the bookmark %s: add --resume=%[2]s to follow it from there", work.Files[0], best.path)
	}
	return best.path, nil
}

// nearby returns the bookmarks in the folders of the files, and the number of these folders.
func nearby(files []string) (paths []string, folders int) {
	seen := make(map[string]bool)
	for _, name := range files {
		folder := filepath.Dir(name)
		if seen[pathOf(folder)] {
			continue
		}
		seen[pathOf(folder)] = true
		entries, _ := os.ReadDir(folder) // a folder that cannot be listed may still have the usual bookmark
		for _, entry := range entries {
			if strings.HasSuffix(entry.Name(), Ending) && entry.Type().IsRegular() {
				paths = append(paths, filepath.Join(folder, entry.Name()))
			}
		}
	}
	return paths, len(seen)
}

// claim is a bookmark, and the listed files that it knows.
type claim struct {
	path  string
	state state
	files []*listed
}

// claimOf returns nil if the bookmark is for other work.
func (w *Work) claimOf(path string, files []*listed) (*claim, error) {
	c := &claim{path: path}
	s := &c.state
	if err := s.read(path); err != nil {
		if path != filepath.Clean(PathOf(w.Files)) { // Open reports that one
			w.Tell(fmt.Sprintf("ignoring a bookmark that may know some of the files: %v", err))
		}
		return nil, nil
	}
	if s.Topic != w.Topic || !s.sent() && !s.Lettered || s.Followed && w.Follow != nil {
		return nil, nil
	}
	s.upgradeInputs(w.Whole)
	found, err := w.match(s, files)
	if err != nil {
		return nil, err
	}
	named := make(map[string]bool)
	for _, in := range s.known() {
		if !in.Gone && found.of[in] == nil {
			named[pathOf(in.Name)] = true
		}
	}
	for _, file := range files {
		if found.latest[file] != nil || named[pathOf(file.name)] {
			c.files = append(c.files, file)
		}
	}
	if len(c.files) == 0 {
		w.warnOfUnfinished(c)
		return nil, nil
	}
	return c, nil
}

// warnOfUnfinished reports a bookmark of other files if one of them is gone and was not sent to its end. No run opens it again.
func (w *Work) warnOfUnfinished(c *claim) {
	for _, in := range c.state.Inputs {
		if !c.state.Followed && !c.state.Finished && !in.Complete && !exists(in.Name) {
			w.Tell(fmt.Sprintf("%s was not sent to its end, and is missing: name it again, under any name, or delete %s to give up its rest",
				in.Name, c.path))
			return
		}
	}
}
