package tail

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// logrotate can copy a log in place of renaming it:
//
//	copy         app.log ⇒ app.log.1, and app.log continues
//	renamecopy   app.log → app.log.tmp ⇒ app.log.1, and app.log.tmp is removed
//
// This file distinguishes such a copy from the next log.

// copySuffix is the ending that renamecopy adds to the name of a log until the copy is complete.
const copySuffix = ".tmp"

// isBeingCopied reports whether the file has the temporary name that renamecopy gives it. All rotated files are older then.
func (f *Follower) isBeingCopied(of fileIdentity) bool {
	info, err := sysfile.Stat(f.Path + copySuffix)
	return err == nil && hasInodeAndBirthTime(foundFile{name: f.Path + copySuffix, info: info}, of.info, of.born)
}

// hasTempCopyFile reports whether a log that followed a file has the temporary name.
func (f *Follower) hasTempCopyFile(of fileIdentity) bool {
	info, err := sysfile.Stat(f.Path + copySuffix)
	return err == nil && info.Size() > 0 && !info.ModTime().Before(of.since) && !f.isBeingCopied(of)
}

// ErrCopyPending means that the oldest unread file of a log is not known before renamecopy has made its copy.
var ErrCopyPending = errors.New("a rotated file is being copied")

// hasUncopiedPredecessor reports whether a search by time for a file without saved text would miss a log that has the temporary name. An
// upload of that name is created after the file that it replaces.
func (f *Follower) hasUncopiedPredecessor(saved *SavedFile) bool {
	at := foundFile{name: f.Path + copySuffix}
	if at.info, _ = sysfile.Stat(at.name); at.info == nil || at.info.Size() == 0 || saved.hasInodeOf(at) {
		return false
	}
	if changed := time.Unix(0, lastChange(at.info)); changed.Before(saved.Since) && time.Since(changed).Abs() > CopyTimeout {
		return false
	}
	log, err := sysfile.Stat(f.Path)
	if err != nil {
		return true
	}
	if born, next := creationTime(at.name), creationTime(f.Path); !born.IsZero() && !next.IsZero() {
		return born.Before(next)
	}
	return log.Size() == 0 || !at.info.ModTime().After(log.ModTime())
}

// withoutIncompleteCopy removes the copy of the file with the temporary name. Until it is complete, it would pass for a shorter log.
func (f *Follower) withoutIncompleteCopy(rotated []foundFile) []foundFile {
	if len(rotated) == 0 {
		return rotated
	}
	original := foundFile{name: f.Path + copySuffix}
	if original.info, _ = sysfile.Stat(original.name); original.info == nil {
		return rotated
	}
	return slices.DeleteFunc(rotated, func(at foundFile) bool {
		if at.info.Size() >= original.info.Size() || at.info.ModTime().Before(original.info.ModTime()) || hasCompressedSuffix(at.name) {
			return false
		}
		head, err := at.headFingerprint()
		return err == nil && (original.hasPrefix(&head) || original.wasMovedOrDeleted())
	})
}

// mayBeIncompleteCopy reports whether a rotated file that was written recently has only the beginning of an open one, as while a script
// copies that.
func (f *Follower) mayBeIncompleteCopy(at foundFile, of fileIdentity) bool {
	return at.name != f.Path && !hasCompressedSuffix(at.name) && at.info.Size() < of.sum.Bytes &&
		time.Since(at.info.ModTime()).Abs() <= CopyTimeout && at.beginsLike(of)
}

// isAbandonedArchive reports whether a file is what an interrupted compression has left of an open one.
func (f *Follower) isAbandonedArchive(at foundFile, of fileIdentity) bool {
	if !hasCompressedSuffix(at.name) || time.Since(at.info.ModTime()) <= CopyTimeout || !at.beginsLike(of) {
		return false
	}
	if !containsFile(f.abandoned, at) && at.isTruncatedArchive() {
		f.abandoned = append(f.abandoned, at)
	}
	return containsFile(f.abandoned, at)
}

// beginsLike reports whether the first readable text of a file is that of an open one. A later log may have the same banner, but not the
// same times.
func (at *foundFile) beginsLike(of fileIdentity) bool {
	if of.file == nil {
		return false
	}
	var head []byte
	at.withContent(func(text io.Reader) (err error) {
		head, err = io.ReadAll(io.LimitReader(text, headBytes))
		return err
	})
	original, _ := io.ReadAll(io.NewSectionReader(of.file, 0, int64(len(head))))
	return bytes.Equal(head, original) && hasTime(head)
}

// CopyTimeout is how long a copy or a compression may make no progress. logrotate runs its scripts before it copies.
const CopyTimeout = time.Minute

// isCopyPending reports whether the copy of the log with the temporary name may still come or grow. Until it is complete, the rotated
// files lack that log.
func (f *Follower) isCopyPending() bool {
	name := f.Path + copySuffix
	info, err := sysfile.Stat(name)
	if err != nil { // it was removed after the listing
		return true
	}
	if containsFile(f.abandoned, foundFile{info: info}) {
		return false
	}
	if f.copying.unchangedFor(append(f.listAllRotated(), foundFile{info: info})) < CopyTimeout {
		return true
	}
	f.abandoned = append(f.abandoned, foundFile{info: info})
	f.Notify(fmt.Sprintf("%s has the name that logrotate's renamecopy gives a log, but no copy is in progress, so the log continues without it: "+
		"if it contains log lines, they may be missing, or be sent late or twice; check the topic before you send it in a separate run", name))
	return false
}

