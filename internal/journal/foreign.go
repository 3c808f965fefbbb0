package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// fixedNames are the files that a journal overwrites or deletes, other than its segments.
var fixedNames = []string{
	notesName, notesName + ".next", spareName, moveName, compactedName, checkpointName, checkpointName + ".next", ownTimestampsName,
}

// CheckNoForeignFiles returns an error if a folder is not a journal yet, and has a file that a journal would overwrite or delete.
func CheckNoForeignFiles(dir string) error {
	if wasJournal(dir) {
		return nil
	}
	for _, name := range slices.Concat(fixedNames, []string{RefusedDir}) {
		path := filepath.Join(dir, name)
		if _, err := os.Lstat(path); err == nil && !wasJournal(path) {
			return fmt.Errorf("journal: %s exists, and a new journal needs that name: give the journal a folder of its own", path)
		}
	}
	return nil
}

// CheckNotRefusedDir returns an error if a folder is the one in which another journal keeps its rejected records.
func CheckNotRefusedDir(dir string) error {
	if path, err := filepath.Abs(dir); err == nil && filepath.Base(path) == RefusedDir && wasJournal(filepath.Dir(path)) {
		return fmt.Errorf("%s contains a journal's rejected records: specify the journal itself, %s", dir, filepath.Dir(path))
	}
	return nil
}

func wasJournal(dir string) bool {
	entries, _ := os.ReadDir(dir) // Open reports the error
	return slices.ContainsFunc(entries, func(entry os.DirEntry) bool { return isSegmentOrLock(entry.Name()) })
}

func isSegmentOrLock(name string) bool {
	_, isSegment := parseSegmentName(name)
	return isSegment || name == lockName
}

// Remove deletes the journal in a folder. If the folder has other files, such as an export, it stays, and Remove returns their names.
func Remove(dir string) (kept []string, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		name := entry.Name()
		if !isSegmentOrLock(name) && name != endDir && !slices.Contains(fixedNames, name) {
			kept = append(kept, name)
		} else if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			return nil, err
		}
	}
	if len(kept) > 0 {
		return kept, nil
	}
	return nil, os.Remove(dir)
}
