package registry

import (
	"errors"
	"strings"
	"testing"
)

// through encodes JSON by a schema, and decodes it again.
func through(t *testing.T, schema, json string, with ...Option) (string, error) {
	t.Helper()
	s := &Schema{Text: schema, ID: 1}
	codec, err := NewCodec(s, with...)
	if err != nil {
		t.Fatalf("%s: %v", schema, err)
	}
	framed, err := codec.Encode([]byte(json))
	if err != nil {
		return "", err
	}
	back, err := s.avroToJSON(framed[5:])
	return string(back), err
}

func recordOf(fields string) string { return `{"type":"record","name":"R","fields":[` + fields + `]}` }

func TestAvroJSON_ReadsDecimalsAsBytes(t *testing.T) {
	const decimal = `{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}`
	for _, test := range []struct{ typ, json, want string }{
		{decimal, `"2"`, `0.50`},
		{decimal, `"12"`, `125.94`},
		{decimal, `"\u0004\u00d2"`, `12.34`},
		{`["null",` + decimal + `]`, `{"bytes":"1.5"}`, `32230.93`},
		{`{"type":"array","items":` + decimal + `}`, `["7","\u00ff"]`, `[0.55,-0.01]`},
		{`{"type":"map","values":{"type":"fixed","name":"F","size":2,"logicalType":"decimal","precision":4,"scale":1}}`, `{"k":"\u00009"}`, `{"k":5.7}`},
		{`{"type":"long","logicalType":"timestamp-millis"}`, `1772431800`, `"1970-01-21T12:20:31.8Z"`},
	} {
		got, err := through(t, recordOf(`{"name":"q","type":`+test.typ+`}`), `{"q":`+test.json+`}`, AvroJSON())
		if want := `{"q":` + test.want + `}`; got != want {
			t.Errorf("%s: %s, %v; want %s", test.json, got, err, want)
		}
	}
	if got, err := through(t, decimal, `"十"`, AvroJSON()); !errors.Is(err, ErrMismatch) {
		t.Errorf("a character above 255: %s, %v", got, err)
	}
}

func TestCodec_RejectsTimestampsInAnotherUnit(t *testing.T) {
	for _, test := range []struct{ logical, json, want string }{
		{"timestamp-millis", `1772431800`, "in seconds"},
		{"timestamp-millis", `"20251231235959"`, "calendar time"},
		{"timestamp-micros", `1772431800000`, "in milliseconds"},
		{"local-timestamp-millis", `202512312359`, "calendar time"},
		{"timestamp-nanos", `1772431800000000`, "in microseconds"},
		{"timestamp-millis", `253402300799000`, `"9999-12-31T23:59:59Z"`},
		{"timestamp-micros", `-86400000000`, `"1969-12-31T00:00:00Z"`},
		{"local-timestamp-millis", `"20251231235959"`, `"2025-12-31T23:59:59"`},
	} {
		got, err := through(t, `{"type":"long","logicalType":"`+test.logical+`"}`, test.json)
		if got != test.want && (!errors.Is(err, ErrMismatch) || !strings.Contains(err.Error(), test.want)) {
			t.Errorf("%s as %s: %s, %v; want %s", test.json, test.logical, got, err, test.want)
		}
	}
}

func TestCodec_TakesSchemasThatRegistriesAccept(t *testing.T) {
	for _, namespace := range []string{"cdc-prod.inventory.line-items", "erp.2031.orders", "a.b.Outer$Inner$", "склад"} {
		schema := `{"type":"record","name":"V","namespace":"` + namespace + `","fields":[{"name":"수량","type":"int"},{"name":"next","type":["null","V"]}]}`
		const json = `{"수량":1,"next":{"수량":2,"next":null}}`
		if got, err := through(t, schema, json); got != json {
			t.Errorf("%s: %s, %v", namespace, got, err)
		}
	}
	for _, test := range []struct{ typ, invalid, value string }{
		{`"string"`, `null`, `"x"`}, {`"long"`, `"zero"`, `3`}, {`"boolean"`, `"false"`, `true`}, {`{"type":"array","items":"int"}`, `"[]"`, `[1]`},
		{`{"type":"enum","name":"E","symbols":["A"]}`, `"B"`, `"A"`}, {`{"type":"record","name":"I","fields":[{"name":"n","type":"int"}]}`, `{}`, `{"n":1}`},
	} {
		schema := recordOf(`{"name":"s","type":` + test.typ + `,"default":` + test.invalid + `},{"name":"valid","type":"int","default":7}`)
		if got, err := through(t, schema, `{"s":`+test.value+`}`); got != `{"s":`+test.value+`,"valid":7}` {
			t.Errorf("%s: %s, %v", schema, got, err)
		}
		if got, err := through(t, schema, `{}`); !errors.Is(err, ErrMismatch) {
			t.Errorf("%s: the invalid default was used: %s, %v", schema, got, err)
		}
	}
}
