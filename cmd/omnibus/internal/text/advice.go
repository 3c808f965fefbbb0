package text

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/korean"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"
)

// Encodings are never chosen here, only advised, with a sample that the user can judge. The detectors that exist for Go are no
// longer maintained.

const (
	// SampleBytes is the length of a text that is enough for Advise.
	SampleBytes = 4 << 10
	// adviceMax is the maximum number of encodings that are advised, and shownRunes the length of each one's sample.
	adviceMax, shownRunes = 3, 16
	// likelyMin is the least score of an encoding that is advised.
	likelyMin = 0.5
)

// NameEncoding is the fix for text that is not UTF-8. Callers that have the bytes replace it with the result of Advise.
const NameEncoding = "name its encoding with --encoding"

// candidate is an encoding that may be advised.
type candidate struct {
	name string
	// usual rates text[i], which is not ASCII, from 0 to 1: how usual it is at this place in a text of this encoding.
	usual func(text []rune, i int) float64
}

var (
	usualChinese     = frequent(simplifiedchinese.GBK, 0xa1, "\xa1\xa3\xb0\xd7")
	usualTraditional = frequent(traditionalchinese.Big5, 0x40, "\xa1\xc6")
	usualJapanese    = frequent(japanese.EUCJP, 0xa1, "\xa1\xa5\xb0\xcf")
	usualKorean      = frequent(korean.EUCKR, 0xa1, "\xa1\xa3\xb0\xc8")
)

// candidates are in the order of preference for equal scores. Korean bytes are also usual Chinese, but hardly ever the reverse.
var candidates = []candidate{
	{"windows-1252", usualLatin}, {"euc-kr", usualKorean}, {"gb18030", usualChinese}, {"shift_jis", usualJapanese}, {"euc-jp", usualJapanese},
	{"big5", usualTraditional}, {"windows-1251", usualCyrillic}, {"koi8-r", usualCyrillic}, {"cp866", usualCyrillic}, {"windows-1250", usualLatin},
	{"cp850", usualLatin}, {"utf-16le", usualInAny}, {"utf-16be", usualInAny},
}

// frequent rates characters by their codes in a standard, each of which puts the frequent ones in a block of their own. leads has
// the first and last lead byte of each such block.
func frequent(standard encoding.Encoding, trailMin byte, leads string) func([]rune, int) float64 {
	return func(text []rune, i int) float64 {
		code, err := standard.NewEncoder().String(string(text[i]))
		if err != nil || len(code) != 2 || code[1] < trailMin {
			return 0
		}
		for block := range slices.Chunk([]byte(leads), 2) {
			if code[0] >= block[0] && code[0] <= block[1] {
				return 1
			}
		}
		return 0.3
	}
}

// beside returns the characters before and after text[i]. They are blanks at its ends.
func beside(text []rune, i int) (before, after rune) {
	before, after = ' ', ' '
	if i > 0 {
		before = text[i-1]
	}
	if i+1 < len(text) {
		after = text[i+1]
	}
	return before, after
}

func isASCIILetter(r rune) bool { return r < utf8.RuneSelf && unicode.IsLetter(r) }

// usualLatin knows that accents are rare within a word, and signs stand alone.
func usualLatin(text []rune, i int) float64 {
	before, after := beside(text, i)
	switch letter := unicode.IsLetter(text[i]); {
	case before < utf8.RuneSelf && after < utf8.RuneSelf:
		return 1
	case letter && (isASCIILetter(before) || isASCIILetter(after)):
		return 0.8
	}
	return 0
}

// usualCyrillic knows that words have one script, and capitals mostly at their beginning.
func usualCyrillic(text []rune, i int) float64 {
	before, after := beside(text, i)
	switch r := text[i]; {
	case strings.ContainsRune("«»№–—…", r):
		return 0.5
	case (r < 'А' || r > 'я') && r != 'ё' || isASCIILetter(before) || isASCIILetter(after):
		return 0
	case unicode.IsLower(r), !unicode.IsLetter(before):
		return 1
	case unicode.IsUpper(before):
		return 0.6
	}
	return 0
}

func usualInAny(text []rune, i int) float64 {
	if text[i] < 0x500 {
		return 1
	}
	return max(usualChinese(text, i), usualTraditional(text, i), usualJapanese(text, i), usualKorean(text, i))
}

// reading is a sample in one encoding.
type reading struct {
	name  string
	text  []rune
	score float64
}

