package folder

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// A listing may have a file that arrived during it, and lack an earlier one. A second listing has all of those. A missed rotated file makes
// the newer ones of its log wait for the next scan. Any other one is added, if a newer file would overtake it.

// findMissedFiles handles the files that got their names after the listing had begun. It returns the added ones by folder.
func (r *runner) findMissedFiles(v *folderSnapshot) map[string][]os.DirEntry {
	added, isOvertaken := make(map[string][]os.DirEntry), sync.OnceValue(v.overtakes)
	for folder := range v.segments {
		now, err := r.listings.Read(folder)
		if v.relisted[folder] = now; err != nil || now == v.listings[folder] {
			continue
		}
		for _, entry := range now.Entries {
			path := filepath.Join(folder, entry.Name())
			if v.matched[path] != nil || !v.matches(path) || r.selection.excludes(path) {
				continue
			}
			if f := v.statFile(path, entry); f != nil && orderedLogsOf(f) != nil {
				v.recordMissedFile(f)
			} else if f != nil && r.Ordered && isOvertaken()(f) {
				f.matched, v.matched[path], added[folder] = true, f, append(added[folder], entry)
			}
		}
	}
	return added
}

// wasRotatedDuringListing reports whether the second listing has a name like app.log.1. The snapshot may have the next log without it.
func (v *folderSnapshot) wasRotatedDuringListing(log string) bool {
	folder, name := filepath.Dir(log), filepath.Base(log)
	now := v.relisted[folder]
	return now != nil && now != v.listings[folder] && slices.ContainsFunc(now.WithPrefix(name), func(entry os.DirEntry) bool {
		return entry.Type().IsRegular() && slices.Contains(tail.RotationSources(entry.Name()), tail.RotationSource{Name: name, Relation: tail.Suffixed})
	})
}

// overtakes returns a function that reports whether the snapshot has a newer file than a missed one, and not that file under its old name.
func (v *folderSnapshot) overtakes() func(missed *file) bool {
	newest, inodes := int64(0), make(map[uint64]bool, len(v.matched))
	for _, f := range v.matched {
		newest, inodes[f.Inode] = max(newest, f.Modified), true
	}
	return func(missed *file) bool { return missed.Modified <= newest && !inodes[missed.Inode] }
}

func (v *folderSnapshot) recordMissedFile(f *file) {
	for _, log := range orderedLogsOf(f) {
		if oldest, known := v.missed[log]; !known || f.Modified < oldest {
			v.missed[log] = f.Modified
		}
	}
}

func (v *folderSnapshot) followsMissedFile(f *file) bool {
	return len(v.missed) > 0 && slices.ContainsFunc(orderedLogsOf(f), func(log string) bool {
		oldest, known := v.missed[log]
		return known && oldest <= f.Modified
	})
}

// orderedLogsOf returns app.log for app.log.1, and nothing for a name like part-0001.
func orderedLogsOf(f *file) (logs []string) {
	for _, o := range tail.RotationSources(filepath.Base(f.path)) {
		if o.Relation == tail.Suffixed && filepath.Ext(o.Name) != "" {
			logs = append(logs, filepath.Join(filepath.Dir(f.path), o.Name))
		}
	}
	return logs
}

// oldestRotatedFirst sorts the rotated files of each log by their modification times, and leaves the other files in their places.
func oldestRotatedFirst(files []*file) []*file {
	series := make(map[string][]*file)
	logs := make([]string, len(files))
	for i, f := range files {
		if logs[i] = cmp.Or(orderedLogsOf(f)...); logs[i] != "" {
			series[logs[i]] = append(series[logs[i]], f)
		}
	}
	for _, list := range series {
		slices.SortStableFunc(list, func(f, g *file) int { return cmp.Compare(f.Modified, g.Modified) })
	}
	for i, log := range logs {
		if log != "" {
			files[i], series[log] = series[log][0], series[log][1:]
		}
	}
	return files
}
