package folder

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// omittedSubfolders are the subfolders that a folder argument does not select, and that were reported.
type omittedSubfolders struct {
	paths    []string // escaped and sorted
	reported time.Time
}

// reportOmittedSubfolders warns once of each such subfolder, also of an empty one, which may get files. It must be called with
// runner.mu held.
func (r *runner) reportOmittedSubfolders(v *folderSnapshot) {
	var known, added []string
	for _, path := range r.findOmittedSubfolders(v) {
		if _, found := slices.BinarySearch(r.subfolders.paths, tail.EscapePath(path)); found {
			known = append(known, tail.EscapePath(path))
		} else if !HasState(path) {
			added = append(added, path)
		}
	}
	if len(added) > 0 && time.Since(r.subfolders.reported) > reportInterval { // otherwise a later snapshot reports them
		example := slices.Min(added)
		wider := filepath.Join(filepath.Dir(example), anyFolders, "*")
		if info, err := os.Lstat(example); err == nil && !info.IsDir() { // ** does not follow links
			wider = filepath.Join(example, "*")
		}
		r.Notify(fmt.Sprintf("the files of subfolders are omitted: found %d, such as %s; add the pattern '%s' to send them; --exclude avoids this warning",
			len(added), example, wider))
		r.subfolders.reported = time.Now()
		for _, path := range added {
			known = append(known, tail.EscapePath(path))
		}
	}
	if slices.Sort(known); !slices.Equal(known, r.subfolders.paths) {
		r.subfolders.paths, r.changes = known, r.changes+1
	}
}

// findOmittedSubfolders returns those of the arguments that are folders.
func (r *runner) findOmittedSubfolders(v *folderSnapshot) (paths []string) {
	for _, argument := range r.Patterns {
		root := SearchRoot(argument)
		if v.listings[root] == nil || !IsFolder(argument) {
			continue
		}
		for _, entry := range v.listings[root].Entries {
			if r.isOmittedSubfolder(v, root, entry) {
				paths = append(paths, filepath.Join(root, entry.Name()))
			}
		}
	}
	return paths
}

// isOmittedSubfolder reports whether an entry is a subfolder that is not searched, hidden, excluded or an archive.
func (r *runner) isOmittedSubfolder(v *folderSnapshot, folder string, entry os.DirEntry) bool {
	link := entry.Type()&fs.ModeSymlink != 0
	if !entry.IsDir() && !link || !matchName("*", entry.Name()) || tail.IsArchiveFolder(entry.Name()) {
		return false
	}
	path := filepath.Join(folder, entry.Name())
	_, searched := v.listings[path]
	return !searched && !r.selection.excludes(path) && !r.isOlddir(path) &&
		r.selection.absolute(path) != r.selection.absolute(r.Dir) && (!link || v.matched[path] == nil && mayBeFolder(path))
}
