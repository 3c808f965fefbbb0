package tail

import (
	"io"
	"os"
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

// reportLateEdit is the last check of a file that has left the path, and can no longer be read again as the log.
func (r *reader) reportLateEdit() {
	c := &r.editCheck
	if !r.plain || isFileUnchanged(r.info, c.info) && !c.touched {
		return
	}
	sameSize := r.info.Size() == c.info.Size() && r.info.Size() == r.sum.Bytes && r.sum.Bytes > 0 && os.SameFile(r.info, c.info)
	c.info, c.touched = r.info, false
	if sameText := r.sum.isPrefixOf(io.NewSectionReader(r.file, 0, r.sum.Bytes)); sameText && sameSize {
		r.Notify(TouchedMessage(r.Path))
	} else if !sameText && r.isLastReadUnchanged() {
		r.Notify(r.file.Name() + " was edited after it was read, and then rotated or deleted: the changed lines may be missing")
	}
}

// TouchedMessage returns the warning for a file of which only the modification time has changed.
func TouchedMessage(path string) string {
	return path + " was touched, or overwritten with the same text, which is not sent again: give new records a new file, or a time in each line; " +
		"if it had other lines meanwhile, as with copytruncate to a folder that --olddir does not name, they are missing"
}

func editedMessage(path string) string {
	return path + " no longer has the text that was read, and is sent from the beginning: if it was edited, lines are sent twice"
}

func editedOrDeletedMessage(path string) string {
	return editedMessage(path) + "; if it was deleted, a log that existed only for a moment after it may be missing"
}
