package folder

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A file may grow and then be moved anywhere below the root of its pattern, as from shop1/orders.csv to sent/. This file searches
// there once for all files that a snapshot lacks.

const (
	// The search ends unmatchedDepthMax levels below the folders of a snapshot, or after unmatchedNamesMax names there.
	unmatchedDepthMax = 4
	unmatchedNamesMax = 200_000
	// namesakesMax limits the files that are compared with one that is gone only because of their names.
	namesakesMax = 16
)

// unmatchedFiles are the files that do not match, and were written after one that is gone.
type unmatchedFiles struct {
	search  sync.Once
	byInode map[uint64][]string
	byName  map[string][]string // by each of nameKeys
}

// nameKeys returns what a path has in common with its compressed and numbered forms: with the name of its folder, and without.
func nameKeys(path string) [2]string {
	stem, _, _ := strings.Cut(filepath.Base(path), ".")
	return [2]string{filepath.Join(filepath.Base(filepath.Dir(path)), stem), stem}
}

// findContinuation is tail.FindContinuation for the session's file, which is gone.
func (s *readSession) findContinuation() tail.Continuation {
	if found := tail.FindContinuation(s.config, s.savedFile(), s.at.Modified); found.Name != "" {
		return found
	}
	s.mu.Lock()
	v := s.view
	s.mu.Unlock()
	files := &v.unmatched
	files.search.Do(func() { s.searchUnmatchedFiles(v) })
	keys := nameKeys(s.at.Path)
	paths := slices.Clone(files.byInode[s.at.Part.Inode])
	for _, namesakes := range [][]string{files.byName[keys[0]], files.byName[keys[1]]} {
		paths = append(paths, namesakes[:min(len(namesakes), namesakesMax)]...)
	}
	return tail.FindContinuationAmong(paths, s.config, s.savedFile(), s.at.Modified)
}

// searchUnmatchedFiles sets v.unmatched.
func (r *runner) searchUnmatchedFiles(v *folderSnapshot) {
	since, formerFolders := r.describeGoneFiles()
	v.unmatched.byInode, v.unmatched.byName = make(map[uint64][]string), make(map[string][]string)
	level, names := slices.Sorted(maps.Keys(v.listings)), 0
	for depth := 0; depth <= unmatchedDepthMax; depth++ {
		var next []string
		for _, folder := range level {
			info, err := sysfile.Stat(folder)
			if err != nil || names > unmatchedNamesMax {
				continue
			}
			entries, _ := os.ReadDir(folder) // not r.listings, which would keep them
			if depth > 0 {
				names += len(entries)
			}
			mayHaveFiles := !info.ModTime().Before(since) || formerFolders[tail.Inode(info)]
			for _, entry := range entries {
				path := filepath.Join(folder, entry.Name())
				if _, searched := v.listings[path]; entry.IsDir() && !searched {
					next = append(next, path)
				} else if mayHaveFiles && entry.Type().IsRegular() && v.matched[path] == nil && !v.isRotatedBesideLog(path) {
					v.unmatched.addIfNewer(path, since)
				}
			}
		}
		level = next
	}
}

// isRotatedBesideLog reports whether a file is named after a log that would match, so that it is sent or reported with that.
func (v *folderSnapshot) isRotatedBesideLog(path string) bool {
	return slices.ContainsFunc(tail.RotationSources(filepath.Base(path)), func(o tail.RotationSource) bool {
		return v.matches(filepath.Join(filepath.Dir(path), o.Name)) && tail.IsCopyName(path, o.Name, false)
	})
}

func (u *unmatchedFiles) addIfNewer(path string, since time.Time) {
	info, err := sysfile.Lstat(path)
	if err != nil || !info.ModTime().After(since) {
		return
	}
	u.byInode[tail.Inode(info)] = append(u.byInode[tail.Inode(info)], path)
	for _, key := range nameKeys(path) {
		u.byName[key] = append(u.byName[key], path)
	}
}

// describeGoneFiles returns the oldest modification time of the files that are gone and not reported yet, and the inode numbers of
// their folders, which may have been moved as a whole.
func (r *runner) describeGoneFiles() (oldest time.Time, folders map[uint64]bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	folders = make(map[uint64]bool)
	for _, e := range r.entries {
		if e.isFreeSlot() || e.isAtPath() || e.Closed {
			continue
		}
		if len(folders) == 0 || e.Modified.Before(oldest) {
			oldest = e.Modified
		}
		folders[r.folders[filepath.Dir(e.Path)].Inode] = true
	}
	return oldest, folders
}
