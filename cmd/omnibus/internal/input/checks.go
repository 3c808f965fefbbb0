package input

import (
	"bytes"
	"errors"
	"io"
	"math/bits"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/envelope"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/table"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// check is a note about records that are probably not what was meant. It only looks at a record that is already made, so it cannot
// delay or change one. A check belongs here only if files that people really have would otherwise give wrong records silently.
type check struct {
	class string // one word for programs, and a part of the command's interface
	at    scope
	found func(r *Reader, line []byte) bool // nil if the stage that meets the case reports it
	text  string                            // has a %s for the place
}

// scope is a set of the records that a check looks at.
type scope uint

const (
	firstLine  scope = 1 << iota // the first of a file of lines that is not blank
	noFormat                     // the same, if no flag says that the file has lines
	firstRow                     // the first of a table
	earlyRow                     // one of a table's first earlyRows
	wordyRow                     // a row with a word where the first one has a number or a time
	unusualRow                   // a row with backslashes or quotes that the fast path declines
	earlyText                    // one of the first earlyLines of a text, or an unusual row
	withMark                     // a line that begins with a byte order mark
	fromFlags                    // any record for which flags find a key, a timestamp or numbers
	perFile                      // not a set: the cause is in one file, so the note is repeated for others
)

const (
	earlyRows    = 20
	earlyLines   = 10_000
	noteSplit    = "record_split"
	noteNoStart  = "no_record_start"
	noteKept     = "names_kept"
	noteOther    = "other_names"
	silenceLines = ", and --format lines silences this note"
)

var checks = [...]check{
	{"not_utf8", earlyText | perFile, func(r *Reader, line []byte) bool { return !utf8.Valid(line) },
		"bytes that are not UTF-8 were kept as they are, the first at %s: " + text.EncodingHint + "; --encoding binary silences this note"},
	{"nul_bytes", earlyText | perFile, func(r *Reader, line []byte) bool { return !r.options.expectsNULs() && bytes.IndexByte(line, 0) >= 0 },
		"NUL bytes were kept, the first at %s: if a part of the file is UTF-16, send it separately with --encoding utf-16le; --encoding binary silences this note"},
	{"byte_order_mark", withMark, func(r *Reader, _ []byte) bool { return beginsWithBOM(r.record.Key) || beginsWithBOM(r.record.Value) },
		"a byte order mark at %s became a part of the record: if files were concatenated, name them as arguments instead"},
	{"carriage_returns", firstLine, func(r *Reader, line []byte) bool {
		return r.options.Delimiter == nil && r.options.CRLF == "" && r.lines.IsUnterminated() && bytes.IndexByte(line, '\r') >= 0
	}, `the lines at %s end in carriage returns only, which do not end a record: use -D '\r' to split there`},
	{"multiline_json", firstLine, func(_ *Reader, line []byte) bool { return isJSONPrefix(line) },
		"multi-line JSON begins at %s, but each line became a record: --format json makes a record of each value or array element, and --format raw of the whole file"},
	{"key_cut", firstLine, func(r *Reader, _ []byte) bool { return r.options.KeySeparator != nil && isJSONPrefix(r.record.Key) },
		"--key-separator split a JSON value at %s: choose a separator that no key contains, such as a tab, or extract the key from the JSON with --key"},
	{"json_array", noFormat, hasSeveralObjects, "the JSON objects at %s became one record: --format json makes a record of each" + silenceLines},
	{"letters_as_lines", noFormat, func(_ *Reader, line []byte) bool { return envelope.IsDeadLetter(line) },
		"the dead letter at %s became a record, including its error: omnibus replay sends the records in that file" + silenceLines},
	{"envelopes_as_lines", noFormat, isConsumedEnvelope,
		"the line at %s is from a dump of a topic, but became a value, including its key and offset: --format envelope sends the records in it" + silenceLines},
	{"table_as_lines", noFormat, func(r *Reader, _ []byte) bool { return hasTableName(r.LocationOf(r.record.Tag).File) },
		"each line from %s on became a record, including the first: --format csv or --format tsv reads a table" + silenceLines},
	{noteSplit, perFile, nil, "the line at %s continues an earlier record, but begins a new one, because %s"},
	{noteNoStart, perFile, nil, "--record-start matched none of the lines that begin at %s, so they became one record: check the expression"},

	{"no_key", fromFlags, func(r *Reader, _ []byte) bool {
		r.checked.keyless = r.checked.keyless || r.record.Key == nil && r.options.KeyPath != ""
		return r.checked.keyless
	}, "--key found no key in some records, the first at %s: they were sent without a key"},
	{"no_timestamp", fromFlags, func(r *Reader, _ []byte) bool { return r.options.isTimed() && r.record.Timestamp.IsZero() },
		"some records have no timestamp, the first at %s: they got the current time"},
	{"timestamp_century", fromFlags, func(r *Reader, _ []byte) bool {
		const from, to = 946_684_800, 4_102_444_800 // 2000 and 2100
		at := r.record.Timestamp
		return r.options.isTimed() && !at.IsZero() && (at.Unix() < from || at.Unix() >= to)
	}, "the timestamp at %s is not in this century, so retention will delete the record immediately or never: a number counts as milliseconds since 1970"},
	{"avro_union", firstLine, hasUnionAsKey, "a key or header at %s was sent as an object, which is how Avro's JSON writes a union: append .string, or its other type, to the expression"},
	{"rounded_number", fromFlags, func(r *Reader, _ []byte) bool { return r.table != nil && r.table.others.HasRounded() },
		"a number at %s looks like a long one that a spreadsheet has rounded: if it had more digits, export the table again with that column formatted as text"},

	{"other_separator", firstRow, hasOtherSeparator, "the rows from %s on may have been split at the wrong places: specify the separator with --field-separator"},
	{"names_like_data", earlyRow, namesLookLikeData, "beside the row at %s, the first row looks like data or a title, but was used as the header row: " +
		"put column names above the data, or skip a title with --skip-lines; --csv-header silences this note"},
	{"header_as_record", earlyRow, firstRowLooksLikeNames, "the rows up to %s suggest that line %d is a header row, but it was sent as data: " +
		"--skip-lines %d skips it or the title above it, and --value-json or --csv-header reads the first row as the column names"},
	{"other_header", wordyRow, func(r *Reader, _ []byte) bool { return hasOnlyWords(r.table.row.Fields) },
		"the row at %s has only words, unlike the first row of data: if it is the header row of another table, pass the files as arguments instead of concatenating them"},
	{"row_numbers", earlyRow, omitsMoreThanRowNumbers, "the first column has no name and was omitted, although it does not count the rows at %s: name it to keep it"},
	{"quotes_kept", unusualRow, func(r *Reader, _ []byte) bool {
		return r.options.Quotes == "" && !r.options.Escapes && r.options.Format == "tsv" && slices.ContainsFunc(r.table.row.Fields, mayBeInQuotes)
	}, "quotes around fields were kept, the first at %s: --quotes double removes them, and --quotes none treats them as data"},
	{"quotes_removed", unusualRow | earlyRow, removesDoubtfulQuotes,
		"quotes around fields were removed, the first at %s: if they are data, add --quotes none; --quotes double silences this note"},
	{"rows_joined", unusualRow, func(r *Reader, row []byte) bool {
		return r.options.Quotes == "" && !r.options.Escapes && r.table.width > 1 && r.table.rows.Dialect().MayBeSeveralRows(row, r.table.width)
	}, "several lines became one row, because a quote at %s is closed on a later line: if they are separate rows, add --quotes none; --quotes double silences this note"},
	{"escapes_kept", unusualRow, keepsEscapes, `backslashes as in \N and \t were kept, the first at %s: if Postgres, MySQL or Hive wrote them, --escapes reads them; ` +
		`the CSV format of Postgres has no escapes, and needs --null-marker '\N' instead`},
	{table.NoteQuotedNull, 0, nil, "quoted cells were treated as null, the first at %s, because all cells are quoted: --quotes double treats them as text"},
	{table.NoteNamesRepeated, 0, nil, "rows that repeat the column names were skipped, the first at %s"},
	{table.NoteLongRow, 0, nil, "the row at %s is too long, and was skipped up to line %d: if those lines are other rows, a closing quote is missing: send them separately"},
	{table.NoteWaiting, 0, nil, "waiting for the rows after %s to detect the table's format: set --field-separator and --quotes to start immediately"},
	{noteOther, perFile, nil, "the row at %s counts as column names, but differs from the previous file's: " +
		"if the files are parts of one table, each loses its first row, so join them with cat; and choose columns by name, not by number"},
	{noteKept, perFile, nil, "the first row at %s differs from the log's column names, so it counts as data: using those of the previous file; " +
		"if it is another table, its records are wrong, so give each table its own file name"},
}

// checkState is what a Reader keeps for its checks.
type checkState struct {
	always, first scope // the sets of each record, and of a file's first one
	isText        bool
	keyless       bool // --key has found nothing in some record

	base    uint64 // Seq before the current file's first line
	begun   bool   // the file's first record was checked
	details []any  // for the text of the last check
	done    uint64 // a bit for each check that has found something in the file
}

func (o *Options) checkState() checkState {
	s := checkState{isText: !o.isBinary() && o.Format != "envelope"} // a dump of kcat has the bytes of its records
	if o.KeyPath != "" || o.isTimed() || len(o.Columns.NumberColumns) > 0 || o.Columns.BySchema {
		s.always = fromFlags
	}
	if o.format() == formats[0] {
		if s.first = firstLine; !o.FormatGiven && o.KeySeparator == nil && o.Delimiter == nil {
			s.first |= noFormat
		}
	}
	return s
}

func (o *Options) isTimed() bool { return o.TimestampPath != "" || o.Columns.Timestamp != "" }

// runChecks checks the record that was made of a piece.
func (r *Reader) runChecks(piece *text.Line) {
	if base := piece.Seq - piece.Number; base != r.checked.base {
		r.checked.base, r.checked.begun, r.checked.done = base, false, 0
	}
	at, line := r.checked.always, piece.Bytes
	if r.table != nil {
		at |= r.table.scopeOfRow()
	}
	if r.checked.isText && (r.table == nil && piece.Number <= earlyLines || at&unusualRow != 0) {
		at |= earlyText
	}
	if beginsWithBOM(line) && !r.whole {
		at |= withMark
	}
	if !r.checked.begun && !isBlank(line) {
		if r.checked.begun = true; r.stream == nil || piece.Number == 1 {
			at, line = at|r.checked.first, bytes.TrimSpace(line)
		}
	}
	var due uint64
	for ; at != 0; at &= at - 1 {
		due |= checksByScope()[bits.TrailingZeros(uint(at))]
	}
	for due &^= r.checked.done; due != 0; due &= due - 1 {
		c := &checks[bits.TrailingZeros64(due)]
		if r.checked.details = nil; c.found(r, line) {
			r.checked.done |= due & -due
			r.note(c.class, piece.Seq, r.checked.details...)
		}
	}
}

// checksByScope has, for each bit of a scope, a bit for each check that looks at it. Searching the table for each row would be slow.
var checksByScope = sync.OnceValue(func() *[16]uint64 {
	var sets [16]uint64
	for i, c := range checks {
		for bit := range sets {
			sets[bit] |= uint64(c.at) >> bit & 1 << i
		}
	}
	return &sets
})

// isJSONPrefix reports whether a line is the valid beginning of an object or an array, without its end.
func isJSONPrefix(line []byte) bool {
	return len(line) > 0 && (line[0] == '{' || line[0] == '[') && errors.Is(lenientDecoder(line).SkipValue(), io.ErrUnexpectedEOF)
}

func lenientDecoder(line []byte) *jsontext.Decoder {
	return jsontext.NewDecoder(bytes.NewReader(line), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
}

// hasSeveralObjects reports whether a line is an array of objects, or begins with an object that another one follows.
func hasSeveralObjects(r *Reader, line []byte) bool {
	d := lenientDecoder(line)
	return r.split == nil && d.SkipValue() == nil && (bytes.HasPrefix(line, []byte("[{")) || line[0] == '{' && d.PeekKind() == '{')
}

// isConsumedEnvelope reports whether a line is a record as consume, kcat or kafkactl dump it.
func isConsumedEnvelope(_ *Reader, line []byte) bool {
	var decoder envelope.Decoder
	record, err := decoder.Decode(line)
	_, hasPartition := record.Partition.Explicit()
	return err == nil && hasPartition && decoder.WasConsumedRecord()
}

func hasUnionAsKey(r *Reader, _ []byte) bool {
	return r.encoder != nil && slices.ContainsFunc(append(slices.Clip(r.record.Headers), omnibus.Header{Value: r.record.Key}), func(h omnibus.Header) bool {
		name, _, _ := bytes.Cut(h.Value, []byte(`":`))
		return slices.Contains([]string{`{"string`, `{"int`, `{"long`, `{"bytes`}, string(name))
	})
}

// fileExtension returns the extension of a file's name in lower case, without that of a compression.
func fileExtension(name string) string {
	return filepath.Ext(strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(name), ".gz"), ".zst"))
}

