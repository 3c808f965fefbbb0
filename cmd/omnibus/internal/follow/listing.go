package follow

// From the user's arguments to the files of each log.

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	// timeGranularity is the coarsest step of a folder's modification time. A change within it may not show.
	timeGranularity = 2 * time.Second
	// relistInterval is for file systems whose folders have no such time.
	relistInterval = time.Minute
)

// entry is a file that has a log's name, or a rotated form of it.
type entry struct {
	path        string
	role        role
	matched     bool
	stamp, form string // see file
	turn        turn
	status      status
}

// file returns what is known without reading the file.
func (e entry) file() file {
	return file{
		version: version{ID: fileID{Inode: e.status.number}, Size: e.status.size, Modified: e.status.modified},
		path:    e.path, role: e.role, matched: e.matched, stamp: e.stamp, form: e.form, turn: e.turn,
	}
}

// folder is a folder as it was listed.
type folder struct {
	status  status
	entries []fs.DirEntry
	err     error
	changed time.Time // when status was first seen
	settled bool      // it was listed long enough after that
}

// listing has the files of all logs.
type listing struct {
	selector *selector
	known    map[string]*log
	at       time.Time
	earlier  map[string]*folder

	folders map[string]*folder
	links   map[string]inode  // where the matching links lead
	matched map[string]bool   // paths that the arguments select
	home    map[string]string // the log of each path whose rotated forms count
	above   map[string]string // the parent of each subfolder that may have rotated files
	turns   map[string]turn   // by their targets

	logs   map[string][]entry
	failed map[string]error // folders and files that are needed, and cannot be read
}

// isCurrent reports whether no file can have got or lost a name since the listing.
func (l *listing) isCurrent(now time.Time) bool {
	if l == nil || now.Sub(l.at) > relistInterval {
		return false
	}
	for path, f := range l.folders {
		if s, _ := statPath(path); s != f.status || !f.settled {
			return false
		}
	}
	for path, target := range l.links {
		if s, _ := statPath(path); s.inode != target {
			return false
		}
	}
	return true
}

// renew lets an old listing stay if the folders still have its names and inodes. That costs a fraction of a new one.
func (l *listing) renew(now time.Time) {
	if l == nil || l.at.IsZero() || now.Sub(l.at) <= relistInterval {
		return
	}
	for path, f := range l.folders {
		entries, _ := os.ReadDir(path) // an error shows as missing names
		if !slices.EqualFunc(entries, f.entries, func(a, b fs.DirEntry) bool { return a.Name() == b.Name() && a.Type() == b.Type() }) {
			return
		}
	}
	for _, entries := range l.logs {
		for _, e := range entries {
			s, _ := statPath(e.path)
			if s.inode != e.status.inode || (e.role == rotated && s != e.status) { // see isResting
				return
			}
		}
	}
	if len(l.failed) == 0 {
		l.at = now
	}
}

// list finds the files. It reads only the folders that may have changed since an earlier listing, which may be nil.
func list(s *selector, known map[string]*log, earlier *listing, now time.Time) *listing {
	l := &listing{
		selector: s, known: known, at: now, folders: make(map[string]*folder), links: make(map[string]inode), matched: make(map[string]bool),
		home: make(map[string]string), above: make(map[string]string), logs: make(map[string][]entry), failed: make(map[string]error),
		turns: make(map[string]turn),
	}
	if earlier != nil && now.Sub(earlier.at) <= relistInterval {
		l.earlier = earlier.folders
		l.at = earlier.at
	}
	for _, p := range s.patterns {
		l.match(p.root, p.segments, now)
	}
	for path := range s.named {
		if info, err := os.Lstat(path); err == nil && !s.excludes(path) {
			l.selectFile(path, info.Mode().Type())
		}
		l.read(filepath.Dir(path), now)
	}
	targets := l.findHomes(now)
	for path := range l.matched {
		if _, isLink := l.links[path]; !isLink {
			l.add(filepath.Dir(path), filepath.Base(path))
		}
	}
	for link, target := range targets {
		l.addEntry(link, entry{path: target, role: live, matched: true, stamp: stampOf(filepath.Base(target), filepath.Base(link))})
	}
	for dir, f := range l.folders {
		for _, e := range f.entries {
			if !s.onlyNamed && e.Type().IsRegular() && !l.matched[filepath.Join(dir, e.Name())] {
				l.add(dir, e.Name())
			}
		}
	}
	l.dropFurtherNames()
	l.earlier = nil
	return l
}

