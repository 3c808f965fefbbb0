package follow

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// look is a decision about a log, and the snapshot that it was made for.
type look struct {
	plan
	log       *log
	entries   []entry
	files     []*diskFile
	postponed *file   // see situation
	grown     *stream // if not nil, the look has only its file
}

func (k *look) close() {
	for _, f := range k.files {
		f.close()
	}
}

// look takes a snapshot of a log and decides. It fails if the files change meanwhile, but what it has read of them is kept.
func (f *follower) look(l *log, now time.Time) (*look, error) {
	l.noteLink(f.listing.logs[l.name], now)
	if l.awaitsLink(now) {
		return nil, errChanged
	}
	if k := f.lookAtGrowth(l, now); k != nil {
		return k, nil
	}

	l.mustDecide = true
	k := &look{log: l, entries: slices.Clone(f.listing.logs[l.name])}
	if err := f.examine(k, now); err != nil {
		k.close()
		return nil, err
	}
	k.wait = k.wait || slices.ContainsFunc(k.entries, func(e entry) bool { return k.isBeingRotated(e, now) })
	f.closeSpareFiles(k)
	return k, nil
}

func (f *follower) examine(k *look, now time.Time) error {
	var plain, archives, doubtful []entry
	for _, e := range k.entries {
		switch {
		case k.log.isDoubtful(e):
			doubtful = append(doubtful, e)
		case f.mayPostpone(k.log) && k.log.isUnknownArchive(e):
			archives = append(archives, e)
		default:
			plain = append(plain, e)
		}
	}

	// The live file is first: a copy that is made later has all the text that the snapshot has.
	if err := f.addFiles(k, plain); err != nil {
		return err
	}
	if err := f.addArchives(k, archives); err != nil {
		return err
	}
	if err := f.addMovedFiles(k, now); err != nil {
		return err
	}
	f.decide(k, k.log.streams, now)

	// Files that may be another log's are read only if a stream has lost its name, or has just shown that such names are this log's.
	hasMoved := func(p *placement) bool { return p.hasLostItsName() || (p.before != nil && p.Form != p.before.Form) }
	if len(doubtful) > 0 && slices.ContainsFunc(k.streams, hasMoved) {
		if err := f.addFiles(k, doubtful); err != nil {
			return err
		}
		f.decide(k, k.log.streams, now)
	}

	for _, disk := range k.files {
		if err := disk.check(); err != nil {
			return err
		}
	}
	return nil
}

// isDoubtful reports whether an entry may as well be another log's file.
func (l *log) isDoubtful(e entry) bool {
	return !e.matched && e.form != "" && !l.hasForm(e.form) && !l.holds(e.status.number)
}

// isBeingRotated reports whether an unknown file has just got a temporary name, and a new live one has taken its place.
func (k *look) isBeingRotated(e entry, now time.Time) bool {
	isRecent := func(at int64) bool { return now.Sub(time.Unix(0, at)) < patience }
	holds := func(p *placement) bool { return p.file != nil && p.file.ID.Inode == e.status.number }
	follows := func(p *placement) bool { // by creation, because the logger writes to the renamed file until it reopens its log
		return p.file != nil && p.file.role == live && isRecent(p.file.ID.Born) && nanos(sysfile.CreationTime(e.path)) <= p.file.ID.Born
	}
	return e.form == tempSuffix && isRecent(e.status.changed) && !slices.ContainsFunc(k.streams, holds) && slices.ContainsFunc(k.streams, follows)
}

func (f *follower) decide(k *look, streams []*stream, now time.Time) {
	s := situation{
		log: k.log.name, now: now, since: f.since, first: k.log.first, fromEnd: f.FromEnd, watched: now.Sub(f.scanned) < watchedWithin,
		named: f.selector.isNamed(k.log.name), copied: f.isAfterCopy(), list: f.selector.onlyNamed, postponed: k.postponed,
		starting: f.starting, delimiter: f.Input.Delimiter,
	}

	files := make([]*file, len(k.files))
	for i, disk := range k.files {
		files[i] = &disk.file
		if disk.role == live && disk.path != s.log {
			s.origin = disk.path
		}
	}

	rows := make([]*row, len(streams))
	for i, stream := range streams {
		rows[i] = &stream.row
	}
	k.plan = decide(rows, files, s)
}

// addFiles adds files to the snapshot.
func (f *follower) addFiles(k *look, entries []entry) error {
	for _, e := range entries {
		disk, err := f.openFile(k.log, e)
		k.files = append(k.files, disk)
		if err != nil {
			return err
		}
	}
	return nil
}

// openFile returns a file of a log. One that has not changed since it was last read is not read again.
func (f *follower) openFile(l *log, e entry) (*diskFile, error) {
	seen := l.lastSeen(e.status.inode)
	disk := f.disk.newFile(e, seen.sharedHandle())
	before := cmp.Or(l.examined[e.status.inode], seen)
	switch {
	case disk.handle != nil:
		disk.status = statOpen(disk.handle.File)
	case before.isStillTrue(e.status) && before.Packed: // no archive grows
	default:
		disk.status, _ = statPath(e.path)
		if disk.status.inode != e.status.inode {
			return disk, errChanged
		}
	}

	if before.isStillTrue(disk.status) {
		disk.version = before.version
		disk.broken = before.broken
		disk.sums = before.sums
		return disk, nil
	}

	wasGrowing := before != nil && before.broken != nil && before.status.size != disk.status.size
	if err := disk.probe(l.archivesAt(e.status.number), wasGrowing); err != nil {
		return disk, err
	}
	l.remember(disk)
	return disk, nil
}

