package folder

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// orderCheck checks the result of ordering files, whatever has gone wrong: no file is sent after one that was begun after it had ended.
type orderCheck struct {
	begun, modified   turnKey   // the greatest of the sent files
	reported, guessed time.Time // of the last warnings
}

// record records that lines of a file were stored.
func (c *orderCheck) record(at *progress) {
	key := turnKey{at.Modified.UnixNano(), at.Path}
	if key.compare(c.modified) > 0 {
		c.modified = key
	}
	if !at.Part.Born.IsZero() {
		key.time = min(key.time, at.Part.Born.UnixNano())
	}
	if key.compare(c.begun) > 0 {
		c.begun = key
	}
}

// findNewer returns the path of a sent file that should have followed one, or "". A new file with an equal or future time is
// compared with modification times, because creation times do not place it.
func (c *orderCheck) findNewer(at *progress) string {
	key := turnKey{at.Modified.UnixNano(), at.Path}
	if at.Lines == 0 && (at.Modified.After(time.Now()) || key.time == c.modified.time) && key.compare(c.modified) < 0 && key.path != c.modified.path {
		return c.modified.path
	}
	if at.Lines == 0 && (hasEarlierDate(at.Path, c.modified.path) || hasEarlierNumber(at.Path, c.modified.path)) {
		return c.modified.path
	}
	if at.Modified.Nanosecond() == 0 { // some compressors round it
		key.time += int64(time.Second - 1)
	}
	if key.time < c.begun.time {
		return c.begun.path
	}
	return ""
}

// isGuess reports whether only the alphabet, a date that does not begin with the year, or a number before a time in the name, places a new
// file after the last one.
func (c *orderCheck) isGuess(at *progress) bool {
	last := c.modified
	if at.Lines > 0 || last.path == "" || at.Modified.UnixNano() != last.time || at.Path == last.path {
		return false
	}
	words := func(path string) string { return digits.ReplaceAllString(withoutExtension(path), "") }
	timeOf := func(path string) string { return timeInName.FindString(filepath.Base(path)) }
	return words(at.Path) != words(last.path) || yearLast.MatchString(at.Path) || timeOf(at.Path) < timeOf(last.path)
}

var (
	digits     = regexp.MustCompile(`[-._]?[0-9]+`)
	timeInName = regexp.MustCompile(`20\d\d-?\d\d-?\d\d[-._T]?\d\d[-:]?\d\d([-:]?\d\d)?|1\d{9,}`)
	digitRuns  = regexp.MustCompile(`[0-9]+`)
	yearLast   = regexp.MustCompile(`(^|\D)\d\d?[-._]?\d\d?[-._]?20\d\d(\D|$)`)
)

// hasEarlierDate reports whether two paths differ only in their numbers, and the first has the earlier date.
func hasEarlierDate(path, other string) bool {
	date := tail.DateOf(path)
	return date != "" && date < tail.DateOf(other) && tail.SeriesName(path) == tail.SeriesName(other)
}

// sequenceStepMax is the greatest difference of two numbers that are more likely a sequence than random ids.
const sequenceStepMax = 100

// hasEarlierNumber is hasEarlierDate for a sequence number or a time of day. The numbers of logs and rotated files are no sequence.
func hasEarlierNumber(path, other string) bool {
	if tail.HasLogName(path) || filepath.Dir(path) != filepath.Dir(other) || filepath.Ext(seriesOf(path)) != "" || tail.SeriesName(path) != tail.SeriesName(other) {
		return false
	}
	own, others := digitRuns.FindAllString(path, -1), digitRuns.FindAllString(other, -1)
	for i := range min(len(own), len(others)) {
		n, _ := strconv.ParseInt(own[i], 10, 64) // numbers that are too long count as equal
		m, _ := strconv.ParseInt(others[i], 10, 64)
		if n != m {
			return n < m && (m-n <= sequenceStepMax || tail.DateOf(filepath.Base(path)) != "")
		}
	}
	return false
}

// orderCheckFor returns the check for an entry's next session. A log that waits for no other file is compared only with its own files.
// One with a name like orders.json may be a spool's file that was archived under a dated name.
func (r *runner) orderCheckFor(e *fileEntry) *orderCheck {
	if r.takesTurn(e) || r.Ordered && (e.after != nil || !tail.HasLogName(e.Path)) {
		return &r.order.check
	}
	return new(orderCheck)
}

// checkOrder must be called before records with keys are stored. A rotated log has no order among other logs.
func (r *fileReader) checkOrder() {
	info := r.file.Position().Info
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.orderCheck
	newer := c.findNewer(&r.at)
	separate := r.observed.Rotated != 0 && tail.HasLogName(r.at.Path) && tail.HasLogName(newer) && withoutDate(newer) != withoutDate(r.at.Path)
	if newer != "" && !separate && time.Since(c.reported) > reportInterval {
		c.reported = time.Now()
		if newer == r.at.Path {
			newer = "another file of this log"
		}
		r.Notify(fmt.Sprintf("%s is sent after %s, although it is older by its modification time or name: records with the same key may be out of order",
			r.at.Path, newer))
	}
	if c.isGuess(&r.at) && time.Since(c.reported) > reportInterval && time.Since(c.guessed) > reportInterval {
		c.guessed = time.Now()
		r.Notify(tail.EqualTimesMessage(r.at.Path, c.modified.path))
	}
	isLog := r.follower != nil || tail.HasLogName(r.at.Path)
	if info != nil && !(isLog && tail.HasCompressedName(info.Name())) { // that may have the time of its compression
		c.record(&r.at)
	}
}
