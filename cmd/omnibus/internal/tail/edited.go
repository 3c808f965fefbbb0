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
	if err != nil || isFileUnchanged(info, c.info) || !r.isAtPath(&r.fileIdentity) {
		return false
	}
	_, err = r.file.Seek(0, io.SeekStart)
	c.info, c.edited = info, err == nil && !r.sum.isPrefixOf(r.file) && r.isLastReadUnchanged() // Read finds a truncation
	return c.edited
}

func editedMessage(path string) string {
	return path + " no longer has the text that was read, and is sent from the beginning: if it was edited, lines are sent twice"
}
