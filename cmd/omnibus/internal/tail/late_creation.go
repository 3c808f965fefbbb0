package tail

import (
	"fmt"
	"slices"
	"time"
)

// A log that is created and deleted between two runs may leave no gap in the names, but it leaves one in time: no remaining file was
// the log while it existed. A logger that creates its log only for the next line leaves the same gap, so this is only a warning.

// absenceMax is the longest time from a rotation to the next log that gets no warning.
const absenceMax = 5 * time.Second

// checkCreationTimes calls reportLateCreation for the files since the last one that is known.
func (f *Follower) checkCreationTimes(next foundFile) {
	f.untilUndisturbed(func() error {
		switch saved := next.part; {
		case saved == nil && f.last != nil && f.last.target == f.linkTarget() && !f.isAtPath(f.last):
			list := f.listRotated()
			f.reportLateCreation(list, indexOfFile(list, *f.last), next)
		case saved != nil && saved.Bytes == 0 && !saved.hasInodeOf(next):
			list := f.listRotated()
			f.reportLateCreation(list, slices.IndexFunc(list, func(at foundFile) bool { return !at.isOlderThan(saved.Since) }), next)
		}
		return nil
	})
}

// ReportLateCreation is checkCreationTimes for a log that is not followed, and was absent at a time.
func ReportLateCreation(config Config, absent time.Time) {
	f := newFollower(config)
	list := f.listRotated()
	older := slices.DeleteFunc(slices.Clone(list), func(at foundFile) bool { return at.info.ModTime().After(absent) })
	if creationTime(f.Path).After(absent) {
		f.reportLateCreation(list, len(older)-1, foundFile{name: f.Path})
	}
}

// reportLateCreation warns if next, or a file between list[from] and it, was created long after the rotation of its predecessor.
func (f *Follower) reportLateCreation(list []foundFile, from int, next foundFile) {
	if to := slices.IndexFunc(list, next.isSameFile); to >= 0 {
		list = list[:to]
	} else if next.name != f.Path {
		return
	}
	list = append(slices.Clip(list), next)
	for i := from; i >= 0 && i+1 < len(list); i++ {
		if absence := f.unobservedAbsence(list[i], list[i+1]); absence > absenceMax {
			f.Notify(fmt.Sprintf("%s was created %v or more after the rotation to %s: if another log existed in between and was deleted, moved "+
				"or replaced, its lines may be missing; if not, logrotate's create or a running --follow avoids this warning",
				list[i+1].name, absence.Truncate(time.Second), list[i].name))
			return
		}
	}
}

// unobservedAbsence returns a lower bound for the time in which the path had neither file, and was not observed.
func (f *Follower) unobservedAbsence(rotated, next foundFile) time.Duration {
	renamed, created := ChangeTime(rotated.info), creationTime(next.name)
	if renamed == 0 || created.IsZero() {
		return 0
	}
	if next.name != f.Path && (hasCompressedSuffix(next.name) || ChangeTime(next.info) < created.Add(reopenDelay).UnixNano()) {
		return 0 // it is a copy, which has the time of its rotation
	}
	if f.Neighbors != nil && f.Neighbors.ObservedSince.Before(created) {
		created = f.Neighbors.ObservedSince
	}
	return created.Sub(time.Unix(0, renamed))
}
