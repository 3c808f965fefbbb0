package folder

import (
	"cmp"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// A file that is uploaded late has a new modification time. Only the time or number in its name shows that it is out of order.

// nameKindsMax limits lastNames, because random names may each be of another kind.
const nameKindsMax = 10_000

// lastNames has the last sent file of each nameKind: by their names, and otherwise by their modification times.
type lastNames map[string]turnKey

func (l *lastNames) add(file turnKey) {
	if *l == nil || len(*l) == nameKindsMax {
		*l = make(lastNames)
	}
	precedes := func(a, b turnKey) bool { return hasEarlierTime(a.path, b.path) || hasEarlierNumber(a.path, b.path) }
	kind := nameKind(file.path)
	if last, found := (*l)[kind]; !found || precedes(last, file) || file.compare(last) > 0 && !precedes(file, last) {
		(*l)[kind] = file
	}
}

var (
	digitRuns = regexp.MustCompile(`[0-9]+`)
	// idInName matches numbers, times and hexadecimal ids.
	idInName = regexp.MustCompile(`(?i)[a-f]*[0-9]([0-9a-ftz]|-[a-f]{4}\b)*`)
)

// nameKind returns what the paths that one program writes have in common: the folder without ids, and the name up to the first id after
// a word.
func nameKind(path string) string {
	folder, name := filepath.Split(idInName.ReplaceAllString(withoutExtension(path), "0"))
	name, _, _ = strings.Cut(strings.TrimLeft(name, "0-._: "), "0")
	return folder + name
}

// The parts of timeLayouts. A separator may be that of folders like month=01/day=31.
const (
	timeSeparator = `(?:[-._:T ]|/(?:[a-z]+=)?)?`
	yearPart      = `(?P<year>20\d\d)`
	monthPart     = `(?P<month>0[1-9]|1[0-2])`
	dayPart       = `(?P<day>0[1-9]|[12]\d|3[01])`
	clockPart     = `(?:(?P<clock>` + timeSeparator + `[0-2]\d(?:(?:` + timeSeparator + `[0-5]\d){1,2}(?:\d{3})*)?)(?:[\W_Z]|$)|\D|$)`
)

var timeLayouts = []*regexp.Regexp{
	regexp.MustCompile(`(?:^|\D)` + yearPart + timeSeparator + monthPart + `(?:` + timeSeparator + dayPart + clockPart + `|\D|$)`),
	regexp.MustCompile(`(?:^|\D)` + dayPart + `[-._]?` + monthPart + `[-._]?` + yearPart + clockPart),
	regexp.MustCompile(`(?:^|\D)` + monthPart + `[-._]?` + dayPart + `[-._]?` + yearPart + clockPart),
	regexp.MustCompile(`(?:^|\D)(?P<clock>(?:1[5-9]|2[01])\d{8}(?:\d{3})*)(?:\D|$)`), // since 1970
}

// timeDigits returns the digits of the last time in a path, the year first, or "".
func timeDigits(layout *regexp.Regexp, path string) string {
	path = filepath.ToSlash(path)
	matches := layout.FindAllStringSubmatchIndex(path, -1)
	if matches == nil {
		return ""
	}
	text := layout.ExpandString(nil, "$year$month$day$clock", path, matches[len(matches)-1])
	return strings.Join(digitRuns.FindAllString(string(text), -1), "")
}

// hasEarlierTime reports whether the time in a path precedes that in another. A date like 01-02-2026 must do so in each possible reading.
func hasEarlierTime(path, other string) (earlier bool) {
	for _, layout := range timeLayouts {
		own, others := timeDigits(layout, path), timeDigits(layout, other)
		shared := min(len(own), len(others))
		switch cmp.Compare(own[:shared], others[:shared]) {
		case 1:
			return false
		case -1:
			earlier = true
		}
	}
	return earlier
}

// sequenceStepMax is the greatest difference of two numbers that are more likely a sequence than random ids.
const sequenceStepMax = 100

// hasEarlierNumber is hasEarlierTime for a sequence number or a time of day. The numbers of logs and rotated files are no sequence.
func hasEarlierNumber(path, other string) bool {
	return !tail.HasLogName(path) && hasLowerNumber(path, other)
}

// hasLowerNumber is hasEarlierNumber for logs too.
func hasLowerNumber(path, other string) bool {
	if filepath.Dir(path) != filepath.Dir(other) || filepath.Ext(seriesOf(path)) != "" || !isSameSeries(path, other) {
		return false
	}
	step := numberStep(path, other)
	return step > 0 && (step <= sequenceStepMax || tail.DateOf(filepath.Base(path)) != "")
}

// isSameSeries reports whether two paths differ only in numbers and compression. part-2.zip may have lost the ending of part-2.txt.
func isSameSeries(path, other string) bool {
	if tail.HasCompressedName(path) || tail.HasCompressedName(other) {
		path, other = withoutExtension(path), withoutExtension(other)
	}
	return tail.SeriesName(path) == tail.SeriesName(other)
}

// numberStep returns how much the first number that differs grows from one path to another, or 0.
func numberStep(from, to string) int64 {
	before, after := digitRuns.FindAllString(from, -1), digitRuns.FindAllString(to, -1)
	for i := range min(len(before), len(after)) {
		n, _ := strconv.ParseInt(before[i], 10, 64) // numbers that are too long count as equal
		m, _ := strconv.ParseInt(after[i], 10, 64)
		if n != m {
			return m - n
		}
	}
	return 0
}
