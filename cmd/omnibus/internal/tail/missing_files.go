package tail

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// While no process watches the path, a log may be written, rotated and deleted. This file warns if the folder has a sign of
// that. It cannot know whether the deleted files had lines, so these are not losses.

// counterMax is the limit of numbers in names that count rotations. Higher ones may be times.
const counterMax = 1000

// reportMissingFiles warns if files may be missing between the last file and next. watched means that the path was observed without
// a pause, and reported that the caller reports observed files as lost.
func (f *Follower) reportMissingFiles(next foundFile, watched, reported bool) {
	defer func(unsure error) { f.searchErr = unsure }(f.searchErr)
	var sign string
	switch saved := next.part; {
	case saved != nil && saved.Bytes == 0 && !watched:
		f.reportDeniedFolder(next, f.findDeniedFolder(saved.Since))
		sign = f.confirmMissingFiles(func() string {
			later := slices.DeleteFunc(f.listRotated(), func(at foundFile) bool { return !at.info.ModTime().After(saved.Since) })
			return cmp.Or(f.detectGapAfterEmptyLog(saved, next), f.describeEmptiedFile(later, next))
		})
	case saved != nil && saved.hadOnlyFirstLineOf(next): // a truncation does not show if the logger repeats its header
		f.reportDeniedFolder(next, f.findDeniedFolder(saved.Since))
	case saved == nil && f.last != nil && f.last.target != "" && f.last.target != f.linkTarget():
		sign = f.reportLinkChange(next, watched)
	case saved == nil && f.last != nil && !f.reportedGone && f.last.target == f.linkTarget() && !f.isAtPath(f.last):
		denied := f.findDeniedFolder(f.last.info.ModTime())
		if f.denied != nil && indexOfFile(slices.Concat(f.listRotated(), f.listSiblings(func(string) bool { return true })), *f.last) < 0 {
			denied = f.denied // the last file may be there
		}
		f.reportDeniedFolder(next, denied)
		if !watched {
			sign = f.confirmMissingFiles(func() string {
				return cmp.Or(f.detectGapAfterLast(next), f.detectMissingDate(next), f.describeChangedFile(next))
			})
		} else if !reported && (next.name != f.Path || f.finished.newestEmpty == nil || f.finished.newestEmpty.Size > 0) && !f.wasEmptyLog(next) && f.hasLeft(f.last) {
			// A log that existed for less than a second is not observed. checkNewestEmptyLog covers a quiet one.
			f.untilUndisturbed(func() error { sign = f.detectGapAfterLast(next); return nil })
		} else if !reported && f.bytesRead() > 0 && indexOfFile(f.listRotated(), *f.last) >= 0 {
			sign = f.confirmMissingFiles(func() string { return f.detectGapAfterLast(next) })
		}
		if empty := f.finished.emptyLog; sign == "" && empty != nil {
			saved := &SavedFile{LocationHints: LocationHints{LinkTarget: empty.LinkTarget, Inode: empty.Inode, Born: empty.Born}}
			sign = f.confirmMissingFiles(func() string { return f.detectGapAfterEmptyLog(saved, next) })
		}
	}
	if sign != "" || f.reportedGone || reported {
		f.finished.setNewestEmpty(nil) // one warning is enough
	}
	if f.reportedGone = false; sign != "" {
		f.Notify(missingFilesMessage(next.name, sign))
	} else if !watched && !reported {
		f.checkCreationTimes(next)
	}
}

// hadOnlyFirstLineOf reports whether a file has grown since it was saved with one line.
func (p *SavedFile) hadOnlyFirstLineOf(at foundFile) bool {
	var text []byte
	if p.Bytes > 0 && p.mayBeHeader() && at.info != nil && at.info.Size() > p.Bytes {
		at.withContent(func(content io.Reader) (err error) {
			text, err = io.ReadAll(io.LimitReader(content, p.Bytes))
			return err
		})
	}
	return bytes.Count(text, []byte("\n")) == 1
}

