package input

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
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
	// accepts has the flags that apply to this format.
	accepts flagGroups
	// whole makes each file one piece, whatever it contains.
	whole bool
	// binary accepts input that is not text.
	binary bool
	// values, if not nil, converts an input to a line for each of its values. Pieces then have their number instead of a line's.
	// grows reports whether a later run may continue the input.
	values func(from io.Reader, grows bool) io.Reader
	// hasKeys reports whether each record in the input has its own key.
	hasKeys bool
	// crEndsLine reports whether a carriage return may end a line, instead of being data. Nil means never.
	crEndsLine func(*Options) bool
	// pieceBytesMax returns the maximum length of a piece for a record of recordBytesMax. Nil means the same length.
	pieceBytesMax func(recordBytesMax int) int
	// parser returns the parser that makes records from pieces.
	parser func(*Options, nullRule) (parser, error)
}

// flagGroups is a set of flags that apply only to some formats. Options.inapplicableFlagErrors lists the flags of each group.
type flagGroups uint

const (
	expressionFlags flagGroups = 1 << iota // for pieces that are JSON
	separatorFlags                         // for lines that begin with a key
	endingFlags                            // for the end of a record
	nullFlags
	columnFlags
	encodingFlags
	partitionFlags
	skipFlags
)

// framingBytesMax is the maximum size of the names, numbers and columns besides key and value.
const framingBytesMax = 64 << 10

// formats lists all formats. The first is the default.
var formats = []*format{
	{
		name:    "lines",
		accepts: expressionFlags | separatorFlags | endingFlags | nullFlags | encodingFlags | skipFlags,
		parser:  newLineParser,
	},
	{
		name: "envelope", hint: "one JSON object per line",
		accepts: encodingFlags | partitionFlags, hasKeys: true,
		crEndsLine: func(*Options) bool { return true },
		pieceBytesMax: func(recordBytesMax int) int {
			return 6*recordBytesMax + framingBytesMax // JSON writes a control character in six bytes
		},
		parser: newEnvelopeParser,
	},
	{
		name:       "csv",
		accepts:    nullFlags | columnFlags | encodingFlags | partitionFlags | skipFlags,
		crEndsLine: func(*Options) bool { return true },
		pieceBytesMax: func(recordBytesMax int) int {
			return 2*recordBytesMax + framingBytesMax // csv writes a quote in two bytes
		},
		parser: func(o *Options, nulls nullRule) (parser, error) { return newCSVParser(o, nulls, false), nil },
	},
	{
		name:          "tsv",
		accepts:       endingFlags | nullFlags | columnFlags | encodingFlags | partitionFlags | skipFlags,
		crEndsLine:    func(o *Options) bool { return o.CRLF != "keep" && o.Delimiter == nil },
		pieceBytesMax: func(recordBytesMax int) int { return recordBytesMax + framingBytesMax },
		parser:        func(o *Options, nulls nullRule) (parser, error) { return newCSVParser(o, nulls, true), nil },
	},
	{
		name: "raw", hint: "one record per file",
		whole: true, binary: true,
		parser: newLineParser,
	},
	{
		name: "json", hint: "JSON values in any layout, or an array of them",
		accepts: expressionFlags | encodingFlags, values: text.SplitJSON,
		parser: func(o *Options, nulls nullRule) (parser, error) { return buildLineParser(o, nulls, true) },
	},
	{
		name: "avro", hint: "a container file, as JSON",
		accepts: expressionFlags, binary: true, values: func(from io.Reader, _ bool) io.Reader { return avrofile.NewReader(from) },
		parser: newLineParser,
	},
}

// Formats returns the names of all formats, with the default first.
func Formats() []string { return formatsAccepting(0) }

