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
//     log or may be its copy. A guess that may leave out text is reported, and so is a file that may have been the log.
//  4. Targets that a link had while no process followed it are found by their dates, between those of the last file and the
//     present target. They are read if their dates agree with their modification times. Otherwise they are reported to the
//     user.
//  5. Rules 3 and 4 rely on names and times. An Inventory checks their result by the text alone.
//  6. A search counts only if the log was not rotated during it; see read_set.go.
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
	// pollInterval is the polling interval of an idle file. pollIntervalMissing is the interval once the file has been missing for
	// errorGracePeriod.
	pollInterval        = 100 * time.Millisecond
	pollIntervalMissing = time.Second
	// findAttempts is the number of attempts to find a file. One attempt is not enough during a rotation, which moves
	// files one by one.
	findAttempts = 5
	// extraFindAttempts is the number of further attempts for those that a rotation has disturbed.
	extraFindAttempts = 100
	errorGracePeriod  = 5 * time.Second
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
	// Linger, if not nil, is called at each check at the end of the log. ExitAtEnd takes effect only when it returns false.
	Linger func() bool
	// Neighbors is nil unless the folder's other logs are followed too.
	Neighbors *SiblingLogs
	// Written are files that the caller writes. They are not rotated files, whatever their names.
	Written []string
	// Reopen, if not nil, returns a new descriptor of the saved file that the caller has kept open, or nil.
	Reopen func() *os.File
	// ShortCopy, if not nil, is called with the text and time of a deleted log's rotated form, if that is not distinctive. The log may
	// be longer, and then its Fingerprint cannot be compared with the copy.
	ShortCopy func(text Fingerprint, modified time.Time)
	// Finished is what Follower.FinishedFiles returned in an earlier process.
	Finished []FinishedFile
	// Inventory is what Follower.InventoryState returned in an earlier process.
	Inventory InventoryState
	// Notify is called with messages for the user, also by the goroutine that calls ObservePath.
	Notify func(string)
	// Interrupted, if not nil, is called while Follow or FollowAfterGone waits. If it returns an error, they return it.
	Interrupted func() error
}

// errClosed is returned by Open and Read after Close.
var errClosed = errors.New("following has stopped")

// Follower opens the files that a path names, one after the other. Only one goroutine may use Open and the reader that it
// returns.
type Follower struct {
	Config
	resolved string    // the path without symbolic links, when it last existed
	reads    *readSet  // of the search that is in progress, or nil
	pending  *[]string // its messages
	searchState

	next     []foundFile       // files to open, in this order
	last     *fileIdentity     // the file opened last
	expected []foundFile       // its foundFile.later
	watches  []*LateWriteWatch // the files before it, and an empty one after it
	held     sync.Map          // the set of the open files in next, which Close may close from another goroutine

	waiting     waitingWatches
	watched     pathWatch
	history     pathHistory
	finished    finishedFiles
	unsent      unsentCheck
	copying     fileStabilityTracker // while a log has the temporary name of renamecopy
	compressing fileStabilityTracker
	heads       map[string]fileHead // of rotated files, by name

	missing, unopenable, unlisted transientError                           // no file at the path; the file cannot be opened; its folder cannot be listed
	searchErr                     error                                    // why the last search may have missed a file
	denied                        error                                    // of a folder that may not be listed, since the last file was opened
	readDir                       func(name string) ([]os.DirEntry, error) // os.ReadDir, except in tests
	findsWriters                  func(os.FileInfo) bool                   // findsWritersOf, except in tests
	reportedNULs                  bool
	reportedGone                  bool // the caller has reported that the last file is missing
	reportedCopy                  bool // a warning has said that the next file may be a copy
	keepNULs                      bool
	checkedEmptyLog               bool
	caughtUp                      bool

	closed chan struct{}
	close  sync.Once
	cause  error // set before closed is closed
}

// searchState is what searches have found out or reported. It is restored after one that a rotation has disturbed.
type searchState struct {
	oldKind   string       // kind of the subfolders with rotated files; empty for none
	sought    *Fingerprint // the file for which rotatedSuccessors last searched in other folders
	abandoned []foundFile  // files with the temporary name of renamecopy that were not copied, and archives that were not finished

	reportedTargets   targetChange // in the last message of reportUncertainSuccessor
	reportedOlder     targetChange // the same for reportLinkToOlderFile
	reportedNumbered  targetChange // the same for a file that is sent because of its number
	reportedOrder     []foundFile
	reportedContinued time.Time
}

// fileIdentity is what is known of an opened file. It finds the file even if it was renamed or compressed since.
type fileIdentity struct {
	file    *os.File // nil or closed unless it is being read
	info    os.FileInfo
	sum     *Fingerprint
	target  string // the link's target when the path named this file
	born    time.Time
	since   time.Time // as in Hints
	length  int64     // as in Hints
	linked  time.Time // as in Hints
	rotated time.Time // LastRotation of Hints
	order   RotationOrder
	resumed bool // an earlier process opened it
	reread  bool // an earlier process read it to its end
	gone    bool // no file had its text, so one that gets it is a later log

	archive *cachedCopy // the file's copy or compressed form, once known
	// earlierCopy is the rotated form of a deleted file, which may have grown since.
	earlierCopy os.FileInfo
}

