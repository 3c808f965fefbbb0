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
	line     bytes.Buffer
	json     jsontext.Decoder
	options  []jsontext.Options
	bytes    []byte            // text of this envelope's strings; it has room for all of them, so that it never moves
	headers  []omnibus.Header  // of this envelope
	names    map[string]string // texts, so that each is allocated once
	result   Failure           // of this envelope
	dead     bool              // the fields of dead-letter files are allowed
	consumed bool              // this envelope has an offset
}

// Decode decodes one envelope. Unknown fields, repeated fields, a missing value, invalid UTF-8 and all other invalid input
// return a *cli.InputError with the expected form. "offset" is accepted and ignored. If the envelope has no topic, partition or
// timestamp, or null, then the record's field is the zero value.
func (d *Decoder) Decode(line []byte) (omnibus.Record, error) {
	err := d.decode(line, false)
	return d.result.Record, err
}

// DecodeFailure decodes one line of a dead-letter file. It also accepts a plain envelope, as for a record that was never
// tried.
func (d *Decoder) DecodeFailure(line []byte) (Failure, error) {
	err := d.decode(line, true)
	return d.result, err
}

// DecodeHeaders decodes an array as written by AppendHeaders. null means no headers.
func (d *Decoder) DecodeHeaders(array []byte) (headers []omnibus.Header, err error) {
	err = d.whole(array, func() error {
		headers, err = d.headerList()
		return err
	})
	return headers, err
}

func (d *Decoder) decode(line []byte, dead bool) error {
	d.result, d.dead = Failure{}, dead
	return d.whole(line, d.record)
}

// whole decodes a text with one JSON value.
func (d *Decoder) whole(text []byte, value func() error) error {
	d.headers = d.headers[:0]
	// Unescaping and decoding base64 never make the text longer.
	d.bytes = slices.Grow(d.bytes[:0], len(text)+1)
	d.line = *bytes.NewBuffer(text[:len(text):len(text)])
	if d.options == nil {
		// Values that are passed on as text may have duplicate names. fields.add checks the names of the envelope itself.
		d.options = append(d.options, jsontext.AllowDuplicateNames(true))
	}
	d.json.Reset(&d.line, d.options...)
	err := value()
	if err == nil {
		err = d.end()
	}
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		what := fmt.Sprintf("the line is no JSON: %v at byte %d", syntax.Err, syntax.ByteOffset+1)
		return cli.BadInput(what, `write one JSON object a line, as jq -c does, and bytes that are not UTF-8 as "value64"`)
	}
	return err
}

// record decodes the object of an envelope.
func (d *Decoder) record() error {
	if kind := d.json.PeekKind(); kind != '{' {
		return d.unlike("the envelope", kind, `a JSON object such as {"key":"k","value":"v"}`)
	}
	var seen fields
	if err := d.object(func(name []byte) error { return d.recordField(name, &seen) }); err != nil {
		return err
	}
	if !seen.has(fieldValue) {
		return cli.BadInput(`the envelope has no "value"`, `add one; "value":null is a tombstone`)
	}
	d.consumed = seen.has(fieldOffset)
	return nil
}

// Consumed reports whether the last envelope is of a record that was read from a topic. Such an envelope has an offset.
func (d *Decoder) Consumed() bool { return d.consumed }

// end returns an error if anything follows the envelope.
func (d *Decoder) end() error {
	_, err := d.json.ReadToken()
	switch {
	case errors.Is(err, io.EOF):
		return nil
	case err != nil:
		return err
	}
	return cli.BadInput("something follows the envelope", "write one JSON object a line")
}

// recordField decodes the value of one field of an envelope.
func (d *Decoder) recordField(name []byte, seen *fields) (err error) {
	field := fieldOf(name)
	if field < 0 {
		if own, ok := otherNames[string(name)]; ok && own == "" {
			return unexpected(d.json.SkipValue())
		} else if ok {
			field = fieldOf([]byte(own))
		}
	}
	switch {
	case field < 0:
		return cli.BadInput(fmt.Sprintf("the envelope has the unknown field %q", shown(name)), "want "+fieldNames)
	case name[0] == 'r' && !d.dead:
		return cli.BadInput(fmt.Sprintf("the envelope has the field %q of a dead-letter file", name), RawFix("FILE", "TOPIC"))
	case field >= firstOfLetters && !d.dead:
		return cli.BadInput(fmt.Sprintf("the envelope has the field %q of a dead-letter file", name), "send that file again with omnibus replay")
	}
	if err := seen.add(field, name); err != nil {
		return err
	}
	return d.fieldValue(field, name)
}

