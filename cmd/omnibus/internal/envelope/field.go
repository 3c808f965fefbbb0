package envelope

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// shownBytes is the maximum length of invalid input in errors.
const shownBytes = 40

// fieldList has all fields. Those from firstDLQField on are only in dead-letter files.
var fieldList = []string{"key", "value", "partition", "timestamp", "headers", "topic", "offset", "version",
	"file", "line", "error", "class", "attempts", "in_doubt", "names", "delimiter", "single_value", "auto_timestamp"}

// These are indexes in fieldList.
const (
	fieldKey      = 0
	fieldValue    = 1
	fieldOffset   = 6
	firstDLQField = 8
)

// fieldNames lists the valid fields of an envelope.
const fieldNames = "key, key64, value, value64, partition, timestamp, headers, topic (and offset, which is skipped)"

// fieldIndex returns the index of a name in fieldList, or -1. key and key64 are the same field.
func fieldIndex(name []byte) int {
	switch string(name) {
	case "key64":
		return fieldKey
	case "value64", "raw", "raw64":
		return fieldValue
	case "names64", "delimiter64":
		name = name[:len(name)-len("64")]
	}
	return slices.IndexFunc(fieldList, func(field string) bool { return field == string(name) })
}

// fieldSet is a set of indexes in fieldList.
type fieldSet uint32

func (s fieldSet) has(field int) bool { return s&(1<<field) != 0 }

func (s *fieldSet) add(field int, name []byte) error {
	if s.has(field) {
		return cli.BadInput(fmt.Sprintf("the field %q appears twice, or both with and without 64", name), "remove one of them")
	}
	*s |= 1 << field
	return nil
}

// readObject reads an object. It calls field with each name, and field reads the value.
func (d *Decoder) readObject(field func(name []byte) error) error {
	if _, err := d.json.ReadToken(); err != nil {
		return err
	}
	for d.json.PeekKind() != '}' {
		quoted, err := d.json.ReadValue()
		if err != nil {
			return noEOF(err)
		}
		name, err := d.unquote(quoted)
		if err == nil {
			err = field(name)
		}
		if err != nil {
			return err
		}
	}
	_, err := d.json.ReadToken()
	return err
}

// noEOF converts io.EOF within an envelope to io.ErrUnexpectedEOF.
func noEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// unquote returns the text of a JSON string. The text is never nil.
func (d *Decoder) unquote(quoted jsontext.Value) ([]byte, error) {
	begin := len(d.bytes)
	var err error
	if d.verbatim {
		d.bytes, err = appendUnquotedRaw(d.bytes, quoted)
	} else {
		d.bytes, err = jsontext.AppendUnquote(d.bytes, quoted)
	}
	return d.bytes[begin:len(d.bytes):len(d.bytes)], err
}

// readContent reads the content of a field: null, a string, or base64 if the field's name ends in 64. For any other value it
// returns the JSON text.
func (d *Decoder) readContent(name []byte) ([]byte, error) {
	value, err := d.json.ReadValue()
	if err != nil {
		return nil, noEOF(err)
	}
	kind := value.Kind()
	encoded := name[len(name)-1] == '4'
	switch {
	case kind == 'n':
		return nil, nil
	case kind == '"' && !encoded:
		return d.unquote(value)
	case kind == '"':
		return d.decodeBase64(name, value)
	case encoded:
		return nil, d.typeError(strconv.Quote(string(name)), kind, "a base64 string or null")
	}
	begin := len(d.bytes)
	d.bytes = append(d.bytes, value...)
	return d.bytes[begin:len(d.bytes):len(d.bytes)], nil
}

func (d *Decoder) decodeBase64(name []byte, value jsontext.Value) ([]byte, error) {
	begin := len(d.bytes)
	text, err := d.unquote(value)
	if err != nil {
		return nil, err
	}
	broken := bytes.ContainsAny(text, "\r\n") // the base64 package ignores them
	n, err := base64.StdEncoding.Strict().Decode(text, text)
	if err != nil || broken {
		return nil, cli.BadInput(fmt.Sprintf("%q is not valid base64: %q", name, excerpt(text)), "want the standard alphabet with padding, as base64 -w0 writes it")
	}
	d.bytes = d.bytes[:begin+n]
	return text[:n:n], nil
}

// readString reads a string. null means the empty string.
func (d *Decoder) readString(name []byte) (string, error) {
	kind := d.json.PeekKind()
	if kind != '"' && kind != 'n' {
		return "", d.typeError(strconv.Quote(string(name)), kind, "a string")
	}
	text, err := d.readContent(name)
	return d.intern(text), err
}

// checkVersion returns an error if the envelope has a later format.
func (d *Decoder) checkVersion(name []byte) error {
	n, _, err := d.readInt(name, 1, math.MaxInt32)
	if err == nil && n > formatVersion {
		return cli.BadInput(fmt.Sprintf("the line has format %d, and this version of omnibus reads formats up to %d", n, formatVersion),
			"use the version that wrote it, or a later one")
	}
	return err
}

// readInt reads a whole number from least to most. ok is false for null.
func (d *Decoder) readInt(name []byte, least, most int64) (n int64, ok bool, err error) {
	kind := d.json.PeekKind()
	if kind != '0' && kind != 'n' {
		return 0, false, d.typeError(strconv.Quote(string(name)), kind, "a whole number")
	}
	value, err := d.json.ReadValue()
	if err != nil || kind == 'n' {
		return 0, false, noEOF(err)
	}
	n, err = strconv.ParseInt(string(value), 10, 64)
	if err != nil || n < least || n > most {
		return 0, false, cli.BadInput(fmt.Sprintf("%q is %s", name, excerpt(value)), fmt.Sprintf("want a whole number from %d to %d", least, most))
	}
	return n, true, nil
}

// typeError returns the error for a value of the wrong kind. If the input is not JSON at all, it returns the syntax error.
func (d *Decoder) typeError(what string, kind jsontext.Kind, want string) error {
	switch kind {
	case 0, '}', ']':
		_, err := d.json.ReadToken()
		if errors.Is(err, io.EOF) {
			return cli.BadInput("the line is empty", "write one JSON object per line")
		}
		if err != nil {
			return err
		}
	}
	return cli.BadInput(fmt.Sprintf("%s is %s", what, describeJSONKind(kind)), "want "+want)
}

func describeJSONKind(kind jsontext.Kind) string {
	switch kind {
	case 'n':
		return "null"
	case 't', 'f':
		return "a boolean"
	case '"':
		return "a string"
	case '0':
		return "a number"
	case '[', ']':
		return "an array"
	}
	return "an object"
}

// excerpt returns the beginning of invalid input.
func excerpt(text []byte) []byte {
	if len(text) <= shownBytes {
		return text
	}
	return append(text[:shownBytes:shownBytes], "…"...)
}
