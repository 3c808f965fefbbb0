package folder

import (
	"cmp"
	"path/filepath"
	"strings"
	"unicode"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// compareNames orders paths alphabetically, but part-9 before part-10. Extensions count last, so that a.csv precedes a-2.csv.
func compareNames(a, b string) int {
	if dir, _ := filepath.Split(a); strings.HasPrefix(b, dir) { // for speed
		a, b = a[len(dir):], b[len(dir):]
	}
	if order := compareWords(withoutExtension(a), withoutExtension(b)); order != 0 {
		return order
	}
	return cmp.Or(compareWords(a, b), cmp.Compare(a, b))
}

func withoutExtension(path string) string {
	if tail.HasCompressedName(path) {
		path = strings.TrimSuffix(path, filepath.Ext(path))
	}
	return strings.TrimSuffix(path, filepath.Ext(path))
}

func compareWords(a, b string) int {
	for a != "" && b != "" {
		lettersA, numberA, restA := cutWord(a)
		lettersB, numberB, restB := cutWord(b)
		if order := cmp.Or(cmp.Compare(lettersA, lettersB), len(numberA)-len(numberB), cmp.Compare(numberA, numberB)); order != 0 {
			return order
		}
		a, b = restA, restB
	}
	return len(a) - len(b)
}

// cutWord splits off the first word and the separators after it. Its number may contain letters, because it may be hexadecimal.
func cutWord(text string) (letters, number, rest string) {
	inWord := func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }
	number = strings.TrimLeftFunc(text, unicode.IsLetter)
	rest = strings.TrimLeftFunc(number, inWord)
	return text[:len(text)-len(number)], number[:len(number)-len(rest)], strings.TrimLeftFunc(rest, func(r rune) bool { return !inWord(r) })
}