// read returns a folder.
func (l *listing) read(path string, now time.Time) *folder {
	if f := l.folders[path]; f != nil {
		return f
	}
	f := &folder{changed: now}
	f.status, f.err = statPath(path)
	if before := l.earlier[path]; before != nil && before.status == f.status {
		f.changed = before.changed
		if before.settled {
			l.folders[path] = before
			return before
		}
	}
	if f.err == nil && f.status.dir {
		f.entries, f.err = os.ReadDir(path)
	}
	if errors.Is(f.err, fs.ErrNotExist) {
		f.err = nil
	}
	f.settled = now.Sub(f.changed) >= timeGranularity && (f.err == nil || errors.Is(f.err, fs.ErrPermission))
	l.folders[path] = f
	return f
}

// need is read for a folder whose failure is reported.
func (l *listing) need(path string, now time.Time) []fs.DirEntry {
	f := l.read(path, now)
	if f.err != nil {
		l.failed[path] = f.err
	}
	return f.entries
}

// match selects the paths in a folder that match segments.
func (l *listing) match(dir string, segments []string, now time.Time) {
	entries := l.need(dir, now)
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == journalLockName }) {
		return
	}
	deep := segments[0] == anyFolders
	if deep {
		l.match(dir, segments[1:], now)
	}
	for _, e := range entries {
		isLink := e.Type()&fs.ModeSymlink != 0
		switch {
		case deep && (!e.IsDir() || !matchName("*", e.Name())), !deep && !matchName(segments[0], e.Name()):
		case l.selector.excludes(filepath.Join(dir, e.Name())):
		case deep:
			l.match(filepath.Join(dir, e.Name()), segments, now)
		case len(segments) == 1:
			l.selectFile(filepath.Join(dir, e.Name()), e.Type())
		case e.IsDir() || (isLink && l.leadsToFolder(filepath.Join(dir, e.Name()), now)):
			l.match(filepath.Join(dir, e.Name()), segments[1:], now)
		}
	}
}

func (l *listing) selectFile(path string, mode fs.FileMode) {
	if mode&fs.ModeSymlink != 0 {
		s, _ := statPath(path)
		l.links[path] = s.inode
		if !s.regular {
			return
		}
	} else if !mode.IsRegular() {
		return
	}
	l.matched[path] = true
}

// findHomes finds the paths whose rotated forms count, and lists the folders that may have these. It returns the targets of the links that
// are logs.
func (l *listing) findHomes(now time.Time) (targets map[string]string) {
	for path := range l.matched {
		l.home[path] = path
		if log := strings.TrimSuffix(path, tempSuffix); log != path && !l.selector.onlyNamed && l.selector.includes(log) {
			l.home[log] = log
		}
	}
	for name, known := range l.known {
		isSelected := l.matched[name] || l.selector.onlyNamed || l.selector.includes(name)
		if len(known.streams) == 0 || !isSelected {
			continue
		}
		l.home[name] = name
		for _, s := range known.streams {
			if s.Origin != "" && (s.Gone == 0 || len(s.Copies) > 0) {
				l.addLinkHomes(name, s.Origin)
			}
		}
	}
	targets = l.resolveLinks()
	if l.selector.onlyNamed {
		return targets
	}
	for link := range l.links {
		if target := cmp.Or(targets[link], l.announcedTarget(link)); target != "" {
			l.addTurns(link, target, now)
		}
	}

	olddir := l.selector.olddir
	dirs := make(map[string]bool)
	for _, path := range slices.Sorted(maps.Keys(l.home)) {
		dirs[filepath.Dir(path)] = true
		if olddir != "" && filepath.Dir(path) != olddir {
			l.home[filepath.Join(olddir, filepath.Base(path))] = l.home[path]
		}
	}
	for dir := range dirs {
		for _, e := range l.need(dir, now) {
			if sub := filepath.Join(dir, e.Name()); e.IsDir() && olddir == "" && matchName("*", e.Name()) && !l.selector.excludes(sub) {
				l.above[sub] = dir
				l.read(sub, now)
			}
		}
	}
	if olddir != "" {
		l.need(olddir, now)
	}
	return targets
}

