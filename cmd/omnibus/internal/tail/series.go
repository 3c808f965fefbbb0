package tail

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// datedSeries is the set of files whose names differ from two given names only where these two differ from each other. For
// example, app-2026-12-20.log and app-2026-12-22.log show that app-2026-12-21.log.gz belongs to the series, and that
// app-errors-2026-12-21.log does not.
type datedSeries struct {
	from, to string
	head     int  // length of the common beginning of all names
	dated    bool // the two names differ only in digits and the separators of dates
	glob     string
	name     *regexp.Regexp // matches uncompressed names; exact where glob is not
}

var (
	// counterSuffix matches the number that loggers append when a day needs several files: app-2026-12-21.log.2.
	counterSuffix = regexp.MustCompile(`\.[0-9]{1,4}$`)
	date          = regexp.MustCompile(`^[-._:TZ0-9/\\]*$`)
	// Two dates may begin or end with the same digits. These digits belong to the part that differs.
	dateAtEnd   = regexp.MustCompile(`[0-9][-._:TZ0-9]*$`)
	dateAtStart = regexp.MustCompile(`^[-._:TZ0-9/\\]*[0-9]`)
)

func newDatedSeries(from, to string) *datedSeries {
	a, b := counterSuffix.ReplaceAllString(trimCompressedSuffix(from), ""), counterSuffix.ReplaceAllString(trimCompressedSuffix(to), "")
	head := dateAtEnd.ReplaceAllString(commonPrefix(a, b), "")
	a, b = a[len(head):], b[len(head):]
	end := dateAtStart.ReplaceAllString(commonSuffix(a, b), "")
	a, b = strings.TrimSuffix(a, end), strings.TrimSuffix(b, end)

	s := &datedSeries{from: from, to: to, head: len(head), dated: date.MatchString(a) && date.MatchString(b)}
	separator := string(filepath.Separator)
	folders := strings.Count(a, separator) // as in 2026/12/21/access.log
	if folders != strings.Count(b, separator) {
		folders = 0
	}
	differs := `[^` + regexp.QuoteMeta(separator) + `]*`
	if s.dated {
		differs = `[-._:TZ0-9]*`
	}
	s.name = regexp.MustCompile(`^` + regexp.QuoteMeta(head) + differs + strings.Repeat(regexp.QuoteMeta(separator)+differs, folders) +
		regexp.QuoteMeta(end) + `([-._][-._:TZ0-9]*[0-9]Z?)?$`)
	s.glob = escapeGlob(head) + "*" + strings.Repeat(separator+"*", folders) + escapeGlob(end) + "*"
	return s
}

func commonPrefix(a, b string) string {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return a[:n]
}

func commonSuffix(a, b string) string {
	n := 0
	for n < min(len(a), len(b)) && a[len(a)-1-n] == b[len(b)-1-n] {
		n++
	}
	return a[len(a)-n:]
}

// escapeGlob escapes text for filepath.Glob on all systems. It replaces special characters by ?, which matches them too.
func escapeGlob(text string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune(`*?[`, r) || r == '\\' && filepath.Separator != '\\' {
			return '?'
		}
		return r
	}, text)
}

// files returns the files of the series, without the two given ones.
func (s *datedSeries) files() []foundFile { return s.filesNamed(s.name.MatchString) }

var firstWord = regexp.MustCompile(`^\pL*`)

// variants returns the files like app-2026-12-21-part2.log or debug.log that began after a time, and ended before the second given
// file began.
func (s *datedSeries) variants(since time.Time) []foundFile {
	wider := *s
	wider.glob = filepath.Join(filepath.Dir(s.glob), "*")
	word := firstWord.FindString(filepath.Base(s.to))
	list := wider.filesNamed(func(name string) bool {
		similar := strings.HasPrefix(filepath.Base(name), word) || filepath.Ext(name) == ".log"
		return similar && !s.name.MatchString(name) && !stateName.MatchString(filepath.Base(name)) && !auxiliaryEnding.MatchString(name)
	})
	return slices.DeleteFunc(list, func(at foundFile) bool {
		return at.info.Size() == 0 || creationTime(at.name).Before(since) || !at.info.ModTime().After(since) || at.info.ModTime().After(creationTime(s.to))
	})
}

// findDeniedFolder returns the error of a folder that may have got files of the series since a time, and may not be listed.
func (s *datedSeries) findDeniedFolder(since time.Time) error {
	for pattern := s.glob; strings.Contains(pattern, "*"); pattern = filepath.Dir(pattern) {
		folders, _ := filepath.Glob(filepath.Dir(pattern)) // it ignores such errors
		for _, folder := range folders {
			if info, err := sysfile.Stat(folder); err != nil || !info.IsDir() || info.ModTime().Before(since) {
				continue
			}
			if _, err := os.ReadDir(folder); os.IsPermission(err) {
				return err
			}
		}
	}
	return nil
}

