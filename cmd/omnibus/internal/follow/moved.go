package follow

// Rows that change their log, because their files were renamed or moved to other names that are selected.

import (
	"cmp"
	"path/filepath"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// regrouping is the search for the files of orphans: streams whose inodes are not among their logs' files.
type regrouping struct {
	*follower
	byInode  map[uint64][]*stream
	byFamily map[string][]*stream
	byHead   map[sum][]*stream
	// plainByFolder has the orphans that may just have been compressed.
	plainByFolder map[string][]*stream

	newLogs map[string]bool // they had no stream before the search
	taken   map[*stream]bool
	relist  bool
}

// regroup moves each stream whose file has become another log's. It reports whether the listing must be made again.
func (f *follower) regroup() (relist bool, err error) {
	f.mergeRotatedLogs()
	orphans := f.orphans()
	if len(orphans) == 0 {
		return false, nil
	}

	g := f.newRegrouping(orphans)
	if err := g.findRenamed(); err != nil {
		return g.relist, err
	}
	err = g.findCopied()
	return g.relist, err
}

func (f *follower) newRegrouping(orphans []*stream) *regrouping {
	g := &regrouping{
		follower:      f,
		byInode:       make(map[uint64][]*stream),
		byFamily:      make(map[string][]*stream),
		byHead:        make(map[sum][]*stream),
		plainByFolder: make(map[string][]*stream),
		newLogs:       make(map[string]bool),
		taken:         make(map[*stream]bool),
	}
	for name := range f.listing.logs {
		g.newLogs[name] = len(f.logNamed(name).streams) == 0
	}

	for _, s := range orphans {
		g.byInode[s.Seen.ID.Inode] = append(g.byInode[s.Seen.ID.Inode], s)

		wasBegun := s.Progress.finishedBytes() > 0
		hasText := s.Seen.Len > 0 && s.Gone == 0
		if wasBegun || hasText {
			g.byFamily[family(s.Path)] = append(g.byFamily[family(s.Path)], s)
			g.byHead[s.Seen.Head] = append(g.byHead[s.Seen.Head], s)
		}
		if hasText && !s.Seen.Packed {
			folder := filepath.Dir(s.Path)
			g.plainByFolder[folder] = append(g.plainByFolder[folder], s)
		}
	}
	return g
}

// findRenamed moves the orphans whose inodes have another log's name now.
func (g *regrouping) findRenamed() error {
	for name, entries := range g.listing.logs {
		l := g.logNamed(name)
		for _, e := range entries {
			sameInode := g.byInode[e.status.number]
			if len(sameInode) == 0 || l.holds(e.status.number) {
				continue
			}

			candidates := func(*file) []*stream { return sameInode }
			if err := g.adopt(l, e, candidates, isRenamedFrom); err != nil {
				return err
			}
		}
	}
	return nil
}

// findCopied moves the orphans whose text is in another log's file.
func (g *regrouping) findCopied() error {
	for name, entries := range g.listing.logs {
		if !g.newLogs[name] && !g.selector.onlyNamed {
			continue
		}

		l := g.logNamed(name)
		for _, e := range entries {
			sameFamily := g.byFamily[family(e.path)]
			plain := g.plainByFolder[filepath.Dir(e.path)]
			mayBeCopy := g.trustsText() || len(sameFamily) > 0 || len(plain) > 0
			if !mayBeCopy || l.holds(e.status.number) {
				continue
			}

			candidates := func(file *file) []*stream {
				if file.isProcessorsOutput() {
					return slices.Concat(sameFamily, g.byHead[file.Head], plain)
				}
				return slices.Concat(sameFamily, g.byHead[file.Head])
			}
			if err := g.adopt(l, e, candidates, g.isCopiedFrom); err != nil {
				return err
			}
		}
	}
	return nil
}

// adopt moves the first of the candidates that an entry continues to the entry's log.
func (g *regrouping) adopt(l *log, e entry, candidates func(*file) []*stream, continues func(*file, *stream) bool) error {
	disk, err := g.openFile(l, e)
	defer disk.close()
	if err != nil {
		return err
	}

	for _, s := range candidates(&disk.file) {
		if g.taken[s] || s.log == l || !continues(&disk.file, s) {
			continue
		}
		g.taken[s] = true
		if provedForm := g.move(s, l, e); provedForm {
			g.relist = true
		}
		break
	}

	if disk.err == errChanged { // the look at its log reports any other error
		return errChanged
	}
	return nil
}

// mergeRotatedLogs merges each log that has turned out to be a rotated file of another.
func (f *follower) mergeRotatedLogs() {
	for name, l := range f.logs {
		owner, e := f.listing.owner(filepath.Dir(name), filepath.Base(name))
		if owner == "" || owner == name || f.listing.home[name] == "" {
			continue
		}

		for _, s := range slices.Clone(l.streams) {
			s.Role = rotated
			s.Stamp = e.stamp
			s.Newest = false
			f.moveTo(s, f.logNamed(owner))
		}
	}
}

// orphans returns the streams whose inodes are not among their logs' files, the longest first.
func (f *follower) orphans() (orphans []*stream) {
	for name, l := range f.logs {
		listed := make(map[uint64]entry)
		for _, e := range f.listing.logs[name] {
			listed[e.status.number] = e
		}
		for _, s := range l.streams {
			if e, found := listed[s.Seen.ID.Inode]; !found || !s.isStillAt(e.path, e.status) {
				orphans = append(orphans, s)
			}
		}
	}

	slices.SortFunc(orphans, func(a, b *stream) int { return cmp.Compare(b.Seen.Len, a.Seen.Len) })
	return orphans
}

// isStillAt reports whether a path with this status has the row's inode, and not a later one that got its number.
func (r *row) isStillAt(path string, now status) bool {
	if now.number != r.Seen.ID.Inode {
		return false
	}
	if now.modified == r.Seen.Modified { // this spares nearly all files a system call
		return true
	}

	id := fileID{now.number, nanos(sysfile.CreationTime(path))}
	return !id.isBornApartFrom(r.Seen.ID)
}

// isRenamedFrom reports whether a file is the one that held a stream, as far as it can be read.
func isRenamedFrom(file *file, s *stream) bool {
	return file.isInode(&s.row) && (file.broken != nil || file.has(s.Seen))
}

// isCopiedFrom reports whether a file of another log continues a stream, as after a restore to another folder.
func (f *follower) isCopiedFrom(file *file, s *stream) bool {
	if file.broken != nil || !file.has(s.Seen) {
		return false
	}
	return f.mayBeCopiedFrom(file, s) && file.begins(s.Progress.Sent)
}

// mayBeCopiedFrom reports whether more than the ends of its text links a file to a stream.
func (f *follower) mayBeCopiedFrom(file *file, s *stream) bool {
	sameFamily := family(file.path) == family(s.Path)
	original, _ := statPath(s.Path)
	if !sameFamily && s.isStillAt(s.Path, original) {
		return false
	}

	isRespelled := sameFamily && file.role == rotated && !f.selector.includes(s.Log) // the arguments give the log's path in another way now
	sameTime := file.hasTimeOf(&s.row)
	if isRespelled || (sameFamily && sameTime) || isProcessedFrom(file, s) {
		return true
	}

	sameName := sameFamily && uncompressedName(filepath.Base(file.path)) == uncompressedName(filepath.Base(s.Path))
	return f.trustsText() && (sameName || sameTime || s.Seen.Len >= window)
}

// isProcessedFrom serves the processors of svlogd, such as !gzip. They replace a plain file with an archive that keeps neither its name
// nor its time.
func isProcessedFrom(file *file, s *stream) bool {
	wasJustPlain := !s.Seen.Packed && s.Gone == 0
	return wasJustPlain && file.isProcessorsOutput() && filepath.Dir(file.path) == filepath.Dir(s.Path)
}

// isProcessorsOutput reports whether a file is an archive without an archive's ending. One with it may be a spool's next file.
func (f *file) isProcessorsOutput() bool { return f.Packed && archiveEnding(f.path) == "" }

// move gives a stream to the log of an entry that has it. If the entry is like app-1.log and the stream is app.log's, that proves such
// files to be rotated ones instead, and move returns true.
func (f *follower) move(s *stream, to *log, e entry) (proved bool) {
	dir := filepath.Dir(e.path)
	stamp := stampOf(filepath.Base(e.path), filepath.Base(s.Log))
	mayBeRotated := isInstance(stamp) && dir == filepath.Dir(s.Log) && f.selector.includes(s.Log)
	if mayBeRotated {
		if form := formOf(dir, dir, stamp); s.Form != form {
			s.Form = form
			return true
		}
	}

	s.Role = e.role
	s.Origin = ""
	s.Newest = false
	s.Stamp = ""
	if s.Seen.ID.Inode != e.status.number {
		s.Seen.ID = fileID{} // the original may still exist, and must not keep the row
	}
	f.moveTo(s, to)
	return false
}

func (f *follower) moveTo(s *stream, to *log) {
	from := s.log
	from.streams = slices.DeleteFunc(from.streams, func(other *stream) bool { return other == s })
	to.streams = append(to.streams, s)
	s.log = to
	s.Log = to.name

	f.markStale(from)
	f.markStale(to)
	f.unsaved = urgent
}
