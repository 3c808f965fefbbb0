package produce

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/follow"
)

// reportSubfolders says which folders among the arguments have files in subfolders, because these are not sent. It does so only in a
// job's first run, so that later ones stay silent.
func (w *options) reportSubfolders(out io.Writer) {
	if follow.HasTable(w.Resume) {
		return
	}

	for _, folder := range w.Files {
		entries, _ := os.ReadDir(folder) // files and patterns have none
		for _, entry := range entries {
			path := filepath.Join(folder, entry.Name())
			if entry.IsDir() && !w.isMeantToBeLeftOut(path) && hasFiles(path) {
				fmt.Fprintf(out, "omnibus: the files in subfolders of %s, such as %s, are left out: to send them too, name the pattern '%s' instead\n",
					folder, entry.Name(), filepath.Join(folder, "**", "*"))
				break
			}
		}
	}
}

// isMeantToBeLeftOut reports whether a subfolder is hidden, or the command line has another use for it.
func (w *options) isMeantToBeLeftOut(path string) bool {
	name := filepath.Base(path)
	isExcluded := slices.ContainsFunc(w.Folder.exclude, func(pattern string) bool {
		matches, _ := filepath.Match(filepath.Base(pattern), name)
		return matches
	})
	isNamed := slices.ContainsFunc(append([]string{w.Resume, w.Olddir}, w.Files...), func(other string) bool {
		return other != "" && isSamePath(follow.SearchRoot(other), path)
	})
	return strings.HasPrefix(name, ".") || isExcluded || isNamed
}

// hasFiles reports whether there is a file anywhere below a folder.
func hasFiles(folder string) (found bool) {
	filepath.WalkDir(folder, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			found = true
			return fs.SkipAll
		}
		return nil
	})
	return found
}
