package schema

import (
	"bytes"
	"errors"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/table"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// localTimes applies --time-zone to the timestamps of JSON objects, as package table does to cells.
type localTimes struct {
	zone    *time.Location // nil if it applies to nothing
	decoder *jsontext.Decoder
	from    bytes.Buffer
	to      []byte
}

// withOffsets returns an object in which the fields that the schema has as timestamps are in RFC 3339 format. It is valid until the next
// call. Anything that it cannot read is left to the schema.
func (l *localTimes) withOffsets(object []byte, forms cellTypes) ([]byte, error) {
	if l.decoder == nil {
		l.decoder = new(jsontext.Decoder)
	}
	d, copied := l.decoder, 0
	l.from, l.to = *bytes.NewBuffer(object), l.to[:0]
	d.Reset(&l.from)
	if first, _ := d.ReadToken(); first.Kind() != '{' {
		return object, nil
	}
	for d.PeekKind() == '"' {
		name, err := d.ReadToken()
		if err != nil {
			break
		}
		field := name.String()
		value, err := d.ReadValue()
		if err != nil || value.Kind() != '"' || forms[field] != table.Time {
			continue
		}
		text, _ := jsontext.AppendUnquote(nil, value)
		at, err := timestamp.ParseInZone(string(text), l.zone)
		if wrong, ok := errors.AsType[*timestamp.Error](err); ok {
			return nil, &input.SchemaMismatchError{Text: "has no valid time at " + field + ": " + wrong.What, Fix: wrong.Fix}
		}
		if end := int(d.InputOffset()); err == nil {
			l.to = append(append(l.to, object[copied:end-len(value)]...), '"')
			l.to, copied = append(at.AppendFormat(l.to, time.RFC3339Nano), '"'), end
		}
	}
	l.to = append(l.to, object[copied:]...)
	return l.to, nil
}
