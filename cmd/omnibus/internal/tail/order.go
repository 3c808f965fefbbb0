package tail

import (
	"iter"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Loggers number their files in different ways. app.log.1 is the newest file of logrotate, but the oldest one of log4j2.
// 12-01-2026 is a day in January or in December. If names allow several orders, this file uses the one that agrees best
// with the modification times. These times alone are not enough, because an old file may be touched.

// mark matches the number or time that a rotation adds to a name.
var mark = regexp.MustCompile(`^[-._][-._:TZ0-9]*[0-9]Z?$`)

// added returns the text that a rotation added to the log's name, either after the whole name or before its ending. It
// returns "" if the name does not belong to the log.
func (f *Follower) added(name string) (text string, behind bool) {
	base := filepath.Base(f.resolved)
	name = uncompressed(name)
	if text, ok := strings.CutPrefix(name, base); ok && mark.MatchString(text) {
		return text, true
	}
	ending := filepath.Ext(base)
	text, ok := strings.CutPrefix(name, strings.TrimSuffix(base, ending))
	text, same := strings.CutSuffix(text, ending)
	if ok && same && ending != "" && mark.MatchString(text) {
		return text, false
	}
	return "", false
}

func (f *Follower) isRotated(name string) bool {
	text, _ := f.added(name)
	return text != ""
}

// markBehind matches the text that a rotation adds after any name.
var markBehind = regexp.MustCompile(`[-._][-._:TZ0-9]*[0-9]Z?$`)

// withoutOthers returns the rotated files of this log among the files of a folder. If app-2.log.1 exists, app-2.log is the
// log of another process.
func (f *Follower) withoutOthers(folder []found) []found {
	rotated := make(map[string]bool)
	for _, at := range folder {
		name := uncompressed(at.name)
		if i := markBehind.FindStringIndex(name); i != nil {
			rotated[name[:i[0]]] = true
		}
	}
	return slices.DeleteFunc(folder, func(at found) bool {
		text, behind := f.added(filepath.Base(at.name))
		return text == "" || !behind && len(numbersIn(text)) == 1 && rotated[at.name]
	})
}

// counter matches a number after a date. A number with two digits is part of the date.
var counter = regexp.MustCompile(`[0-9].*[-._][0-9]$`)

// dateMin is the smallest number in a name that is a date, and not a counter.
const dateMin = 100_000

// datedOrders is the number of orders that also apply to names without a counter.
const datedOrders = 4

// orders are the possible meanings of the numbers in a name, the most common first. Each returns numbers that are less for
// older files.
var orders = []func(numbers []int, down bool) []int{
	countDown,
	func(numbers []int, down bool) []int { return countDown(numbers, !down) },
	func(numbers []int, _ bool) []int { return yearFirst(numbers, 0, 1) },
	func(numbers []int, _ bool) []int { return yearFirst(numbers, 1, 0) },
	func(numbers []int, _ bool) []int { return lastDown(numbers) },
	func(numbers []int, _ bool) []int { return lastDown(yearFirst(numbers, 0, 1)) },
	func(numbers []int, _ bool) []int { return lastDown(yearFirst(numbers, 1, 0)) },
}

// lastDown is the order of log4j2 with fileIndex="min". The oldest file of each date has the highest number.
func lastDown(numbers []int) []int {
	last := len(numbers) - 1
	if last < 1 || numbers[last] >= dateMin {
		return numbers
	}
	return append(slices.Clone(numbers[:last]), -numbers[last])
}

// countDown is the order in which app.log.2 is older than app.log.1.
func countDown(numbers []int, down bool) []int {
	if down && len(numbers) == 1 && numbers[0] < dateMin {
		return []int{-numbers[0]}
	}
	return numbers
}

// yearFirst is the order of dates that end with the year.
func yearFirst(numbers []int, month, day int) []int {
	if len(numbers) < 3 || numbers[2] < 1000 {
		return numbers
	}
	return append([]int{numbers[2], numbers[month], numbers[day]}, numbers[3:]...)
}

// sort returns the rotated files, the oldest first.
func (f *Follower) sort(list []found) (best []found) {
	least := len(list) + 1
	for sorted := range f.orderings(list) {
		if n := contradictions(sorted); n < least {
			best, least = sorted, n
		}
		if least == 0 {
			break
		}
	}
	return best
}

// orderings yields the files in each order that their names allow.
func (f *Follower) orderings(list []found) iter.Seq[[]found] {
	type counted struct {
		found
		numbers, key []int
		down         bool
	}
	return func(yield func([]found) bool) {
		files, usual := make([]counted, len(list)), orders[:datedOrders]
		for i, at := range list {
			text, behind := f.added(filepath.Base(at.name))
			files[i] = counted{found: at, numbers: numbersIn(text), down: behind && text[0] == '.'}
			if counter.MatchString(text) {
				usual = orders
			}
		}
		for _, order := range usual {
			for i := range files {
				files[i].key = order(files[i].numbers, files[i].down)
			}
			slices.SortStableFunc(files, func(a, b counted) int { return slices.Compare(a.key, b.key) })
			sorted := make([]found, len(files))
			for i := range files {
				sorted[i] = files[i].found
			}
			if !yield(sorted) {
				return
			}
		}
	}
}

// contradictions returns the number of files that are certainly older than the file before them.
func contradictions(list []found) (n int) {
	for i := 1; i < len(list); i++ {
		if list[i].info.Size() > 0 && list[i-1].info.Size() > 0 && older(list[i], list[i-1]) {
			n++
		}
	}
	return n
}

// older reports whether a certainly changed last before b did. It is not certain if b may have been compressed later. It is
// also not certain if b was created earlier, because a program may continue to write to b until it is told to open the next
// file.
func older(a, b found) bool {
	if !a.info.ModTime().Before(b.info.ModTime()) || compressed(b.name) && !compressed(a.name) {
		return false
	}
	begun := born(b.name)
	return compressed(a.name) || begun.IsZero() || !begun.Before(born(a.name))
}