func hasTableName(name string) bool {
	return fileExtension(name) == ".csv" || fileExtension(name) == ".tsv"
}

// scopeOfRow returns the sets that the current row belongs to, and keeps what later checks need of it.
func (t *csvParser) scopeOfRow() (at scope) {
	fields := t.row.Fields
	if !t.row.IsSimple() {
		at = unusualRow
	}
	if t.count++; t.count == 1 && t.export == nil {
		t.firstAt, t.first, t.valueRows = t.row.Number, table.ColumnNamesOf(fields), -1
		t.valueColumn = 1 + slices.IndexFunc(fields, func(f table.Field) bool { return isValue(f.Text) && f.Text[0] <= '9' })
	}
	switch {
	case t.export != nil || t.midway:
		return at
	case t.count == 1:
		return at | firstRow | earlyRow
	case t.count <= earlyRows:
		at |= earlyRow
	}
	if c := t.valueColumn - 1; c >= 0 && t.wordyRows < earlyRows && t.options.needsHeaderRow() && len(fields[c].Text) > 0 && fields[c].Text[0] > '9' {
		at, t.wordyRows = at&^earlyRow|wordyRow, t.wordyRows+1 // a column with many words is not one of values
	}
	return at
}

// hasOtherSeparator reports whether the format's usual separator fits too, or the names and the first row have punctuation between
// their words that is more than the separator.
func hasOtherSeparator(r *Reader, row []byte) bool {
	d, names := r.table.rows.Dialect(), r.table.rows.HeaderRow()
	other := table.LikelySeparator(names)
	if other == "" && r.table.width == 1 && bytes.Count(names, []byte(" ")) > 1 {
		other = " "
	}
	more := other != "" && strings.Trim(other, d.Separator) != "" && (r.table.width == 1 || strings.Contains(other, d.Separator))
	return d.Contested || r.options.FieldSeparator == nil && more && bytes.Count(row, []byte(other)) >= bytes.Count(names, []byte(other))
}

