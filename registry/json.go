package registry

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"
)

// checkDuplicateKeys returns an error if an object has a key twice. JSON parsers use the first or the last one, so the other value would
// be lost.
func checkDuplicateKeys(text []byte) error {
	err := jsontext.NewDecoder(bytes.NewBuffer(text)).SkipValue()
	wrong := new(jsontext.SyntacticError)
	if !errors.Is(err, jsontext.ErrDuplicateName) || !errors.As(err, &wrong) {
		return nil // other errors are reported elsewhere
	}
	path, _ := findPath(json.NewDecoder(bytes.NewReader(text)), wrong.ByteOffset)
	return &mismatchError{path, "duplicate key: remove one"}
}

// describeInvalidJSON returns the mismatch for a text that jsonParser has rejected.
func describeInvalidJSON(text []byte) error {
	if half := findLoneSurrogate(text); half != "" {
		return &mismatchError{text: "invalid JSON: " + half + " is half of a surrogate pair, and the other half is missing"}
	}
	d := json.NewDecoder(bytes.NewReader(text))
	if err := d.Decode(new(json.RawMessage)); errors.Is(err, io.EOF) {
		return &mismatchError{text: "invalid JSON: it is empty"}
	} else if err != nil {
		return &mismatchError{text: "invalid JSON: " + err.Error()}
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return &mismatchError{text: "more than one JSON value"}
	}
	if err := checkDuplicateKeys(text); err != nil {
		return err
	}
	return &mismatchError{text: "invalid JSON"}
}

// findLoneSurrogate finds an escaped surrogate without its other half. Programs that truncate text anywhere produce these.
func findLoneSurrogate(text []byte) string {
	for {
		at := bytes.IndexByte(text, '\\')
		if at < 0 || at+1 == len(text) {
			return ""
		}
		text = text[at:]
		first := parseUnicodeEscape(text)
		switch {
		case !utf16.IsSurrogate(first):
			text = text[2:]
		case utf16.DecodeRune(first, parseUnicodeEscape(text[6:])) == utf8.RuneError:
			return string(text[:6])
		default:
			text = text[12:]
		}
	}
}

// parseUnicodeEscape returns the value of an escape \uXXXX at the start of the text, otherwise 0.
func parseUnicodeEscape(text []byte) rune {
	if len(text) < 6 || text[0] != '\\' || text[1] != 'u' {
		return 0
	}
	unit, err := strconv.ParseUint(string(text[2:6]), 16, 16)
	if err != nil {
		return 0
	}
	return rune(unit)
}

// appendJSONString appends s in quotes. It escapes only characters that must be escaped.
func appendJSONString(dst []byte, s string) []byte {
	for i := range len(s) {
		if c := s[i]; c < ' ' || c > '~' || c == '"' || c == '\\' {
			return appendJSON(dst, s)
		}
	}
	return append(append(append(dst, '"'), s...), '"')
}

// appendJSON appends a value as encoding/json writes it.
func appendJSON(dst []byte, v any) []byte {
	b := bytes.NewBuffer(dst)
	encoder := json.NewEncoder(b)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(v); err != nil {
		return append(dst, "null"...)
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}
