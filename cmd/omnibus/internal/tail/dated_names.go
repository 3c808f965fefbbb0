package tail

import (
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A command with $(date) in its arguments misses the lines after each day's last run, and the days on which it fails. This file finds the
// files that such a command had on earlier days.

// datedArgumentsMax is the length from which a list counts as the expansion of a pattern.
const datedArgumentsMax = 100

// dateInPath matches a month, a day or an hour. Its parts may be folders.
var dateInPath = regexp.MustCompile(`(?:^|\D)(20\d\d[-._/]?[01]\d(?:[-._/]?[0-3]\d(?:[-._T/]?[0-2]\d)?)?)(?:\D|$)`)

// counterAfterYear matches the end of app-01-31-2026-10.log, where 10 is no month.
var counterAfterYear = regexp.MustCompile(`\d\d-\d\d-20\d\d-\d+\.\D+$`)

// DateOf returns the digits of the last date in a path, or "".
func DateOf(path string) (date string) {
	for _, match := range dateInPath.FindAllStringSubmatch(counterAfterYear.ReplaceAllString(filepath.ToSlash(path), ""), -1) {
		date = strings.Join(digits.FindAllString(match[1], -1), "")
	}
	return date
}

// fullHour matches a time whose minutes and seconds are zero.
var fullHour = regexp.MustCompile(`(20\d\d-?\d\d-?\d\d[-._T]?\d\d)(?:[-:]?00){1,2}(\D|$)`)

// shortenFullHours writes the times in a path that are full hours without minutes and seconds, also those in seconds since 1970.
func shortenFullHours(path string) string {
	return digits.ReplaceAllStringFunc(fullHour.ReplaceAllString(path, "$1$2"), func(number string) string {
		if seconds, _ := strconv.ParseInt(number, 10, 64); seconds/1e9 == 1 && seconds%3600 == 0 {
			return time.Unix(seconds, 0).UTC().Format("2006010215")
		}
		return number
	})
}

// dateDistance returns the months, days or hours from the date in one path to that in another, or 0 if it is unknown. It uses the
// largest unit that gives a whole number.
func dateDistance(from, to string) int {
	const layout = "2006010215"
	from, to = shortenFullHours(from), shortenFullHours(to)
	parse := func(path string) (time.Time, error) { return time.Parse(layout[:len(DateOf(path))], DateOf(path)) }
	a, errA := parse(from)
	b, errB := parse(to)
	switch {
	case errA != nil || errB != nil || len(DateOf(from)) != len(DateOf(to)):
		return 0
	case a.Hour() != b.Hour():
		return int(b.Sub(a).Hours())
	case a.Day() != b.Day():
		return int(b.Sub(a).Hours()) / 24
	}
	return 12*(b.Year()-a.Year()) + int(b.Month()-a.Month())
}

// EarlierPaths returns the paths that match a pattern if its date is replaced by an earlier one, and their compressed forms, the oldest first.
func EarlierPaths(pattern string) []string {
	date := DateOf(pattern)
	if date == "" {
		return nil
	}
	anyDate := filepath.FromSlash(dateInPath.ReplaceAllStringFunc(filepath.ToSlash(filepath.Clean(pattern)), func(text string) string {
		before, rest, _ := strings.Cut(text, "20")
		return before + "20" + digits.ReplaceAllStringFunc(rest, func(number string) string { return strings.Repeat("[0-9]", len(number)) })
	}))
	paths, _ := filepath.Glob(anyDate + "*") // a name that is no valid pattern has none
	return slices.DeleteFunc(paths, func(path string) bool {
		matches, _ := filepath.Match(trimCompressedSuffix(anyDate), trimCompressedSuffix(path))
		return !matches || DateOf(path) == "" || DateOf(path) >= date
	})
}

// EarlierFiles returns the files that arguments had on earlier days, except the empty ones and those for which skip returns true.
func EarlierFiles(arguments []string, skip func(path string) bool) (files []RelatedFile) {
	if len(arguments) > datedArgumentsMax {
		return nil
	}
	seen := make(map[string]bool)
	for _, pattern := range arguments {
		if info, err := sysfile.Stat(pattern); err == nil && info.IsDir() {
			pattern = filepath.Join(pattern, "*")
		}
		for _, path := range EarlierPaths(pattern) {
			if name := filepath.Base(path); seen[path] || name[0] == '.' || stateName.MatchString(name) || skip(path) {
				continue
			}
			seen[path] = true
			if info, err := sysfile.Stat(path); err == nil && info.Mode().IsRegular() && info.Size() > 0 {
				files = append(files, RelatedFile{foundFile: foundFile{name: path, info: info}, Log: pattern, earlier: true})
			}
		}
	}
	return files
}

// EarlierFileMessage returns the warning for a file of EarlierFiles that was not sent.
func EarlierFileMessage(name string) string {
	return name + " has text that may not have been sent: if the command gets the date from the shell, run it for that date too; " +
		"a pattern in quotes, with * for the date, avoids this"
}
