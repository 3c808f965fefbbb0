package follow

import (
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// look is a decision about a log, and the snapshot that it was made for.
type look struct {
	plan
	log     *log
	entries []entry
	files   []*diskFile
}

func (k *look) close() {
	for _, f := range k.files {
		f.close()
	}
}

// look takes a snapshot of a log and decides. It fails if the files change meanwhile.
func (f *follower) look(l *log, now time.Time) (k *look, err error) {
	k = &look{log: l, entries: slices.Clone(f.listing.logs[l.name])}
	doubtful := func(e entry) bool {
		return !e.matched && e.form != "" && !l.hasForm(e.form) && !l.holds(e.status.number)
	}
	// The live file is first: a copy that is made later has all the text that the snapshot has.
	err = f.addFiles(k, slices.DeleteFunc(slices.Clone(k.entries), doubtful))
	if err == nil {
		err = f.addMovedFiles(k, now)
	}
	if err == nil {
		f.decide(k, now)
		// Files that may be another log's are read only if a stream has lost its name.
		if slices.ContainsFunc(k.streams, (*placement).hasLostItsName) && slices.ContainsFunc(k.entries, doubtful) {
			err = f.addFiles(k, slices.DeleteFunc(slices.Clone(k.entries), func(e entry) bool { return !doubtful(e) }))
			f.decide(k, now)
		}
	}
	for i := 0; err == nil && i < len(k.files); i++ {
		err = k.files[i].check()
	}
	if err != nil {
		k.close()
		return nil, err
	}
	k.wait = k.wait || slices.ContainsFunc(k.entries, func(e entry) bool { return k.isBeingRotated(e, now) })
	f.closeSpareFiles(k)
	return k, nil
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

func (f *follower) decide(k *look, now time.Time) {
	s := situation{
		log: k.log.name, now: now, since: f.since, first: k.log.first, fromEnd: f.FromEnd, watched: now.Sub(f.scanned) < watchedWithin,
		continues: f.trustsText(), copied: f.copied && f.starting, list: f.selector.onlyNamed,
	}
	files, rows := make([]*file, len(k.files)), make([]*row, len(k.log.streams))
	for i, disk := range k.files {
		if files[i] = &disk.file; disk.role == live && disk.path != s.log {
			s.origin = disk.path
		}
	}
	for i, stream := range k.log.streams {
		rows[i] = &stream.row
	}
	k.plan = decide(rows, files, s)
}

// addFiles adds files to the snapshot.
func (f *follower) addFiles(k *look, entries []entry) error {
	for _, e := range entries {
		disk, err := f.openFile(k.log, e)
		if k.files = append(k.files, disk); err != nil {
			return err
		}
	}
	return nil
}

// openFile returns a file of a log. One that has not changed since the last snapshot is not read again.
func (f *follower) openFile(l *log, e entry) (*diskFile, error) {
	before := l.lastSeen(e.status.inode)
	disk := f.disk.newFile(e, before.sharedHandle())
	if disk.handle != nil {
		disk.status = statOpen(disk.handle.File)
	} else if now, _ := statPath(e.path); now.inode == e.status.inode {
		disk.status = now
	} else {
		return disk, errChanged
	}
	unchanged := before != nil && before.status == disk.status
	if unchanged && before.err == nil && !before.isPreallocated() && (before.broken == nil || before.Packed && before.broken != errArchiveGrowing) {
		disk.version, disk.broken, disk.sums = before.version, before.broken, before.sums
		return disk, nil
	}
	var archives []version
	for _, s := range l.streams {
		archives = append(append(archives, s.Seen), s.Copies...)
	}
	return disk, disk.probe(archives, before != nil && before.broken != nil && before.status.size != disk.status.size)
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
	for _, s := range k.log.streams {
		if s.Gone != 0 || slices.ContainsFunc(k.files, func(disk *diskFile) bool { return disk.isInode(&s.row) }) {
			continue
		}
		e := entry{path: s.Path, role: moved}
		if s.file != nil && s.file.handle != nil {
			e.status = s.file.status
		} else if e.path, e.status = f.search(&s.row); !e.status.regular {
			continue
		}
		if !selected || f.selector.onlyNamed && s.file.sharedHandle() == nil {
			e.role = dormant
		}
		disk, err := f.openFile(k.log, e)
		rested := now.Sub(time.Unix(0, max(disk.status.modified, disk.status.changed))) > patience
		over := s.Role == moved && e.role == moved && rested && disk.Len <= s.Progress.finishedBytes() && !disk.hasWriter()
		if err == nil && (over || !disk.isInode(&s.row)) {
			disk.close()
			continue
		}
		if k.files = append(k.files, disk); err != nil {
			return err
		}
	}
	return nil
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
	for _, disk := range k.files {
		i := slices.IndexFunc(k.streams, func(p *placement) bool { return p.file == &disk.file })
		switch {
		case i < 0 || disk.role == dormant || disk.Packed && !k.streams[i].isUnfinished():
			disk.close()
		case f.disk.open > f.handlesMax && k.log.lastSeen(disk.status.inode).sharedHandle() == nil:
			disk.close()
		default:
			disk.open() // it is closed if an earlier look has read it; a failure shows at the next one
		}
	}
}
