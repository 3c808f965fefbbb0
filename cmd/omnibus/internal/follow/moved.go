package follow

// Rows that change their log, because their files were renamed or moved to other names that are selected.

import (
	"path/filepath"
	"slices"
)

// regroup moves each stream whose file has become another log's. It reports whether the listing must be made again.
func (f *follower) regroup() (relist bool, err error) {
	orphans := f.orphans()
	if len(orphans) == 0 {
		return false, nil
	}
	byInode, byFamily, byHead := make(map[uint64][]*stream), make(map[string][]*stream), make(map[sum][]*stream)
	for _, s := range orphans {
		byInode[s.Seen.ID.Inode] = append(byInode[s.Seen.ID.Inode], s)
		if s.Progress.finishedBytes() > 0 || s.Seen.Len > 0 && s.Gone == 0 {
			byFamily[family(s.Path)], byHead[s.Seen.Head] = append(byFamily[family(s.Path)], s), append(byHead[s.Seen.Head], s)
		}
	}
	taken, isNew := make(map[*stream]bool), make(map[string]bool)
	for name := range f.listing.logs {
		isNew[name] = len(f.logNamed(name).streams) == 0
	}
	// follow moves the first of the candidates that an entry has.
	follow := func(l *log, e entry, candidates func(*file) []*stream, has func(*file, *stream) bool) error {
		disk, err := f.openFile(l, e)
		defer disk.close()
		if err != nil {
			return err
		}
		for _, s := range candidates(&disk.file) {
			if !taken[s] && s.log != l && has(&disk.file, s) {
				taken[s], relist = true, f.move(s, l, e) || relist
				break
			}
		}
		if disk.err == errChanged { // the look at its log reports any other error
			return errChanged
		}
		return nil
	}
	for name, entries := range f.listing.logs {
		for _, e := range entries {
			if same := byInode[e.status.number]; len(same) > 0 && err == nil && !f.logs[name].holds(e.status.number) {
				err = follow(f.logNamed(name), e, func(*file) []*stream { return same }, func(file *file, s *stream) bool {
					return file.isInode(&s.row) && (file.broken != nil || file.has(s.Seen))
				})
			}
		}
	}
	for name, entries := range f.listing.logs {
		l := f.logNamed(name)
		for _, e := range entries {
			if err == nil && (isNew[name] || f.selector.onlyNamed) && !l.holds(e.status.number) && (f.trustsText() || byFamily[family(e.path)] != nil) {
				err = follow(l, e, func(file *file) []*stream { return slices.Concat(byFamily[family(e.path)], byHead[file.Head]) }, f.isCopiedFrom)
			}
		}
	}
	return relist, err
}

// orphans returns the streams whose inodes are not among their logs' files. It first merges each log that has turned out to be a rotated
// file of another.
func (f *follower) orphans() (orphans []*stream) {
	for name, l := range f.logs {
		if root, e := f.listing.owner(filepath.Dir(name), filepath.Base(name)); root != "" && root != name && f.listing.home[name] != "" {
			for _, s := range slices.Clone(l.streams) {
				s.Role, s.Stamp, s.Newest = rotated, e.stamp, false
				f.moveTo(s, f.logNamed(root))
			}
		}
	}
	for name, l := range f.logs {
		listed := make(map[uint64]bool)
		for _, e := range f.listing.logs[name] {
			listed[e.status.number] = true
		}
		for _, s := range l.streams {
			if !listed[s.Seen.ID.Inode] {
				orphans = append(orphans, s)
			}
		}
	}
	slices.SortFunc(orphans, func(a, b *stream) int { return int(b.Seen.Len - a.Seen.Len) })
	return orphans
}

// isCopiedFrom reports whether a file of another log continues a stream, as after a restore to another folder.
func (f *follower) isCopiedFrom(file *file, s *stream) bool {
	if file.broken != nil || !file.has(s.Seen) {
		return false
	}
	sameTime, sameName := file.hasTimeOf(&s.row), family(file.path) == family(s.Path)
	if now, _ := statPath(s.Path); !sameName && now.number == s.Seen.ID.Inode {
		return false
	}
	if sameName && file.role == rotated && !f.selector.includes(s.Log) { // the log's path is spelled in another way now
		return file.begins(s.Progress.Sent)
	}
	sameName = sameName && (sameTime || uncompressedName(filepath.Base(file.path)) == uncompressedName(filepath.Base(s.Path)))
	return (sameName && sameTime || f.trustsText() && (sameName || sameTime || s.Seen.Len >= window)) && file.begins(s.Progress.Sent)
}

// move gives a stream to the log of an entry that has it. If the entry is like app-1.log and the stream is app.log's, that proves such
// files to be rotated ones instead, and move returns true.
func (f *follower) move(s *stream, to *log, e entry) (proved bool) {
	dir := filepath.Dir(e.path)
	if stamp := stampOf(filepath.Base(e.path), filepath.Base(s.Log)); isInstance(stamp) && dir == filepath.Dir(s.Log) && f.selector.includes(s.Log) {
		if form := formOf(dir, dir, stamp); s.Form != form {
			s.Form = form
			return true
		}
	}
	if s.Role, s.Origin, s.Newest, s.Stamp = e.role, "", false, ""; s.Seen.ID.Inode != e.status.number {
		s.Seen.ID = fileID{} // the original may still exist, and must not keep the row
	}
	f.moveTo(s, to)
	return false
}

func (f *follower) moveTo(s *stream, to *log) {
	from := s.log
	from.streams = slices.DeleteFunc(from.streams, func(other *stream) bool { return other == s })
	s.log, s.Log, to.streams = to, to.name, append(to.streams, s)
	f.markStale(from)
	f.markStale(to)
	f.unsaved = urgent
}
