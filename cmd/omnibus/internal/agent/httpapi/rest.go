package httpapi

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/agent/intake"
)

var errTrailingText = errors.New("unexpected text after the value")

// restDecoder reads a body of REST Proxy's v2: {"records":[{"key":…,"value":…,"partition":…}]}. It reads tokens, so that the
// records are limited before they take memory, and their values need no copy.
type restDecoder struct {
	*jsontext.Decoder
	body   []byte
	binary bool // keys and values are strings in base64
}

func decodeREST(body []byte, binary bool, defaults omnibus.Record, w *intake.DecodeWorkspace) error {
	d := restDecoder{jsontext.NewDecoder(bytes.NewBuffer(body), allowDuplicateNames), body, binary}
	err := d.decodeObject([]string{"records"}, func(string) error { return d.decodeRecords(defaults, w) })
	if err == nil {
		if _, end := d.ReadToken(); end != io.EOF {
			err = errTrailingText
		}
	}
	if err != nil {
		return intake.ReasonOf(err).Errorf("the body is invalid at byte %d: %v", d.InputOffset(), err)
	}
	return nil
}

func (d *restDecoder) decodeRecords(defaults omnibus.Record, w *intake.DecodeWorkspace) error {
	if err := d.expectToken('['); err != nil {
		return err
	}
	for d.PeekKind() != ']' {
		r, err := d.decodeRecord(defaults)
		if err != nil {
			return fmt.Errorf("record %d: %w", len(w.Records)+1, err)
		}
		if err := addRecord(w, r); err != nil {
			return err
		}
	}
	return d.expectToken(']')
}

var recordMembers = []string{"key", "value", "partition"}

func (d *restDecoder) decodeRecord(r omnibus.Record) (omnibus.Record, error) {
	empty := true
	err := d.decodeObject(recordMembers, func(name string) error {
		value, err := d.ReadValue()
		if err != nil {
			return err
		}
		end := int(d.InputOffset())
		value = d.body[end-len(value) : end : end] // the decoder's slice is valid only until its next call
		switch name {
		case "key":
			r.Key, err = d.decodeKey(value)
		case "value":
			r.Value, err = d.decodeKeyOrValue(value)
		default:
			if value.Kind() != 'n' {
				r.Partition, err = parsePartition(string(value))
			}
			return err
		}
		empty = false
		return err
	})
	if err == nil && empty {
		err = errors.New(`it has neither "key" nor "value"`)
	}
	return r, err
}

// decodeKey also removes needless escapes. Clients differ in those, and equal keys must get the same partition.
func (d *restDecoder) decodeKey(value jsontext.Value) ([]byte, error) {
	if d.binary || bytes.IndexByte(value, '\\') < 0 {
		return d.decodeKeyOrValue(value)
	}
	return jsontext.AppendFormat(nil, value, allowDuplicateNames)
}

// decodeKeyOrValue converts a key or a value. As in REST Proxy, null is Kafka's null, and JSON loses its spaces, which decides a key's partition.
func (d *restDecoder) decodeKeyOrValue(value jsontext.Value) ([]byte, error) {
	switch {
	case value.Kind() == 'n':
		return nil, nil
	case !d.binary && (value.Kind() == '"' || !bytes.ContainsAny(value, " \t\r\n")):
		return value, nil
	case !d.binary:
		err := value.Compact()
		return value, err
	case value.Kind() != '"':
		return nil, fmt.Errorf("%.40s is not a base64 string", value)
	}
	text, err := jsontext.AppendUnquote(nil, value)
	if err != nil {
		return nil, err
	}
	return base64.StdEncoding.AppendDecode([]byte{}, text)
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
