package follow

// All that is concluded from names: of which log a file may be a rotated one.

import (
	"cmp"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// tempSuffix ends the name of a file that a rotation or an upload is writing.
const tempSuffix = ".tmp"

var (
	// logbackTemp matches the number with which logback ends the name of a file that it compresses.
	logbackTemp = regexp.MustCompile(`(\.[a-z]+)\d{6,}$`)
	// svlogdTemp matches the name of the file that a processor of svlogd is writing.
	svlogdTemp = regexp.MustCompile(`^@[0-9a-f]{24}\.t$`)
	// numbers matches a date or a number with its separators.
	numbers = regexp.MustCompile(`[-._]?\d+([-._:T]\d+)*`)
)

// base is the name that a file had before a rotation, and what the rotation has added.
type base struct{ name, stamp string }

// bases returns the names of which name may be a rotated form, the longest first. The forms are NAME, NAME·STAMP and STEM·STAMP.EXT,
// each perhaps with the ending of an archive and .tmp. A stamp is one of . - _ and then digits and separators.
func bases(name string) (all []base) {
	plain := uncompressedName(name)
	if strings.HasSuffix(name, tempSuffix) {
		plain = logbackTemp.ReplaceAllString(plain, "$1")
	}
	if plain != name {
		all = append(all, base{plain, ""})
	}
	all = appendBases(all, plain, "")
	if ext := filepath.Ext(plain); ext != "" {
		all = appendBases(all, strings.TrimSuffix(plain, ext), ext)
	}
	return all
}

// isUnfinishedByProcessor reports whether svlogd is still making a file from another, which stays until then.
func isUnfinishedByProcessor(path string) bool {
	return strings.HasSuffix(path, ".t") && svlogdTemp.MatchString(filepath.Base(path))
}

// stampOf returns what name has in addition to a log's name, or "".
func stampOf(name, log string) string {
	for _, b := range bases(name) {
		if b.name == log {
			return b.stamp
		}
	}
	return ""
}

// appendBases appends a base for each stamp with which stem ends.
func appendBases(all []base, stem, ext string) []base {
	end := len(strings.TrimSuffix(stem, "Z"))
	for i := end - 1; i > 0 && (isDigit(stem[i]) || strings.IndexByte("-._:T", stem[i]) >= 0); i-- {
		if strings.IndexByte("-._", stem[i]) >= 0 && i+1 < end && isDigit(stem[i+1]) {
			all = append(all, base{stem[:i] + ext, stem[i:]})
		}
	}
	return all
}

// isDate reports whether a stamp begins with a year and a month, or with seconds since 1970.
func isDate(stamp string) bool {
	if len(stamp) < len("-202601") {
		return false
	}
	text := stamp[1:]
	if text[0] == '1' {
		return len(leadingRun(text)) >= len("1767225600")
	}

	year, month := text[:4], text[4:]
	if strings.IndexByte("-._", month[0]) >= 0 {
		month = month[1:]
	}
	isYear := strings.HasPrefix(year, "20") && leadingRun(year) == year
	return isYear && len(leadingRun(month)) >= 2 && month[0] <= '1'
}

// hasDate reports whether any part of a name is a date.
func hasDate(name string) bool {
	return slices.ContainsFunc(numbers.FindAllString(name, -1), func(number string) bool {
		return isDate("-" + strings.TrimLeft(number, "-._"))
	})
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// archiveEnding returns the ending of a compressed file's name, such as .gz, or "".
func archiveEnding(name string) string {
	ending := filepath.Ext(strings.TrimSuffix(name, tempSuffix))
	if _, known := decompressors[ending]; known {
		return ending
	}
	return ""
}

func uncompressedName(name string) string {
	return strings.TrimSuffix(strings.TrimSuffix(name, tempSuffix), archiveEnding(name))
}

// family returns a file's name without its folder and what rotations have added at its end.
func family(path string) string {
	name := uncompressedName(filepath.Base(path))
	if all := appendBases(nil, name, ""); len(all) > 0 {
		return all[len(all)-1].name
	}
	return name
}

// withoutNumbers returns what names have in common that differ only by dates and numbers.
func withoutNumbers(name string) string { return numbers.ReplaceAllString(name, "") }

// commonPrefix returns the beginning of two names, up to the number or the letter in which they differ.
func commonPrefix(a, b string) string {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return strings.TrimRight(a[:n], "0123456789")
}

// isInstance reports whether a stamp may as well number the logs of several programs, as in worker-2.log.
func isInstance(stamp string) bool {
	return len(stamp) >= 2 && len(stamp) <= 6 && stamp[0] != '.' && strings.TrimLeft(stamp[1:], "0123456789") == ""
}

// compareNatural compares names with their numbers by value: part-9 precedes part-10.
func compareNatural(a, b string) int {
	for a != "" && b != "" {
		x, y := leadingRun(a), leadingRun(b)
		a, b = a[len(x):], b[len(y):]
		if isDigit(x[0]) && isDigit(y[0]) {
			x, y = strings.TrimLeft(x, "0"), strings.TrimLeft(y, "0")
			if len(x) != len(y) {
				return len(x) - len(y)
			}
		}
		if x != y {
			return cmp.Compare(x, y)
		}
	}
	return len(a) - len(b)
}

// leadingRun returns the digits with which a name begins, or else its first byte.
func leadingRun(name string) string {
	n := 0
	for n < len(name) && isDigit(name[n]) {
		n++
	}
	return name[:max(1, n)]
}
