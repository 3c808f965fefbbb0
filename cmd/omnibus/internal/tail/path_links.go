package tail

import (
	"os"
	"path/filepath"
	"time"
)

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

// linkTime returns when the last symbolic link on the way to a file was made or renamed, or zero if there is none.
func linkTime(path string) (made time.Time) {
	for _, link := range linksTo(path) {
		made = latest(made, time.Unix(0, lastChange(link.info)))
	}
	return made
}

// linkedFolder returns LocationHints.Folder. With Config.Neighbors the caller identifies the folders.
func (f *Follower) linkedFolder() string {
	if f.Neighbors != nil || f.folder() == filepath.Dir(f.Path) {
		return ""
	}
	return f.folder()
}