// RawFix returns how to send the bad lines of a dead-letter file again.
func RawFix(file, topic string) string {
	return fmt.Sprintf(`correct its "raw", then run jq -r '.raw // empty' %s | omnibus produce %s with the flags of the first run`, file, topic)
}

// fieldValue decodes the value of a known field.
func (d *Decoder) fieldValue(field int, name []byte) (err error) {
	f, r := &d.result, &d.result.Record
	var n int64
	var given bool // false for null
	switch fieldList[field] {
	case "key":
		r.Key, err = d.content(name)
	case "value":
		f.Raw = name[0] == 'r'
		r.Value, err = d.content(name)
	case "partition":
		if n, given, err = d.integer(name, 0, math.MaxInt32); given {
			r.Partition = omnibus.At(int32(n))
		}
	case "timestamp":
		if d.json.PeekKind() == '"' {
			r.Timestamp, err = d.timeText(name)
		} else if n, given, err = d.integer(name, 0, math.MaxInt64); given {
			r.Timestamp = time.UnixMilli(n)
		}
	case "headers":
		r.Headers, err = d.headerList()
	case "topic":
		r.Topic, err = d.text(name)
	case "offset":
		_, _, err = d.integer(name, math.MinInt64, math.MaxInt64)
	case "version":
		err = d.version(name)
	case "file":
		f.File, err = d.text(name)
	case "line":
		n, _, err = d.integer(name, 0, math.MaxInt64)
		f.Line = uint64(n)
	case "error":
		f.Error, err = d.text(name)
	case "class":
		f.Class, err = d.text(name)
	case "attempts":
		n, _, err = d.integer(name, 0, math.MaxInt32)
		f.Attempts = int(n)
	case "in_doubt":
		kind := d.json.PeekKind()
		if kind != 't' && kind != 'f' {
			return d.unlike(`"in_doubt"`, kind, "true or false")
		}
		f.InDoubt = kind == 't'
		_, err = d.json.ReadToken()
	}
	return err
}

// headerList decodes the array of headers. null means no headers.
func (d *Decoder) headerList() ([]omnibus.Header, error) {
	kind := d.json.PeekKind()
	if kind != '[' && kind != '{' && kind != 'n' {
		return nil, d.unlike(`"headers"`, kind, `an array such as [{"key":"k","value":"v"}]`)
	}
	if _, err := d.json.ReadToken(); err != nil || kind == 'n' {
		return nil, err
	}
	if kind == '{' || d.json.PeekKind() == '"' {
		return d.headerPairs()
	}
	for {
		kind := d.json.PeekKind()
		if kind == ']' {
			_, err := d.json.ReadToken()
			return d.headers, err
		}
		if kind != '{' {
			return nil, d.unlike("a header", kind, `an object such as {"key":"k","value":"v"}`)
		}
		header, err := d.header()
		if err != nil {
			return nil, err
		}
		d.headers = append(d.headers, header)
	}
}

// header decodes one object of the array.
func (d *Decoder) header() (header omnibus.Header, err error) {
	var seen fields
	var key []byte
	err = d.object(func(name []byte) (err error) {
		field := fieldOf(name)
		if field != fieldKey && field != fieldValue || name[0] == 'r' {
			return cli.BadInput(fmt.Sprintf("a header has the unknown field %q", shown(name)), "want key, key64, value, value64")
		}
		if err := seen.add(field, name); err != nil {
			return err
		}
		if field == fieldKey {
			key, err = d.content(name)
		} else {
			header.Value, err = d.content(name)
		}
		return err
	})
	if err != nil {
		return header, err
	}
	if key == nil || !seen.has(fieldValue) {
		return header, cli.BadInput("a header needs a key and a value", `write {"key":"k","value":"v"}; the value may be null, the key not`)
	}
	header.Key = d.interned(key)
	return header, nil
}

// interned returns a text, such as the name of a header or topic, as a string. It caches the strings, because most inputs have only a few
// names.
func (d *Decoder) interned(name []byte) string {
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
