package sqloutbox

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/journal"
)

// encodeHeaders encodes headers as a JSON object, in their order. A name may appear twice. A value is a string, null, or
// {"base64":"…"} if it is not valid text.
func encodeHeaders(headers []omnibus.Header) (any, error) {
	if len(headers) == 0 {
		return nil, nil
	}
	b := []byte{'{'}
	for i, h := range headers {
		if !utf8.ValidString(h.Key) {
			return nil, fmt.Errorf("the name of header %d is not UTF-8", i+1)
		}
		var value any
		switch {
		case h.Value == nil:
		case utf8.Valid(h.Value) && !strings.ContainsRune(string(h.Value), 0):
			value = string(h.Value)
		default:
			value = binaryHeader{h.Value}
		}
		name, err := json.Marshal(h.Key)
		if err != nil {
			return nil, err
		}
		text, err := json.Marshal(value)
		if err != nil {
			return nil, err
		}
		if i > 0 {
			b = append(b, ',')
		}
		b = append(append(append(b, name...), ':'), text...)
	}
	return string(append(b, '}')), nil
}

// binaryHeader is the JSON form of a header value that is not text.
type binaryHeader struct {
	Base64 []byte `json:"base64"`
}

// decodeHeaders reads the output of encodeHeaders, or headers that an application's own statement wrote.
func decodeHeaders(text []byte) (headers []journal.Header, err error) {
	if text == nil || string(text) == "null" {
		return nil, nil
	}
	if headers, ok := decodePlainHeaders(string(text)); ok {
		return headers, nil
	}
	d := json.NewDecoder(strings.NewReader(string(text)))
	d.UseNumber()
	if begin, err := d.Token(); err != nil || begin != json.Delim('{') || !json.Valid(text) {
		return nil, errors.New("its headers are not a JSON object")
	}
	for d.More() {
		name, err := d.Token()
		if err != nil {
			return nil, fmt.Errorf("its headers: %w", err)
		}
		var raw json.RawMessage
		if err := d.Decode(&raw); err != nil {
			return nil, fmt.Errorf("its headers: %w", err)
		}
		value, err := decodeHeader(raw)
		if err != nil {
			return nil, fmt.Errorf("its header %q: %w", name, err)
		}
		if replaced := strings.ContainsRune(name.(string)+string(value), utf8.RuneError); replaced && hasLoneSurrogate(text) {
			return nil, fmt.Errorf("its header %q has half of a surrogate pair, which UTF-8 cannot encode", name)
		}
		headers = append(headers, journal.Header{Key: name.(string), Value: value})
	}
	return headers, nil
}

// jsonEscape matches a surrogate pair, half of one, or the beginning of another escape.
var jsonEscape = regexp.MustCompile(`(?i)\\(?:ud[89ab]..\\ud[c-f]..|ud[89a-f]..|.)`)

// hasLoneSurrogate reports whether JSON has an escape that encoding/json replaces by U+FFFD.
func hasLoneSurrogate(text []byte) bool {
	return slices.ContainsFunc(jsonEscape.FindAll(text, -1), func(escape []byte) bool { return len(escape) == len(`\ud800`) })
}

// decodePlainHeaders decodes an object of strings without escapes, as most are, in a tenth of the time.
func decodePlainHeaders(text string) (headers []journal.Header, ok bool) {
	text, ok = strings.CutPrefix(strings.TrimSpace(text), "{")
	for more := true; ok && more; {
		var name, value string
		if name, text, ok = cutPlainString(text, ':'); ok {
			value, text, more = cutPlainString(text, ',')
			if !more {
				value, text, ok = cutPlainString(text, '}')
			}
			headers = append(headers, journal.Header{Key: name, Value: []byte(value)})
		}
	}
	return headers, ok && text == ""
}

// cutPlainString cuts a JSON string without escapes, and the separator after it, off the beginning of from.
func cutPlainString(from string, sign byte) (text, rest string, ok bool) {
	if from = strings.TrimLeft(from, " "); !strings.HasPrefix(from, `"`) {
		return "", from, false
	}
	text, rest, ok = strings.Cut(from[1:], `"`)
	rest = strings.TrimLeft(rest, " ")
	if !ok || len(rest) == 0 || rest[0] != sign || strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r == '\\' || r == utf8.RuneError }) {
		return "", from, false
	}
	return text, rest[1:], true
}

// decodeHeader decodes a value. A value that is neither a string nor binary is returned as its JSON.
func decodeHeader(raw json.RawMessage) ([]byte, error) {
	switch raw[0] {
	case 'n':
		return nil, nil
	case '"':
		var text string
		err := json.Unmarshal(raw, &text)
		return []byte(text), err
	case '{':
		var members map[string]*string // a struct would ignore other members, and the case of the name
		if err := json.Unmarshal(raw, &members); err == nil && len(members) == 1 && members["base64"] != nil {
			value, err := base64.StdEncoding.DecodeString(*members["base64"])
			if err != nil {
				return nil, fmt.Errorf("%w: want standard base64 with padding", err)
			}
			return value, nil
		}
	}
	return raw, nil
}
