package tail

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// detectMissingDate is describeMissingDate between the last file and next.
func (f *Follower) detectMissingDate(next foundFile) string {
	list := f.listRotated()
	return describeMissingDate(list, indexOfFile(list, *f.last), slices.IndexFunc(list, next.isSameFile))
}

// detectMissingDate is describeMissingDate between the two given files.
func (s *datedSeries) detectMissingDate() string {
	list := append(s.files(), foundFile{name: s.from}, foundFile{name: s.to})
	slices.SortFunc(list, func(a, b foundFile) int { return s.compare(a.name, b.name) })
	return describeMissingDate(list, indexOfName(list, s.from), indexOfName(list, s.to))
}

// describeMissingDate returns a text if dated names have a gap between two of them, and else "". The least distance of the others counts
// as the period of the rotation.
func describeMissingDate(list []foundFile, from, to int) string {
	if from < 0 || from >= to {
		return ""
	}
	steps := make([]nameStep, len(list)-1)
	for i := range steps {
		steps[i] = stepBetween(list[i].name, list[i+1].name)
	}
	for i := from; i < to; i++ {
		period, regular := 0, 0
		for j, other := range steps {
			if j != i && other.size > 0 && other.field == steps[i].field {
				if other.size == period {
					regular++
				}
				period = min(other.size, cmp.Or(period, other.size))
			}
		}
		if step := steps[i]; step.size >= 2*max(period, 1) && (!step.exact || period > 1 && (regular > 0 || period%60 == 0) && step.size%period == 0) || lacksFirstOfDay(list, i+1) {
			return missingDateText(list[i].name, list[i+1].name)
		}
	}
	return ""
}

func missingDateText(from, to string) string {
	return fmt.Sprintf("there is no file with a date between those of %s and %s, or with a number between theirs", from, to)
}

// dayCounter matches a name like app-2026-01-31.2.log.
var dayCounter = regexp.MustCompile(`20\d\d-?\d\d-?\d\d[-._](\d)(?:\.\D[^/\\]*)?$`)

// lacksFirstOfDay reports whether a file begins a day with a higher number than another one has, and does not continue the previous day's.
// log4j2 leaves no such gap: it renames the other files when it deletes the first.
func lacksFirstOfDay(list []foundFile, i int) bool {
	counter := func(at foundFile) int {
		if match := dayCounter.FindStringSubmatch(at.name); match != nil {
			return int(match[1][0] - '0')
		}
		return -1
	}
	own := counter(list[i])
	if own < 0 || DateOf(list[i-1].name) == DateOf(list[i].name) {
		return false
	}
	if i+1 < len(list) && counter(list[i+1]) == own+1 && list[i].info != nil {
		next := creationTime(list[i+1].name)
		if hasCompressedSuffix(list[i].name) && !next.IsZero() && lastChange(list[i].info) > next.UnixNano() {
			return true
		}
	}
	continues := own > 2 && own == counter(list[i-1])+1 && (i < 2 || counter(list[i-2]) < own-1)
	return !continues && (i+1 == len(list) || counter(list[i+1]) != own-1) &&
		slices.ContainsFunc(list, func(at foundFile) bool { return counter(at) >= 0 && counter(at) < own })
}

// nameStep is the difference between two names. It is zero if unknown.
type nameStep struct {
	size  int
	field int  // the position of the number that differs, 0 for a date, or -1 for a time
	exact bool // the number may be an exact time, whose steps need not be regular
}

// datedNumbersMax is the count of the numbers in 2026-01-31-23.1. Names with more have an exact time.
const datedNumbersMax = 5

// stepBetween returns the distance of two dates, or of the only number in which two dated names differ.
func stepBetween(from, to string) (step nameStep) {
	if size := timeDistance(from, to); size > 0 {
		return nameStep{size: size, field: -1, exact: true}
	}
	if size := cmp.Or(yearLastDistance(from, to), dateDistance(from, to)); size > 0 {
		return nameStep{size: size}
	}
	a, b := numbersInName(filepath.Base(trimCompressedSuffix(from))), numbersInName(filepath.Base(trimCompressedSuffix(to)))
	date := slices.IndexFunc(a, isDateNumber)
	if len(a) != len(b) || date < 0 || !isDateNumber(b[date]) {
		return nameStep{}
	}
	for i := range a {
		if a[i] != b[i] && step.size > 0 {
			return nameStep{}
		} else if a[i] != b[i] {
			step = nameStep{max(a[i]-b[i], b[i]-a[i]), i + 1, b[i] >= counterMax || len(a)-date > datedNumbersMax}
		}
	}
	return step
}

// yearLastDate matches a date like 01-31-2026 or 31.01.2026.
var yearLastDate = regexp.MustCompile(`(?:^|\D)(\d\d)[-._]?(\d\d)[-._]?(20\d\d)(?:\D|$)`)

// yearLastDistance is dateDistance for such dates. If either number may be the month, the smaller distance counts.
func yearLastDistance(from, to string) (least int) {
	a, b := yearLastDate.FindStringSubmatch(filepath.Base(from)), yearLastDate.FindStringSubmatch(filepath.Base(to))
	if a == nil || b == nil {
		return 0
	}
	for _, size := range []int{dateDistance(a[3]+a[1]+a[2], b[3]+b[1]+b[2]), dateDistance(a[3]+a[2]+a[1], b[3]+b[2]+b[1])} {
		if size > 0 {
			least = min(size, cmp.Or(least, size))
		}
	}
	return least
}

// timeInName matches a date with hours, minutes and perhaps seconds.
var timeInName = regexp.MustCompile(`(20\d\d)-?(\d\d)-?(\d\d)[-._T]?(\d\d)[-:]?(\d\d)(?:[-:]?(\d\d))?(?:\D|$)`)

// timeDistance returns the seconds between the times in two names. It returns 0 if one has none, or if both are full hours.
func timeDistance(from, to string) int {
	var times [2]time.Time
	for i, path := range []string{from, to} {
		match := timeInName.FindStringSubmatch(filepath.Base(path))
		if match == nil {
			return 0
		}
		text := strings.Join(match[1:], "")
		if times[i], _ = time.Parse("20060102150405"[:len(text)], text); times[i].IsZero() {
			return 0
		}
	}
	if times[0].Unix()%3600 == 0 && times[1].Unix()%3600 == 0 {
		return 0
	}
	return int(times[1].Sub(times[0]).Seconds())
}

func isDateNumber(n int) bool { return n >= dateMin || isYear(n) }
