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

// fieldList has all fields. Those from firstOfLetters on are only in dead-letter files.
var fieldList = []string{"key", "value", "partition", "timestamp", "headers", "topic", "offset", "version",
	"file", "line", "error", "class", "attempts", "in_doubt"}

// These are indexes in fieldList.
const (
	fieldKey       = 0
	fieldValue     = 1
	fieldOffset    = 6
	firstOfLetters = 8
)

// fieldNames lists the valid fields of an envelope.
const fieldNames = "key, key64, value, value64, partition, timestamp, headers, topic (and offset, which is passed over)"

// fieldOf returns the index of a name in fieldList, or -1. key and key64 are the same field.
func fieldOf(name []byte) int {
	switch string(name) {
	case "key64":
		return fieldKey
	case "value64", "raw", "raw64":
		return fieldValue
	}
	return slices.IndexFunc(fieldList, func(field string) bool { return field == string(name) })
}

// fields is a set of indexes in fieldList.
type fields uint16

func (s fields) has(field int) bool { return s&(1<<field) != 0 }

func (s *fields) add(field int, name []byte) error {
	if s.has(field) {
		return cli.BadInput(fmt.Sprintf("the field %q stands twice, or with and without 64", name), "leave one of them out")
	}
	*s |= 1 << field
	return nil
}

// object reads an object. It calls field with each name, and field reads the value.
func (d *Decoder) object(field func(name []byte) error) error {
	if _, err := d.json.ReadToken(); err != nil {
		return err
	}
	for d.json.PeekKind() != '}' {
		quoted, err := d.json.ReadValue()
		if err != nil {
			return unexpected(err)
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

// unexpected converts io.EOF within an envelope to io.ErrUnexpectedEOF.
func unexpected(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// unquote returns the text of a JSON string. The text is never nil.
func (d *Decoder) unquote(quoted jsontext.Value) ([]byte, error) {
	begin := len(d.bytes)
	var err error
	d.bytes, err = jsontext.AppendUnquote(d.bytes, quoted)
	return d.bytes[begin:len(d.bytes):len(d.bytes)], err
}

// content reads the content of a field: null, a string, or base64 if the field's name ends in 64. For any other value it
// returns the JSON text.
func (d *Decoder) content(name []byte) ([]byte, error) {
	value, err := d.json.ReadValue()
	if err != nil {
		return nil, unexpected(err)
	}
	kind := value.Kind()
	encoded := name[len(name)-1] == '4'
	switch {
	case kind == 'n':
		return nil, nil
	case kind == '"' && !encoded:
		return d.unquote(value)
	case kind == '"':
		return d.decode64(name, value)
	case encoded:
		return nil, d.unlike(strconv.Quote(string(name)), kind, "a string of base64, or null")
	}
	begin := len(d.bytes)
	d.bytes = append(d.bytes, value...)
	return d.bytes[begin:len(d.bytes):len(d.bytes)], nil
}

func (d *Decoder) decode64(name []byte, value jsontext.Value) ([]byte, error) {
	begin := len(d.bytes)
	text, err := d.unquote(value)
	if err != nil {
		return nil, err
	}
	broken := bytes.ContainsAny(text, "\r\n") // the base64 package ignores them
	n, err := base64.StdEncoding.Strict().Decode(text, text)
	if err != nil || broken {
		return nil, cli.BadInput(fmt.Sprintf("%q is no base64: %q", name, shown(text)), "want the standard alphabet with padding, as base64 -w0 writes it")
	}
	d.bytes = d.bytes[:begin+n]
	return text[:n:n], nil
}

// text reads a string. null means the empty string.
func (d *Decoder) text(name []byte) (string, error) {
	kind := d.json.PeekKind()
	if kind != '"' && kind != 'n' {
		return "", d.unlike(strconv.Quote(string(name)), kind, "a string")
	}
	text, err := d.content(name)
	return d.interned(text), err
}

// version returns an error if the envelope has a later format.
func (d *Decoder) version(name []byte) error {
	n, _, err := d.integer(name, 1, math.MaxInt32)
	if err == nil && n > formatVersion {
		return cli.BadInput(fmt.Sprintf("the line has format %d, and this version of omnibus reads formats up to %d", n, formatVersion),
			"use the version that wrote it, or a later one")
	}
	return err
}

// integer reads a whole number from least to most. ok is false for null.
func (d *Decoder) integer(name []byte, least, most int64) (n int64, ok bool, err error) {
	kind := d.json.PeekKind()
	if kind != '0' && kind != 'n' {
		return 0, false, d.unlike(strconv.Quote(string(name)), kind, "a whole number")
	}
	value, err := d.json.ReadValue()
	if err != nil || kind == 'n' {
		return 0, false, unexpected(err)
	}
	n, err = strconv.ParseInt(string(value), 10, 64)
	if err != nil || n < least || n > most {
		return 0, false, cli.BadInput(fmt.Sprintf("%q is %s", name, shown(value)), fmt.Sprintf("want a whole number from %d to %d", least, most))
	}
	return n, true, nil
}

// unlike returns the error for a value of the wrong kind. If the input is not JSON at all, it returns the syntax error.
func (d *Decoder) unlike(what string, kind jsontext.Kind, want string) error {
	switch kind {
	case 0, '}', ']':
		_, err := d.json.ReadToken()
		if errors.Is(err, io.EOF) {
			return cli.BadInput("the line is empty", "write one JSON object a line")
		}
		if err != nil {
			return err
		}
	}
	return cli.BadInput(fmt.Sprintf("%s is %s", what, kindNames(kind)), "want "+want)
}

func kindNames(kind jsontext.Kind) string {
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

// shown returns the beginning of invalid input.
func shown(text []byte) []byte {
	if len(text) <= shownBytes {
		return text
	}
	return append(text[:shownBytes:shownBytes], "…"...)
}
