package tail

import (
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// During an outage the reader waits, but the logger continues. It rotates files, and deletes old ones that were not read.
// Holding them open would keep them, and fill the disk. So this file records which files the path named, and reports the
// deleted ones when it would be their turn.

// Loss is text that was not sent and will not be sent.
type Loss struct {
	// File is the last known name of the file with the text.
	File string `json:"file"`
	// From is the position of the first byte that was not read. Bytes is the number of bytes from there to the last known
	// end.
	From  int64 `json:"from_byte"`
	Bytes int64 `json:"bytes,omitempty"`
	// Why is the reason.
	Why string `json:"why"`
}

// sight is a file that the path named at some time.
type sight struct {
	name  string
	info  os.FileInfo
	born  time.Time // needed because inode numbers of deleted files are reused
	head  Sum       // identifies the file after it was compressed, or copied and cut
	whole bool      // head is complete
	cut   bool      // the text is now in a copy, and the inode belongs to the next log
	read  bool
	pause bool // the look before the first one was long ago, so other files may have come between
	first time.Time
	last  time.Time
}

// sights are the files that the path named, beginning with the one that is being read.
type sights struct {
	mu   sync.Mutex
	list []sight

	looked time.Time // also if the path named no file
	paused bool      // there was a pause since a file was last seen

	losses []Loss
}

// Losses returns all losses so far. It is safe for concurrent use.
func (f *Follower) Losses() []Loss {
	f.sights.mu.Lock()
	defer f.sights.mu.Unlock()
	return slices.Clone(f.sights.losses)
}

// lose records and reports a loss.
func (f *Follower) lose(loss Loss, text string) {
	f.sights.mu.Lock()
	f.sights.losses = append(f.sights.losses, loss)
	f.sights.mu.Unlock()
	f.Tell(text)
}

// lookPause is the time between two looks above which the path counts as not watched.
const lookPause = 1500 * time.Millisecond

// Look records which file the path names. It must be called every second, by another goroutine than the reading one.
func (f *Follower) Look() { f.sights.look(f.Path) }

func (s *sights) look(path string) {
	s.mu.Lock()
	s.paused, s.looked = s.paused || time.Since(s.looked) > lookPause, time.Now()
	s.mu.Unlock()
	file, err := sysfile.Open(path)
	if err != nil {
		return // the reader reports the error
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return
	}
	now, begun := time.Now(), bornOpen(file)
	s.mu.Lock()
	defer s.mu.Unlock()
	at := len(s.list) - 1
	same := at >= 0 && os.SameFile(s.list[at].info, info) && s.list[at].born.Equal(begun)
	if same && info.Size() < s.list[at].info.Size() {
		s.list[at].cut, same = true, false
	}
	if !same {
		s.list = append(s.list, sight{name: targetOf(path), born: begun, first: now, pause: s.paused})
		at++
	}
	seen := &s.list[at]
	seen.info, seen.last, s.paused = info, now, false
	if !seen.whole {
		seen.head, seen.whole, _ = headOf(file)
	}
}

// is reports whether at is the recorded file, even if that was renamed, copied or compressed.
func (s *sight) is(at found) bool {
	if !s.cut && isFile(at, s.info, s.born) {
		return true
	}
	return s.head.Bytes > 0 && at.begins(&s.head)
}

// passed records that next is being read. It returns the files before it that were not read, and whether the path was
// watched all the time from the last file to next.
func (f *Follower) passed(next found) (unread []sight, watched bool) {
	if next.name == f.Path { // next may be newer than the last look, and would count as unread later
		f.Look()
	}
	return f.sights.passed(next)
}

func (s *sights) passed(next found) (unread []sight, watched bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(s.list, func(seen sight) bool { return seen.is(next) })
	if i < 0 {
		return nil, false
	}
	watched = s.list[0].read && !slices.ContainsFunc(s.list[1:i+1], func(seen sight) bool { return seen.pause })
	unread = slices.DeleteFunc(slices.Clone(s.list[:i]), func(seen sight) bool { return seen.read || seen.info.Size() == 0 })
	s.list = slices.Clone(s.list[i:])
	s.list[0].read = true
	return unread, watched
}

// tellPassed reports the files that should have been read before next: files that cannot be read here, and deleted files.
func (f *Follower) tellPassed(next found) {
	for _, at := range next.passed {
		f.tellSealed(at)
	}
	unread, watched := f.passed(next)
	if !watched {
		f.tellGap(next)
	}
	if len(unread) == 0 {
		return
	}
	there := append(f.beside(func(string) bool { return true }), f.rotated()...)
	gone := slices.DeleteFunc(unread, func(seen sight) bool { // it was opened before it was seen, or will be read later
		return f.last != nil && os.SameFile(f.last.info, seen.info) && f.last.born.Equal(seen.born) || slices.ContainsFunc(there, seen.is)
	})
	for _, seen := range gone[:max(0, len(gone)-len(next.passed))] { // the newest ones are those that cannot be read
		size := seen.info.Size()
		f.lose(Loss{File: seen.name, Bytes: size, Why: "deleted before it was read"},
			fmt.Sprintf("a log was deleted, or moved to a folder that --olddir does not name, before any of it was read: the one that was %s from %s to %s. Its lines, %d bytes from byte 0 on, are not "+
				"sent; what was read before ends with byte %d of the log before it", seen.name, seen.first.Format(time.RFC3339),
				seen.last.Format(time.RFC3339), size, f.read()))
	}
}

func (f *Follower) tellSealed(at found) {
	f.lose(Loss{File: at.name, Bytes: max(xzSize(at.name), 0), Why: "compressed in a way that is not read here"},
		fmt.Sprintf("%s has lines that are not sent, since omnibus does not read what it is compressed with: decompress it, and send it in a "+
			"run of its own, without --follow and --resume", at.name))
}

// read returns the number of bytes read of the last file.
func (f *Follower) read() int64 {
	if f.last == nil {
		return 0
	}
	return f.last.sum.Bytes
}
