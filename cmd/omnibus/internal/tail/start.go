package tail

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// Follow starts with the saved files that an earlier process read, or with the file at the path. The error is a *FileGoneError, or
// the reason why the path cannot be followed.
func Follow(config Config, savedFiles []SavedFile) (*Follower, error) {
	f := newFollower(config)
	if hasCompressedSuffix(f.Path) {
		return nil, fmt.Errorf("%s is compressed, so it cannot grow: remove --follow", f.Path)
	}
	for _, saved := range savedFiles {
		f.restoreTarget(saved)
	}
	f.startInventory()
	if err := f.resume(f.detectResetMtimes(savedFiles...)); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// resume finds the saved files, and the file to open first.
func (f *Follower) resume(savedFiles []SavedFile) error {
	var lost *SavedFile
	for i := range savedFiles {
		saved := &savedFiles[i]
		if empty := f.finished.emptyLog; empty != nil && saved.Bytes > 0 && saved.Inode == empty.Inode && saved.Since.After(empty.Modified) {
			f.finished.setEmptyLog(nil) // it got text, and a crash came before the finished files were saved again
		}
		at, err := f.findSavedFileWithRetry(saved)
		f.reportUncertainMatch(at, saved)
		switch {
		case err != nil && f.Interrupted() != nil:
			return f.Interrupted()
		case err == ErrRotating:
			return fmt.Errorf("%s: %w: start again", f.Path, err)
		case errors.Is(err, fs.ErrPermission) && !saved.Done:
			return fmt.Errorf("%w: it may have lines that were not sent, so give this user read access", err)
		case err != nil && (saved.Done || saved.Bytes == 0):
			lost = saved
		case err != nil:
			return f.newFileGoneError(saved, i)
		case saved.Done:
			f.last = saved.identity()
			f.last.info, f.last.target, f.last.born = at.info, cmp.Or(at.target, f.linkTarget()), at.born
		default:
			f.reportOldRotatedFile(at, saved)
			f.reportOrderByTimes(at, saved)
			f.reportFormerTargets(at, saved)
			f.reportGrowthAfterRename(at, saved)
			f.reportCopyOfSavedFile(at, saved)
			f.finished.removeWaiting(func(file FinishedFile) bool { // a crash came before the backlog was saved again
				return file.Bytes > 0 && file.Size <= saved.Bytes && at.hasPrefix(&file.Fingerprint)
			})
			f.next = append(f.next, at)
		}
	}
	if len(f.next) > 0 || f.last != nil {
		f.recordBacklog()
		return nil
	}
	return f.chooseFirstFile(lost)
}

func (f *Follower) newFileGoneError(saved *SavedFile, index int) *FileGoneError {
	e := &FileGoneError{Path: f.Path, From: saved.Bytes, Part: index, Unsupported: f.findUnsupportedArchive(saved), SamePrefix: f.findSamePrefix(saved)}
	e.Denied = f.denied // the searches above may set it
	e.Writer = f.describeWriterOf(saved)
	if empty := f.finished.emptyLog; e.Unsupported == "" && e.SamePrefix == "" && e.Denied == nil {
		e.Expired = saved.End > 0 || empty != nil && empty.PreviousBytes == saved.Bytes
	}
	return e
}

// findSavedFileWithRetry is findSavedFile with several attempts. It opens a file that is not finished.
func (f *Follower) findSavedFileWithRetry(saved *SavedFile) (foundFile, error) {
	for looks, disturbed := 0, 0; ; time.Sleep(pollInterval / 2) {
		at, err := f.findSavedFile(saved)
		if at.part = saved; err == nil && !saved.Done && !f.hold(&at) {
			at, err = foundFile{}, ErrRotating
		}
		switch err {
		case ErrCopyPending: // it has its own limit
		case ErrRotating:
			disturbed++
		default:
			looks++
		}
		if err == nil || errors.Is(err, fs.ErrPermission) || looks == findAttempts || disturbed == extraFindAttempts || f.Interrupted() != nil {
			return at, err
		}
	}
}

// hold opens a file now, because it may be long until it is read. An open file can be read to its end even if it is deleted. It returns
// false if the file was rotated since it was found. After any error, Open tries again and reports it.
func (f *Follower) hold(at *foundFile) (unmoved bool) {
	r, err := f.openInOrder(*at)
	if err == nil {
		at.held = r
		f.held.Store(r.file, nil)
	}
	return err != errMoved && err != ErrRotating && !errors.Is(err, fs.ErrNotExist)
}

// openNext returns the reader of the next file.
func (f *Follower) openNext() (*reader, error) {
	r := f.next[0].held
	if r == nil {
		return f.openInOrder(f.next[0])
	}
	if _, open := f.held.LoadAndDelete(r.file); !open {
		return nil, errClosed
	}
	return r, nil
}

// openInOrder opens a file, and records which files precede it.
func (f *Follower) openInOrder(at foundFile) (r *reader, err error) {
	if saved := at.part; saved != nil && (saved.Older != nil || at.name != f.Path) {
		if r, err = f.open(at); err == nil {
			r.order = saved.RotationOrder
		}
		return r, err
	}
	previous := f.last
	if at.part != nil {
		previous = nil
	}
	err = f.continueSearch(cmp.Or(at.reads, f.newReadSet()), func() (err error) {
		switch r, err = f.open(at); {
		case err != nil:
		case previous != nil && at.target != "" && at.target != f.linkTarget(): // the rotated files of the present target are newer
			r.order.Older = append(slices.Clip(previous.order.Older), previous.sum.Head)
		default:
			r.order = f.orderOf(r.info, previous)
		}
		return err
	})
	if err != nil && r != nil {
		r.file.Close()
	}
	return r, err
}

// closeHeldFiles closes the files that hold has opened and Open has not returned.
func (f *Follower) closeHeldFiles() {
	for file := range f.held.Range {
		if _, open := f.held.LoadAndDelete(file); open {
			file.(*os.File).Close()
		}
	}
}

// FollowAfterGone continues after a FileGoneError. It starts with the file that followed the missing one, which first identifies.
func FollowAfterGone(config Config, gone SavedFile) (f *Follower, first SavedFile, err error) {
	for range extraFindAttempts {
		f = newFollower(config)
		f.reportedGone = true
		f.restoreTarget(gone)
		if f.startInventory(); f.unsent.inventory != nil {
			f.unsent.inventory.RecordGone(gone)
		}
		if err = f.chooseFirstFile(&f.detectResetMtimes(gone)[0]); err == nil {
			err = f.continueSearch(f.next[0].reads, func() (err error) {
				first, err = f.identify(f.next[0])
				return err
			})
		}
		if err == nil {
			return f, first, nil
		}
		if f.Close(); err != ErrRotating {
			break
		}
	}
	return nil, first, err
}

// chooseFirstFile starts with the file at the path, or with a rotated file that followed the lost part.
func (f *Follower) chooseFirstFile(lost *SavedFile) error {
	if lost == nil {
		info, err := sysfile.Stat(f.Path)
		f.next = []foundFile{{name: f.Path, info: info}}
		return err
	}
	f.last = lost.identity()
	f.last.gone = true
	f.last.info, f.last.target = deletedFileInfo{since: lost.Since}, cmp.Or(f.absoluteTarget(lost.LinkTarget), f.linkTarget())
	next, ok := f.findNextFile(*f.last)
	for since := time.Now(); f.searchErr != nil; next, ok = f.findNextFile(*f.last) {
		if err := f.Interrupted(); err != nil {
			return err
		}
		if f.searchErr != errCompressing && time.Since(since) >= errorGracePeriod || !f.wait() {
			return fmt.Errorf("cannot determine the next file in %s: %w", filepath.Dir(f.Path), f.searchErr)
		}
	}
	if !ok { // the log is empty or missing
		if next.name, next.info = f.Path, next.reads.log.info; next.info == nil {
			return fmt.Errorf("%w: start again once the log exists", next.reads.missing)
		}
	}
	f.next = []foundFile{next}
	f.hold(&f.next[0])
	f.recordBacklog()
	return nil
}

// deletedFileInfo is a deleted file whose modification time is known.
type deletedFileInfo struct {
	os.FileInfo
	since time.Time
}

func (l deletedFileInfo) ModTime() time.Time { return l.since }

// WaitForFile waits until a file exists at the path. The folder must exist.
func WaitForFile(ctx context.Context, path string, notify func(string)) error {
	for told := false; ; told = true {
		if _, err := sysfile.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if _, err := sysfile.Stat(filepath.Dir(path)); err != nil {
			return fmt.Errorf("cannot wait for %s, because its folder is missing: check the name, or create the folder (%w)", path, err)
		}
		if !told {
			notify(fmt.Sprintf("%s does not exist yet: waiting for it", path))
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(pollInterval):
		}
	}
}
