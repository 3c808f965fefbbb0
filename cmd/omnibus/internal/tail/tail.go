// Package tail reads a growing file, and continues with the next file after a rotation:
//
//	renamed            app.log → app.log.1     read to its end, then the new app.log
//	copied and cut     app.log ⇒ app.log.1     the copy is read to its end, then app.log from its beginning
//	copied             app.log ⇒ app.log.1     the copy is recognized by its text, and not read
//	renamed and copied app.log.tmp ⇒ app.log.1 the next file waits until the copy is complete
//	moved              app.log → old/app.log.1 found in folders within that of the log, or in Config.Olddir
//	while not running  … app.log.2.gz          found by the checksum of the text read; then all files after it, in order
//	a link             app.log → app-22.log    all targets that it had since, in the order of their dates
//
// Rules:
//
//  1. A file is finished when the next one is not empty and the old one has not grown for a moment. Programs write to the
//     old file until they open the new one.
//  2. Text that cannot be read is reported with its file and position. No text is skipped silently. NULs that no program
//     wrote are not text.
//  3. Files are ordered by the number or time that a rotation adds to the name: app.log.2 before app.log.1, and
//     app-2026-01-31.log before app-2026-02-01.log. If a logger counts in another way, the modification times show it,
//     unless the checksums of the older files contradict them. A file with another name is read only if it is the renamed
//     log or may be its copy. A guess that may leave out text is reported.
//  4. Targets that a link had while no process followed it are found by their dates, between those of the last file and the
//     present target. They are read if their dates agree with their modification times. Otherwise they are reported to the
//     user.
//
// The package checks the file ten times a second, which costs two system calls. File system notifications (fsnotify) were
// rejected: network drives and some containers do not send them, so polling would be necessary anyway.
package tail

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

const (
	// pollEvery is the polling interval of an idle file. pollTroubled is the interval once the file has been missing for
	// patience.
	pollEvery    = 100 * time.Millisecond
	pollTroubled = time.Second
	// rotationLooks is the number of attempts to find a file. One attempt is not enough during a rotation, which moves
	// files one by one.
	rotationLooks = 5
	// disturbedLooks is the number of further attempts for those that a rotation has disturbed.
	disturbedLooks = 100
	patience       = 5 * time.Second
	// quietMin is how long a rotated file must not grow before the next file is read.
	quietMin = 250 * time.Millisecond
)

// Config defines the file to follow.
type Config struct {
	// Path is the path of the file.
	Path string
	// Delimiter ends a line. Empty means a newline.
	Delimiter []byte
	// NULs reports whether the text contains NULs, as in UTF-16. Then only the NULs at the beginning of a file are skipped.
	NULs bool
	// Olddir is the folder to which a rotation moves the file. Empty means the file's own folder, or one within it.
	Olddir string
	// ExitAtEnd ends the following with ErrEnd where it would wait for more text, and with the error where it would wait
	// until a file can be read.
	ExitAtEnd bool
	// Finished is what Follower.Finished returned in an earlier process.
	Finished []Finished
	// Tell is called with messages for the user.
	Tell func(string)
	// Interrupted, if not nil, is called while Follow or FollowWithout waits. If it returns an error, they return it.
	Interrupted func() error
}

// errClosed is returned by Open and Read after Close.
var errClosed = errors.New("the following has ended")

// Follower opens the files that a path names, one after the other. Only one goroutine may use Open and the reader that it
// returns.
type Follower struct {
	Config
	resolved string // the path without symbolic links, when it last existed
	oldKind  string // kind of the subfolders with rotated files; empty for none
	sought   *Sum   // the file for which following last searched in other folders

	next []found   // files to open, in this order
	last *identity // the file opened last
	late *late     // the file before it

	watched   watched
	sights    sights
	finished  finished
	copying   packing // while a log has the temporary name of renamecopy
	abandoned []found // files with that name that were not copied
	packing   packing
	told      string          // the two targets in the last message of tellDoubt or tellBack
	heads     map[string]head // of rotated files, by name
	toldOrder []found

	missing, shut, unlisted trouble                                  // no file at the path; the file cannot be opened; its folder cannot be listed
	unsure                  error                                    // why the last search may have missed a file
	readDir                 func(name string) ([]os.DirEntry, error) // os.ReadDir, except in tests
	toldNULs                bool
	toldGone                bool // the caller has reported that the last file is missing
	toldContinued           bool
	keepNULs                bool
	caughtUp                bool

	closed chan struct{}
	close  sync.Once
	cause  error // set before closed is closed
}

