package envelope

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

const (
	// namesMax is the maximum number of header names to cache, and nameBytesMax is the maximum length of a cached name.
	// Without limits, an input with ever new or very long names would fill the memory.
	namesMax     = 1024
	nameBytesMax = 256
)

// A Decoder decodes envelopes. It reuses its memory: the result of a call is valid until the next call. The zero value is
// ready for use. Only one goroutine may use a Decoder at a time.
type Decoder struct {
	// KeySchema and ValueSchema report whether the caller encodes keys or values by a schema. What kcat has decoded is then accepted.
	KeySchema, ValueSchema bool

	line           bytes.Buffer
	json           jsontext.Decoder
	options        []jsontext.Options
	verbatim       bool              // the strings of this line may have any bytes
	bytes          []byte            // text of this envelope's strings; it has room for all of them, so that it never moves
	headers        []omnibus.Header  // of this envelope
	names          map[string]string // texts, so that each is allocated once
	result         DeadLetter        // of this envelope
	allowDLQFields bool              // the fields of dead-letter files are allowed
	consumed       bool              // this envelope has an offset
}

// Decode decodes one envelope. Unknown fields, repeated fields, a missing value, invalid UTF-8 and all other invalid input
// return a *cli.InputError with the expected form. "offset" is accepted and ignored. If the envelope has no topic, partition or
// timestamp, or null, then the record's field is the zero value.
func (d *Decoder) Decode(line []byte) (omnibus.Record, error) {
	err := d.decode(line, false)
	return d.result.Record, err
}

// HasRawLine reports whether a Raw dead letter has a text that can stand among others.
func (l *DeadLetter) HasRawLine() bool { return l.Record.Value != nil && l.Line > 0 }

// IsDeadLetter reports whether a line is one of a dead-letter file.
func IsDeadLetter(line []byte) bool {
	if !bytes.Contains(line, []byte(`"in_doubt"`)) {
		return false
	}
	letter, err := new(Decoder).DecodeDeadLetter(line)
	return err == nil && letter.Class != ""
}

// DecodeDeadLetter decodes one line of a dead-letter file. It also accepts a plain envelope, as for a record that was never
// tried.
func (d *Decoder) DecodeDeadLetter(line []byte) (DeadLetter, error) {
	err := d.decode(line, true)
	return d.result, err
}

// DecodeHeaders decodes an array as written by AppendHeaders. null means no headers.
func (d *Decoder) DecodeHeaders(array []byte) (headers []omnibus.Header, err error) {
	err = d.decodeSingleValue(array, func() error {
		headers, err = d.decodeHeaderList()
		return err
	})
	return headers, err
}

func (d *Decoder) decode(line []byte, dead bool) error {
	d.result, d.allowDLQFields = DeadLetter{}, dead
	return d.decodeSingleValue(line, d.decodeRecord)
}

// decodeSingleValue decodes a text with one JSON value.
func (d *Decoder) decodeSingleValue(text []byte, value func() error) error {
	d.headers = d.headers[:0]
	// Unescaping and decoding base64 never make the text longer.
	d.bytes = slices.Grow(d.bytes[:0], len(text)+1)
	d.line = *bytes.NewBuffer(text[:len(text):len(text)])
	if d.options == nil {
		// Values that are passed on as text may have duplicate names. fieldSet.add checks the names of the envelope itself.
		d.options = append(d.options, jsontext.AllowDuplicateNames(true))
	}
	if d.verbatim = isBinaryKcatLine(text); d.verbatim {
		d.json.Reset(&d.line, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	} else {
		d.json.Reset(&d.line, d.options...)
	}
	err := value()
	if err == nil {
		err = d.expectEOF()
	}
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		what := fmt.Sprintf("invalid JSON: %v at byte %d", syntax.Err, syntax.ByteOffset+1)
		return cli.BadInput(what, `write one JSON object per line, as jq -c does, and bytes that are not UTF-8 as "value64"`)
	}
	return err
}

// decodeRecord decodes the object of an envelope.
func (d *Decoder) decodeRecord() error {
	if kind := d.json.PeekKind(); kind != '{' {
		return d.typeError("the envelope", kind, `a JSON object such as {"key":"k","value":"v"}`)
	}
	var seen fieldSet
	if err := d.readObject(func(name []byte) error { return d.decodeField(name, &seen) }); err != nil {
		return err
	}
	if !seen.has(fieldValue) {
		return cli.BadInput(`the envelope has no "value"`, `add one; "value":null is a tombstone`)
	}
	d.consumed = seen.has(fieldOffset)
	return nil
}

// WasConsumedRecord reports whether the last envelope is of a record that was read from a topic. Such an envelope has an offset.
func (d *Decoder) WasConsumedRecord() bool { return d.consumed }

// expectEOF returns an error if anything follows the envelope.
func (d *Decoder) expectEOF() error {
	_, err := d.json.ReadToken()
	switch {
	case errors.Is(err, io.EOF):
		return nil
	case err != nil:
		return err
	}
	return cli.BadInput("unexpected data after the envelope", "write one JSON object per line")
}