// wasEmptyLog reports whether a file was seen at the path directly after the last one.
func (f *Follower) wasEmptyLog(at foundFile) bool {
	empty := f.finished.emptyLog
	return empty != nil && empty.hasIdentityOf(FinishedFile{Inode: inode(at.info), Born: creationTime(at.name)})
}

// hasLeft reports whether a file has expired, because all rotated files are newer, or was moved to a folder that is not searched.
func (f *Follower) hasLeft(of *fileIdentity) bool {
	list := f.listRotated()
	expired := len(list) > 0 && list[0].info.ModTime().After(of.info.ModTime())
	moved := slices.ContainsFunc(f.watches, func(l *LateWriteWatch) bool { return l.file == of.file && stillExists(l.file) })
	return (expired || moved) && indexOfFile(list, *of) < 0
}

// findDeniedFolder returns the error of a folder that may not be listed, if it could have got a rotated file since a time.
func (f *Follower) findDeniedFolder(since time.Time) error {
	folders := append(f.olddirs(), filepath.Dir(f.resolved))
	for _, kind := range f.subfolders() {
		folders = append(folders, kind...)
	}
	for _, folder := range folders {
		if info, err := sysfile.Stat(folder); err != nil || info.ModTime().Before(since) {
			continue
		}
		entries, err := f.dirEntries(folder)
		if len(entries) > 0 { // its files need a further permission
			_, err = sysfile.Lstat(filepath.Join(folder, entries[0].Name()))
		}
		if errors.Is(err, fs.ErrPermission) {
			return err
		}
	}
	return nil
}

func (f *Follower) reportDeniedFolder(next foundFile, denied error) {
	if denied != nil {
		f.finished.setNewestEmpty(nil)
		f.Notify(fmt.Sprintf("lines that were written before %s may be missing: %v: if rotated files are there, move them out of the log's folder, send "+
			"what the topic lacks in a separate run, without --follow and --resume, and give this user read access", next.name, denied))
	}
}

// recordEmptyLog records the first empty file that follows the last file. It is not opened, but may be gone at the next run.
func (f *Follower) recordEmptyLog() {
	if f.finished.emptyLog != nil || f.last == nil || f.last.sum.Bytes == 0 {
		return
	}
	if info, err := sysfile.Stat(f.Path); err == nil && info.Size() == 0 && !os.SameFile(info, f.last.info) {
		f.finished.setEmptyLog(&FinishedFile{
			LinkTarget: f.relativeTarget(f.linkTarget()), Inode: inode(info), Born: creationTime(f.Path), Modified: info.ModTime(),
			PreviousBytes: f.last.sum.Bytes,
		})
	}
}

// confirmMissingFiles returns a sign if it stays for some time, because a rotation that is under way leaves a gap too. It returns "" after
// Close: then nothing more is read, and the next process sees the sign.
func (f *Follower) confirmMissingFiles(check func() string) string {
	for since := time.Now(); ; {
		var sign string
		rotated := f.atomically(func() error { sign = check(); return nil })
		if sign == "" && rotated == nil || time.Since(since) >= errorGracePeriod {
			return sign
		}
		select {
		case <-f.closed:
			return ""
		case <-time.After(pollInterval):
		}
	}
}

// detectGapAfterLast returns the sign of a gap after the last file, or "".
func (f *Follower) detectGapAfterLast(next foundFile) string {
	f.searchErr = nil
	list := f.listRotated()
	own := nameAt(list, indexOfFile(list, *f.last))
	renamed := own == "" && indexOfFile(f.listSiblings(func(string) bool { return true }), *f.last) >= 0
	switch {
	case f.searchErr != nil || renamed:
		return ""
	case own == "":
		return fmt.Sprintf("the log that was read up to byte %d was deleted or moved away, and later ones may have been too "+
			"(if it was edited or replaced by a copy instead, as by sed -i, its lines and those of other such files are sent twice)", f.bytesRead())
	}
	list, _ = f.reorderRotated(list, own, f.last)
	from := indexOfName(list, own)
	return cmp.Or(f.describeMissingRotation(list, from, next), f.describeEmptiedFile(list[from+1:], next))
}

