package input

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/avrofile"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/envelope"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// format describes an input format. Everything specific to a format is in formats, so that a new format needs only an entry
// there.
type format struct {
	name string
	// hint explains the name in help texts. It is empty if the name is clear.
	hint string
	// takes has the flags that apply to this format.
	takes flagGroups
	// whole makes each file one piece, whatever it contains.
	whole bool
	// binary accepts input that is not text.
	binary bool
	// values, if not nil, converts an input to a line for each of its values. Pieces then have their number instead of a line's.
	values func(io.Reader) io.Reader
	// keyed reports whether each record in the input has its own key.
	keyed bool
	// returns reports whether a carriage return may end a line, instead of being data. Nil means never.
	returns func(*Options) bool
	// pieceBytesMax returns the maximum length of a piece for a record of recordBytesMax. Nil means the same length.
	pieceBytesMax func(recordBytesMax int) int
	// parser returns the parser that makes records from pieces.
	parser func(*Options, nulls) (parser, error)
}

// flagGroups is a set of flags that apply only to some formats. Options.misplaced lists the flags of each group.
type flagGroups uint

const (
	expressionFlags flagGroups = 1 << iota // for pieces that are JSON
	separatorFlags                         // for lines that begin with a key
	endingFlags                            // for the end of a record
	nullFlags
	columnFlags
	encodingFlags
	partitionFlags
)

// framingBytesMax is the maximum size of the names, numbers and columns besides key and value.
const framingBytesMax = 64 << 10

// formats lists all formats. The first is the default.
var formats = []*format{
	{
		name:   "lines",
		takes:  expressionFlags | separatorFlags | endingFlags | nullFlags | encodingFlags,
		parser: newTexts,
	},
	{
		name: "envelope", hint: "a JSON object a line",
		takes: encodingFlags | partitionFlags, keyed: true,
		returns: func(*Options) bool { return true },
		pieceBytesMax: func(recordBytesMax int) int {
			return 6*recordBytesMax + framingBytesMax // JSON writes a control character in six bytes
		},
		parser: newEnvelopes,
	},
	{
		name:    "csv",
		takes:   nullFlags | columnFlags | encodingFlags | partitionFlags,
		returns: func(*Options) bool { return true },
		pieceBytesMax: func(recordBytesMax int) int {
			return 2*recordBytesMax + framingBytesMax // csv writes a quote in two bytes
		},
		parser: func(o *Options, nulls nulls) (parser, error) { return newTables(o, nulls, false), nil },
	},
	{
		name:          "tsv",
		takes:         endingFlags | nullFlags | columnFlags | encodingFlags | partitionFlags,
		returns:       func(o *Options) bool { return o.CRLF != "keep" && o.Delimiter == nil },
		pieceBytesMax: func(recordBytesMax int) int { return recordBytesMax + framingBytesMax },
		parser:        func(o *Options, nulls nulls) (parser, error) { return newTables(o, nulls, true), nil },
	},
	{
		name: "raw", hint: "each file a record",
		whole: true, binary: true,
		parser: newTexts,
	},
	{
		name: "json", hint: "values of any layout, or an array of them",
		takes: expressionFlags | encodingFlags, values: text.Values,
		parser: func(o *Options, nulls nulls) (parser, error) { return textsOf(o, nulls, true) },
	},
	{
		name: "avro", hint: "a container file, as JSON",
		takes: expressionFlags, binary: true, values: func(from io.Reader) io.Reader { return avrofile.NewReader(from) },
		parser: newTexts,
	},
}

// Formats returns the names of all formats, with the default first.
func Formats() []string { return formatsThatTake(0) }

// formatsThatTake returns the names of the formats to which these flags apply.
func formatsThatTake(flags flagGroups) []string {
	var names []string
	for _, f := range formats {
		if f.takes&flags == flags {
			names = append(names, f.name)
		}
	}
	return names
}

// formatsHelp returns all formats with their hints.
func formatsHelp() string {
	list := Formats()
	for i, f := range formats {
		if f.hint != "" {
			list[i] += " (" + f.hint + ")"
		}
	}
	return anyOf(list)
}

// anyOf joins a list as in a sentence: "a, b or c".
func anyOf(list []string) string {
	last := len(list) - 1
	if last == 0 {
		return list[0]
	}
	return strings.Join(list[:last], ", ") + " or " + list[last]
}

// format returns the chosen format, or nil if no format has that name.
func (o *Options) format() *format {
	if o.Format == "" {
		return formats[0]
	}
	at := slices.IndexFunc(formats, func(f *format) bool { return f.name == o.Format })
	if at < 0 {
		return nil
	}
	return formats[at]
}

// Unlined reports whether records end where the format says, and not with the lines of a file.
func (o *Options) Unlined() bool { return o.format() != nil && o.format().values != nil }

// nulls defines which keys and values are null.
type nulls struct {
	marker []byte // nil for none
	empty  bool
}