func isValue(cell []byte) bool { return table.KindOf(cell) == 'n' || table.KindOf(cell) == 't' }

// isName reports whether a cell may name a column: it has words, and does not mark a missing value.
func isName(cell []byte) bool {
	first, _ := utf8.DecodeRune(cell)
	return unicode.IsLetter(first) && len(cell) < 100 && len(shapeOf(cell)) > 1 &&
		!strings.Contains(" na n/a n.a. nan nat inf null nil none unknown missing tbd true false ", " "+strings.ToLower(string(cell))+" ")
}

// hasOnlyWords reports whether a row may be names. Spreadsheets add empty ones at the end.
func hasOnlyWords(fields []table.Field) bool {
	words := slices.IndexFunc(fields, func(f table.Field) bool { return !isName(f.Text) })
	return len(fields) > 1 && words < 0 || words > 2 && (&table.Row{Fields: fields[words:]}).Empty()
}

// shapeOf returns what cells of one column have in common: a letter for a kind of value, or else the text with a 0 for each run of
// digits. A year is a kind of its own, because it often names a column of other numbers.
func shapeOf(cell []byte) string {
	text := strings.TrimSpace(string(cell[:min(len(cell), 100)]))
	switch year, _ := strconv.Atoi(text); {
	case year >= 1900 && year < 2100:
		return "y"
	case isValue(cell):
		return string(table.KindOf(cell))
	case strings.Contains(text, "://"), strings.Index(text, "@") > 0 && strings.Contains(text, "."):
		return "@"
	case len(text) >= 32 && strings.Trim(text, "-0123456789abcdefABCDEF") == "":
		return "x"
	case strings.ContainsAny(text, "0123456789") && strings.Trim(text, "-0123456789.,% $€£¥") == "":
		return "$"
	}
	return " " + strings.Join(strings.FieldsFunc(" "+text+" ", unicode.IsDigit), "0")
}

