package input

import (
	"bytes"
	"math/bits"
	"path/filepath"
	"slices"
	"strings"
	"sync"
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
	{"json_array", noFormat, hasSeveralObjects, "the JSON objects at %s became one record: --format json makes a record of each" + silenceLines},
	{"letters_as_lines", noFormat, func(_ *Reader, line []byte) bool { return envelope.IsDeadLetter(line) },
		"the dead letter at %s became a record, including its error: omnibus replay sends the records in that file" + silenceLines},
	{"envelopes_as_lines", noFormat, isConsumedEnvelope,
		"the line at %s is from a dump of a topic, but became a value, including its key and offset: --format envelope sends the records in it" + silenceLines},
	{"table_as_lines", noFormat, func(r *Reader, _ []byte) bool {
		return r.options.SkipLines == 0 && hasTableName(r.LocationOf(r.record.Tag).File)
	},
		"each line from %s on became a record, including the first: --format csv or --format tsv reads a table" + silenceLines},
	{noteSplit, perFile, nil, "the line at %s continues an earlier record, but begins a new one, because %s"},
	{noteNoStart, perFile, nil, "--record-start matched none of the lines that begin at %s, so they became one record: check the expression"},

	{"no_key", fromFlags, func(r *Reader, _ []byte) bool {
		if r.record.Key == nil && r.options.KeyPath != "" {
			r.checked.keyless = true
		}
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
		"name the columns with --columns, or skip a title with --skip-lines; --csv-header silences this note"},
	{"header_as_record", earlyRow, firstRowLooksLikeNames, "the rows up to %s suggest that line %d is a header row, but it was sent as data: " +
		"--skip-lines %d skips it or the title above it, and --csv-header reads the first row as the column names"},
	{"other_header", wordyRow, func(r *Reader, _ []byte) bool { return hasOnlyWords(r.table.row.Fields) },
		"the row at %s has only words, unlike the first row of data: if it is the header row of another table, pass the files as arguments instead of concatenating them"},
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
	refusesLines  bool // checkFirstRecord applies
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
		s.first = firstLine
		s.refusesLines = o.Format != "" && !o.FormatGiven // without --format at all, no flag could confirm the lines
		if !o.FormatGiven && o.KeySeparator == nil && o.Delimiter == nil {
			s.first |= noFormat
		}
	}
	return s
}

func (o *Options) isTimed() bool { return o.TimestampPath != "" || o.Columns.Timestamp != "" }

// runChecks checks the record that was made of a piece.
func (r *Reader) runChecks(piece *text.Line) {
	if base := piece.Seq - piece.Number; base != r.checked.base {
		r.checked.base = base
		r.checked.begun = false
		r.checked.done = 0
	}
	at := r.checked.always
	line := piece.Bytes
	if r.table != nil {
		at |= r.table.scopeOfRow()
	}
	isEarlyLine := r.table == nil && piece.Number <= earlyLines
	if r.checked.isText && (isEarlyLine || at&unusualRow != 0) {
		at |= earlyText
	}
	if beginsWithBOM(line) && !r.whole {
		at |= withMark
	}
	if !r.checked.begun && !isBlank(line) {
		r.checked.begun = true
		if r.stream == nil || r.isFirstLine(piece) {
			at |= r.checked.first
			line = bytes.TrimSpace(line)
		}
	}

	var due uint64
	for ; at != 0; at &= at - 1 {
		due |= checksByScope()[bits.TrailingZeros(uint(at))]
	}
	for due &^= r.checked.done; due != 0; due &= due - 1 {
		c := &checks[bits.TrailingZeros64(due)]
		r.checked.details = nil
		if c.found(r, line) {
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

func lenientDecoder(line []byte) *jsontext.Decoder {
	return jsontext.NewDecoder(bytes.NewReader(line), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
}

// hasSeveralObjects reports whether a line is an array of objects, or begins with an object that another one follows.
func hasSeveralObjects(r *Reader, line []byte) bool {
	d := lenientDecoder(line)
	if r.split != nil || d.SkipValue() != nil {
		return false
	}
	return bytes.HasPrefix(line, []byte("[{")) || (line[0] == '{' && d.PeekKind() == '{')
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
