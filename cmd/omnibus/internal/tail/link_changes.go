package tail

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// Nothing records where a link has led. So a change that was not observed gets a warning, unless the dates in the names of the two
// targets leave no room for another one.

// reportLinkChange is reportMissingFiles if the last file was not read at the link's present target. It returns the sign of a gap, or "".
func (f *Follower) reportLinkChange(next foundFile, watched bool) (sign string) {
	from, to := f.last.target, cmp.Or(next.target, f.linkTarget())
	series := newDatedSeries(from, to)
	if from != to {
		f.reportDeniedFolder(next, series.findDeniedFolder(f.last.since))
	}
	if watched {
		return ""
	}
	if from == to { // it was rotated before the link changed
		there := newFollower(Config{Path: from, Olddir: f.Olddir})
		there.last = f.last
		there.filesRenamedSince(*f.last) // it finds their folder
		return there.detectGapAfterLast(next)
	}
	if consecutive := series.isConsecutive(); !consecutive && f.reportedTargets != (targetChange{from, to}) {
		f.Notify(fmt.Sprintf("%s has changed from %s to %s since it was last read: if it led to another file in between, its lines may be missing",
			f.Path, from, to))
	} else if consecutive {
		if sign = series.detectMissingDate(); counterSuffix.ReplaceAllString(to, "") != from { // otherwise such files are later targets
			sign = cmp.Or(sign, f.describeRotatedTarget(from), f.describeRotatedTarget(to))
		}
	}
	skipped, _ := series.between(f.last.info.ModTime(), next.info.ModTime(), nil)
	return cmp.Or(sign, f.describeEmptiedFile(skipped, next))
}

// reportCopiedTarget warns if the next file is at another target than the last one, and begins with all its text or its first 4 KiB.
func (f *Follower) reportCopiedTarget(next foundFile) (reported bool) {
	if f.bytesRead() == 0 || f.last.target == cmp.Or(next.target, f.linkTarget()) || !next.hasPrefix(new(f.last.sum.head())) {
		return false
	}
	f.Notify(next.name + " begins like the previous file of this log, but is sent from its beginning: if it is a copy, those lines are sent twice")
	return true
}

// describeRotatedTarget returns a text if a target has rotated files. They are not checked for truncation and expiry across a change.
func (f *Follower) describeRotatedTarget(target string) string {
	if len(newFollower(Config{Path: target, Olddir: f.Olddir}).listRotated()) == 0 {
		return ""
	}
	return "the link has changed, and its target " + target + " was also rotated, which may have truncated or deleted unread text"
}

// reportFormerTargets warns if a new link leads to the saved file. It names the files to which an earlier one may have led, if their paths
// differ from that file's in its name, or in one of its last two folders.
func (f *Follower) reportFormerTargets(at foundFile, saved *SavedFile) {
	linked, target := linkTime(f.Path), f.linkTarget()
	if saved.Linked.IsZero() || !linked.After(saved.Linked) || saved.Untimed || cmp.Or(at.target, target) != target {
		return
	}
	var names []string
	folder, name := filepath.Split(escapeGlob(target))
	for pattern, until := range map[string]time.Time{
		filepath.Join(folder, "*"+filepath.Ext(name)):                       linked,
		filepath.Join(folder, "..", "*", name):                              linked.Add(overlapMax),
		filepath.Join(folder, "..", "..", "*", filepath.Base(folder), name): linked.Add(overlapMax),
	} {
		if !f.isLink() { // the Inventory names them
			break
		}
		paths, _ := filepath.Glob(pattern) // valid because of escapeGlob
		for _, path := range paths {
			info, err := sysfile.Stat(path)
			if err != nil || !info.Mode().IsRegular() || !info.ModTime().After(latest(saved.Since, saved.Linked)) || info.ModTime().After(until) {
				continue
			}
			if at := (foundFile{name: path, info: info}); !f.isSelected(at) && !f.isOwnFile(path) && !at.isPrefixOfAny([]foundFile{{name: f.Path}}) {
				names = append(names, path)
			}
		}
	}
	message := recreatedLinkMessage(f.Path, linked)
	if slices.Sort(names); len(names) > 0 {
		names = slices.Compact(names)
		message += "; these nearby files were written meanwhile: " + strings.Join(names[:min(len(names), doubtfulNamesMax)], " ")
	}
	f.Notify(message)
}

// reportRecreatedLink must be called when a file follows another one, because only the link time of the later one is saved.
func (f *Follower) reportRecreatedLink(last, next *fileIdentity) {
	if last != nil && !last.linked.IsZero() && next.linked.After(last.linked) && last.target == f.linkTarget() {
		f.Notify(recreatedLinkMessage(f.Path, next.linked))
	}
}

// RecreatedLinkMessage returns the warning for a path with a link that was made or renamed after a time, and else "".
func RecreatedLinkMessage(path string, since time.Time) string {
	if linked := linkTime(path); linked.After(since) {
		return recreatedLinkMessage(path, linked)
	}
	return ""
}

func recreatedLinkMessage(path string, linked time.Time) string {
	return fmt.Sprintf("a link on the way to %s was recreated or renamed at %s: if it led to another file before that, its lines may be missing",
		path, linked.Format(time.RFC3339))
}

// reportInterimFiles reports the files that were at the path for a while, before the open one returned to it. It must be called at the
// end of the log.
func (f *Follower) reportInterimFiles() {
	for _, seen := range f.history.takeInterimFiles(f.last) {
		if size := seen.info.Size(); size > 0 && (seen.name == f.resolved || !f.isSelected(foundFile{name: seen.name})) && f.findSelectedName(&seen) == "" {
			f.reportLoss(DataLoss{File: seen.name, Bytes: size, Why: "deleted before it was read"},
				fmt.Sprintf("%s was the log from %s to %s, before the previous file returned: its %d bytes are not sent; send that file in a separate run",
					seen.name, seen.first.Format(time.RFC3339), seen.last.Format(time.RFC3339), size))
		}
	}
}

// takeInterimFiles removes and returns the observations of other files between two of the open one.
func (s *pathHistory) takeInterimFiles(open *fileIdentity) (interim []pathObservation) {
	s.mu.Lock()
	defer s.mu.Unlock()
	isOpen := func(seen pathObservation) bool {
		return os.SameFile(seen.info, open.info) && seen.born.Equal(open.born)
	}
	last := len(s.list) - 1
	if last < 2 || open.born.IsZero() || !isOpen(s.list[0]) || !isOpen(s.list[last]) {
		return nil
	}
	if interim = slices.DeleteFunc(slices.Clone(s.list), isOpen); len(interim) > 0 {
		s.list = slices.Clone(s.list[last:])
		s.list[0].read = true
	}
	return interim
}