// describeChangedFile returns a text if a rotated file was modified well after the next log had been created, and else "". A compression
// may set the time too.
func (f *Follower) describeChangedFile(at foundFile) string {
	if len(at.later) == 0 || hasCompressedSuffix(at.name) {
		return ""
	}
	if rotated := creationTime(at.later[0].name); rotated.After(f.last.info.ModTime()) && at.info.ModTime().Sub(rotated) > errorGracePeriod {
		return "that file was changed after its rotation, and before it was read"
	}
	return ""
}

const (
	// creationDelay is the time in which a program creates an empty copy.
	creationDelay = 20 * time.Millisecond
	// reopenDelay is the time in which a logger opens a new log. It may truncate it then.
	reopenDelay = time.Second
)

// describeEmptiedFile returns a text if one of the empty files before next was modified, so that it may have had lines, and else "".
func (f *Follower) describeEmptiedFile(list []foundFile, next foundFile) string {
	for _, at := range list {
		if at.isSameFile(next) {
			break
		}
		born := creationTime(at.name)
		if !at.isEmpty() || born.IsZero() {
			continue
		}
		opened := slices.MinFunc([]time.Time{born.Add(reopenDelay), creationTime(next.name), creationTime(f.Path)}, time.Time.Compare)
		emptyUntil := latest(born.Add(creationDelay), opened)
		if known := f.finished.newestEmpty; known != nil && known.hasIdentityOf(FinishedFile{Inode: inode(at.info), Born: born}) {
			emptyUntil = known.Modified
		} else if at.info.Size() > 0 { // an archive may have the modification time of a log that ended when the next one was created
			ended := creationTime(next.name)
			if f.last == nil || ended.Before(f.last.info.ModTime()) || !at.info.ModTime().Before(born) {
				continue
			}
			emptyUntil = ended.Add(time.Second)
		}
		if at.info.ModTime().After(emptyUntil) {
			return at.name + " is empty, but was truncated or touched before it was read"
		}
	}
	return ""
}

// detectGapAfterEmptyLog returns the sign of a gap after a log that was empty when an earlier process saw it, or "".
func (f *Follower) detectGapAfterEmptyLog(saved *SavedFile, next foundFile) string {
	if saved.hasInodeOf(next) || saved.LinkTarget != f.relativeTarget(f.linkTarget()) {
		return ""
	}
	list := f.listRotated()
	if i := slices.IndexFunc(list, next.isSameFile); i > 0 {
		return f.describeMissingRotation(list, i-1, next)
	} else if i < 0 && len(list) > 0 {
		if sign := f.describeMissingRotation(list, len(list)-1, next); sign != "" {
			return sign
		}
	}
	born := creationTime(f.Path) // zero without a log, which shows no copy
	copied := hasCompressedSuffix(next.name) || len(list) > 0 && !born.IsZero() && !creationTime(list[len(list)-1].name).Before(born)
	if copied || saved.Born.IsZero() { // then no file has kept its identity
		return ""
	}
	if slices.ContainsFunc(f.listNearby(time.Time{}), func(at foundFile) bool {
		return f.isRotated(filepath.Base(at.name)) && at.isEmpty() && at.info.ModTime().Unix() >= saved.Born.Unix()
	}) {
		return "" // it was moved to a subfolder
	}
	return "the log that was empty when omnibus last saw it, or unreadable, has since been deleted or moved away"
}

func (at *foundFile) isSameFile(other foundFile) bool { return os.SameFile(at.info, other.info) }