// namesLookLikeData reports whether a name has the shape of a cell below it, or is a number or a time above a word.
func namesLookLikeData(r *Reader, _ []byte) bool {
	t := r.table
	for i, name := range t.rows.ColumnNames() {
		if r.options.CSVHeader || t.inherited || i == 100 {
			break
		}
		cell, shape := t.row.Fields[i].Text, shapeOf([]byte(name))
		if name != "" && shape == shapeOf(cell) && (shape != "y" || t.count == 1) || t.count == 1 && (shape == "n" || shape == "t" || strings.HasPrefix(name, "# ")) && isName(cell) {
			return true
		}
	}
	return false
}

// firstRowLooksLikeNames reports whether the first row of data has only words, and stands apart from the names or above values.
func firstRowLooksLikeNames(r *Reader, _ []byte) bool {
	t := r.table
	if t.count == 1 && !r.options.CSVHeader && !t.inherited && hasOnlyWords(t.row.Fields) {
		t.valueRows = 0
	}
	for i := 0; t.count > 1 && t.valueRows >= 0 && i < min(t.width, 100); i++ {
		if t.first[i] != "" && shapeOf(t.row.Fields[i].Text) == shapeOf([]byte(t.first[i])) || i == 0 && hasOnlyWords(t.row.Fields) {
			t.valueRows = -1
		}
	}
	if t.valueRows >= 0 && slices.ContainsFunc(t.row.Fields, func(f table.Field) bool { return len(shapeOf(f.Text)) == 1 }) {
		t.valueRows++
	}
	if r.checked.details = []any{t.firstAt, t.firstAt}; t.namesAt > 0 {
		r.checked.details[1] = t.firstAt - 1
		return t.valueRows == 2 || t.valueRows == 0 && t.firstAt > t.namesAt+1
	}
	return t.valueRows == 2 || t.valueRows == 0 && slices.EqualFunc(t.first, []string{"key", "value"}, strings.EqualFold)
}

