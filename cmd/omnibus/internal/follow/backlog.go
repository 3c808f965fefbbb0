package follow

// A backlog of archives is examined in portions, the oldest first. To decompress all of it in one look could take longer than the logger
// keeps it.

import (
	"cmp"
	"io"
	"slices"
)

// portionBytes is the text of unknown archives after which a look postpones the others.
const portionBytes = 32 << 20

// isUnknownArchive reports whether an entry is a rotated archive that the last snapshot does not have.
func (l *log) isUnknownArchive(e entry) bool {
	return e.role == rotated && archiveEnding(e.path) != "" && l.lastSeen(e.status.inode) == nil
}

// mayPostpone reports whether a look at a log may leave out archives. A first look decides about all files at once.
func (f *follower) mayPostpone(l *log) bool {
	return f.Follow && !l.first && !f.isAfterCopy()
}

// addArchives adds a portion of unknown archives to the snapshot, and all that a known stream may need.
func (f *follower) addArchives(k *look, entries []entry) error {
	slices.SortStableFunc(entries, func(a, b entry) int {
		x, y := a.file(), b.file()
		return compareFiles(&x, &y, cmp.Or(compareTurns(&x, &y), cmp.Compare(x.Modified, y.Modified)))
	})

	var examined int64
	var heads *headSet
	for _, e := range entries {
		if examined >= f.portion && heads == nil {
			heads = newHeadSet(k.log)
		}
		if heads != nil && heads.excludes(f.headOf(k.log, e)) {
			if k.postponed == nil {
				k.postponed = new(e.file())
				k.postponed.Packed = true
			}
			continue
		}

		if err := f.addFiles(k, []entry{e}); err != nil {
			return err
		}
		if disk := k.files[len(k.files)-1]; !k.log.holds(disk.ID.Inode) {
			examined += disk.Len
		}
	}
	return nil
}

// headOf returns the beginning of an archive's text. It is shorter than a window if the text is, or cannot be read.
func (f *follower) headOf(l *log, e entry) []byte {
	if head, known := l.heads[e.status.content()]; known {
		return head
	}

	disk := f.disk.newFile(e, nil)
	if disk.open() != nil {
		return nil
	}
	defer disk.close()
	disk.Packed = true
	text, _ := disk.from(0) // a failure shows in the reading
	defer text.Close()
	head := make([]byte, window)
	if _, err := io.ReadFull(text, head); err != nil {
		return nil
	}

	if l.heads == nil {
		l.heads = make(map[status][]byte)
	}
	l.heads[e.status.content()] = head
	return head
}

// headSet has the heads of a log's streams.
type headSet struct {
	sums    map[sum]bool
	lengths []int64 // rising
}

func newHeadSet(l *log) *headSet {
	h := &headSet{sums: make(map[sum]bool)}
	for _, s := range l.streams {
		if s.Seen.Len > 0 {
			h.sums[s.Seen.Head] = true
			h.lengths = append(h.lengths, s.Seen.Head.N)
		}
	}
	slices.Sort(h.lengths)
	h.lengths = slices.Compact(h.lengths)
	return h
}

// excludes reports whether a file with this head can neither continue a stream nor be its copy.
func (h *headSet) excludes(head []byte) bool {
	if len(head) < window {
		return false
	}
	var s sum
	for _, n := range h.lengths {
		s = s.add(head[s.N:n])
		if h.sums[s] {
			return false
		}
	}
	return true
}
