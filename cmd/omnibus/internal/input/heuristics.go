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
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// Any text can be read as lines. This file checks whether the records make sense, and which advice fits the bytes.

// xmlStart matches the beginning of a document in XML or HTML, and a line with only an opening tag.
var xmlStart = regexp.MustCompile(`^(<\?xml [^>]*>|<![Dd][Oo][Cc][^>]*>|<[A-Za-z][\w:.-]*( [^>]*[^/>])?>)$`)

// checkFirstLine adds a warning if the first line of a source that is not blank is probably not meant as a record.
func (r *Reader) checkFirstLine(piece *text.Line) {
	origin, first := r.LocationOf(piece.Seq), bytes.TrimSpace(piece.Bytes)
	kind := fileExtension(origin.File)
	r.jsonLines = r.split == nil && len(first) > 0 && (first[0] == '{' || first[0] == '[') && jsontext.Value(first).IsValid()
	switch {
	case r.warnIfMultilineJSON(piece):
	case r.separated && isJSONPrefix(r.record.Key):
		r.notes.add(noteKeyCut, origin, "--key-separator split a JSON value at %s: choose a separator that no key contains, such as a tab, "+
			"or extract the key from the JSON with --key")
	case !r.formatImplied:
	case xmlStart.Match(first):
		r.notes.add(noteXML, origin, "multi-line XML begins at %s, but each line became a record: --format raw sends the whole file, "+
			"and --format lines silences this note")
	case bytes.HasPrefix(first, []byte("[{")) && r.jsonLines:
		r.notes.add(noteArray, origin, "the array at %s became one record: --format json makes a record of each element, and --format lines silences this note")
	case r.split == nil && !r.jsonLines && hasSeveralObjects(first):
		r.notes.add(noteArray, origin, "the JSON objects at %s became one record: --format json makes a record of each, and --format lines silences this note")
	case envelope.IsDeadLetter(first):
		r.notes.add(noteDLQAsLines, RecordLocation{File: origin.File}, "%s is a dead-letter file, but each line became a record, including its error: "+
			"omnibus replay sends the records in it, and --format lines silences this note")
	case isConsumedEnvelope(first):
		r.notes.add(noteDumpAsLines, RecordLocation{File: origin.File}, "%s is a dump of a topic, but each line became a value, including its key and offset: "+
			"--format envelope sends the records in it, and --format lines silences this note")
	case kind == "csv" || kind == "tsv":
		r.notes.add(noteTable, RecordLocation{File: origin.File}, "each line of %s became a record, including the first: --format "+kind+
			" reads a table, and --format lines silences this note")
	}
}

// warnIfMultilineJSON adds a warning if a line only begins a JSON value, and reports whether it does.
func (r *Reader) warnIfMultilineJSON(piece *text.Line) bool {
	if !isJSONPrefix(bytes.TrimSpace(piece.Bytes)) {
		return false
	}
	r.jsonLines = false
	r.warnAt(noteJSON, piece.Seq, "multi-line JSON begins at %s, but each line became a record: "+
		"--format json makes a record of each value or array element, and --format raw of the whole file")
	return true
}

// isJSONPrefix reports whether a line is the valid beginning of an object or an array, without its end.
func isJSONPrefix(line []byte) bool {
	if len(line) == 0 || line[0] != '{' && line[0] != '[' {
		return false
	}
	decoder := jsontext.NewDecoder(bytes.NewReader(line), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	return errors.Is(decoder.SkipValue(), io.ErrUnexpectedEOF)
}

// hasSeveralObjects reports whether a line begins with a JSON object that another one follows.
func hasSeveralObjects(line []byte) bool {
	decoder := jsontext.NewDecoder(bytes.NewReader(line), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	return decoder.PeekKind() == '{' && decoder.SkipValue() == nil && decoder.PeekKind() == '{'
}

// isConsumedEnvelope reports whether a line is a record as consume, kcat or kafkactl dump it.
func isConsumedEnvelope(line []byte) bool {
	var decoder envelope.Decoder
	record, err := decoder.Decode(line)
	_, hasPartition := record.Partition.Explicit()
	return err == nil && hasPartition && decoder.WasConsumedRecord()
}

// fileExtension returns the extension of a file's name in lower case, without that of a compression.
func fileExtension(name string) string {
	name = strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(name), ".gz"), ".zst")
	return strings.TrimPrefix(filepath.Ext(name), ".")
}