// describeMissingRotation returns a text if the numbers of the rotated files have a gap between list[from] and next, and else "".
func (f *Follower) describeMissingRotation(list []foundFile, from int, next foundFile) string {
	numbers := make([]int, len(list))
	for i, at := range list {
		text, _ := f.rotationSuffixOf(filepath.Base(at.name))
		n := numbersInName(text)
		if len(n) != 1 || n[0] >= counterMax || i < from && hasStaleNumber(list, i) {
			numbers[i] = -1
			continue
		}
		numbers[i] = n[0]
	}
	if from >= 0 && numbers[from] >= 0 && hasStaleNumber(list, from) && !hasArchiveBefore(list, from) {
		return list[from].name + " was decompressed, so its number does not show how many rotations have followed, and no older archive is left"
	}
	to := slices.IndexFunc(list, next.isSameFile)
	if log, err := sysfile.Stat(f.Path); to < 0 && err == nil && os.SameFile(log, next.info) {
		numbers, list, to = append(numbers, -1), append(list, next), len(list)
	}
	for i := from; i < to; i++ {
		if numbers[i] == 1 && numbers[i+1] < 0 && f.last != nil && f.last.order.FromZero && !slices.Contains(numbers, 0) &&
			!f.hasSeparateFile(filepath.Dir(list[i].name), 0) {
			return "there is no file with the number 0 after " + list[i].name
		}
		if text, _ := f.rotationSuffixOf(filepath.Base(list[i+1].name)); numbers[i] == 23 && digits.FindString(text) == "00" { // hours
			continue
		}
		// They count down to 1 or 0. Numbers that count up leave a single 2 at most once.
		if numbers[i+1] < 0 && (i == 0 && numbers[i] == 2 || i > 0 && numbers[i-1] > numbers[i] && numbers[i] > 1) {
			numbers[i+1] = 0
		}
		if low := min(numbers[i], numbers[i+1]); low >= 0 && max(numbers[i], numbers[i+1]) > low+1 && !slices.Contains(numbers, low+1) &&
			!f.hasSeparateFile(filepath.Dir(list[i].name), low+1) {
			return fmt.Sprintf("there is no file with the number %d between %s and %s", low+1, list[i].name, list[i+1].name)
		}
	}
	return ""
}

// hasStaleNumber reports whether list[i] was decompressed before a later rotation. logrotate renames and deletes only the archives.
func hasStaleNumber(list []foundFile, i int) bool {
	at := list[i]
	return !hasCompressedSuffix(at.name) && creationTime(at.name).After(at.info.ModTime()) && slices.ContainsFunc(list[i+1:], func(later foundFile) bool {
		return hasCompressedSuffix(later.name) && later.info.ModTime().UnixNano() > lastChange(at.info)
	})
}

// hasArchiveBefore reports whether an archive is at least as old as list[i]. Then no later one has expired.
func hasArchiveBefore(list []foundFile, i int) bool {
	return slices.ContainsFunc(list, func(at foundFile) bool {
		return hasCompressedSuffix(at.name) && !at.info.ModTime().After(list[i].info.ModTime())
	})
}

// hasSeparateFile reports whether a rotated file with this number is sent as a file of its own, so that listRotated lacks it.
func (f *Follower) hasSeparateFile(folder string, number int) bool {
	entries, _ := f.dirEntries(folder)
	return f.Neighbors != nil && slices.ContainsFunc(entries, func(entry os.DirEntry) bool {
		text, _ := f.rotationSuffixOf(entry.Name())
		return slices.Equal(numbersInName(text), []int{number}) && f.Neighbors.Selects(filepath.Join(folder, entry.Name()))
	})
}

// ReportTruncatedEmptyLog warns if a log that was empty at a modification time is empty with a later one, and has no copy nearby.
func ReportTruncatedEmptyLog(config Config, modified time.Time) {
	f := newFollower(config)
	f.resolveSymlinks()
	log, err := sysfile.Stat(f.Path)
	if err == nil && log.Size() == 0 && log.ModTime().After(modified) && !f.wasRotatedSince(modified) {
		f.Notify(f.Path + " is still empty, but was truncated or touched since it was last read: if it had lines meanwhile, they are missing; " +
			"if it is copied to another folder, name that with --olddir")
	}
}