// read decodes a sample. The score is 0 unless the encoding has all of its characters but the last, which may be cut off.
func (c candidate) read(sample []byte) reading {
	if strings.HasPrefix(c.name, "utf-16") != (bytes.IndexByte(sample, 0) >= 0) {
		return reading{}
	}
	if c.name == "utf-16le" && sample[0] == 0 { // the rest of the newline before it
		sample = sample[1:]
	}
	encoded, _ := EncodingOf(c.name)
	decoded, _ := encoded.NewDecoder().Bytes(sample)
	r := reading{name: c.name, text: []rune(strings.TrimRight(string(decoded), "\ufffd"))}
	rated := 0
	for i, char := range r.text {
		switch {
		case char == utf8.RuneError || char >= utf8.RuneSelf && unicode.IsControl(char):
			return reading{}
		case char >= utf8.RuneSelf:
			r.score += c.usual(r.text, i)
			rated++
		}
	}
	r.score /= float64(max(rated, 1))
	return r
}

// shown returns the part of a line where the text is not ASCII.
func (r reading) shown() string {
	first := slices.IndexFunc(r.text, func(char rune) bool { return char >= utf8.RuneSelf })
	begin := first
	for begin > max(first-shownRunes/2, 0) && isASCIILetter(r.text[begin-1]) {
		begin--
	}
	line := string(r.text[begin:min(begin+shownRunes, len(r.text))])
	return strings.FieldsFunc(line, func(char rune) bool { return char == '\r' || char == '\n' })[0]
}

// likely returns the readings of a sample that look like text, the best first. Readings with the same text count once.
func likely(sample []byte) (found []reading) {
	sample = sample[:min(len(sample), SampleBytes)]
	for _, c := range candidates {
		r := c.read(sample)
		if r.score >= likelyMin && !slices.ContainsFunc(found, func(other reading) bool { return slices.Equal(other.text, r.text) }) {
			found = append(found, r)
		}
	}
	slices.SortStableFunc(found, func(a, b reading) int { return cmp.Compare(b.score, a.score) })
	found = slices.DeleteFunc(found, func(r reading) bool { return r.score < found[0].score*0.9 })
	return found[:min(len(found), adviceMax)]
}

func describe(readings []reading) string {
	var list []string
	for _, r := range readings {
		list = append(list, fmt.Sprintf("--encoding %s reads %q", r.name, r.shown()))
	}
	return strings.Join(list, ", ")
}

// Advise returns the flags that make text of a sample that is not UTF-8, each with the result. The sample must begin a line.
func Advise(sample []byte) string {
	return cmp.Or(describe(likely(sample)), "none of the usual encodings fits; if it is text, "+NameEncoding)
}

// doubt returns why the beginning of a text is probably not in the named encoding, or "".
func doubt(sample []byte, named encoding.Encoding) string {
	sample = sample[:min(len(sample), SampleBytes)]
	decoded, _ := named.NewDecoder().Bytes(sample)
	text := []rune(strings.TrimRight(string(decoded), "\ufffd"))
	var check validator
	if check.valid(sample) && (len(sample) == SampleBytes || !check.unfinished()) && bytes.IndexByte(sample, 0) < 0 {
		return fmt.Sprintf("without --encoding it is UTF-8 and reads %q", reading{text: []rune(string(sample))}.shown())
	}
	found := likely(sample)
	// Only an encoding that is a candidate has a score to compare.
	if slices.ContainsFunc(found, func(r reading) bool { return slices.Equal(r.text, text) }) ||
		!slices.ContainsFunc(candidates, func(c candidate) bool {
			known, _ := EncodingOf(c.name)
			return known == named && c.read(sample).score < likelyMin
		}) {
		return ""
	}
	return describe(found)
}

// doubting checks the first bytes of a text that are not ASCII against the encoding that the user has named.
type doubting struct {
	from  io.Reader
	named encoding.Encoding
	tell  func(advice string) // nil after the check
}

// Read reads the bytes of the text.
func (d *doubting) Read(p []byte) (int, error) {
	n, err := d.from.Read(p)
	if d.tell == nil {
		return n, err
	}
	if first := slices.IndexFunc(p[:n], func(b byte) bool { return b >= utf8.RuneSelf }); first >= 0 {
		line := max(bytes.LastIndexByte(p[:first], '\n')+1, first-SampleBytes/2)
		if advice := doubt(p[line:n], d.named); advice != "" {
			d.tell(advice)
		}
		d.tell = nil
	}
	return n, err
}
