package tail

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"
)

// verifyBytesPerSecond is the average rate at which a file that changes is read again, to find an edit that keeps its length.
const verifyBytesPerSecond = 100 << 10

// editCheck is the state of wasEdited.
type editCheck struct {
	at     time.Time
	info   os.FileInfo // the file before the text was last read or compared
	edited bool
	// touched is set if only the modification time had changed at the last check. An append sets that before the size.
	touched bool
}

// wasEdited reports whether the file at the path has other text than was read. It must be called at the end of the file.
func (r *reader) wasEdited() bool {
	c := &r.editCheck
	interval := time.Duration(1+r.sum.Bytes/verifyBytesPerSecond) * time.Second
	if c.edited || !r.plain || r.end > 0 || time.Since(c.at) < interval {
		return c.edited
	}
	c.at = time.Now()
	info, err := r.file.Stat()
	if err != nil {
		return false
	}
	sameSize := info.Size() == c.info.Size() && info.Size() == r.sum.Bytes
	if c.touched && sameSize {
		r.Notify(TouchedMessage(r.Path))
	}
	if c.touched = false; isFileUnchanged(info, c.info) || !r.isAtPath(&r.fileIdentity) {
		return false
	}
	_, err = r.file.Seek(0, io.SeekStart)
	sameText := err != nil || r.sum.isPrefixOf(r.file)
	c.touched = sameText && sameSize && info.Size() > 0 && os.SameFile(info, c.info)
	c.info, c.edited = info, !sameText && r.isLastReadUnchanged() // Read finds a truncation
	return c.edited
}

// TouchedMessage returns the warning for a file of which only the modification time has changed.
func TouchedMessage(path string) string {
	return path + " was touched, or overwritten with the same text, which is not sent again: give new records a new file, or a time in each line"
}

func editedMessage(path string) string {
	return path + " no longer has the text that was read, and is sent from the beginning: if it was edited, lines are sent twice"
}

// sharedLinesMin is the number of lines from which a log is not expected to share most of them with the rotated file before it.
const sharedLinesMin = 16

// reportEditedWithBackup gives the warning of EditedWithBackup for the log that is opened next.
func (f *Follower) reportEditedWithBackup(log foundFile) {
	if log.name != f.Path || log.part != nil || f.last == nil || f.last.info == nil {
		return
	}
	for _, at := range f.listSiblings(func(name string) bool { return name != filepath.Base(f.Path) }) {
		if !hasInodeAndBirthTime(at, f.last.info, f.last.born) {
			continue
		}
		if message := EditedWithBackup(f.Config, at.name); message != "" {
			f.Notify(message)
		}
		return
	}
}

// EditedWithBackup returns a warning if a new log has most of the first lines of the previous one, which was renamed to backup.
// sed -i.bak leaves such files, and they look like a rotation. Otherwise it returns "".
func EditedWithBackup(config Config, backup string) string {
	f := newFollower(config)
	f.resolveSymlinks()
	before, now, shared := firstLines(backup, f.Delimiter), firstLines(f.Path, f.Delimiter), 0
	for line := range before {
		if now[line] {
			shared++
		}
	}
	if 2*shared <= len(before) || shared < sharedLinesMin && f.isRotated(filepath.Base(backup)) {
		return ""
	}
	return fmt.Sprintf("%s has lines that were sent from %s, but may be a new log, so it is sent from its beginning: "+
		"if it was edited or restored, lines are sent twice", f.Path, backup)
}

// firstLines returns the set of the complete lines in the first bufferBytes of a file.
func firstLines(name string, delimiter []byte) map[string]bool {
	var head []byte
	at := foundFile{name: name}
	at.withContent(func(text io.Reader) (err error) { // a file that cannot be read has no lines
		head, err = io.ReadAll(io.LimitReader(text, bufferBytes))
		return err
	})
	lines := make(map[string]bool)
	for line := range bytes.SplitAfterSeq(head, delimiter) {
		if bytes.HasSuffix(line, delimiter) {
			lines[string(line)] = true
		}
	}
	return lines
}