// ReportTruncatedNewLog is ReportTruncatedEmptyLog for a log that is seen for the first time, if it was created since a time.
func ReportTruncatedNewLog(config Config, since time.Time) {
	if born := creationTime(config.Path); !born.IsZero() && !born.Before(since) {
		ReportTruncatedEmptyLog(config, born.Add(reopenDelay))
	}
}

// ReportListedRotation warns of a truncation, or a gap in the numbers, for a log that is not followed. saved is the log when it had a
// modification time, and has been rotated or was empty.
func ReportListedRotation(config Config, saved SavedFile, modified time.Time, isListed func(name string) bool) {
	f := newFollower(config)
	list := f.listRotated()
	first := slices.IndexFunc(list, func(at foundFile) bool {
		return saved.hasInodeOf(at) || !at.isOlderThan(modified) && !at.isEmpty() && (saved.Bytes > 0 || creationTime(at.name).After(modified))
	})
	log, err := sysfile.Stat(f.Path)
	if err != nil {
		return
	}
	next := foundFile{name: f.Path, info: log}
	if saved.Bytes == 0 {
		saved.Since = modified
		f.reportListedEmptyLog(foundFile{name: f.Path, info: log, part: &saved}, list, isListed)
	}
	if ReportTruncatedNewLog(config, latest(saved.Born.Add(1), modified)); first < 0 {
		return
	}
	if f.compareWithPath(list[first]) != logContinued {
		f.reportCopyOfSavedFile(list[first], &saved)
	}
	from := first
	if saved.Bytes == 0 && !saved.hasInodeOf(list[first]) { // it may be a later log
		from = max(0, first-1)
	}
	sign := cmp.Or(f.describeMissingRotation(list, from, next), describeMissingDate(list, first, len(list)-1), f.describeEmptiedFile(list[first+1:], next))
	if sign != "" {
		f.Notify(missingFilesMessage(f.Path, sign))
	} else {
		f.reportLateCreation(list, first, next)
	}
}

// reportListedEmptyLog warns of the signs that a log has got lines and lost them since it was empty. log.part is the log of that time.
func (f *Follower) reportListedEmptyLog(log foundFile, rotated []foundFile, isListed func(name string) bool) {
	saved := log.part
	empty := FinishedFile{Inode: saved.Inode, Born: saved.Born, LastRotation: saved.Since}
	if !saved.hasInodeOf(log) && wasEmptiedAgain(rotated, saved.Since) {
		f.Notify(emptiedAgainMessage(f.Path))
	} else if len(rotated) > 1 && empty.mayHaveExpired(rotated) {
		f.Notify(expiredMessage(f.Path))
	}
	for _, name := range f.findCopiesOfEmptyLog(log) {
		if !isListed(name) && indexOfName(f.checkedFiles(f.listNearby(saved.Since)), name) < 0 {
			f.Notify(fmt.Sprintf("%s is not sent, but may have lines that %s got since the last run: if so, list it too", name, f.Path))
		}
	}
}

func missingFilesMessage(next, sign string) string {
	return fmt.Sprintf("lines that were written before %s may be missing: %s: configure the logger to keep more files, or name their folder with --olddir", next, sign)
}

// ReportUnseenRotations warns if a log that did not exist at some time has rotated files, and none from before that time. Nothing
// shows then that the oldest one was its first.
func ReportUnseenRotations(config Config, absent time.Time) {
	f := newFollower(config)
	list := slices.DeleteFunc(f.listRotated(), func(at foundFile) bool { return !IsCopyName(at.name, f.resolved, true) })
	if len(list) > 0 && !slices.ContainsFunc(withoutStrays(list), func(at foundFile) bool { return at.isOlderThan(absent) }) {
		f.Notify(fmt.Sprintf("%s was rotated before it was first read: if the logger has deleted files older than %s, their lines are missing",
			f.Path, list[0].name))
	} else if f.Neighbors == nil { // otherwise the caller checks the folders
		f.reportDeniedFolder(foundFile{name: f.Path}, f.findDeniedFolder(absent))
	}
}