// archivesAt returns the archives with an inode's number that the rows describe.
func (l *log) archivesAt(inode uint64) (archives []version) {
	for _, s := range l.streams {
		if s.Seen.Packed && s.Seen.ID.Inode == inode {
			archives = append(archives, s.Seen)
		}
		for _, c := range s.Copies {
			if c.Packed && c.ID.Inode == inode {
				archives = append(archives, c)
			}
		}
	}
	return archives
}

func (f *diskFile) sharedHandle() *handle {
	if f == nil {
		return nil
	}
	return f.handle
}

// addMovedFiles adds the files that have left the log's names, so that they can be finished.
func (f *follower) addMovedFiles(k *look, now time.Time) error {
	selected := len(k.entries) > 0 || f.selector.includes(k.log.name)
	byInode := make(map[uint64]*diskFile, len(k.files))
	for _, disk := range k.files {
		byInode[disk.ID.Inode] = disk
	}

	for _, s := range k.log.streams {
		if disk := byInode[s.Seen.ID.Inode]; s.Gone != 0 || (disk != nil && disk.isInode(&s.row)) {
			continue
		}

		e := entry{path: s.Path, role: moved}
		isOpen := s.file.sharedHandle() != nil
		if isOpen {
			e.status = s.file.status
		} else {
			e.path, e.status = f.search(&s.row)
		}
		if !isOpen && !e.status.regular {
			continue
		}
		if !selected || (f.selector.onlyNamed && !isOpen) {
			e.role = dormant
		}

		disk, err := f.openFile(k.log, e)
		over := s.Role == moved && e.role == moved && k.hasOutlived(s, disk, now)
		if err == nil && (over || !disk.isInode(&s.row)) {
			disk.close()
			continue
		}
		k.files = append(k.files, disk)
		if err != nil {
			return err
		}
		byInode[disk.ID.Inode] = disk
	}
	return nil
}

// hasOutlived reports whether a file that has left the log's names need not be watched any more. While the log in its place is empty, the
// logger may not have reopened that.
func (k *look) hasOutlived(s *stream, disk *diskFile, now time.Time) bool {
	hasRested := now.Sub(time.Unix(0, max(disk.status.modified, disk.status.changed))) > patience
	isSent := disk.Len <= s.Progress.finishedBytes()
	hasEmptyLog := slices.ContainsFunc(k.files, func(other *diskFile) bool { return other.role == live && other.Len == 0 })
	return hasRested && isSent && !(s.Newest && hasEmptyLog)
}

// search looks for a row's inode at its last path, in that path's folder, and in the folder's subfolders.
func (f *follower) search(r *row) (string, status) {
	if s, _ := statPath(r.Path); s.number == r.Seen.ID.Inode {
		return r.Path, s
	}
	dir := filepath.Dir(r.Path)
	if f.searched[dir] == nil {
		f.searched[dir] = make(map[uint64]string)
		indexInodes(f.searched[dir], dir, true)
	}
	path := f.searched[dir][r.Seen.ID.Inode]
	if s, _ := statPath(path); path != "" && s.number == r.Seen.ID.Inode && !f.selector.isOwn(path) {
		return path, s
	}
	return "", status{}
}

func indexInodes(index map[uint64]string, dir string, subfolders bool) {
	entries, _ := os.ReadDir(dir) // a file that cannot be found is reported as such
	for _, e := range entries {
		if path := filepath.Join(dir, e.Name()); e.Type().IsRegular() {
			s, _ := statPath(path)
			index[s.number] = path
		} else if e.IsDir() && subfolders {
			indexInodes(index, path, false)
		}
	}
}

// closeSpareFiles leaves open only the files that may have to be finished after they are deleted, as far as the limit allows.
func (f *follower) closeSpareFiles(k *look) {
	holds := make(map[*file]*placement, len(k.streams))
	for _, p := range k.streams {
		holds[p.file] = p
	}

	for _, disk := range k.files {
		wasOpen := k.log.lastSeen(disk.status.inode).sharedHandle() != nil
		switch p := holds[&disk.file]; {
		case p == nil || disk.role == dormant || (disk.Packed && !p.isUnfinished()):
			disk.close()
		case !wasOpen && !f.hasHandleFor(disk):
			disk.close()
		default:
			disk.open() // it is closed if an earlier look has read it; a failure shows at the next one
		}
	}
}

// hasHandleFor reports whether the open files are within the limit if disk is one of them.
func (f *follower) hasHandleFor(disk *diskFile) bool {
	if disk.handle == nil {
		return f.disk.open < f.handlesMax
	}
	return f.disk.open <= f.handlesMax
}