// decodeField decodes the value of one field of an envelope.
func (d *Decoder) decodeField(name []byte, seen *fieldSet) (err error) {
	field := fieldIndex(name)
	if field < 0 {
		if own, ok := fieldAliases[string(name)]; ok && own == "" {
			return noEOF(d.json.SkipValue())
		} else if ok {
			field = fieldIndex([]byte(own))
		} else if part, ok := bytes.CutSuffix(name, []byte("_schema_id")); ok && (string(part) == "key" || string(part) == "value") {
			return d.checkSchemaID(name, string(part))
		}
	}
	switch {
	case field < 0:
		return cli.BadInput(fmt.Sprintf("the envelope has the unknown field %q", excerpt(name)), "want "+fieldNames)
	case name[0] == 'r' && !d.allowDLQFields:
		return cli.BadInput(fmt.Sprintf("the envelope has the field %q of a dead-letter file", name), "omnibus replay FILE --print-bad prints such lines: correct them, and send them with omnibus produce")
	case field >= firstDLQField && !d.allowDLQFields:
		return cli.BadInput(fmt.Sprintf("the envelope has the field %q of a dead-letter file", name), "send that file again with omnibus replay")
	}
	if err := seen.add(field, name); err != nil {
		return err
	}
	return d.decodeFieldValue(field, name)
}

// decodeFieldValue decodes the value of a known field.
func (d *Decoder) decodeFieldValue(field int, name []byte) (err error) {
	f, r := &d.result, &d.result.Record
	var n int64
	var given bool // false for null
	switch fieldList[field] {
	case "key":
		r.Key, err = d.readContent(name)
	case "value":
		f.Raw = name[0] == 'r'
		r.Value, err = d.readContent(name)
	case "partition":
		if n, given, err = d.readInt(name, 0, math.MaxInt32); given {
			r.Partition = omnibus.At(int32(n))
		}
	case "timestamp":
		if d.json.PeekKind() == '"' {
			r.Timestamp, err = d.readTimeString(name)
		} else if n, given, err = d.readInt(name, minTimestamp(name), math.MaxInt64); given && n >= 0 {
			r.Timestamp = time.UnixMilli(n)
		}
	case "headers":
		r.Headers, err = d.decodeHeaderList()
	case "topic":
		r.Topic, err = d.readString(name)
	case "offset":
		_, _, err = d.readInt(name, math.MinInt64, math.MaxInt64)
	case "version":
		err = d.checkVersion(name)
	case "file":
		f.File, err = d.readString(name)
	case "names":
		f.Names, err = d.readContent(name)
	case "delimiter":
		f.Delimiter, err = d.readContent(name)
	case "line":
		n, _, err = d.readInt(name, 0, math.MaxInt64)
		f.Line = uint64(n)
	case "error":
		f.Error, err = d.readString(name)
	case "class":
		f.Class, err = d.readString(name)
	case "attempts":
		n, _, err = d.readInt(name, 0, math.MaxInt32)
		f.Attempts = int(n)
	case "in_doubt":
		f.InDoubt, err = d.readBool(name)
	case "single_value":
		f.SingleValue, err = d.readBool(name)
	case "auto_timestamp":
		f.AutoTimestamp, err = d.readBool(name)
	}
	return err
}

// readBool reads true or false.
func (d *Decoder) readBool(name []byte) (bool, error) {
	kind := d.json.PeekKind()
	if kind != 't' && kind != 'f' {
		return false, d.typeError(fmt.Sprintf("%q", name), kind, "true or false")
	}
	_, err := d.json.ReadToken()
	return kind == 't', err
}

// decodeHeaderList decodes the array of headers. null means no headers.
func (d *Decoder) decodeHeaderList() ([]omnibus.Header, error) {
	kind := d.json.PeekKind()
	if kind != '[' && kind != '{' && kind != 'n' {
		return nil, d.typeError(`"headers"`, kind, `an array such as [{"key":"k","value":"v"}]`)
	}
	if _, err := d.json.ReadToken(); err != nil || kind == 'n' {
		return nil, err
	}
	if kind == '{' || d.json.PeekKind() == '"' {
		return d.readHeaderPairs()
	}
	for {
		kind := d.json.PeekKind()
		if kind == ']' {
			_, err := d.json.ReadToken()
			return d.headers, err
		}
		if kind != '{' {
			return nil, d.typeError("a header", kind, `an object such as {"key":"k","value":"v"}`)
		}
		header, err := d.decodeHeader()
		if err != nil {
			return nil, err
		}
		d.headers = append(d.headers, header)
	}
}

// decodeHeader decodes one object of the array.
func (d *Decoder) decodeHeader() (header omnibus.Header, err error) {
	var seen fieldSet
	var key []byte
	err = d.readObject(func(name []byte) (err error) {
		field := fieldIndex(name)
		if field != fieldKey && field != fieldValue || name[0] == 'r' {
			return cli.BadInput(fmt.Sprintf("a header has the unknown field %q", excerpt(name)), "want key, key64, value, value64")
		}
		if err := seen.add(field, name); err != nil {
			return err
		}
		if field == fieldKey {
			key, err = d.readContent(name)
		} else {
			header.Value, err = d.readContent(name)
		}
		return err
	})
	if err != nil {
		return header, err
	}
	if key == nil || !seen.has(fieldValue) {
		return header, cli.BadInput("a header needs a key and a value", `write {"key":"k","value":"v"}; the value may be null, but not the key`)
	}
	header.Key = d.intern(key)
	return header, nil
}

// intern returns a text, such as the name of a header or topic, as a string. It caches the strings, because most inputs have only a few
// names.
func (d *Decoder) intern(name []byte) string {
	if len(name) > nameBytesMax {
		return string(name)
	}
	if known, ok := d.names[string(name)]; ok {
		return known
	}
	if d.names == nil || len(d.names) >= namesMax {
		d.names = make(map[string]string)
	}
	fresh := string(name)
	d.names[fresh] = fresh
	return fresh
}