// add adds a file to its log, if it has one.
func (l *listing) add(dir, name string) {
	log, e := l.owner(dir, name)
	if log == "" {
		return
	}
	if !e.matched && l.selector.excludes(e.path) {
		return
	}
	if t, isTarget := l.turns[filepath.Join(dir, uncompressedName(name))]; isTarget && t.link == log {
		e.turn = t
		e.form = ""
	}
	if e.path == log {
		e.role = live
	} else if strings.HasSuffix(name, tempSuffix) {
		e.form = tempSuffix
	}
	l.addEntry(log, e)
}

func (l *listing) addEntry(log string, e entry) {
	var err error
	e.status, err = statEntry(e.path)
	vanished := errors.Is(err, fs.ErrNotExist)
	if vanished { // its text may have a name that this listing lacks, so the entry stays and fails the look
		l.at = time.Time{}
	} else if err != nil {
		l.failed[e.path] = err
	}

	isInput := e.status.regular && e.status.inode != l.selector.output
	if vanished || isInput {
		l.logs[log] = append(l.logs[log], e)
	}
}

// owner returns the log that a path belongs to, or "". A matching file is a rotated one only if its log exists or is known.
func (l *listing) owner(dir, name string) (string, entry) {
	e := entry{path: filepath.Join(dir, name)}
	e.matched = l.matched[e.path]
	all := bases(name)
	for _, from := range []string{dir, l.above[dir]} {
		for _, b := range all {
			if from == "" || l.home[filepath.Join(from, b.name)] == "" {
				continue
			}
			log, original := l.owner(from, b.name)
			e.stamp = original.stamp + b.stamp
			e.form = cmp.Or(formOf(dir, from, b.stamp), original.form)
			if filepath.Base(l.home[e.path]) != name || !isInstance(b.stamp) || archiveEnding(name) != "" || l.known[log].hasForm(e.form) {
				return log, e
			}
		}
	}

	e.stamp = ""
	e.form = ""
	if log := l.home[e.path]; log != "" {
		if filepath.Dir(log) != dir && dir != l.selector.olddir {
			e.stamp = stampOf(name, filepath.Base(log))
		}
		return log, e
	}
	for _, b := range append([]base{{name: name}}, all...) { // the log may have come and gone between two scans
		if log := l.selector.logNamed(dir, b.name); log != "" {
			e.stamp = b.stamp
			e.form = formOf(dir, dir, b.stamp)
			return log, e
		}
	}
	return "", e
}

// formOf returns the doubt about a file in dir that may be a rotated one of a log in logDir, or "".
func formOf(dir, logDir, stamp string) (form string) {
	if dir != logDir {
		form = filepath.Base(dir) + "/"
	}
	if isInstance(stamp) {
		form += stamp[:1] + "N"
	}
	return form
}

// dropFurtherNames keeps one name of each file, and sorts the entries. It prefers a log that knows the file.
func (l *listing) dropFurtherNames() {
	type name struct {
		log string
		entry
	}
	first := make(map[inode]name)
	for log, entries := range l.logs {
		for _, e := range entries {
			other, taken := first[e.status.inode]
			if !taken || cmp.Or(trueLast(l.known[other.log].holds(e.status.number), l.known[log].holds(e.status.number)),
				trueLast(other.role == live, e.role == live), cmp.Compare(log, other.log), cmp.Compare(e.path, other.path)) < 0 {
				first[e.status.inode] = name{log, e}
			}
		}
	}
	for log, entries := range l.logs {
		entries = slices.DeleteFunc(entries, func(e entry) bool { return e.status.number != 0 && first[e.status.inode] != name{log, e} })
		slices.SortFunc(entries, func(a, b entry) int {
			return cmp.Or(trueLast(b.role == live, a.role == live), cmp.Compare(a.path, b.path))
		})
		l.logs[log] = entries
		if len(entries) == 0 {
			delete(l.logs, log)
		}
	}
}

// isBlind reports whether a failure may hide files of a log.
func (l *listing) isBlind(log string) bool {
	for path := range l.failed {
		if rest, err := filepath.Rel(path, log); err == nil && filepath.IsLocal(rest) && len(l.logs[log]) == 0 {
			return true
		}
	}
	return false
}
