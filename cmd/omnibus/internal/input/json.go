package input

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// parseJSON parses a line of JSON as jq does: numbers keep their digits, and the last of several fields with one name counts.
// It does not use encoding/json, which silently replaces invalid UTF-8.
func parseJSON(line []byte) (any, error) {
	decoder := jsontext.NewDecoder(bytes.NewBuffer(line[:len(line):len(line)]), jsontext.AllowDuplicateNames(true))
	value, err := parseValue(decoder)
	if err != nil {
		return nil, invalidJSONError(line, err)
	}
	_, err = decoder.ReadToken()
	switch {
	case errors.Is(err, io.EOF):
		return value, nil
	case err != nil:
		return nil, invalidJSONError(line, err)
	}
	return nil, cli.BadInput("unexpected data after the JSON value", "write one JSON value per line, or add --format json")
}

func invalidJSONError(line []byte, err error) error {
	fix := "correct it, or send it unparsed: as lines, without --key, --header and --timestamp"
	switch {
	case !utf8.Valid(line):
		fix = text.EncodingHint
	case bytes.Contains(line, []byte(`\\"`)):
		fix = "if Postgres' COPY or mysql --batch has doubled its backslashes, export it with psql -At or mysql --raw; otherwise " + fix
	case isJSONPrefix(bytes.TrimSpace(line)):
		fix = "if values span several lines, add --format json; otherwise " + fix
	}
	if errors.Is(err, io.EOF) {
		return cli.BadInput("the line is empty, want JSON", fix)
	}
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return cli.BadInput(fmt.Sprintf("invalid JSON: %v at byte %d", syntax.Err, syntax.ByteOffset+1), fix)
	}
	return cli.BadInput(fmt.Sprintf("invalid JSON: %v", err), fix)
}

// parseValue parses one value. jsontext limits the nesting depth.
func parseValue(decoder *jsontext.Decoder) (any, error) {
	token, err := decoder.ReadToken()
	if err != nil {
		return nil, err
	}
	switch token.Kind() {
	case '"':
		return token.String(), nil
	case '0':
		return json.Number(token.String()), nil
	case 't', 'f':
		return token.Bool(), nil
	case '[':
		return parseArray(decoder)
	case '{':
		return parseObject(decoder)
	}
	return nil, nil // null; parseArray and parseObject read the tokens that end them
}

func parseArray(decoder *jsontext.Decoder) (any, error) {
	array := []any{}
	for decoder.PeekKind() != ']' {
		value, err := parseValue(decoder)
		if err != nil {
			return nil, err
		}
		array = append(array, value)
	}
	_, err := decoder.ReadToken()
	return array, err
}

func parseObject(decoder *jsontext.Decoder) (any, error) {
	object := make(map[string]any)
	for decoder.PeekKind() != '}' {
		name, err := parseValue(decoder)
		if err != nil {
			return nil, err
		}
		value, err := parseValue(decoder)
		if err != nil {
			return nil, err
		}
		object[name.(string)] = value
	}
	_, err := decoder.ReadToken()
	return object, err
}

// Programs write JSON that strict parsers reject: JavaScript half of a surrogate pair, Python NaN. A line is sent unchanged, so that
// matters only in a field that a flag reads. To find that out for any jq expression, it is run on two copies of the line with
// different substitutes. If the results are equal, it does not depend on these parts.

// invalidJSONReplacements replace an invalid character in a string, and a word for a number that JSON does not have.
type invalidJSONReplacements struct{ character, number string }

var bothSubstitutes = [2]invalidJSONReplacements{{"?", "null"}, {"ab", "0.7548776662"}}

// nonFiniteLiterals are the words of Python, JavaScript and Jackson.
var nonFiniteLiterals = [][]byte{[]byte("NaN"), []byte("Infinity"), []byte("-Infinity")}

// apply returns a copy of a line with the substitutes.
func (s invalidJSONReplacements) apply(line []byte) []byte {
	var out []byte
	inString := false
	for i := 0; i < len(line); {
		next := i + 1
		switch {
		case line[i] == '"':
			inString = !inString
		case inString:
			next = skipChar(line, i)
			if next < 0 {
				out = append(out, s.character...)
				i++
				continue
			}
		default:
			if word := slices.IndexFunc(nonFiniteLiterals, func(word []byte) bool { return bytes.HasPrefix(line[i:], word) }); word >= 0 {
				out = append(out, s.number...)
				i += len(nonFiniteLiterals[word])
				continue
			}
		}
		out = append(out, line[i:next]...)
		i = next
	}
	return out
}

// applyLenient is apply for a line that is not valid JSON. It reports whether the invalid parts are only in fields that no
// expression reads.
func (m *jqMapping) applyLenient(ctx context.Context, record *omnibus.Record, value []byte) bool {
	var results [2]omnibus.Record
	for i, s := range bothSubstitutes {
		results[i] = *record
		line, err := m.readLine(s.apply(value))
		if err != nil || m.setFields(ctx, &results[i], line) != nil {
			return false
		}
		results[i].Headers = slices.Clone(results[i].Headers)
	}
	*record = results[0]
	return reflect.DeepEqual(results[0], results[1])
}