// any reports whether some text means null.
func (n nulls) any() bool { return n.empty || n.marker != nil }

// of returns nil if b means null. Otherwise it returns b.
func (n nulls) of(b []byte) []byte {
	if n.empty && len(b) == 0 || n.marker != nil && bytes.Equal(b, n.marker) {
		return nil
	}
	return b
}

// texts parses lines and whole files. Each is a value, or a key and a value.
type texts struct {
	separator []byte // nil for none
	nulls     nulls
	mapping   *mapping // nil for none
	json      bool     // each line is JSON
}

func newTexts(o *Options, nulls nulls) (parser, error) { return textsOf(o, nulls, false) }

// textsOf returns the parser. checks makes a piece that is not JSON bad input, even if no flag reads it.
func textsOf(o *Options, nulls nulls, checks bool) (parser, error) {
	mapping, err := newMapping(o, checks)
	return &texts{separator: o.KeySeparator, nulls: nulls, mapping: mapping, json: o.jsonLines() || mapping != nil}, err
}

// plain reports whether each piece is a value, or a key and a value, as it stands, and sets at most a key and headers that are
// found at paths.
func (t *texts) plain() bool {
	if m := t.mapping; m != nil {
		return !t.nulls.any() && t.separator == nil && m.paths != nil && m.timestamp == nil
	}
	return !t.nulls.any() && !t.json
}

// splitter returns the function that completes a plain record whose Value is a line, or nil if the line is all of it. The
// function returns false if the line needs fill. r is the reader of the lines.
func (t *texts) splitter(r *Reader) func(*omnibus.Record) bool {
	switch {
	case t.mapping != nil:
		return func(record *omnibus.Record) bool {
			record.Headers = r.template.Headers
			return t.mapping.search(record) && (record.Key != nil || !r.keyed) // Next notes the first line without a key
		}
	case t.separator != nil:
		return func(record *omnibus.Record) (found bool) {
			key, value, found := bytes.Cut(record.Value, t.separator)
			record.Key, record.Value = slices.Clip(key), value
			return found
		}
	}
	return nil
}

func (t *texts) fill(ctx context.Context, record *omnibus.Record, piece text.Line) error {
	value := piece.Bytes
	if t.json {
		if value = bytes.TrimPrefix(value, byteOrderMark); blank(value) {
			return errNoRecord
		}
	}
	if t.separator != nil {
		at := bytes.Index(value, t.separator)
		if at < 0 && blank(value) {
			return errNoRecord
		}
		if at < 0 {
			return cli.BadInput(fmt.Sprintf("the line has no key separator %q", t.separator), "put a key and it before the value, or leave --key-separator out")
		}
		record.Key, value = t.nulls.of(value[:at:at]), value[at+len(t.separator):]
	}
	record.Value = t.nulls.of(value)
	if t.mapping == nil {
		return nil
	}
	return t.mapping.apply(ctx, record, value)
}

// byteOrderMark begins a line where files were concatenated. It is not a part of JSON.
var byteOrderMark = []byte("\ufeff")

// blank reports whether a line has only JSON whitespace.
func blank(line []byte) bool { return len(bytes.TrimLeft(line, " \t\r\n")) == 0 }

// millis returns a timestamp in milliseconds, or 0 if it is zero.
func millis(at time.Time) float64 {
	if at.IsZero() {
		return 0
	}
	return float64(at.UnixMilli())
}

// envelopes parses lines of JSON that describe whole records.
type envelopes struct {
	decoder       envelope.Decoder
	keepPartition bool
}

func newEnvelopes(o *Options, _ nulls) (parser, error) {
	if o.Letters != nil {
		return &letters{Letters: *o.Letters, keepPartition: o.KeepPartition}, nil
	}
	return &envelopes{keepPartition: o.KeepPartition}, nil
}

func (e *envelopes) fill(_ context.Context, record *omnibus.Record, piece text.Line) error {
	if piece.Bytes = bytes.TrimPrefix(piece.Bytes, byteOrderMark); blank(piece.Bytes) {
		return errNoRecord
	}
	read, err := e.decoder.Decode(piece.Bytes)
	if wrong, ok := errors.AsType[*cli.InputError](err); ok && !utf8.Valid(piece.Bytes) {
		wrong.Fix += "; " + text.NameEncoding
	}
	if err != nil {
		return err
	}
	if !e.decoder.Consumed() { // consumed records keep their timestamps, even strange ones
		if unit, wrong := errors.AsType[*timestamp.UnitError](timestamp.CheckMillis(millis(read.Timestamp))); wrong {
			return cli.BadInput(fmt.Sprintf(`"timestamp" is %d`, read.Timestamp.UnixMilli()), unit.Error())
		}
	}
	if e.keepPartition {
		record.Partition = read.Partition
	}
	record.Topic, record.Key, record.Value, record.Timestamp = read.Topic, read.Key, read.Value, read.Timestamp
	record.Headers = append(read.Headers, record.Headers...)
	return nil
}
