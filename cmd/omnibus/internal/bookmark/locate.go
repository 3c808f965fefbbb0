package bookmark

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// DefaultPath returns the path that a new bookmark for these files gets by default.
func DefaultPath(files []string) string {
	return strings.TrimSuffix(files[0], string(filepath.Separator)) + Suffix
}

// Locate returns the path of the bookmark for a job that names none. The first file may be another one than when the bookmark was
// created. So this is the bookmark in the files' folders that knows some of them, and DefaultPath only if there is none.
func Locate(work Job) (string, error) {
	usual := DefaultPath(work.Files)
	if _, err := os.Stat(usual); err == nil && work.Follow != nil {
		return usual, nil
	}
	paths, folders := nearbyBookmarks(work.Files)
	if folders > 1 {
		work.Notify("the files are in several folders, so the bookmark is found only if the list includes a file from its folder: " +
			"specify it with --resume=FILE")
	}
	work.warnOfLinkedFile(paths)
	if !slices.ContainsFunc(paths, func(path string) bool { return path != filepath.Clean(usual) }) {
		return usual, nil
	}
	files, err := work.listFiles()
	if err != nil {
		return usual, nil // Open reports it, or the file is followed and does not exist yet
	}
	var found []*bookmarkCandidate
	for _, path := range paths {
		c, err := work.loadCandidate(path, files)
		if err != nil {
			return "", err
		}
		if c != nil {
			found = append(found, c)
		}
	}
	if len(found) == 0 {
		work.warnOfAbandonedBookmarks(paths)
		return usual, work.checkNotFollowed(paths, files)
	}
	best := slices.MaxFunc(found, func(a, b *bookmarkCandidate) int {
		if more := len(a.files) - len(b.files); more != 0 {
			return more
		}
		return a.state.SavedAt.Compare(b.state.SavedAt)
	})
	for _, other := range found {
		for _, file := range other.files {
			if !slices.Contains(best.files, file) {
				return "", fmt.Errorf("%s was sent with the bookmark %s, and %s with %s: send the files of each bookmark with a separate command",
					best.files[0].name, best.path, file.name, other.path)
			}
		}
	}
	if work.Follow != nil {
		return "", fmt.Errorf("%s was sent with the bookmark %s: add --resume=%[2]s to follow it from there", work.Files[0], best.path)
	}
	return best.path, nil
}

// warnOfLinkedFile warns if the first bookmark of a folder is created beside a link to another folder.
func (w *Job) warnOfLinkedFile(bookmarks []string) {
	link := w.Files[0]
	target, err := filepath.EvalSymlinks(link)
	if err == nil && len(bookmarks) == 0 && canonicalPath(filepath.Dir(target)) != canonicalPath(filepath.Dir(link)) && isLink(link) {
		w.Notify(fmt.Sprintf("the bookmark is created beside the link %s: a command for %s sends the file again, unless it has --resume=%s",
			link, target, DefaultPath(w.Files)))
	}
}

func isLink(path string) bool {
	_, err := os.Readlink(path)
	return err == nil
}

// nearbyBookmarks returns the bookmarks beside the files and the targets of links, and the number of the files' folders.
func nearbyBookmarks(files []string) (paths []string, folders int) {
	seen := make(map[string]bool)
	search := func(folder string) {
		if seen[canonicalPath(folder)] {
			return
		}
		seen[canonicalPath(folder)] = true
		entries, _ := os.ReadDir(folder) // a folder that cannot be listed may still have the usual bookmark
		for _, entry := range entries {
			if strings.HasSuffix(entry.Name(), Suffix) && entry.Type().IsRegular() {
				paths = append(paths, filepath.Join(folder, entry.Name()))
			}
		}
	}
	for _, name := range files {
		search(filepath.Dir(name))
	}
	folders = len(seen)
	for _, name := range files {
		if !isLink(name) {
			continue
		}
		if target, err := filepath.EvalSymlinks(name); err == nil {
			search(filepath.Dir(target))
		}
	}
	return paths, folders
}

// checkNotFollowed returns an error if a bookmark has followed one of the files under another name. It warns of a file that only has the
// name of a rotated file, which may be older than that bookmark.
func (w *Job) checkNotFollowed(bookmarks []string, files []*argumentFile) error {
	for _, path := range bookmarks {
		var s state
		if s.read(path) != nil || !s.Followed || s.Topic != w.Topic || !s.mayHaveSent() || len(s.Inputs) == 0 {
			continue
		}
		log := s.Inputs[len(s.Inputs)-1].Name
		for _, file := range files {
			if s.hasFollowed(file) {
				return fmt.Errorf("%s was followed as %s: continue with that log's present name and --follow --resume=%s; "+
					"a new bookmark (--resume=FILE) sends the file again", file.name, log, path)
			}
			if slices.ContainsFunc(s.Earlier, func(in inputFile) bool { return file.hasIdentity(in.Listed.Inode, in.Listed.Born) }) {
				return fmt.Errorf("%s was sent with the bookmark %s, which now follows %s: a new bookmark (--resume=FILE) sends the file again", file.name, path, log)
			}
			if tail.IsCopyName(file.name, log, false) {
				w.Notify(fmt.Sprintf("%s may be a rotated file of %s, which has the bookmark %s: its lines may be sent twice", file.name, log, path))
			}
		}
	}
	return nil
}

// hasFollowed reports whether text was read from this very file. Equal text is no evidence, because separate logs may begin alike.
func (s *state) hasFollowed(file *argumentFile) bool {
	return slices.ContainsFunc(s.Inputs, func(in inputFile) bool { return in.Bytes > 0 && file.hasIdentity(in.Inode, in.Born) }) ||
		slices.ContainsFunc(s.Rotated, func(f tail.FinishedFile) bool { return f.Bytes > 0 && !f.Skipped && file.hasIdentity(f.Inode, f.Born) })
}

func (u *argumentFile) hasIdentity(inode uint64, born time.Time) bool {
	return inode == tail.Inode(u.info) && !born.IsZero() && born.Equal(sysfile.CreationTime(u.name))
}

// bookmarkCandidate is a bookmark, and the listed files that it knows.
type bookmarkCandidate struct {
	path  string
	state state
	files []*argumentFile
}

// loadCandidate returns nil if the bookmark is for another job.
func (w *Job) loadCandidate(path string, files []*argumentFile) (*bookmarkCandidate, error) {
	c := &bookmarkCandidate{path: path}
	s := &c.state
	if err := s.read(path); err != nil {
		if path != filepath.Clean(DefaultPath(w.Files)) { // Open reports that one
			w.Notify(fmt.Sprintf("ignoring a bookmark that may cover some of the files: %v", err))
		}
		return nil, nil
	}
	if s.Topic != w.Topic || !s.mayHaveSent() && !s.Lettered || s.Followed && w.Follow != nil {
		return nil, nil
	}
	s.upgradeInputs(w.Whole)
	found, err := w.matchInputs(s, files)
	if err != nil {
		return nil, err
	}
	named := make(map[string]bool)
	for _, in := range s.allInputs() {
		if !in.Gone && found.byInput[in] == nil {
			named[canonicalPath(in.Name)] = true
		}
	}
	for _, file := range files {
		if found.latest[file] != nil || named[canonicalPath(file.name)] {
			c.files = append(c.files, file)
		}
	}
	if len(c.files) == 0 {
		w.warnOfUnfinishedBookmark(c)
		return nil, nil
	}
	return c, nil
}
