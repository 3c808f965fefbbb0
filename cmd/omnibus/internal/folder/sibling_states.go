package folder

import (
	"os"
	"path/filepath"
	"slices"
)

// siblingDepth is the number of folders above a state whose siblings SiblingStates tries.
const siblingDepth = 3

// SiblingStates returns the paths that a journal or bookmark would have if one of its folders had the name of a sibling. They need not exist.
func SiblingStates(state string) (paths []string) {
	dir, err := filepath.EvalSymlinks(filepath.Dir(state))
	if err != nil {
		return nil
	}
	dir, _ = filepath.Abs(dir)
	rest := filepath.Base(state)
	for range siblingDepth {
		parent := filepath.Dir(dir)
		if filepath.Dir(parent) == parent { // the siblings would be other file systems, which may not respond
			break
		}
		paths = append(paths, inSubfolders(parent, rest)...)
		dir, rest = parent, filepath.Join(filepath.Base(dir), rest)
	}
	return paths
}

// inSubfolders joins each subfolder with a relative path. Later names come first.
func inSubfolders(folder, rest string) (paths []string) {
	entries, _ := os.ReadDir(folder)
	for _, entry := range slices.Backward(entries) {
		if entry.IsDir() {
			paths = append(paths, filepath.Join(folder, entry.Name(), rest))
		}
	}
	return paths
}