// formatsAccepting returns the names of the formats to which these flags apply.
func formatsAccepting(flags flagGroups) []string {
	var names []string
	for _, f := range formats {
		if f.accepts&flags == flags {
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
	return joinWithOr(list)
}

// joinWithOr joins a list as in a sentence: "a, b or c".
func joinWithOr(list []string) string {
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

// HasOwnFraming reports whether records end where the format says, and not with the lines of a file.
func (o *Options) HasOwnFraming() bool { return o.format() != nil && o.format().values != nil }

// IsTable reports whether the format is csv or tsv.
func (o *Options) IsTable() bool { return o.format().accepts&columnFlags != 0 }

// nullRule defines which keys and values are null.
type nullRule struct {
	marker []byte // nil for none
	empty  bool
}

// enabled reports whether some text means null.
func (n nullRule) enabled() bool { return n.empty || n.marker != nil }

// isNull reports whether b means null.
func (n nullRule) isNull(b []byte) bool { return n.apply(b) == nil }

// apply returns nil if b means null. Otherwise it returns b.
func (n nullRule) apply(b []byte) []byte {
	if n.empty && len(b) == 0 {
		return nil
	}
	if n.marker != nil && bytes.Equal(b, n.marker) {
		return nil
	}
	return b
}

// lineParser parses lines and whole files. Each is a value, or a key and a value.
type lineParser struct {
	separator []byte // nil for none
	nulls     nullRule
	mapping   *jqMapping // nil for none
	json      bool       // each line is JSON
	jsonKeys  bool       // keys have a schema
}

func newLineParser(o *Options, nulls nullRule) (parser, error) {
	return buildLineParser(o, nulls, false)
}

// buildLineParser returns the parser. checks makes a piece that is not JSON bad input, even if no flag reads it.
func buildLineParser(o *Options, nulls nullRule, checks bool) (parser, error) {
	mapping, err := newJQMapping(o, checks)
	return &lineParser{separator: o.KeySeparator, nulls: nulls, mapping: mapping, json: o.isJSONLines() || mapping != nil, jsonKeys: o.KeyEncoder != nil}, err
}

// supportsFastPath reports whether each piece is a value, or a key and a value, as it stands, and sets at most a key and headers that are
// found at paths.
func (t *lineParser) supportsFastPath() bool {
	if m := t.mapping; m != nil {
		return !t.nulls.enabled() && t.separator == nil && m.paths != nil && m.timestamp == nil
	}
	return !t.nulls.enabled() && !t.json
}

// keyValueSplitFunc returns the function that completes a plain record whose Value is a line, or nil if the line is all of it. The
// function returns false if the line needs fill. r is the reader of the lines.
func (t *lineParser) keyValueSplitFunc(r *Reader) func(*omnibus.Record) bool {
	switch {
	case t.mapping != nil:
		return func(record *omnibus.Record) bool {
			record.Headers = r.template.Headers
			return t.mapping.applyFast(record) && (record.Key != nil || r.options.KeyPath == "" || r.checked.keyless) // Next notes the first line without a key
		}
	case t.separator != nil:
		return func(record *omnibus.Record) (found bool) {
			key, value, found := bytes.Cut(record.Value, t.separator)
			record.Key = slices.Clip(key)
			record.Value = value
			return found
		}
	}
	return nil
}

func (t *lineParser) fillRecord(ctx context.Context, record *omnibus.Record, piece *text.Line) error {
	value := piece.Bytes
	if t.json {
		value = bytes.TrimPrefix(value, byteOrderMark)
		if isBlank(value) {
			return errNoRecord
		}
	}
	if t.separator != nil {
		at := t.findSeparator(value)
		if at < 0 && isBlank(value) {
			return errNoRecord
		}
		if at < 0 {
			return cli.BadInput(fmt.Sprintf("the line has no key separator %q", t.separator), "put a key and the separator before the value, or omit --key-separator")
		}
		record.Key = t.nulls.apply(value[:at:at])
		value = value[at+len(t.separator):]
	}
	record.Value = t.nulls.apply(value)
	if t.mapping == nil {
		return nil
	}
	return t.mapping.apply(ctx, record, value)
}

// findSeparator returns the index of the key separator, or -1. A key with a schema is JSON, which may contain the separator.
func (t *lineParser) findSeparator(line []byte) int {
	if t.jsonKeys && len(line) > 0 && strings.IndexByte(`{["`, line[0]) >= 0 {
		end := (&jsonScanner{text: line}).skipValue(0, nil, 0)
		if at := bytes.Index(line[max(end, 0):], t.separator); end > 0 && at >= 0 {
			return end + at
		}
	}
	return bytes.Index(line, t.separator)
}

// byteOrderMark begins a line where files were concatenated. It is not a part of JSON.
var byteOrderMark = []byte("\ufeff")

func beginsWithBOM(b []byte) bool { return len(b) >= 3 && string(b[:3]) == "\ufeff" }

// isBlank reports whether a line has only JSON whitespace.
func isBlank(line []byte) bool { return len(bytes.TrimLeft(line, " \t\r\n")) == 0 }

// envelopeParser parses lines of JSON that describe whole records.
type envelopeParser struct {
	decoder       envelope.Decoder
	keepPartition bool
}

func newEnvelopeParser(o *Options, _ nullRule) (parser, error) {
	if o.DLQ != nil {
		return &dlqParser{DLQOptions: *o.DLQ, keepPartition: o.KeepPartition}, nil
	}
	decoder := envelope.Decoder{KeySchema: o.KeyEncoder != nil, ValueSchema: o.ValueEncoder != nil}
	return &envelopeParser{decoder: decoder, keepPartition: o.KeepPartition}, nil
}

func (e *envelopeParser) fillRecord(_ context.Context, record *omnibus.Record, piece *text.Line) error {
	line := bytes.TrimPrefix(piece.Bytes, byteOrderMark)
	if isBlank(line) {
		return errNoRecord
	}
	read, err := e.decoder.Decode(line)
	if wrong, ok := errors.AsType[*cli.InputError](err); ok && !utf8.Valid(line) {
		wrong.Fix += "; " + text.EncodingHint
	}
	if err != nil {
		return err
	}
	if !e.decoder.WasConsumedRecord() && !read.Timestamp.IsZero() { // consumed records keep their timestamps, even strange ones
		if unit, wrong := errors.AsType[*timestamp.UnitError](timestamp.CheckMillis(float64(read.Timestamp.UnixMilli()))); wrong {
			return cli.BadInput(fmt.Sprintf(`"timestamp" is %d`, read.Timestamp.UnixMilli()), unit.Error())
		}
	}
	if e.keepPartition {
		record.Partition = read.Partition
	}
	record.Topic = read.Topic
	record.Key = read.Key
	record.Value = read.Value
	record.Timestamp = read.Timestamp
	record.Headers = append(read.Headers, record.Headers...)
	return nil
}
