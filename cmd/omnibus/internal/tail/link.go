package tail

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// Loggers that write dated files keep a link to the newest one: app.log → app-2026-12-22.log. This file finds the link's
// target, and the targets that the link had while no process followed it.

// linkTarget returns the file to which the path is a link, or the path itself if it is not a link. For a hard link, as made
// by rotatelogs -L, it returns the file's dated name.
func (f *Follower) linkTarget() string {
	f.resolve()
	info, err := sysfile.Lstat(f.Path)
	if err != nil || !info.Mode().IsRegular() {
		return f.resolved
	}
	for _, at := range f.beside(func(name string) bool {
		return digits.MatchString(name) && name != filepath.Base(f.Path) && !f.isRotated(name)
	}) {
		if os.SameFile(at.info, info) {
			return at.name
		}
	}
	return f.resolved
}

func (f *Follower) isLink() bool {
	info, err := sysfile.Lstat(f.Path)
	return err == nil && info.Mode()&os.ModeSymlink != 0
}

// folder returns the folder of the path, with symbolic links resolved.
func (f *Follower) folder() string {
	return targetOf(filepath.Dir(f.Path))
}

// relative converts a target to the form of Part.Led. That is relative to the folder, so that it stays valid if the folder
// is moved. The path itself becomes "".
func (f *Follower) relative(target string) string {
	name, err := filepath.Rel(f.folder(), target)
	switch {
	case err != nil:
		return target
	case name == filepath.Base(f.Path):
		return ""
	}
	return name
}

// absolute is the inverse of relative.
func (f *Follower) absolute(name string) string {
	if name == "" || filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(f.folder(), name)
}

// findPart finds the file that an earlier process read, whatever its name is now.
func (f *Follower) findPart(part *Part) (found, error) {
	at, err := f.findTarget(f.absolute(part.Led), part, nil)
	if err == nil && part.Led == "" && at.name != f.Path && f.isLink() && !f.isRotated(filepath.Base(at.name)) {
		at.target = uncompressed(at.name) // the bookmark is from an older version, without Led
	}
	return at, err
}

// findTarget finds a file that was read through the link when its target was this one. It looks at that target first, and
// then calls find.
func (f *Follower) findTarget(target string, part *Part, cut os.FileInfo) (found, error) {
	if target != "" && target != f.linkTarget() {
		there := newFollower(Config{Path: target, Olddir: f.Olddir})
		at, err := there.findUnmoved(&part.Sum)
		if err != nil {
			at, err = there.find(part, cut)
		}
		if err == nil || err == ErrRotating {
			at.target = target
			return at, err
		}
	}
	return f.find(part, cut)
}

// findUnmoved finds the file at the path, which may have been compressed. It fails if an older file has the same name with
// a number after it. Files are renamed there, so find must look at all of them.
func (f *Follower) findUnmoved(sum *Sum) (at found, err error) {
	list := f.rotated()
	at.name = f.Path
	if at.info, err = sysfile.Stat(at.name); err != nil {
		for ending := range unpackers {
			if info, packed := sysfile.Stat(f.Path + ending); packed == nil && !sealed(ending) {
				at, err = found{name: f.Path + ending, info: info}, nil
			}
		}
	}
	older := func(other found) bool { return other.info.ModTime().Before(at.info.ModTime()) }
	if err != nil || slices.ContainsFunc(list, older) || !at.begins(sum) {
		return found{}, errNone
	}
	return at, nil
}

// directMax is the longest interval between two checks of a link after which its new target still counts as the direct
// successor.
const directMax = time.Second

// watched records what the path named since the last file was opened.
type watched struct {
	same  time.Time // when the path last named that file
	other time.Time // when the path first named another file
}

func (w *watched) note(same bool) {
	switch now := time.Now(); {
	case same:
		*w = watched{same: now}
	case w.other.IsZero():
		w.other = now
	}
}

// sawChange reports whether the checks were frequent enough to know that the path named no third file in between.
func (w *watched) sawChange() bool { return !w.same.IsZero() && w.other.Sub(w.same) <= directMax }

// missed returns the targets that the link had between the last file and newest, which is the present target. If names and
// times leave doubt, it reports the files to the user instead. The files in following are read after the returned ones in
// any case.
func (f *Follower) missed(last identity, newest os.FileInfo, following []found) []found {
	target := f.linkTarget()
	if last.target == "" || last.target == target {
		return nil
	}
	there := newFollower(Config{Path: last.target, Olddir: f.Olddir})
	next, known := there.renamedSince(last)
	if there.unsure != nil {
		f.unsure = there.unsure
		return nil
	}
	known = append(known, following...)
	s := newSeries(last.target, target)
	if begun := born(f.Path); !begun.IsZero() && begun.Before(last.born) {
		f.tellBack(last.target, target)
		return next
	}
	between, sure := s.between(last.info.ModTime(), newest.ModTime(), known)
	if sure {
		return append(next, between...)
	}
	if !f.watched.sawChange() {
		f.tellDoubt(last.target, target, between)
	}
	return next
}

// renamedSince handles loggers that also rename a dated file when it is full. If the last file was renamed, next has the
// files that followed it, up to the one at the path. all also includes the files before it.
func (f *Follower) renamedSince(last identity) (next, all []found) {
	info, err := sysfile.Stat(f.Path)
	all = f.rotated()
	i := index(all, last)
	if i < 0 || err == nil && os.SameFile(info, last.info) {
		return nil, slices.DeleteFunc(all, func(at found) bool { return !older(at, found{name: f.Path, info: last.info}) })
	}
	if err == nil {
		all = append(all, found{name: f.Path, info: info})
	}
	for j := range all {
		all[j].target = f.Path
	}
	return slices.Clone(all[i+1:]), all
}

// tellBack reports that the link now leads to an older file than before.
func (f *Follower) tellBack(from, to string) {
	if f.told == from+to {
		return
	}
	f.told = from + to
	f.Tell(fmt.Sprintf("%s leads to %s now, which is older than %s, to which it led before: all of it is sent, also what was sent before", f.Path, to, from))
}

// targetOf returns the path with symbolic links resolved.
func targetOf(path string) string {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		return target
	}
	return path
}

// doubtfulShown is the maximum number of file names in a message about files that may have been left out.
const doubtfulShown = 50

func (f *Follower) tellDoubt(from, to string, files []found) {
	if len(files) == 0 || f.told == from+to {
		return
	}
	f.told = from + to
	var names []string
	for _, at := range files {
		names = append(names, at.name)
	}
	more := ""
	if len(names) > doubtfulShown {
		names, more = names[:doubtfulShown], fmt.Sprintf(" and %d more", len(names)-doubtfulShown)
	}
	f.Tell(fmt.Sprintf("%s leads to %s now, and led to %s before: whether it led to others in between cannot be told by their names and times. "+
		"None of these is sent: if they belong there, send them in a run of their own, without --follow and --resume: %s%s",
		f.Path, to, from, strings.Join(names, " "), more))
}
