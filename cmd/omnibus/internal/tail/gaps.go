package tail

import (
	"fmt"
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

// tellGap warns if files may be missing between the last file and next.
func (f *Follower) tellGap(next found) {
	defer func(unsure error) { f.unsure = unsure }(f.unsure)
	var sign string
	switch part := next.part; {
	case part != nil && part.Bytes == 0:
		sign = f.lasting(func() string { return f.gapAfterEmpty(part, next) })
	case part == nil && f.last != nil && !f.toldGone && f.last.target == f.linkTarget() && !f.isAtPath(f.last):
		sign = f.lasting(func() string { return f.gapAfterLast(next) })
	}
	if f.toldGone = false; sign != "" {
		f.Tell(fmt.Sprintf("lines before byte 0 of %s may be missing: %s: have the logger keep more files", next.name, sign))
	}
}

// lasting returns a sign if it stays for some time, because a rotation that is under way leaves a gap too. It returns "" after
// Close: then nothing more is read, and the next process sees the sign.
func (f *Follower) lasting(check func() string) string {
	for since := time.Now(); ; {
		sign := check()
		if sign == "" || time.Since(since) >= patience {
			return sign
		}
		select {
		case <-f.closed:
			return ""
		case <-time.After(pollEvery):
		}
	}
}

// gapAfterLast returns the sign of a gap after the last file, or "".
func (f *Follower) gapAfterLast(next found) string {
	f.unsure = nil
	list := f.rotated()
	own := nameAt(list, index(list, *f.last))
	renamed := own == "" && index(f.beside(func(string) bool { return true }), *f.last) >= 0
	switch {
	case f.unsure != nil || renamed:
		return ""
	case own == "":
		return fmt.Sprintf("the log that was read up to byte %d was deleted while omnibus was not watching, and later ones may have been too", f.read())
	}
	list, _ = f.arrange(list, own, f.last)
	return f.missingNumber(list, indexOfName(list, own), next)
}

// gapAfterEmpty returns the sign of a gap after a log that was empty when an earlier process saw it, or "".
func (f *Follower) gapAfterEmpty(part *Part, next found) string {
	if part.is(next) || part.Led != f.relative(f.linkTarget()) {
		return ""
	}
	list := f.rotated()
	if i := slices.IndexFunc(list, next.same); i > 0 {
		return f.missingNumber(list, i-1, next)
	} else if i < 0 && len(list) > 0 {
		return f.missingNumber(list, len(list)-1, next)
	}
	copied := compressed(next.name) || len(list) > 0 && !born(list[len(list)-1].name).Before(born(f.Path))
	if copied || part.Born.IsZero() || born(filepath.Dir(f.resolved)).After(part.Born) { // then no file has kept its identity
		return ""
	}
	return "the log that was empty at the last run was deleted since"
}

func (at *found) same(other found) bool { return os.SameFile(at.info, other.info) }

// missingNumber returns a text if the numbers of the rotated files have a gap between list[from] and next, and else "".
func (f *Follower) missingNumber(list []found, from int, next found) string {
	numbers := make([]int, len(list))
	for i, at := range list {
		text, _ := f.added(filepath.Base(at.name))
		n := numbersIn(text)
		if len(n) != 1 || text[0] != '.' || n[0] >= counterMax {
			numbers[i] = -1
			continue
		}
		numbers[i] = n[0]
	}
	to := slices.IndexFunc(list, next.same)
	if log, err := sysfile.Stat(f.Path); to < 0 && err == nil && os.SameFile(log, next.info) {
		if to = len(list) - 1; to > 0 && numbers[to-1] > numbers[to] && numbers[to] > 1 { // they count down to 1 or 0
			numbers, list, to = append(numbers, 0), append(list, next), to+1
		}
	}
	for i := from; i < to; i++ {
		if low := min(numbers[i], numbers[i+1]); low >= 0 && max(numbers[i], numbers[i+1]) > low+1 && !slices.Contains(numbers, low+1) {
			return fmt.Sprintf("there is no file with the number %d between %s and %s", low+1, list[i].name, list[i+1].name)
		}
	}
	return ""
}
