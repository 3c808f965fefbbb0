package tail

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// unread_files.go checks the folder when the next file begins. This file checks it at the end of the log, when no file follows: each
// file that was written since the last one was opened, and belongs to the log by its name or text, has known text or is reported.

// unsentCheck is the state of reportUnsentFiles.
type unsentCheck struct {
	folder   os.FileInfo // at the last complete check
	reported []foundFile
}

// reportUnsentFiles must be called at the end of the log.
func (f *Follower) reportUnsentFiles() {
	folder, err := sysfile.Stat(filepath.Dir(f.resolved))
	if err != nil || f.last.order.Untimed || f.unsent.folder != nil && isFileUnchanged(f.unsent.folder, folder) {
		return
	}
	search := f.silentCopy()
	files, complete := search.findUnsentFiles()
	if len(files) > 0 && !search.isStillAtEnd() || search.searchErr != nil {
		return
	}
	if complete {
		f.unsent.folder = folder
	}
	for _, at := range files {
		if !slices.ContainsFunc(f.unsent.reported, at.isSameFile) {
			f.unsent.reported = append(f.unsent.reported, at)
			f.Notify(fmt.Sprintf("%s may have lines of %s, and is not sent, because no rotation leads to it: if so, send it in a separate run; "+
				"if the logger continues in new files, use a pattern that matches all of them", at.name, f.Path))
		}
	}
}

// silentCopy returns a follower for searches that must not print anything, or change what is read.
func (f *Follower) silentCopy() *Follower {
	search := newFollower(f.Config)
	search.Notify, search.resolved, search.oldKind, search.last = func(string) {}, f.resolved, f.oldKind, f.last
	search.finished.set(f.finished.get())
	return search
}

// findUnsentFiles returns the files for reportUnsentFiles. complete is false if the result may change although the folder does not.
func (f *Follower) findUnsentFiles() (files []foundFile, complete bool) {
	nearby := f.listNearby(f.last.since)
	own := nameAt(nearby, indexOfFile(nearby, *f.last))
	complete = true
	for _, at := range nearby {
		if at.name == own || at.name == f.resolved || !f.mayBeNew(at) || !f.mayHaveLinesOfLog(at) {
			continue
		}
		switch head, err := at.headFingerprint(); {
		case isUnsupportedArchive(at.name):
			if f.last.sum.Bytes > 0 && f.isAtPath(f.last) { // otherwise it is reported as a rotated file
				files = append(files, at)
			}
		case err != nil || head.Bytes == 0:
			complete = complete && at.info.Size() > 0 && err == nil
		case f.isHeadOfLastFile(head, own):
			complete = complete && f.last.sum.IsDistinctive() // the log may yet be truncated, and get the same beginning
		case !f.isEarlierFile(at, head):
			files = append(files, at)
		}
	}
	return files, complete
}

// mayBeNew reports whether a file was written after the last one was opened, or is of those that RotationOrder.Older would have listed.
func (f *Follower) mayBeNew(at foundFile) bool {
	return at.info.ModTime().After(f.last.since) || f.last.resumed && f.last.order.Older != nil && !isUnsupportedArchive(at.name) &&
		filepath.Dir(at.name) == filepath.Dir(f.resolved) && f.isRotated(filepath.Base(at.name)) && f.isAtPath(f.last)
}

// mayHaveLinesOfLog reports whether a file that nothing else sends belongs to the log by its name, its text or the log's link.
func (f *Follower) mayHaveLinesOfLog(at foundFile) bool {
	name, log := filepath.Base(at.name), filepath.Base(f.resolved)
	switch _, behind := f.rotationSuffixOf(name); {
	case at.name == f.Path+copySuffix, f.isOwnFile(at.name), f.isSelected(at):
		return false
	case filepath.Dir(at.name) == filepath.Dir(f.resolved) && filepath.Ext(name) == filepath.Ext(log) && f.wasRelinkedAfter(at):
		return true
	case f.isOnlyADate(name) && f.wasEmptiedAfter(at):
		return true
	case name == log, !strings.Contains(name, f.stem()), f.isRotatedFileOfOtherLog(at.name):
		return false
	case behind && f.isRotated(name), trimCompressedSuffix(name) == log:
		return true
	}
	isCopyName := IsBackupName(name, log) || mayNameCopy(strings.Replace(name, f.stem(), "", 1), filepath.Ext(log)) && !f.isNumbered(name)
	return isCopyName && f.hasSameFirstLine(at)
}

func (f *Follower) isSelected(at foundFile) bool {
	return f.Neighbors != nil && f.Neighbors.Selects(at.name)
}

// hasSameFirstLine reports whether a file has the log's first line. A logger that writes it after each truncation hides the truncation.
func (f *Follower) hasSameFirstLine(at foundFile) bool {
	var line Fingerprint
	(&foundFile{name: f.Path}).withContent(func(text io.Reader) error {
		if lines := newLineScanner(io.LimitReader(text, headBytes), f.Delimiter); lines.Scan() {
			line.Add(lines.Bytes())
		}
		return nil
	})
	return line.Bytes > 0 && at.hasPrefix(&line)
}

func (f *Follower) wasEmptiedAfter(at foundFile) bool {
	log, err := sysfile.Stat(f.Path)
	return err == nil && log.Size() == 0 && !log.ModTime().Before(at.info.ModTime())
}

// wasRelinkedAfter reports whether the path is a link to the last file that was created after another file's last change.
func (f *Follower) wasRelinkedAfter(at foundFile) bool {
	link, err := sysfile.Lstat(f.Path)
	return err == nil && f.last.resumed && link.Mode()&os.ModeSymlink != 0 && !link.ModTime().Before(at.info.ModTime()) && f.isAtPath(f.last)
}

// isHeadOfLastFile reports whether the last file begins with a text. own is its present name, or "".
func (f *Follower) isHeadOfLastFile(head Fingerprint, own string) bool {
	return head.Head == f.last.sum.Head || (&foundFile{name: own}).hasPrefix(&head) || (&foundFile{name: f.Path}).hasPrefix(&head)
}

// isEarlierFile reports whether a file, its copy or its compressed form was before the last file.
func (f *Follower) isEarlierFile(at foundFile, head Fingerprint) bool {
	return slices.Contains(f.last.order.Older, head.Head) ||
		slices.ContainsFunc(f.finished.get(), func(file FinishedFile) bool { return file.isSameFile(at) || file.Bytes > 0 && file.matches(at) })
}

// isStillAtEnd reports whether the log was neither rotated nor truncated since it was read to its end.
func (f *Follower) isStillAtEnd() bool {
	if _, found := f.findNextFile(*f.last); found {
		return false
	}
	log, err := sysfile.Stat(f.Path)
	return !f.isAtPath(f.last) || err == nil && isFileUnchanged(log, f.last.info) && log.Size() >= f.last.sum.Bytes
}

// FindContinuation returns a nearby file that is not selected, was modified after a time, and has more text after that of a file which is
// gone. Otherwise it returns "". certain is false if it may be another file with the same beginning.
func FindContinuation(config Config, gone SavedFile, modified time.Time) (name string, certain bool) {
	f := newFollower(config)
	f.resolved = f.Path
	for _, at := range f.listNearby(modified) {
		itself := gone.hasInodeOf(at) && !gone.Born.IsZero()
		if gone.Bytes == 0 && !itself || !at.info.ModTime().After(modified) || f.isSelected(at) || !at.hasPrefix(&gone.Fingerprint) {
			continue
		}
		if more, _ := at.bytesAfter(gone.Bytes); more > 0 {
			return at.name, itself || gone.IsDistinctive()
		}
	}
	return "", false
}