// matchesFingerprint reports whether the file begins with the text that was read of another file. A short text, such as the column names
// of a table, may begin several files, so the file must then have no further text. A compressed file may have more, because
// only complete logs are compressed.
func (at *foundFile) matchesFingerprint(sum *Fingerprint) bool {
	return at.hasPrefix(sum) && (!sum.mayBeHeader() || hasCompressedSuffix(at.name) || TextEnd(at.name, at.info.Size()) <= sum.Bytes)
}

// followsLaterLog reports whether another log came between a file and what seems to be its copy. Logs that are empty, or have only a
// header, all look alike.
func followsLaterLog(copied foundFile, list []foundFile, of fileIdentity) bool {
	if of.order.Untimed || of.order.Older == nil || !of.sum.mayBeHeader() && of.earlierCopy == nil {
		return false
	}
	return slices.ContainsFunc(list, func(at foundFile) bool {
		if modified := at.info.ModTime(); !modified.After(of.info.ModTime()) || !modified.Before(copied.info.ModTime()) || !isSameSeries(at, copied) {
			return false
		}
		head, err := at.headFingerprint()
		return err == nil && (head.Head == of.sum.Head || !slices.Contains(of.order.Older, head.Head)) && !at.isPrefixOfAny([]foundFile{copied})
	})
}

// isSameSeries reports whether two names differ only in their numbers and their compression.
func isSameSeries(a, b foundFile) bool {
	return digits.ReplaceAllString(trimCompressedSuffix(a.name), "0") == digits.ReplaceAllString(trimCompressedSuffix(b.name), "0")
}

func (at *foundFile) headFingerprint() (head Fingerprint, err error) {
	err = at.withContent(func(text io.Reader) error {
		head, _, err = headFingerprintOf(text)
		return err
	})
	return head, err
}

// leadingFingerprint is like headFingerprint, but covers more than any header.
func (at *foundFile) leadingFingerprint() (sum Fingerprint, err error) {
	err = at.withContent(func(text io.Reader) error {
		sum, _, err = fingerprintOf(io.LimitReader(text, headerBytesMax+headBytes))
		return err
	})
	if err == nil && sum.Bytes == 0 { // it may begin with more NULs
		return at.headFingerprint()
	}
	return sum, err
}

// resolveCopy returns the file at the path if copied is a copy of its earlier content, and else copied. The copy must be the
// newer file.
func (f *Follower) resolveCopy(copied foundFile, newest os.FileInfo) foundFile {
	at := foundFile{name: f.Path, info: newest}
	begun := creationTime(f.Path)
	if newest == nil || begun.IsZero() || !begun.Before(creationTime(copied.name)) {
		return copied
	}
	head, err := copied.headFingerprint()
	if err != nil || !at.hasPrefix(&head) { // a cheap check before reading the whole copy
		return copied
	}
	if hasCompressedSuffix(copied.name) && !head.IsDistinctive() && copied.isOlderThan(begun) && !newest.ModTime().Before(begun) {
		return copied // it had ended when the log was created, so they only have the same banner
	}
	verdict := f.compareWithPath(copied)
	if verdict == logContinued {
		f.reportCopiedWithoutTruncation(copied)
		return at
	}
	copied.doubted = verdict == logInDoubt
	return copied
}

// wasTruncatedAfter reports whether a later copy has text that the log lacks. The log may still begin with all of the earlier copy, if
// that has only a header.
func (f *Follower) wasTruncatedAfter(copied foundFile, rotated []foundFile, log foundFile) bool {
	rotated = f.namedLike(copied.name, rotated)
	i := indexOfName(rotated, copied.name)
	return i >= 0 && slices.ContainsFunc(rotated[i+1:], func(at foundFile) bool {
		if !at.info.ModTime().After(copied.info.ModTime()) {
			return false
		}
		text, err := at.leadingFingerprint()
		return err == nil && !log.hasPrefix(&text)
	})
}

// withoutCopiesOfNewLog removes the last successors of a file if they are copies of a log that was created after it, and not truncated.
func (f *Follower) withoutCopiesOfNewLog(successors []foundFile, of fileIdentity, log os.FileInfo) []foundFile {
	if len(successors) == 0 || creationTime(f.Path).Before(of.info.ModTime()) {
		return successors
	}
	for i, at := range slices.Backward(successors) {
		if !at.isEmpty() && f.resolveCopy(at, log).name != f.Path {
			return successors[:i+1]
		}
	}
	return nil
}

// resolveBackup returns the file that continues a copy, if that is the saved file under a rotated name or its compressed form. Otherwise
// it returns copied. Such a copy is a backup that was made before the rotation.
func resolveBackup(copied, log foundFile, saved *SavedFile, candidates []foundFile) foundFile {
	if saved.Bytes == 0 || saved.Born.IsZero() || saved.hasInodeOf(copied) || saved.hasInodeOf(log) {
		return copied
	}
	for _, at := range candidates {
		laterLog := saved.mayBeHeader() && isSameSeries(at, copied) // it may only have the same banner
		if at.name == copied.name || !saved.hasInodeOf(at) && (!saved.IsDistinctive() || !hasCompressedSuffix(at.name) || laterLog) ||
			at.info.ModTime().Before(copied.info.ModTime()) || !at.hasPrefix(&saved.Fingerprint) {
			continue
		}
		if all, err := copied.fingerprint(); err == nil && at.hasPrefix(&all) {
			return at
		}
	}
	return copied
}