// hasDates reports whether the names have more than a number, which may be a port or a process id.
func (s *datedSeries) hasDates() bool {
	numbers := numbersInName(s.to[s.head:])
	return len(numbers) > 1 || len(numbers) == 1 && numbers[0] >= dateMin || datedPath.MatchString(filepath.Dir(s.to[:s.head]))
}

// isConsecutive reports whether the two names have dates, and no date between them lacks a file. Exact times always leave room for one.
func (s *datedSeries) isConsecutive() bool {
	folder := filepath.Dir(s.to[:s.head])
	to := shortenFullHours(s.to[len(folder):])
	if !s.dated || s.compare(s.from, s.to) >= 0 || DateOf(to) == "" && !datedPath.MatchString(folder) || timeInName.MatchString(to) {
		return false
	}
	between, _ := s.between(time.Time{}, time.Time{}, nil)
	return dateDistance(s.from, s.to) <= len(between)+1
}

var upToDate = regexp.MustCompile(`^.*20\d\d\D?\d\d\D?\d\d\D`)

// mayBeOtherLog reports whether only a number places a file in the series, as for app-20260130-8082.log between two names with 8081.
func (s *datedSeries) mayBeOtherLog(at foundFile) bool {
	afterDate := func(name string) string { return upToDate.ReplaceAllString(name, "") }
	return !s.hasDates() || afterDate(s.from) == afterDate(s.to) && !strings.HasPrefix(afterDate(at.name), counterSuffix.ReplaceAllString(afterDate(s.to), ""))
}

func (s *datedSeries) filesNamed(wanted func(uncompressed string) bool) (list []foundFile) {
	names, _ := filepath.Glob(s.glob) // the pattern is valid because of escapeGlob
	for _, name := range names {
		plain := trimCompressedSuffix(name)
		if plain == trimCompressedSuffix(s.from) || plain == trimCompressedSuffix(s.to) || !wanted(plain) {
			continue
		}
		if info, err := sysfile.Stat(name); err == nil && info.Mode().IsRegular() && !isFileAt(info, s.to) { // the link may match too
			list = append(list, foundFile{name: name, info: info, target: plain})
		}
	}
	return withoutCompressedForms(list)
}

// between returns the files between the two given ones, the oldest first, without those in known. It is sure if the dates
// agree with the modification times, and no other file of the series changed in that time. Otherwise it returns all files
// that may belong there.
func (s *datedSeries) between(since, until time.Time, known []foundFile) (list []foundFile, sure bool) {
	var others []foundFile
	for _, at := range s.files() {
		switch {
		case slices.ContainsFunc(known, func(other foundFile) bool { return other.name == at.name }):
		case s.compare(s.from, at.name) < 0 && s.compare(at.name, s.to) < 0:
			list = append(list, at)
		case at.info.ModTime().After(since) && !at.info.ModTime().After(until):
			others = append(others, at)
		}
	}
	slices.SortFunc(list, func(a, b foundFile) int { return s.compare(a.name, b.name) })
	if s.dated && s.compare(s.from, s.to) < 0 && len(others) == 0 && s.writtenInSequence(list, since, until) {
		return list, true
	}
	list = append(list, others...)
	slices.SortStableFunc(list, func(a, b foundFile) int { return a.info.ModTime().Compare(b.info.ModTime()) })
	return list, false
}

// compare compares names by the numbers after the common beginning.
func (s *datedSeries) compare(a, b string) int {
	return slices.Compare(numbersInName(a[s.head:]), numbersInName(b[s.head:]))
}

// overlapMax is how long a program may continue to write to a file after it has begun the next one.
const overlapMax = time.Minute

// writtenInSequence reports whether each file was written after the one before it, as far as the file system shows. This is not so if
// several processes write their own files at the same time.
func (s *datedSeries) writtenInSequence(list []foundFile, since, until time.Time) bool {
	last := since
	for i := range len(list) + 1 {
		name, changed := s.to, until
		if i < len(list) {
			name, changed = list[i].name, list[i].info.ModTime()
		}
		begun := creationTime(name)
		if changed.Unix() < last.Unix() || !begun.IsZero() && begun.Add(overlapMax).Before(last) { // compressed: whole seconds
			return false
		}
		last = changed
	}
	return true
}
