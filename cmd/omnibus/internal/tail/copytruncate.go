package tail

import (
	"fmt"
	"io"
	"os"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A log that begins with all of its copy was either not truncated, or was filled with the same text again. This file decides
// which.

// copyOutcome is what happened to a log after it was copied.
type copyOutcome int

const (
	logContinued copyOutcome = iota
	logTruncated
	logInDoubt // it counts as truncated, so that no line is skipped
	logUnknown // the copy cannot be read to its end
)

// compareCopyWithLog returns what happened to the log after the copy was made.
func (f *Follower) compareCopyWithLog(copied foundFile, log *os.File) copyOutcome {
	all, err := copied.fingerprint()
	if err != nil {
		return logUnknown
	}
	if _, err := log.Seek(0, io.SeekStart); err != nil || !all.isPrefixOf(log) {
		return logTruncated
	}
	info, err := log.Stat()
	if err != nil {
		return logInDoubt
	}
	made := copied.info.ModTime()
	if hasCompressedSuffix(copied.name) && made.Nanosecond() == 0 { // some compressors keep whole seconds
		made = made.Add(time.Second)
	}
	switch {
	case f.wasEmptyLog(foundFile{name: f.Path, info: info}) && !f.finished.emptyLog.Modified.Before(made): // it was seen empty after the copy
		return logTruncated
	case info.Size() == all.Bytes && info.ModTime().After(made) && !wasWrittenDuringCopy(copied, log, info): // it was written to, but has not grown
		return logInDoubt
	case info.Size() > all.Bytes && hasRepetitiveLines(io.NewSectionReader(log, 0, info.Size()), all.Bytes, f.Delimiter):
		return logInDoubt
	}
	return logContinued
}

// wasWrittenDuringCopy reports whether the last write to a log with times in its lines preceded an archive's creation. logrotate gives that the
// modification time that the log had before the copying.
func wasWrittenDuringCopy(copied foundFile, log *os.File, info os.FileInfo) bool {
	head, _ := io.ReadAll(io.NewSectionReader(log, 0, headBytes))
	return hasCompressedSuffix(copied.name) && !info.ModTime().After(creationTime(copied.name)) && hasTime(head)
}

// compareWithPath is compareCopyWithLog for the file at the path.
func (f *Follower) compareWithPath(copied foundFile) copyOutcome {
	log, err := sysfile.Open(f.Path)
	if err != nil {
		return logTruncated
	}
	defer log.Close()
	return f.compareCopyWithLog(copied, log)
}

func (f *Follower) reportTruncatedAndRefilled(at foundFile) {
	if at.doubted {
		f.reportedCopy = true
		f.Notify(fmt.Sprintf("%s begins with all the text of its copy %s, and may have been truncated and filled with the same lines: "+
			"sending the rest of the copy, and then %[1]s from its beginning; if it was not truncated, the lines of the copy are sent twice. "+
			"To avoid this ambiguity, put a timestamp in each line, or rotate by renaming", f.Path, at.name))
	}
}

// reportTruncation warns that a copy has taken the log's place. No reader can know what the log got between the copy and the truncation.
func (f *Follower) reportTruncation(copied foundFile) {
	f.Notify(fmt.Sprintf("%s was truncated after its copy %s of %s: any lines that it got in between are lost; to rule that out, rotate by renaming",
		f.Path, copied.name, copied.info.ModTime().Format(time.RFC3339)))
}

// reportCopyOfSavedFile calls reportTruncation if the saved file is still the log, and another file has its text.
func (f *Follower) reportCopyOfSavedFile(at foundFile, saved *SavedFile) {
	if log, err := sysfile.Stat(f.Path); err == nil && saved.End == 0 && !os.SameFile(log, at.info) && !creationTime(at.name).Before(saved.Born) &&
		saved.IsSameFile(LocationHints{Inode: inode(log), Born: creationTime(f.Path)}) {
		f.reportTruncation(at)
	}
}

// reportCopyOfUnreadLog is reportCopyOfSavedFile for a log that was created after the last file.
func (f *Follower) reportCopyOfUnreadLog(next foundFile) {
	if next.part != nil || f.last == nil || isFileAt(next.info, f.Path) {
		return
	}
	born := creationTime(f.Path)
	outlived := !hasCompressedSuffix(next.name) && creationTime(next.name).Sub(born) > overlapMax && next.info.ModTime().Sub(born) > overlapMax
	if born.After(f.last.born) && (outlived || f.history.wasTruncated(next)) {
		f.reportTruncation(next)
	} else if empty := f.finished.emptyLog; empty != nil {
		f.reportCopyOfSavedFile(next, &SavedFile{LocationHints: LocationHints{Inode: empty.Inode, Born: empty.Born}})
	}
}

// wasTruncated reports whether the log was seen with the text of a copy, and then as the same file without it.
func (s *pathHistory) wasTruncated(copied foundFile) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := s.indexOf(copied)
	return i >= 0 && i+1 < len(s.list) && os.SameFile(s.list[i].info, s.list[i+1].info) && s.list[i].born.Equal(s.list[i+1].born)
}

// reportCopiedWithoutTruncation reports that lines are skipped because a copy has them, unless it has done so for this copy or a later one.
func (f *Follower) reportCopiedWithoutTruncation(copied foundFile) {
	if made := copied.info.ModTime().Truncate(time.Second); made.After(f.reportedContinued) {
		f.reportedContinued = made
		f.Notify(fmt.Sprintf("%s begins with all the text of its copy %s of %s, and is assumed not to be truncated: those lines are sent once. "+
			"If it was truncated and got the same lines again, send the copy in a separate run", f.Path, copied.name, made.Format(time.RFC3339)))
	}
}

// fingerprint returns the sum of the file's text, without room that was allocated ahead.
func (at *foundFile) fingerprint() (all Fingerprint, err error) {
	var blank int64
	err = at.withContent(func(text io.Reader) (err error) {
		all, blank, err = fingerprintOf(text)
		return err
	})
	if blank < bomBytesMax { // the end of a UTF-16 character
		all.addNULs(blank)
	}
	return all, err
}

// distinctMax is the number of different lines above which a text is not expected to recur.
const distinctMax = 64

// hasRepetitiveLines reports whether the first size bytes of a text have few different lines, on average each at least twice. Further
// repetitions directly after these bytes count too.
func hasRepetitiveLines(text io.Reader, size int64, delimiter []byte) bool {
	lines := newLineScanner(text, delimiter)
	seen := make(map[string]bool)
	for count := 1; lines.Scan(); count++ {
		if !seen[string(lines.Bytes())] {
			if size <= 0 || len(seen) == distinctMax {
				return false
			}
			seen[lines.Text()] = true
		}
		if size -= int64(len(lines.Bytes())); size <= 0 && count >= 2*len(seen) {
			return true
		}
	}
	return false
}
