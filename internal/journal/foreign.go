package journal

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// CheckNoForeignFiles returns an error if a folder is not a journal yet, and has a file that a journal would overwrite or delete.
func CheckNoForeignFiles(dir string) error {
	if wasJournal(dir) {
		return nil
	}
	for _, name := range []string{notesName, spareName, moveName, compactedName, checkpointName, checkpointName + ".next", RefusedDir} {
		path := filepath.Join(dir, name)
		if _, err := os.Lstat(path); err == nil && !wasJournal(path) {
			return fmt.Errorf("journal: %s exists, and a new journal needs that name: give the journal a folder of its own", path)
		}
	}
	return nil
}

func wasJournal(dir string) bool {
	entries, _ := os.ReadDir(dir) // Open reports the error
	return slices.ContainsFunc(entries, func(entry os.DirEntry) bool {
		_, isSegment := parseSegmentName(entry.Name())
		return isSegment || entry.Name() == lockName
	})
}
