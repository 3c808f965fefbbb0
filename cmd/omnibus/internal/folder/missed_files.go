package folder

import (
	"cmp"
	"path/filepath"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// The rotated files of a log that was never seen get entries of their own, the oldest first. A rotation during the scan may hide one
// of them. The newer ones then wait for the next scan.

// findMissedFiles records the files that got their names after the folder was listed.
func (r *runner) findMissedFiles(v *folderSnapshot, folder string) {
	now, err := r.listings.Read(folder)
	if v.relisted[folder] = now; err != nil || now == v.listings[folder] {
		return
	}
	for _, entry := range now.Entries {
		path := filepath.Join(folder, entry.Name())
		if v.matched[path] != nil || seriesOf(path) == "" || !v.matches(path) || r.selection.excludes(path) {
			continue
		}
		if f := v.statFile(path, entry); f != nil {
			v.recordMissedFile(f)
		}
	}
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
