package tail

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A program may write to a rotated file long after the next file has begun. That text is not sent. This file remembers where
// the last files ended, also over restarts, and reports the text.

const (
	// finishedMax is the number of finished files that are checked.
	finishedMax = 4
	// finishedEvery is how often they are checked while the follower is at the end of the log.
	finishedEvery = time.Second
)

// Finished is a file that was read to its end. Package bookmark stores it as JSON.
type Finished struct {
	Sum
	// Led, Inode and Born are as in Hints. Modified is the modification time when the file was finished.
	Led      string    `json:"led,omitempty"`
	Inode    uint64    `json:"inode,omitempty"`
	Born     time.Time `json:"born,omitzero"`
	Modified time.Time `json:"modified,omitzero"`
	// Reported is the position up to which later text was reported.
	Reported int64 `json:"reported,omitempty"`
	// Size is the size on disk at the last check, so that a compressed file is read only once.
	Size int64 `json:"size,omitempty"`

	at      found // where this process last saw it
	ignored bool  // this process has reported it, or has not found it
}

// finished are the last finished files, the oldest first. Only the reading goroutine changes them.
type finished struct {
	mu      sync.Mutex
	list    []Finished
	checked time.Time
}

// Finished returns Config.Finished for the next process. It is safe for concurrent use.
func (f *Follower) Finished() []Finished {
	f.finished.mu.Lock()
	defer f.finished.mu.Unlock()
	return slices.Clone(f.finished.list)
}

func (s *finished) set(list []Finished) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.list = list
}

// finish records the last file, when the next one is opened.
func (f *Follower) finish() {
	last := f.last
	if last == nil || last.sum.Bytes == 0 || f.isAtPath(last) { // at the path, it was truncated
		return
	}
	if _, gone := last.info.(lostFile); gone {
		return
	}
	file := Finished{Sum: *last.sum, Led: f.relative(last.target), Inode: inode(last.info), Born: last.born, Modified: last.info.ModTime()}
	list := f.Finished()
	if slices.ContainsFunc(list, func(known Finished) bool { // an earlier process has finished it too
		return known.Sum == file.Sum && (known.Inode == file.Inode && known.Born.Equal(file.Born) || last.reread)
	}) {
		return
	}
	f.finished.set(append(list[max(0, len(list)+1-finishedMax):], file))
}

func (f *Follower) isAtPath(of *identity) bool {
	info, err := sysfile.Stat(f.Path)
	return err == nil && isFile(found{name: f.Path, info: info}, of.info, of.born)
}

// checkFinished reports text that was added to finished files. It must be called at the end of the log.
func (f *Follower) checkFinished() {
	if time.Since(f.finished.checked) < finishedEvery && !f.ExitAtEnd {
		return
	}
	f.finished.checked = time.Now()
	f.late.check(f) // it has the last file open, even if that was deleted
	list := f.Finished()
	if !slices.ContainsFunc(list, Finished.changed) || !f.locate(list) {
		return
	}
	for i := range list {
		file := &list[i]
		if file.ignored = file.ignored || file.at.info == nil; file.ignored || file.at.info.Size() == file.Size {
			continue
		}
		from := max(file.Bytes, file.Reported)
		more, err := file.at.textAfter(from)
		if err != nil {
			continue
		}
		if file.Size = file.at.info.Size(); more > 0 {
			file.Reported, file.ignored = from+more, true
			f.tellLate(file.at.name, from, more)
			if i == len(list)-1 { // the text came after late.check, which must not report it again
				f.late.close()
			}
		}
	}
	f.finished.set(list)
}

// changed reports whether the file must be checked again.
func (file Finished) changed() bool {
	if file.ignored || file.at.info == nil {
		return !file.ignored
	}
	info, err := sysfile.Stat(file.at.name)
	return err != nil || !unchanged(info, file.at.info)
}

// locate sets where each file is now. It returns false if that cannot be told at the moment.
func (f *Follower) locate(list []Finished) bool {
	search := newFollower(f.Config) // what it learns about folders must not change what is read
	search.oldKind = f.oldKind
	search.resolve()
	newest := &list[len(list)-1]
	if !slices.ContainsFunc(search.rotated(), newest.matches) {
		search.findOlddir(newest.matches)
	}
	before := search.rotated()
	all := slices.Concat(before, search.beside(func(string) bool { return true }))
	if i := index(before, *f.last); i >= 0 {
		before = before[:i]
	} else if !f.isAtPath(f.last) {
		before = nil
	}
	for i := len(list) - 1; i >= 0; i-- { // several files may begin with the same text, so each is taken once, in order
		file := &list[i]
		targets := targetForms(f.absolute(file.Led))
		file.at = found{}
		if own := slices.Concat(all, targets); slices.ContainsFunc(own, file.is) {
			file.at = own[slices.IndexFunc(own, file.is)]
		} else {
			for _, at := range slices.Backward(slices.Concat(targets, before)) {
				if at.name != f.linkTarget() && file.matches(at) {
					file.at = at
					break
				}
			}
		}
		if j := indexOfName(before, file.at.name); j >= 0 {
			before = before[:j]
		}
	}
	return search.unsure == nil
}

// targetForms returns a link's former target, compressed or not.
func targetForms(target string) (list []found) {
	if target == "" {
		return nil
	}
	names := []string{target}
	for ending := range unpackers {
		names = append(names, target+ending)
	}
	for _, name := range names {
		if info, err := sysfile.Stat(name); err == nil {
			list = append(list, found{name: name, info: info})
		}
	}
	return list
}

// is reports whether at is the file itself.
func (file *Finished) is(at found) bool {
	return !file.Born.IsZero() && inode(at.info) == file.Inode && born(at.name).Equal(file.Born) && file.matches(at)
}

// matches reports whether at may be the file, its copy or its compressed form.
func (file *Finished) matches(at found) (matches bool) {
	if at.info.ModTime().Before(file.Modified.Truncate(time.Second)) {
		return false
	}
	at.read(func(text io.Reader) error {
		matches = file.likelyBegins(text)
		return nil
	})
	return matches
}

// textAfter returns the number of bytes after a position, without room that was allocated ahead.
func (at *found) textAfter(from int64) (more int64, err error) {
	err = at.read(func(text io.Reader) (err error) {
		if file, plain := text.(*os.File); plain {
			_, err = file.Seek(from, io.SeekStart)
		} else {
			_, err = io.CopyN(io.Discard, text, from)
		}
		if err != nil {
			return err
		}
		var read int64
		return scan(text, func(p []byte, nuls int64) bool {
			if written := bytes.TrimRight(p, "\x00"); len(written) > 0 {
				more = read + int64(len(written))
			}
			read += int64(len(p)) + nuls
			return true
		})
	})
	return more, err
}

// lateReported records that the last finished file, which ended at end, was reported up to size.
func (f *Follower) lateReported(end, size int64) {
	if list := f.Finished(); len(list) > 0 && list[len(list)-1].Bytes == end {
		list[len(list)-1].Reported, list[len(list)-1].ignored = size, true
		f.finished.set(list)
	}
}

func (f *Follower) tellLate(name string, from, more int64) {
	f.lose(Loss{name, from, more, "written after the next file had begun"},
		fmt.Sprintf("%d bytes came to %s behind byte %d after the next file had begun: they are not sent", more, name, from))
}