// foundFile is a file that a search found.
type foundFile struct {
	name    string
	info    os.FileInfo
	born    time.Time   // of the file itself once it was read, whatever has its name by now
	part    *SavedFile  // what an earlier process read of it, or nil
	target  string      // as in fileIdentity, if the path is now a link to another file
	skipped []foundFile // skipped files before it
	later   []foundFile // the files that were to follow it when it was found
	reads   *readSet    // of the search that has chosen it as the next file, or nil
	held    *reader     // its open reader, or nil
	deleted bool        // only Config.Reopen can open it
	guessed bool        // it may be another file with the same text
	doubted bool        // it is a copy of the log, and whether that was truncated is in doubt
}

func newFollower(config Config) *Follower {
	config.Path = filepath.Clean(config.Path)
	if len(config.Delimiter) == 0 {
		config.Delimiter = []byte{'\n'}
	}
	if config.Interrupted == nil {
		config.Interrupted = func() error { return nil }
	}
	f := &Follower{Config: config, readDir: os.ReadDir, findsWriters: findsWritersOf, closed: make(chan struct{})}
	f.restoreFinished(config.Finished)
	return f
}

// NextFileName returns the name of the file that will be opened first.
func (f *Follower) NextFileName() string { return f.next[0].name }

// Hints returns Part.Hints of the file that was opened last. Only the reading goroutine may call Hints and Fingerprint.
func (f *Follower) Hints() LocationHints { return f.hints(f.last) }

func (f *Follower) hints(of *fileIdentity) LocationHints {
	return LocationHints{
		Since: of.since, LinkTarget: f.relativeTarget(of.target), Inode: inode(of.info), Born: of.born, Length: of.length,
		Folder: f.linkedFolder(), Linked: of.linked, LastRotation: of.rotated, RotationOrder: of.order,
	}
}

// Fingerprint returns Part.Sum of the file that was opened last.
func (f *Follower) Fingerprint() Fingerprint { return *f.last.sum }

// Close ends the following. It also ends a waiting Read.
func (f *Follower) Close() { f.Fail(errClosed) }

// Fail is like Close, but Open and Read return cause.
func (f *Follower) Fail(cause error) {
	f.close.Do(func() {
		f.cause = cause
		close(f.closed)
		f.closeHeldFiles()
		for _, l := range f.waiting.take() {
			l.Close()
		}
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
			if next, ok := f.findNextFile(*f.last); ok {
				f.next = []foundFile{next}
			} else if next, ok := f.findReturnedLog(); ok {
				f.next = []foundFile{next}
			} else {
				f.handleEndOfLog()
			}
		}
		if len(f.next) > 0 && !f.checkCompressionInProgress() {
			r, err := f.openNext()
			if err == errClosed {
				return nil, f.cause
			}
			if err == nil {
				f.reportCopyOfUnreadLog(f.next[0])
				if f.reportSkipped(f.next[0]); f.isClosed() {
					r.file.Close()
					return nil, f.cause
				}
				if r.wasIncompleteArchive() { // it may now be recognized as the last file
					r.file.Close()
					f.next = f.next[1:]
					continue
				}
				if f.reportRepeatedText(f.next[0]) || f.reportEditedWithBackup(f.next[0]) {
					f.reportedCopy = true
				}
				f.reportOlderSuccessor(f.next[0])
				f.reportDroppedSuccessors(f.next[0])
				f.reportRecreatedLink(f.last, &r.fileIdentity)
				r.recordLength(f.next[0])
				r.recordLastRotation()
				f.recordFinished()
				f.recordSkipped(&r.fileIdentity)
				r.search.before, r.search.reported = f.last, f.next[0].skipped
				f.next, f.last = f.next[1:], &r.fileIdentity
				f.watched, f.denied = pathWatch{}, nil
				f.trackError(&f.unopenable, nil)
				f.checkWatches()
				return r, nil
			}
			f.searchAgain(err)
		}
		if !f.wait() {
			return nil, f.cause
		}
	}
}

// searchAgain searches for the next file again after it could not be opened. It may have been renamed, or be unreadable.
func (f *Follower) searchAgain(err error) {
	next := f.next[0]
	if err == errMoved {
		err = fmt.Errorf("%s: %w", next.name, err)
	}
	f.trackError(&f.unopenable, err)
	if next.part != nil {
		at, err := f.findSavedFile(next.part)
		if err != nil {
			f.trackError(&f.unopenable, err)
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
	f.checkWatches()
	pause := pollInterval
	if f.missing.reported || f.unopenable.reported {
		pause = pollIntervalMissing
	}
	select {
	case <-f.closed:
		f.closeWatches()
		return false
	case <-time.After(pause):
		return true
	}
}