// warnImplausibleYear adds a warning about a timestamp that is not in this century, as numbers of another meaning mostly are.
func (r *Reader) warnImplausibleYear(seq uint64, at time.Time) {
	const from, to = 946_684_800, 4_102_444_800 // 2000 and 2100
	if seconds := at.Unix(); !at.IsZero() && (seconds < from || seconds >= to) {
		r.checkCentury = false
		r.notes.add(noteCentury, r.LocationOf(seq), fmt.Sprintf("the timestamp at %%s is in the year %d, so retention will delete the record "+
			"immediately or never: if the year is wrong, note that a number counts as milliseconds since 1970", at.UTC().Year()))
	}
}

// warnDateWithOffset adds a warning about a time that has another meaning in XML.
func (r *Reader) warnDateWithOffset(piece *text.Line) {
	if found := timestamp.FindDateWithOffset(piece.Bytes); found != nil {
		r.checkOffsets = false
		date, offset := found[:len(time.DateOnly)], found[len(time.DateOnly):]
		r.warnAt(noteDateOffset, piece.Seq, fmt.Sprintf("%s at %%s counts as the time of day %s: if it is a date with an offset, as in XML, write %sT00:00%s",
			found, offset[1:], date, offset))
	}
}

// oneWord matches the name of a jq function, and what people write for a field if they forget the dot.
var oneWord = regexp.MustCompile(`^[A-Za-z_]\w*$`)

// oneWordExpressions returns the expressions that are the name of a function. m may be nil.
func (m *jqMapping) oneWordExpressions() (list []jqExpression) {
	if m == nil {
		return nil
	}
	all := []*jqExpression{m.key, m.timestamp}
	for i := range m.headerPaths {
		all = append(all, &m.headerPaths[i].jqExpression)
	}
	for _, e := range all {
		if e != nil && oneWord.MatchString(e.text) {
			list = append(list, *e)
		}
	}
	return list
}

// warnOfFunctions adds a warning if the first record has a field with the name of a function that is a whole expression.
func (r *Reader) warnOfFunctions(piece *text.Line) {
	for _, e := range r.functions {
		if bytes.Contains(piece.Bytes, []byte(`"`+e.text+`"`)) {
			r.warnAt(noteFunction, piece.Seq, escapePercent(e.flag)+" calls jq's function "+e.text+": for the field of that name at %s, write ."+e.text)
		}
	}
	r.functions = nil
}

// avroUnion matches a value of a union in Avro's JSON encoding.
var avroUnion = regexp.MustCompile(`^\{"(string|int|long|float|double|boolean|bytes)":`)

// warnOfUnions adds a warning if the key or a header still has the name of its type around it.
func (r *Reader) warnOfUnions(piece *text.Line) {
	check := func(content []byte) {
		if len(content) == 0 || content[0] != '{' {
			return
		}
		if found := avroUnion.FindSubmatch(content); found != nil {
			r.hasJQ = false
			r.warnAt(noteUnion, piece.Seq, fmt.Sprintf("a key or header at %%s was sent as the object {%q: …}, which is how Avro's JSON writes a union: "+
				"for the value itself, append .%[1]s to its expression", found[1]))
		}
	}
	check(r.record.Key)
	for _, header := range r.record.Headers {
		check(header.Value)
	}
}