// omitsMoreThanRowNumbers reports whether an unnamed first column is not the row's number, as pandas counts from 0 and R from 1.
func omitsMoreThanRowNumbers(r *Reader, _ []byte) bool {
	n, err := strconv.Atoi(string(r.table.row.Fields[0].Text))
	return r.table.others.OmitsFirstColumn() && len(r.table.row.Fields[0].Text) > 0 && (err != nil || n != r.table.count && n != r.table.count-1)
}

// mayBeInQuotes reports whether a field has kept a quote at its beginning that a spreadsheet might have written.
func mayBeInQuotes(f table.Field) bool {
	return f.IsInQuotes() || !f.Quoted && bytes.HasPrefix(f.Text, []byte{'"'}) && bytes.Count(f.Text, []byte{'"'}) == 1
}

// removesDoubtfulQuotes reports whether a field has lost quotes that it did not need, in a table that no spreadsheet has written.
func removesDoubtfulQuotes(r *Reader, _ []byte) bool {
	t, d := r.table, r.table.rows.Dialect()
	t.unlikeSheet = t.unlikeSheet || d.Quotes == table.QuotesAsNeeded &&
		slices.ContainsFunc(t.row.Fields, func(f table.Field) bool { return !f.Quoted && bytes.ContainsAny(f.Text, `,"`) })
	return (t.unlikeSheet || r.options.Escapes && r.options.Quotes == "") &&
		slices.ContainsFunc(t.row.Fields, func(f table.Field) bool { return f.Quoted && (r.options.Escapes || !d.NeedsQuotes(f.Text)) })
}

// keepsEscapes reports whether a field has backslashes, and each is an escape that databases write. They double those of JSON.
func keepsEscapes(r *Reader, row []byte) bool {
	return !r.options.Escapes && bytes.IndexByte(row, '\\') >= 0 && slices.ContainsFunc(r.table.row.Fields, func(f table.Field) bool {
		cell := string(f.Text)
		rest := strings.ReplaceAll(cell, `\\`, "")
		switch separator := r.table.rows.Dialect().Separator; {
		case cell == table.NullEscape:
			return string(r.options.NullMarker) != cell
		case separator == "," || separator == ";" || f.Quoted || !strings.Contains(cell, `\`) || strings.Index(rest, `:\`) == 1: // as in C:\temp
			return false
		case strings.IndexByte(`{["`, cell[0]) >= 0:
			return !strings.Contains(rest, `\`)
		}
		return strings.Count(rest, `\`) == strings.Count(rest, `\n`)+strings.Count(rest, `\t`)+strings.Count(rest, `\r`)
	})
}
