package input

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/envelope"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/table"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// Any text can be read as lines. This file checks whether the records make sense, and which advice fits the bytes.

// xmlStart matches the beginning of a document in XML or HTML, and a line with only an opening tag.
var xmlStart = regexp.MustCompile(`^(<\?xml [^>]*>|<![Dd][Oo][Cc][^>]*>|<[A-Za-z][\w:.-]*( [^>]*[^/>])?>)$`)

// noteFirstLine adds a note if the first line of a source that is not blank is probably not meant as a record.
func (r *Reader) noteFirstLine(piece text.Line) {
	origin, first := r.Origin(piece.Seq), bytes.TrimSpace(piece.Bytes)
	kind := kindOf(origin.File)
	switch {
	case onlyBeginsJSON(first):
		r.notes.add(noteJSON, origin, "JSON over several lines begins at %s, and each line became a record: --format json makes a record of each value, "+
			"or of each element of an array, and --format raw of the whole file")
	case r.separated && onlyBeginsJSON(r.record.Key):
		r.notes.add(noteKeyCut, origin, "--key-separator has cut JSON in two at %s: choose a separator that no key contains, such as a tab, "+
			"or take the key out of the JSON with --key")
	case !r.unasked:
	case xmlStart.Match(first):
		r.notes.add(noteXML, origin, "XML over several lines begins at %s, and each line became a record: --format raw sends the whole file, "+
			"and --format lines says that lines are meant")
	case bytes.HasPrefix(first, []byte("[{")) && (kind == "json" || r.lines.Half()):
		r.notes.add(noteArray, origin, "the array at %s became one record: --format json makes a record of each element, and --format lines says that one record is meant")
	case isLetter(first):
		r.notes.add(noteLetters, Origin{File: origin.File}, "%s is a dead-letter file, and each line became a record, with its error: omnibus replay sends the "+
			"records in it, and --format lines says that lines are meant")
	case kind == "csv" || kind == "tsv":
		r.notes.add(noteTable, Origin{File: origin.File}, "each line of %s became a record, the first one too: --format "+kind+
			" reads a table, and --format lines says that lines are meant")
	}
}

// onlyBeginsJSON reports whether a line is the valid beginning of an object or an array, without its end.
func onlyBeginsJSON(line []byte) bool {
	if len(line) == 0 || line[0] != '{' && line[0] != '[' {
		return false
	}
	decoder := jsontext.NewDecoder(bytes.NewReader(line), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	return errors.Is(decoder.SkipValue(), io.ErrUnexpectedEOF)
}

// isLetter reports whether a line is one of a dead-letter file.
func isLetter(line []byte) bool {
	if !bytes.Contains(line, []byte(`"in_doubt"`)) {
		return false
	}
	letter, err := new(envelope.Decoder).DecodeFailure(line)
	return err == nil && letter.Class != ""
}

// kindOf returns the extension of a file's name in lower case, without that of a compression.
func kindOf(name string) string {
	name = strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(name), ".gz"), ".zst")
	return strings.TrimPrefix(filepath.Ext(name), ".")
}

// noteCentury adds a note about a timestamp that is not in this century, as numbers of another meaning mostly are.
func (r *Reader) noteCentury(seq uint64, at time.Time) {
	const from, to = 946_684_800, 4_102_444_800 // 2000 and 2100
	if seconds := at.Unix(); !at.IsZero() && (seconds < from || seconds >= to) {
		r.stamps = false
		r.notes.add(noteCentury, r.Origin(seq), fmt.Sprintf("the timestamp at %%s is in the year %d, so that retention deletes the record at once or never: "+
			"a number must be milliseconds since 1970", at.UTC().Year()))
	}
}

// noteNames adds notes about a row of names that the flags do not fit.
func (t *tables) noteNames() {
	o, names := t.options, t.rows.Names()
	if len(names) == 1 && o.Columns.Object() && o.FieldSeparator == nil {
		advice := "if it has more, name their separator with --field-separator"
		if s := table.LikelySeparator(t.row.Bytes); s != "" {
			advice = fmt.Sprintf("--field-separator %s makes %d of it", shellQuoted(s), strings.Count(names[0], s)+1)
		}
		t.note(noteOneColumn, t.row.Seq, "the table at %s has one column, "+noVerbs(names.String()+": "+advice))
	}
	if o.Key != nil && slices.Contains(names, string(o.Key)) {
		t.note(noteFixedKey, t.row.Seq, "every row of the table at %s gets the same key, "+noVerbs(fmt.Sprintf("%q", o.Key))+
			": --key-column takes the key from the column of that name")
	}
}

// shellQuoted returns a text as an argument for a flag that takes escapes.
func shellQuoted(text string) string {
	var b strings.Builder
	for _, c := range []byte(text) {
		if c < ' ' || c == '\'' || c == '\\' {
			fmt.Fprintf(&b, `\x%02x`, c)
		} else {
			b.WriteByte(c)
		}
	}
	return "'" + b.String() + "'"
}

// noVerbs makes a text a part of a format.
func noVerbs(text string) string { return strings.ReplaceAll(text, "%", "%%") }

// adviseEncoding returns the encodings that fit a piece and the text after it. The first result for a source holds for all of it.
func (r *Reader) adviseEncoding(piece text.Line) string {
	source := piece.Seq - piece.Number
	switch {
	case r.advice.text != "" && r.advice.source == source:
	case utf8.Valid(piece.Bytes):
		return text.NameEncoding
	default:
		sample, ahead := piece.Bytes, r.lines.Ahead()
		if first := slices.IndexFunc(sample, func(b byte) bool { return b >= utf8.RuneSelf }); first > text.SampleBytes/2 {
			sample = sample[first&^1:]
		}
		sample = slices.Concat(sample[:min(len(sample), text.SampleBytes)], []byte(piece.End[:max(len(piece.End)-1, 0)]), []byte{'\n'},
			ahead[:min(len(ahead), text.SampleBytes)])
		r.advice.source, r.advice.text = source, text.Advise(sample)
	}
	return r.advice.text
}

// fieldPath matches what people write for a field whose name jq does not take after a dot.
var fieldPath = regexp.MustCompile(`^(\.[^.\[\]|"()]+)+$`)

// bracketed returns such a path as jq wants it, or "" for any other text.
func bracketed(path string) string {
	if !fieldPath.MatchString(path) {
		return ""
	}
	return `.["` + strings.Join(strings.Split(path[1:], "."), `"]["`) + `"]`
}