// checkHeaderRow adds warnings about a row of names that the flags do not fit.
func (t *csvParser) checkHeaderRow() {
	o, names := t.options, t.rows.ColumnNames()
	if len(names) == 1 && o.Columns.BuildsJSONObject() && o.FieldSeparator == nil {
		advice := "if it has more, specify their separator with --field-separator"
		if s := table.LikelySeparator(t.row.Bytes); s != "" {
			advice = fmt.Sprintf("--field-separator %s splits it into %d", shellQuote(s), strings.Count(names[0], s)+1)
		}
		t.note(noteOneColumn, t.row.Seq, "the table at %s has one column, "+escapePercent(names.String()+": "+advice))
	}
	t.compareNames(names, t.swapNames(names))
	if o.Key != nil && slices.Contains(names, string(o.Key)) {
		t.note(noteFixedKey, t.row.Seq, "every row of the table at %s gets the same key, "+escapePercent(fmt.Sprintf("%q", o.Key))+
			": --key-column takes the key from the column of that name")
	}
}

// compareNames adds warnings about the differences from the column names of an earlier file.
func (t *csvParser) compareNames(names, last table.ColumnNames) {
	key, value, _ := t.options.columnIndexes()
	for _, i := range []int{key, value} {
		if i >= 0 && i < min(len(names), len(last)) && names[i] != last[i] && slices.Contains(names, last[i]) {
			t.note(noteOtherNames, t.row.Seq, "in the table at %s, "+
				escapePercent(fmt.Sprintf("column %d is %q, but it was %q in an earlier file: choose columns by their names", i+1, names[i], last[i])))
		}
	}
	shared := names.CountShared(last)
	isNewInFolder := t.sharedNames != nil && last != nil && shared == 0 && !t.options.CSVHeader
	if len(names) == len(last) && shared < len(names) || isNewInFolder {
		t.note(noteOtherNames, t.row.Seq, "the row at %s counts as column names, but differs from the previous file's: "+
			"if the files are parts of one table, each loses its first row, so join them with cat")
	}
}

// swapNames records the column names of a file, and returns those of the previous one.
func (t *csvParser) swapNames(names table.ColumnNames) (last table.ColumnNames) {
	if t.sharedNames != nil {
		return t.sharedNames(names)
	}
	last, t.lastNames = t.lastNames, names
	return last
}

// shellQuote returns a text as an argument for a flag that takes escapes.
func shellQuote(text string) string {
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

// escapePercent makes a text a part of a format.
func escapePercent(text string) string { return strings.ReplaceAll(text, "%", "%%") }

// suggestEncodings returns the encodings that fit a piece and the text after it. The first result for a source holds for all of it.
func (r *Reader) suggestEncodings(piece *text.Line) string {
	if advice := r.notes.encodingHintFor(r.LocationOf(piece.Seq).File); advice != "" {
		return advice
	}
	source := piece.Seq - piece.Number
	switch {
	case r.advice.text != "" && r.advice.source == source:
	case utf8.Valid(piece.Bytes):
		return text.EncodingHint
	default:
		sample, ahead := piece.Bytes, r.lines.Lookahead()
		if first := slices.IndexFunc(sample, func(b byte) bool { return b >= utf8.RuneSelf }); first > text.SampleBytes/2 {
			sample = sample[first&^1:]
		}
		sample = slices.Concat(sample[:min(len(sample), text.SampleBytes)], []byte(piece.End[:max(len(piece.End)-1, 0)]), []byte{'\n'},
			ahead[:min(len(ahead), text.SampleBytes)])
		r.advice.source, r.advice.text = source, text.SuggestEncoding(sample)
	}
	return r.advice.text
}

// fieldPath matches what people write for a field whose name jq does not take after a dot.
var fieldPath = regexp.MustCompile(`^(\.[^.\[\]|"()]+)+$`)

// toJQBracketPath returns such a path as jq wants it, or "" for any other text.
func toJQBracketPath(path string) string {
	if !fieldPath.MatchString(path) {
		return ""
	}
	return `.["` + strings.Join(strings.Split(path[1:], "."), `"]["`) + `"]`
}
