package httpapi

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/agent/intake"
)

// The members of REST Proxy's v2. Strimzi's bridge adds a record's timestamp and headers.
var (
	bodyMembers   = []string{"records", "key_schema", "key_schema_id", "value_schema", "value_schema_id"}
	recordMembers = []string{"key", "value", "partition", "timestamp", "headers"}
	headerMembers = []string{"key", "value"}
)

// restDecoder reads a body of REST Proxy's v2: {"records":[{"key":…,"value":…,"partition":…}]}. It reads tokens, so that the
// records are limited before they take memory, and their values need no copy.
type restDecoder struct {
	*jsontext.Decoder
	body      []byte
	format    bodyFormat
	workspace *intake.DecodeWorkspace
	encoding  *intake.Encoding // gets the schemas that the body names
}

func newRESTDecoder(body []byte, format bodyFormat, w *intake.DecodeWorkspace, e *intake.Encoding) restDecoder {
	return restDecoder{jsontext.NewDecoder(bytes.NewBuffer(body), anyJSON...), body, format, w, e}
}

func decodeREST(body []byte, format bodyFormat, defaults omnibus.Record, w *intake.DecodeWorkspace, e *intake.Encoding) error {
	if !utf8.Valid(body) {
		return intake.Malformed.Errorf("the body is not valid JSON: %v", errNotUTF8)
	}
	d := newRESTDecoder(body, format, w, e)
	err := d.decodeBody(func() error {
		r, err := d.decodeRecord(defaults)
		if err != nil {
			return fmt.Errorf("record %d: %w", len(w.Records)+1, err)
		}
		return addRecord(w, r)
	})
	if err != nil {
		return intake.ReasonOf(err).Errorf("the body is invalid at byte %d: %v", d.InputOffset(), err)
	}
	return nil
}

// isRESTBody reports whether a JSON text has only the members of REST Proxy's body, and a value among them.
func isRESTBody(body []byte) bool {
	if !bytes.Contains(body, []byte(`"records"`)) {
		return false
	}
	d, hasValue := newRESTDecoder(body, formatRESTJSON, nil, nil), false
	err := d.decodeBody(func() error {
		return d.decodeObject(recordMembers, func(name string) error {
			hasValue = hasValue || name == "value"
			return d.SkipValue()
		})
	})
	return err == nil && hasValue
}

// decodeBody calls record before each record.
func (d *restDecoder) decodeBody(record func() error) error {
	err := d.decodeObject(bodyMembers, func(name string) error {
		switch {
		case name == "records":
			return d.decodeArray(record)
		case d.format.schemaType() == "":
			return d.SkipValue() // REST Proxy ignores schemas in these formats
		}
		return d.decodeSchema(name)
	})
	if err != nil {
		return err
	}
	if _, end := d.ReadToken(); end != io.EOF {
		return errTrailingText
	}
	return nil
}

// decodeSchema reads a member with the text or the id of a schema.
func (d *restDecoder) decodeSchema(name string) error {
	value, err := d.readValue()
	if err != nil || value == nil {
		return err
	}
	part := &d.encoding.Value
	if strings.HasPrefix(name, "key") {
		part = &d.encoding.Key
	}

	if !strings.HasSuffix(name, "_id") {
		text, err := d.decodeContent(value, formatRESTText)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		part.NamedText = string(text)
		return nil
	}

	id, err := strconv.ParseInt(strings.Trim(string(value), `"`), 10, 32)
	if err != nil || id < 1 {
		return fmt.Errorf("%s is %.40s, want a number from 1", name, value)
	}
	part.NamedID = int(id)
	return nil
}

// decodeRecord changes r by the members of a record. As in REST Proxy, a member that is null counts as missing.
func (d *restDecoder) decodeRecord(r omnibus.Record) (omnibus.Record, error) {
	err := d.decodeObject(recordMembers, func(name string) (err error) {
		if name == "headers" && d.PeekKind() != 'n' {
			r.Headers, err = d.decodeHeaders()
			return err
		}
		value, err := d.readValue()
		switch {
		case err != nil, value == nil:
		case name == "key" && d.isKeyStoredAsJSON():
			r.Key = d.formatKey(value)
		case name == "key":
			r.Key, err = d.decodeContent(value, d.format)
		case name == "value":
			r.Value, err = d.decodeContent(value, d.format)
		case name == "partition":
			r.Partition, err = parsePartition(strings.Trim(string(value), `"`))
		case name == "timestamp":
			r.Timestamp, err = parseTimestamp(string(value))
		}
		return err
	})
	return r, err
}

func parseTimestamp(text string) (time.Time, error) {
	millis, err := strconv.ParseUint(text, 10, 63)
	if err != nil {
		return time.Time{}, fmt.Errorf("timestamp is %.40s, want milliseconds since 1970", text)
	}
	return time.UnixMilli(int64(millis)), nil
}

