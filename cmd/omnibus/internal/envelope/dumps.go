package envelope

import (
	"errors"
	"fmt"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// This file reads what `kcat -J` and `kafkactl consume -o json` write instead of an envelope.

// otherNames has their names for the fields of an envelope. An empty name is for a field that is not part of a record. The fields
// that they write for content decoded by a schema are unknown on purpose: that content is not the record's.
var otherNames = map[string]string{
	"payload": "value", "ts": "timestamp", "tstype": "", "broker": "",
	"Partition": "partition", "Offset": "offset", "Headers": "headers", "Key": "key", "Value": "value", "Timestamp": "timestamp",
}

// timeText reads a timestamp that is a string.
func (d *Decoder) timeText(name []byte) (time.Time, error) {
	text, err := d.content(name)
	if err != nil {
		return time.Time{}, err
	}
	at, err := timestamp.Parse(string(text), nil)
	if err != nil {
		what := fmt.Sprintf("%q is %q", name, shown(text))
		if wrong, ok := errors.AsType[*timestamp.Error](err); ok {
			what = wrong.What
		}
		err = cli.BadInput(what, "want milliseconds since 1970, or a time with its zone such as 2026-11-22T19:00:00Z")
	}
	return at, err
}

// headerPairs reads headers that are names and values in turn, up to the end of their array or object.
func (d *Decoder) headerPairs() ([]omnibus.Header, error) {
	for {
		if kind := d.json.PeekKind(); kind == ']' || kind == '}' {
			_, err := d.json.ReadToken()
			return d.headers, err
		}
		name, err := d.text([]byte("the name of a header"))
		if err != nil {
			return nil, err
		}
		if kind := d.json.PeekKind(); kind != '"' && kind != 'n' {
			return nil, d.unlike(fmt.Sprintf("the value of the header %.40q", name), kind, "a string or null after each name")
		}
		value, err := d.content([]byte("value"))
		if err != nil {
			return nil, err
		}
		d.headers = append(d.headers, omnibus.Header{Key: name, Value: value})
	}
}
