package folder

import (
	"fmt"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// orderReportInterval is the least time between two warnings of an orderCheck.
const orderReportInterval = time.Hour

// orderCheck checks the result of ordering files, whatever has gone wrong: no file is sent after one that was begun after it had ended.
type orderCheck struct {
	newest   string // the path of the sent file that was begun last
	begun    time.Time
	reported time.Time
}

// record records that lines of a file were stored.
func (c *orderCheck) record(at *progress) {
	begun := at.Modified
	if born := at.Part.Born; !born.IsZero() && born.Before(begun) {
		begun = born
	}
	if begun.After(c.begun) {
		c.newest, c.begun = at.Path, begun
	}
}

// isLate reports whether a warning is due for lines of a file.
func (c *orderCheck) isLate(at *progress) bool {
	ended := at.Modified
	if ended.Nanosecond() == 0 { // some compressors round it
		ended = ended.Add(time.Second)
	}
	if !ended.Before(c.begun) || time.Since(c.reported) < orderReportInterval {
		return false
	}
	c.reported = time.Now()
	return true
}

// orderCheckFor returns the check for an entry's next session. A log that waits for no other file is compared only with its own files.
func (r *runner) orderCheckFor(e *fileEntry) *orderCheck {
	if r.takesTurn(e) || r.Ordered && e.after != nil {
		return &r.order.check
	}
	return new(orderCheck)
}

// checkOrder must be called before records with keys are stored.
func (r *fileReader) checkOrder() {
	info := r.file.Position().Info
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.orderCheck; c.isLate(&r.at) {
		newer := c.newest
		if newer == r.at.Path {
			newer = "another file of this log"
		}
		r.Notify(fmt.Sprintf("%s is sent after %s, although it is older by its modification time: records with the same key may be out of order",
			r.at.Path, newer))
	}
	isLog := r.follower != nil || r.entry.date != ""
	if info != nil && !(isLog && tail.HasCompressedName(info.Name())) { // that may have the time of its compression
		r.orderCheck.record(&r.at)
	}
}
