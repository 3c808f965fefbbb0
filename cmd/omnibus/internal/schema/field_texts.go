package schema

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/table"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
	"github.com/omnibus-kafka/omnibus/registry"
)

// fieldKind is a type of field whose text needs a flag, or can be read in two ways.
type fieldKind int

const (
	otherField     fieldKind = iota
	timestampField           // an instant
	dateField                // a date or a local timestamp of Avro
	timeOfDayField
	bytesField
)

// fieldKindsOf returns the kinds of a schema's top-level fields. forms are their cell types.
func fieldKindsOf(schema *registry.Schema, forms cellTypes) map[string]fieldKind {
	if schema == nil || schema.Type == registry.TypeJSONSchema { // its records are the input itself
		return nil
	}

	kinds := make(map[string]fieldKind)
	for name, form := range forms {
		if form == table.Time {
			kinds[name] = timestampField
		}
	}

	var record avroRecord
	if cmp.Or(schema.Type, registry.TypeAvro) == registry.TypeAvro && json.Unmarshal([]byte(schema.Text), &record) == nil {
		for _, field := range record.Fields {
			kinds[field.Name] = cmp.Or(kinds[field.Name], avroFieldKind(field.Type))
		}
	}
	return kinds
}

func avroFieldKind(named any) fieldKind {
	switch named := named.(type) {
	case string:
		if named == "bytes" || named == "fixed" {
			return bytesField
		}
	case []any:
		if branches := slices.DeleteFunc(slices.Clone(named), func(one any) bool { return one == "null" }); len(branches) == 1 {
			return avroFieldKind(branches[0])
		}
	case map[string]any:
		switch logical, _ := named["logicalType"].(string); {
		case logical == "":
			return avroFieldKind(named["type"])
		case !isIntegerType(named):
		case logical == "date", strings.HasPrefix(logical, "local-timestamp-"):
			return dateField
		case strings.HasPrefix(logical, "time-"):
			return timeOfDayField
		}
	}
	return otherField
}

// fieldTexts applies --time-zone and --date-order to the top-level fields of JSON objects, and rejects text that their types could
// read in two ways.
type fieldTexts struct {
	kinds     map[string]fieldKind
	zone      *time.Location // nil if it applies to nothing
	dateOrder table.DateOrder
	ofCells   bool // the objects were rows, so even a number is text that somebody wrote
	// These are set if the schema has such a field, and the input was not written with the schema.
	checksClocks, checksBytes bool

	decoder *jsontext.Decoder
	from    bytes.Buffer
	to      []byte
}

// configure applies the flags. avroJSON is that flag.
func (f *fieldTexts) configure(o *input.Options, isKey, avroJSON bool) {
	if len(f.kinds) == 0 {
		return
	}

	f.ofCells = o.Columns.BySchema && !isKey
	if !isKey {
		f.dateOrder = o.Columns.DateOrder
	}
	if !isKey && !f.ofCells { // the cells of a table have their offsets already
		f.zone, _ = o.Columns.Zone() // Validate has checked it
	}

	if !avroJSON && o.Format != "avro" {
		f.checkAmbiguousTexts()
	}
}

// checkAmbiguousTexts is for input that was not written with the schema.
func (f *fieldTexts) checkAmbiguousTexts() {
	for _, kind := range f.kinds {
		f.checksClocks = f.checksClocks || kind == timeOfDayField
		f.checksBytes = f.checksBytes || kind == bytesField
	}
}

// appliesTo reports whether rewrite may change or reject an object.
func (f *fieldTexts) appliesTo(object []byte) bool {
	if f.zone != nil || f.dateOrder != "" || f.checksClocks {
		return true
	}
	return f.checksBytes && (bytes.Contains(object, []byte(`"\\x`)) || bytes.Contains(object, []byte(`"0x`)))
}

// rewrite returns the object with its times in the form that the schema reads. It is valid until the next call. Anything that it cannot
// read is left to the schema. The error is an *input.SchemaMismatchError.
func (f *fieldTexts) rewrite(object []byte) ([]byte, error) {
	if f.decoder == nil {
		f.decoder = new(jsontext.Decoder)
	}
	d := f.decoder
	f.from = *bytes.NewBuffer(object)
	d.Reset(&f.from)
	if first, _ := d.ReadToken(); first.Kind() != '{' {
		return object, nil
	}

	f.to = f.to[:0]
	copied := 0
	for d.PeekKind() == '"' {
		name, err := d.ReadToken()
		if err != nil {
			break
		}
		field := name.String()
		value, err := d.ReadValue()
		if err != nil {
			break
		}

		text, isText := f.textOf(field, value)
		if !isText {
			continue
		}
		converted, err := f.convert(field, text)
		if err != nil {
			return nil, err
		}
		if converted != text {
			end := int(d.InputOffset())
			f.to = append(f.to, object[copied:end-len(value)]...)
			f.to, _ = jsontext.AppendQuote(f.to, converted) // it is from valid JSON
			copied = end
		}
	}
	f.to = append(f.to, object[copied:]...)
	return f.to, nil
}

// textOf returns the text of a field that has a kind.
func (f *fieldTexts) textOf(field string, value jsontext.Value) (text string, ok bool) {
	switch kind := f.kinds[field]; {
	case kind == otherField:
		return "", false
	case value.Kind() == '"':
		unquoted, err := jsontext.AppendUnquote(nil, value)
		return string(unquoted), err == nil
	default:
		return string(value), f.ofCells && kind == timeOfDayField
	}
}

var (
	// hexDump matches bytes as MySQL and SQL Server print them, and printable text with \xNN, as Postgres, DuckDB and Python do.
	// An empty value of Postgres is \x.
	hexDump = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(\\x|0x([0-9a-fA-F]{2})+|[ -~]*\\x[0-9a-fA-F]{2}[ -~]*)$`)
	})
	// clockDigits matches a time such as 143000 or 930. Midnight is 0 in both readings.
	clockDigits = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^0*[1-9]\d{0,5}$`) })
)

// convert returns the text that the schema is to read for a field.
func (f *fieldTexts) convert(field, text string) (string, error) {
	switch kind := f.kinds[field]; {
	case kind == bytesField && f.checksBytes && hexDump().MatchString(text):
		return "", &input.SchemaMismatchError{
			Text: fmt.Sprintf("has %.40q at %s, which could be hexadecimal or a character for each byte", text, field),
			Fix:  `write a character up to \u00ff for each byte, or make the field a string; --avro-json sends these characters as they are`,
		}
	case kind == timeOfDayField && f.checksClocks && clockDigits().MatchString(text):
		return "", &input.SchemaMismatchError{
			Text: fmt.Sprintf("has %s at %s, which could be a time without colons or a count since midnight", text, field),
			Fix:  "write it as in 14:30:00; --avro-json reads it as the count",
		}
	case kind != timestampField && kind != dateField:
		return text, nil
	}

	converted, err := f.convertTime(f.kinds[field], text)
	if wrong, ok := errors.AsType[*timestamp.Error](err); ok {
		return "", &input.SchemaMismatchError{Text: "has no valid time at " + field + ": " + wrong.What, Fix: wrong.Fix}
	}
	return converted, nil
}

func (f *fieldTexts) convertTime(kind fieldKind, text string) (string, error) {
	text, err := f.dateOrder.YearFirst(text)
	if err != nil || kind == dateField || f.zone == nil {
		return text, err
	}

	at, err := timestamp.ParseInZone(text, f.zone)
	if err != nil {
		return text, err
	}
	return at.Format(time.RFC3339Nano), nil
}