// decodeHeaders reads [{"key":…,"value":…}]. The values are base64 in every format.
func (d *restDecoder) decodeHeaders() ([]omnibus.Header, error) {
	first := len(d.workspace.Headers)
	err := d.decodeArray(func() error {
		var key, value []byte
		err := d.decodeObject(headerMembers, func(name string) error {
			text, err := d.readValue()
			if err == nil && name == "key" {
				key, err = d.decodeContent(text, formatRESTText)
			} else if err == nil {
				value, err = d.decodeContent(text, formatRESTBinary)
			}
			return err
		})
		if err != nil {
			return err
		}
		if key == nil {
			return errors.New("a header has no key")
		}
		return addHeader(d.workspace, omnibus.Header{Key: string(key), Value: value})
	})
	return d.workspace.Headers[first:], err
}

// readValue returns the next value as a part of the body, or nil for null.
func (d *restDecoder) readValue() (jsontext.Value, error) {
	value, err := d.ReadValue()
	if err != nil || value.Kind() == 'n' {
		return nil, err
	}
	end := int(d.InputOffset())
	return d.body[end-len(value) : end : end], nil // the decoder's slice is valid only until its next call
}

// isKeyStoredAsJSON reports whether the spelling of a key decides its partition.
func (d *restDecoder) isKeyStoredAsJSON() bool {
	return d.format == formatRESTJSON && !d.encoding.Key.HasSchema() || d.format == formatRESTJSONSchema
}

func (d *restDecoder) formatKey(key jsontext.Value) []byte {
	w, start := d.workspace, len(d.workspace.Bytes)
	w.Bytes = appendLikeJackson(w.Bytes, key)
	return w.Bytes[start:]
}

// decodeContent returns the bytes that a JSON value stands for in a format.
func (d *restDecoder) decodeContent(value jsontext.Value, format bodyFormat) ([]byte, error) {
	switch {
	case value == nil || format == formatRESTJSON || format.schemaType() != "":
		return value, nil
	case value.Kind() != '"':
		return nil, fmt.Errorf("%.40s is not a string", value)
	}
	text := value[1 : len(value)-1]
	if bytes.IndexByte(text, '\\') >= 0 {
		text, _ = jsontext.AppendUnquote(nil, value) // half a surrogate pair has no UTF-8, and becomes U+FFFD
	}
	if format == formatRESTText {
		return text, nil
	}
	return base64.RawStdEncoding.AppendDecode([]byte{}, bytes.TrimRight(text, "=")) // the padding is optional
}

// decodeArray reads an array, and calls element before each value.
func (d *restDecoder) decodeArray(element func() error) error {
	if err := d.expectToken('['); err != nil {
		return err
	}
	for d.PeekKind() != ']' {
		if err := element(); err != nil {
			return err
		}
	}
	return d.expectToken(']')
}

// decodeObject reads an object, and calls member before each value. Other names are errors, so that nothing is dropped silently.
func (d *restDecoder) decodeObject(names []string, member func(name string) error) error {
	if err := d.expectToken('{'); err != nil {
		return err
	}
	for seen := 0; d.PeekKind() != '}'; {
		token, err := d.ReadToken()
		if err != nil {
			return err
		}
		i := slices.Index(names, token.String())
		if i < 0 || seen&(1<<i) != 0 {
			return fmt.Errorf("the member %.40q is unknown or repeated, want %q", token.String(), names)
		}
		seen |= 1 << i
		if err := member(names[i]); err != nil {
			return err
		}
	}
	return d.expectToken('}')
}

func (d *restDecoder) expectToken(kind jsontext.Kind) error {
	token, err := d.ReadToken()
	if err == nil && token.Kind() != kind {
		return fmt.Errorf("found %v, want %v", token.Kind(), kind)
	}
	return err
}

// Clients of REST Proxy expect an entry for each record. Partitions and offsets are not known yet.
const (
	restEntry = `{"partition":-1,"offset":-1,"error_code":null,"error":null}`
	restStart = `{"offsets":[` + restEntry
)

// restEntries has many further entries, so that a response needs few writes.
var restEntries = bytes.Repeat([]byte(","+restEntry), 1000)

func respondREST(w http.ResponseWriter, records, keySchemaID, valueSchemaID int) {
	end := `],"key_schema_id":` + idOrNull(keySchemaID) + `,"value_schema_id":` + idOrNull(valueSchemaID) + "}\n"
	size := (records - 1) * (len(restEntry) + 1)
	w.Header().Set("Content-Type", "application/vnd.kafka.v2+json")
	w.Header().Set("Content-Length", strconv.Itoa(len(restStart)+size+len(end)))
	io.WriteString(w, restStart)
	for ; size > 0; size -= len(restEntries) {
		w.Write(restEntries[:min(size, len(restEntries))])
	}
	io.WriteString(w, end)
}

func idOrNull(id int) string {
	if id == 0 {
		return "null"
	}
	return strconv.Itoa(id)
}
