package folder

import (
	"fmt"
	"path/filepath"
	"regexp"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// orderCheck checks the result of ordering files, whatever has gone wrong: no file is sent after one that was begun after it had ended.
type orderCheck struct {
	begun, modified   turnKey   // the greatest of the sent files
	rotated           turnKey   // the greatest of those that were sent after their rotation, and so not by their own time
	reported, guessed time.Time // of the last warnings
	names             lastNames
}

// record records that lines of a file were stored.
func (c *orderCheck) record(at *progress) {
	key := turnKey{at.Modified.UnixNano(), at.Path}
	if key.path != c.modified.path {
		c.names.add(key)
	}
	if key.compare(c.modified) > 0 {
		c.modified = key
	}
	if key.time = at.begunBy().UnixNano(); key.compare(c.begun) > 0 {
		c.begun = key
	}
}

// begunBy returns the earliest time at which the file is known to have existed.
func (p *progress) begunBy() time.Time {
	if born := p.Part.Born; !born.IsZero() && born.Before(p.Modified) {
		return born
	}
	return p.Modified
}

// findNewer returns the path of a sent file that should have followed one, or "". A new file with an equal or future time is
// compared with modification times, because creation times do not place it.
func (c *orderCheck) findNewer(at *progress) string {
	key := turnKey{at.Modified.UnixNano(), at.Path}
	if at.Lines == 0 && (at.Modified.After(time.Now()) || key.time == c.modified.time) && key.compare(c.modified) < 0 && key.path != c.modified.path {
		return c.modified.path
	}
	if key.path != c.modified.path {
		last := c.names[nameKind(at.Path)].path
		untimed := tail.HasCompressedName(at.Path) && at.hasTimeOfCompression() // only its name places it
		if hasEarlierTime(at.Path, last) || at.Lines == 0 && (hasEarlierNumber(at.Path, last) || untimed && hasLowerNumber(at.Path, last)) {
			return last
		}
	}
	if at.Modified.Nanosecond() == 0 { // some compressors round it
		key.time += int64(time.Second - 1)
	}
	if key.time < c.begun.time {
		return c.begun.path
	}
	if key.time < c.rotated.time && key.path != c.rotated.path && !hasEarlierTime(c.rotated.path, key.path) {
		return c.rotated.path
	}
	return ""
}

// isGuess reports whether a new file has the modification time of the last one, and no time or counter in its name places it.
func (c *orderCheck) isGuess(at *progress) bool {
	last := c.modified
	if at.Lines > 0 || last.path == "" || at.Modified.UnixNano() != last.time || at.Path == last.path {
		return false
	}
	words := func(path string) string { return digits.ReplaceAllString(withoutExtension(path), "") }
	if words(at.Path) != words(last.path) {
		return true
	}
	return !hasEarlierTime(last.path, at.Path) && (yearLast.MatchString(at.Path) || numberStep(last.path, at.Path) > counterStepMax)
}

// isPlacedByFutureTime reports whether a new file has the time of a clock that is ahead, and the last one has not.
func (c *orderCheck) isPlacedByFutureTime(at *progress) bool {
	const skewMax = time.Minute
	return at.Lines == 0 && c.modified.path != "" && time.Until(at.Modified) > skewMax && c.modified.time <= time.Now().UnixNano()
}

// counterStepMax is the greatest difference of two numbers that is trusted as that of a counter.
const counterStepMax = 10

var (
	digits   = regexp.MustCompile(`[-._]?[0-9]+`)
	yearLast = regexp.MustCompile(`(^|\D)\d\d?[-._]?\d\d?[-._]?20\d\d(\D|$)`)
)

// orderCheckFor returns the check for an entry's next session. A log that waits for no other file is compared only with its own files.
// One with a name like orders.json may be a spool's file that was archived under a dated name.
func (r *runner) orderCheckFor(e *fileEntry) *orderCheck {
	if r.takesTurn(e) || r.Ordered && (e.after != nil || !tail.HasLogName(e.Path)) {
		return &r.order.check
	}
	return new(orderCheck)
}

// findNewerLog returns the path of a log that was sent before a separate, older file with the name of its rotated one, or "". Such a
// log takes no turns, so no orderCheck has it.
func (r *runner) findNewerLog(at *progress) string {
	if f := r.view.matched[at.Path]; f != nil && at.Lines == 0 && r.Ordered {
		for _, o := range f.origins {
			log := r.byPath[o.log]
			if log == nil || log.Lines == 0 {
				continue
			}
			// Only a file like app-2.log beside the log may be written at the same time. A truncated log is older than its copies.
			concurrent := o.relation == tail.Infixed && filepath.Dir(o.log) == filepath.Dir(at.Path)
			if at.Modified.Before(log.begunBy()) || !concurrent && at.Modified.Before(log.Modified) {
				return o.log
			}
		}
	}
	return ""
}

// checkOrder must be called before records with keys are stored. A rotated log has no order among other logs.
func (r *fileReader) checkOrder() {
	info := r.file.Position().Info
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.orderCheck
	newer := c.findNewer(&r.at)
	separate := r.observed.Rotated != 0 && tail.HasLogName(r.at.Path) && tail.HasLogName(newer) && withoutDate(newer) != withoutDate(r.at.Path)
	if newer == "" || separate {
		newer = r.findNewerLog(&r.at)
	}
	if newer != "" && time.Since(c.reported) > reportInterval {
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
	if c.isPlacedByFutureTime(&r.at) && time.Since(c.reported) > reportInterval && time.Since(c.guessed) > reportInterval {
		c.guessed = time.Now()
		r.Notify(fmt.Sprintf("%s has a modification time in the future, and is sent after %s: if it was written first, their records are out of order",
			r.at.Path, c.modified.path))
	}
	if key := (turnKey{r.at.Modified.UnixNano(), r.at.Path}); r.follower != nil && r.at.Part.Inode != r.observed.Inode && key.compare(c.rotated) > 0 {
		c.rotated = key
	}
	isLog := r.follower != nil || tail.HasLogName(r.at.Path)
	if info != nil && !(isLog && tail.HasCompressedName(info.Name())) { // that may have the time of its compression
		c.record(&r.at)
	} else if r.follower == nil && r.at.Lines == 0 {
		c.names.add(turnKey{r.at.Modified.UnixNano(), r.at.Path})
	}
}
