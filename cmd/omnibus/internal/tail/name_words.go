package tail

import (
	"path/filepath"
	"slices"
	"strings"
	"unicode"
)

// rotationWords are the words that people and loggers add to the name of an old log, sorted.
var rotationWords = slices.Sorted(strings.FieldsSeq(`
	bak bk bkp backup old orig copy save saved prev previous last yesterday archive archived rotated done tar tgz t z w utc am pm
	mon tue wed thu fri sat sun monday tuesday wednesday thursday friday saturday sunday
	jan feb mar apr may jun jul aug sep oct nov dec january february march april june july august september october november december`))

// wordSpan is the place of a run of letters, or of digits, in a name.
type wordSpan struct{ from, to int }

// appendWords appends the words of a name. A regular expression would be too slow for large folders.
func appendWords(words []wordSpan, name string) []wordSpan {
	inLetters, inDigits := false, false
	for i, char := range name {
		letter, digit := unicode.IsLetter(char), isDigit(char)
		if letter && !inLetters || digit && !inDigits {
			words = append(words, wordSpan{from: i})
		}
		if inLetters, inDigits = letter, digit; letter || digit {
			words[len(words)-1].to = i + len(string(char))
		}
	}
	return words
}

func isDigit(char rune) bool { return '0' <= char && char <= '9' }

// hasOnlyRotationWords reports whether each word of a text is a number or one of rotationWords.
func hasOnlyRotationWords(text string) bool {
	return !slices.ContainsFunc(appendWords(make([]wordSpan, 0, 16), text), func(word wordSpan) bool {
		if isDigit(rune(text[word.from])) {
			return false
		}
		_, found := slices.BinarySearch(rotationWords, strings.ToLower(text[word.from:word.to]))
		return !found
	})
}

// SeriesName returns what the names that one rotation gives have in common: the path without its numbers, weekdays and compression.
func SeriesName(path string) string {
	folder, name := filepath.Split(trimCompressedSuffix(path))
	for _, word := range slices.Backward(appendWords(nil, name)) {
		if hasOnlyRotationWords(name[word.from:word.to]) {
			name = name[:word.from] + "*" + name[word.to:]
		}
	}
	return folder + name
}