// identity is what is known of an opened file. It finds the file even if it was renamed or compressed since.
type identity struct {
	info   os.FileInfo
	sum    *Sum
	target string // the link's target when the path named this file
	born   time.Time
	since  time.Time // as in Hints
	order  Order
	reread bool // an earlier process read it to its end

	archive *archive // the file's copy or compressed form, once known
}

// found is a file that a search found.
type found struct {
	name    string
	info    os.FileInfo
	born    time.Time // of the file itself once it was read, whatever has its name by now
	part    *Part     // what an earlier process read of it, or nil
	target  string    // as in identity, if the path is now a link to another file
	passed  []found   // skipped files before it
	held    *reader   // its open reader, or nil
	guessed bool      // it may be another file with the same text
	doubted bool      // it is a copy of the log, and whether that was truncated is in doubt
}

func newFollower(config Config) *Follower {
	config.Path = filepath.Clean(config.Path)
	if len(config.Delimiter) == 0 {
		config.Delimiter = []byte{'\n'}
	}
	if config.Interrupted == nil {
		config.Interrupted = func() error { return nil }
	}
	return &Follower{Config: config, finished: finished{list: config.Finished}, readDir: os.ReadDir, closed: make(chan struct{})}
}

// Next returns the name of the file that will be opened first.
func (f *Follower) Next() string { return f.next[0].name }

// Hints returns Part.Hints of the file that was opened last. Only the reading goroutine may call Hints and Sum.
func (f *Follower) Hints() Hints { return f.hints(f.last) }

func (f *Follower) hints(of *identity) Hints {
	return Hints{Since: of.since, Led: f.relative(of.target), Inode: inode(of.info), Born: of.born, Order: of.order}
}

// Sum returns Part.Sum of the file that was opened last.
func (f *Follower) Sum() Sum { return *f.last.sum }

// Close ends the following. It also ends a waiting Read.
func (f *Follower) Close() { f.Fail(errClosed) }

// Fail is like Close, but Open and Read return cause.
func (f *Follower) Fail(cause error) {
	f.close.Do(func() {
		f.cause = cause
		close(f.closed)
	})
}

func (f *Follower) isClosed() bool {
	select {
	case <-f.closed:
		return true
	default:
		return false
	}
}

// Open opens the next file. It waits until there is one.
func (f *Follower) Open() (io.ReadCloser, error) {
	for {
		if f.isClosed() {
			return nil, f.cause
		}
		if len(f.next) == 0 {
			if next, ok := f.successor(*f.last); ok {
				f.next = []found{next}
			} else {
				f.noSuccessor()
			}
		}
		if len(f.next) > 0 && !f.isPacking() {
			r, err := f.next[0].held, error(nil)
			if r == nil {
				r, err = f.open(f.next[0])
			}
			if err == nil {
				if f.tellPassed(f.next[0]); f.isClosed() {
					r.file.Close()
					return nil, f.cause
				}
				f.finish()
				r.order = f.orderAtOpen(f.next[0], r.info)
				r.search.before, r.search.reported = f.last, f.next[0].passed
				f.next, f.last = f.next[1:], &r.identity
				f.watched = watched{}
				f.note(&f.shut, nil)
				return r, nil
			}
			f.again(err)
		}
		if !f.wait() {
			return nil, f.cause
		}
	}
}

// again searches for the next file again after it could not be opened. It may have been renamed, or be unreadable.
func (f *Follower) again(err error) {
	next := f.next[0]
	if err == errMoved {
		err = fmt.Errorf("%s: %w", next.name, err)
	}
	f.note(&f.shut, err)
	if next.part != nil {
		at, err := f.findPart(next.part)
		if err != nil {
			f.note(&f.shut, err)
			return
		}
		at.part = next.part
		f.next[0] = at
		return
	}
	if f.last != nil {
		f.next = f.next[1:]
		return
	}
	if info, err := sysfile.Stat(f.Path); err == nil {
		f.next[0].info = info
	}
}

// wait waits until the next check is due. It returns false after Close.
func (f *Follower) wait() bool {
	f.late.check(f)
	pause := pollEvery
	if f.missing.told || f.shut.told {
		pause = pollTroubled
	}
	select {
	case <-f.closed:
		f.late.close()
		return false
	case <-time.After(pause):
		return true
	}
}
