package folder

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// Files like app-2026-01-31.log are separate files, but one logger has written them one after the other.

// dateOfLog returns the digits of the date that ends in such a name or its folder, or "".
func dateOfLog(path string) string {
	if !tail.HasLogName(path) {
		return ""
	}
	if date := tail.DateOf(path); date != "" && date != tail.DateOf(filepath.Dir(filepath.Dir(path))) {
		return date
	}
	return ""
}

// reportMissingDates checks the names of the entries that the snapshot has added.
func (a *fileMatcher) reportMissingDates() {
	if !slices.ContainsFunc(a.entries, func(e *fileEntry) bool { return e.isNew }) {
		return
	}
	var known []string
	added := slices.Collect(maps.Keys(a.waiting))
	for _, e := range a.entries {
		if e.isNew {
			e.isNew, added = false, append(added, e.Path)
		} else {
			known = append(known, e.Path)
		}
	}
	for _, warning := range tail.MissingDateWarnings(known, added) {
		a.notifyOnce(warning)
	}
}

// withoutDate returns what the paths of one logger have in common.
func withoutDate(path string) string {
	return strings.Join(strings.FieldsFunc(path[:strings.LastIndex(path, ".log")], func(r rune) bool { return !unicode.IsLetter(r) }), "")
}

// limitTimesByDates orders a compressed or rotated log before the waiting ones with later dates, and before the one that is being
// written, because it may have the modification time of its rotation. It needs runner.mu.
func (r *runner) limitTimesByDates() {
	series := make(map[string][]*fileEntry)
	for _, e := range r.entries {
		if e.timeLimit = 0; e.oldestUnreadTime() != never && tail.HasLogName(e.Path) {
			name := withoutDate(e.Path)
			series[name] = append(series[name], e)
		}
	}
	for _, logs := range series {
		slices.SortFunc(logs, func(a, b *fileEntry) int {
			return cmp.Or(cmp.Compare(b.date, a.date), turnKey{b.oldestUnreadTime(), b.Path}.compare(turnKey{a.oldestUnreadTime(), a.Path}))
		})
		limit, newest := int64(never), (*fileEntry)(nil)
		if i := slices.IndexFunc(logs, func(e *fileEntry) bool { return !e.isArchived() }); i >= 0 && logs[i].date == logs[0].date {
			limit, newest = logs[i].oldestUnreadTime(), logs[i]
		}
		for _, e := range logs {
			if (e.Compressed || e.now.Rotated != 0) && e.date != logs[0].date || e.isArchived() && e.hasTimeOfCompression() {
				e.timeLimit = limit - 1
				r.reportArchiveFirst(e, newest)
			}
			limit = min(limit, e.unreadSince())
		}
	}
}

// reportArchiveFirst warns if an archive overtakes an older file, unless their names show that order. plain may be nil.
func (r *runner) reportArchiveFirst(archive, plain *fileEntry) {
	c := &r.order.check
	if plain == nil || archive.date != plain.date || archive.oldestUnreadTime() < plain.oldestUnreadTime() || time.Since(c.guessed) < reportInterval {
		return
	}
	step := numberStep(archive.Path, plain.Path)
	if (step <= 0 || step > counterStepMax) && !hasEarlierTime(archive.Path, plain.Path) && !isRotatedNameOf(archive.Path, plain.Path) {
		c.guessed = time.Now()
		r.Notify(fmt.Sprintf("%s may have the time of its compression, so it is sent before the older %s: if it has later lines, "+
			"records with the same key are out of order", archive.Path, plain.Path))
	}
}

// isArchived reports whether the entry's text is only in compressed or rotated files.
func (e *fileEntry) isArchived() bool { return e.Compressed || e.now.Inode == 0 && e.now.Rotated != 0 }

// hasTimeOfCompression reports whether an archive may not have kept the modification time of its text.
func (p *progress) hasTimeOfCompression() bool { return !p.Modified.Before(p.Part.Born) }

// continuesInNumberedFiles reports whether all files like app-2026-01-31.log.1 match, and were begun after a dated log had ended, as
// with winston. They are not its rotated files then.
func (a *fileMatcher) continuesInNumberedFiles(log *file) bool {
	numbered := a.rotated[log.path]
	return len(numbered) > 0 && log.Size > 0 && dateOfLog(log.path) != "" && !slices.ContainsFunc(numbered, func(f *file) bool {
		return !f.matched || tail.HasCompressedName(f.path) || f.Modified <= log.Modified || sysfile.CreationTime(f.path).Add(settleTime).Before(log.time())
	})
}
