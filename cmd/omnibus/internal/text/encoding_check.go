package text

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
)

// encodingChecker checks whether a text without a mark is in the encoding in which it is read.
type encodingChecker struct {
	from   io.Reader
	named  encoding.Encoding   // nil for UTF-8
	lines  bool                // named is a code page, whose lines are checked
	nuls   bool                // NULs end the records
	report func(advice string) // nil after it was called

	beginning []byte
	begun     bool   // the beginning was checked
	pending   []byte // the unfinished line
	sampled   bool   // the first lines that are not ASCII were checked
	evidence  int    // that the last lines are UTF-8
}

// Read reads the bytes of the text.
func (d *encodingChecker) Read(p []byte) (int, error) {
	n, err := d.from.Read(p)
	d.check(p[:n], err != nil)
	return n, err
}

// check checks the next bytes.
func (d *encodingChecker) check(p []byte, last bool) {
	if d.report == nil {
		return
	}
	advice := d.checkHead(p, last)
	if advice == "" && d.lines {
		advice = d.checkLines(p, last)
	}
	if advice != "" {
		d.report(advice)
		d.report = nil
	}
}

// checkHead finds UTF-16 and ISO-2022-JP, which may be valid in any other encoding.
func (d *encodingChecker) checkHead(p []byte, last bool) (advice string) {
	if d.begun {
		return ""
	}
	d.beginning = append(d.beginning, p[:min(len(p), SampleBytes-len(d.beginning))]...)
	has := func(text string) bool { return bytes.Contains(d.beginning, []byte(text)) }
	if d.begun = last || len(d.beginning) == SampleBytes || has("\n\x00") || has("\x00\n") || has("\x1b$") && has("\x1b("); !d.begun {
		return ""
	}
	var found []decodedSample
	if has("\x1b$") {
		found = likelyDecodings(d.beginning, withEscapes)
	}
	if found == nil && has("\x00") && !d.nuls {
		found = likelyDecodings(d.beginning, withNULs)
	}
	if d.named != nil && d.decodesToAnyOf(d.beginning, found) {
		return ""
	}
	return formatDecodings(found)
}

// decodesToAnyOf reports whether the named encoding gives one of the readings of a sample.
func (d *encodingChecker) decodesToAnyOf(sample []byte, readings []decodedSample) bool {
	decoded, _ := d.named.NewDecoder().Bytes(sample)
	text := []rune(strings.TrimRight(string(decoded), "\ufffd"))
	return slices.ContainsFunc(readings, func(r decodedSample) bool { return slices.Equal(r.text, text) })
}

// checkLines checks the first lines that are not ASCII against all candidates, and each later one against UTF-8.
func (d *encodingChecker) checkLines(p []byte, last bool) (advice string) {
	d.pending = append(d.pending, p...)
	end := bytes.LastIndexByte(d.pending, '\n') + 1
	if last || len(d.pending)-end >= SampleBytes {
		end = len(d.pending)
	}
	lines := d.pending[:end]
	defer func() { d.pending = append(d.pending[:0], d.pending[end:]...) }()
	if !d.sampled {
		first := slices.IndexFunc(lines, func(b byte) bool { return b >= utf8.RuneSelf })
		if d.sampled = first >= 0; !d.sampled {
			return ""
		}
		sample := lines[max(bytes.LastIndexByte(lines[:first], '\n')+1, first-SampleBytes/2):]
		if advice := d.explainMismatch(sample[:min(len(sample), SampleBytes)]); advice != "" {
			return advice
		}
	}
	for line := range bytes.Lines(lines) {
		if d.provesUTF8(line) {
			return fmt.Sprintf("part of it is UTF-8 and reads %q: send that part separately, without --encoding", decodedSample{text: []rune(string(line))}.excerpt())
		}
	}
	return ""
}

// explainMismatch returns why a sample is probably not in the named encoding, or "".
func (d *encodingChecker) explainMismatch(sample []byte) (advice string) {
	var check utf8Validator
	if check.valid(sample) && (len(sample) == SampleBytes || !check.midRune()) && bytes.IndexByte(sample, 0) < 0 {
		return fmt.Sprintf("without --encoding it is UTF-8 and reads %q", decodedSample{text: []rune(string(sample))}.excerpt())
	}
	found := likelyDecodings(sample, candidates)
	if len(found) > 0 && provesKorean(found[0]) && !d.decodesToAnyOf(sample, found[:1]) {
		return formatDecodings(found[:1])
	}
	if len(found) == 0 || d.decodesToAnyOf(sample, found) {
		return ""
	}
	for _, c := range candidates { // other encodings have no score to compare
		if known, _ := LookupEncoding(c.name); known == d.named && c.decode(sample).score < max(likelyMin, 0.8*found[0].score) {
			return formatDecodings(found)
		}
	}
	return ""
}

// provesKorean reports whether a reading has too many different syllables, and no other letters, for chance. All of them are usual
// Chinese or Japanese characters too, so the scores are equal. But texts in those languages soon have a character that is not one.
func provesKorean(reading decodedSample) bool {
	const enough = 16
	syllables := slices.DeleteFunc(slices.Clone(reading.text), func(char rune) bool { return !unicode.Is(unicode.Hangul, char) })
	slices.Sort(syllables)
	return reading.score == 1 && len(slices.Compact(syllables)) >= enough
}

// provesUTF8 reports whether the lines up to this one are valid UTF-8 too often for chance. A sixth of the usual Chinese characters
// in GBK are valid sequences of two bytes, so these count for little.
func (d *encodingChecker) provesUTF8(line []byte) bool {
	const enough = 12
	if !utf8.Valid(line) {
		d.evidence = 0
		return false
	}
	_, oneByte := d.named.(*charmap.Charmap)
	for _, char := range string(line) {
		switch {
		case char < utf8.RuneSelf:
		case oneByte && char >= 'À' && char <= 'ÿ' && scoreAnyScript([]rune{char}, 0) == 1: // no language writes Ã¶
			d.evidence += enough
		case (oneByte || utf8.RuneLen(char) > 2) && scoreAnyScript([]rune{char}, 0) == 1:
			d.evidence += enough / 2
		default:
			d.evidence++
		}
	}
	return d.evidence >= enough
}
