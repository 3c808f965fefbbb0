package tail

import (
	"cmp"
	"fmt"
	"iter"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Loggers number their files in different ways. app.log.1 is the newest file of logrotate, but the oldest one of log4j2.
// 12-01-2026 is a day in January or in December. If names allow several orders, this file uses the one that agrees best
// with the modification times. These times alone are not enough, because an old file may be touched.

// rotationSuffix matches the number or time that a rotation adds to a name.
var rotationSuffix = regexp.MustCompile(`^[-._][-._:TZ0-9]*[0-9]Z?$`)

// A common configuration of log4j2 rotates latestLog to a name like 2026-01-31-1.log.
const latestLog = "latest.log"

var rotatedLatestLog = regexp.MustCompile(`^2[0-9]{3}-[0-9]{2}-[0-9]{2}-[0-9]+\.log$`)

// rotationSuffixOf returns the text that a rotation added to the log's name, either after the whole name or before its ending. It
// returns "" if the name does not belong to the log.
func (f *Follower) rotationSuffixOf(name string) (text string, behind bool) {
	base := filepath.Base(f.resolved)
	name = trimCompressedSuffix(name)
	if text, ok := strings.CutPrefix(name, base); ok && rotationSuffix.MatchString(text) {
		return text, true
	}
	ending := filepath.Ext(base)
	if base == latestLog && rotatedLatestLog.MatchString(name) {
		return "-" + strings.TrimSuffix(name, ending), false
	}
	text, ok := strings.CutPrefix(name, strings.TrimSuffix(base, ending))
	text, same := strings.CutSuffix(text, ending)
	if ok && same && ending != "" && rotationSuffix.MatchString(text) {
		return text, false
	}
	return "", false
}

func (f *Follower) isRotated(name string) bool {
	text, _ := f.rotationSuffixOf(name)
	return text != ""
}

// trailingCounter matches a number after a date. A number with two digits is part of the date.
var trailingCounter = regexp.MustCompile(`[0-9].*[-._][0-9]$`)

// dateMin is the smallest number in a name that is a date, and not a counter.
const dateMin = 100_000

// datedOrders is the number of orders that also apply to names without a counter.
const datedOrders = 4

// nameOrders are the possible meanings of the numbers in a name, the most common first. Each returns numbers that are less for
// older files.
var nameOrders = []func(numbers []int, down bool) []int{
	numbersDescending,
	func(numbers []int, down bool) []int { return numbersDescending(numbers, !down) },
	func(numbers []int, _ bool) []int { return moveYearFirst(numbers, 0, 1) },
	func(numbers []int, _ bool) []int { return moveYearFirst(numbers, 1, 0) },
	func(numbers []int, _ bool) []int { return lastNumberDescending(numbers) },
	func(numbers []int, _ bool) []int { return lastNumberDescending(moveYearFirst(numbers, 0, 1)) },
	func(numbers []int, _ bool) []int { return lastNumberDescending(moveYearFirst(numbers, 1, 0)) },
}

// lastNumberDescending is the order of log4j2 with fileIndex="min". The oldest file of each date has the highest number.
func lastNumberDescending(numbers []int) []int {
	last := len(numbers) - 1
	if last < 1 || numbers[last] >= dateMin {
		return numbers
	}
	return append(slices.Clone(numbers[:last]), -numbers[last])
}

// numbersDescending is the order in which app.log.2 is older than app.log.1.
func numbersDescending(numbers []int, down bool) []int {
	if down && len(numbers) == 1 && numbers[0] < dateMin {
		return []int{-numbers[0]}
	}
	return numbers
}

// moveYearFirst is the order of dates that end with the year.
func moveYearFirst(numbers []int, month, day int) []int {
	if len(numbers) < 3 || numbers[2] < 1000 {
		return numbers
	}
	return append([]int{numbers[2], numbers[month], numbers[day]}, numbers[3:]...)
}

// sortRotated returns the rotated files, the oldest first. The numbers of different naming schemes cannot be compared, so each is
// sorted by itself.
func (f *Follower) sortRotated(list []foundFile) []foundFile {
	var groups [][]foundFile
	index := make(map[namingScheme]int)
	for _, at := range list {
		scheme := f.namingSchemeOf(at.name)
		if _, known := index[scheme]; !known {
			index[scheme], groups = len(groups), append(groups, nil)
		}
		groups[index[scheme]] = append(groups[index[scheme]], at)
	}
	for i := range groups {
		groups[i] = f.sortByNames(groups[i])
	}
	slices.SortStableFunc(groups, func(a, b []foundFile) int { return a[0].info.ModTime().Compare(b[0].info.ModTime()) })
	return slices.Concat(groups...)
}

// sortByNames returns files in the order of their names that agrees best with their modification times.
func (f *Follower) sortByNames(list []foundFile) (best []foundFile) {
	least := len(list) + 1
	for sorted := range f.candidateOrders(list) {
		if n := countMtimeInversions(sorted); n < least {
			best, least = sorted, n
		}
		if least == 0 {
			break
		}
	}
	return best
}

// candidateOrders yields the files in each order that their names allow.
func (f *Follower) candidateOrders(list []foundFile) iter.Seq[[]foundFile] {
	type counted struct {
		foundFile
		numbers, key []int
		down         bool
	}
	return func(yield func([]foundFile) bool) {
		files, usual := make([]counted, len(list)), nameOrders[:datedOrders]
		for i, at := range list {
			text, behind := f.rotationSuffixOf(filepath.Base(at.name))
			files[i] = counted{foundFile: at, numbers: numbersInName(text), down: behind && text[0] == '.'}
			if trailingCounter.MatchString(text) {
				usual = nameOrders
			}
		}
		for _, order := range usual {
			for i := range files {
				files[i].key = order(files[i].numbers, files[i].down)
			}
			slices.SortStableFunc(files, func(a, b counted) int {
				return cmp.Or(slices.Compare(a.key, b.key), a.info.ModTime().Compare(b.info.ModTime()))
			})
			sorted := make([]foundFile, len(files))
			for i := range files {
				sorted[i] = files[i].foundFile
			}
			if !yield(sorted) {
				return
			}
		}
	}
}

// reportUntimedArchive warns if an archive follows an uncompressed file, and has neither a date nor the time of its text. Loggers compress
// their older files first, so the numbers may count the other way.
func (f *Follower) reportUntimedArchive(list []foundFile) {
	for i := 1; i < len(list); i++ {
		plain, archive := list[i-1], list[i]
		if !hasCompressedSuffix(plain.name) && hasCompressedSuffix(archive.name) && !f.namingSchemeOf(archive.name).hasDate &&
			!archive.info.ModTime().Before(creationTime(archive.name)) && !plain.isEmpty() {
			f.Notify(fmt.Sprintf("%s is sent after %s, but may have the time of its compression: if its lines are older, they are out of order",
				archive.name, plain.name))
		}
	}
}

// countMtimeInversions returns the number of files that are certainly older than the file before them. Empty files do not count:
// they have the time of their creation, after which the program may still have written to the previous file.
func countMtimeInversions(list []foundFile) (n int) {
	var before foundFile
	for _, at := range list {
		if at.info.Size() == 0 {
			continue
		}
		if before.info != nil && isOlder(at, before) {
			if at.isEmpty() { // only now, because this reads an archive
				continue
			}
			n++
		}
		before = at
	}
	return n
}

// isOlder reports whether a certainly changed last before b did. It is not certain if b may have been compressed later. It is
// also not certain if b was created earlier, because a program may continue to write to b until it is signaled to open the next
// file.
func isOlder(a, b foundFile) bool {
	if !a.info.ModTime().Before(b.info.ModTime()) || hasCompressedSuffix(b.name) && !hasCompressedSuffix(a.name) {
		return false
	}
	begun := creationTime(b.name)
	return hasCompressedSuffix(a.name) || begun.IsZero() || !begun.Before(creationTime(a.name))
}
