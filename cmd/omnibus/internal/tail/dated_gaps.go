package tail

import (
	"maps"
	"path/filepath"
	"regexp"
	"slices"
)

// A logger that writes directly to app-2026-01-31.log has no follower that sees all of its files. Only a gap in their names shows that
// some were created and deleted between two reads.

// comparedNames is the number of earlier names that show how far apart those of a series usually are.
const comparedNames = 32

// MissingDateWarnings returns a warning for each series in which the added paths have a gap after the last known one.
func MissingDateWarnings(known, added []string) (warnings []string) {
	later := groupByDatedSeries(added)
	if len(later) == 0 {
		return nil
	}
	earlier := groupByDatedSeries(known)
	for _, series := range slices.Sorted(maps.Keys(later)) {
		if gap := findGapAfter(earlier[series], later[series]); gap != "" {
			warnings = append(warnings, gap+": if such files were deleted before they were read, their lines are missing; keep files for longer")
		}
	}
	return warnings
}

// datedName is a path with its numbers, by which a series is sorted.
type datedName struct {
	path    string
	numbers []int
}

func compareDatedNames(a, b datedName) int { return slices.Compare(a.numbers, b.numbers) }

// numbersAfterSeparators leaves out the 1 of node1, which tells two programs apart.
var numbersAfterSeparators = regexp.MustCompile(`(?:^|[-._:T/])[-._:TZ0-9]*[0-9]Z?`)

// groupByDatedSeries groups the paths that differ only in a date, the numbers after it and their compression.
func groupByDatedSeries(paths []string) map[string][]datedName {
	groups := make(map[string][]datedName)
	for _, path := range paths {
		name := filepath.ToSlash(trimCompressedSuffix(path))
		if dates := dateInPath.FindAllStringSubmatchIndex(name, -1); dates != nil {
			from := dates[len(dates)-1][2]
			series := name[:from] + "*" + numbersAfterSeparators.ReplaceAllString(name[from:], "")
			groups[series] = append(groups[series], datedName{path, numbersInName(name[from:])})
		}
	}
	return groups
}

// findGapAfter is describeMissingDate for the names of one series.
func findGapAfter(known, added []datedName) string {
	if len(known) == 0 {
		return ""
	}
	last := slices.MaxFunc(known, compareDatedNames)
	names := slices.Concat(known, added)
	slices.SortStableFunc(names, compareDatedNames)
	names = slices.CompactFunc(names, func(a, b datedName) bool { return compareDatedNames(a, b) == 0 })
	from, _ := slices.BinarySearchFunc(names, last, compareDatedNames)
	for ; from < len(names)-1; from += comparedNames {
		before := names[max(0, from-comparedNames) : from+1]
		if gap := describeGapAfter(before, names[from+1:min(len(names), from+1+comparedNames)]); gap != "" {
			return gap
		}
	}
	return ""
}

func describeGapAfter(before, after []datedName) string {
	var list []foundFile
	for _, name := range slices.Concat(before, after) {
		list = append(list, foundFile{name: name.path})
	}
	if regular := hasRegularTimes(list[:len(before)]); !regular && hasExactSteps(list) { // then only the days count
		day := func(at foundFile) string { date := DateOf(at.name); return date[:min(len(date), len("20260131"))] }
		for i := len(before); i < len(list); i++ {
			if dateDistance(day(list[i-1]), day(list[i])) > 1 {
				return missingDateText(list[i-1].name, list[i].name)
			}
		}
		return ""
	}
	return describeMissingDate(list, len(before)-1, len(list)-1)
}

// hasRegularTimes reports whether most of several names are equally far apart. Files are often named after the time of an upload.
func hasRegularTimes(list []foundFile) bool {
	counts, most := make(map[nameStep]int), 0
	for i := 1; i < len(list); i++ {
		step := stepBetween(list[i-1].name, list[i].name)
		counts[step]++
		most = max(most, counts[step])
	}
	return most >= 2 && 4*most >= 3*(len(list)-1)
}

func hasExactSteps(list []foundFile) bool {
	for i := 1; i < len(list); i++ {
		if stepBetween(list[i-1].name, list[i].name).exact {
			return true
		}
	}
	return false
}
