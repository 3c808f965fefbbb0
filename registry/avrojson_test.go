package registry

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/avroparse"
)

// everything is an Avro schema with each kind of type.
const everything = `{"type":"record","name":"All","namespace":"shop","fields":[
	{"name":"i","type":"int","default":4},
	{"name":"l","type":"long","default":0},
	{"name":"f","type":"float","default":0},
	{"name":"d","type":"double","default":0},
	{"name":"b","type":"boolean","default":false},
	{"name":"s","type":"string","default":""},
	{"name":"raw","type":"bytes","default":""},
	{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":6,"scale":2},"default":"\u0000"},
	{"name":"tax","type":{"type":"fixed","name":"Tax","size":3,"logicalType":"decimal","precision":6,"scale":2},"default":"\u0000\u0000\u0000"},
	{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"},"default":0},
	{"name":"exact","type":{"type":"long","logicalType":"timestamp-micros"},"default":0},
	{"name":"local","type":{"type":"long","logicalType":"local-timestamp-millis"},"default":0},
	{"name":"day","type":{"type":"int","logicalType":"date"},"default":0},
	{"name":"clock","type":{"type":"int","logicalType":"time-millis"},"default":0},
	{"name":"id","type":{"type":"string","logicalType":"uuid"},"default":"cafe0000-0000-4000-8000-000000000001"},
	{"name":"color","type":{"type":"enum","name":"Color","symbols":["RED","GREEN"]},"default":"RED"},
	{"name":"note","type":["null","string"],"default":null},
	{"name":"any","type":["null","int","long","double","string","boolean",{"type":"array","items":"int"},{"type":"map","values":"int"},"Color"],"default":null},
	{"name":"who","type":["null",{"type":"record","name":"Person","fields":[{"name":"name","type":"string"}]},
		{"type":"record","name":"Firm","fields":[{"name":"firm","type":"string"},{"name":"vat","type":["null","int"]}]}],"default":null},
	{"name":"next","type":["null","All"],"default":null},
	{"name":"list","type":{"type":"array","items":["null","long"]},"default":[]},
	{"name":"map","type":{"type":"map","values":{"type":"array","items":"Color"}},"default":{}}
]}`

func TestAvroTakesJSONAsPeopleWriteIt(t *testing.T) {
	for _, c := range [][3]string{ // the input, and the JSON after conversion to Avro and back
		{`{"i":-5}`, `"i":-5`},
		{`{"i":-2147483648.0}`, `"i":-2147483648`},
		{`{"l":9007199254740993.0}`, `"l":9007199254740993`},
		{`{"s":"\ud83d\ude00\\ud83d"}`, `"s":"😀\\ud83d"`},
		{`{}`, `"i":4`},
		{`{"l":9007199254740993}`, `"l":9007199254740993`},
		{`{"l":"9007199254740993"}`, `"l":9007199254740993`},
		{`{"l":1e3}`, `"l":1000`},
		{`{"d":1.5}`, `"d":1.5`},
		{`{"d":"NaN"}`, `"d":"NaN"`},
		{`{"s":"<ü\"\n>"}`, `"s":"<ü\"\n>"`},
		{`{"raw":"\u00ff\u0000a"}`, `"raw":"ÿ\u0000a"`},
		{`{"price":12.3}`, `"price":12.30`},
		{`{"price":"-0.01"}`, `"price":-0.01`},
		{`{"price":"5.00-"}`, `"price":-5.00`},
		{`{"price":"+.5"}`, `"price":0.50`},
		{`{"l":"−5."}`, `"l":-5`},
		{`{"d":".5"}`, `"d":0.5`},
		{`{"price":-1.28e2}`, `"price":-128.00`},
		{`{"price":1.2300}`, `"price":1.23`},
		{`{"tax":-1}`, `"tax":-1.00`},
		{`{"at":"2026-01-02T03:04:05.6789+01:00"}`, `"at":"2026-01-02T02:04:05.678Z"`},
		{`{"at":"2026-01-02 03:04:05.5+01"}`, `"at":"2026-01-02T02:04:05.5Z"`},
		{`{"at":"2026-01-02T03:04:05+0130"}`, `"at":"2026-01-02T01:34:05Z"`},
		{`{"local":"2026-01-02 03:04:05"}`, `"local":"2026-01-02T03:04:05"`},
		{`{"local":"2026/1/2 3:04"}`, `"local":"2026-01-02T03:04:00"`},
		{`{"at":"2026-01-02 03:04 +0100"}`, `"at":"2026-01-02T02:04:00Z"`},
		{`{"exact":"2026-01-02 03:04:05.000001 UTC"}`, `"exact":"2026-01-02T03:04:05.000001Z"`},
		{`{"day":"2026/1/2"}`, `"day":"2026-01-02"`},
		{`{"day":"2026-01-02 00:00:00"}`, `"day":"2026-01-02"`},
		{`{"clock":"03:04"}`, `"clock":"03:04:00"`},
		{`{"at":"0001-01-01T00:00:00Z"}`, `"at":"0001-01-01T00:00:00Z"`},
		{`{"exact":"9999-12-31T23:59:59.999999Z"}`, `"exact":"9999-12-31T23:59:59.999999Z"`},
		{`{"day":"0001-01-01"}`, `"day":"0001-01-01"`},
		{`{"day":"9999-12-31"}`, `"day":"9999-12-31"`},
		{`{"at":5}`, `"at":"1970-01-01T00:00:00.005Z"`},
		{`{"at":999999999999999}`, `"at":999999999999999`},
		{`{"exact":"1969-12-31T23:59:59.999999Z"}`, `"exact":"1969-12-31T23:59:59.999999Z"`},
		{`{"local":"2026-01-02T03:04:05"}`, `"local":"2026-01-02T03:04:05"`},
		{`{"day":"1969-12-30"}`, `"day":"1969-12-30"`},
		{`{"clock":"03:04:05.5"}`, `"clock":"03:04:05.5"`},
		{`{"color":"GREEN"}`, `"color":"GREEN"`},
		{`{"note":"x"}`, `"note":"x"`},
		{`{"note":{"string":"x"}}`, `"note":"x"`},
		{`{"any":5}`, `"any":{"int":5}`},
		{`{"any":{"long":5}}`, `"any":{"long":5}`},
		{`{"any":5000000000}`, `"any":{"long":5000000000}`},
		{`{"any":0.5}`, `"any":{"double":0.5}`},
		{`{"any":"RED"}`, `"any":"RED"`},
		{`{"any":{"shop.Color":"RED"}}`, `"any":{"shop.Color":"RED"}`},
		{`{"any":{"Color":"RED"}}`, `"any":{"shop.Color":"RED"}`},
		{`{"any":[1,2]}`, `"any":[1,2]`},
		{`{"any":{"a":1}}`, `"any":{"a":1}`},
		{`{"any":{"map":{"int":1}}}`, `"any":{"map":{"int":1}}`},
		{`{"who":{"name":"Ada"}}`, `"who":{"shop.Person":{"name":"Ada"}}`},
		{`{"who":{"firm":"A"}}`, `"who":{"shop.Firm":{"firm":"A","vat":null}}`},
		{`{"next":{"next":{"i":1}}}`, `"next":null,"list":[],"map":{}},"list":[],"map":{}}`},
		{`{"list":[1,null]}`, `"list":[1,null]`},
		{`{"map":{"b":["RED"],"a":[]}}`, `"map":{"a":[],"b":["RED"]}`},
	} {
		given, want := c[0], c[1]
		codec, err := NewCodec(schema(TypeAvro, everything))
		if err != nil {
			t.Fatal(err)
		}
		framed, err := codec.Encode([]byte(given))
		if err != nil {
			t.Errorf("%s: %v", given, err)
			continue
		}
		back, err := schema(TypeAvro, everything).avroToJSON(framed[5:])
		if err != nil || !strings.Contains(string(back), want) {
			t.Errorf("%s came back as %s, %v", given, back, err)
			continue
		}
		again, err := codec.Encode(back)
		if err != nil || string(again) != string(framed) {
			t.Errorf("%s: its JSON %s makes % x, want % x (%v)", given, back, again, framed, err)
		}
	}
}

// Avro's own tools print unions in this form.
func TestBelowATagLettersAreBytes(t *testing.T) {
	money := `{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}`
	for _, c := range [][3]string{ // a branch, the input, and the JSON after conversion to Avro and back
		{money, `{"bytes":"12"}`, ``},
		{money, `{"bytes":"7"}`, ``},
		{money, `{"bytes":"\u0004\u00d2"}`, `12.34`},
		{money, `{"bytes":12}`, `12.00`},
		{money, `{"bytes.decimal":"12"}`, `12.00`},
		{money, `{"bytes":"12.34"}`, ``},
		{money, `{"bytes":"\u0100"}`, ``},
		{`{"type":"fixed","name":"Tax","size":2,"logicalType":"decimal","precision":4,"scale":2}`, `{"Tax":"\u0004\u00d2"}`, `12.34`},
		{`{"type":"fixed","name":"Tax","size":2,"logicalType":"decimal","precision":4,"scale":2}`, `{"Tax":"12"}`, ``}, // 5 digits
		{`{"type":"bytes","logicalType":"big-decimal"}`, `{"bytes":"\u00041\u0032\u0004"}`, `125.94`},
		{`{"type":"fixed","name":"Id","size":16,"logicalType":"uuid"}`, `{"Id":"0123456789abcdef"}`, `"30313233-3435-3637-3839-616263646566"`},
		{`{"type":"fixed","name":"Id","size":16,"logicalType":"uuid"}`, `{"Id":"30313233-3435-3637-3839-616263646566"}`, `"30313233-3435-3637-3839-616263646566"`},
	} {
		s := schema(TypeAvro, `["null",`+c[0]+`]`)
		codec, err := NewCodec(s)
		if err != nil {
			t.Fatal(err)
		}
		framed, err := codec.Encode([]byte(c[1]))
		if err != nil {
			if c[2] != "" || !errors.Is(err, ErrMismatch) {
				t.Errorf("%s: %v", c[1], err)
			}
			continue
		}
		if back, err := s.avroToJSON(framed[5:]); string(back) != c[2] || err != nil {
			t.Errorf("%s came back as %s, %v, want %s", c[1], back, err, c[2])
		}
	}
}

func TestAvroSaysWhereJSONDoesNotFit(t *testing.T) {
	for given, want := range map[string]string{
		`{"i":"x"}`:                       `at i: want int, got "x"`,
		`{"i":3000000000}`:                `at i: want int, got 3000000000`,
		`{"i":1.5}`:                       `at i: want int, got 1.5`,
		`{"i":3000000000.0}`:              `at i: want int`,
		`{"l":5.00000000000000000001}`:    `at l: want long`,
		`{"l":"0x1.8p1"}`:                 `at l: want long`,
		`{"l":9223372036854775808.0}`:     `at l: want long`,
		`{"d":"0x10p0"}`:                  `at d: want double`,
		`{"price":"--5"}`:                 `at price: want decimal(6,2)`,
		`{"price":"-5-"}`:                 `at price: want decimal(6,2)`,
		`{"price":"-"}`:                   `at price: want decimal(6,2)`,
		`{"i":"-e3"}`:                     `at i: want int`,
		`{"day":20260102}`:                `at day: want date such as "2024-10-04", got 20260102`,
		`{"day":"02.01.2026"}`:            `at day: want date`,
		`{"s":"cut \ud83d"}`:              `invalid JSON: \ud83d is half of a surrogate pair`,
		`{"s":"\ud83d\n"}`:                `invalid JSON: \ud83d is half of a surrogate pair`,
		`{"typo":1}`:                      `at typo: no such field, want i, l, f`,
		`{"s":5}`:                         `at s: want string, got 5`,
		`{"price":1.234}`:                 `at price: want decimal(6,2): 6 digits, 2 of them after the decimal point, got 1.234`,
		`{"price":12345.6}`:               `at price: want decimal(6,2)`,
		`{"price":1e999999999}`:           `at price: want decimal(6,2)`,
		`{"at":"2026-01-02 03:04:05"}`:    `at at: want timestamp-millis`, // the zone is missing
		`{"at":"yesterday"}`:              `at at: want timestamp-millis such as "1970-01-12T13:46:40Z", got "yesterday"`,
		`{"color":"BLUE"}`:                `at color: want one of RED, GREEN, got "BLUE"`,
		`{"next":{"list":[1,"x"]}}`:       `at next.list[1]: want long, got "x"`,
		`{"map":{"a.b":["x"]}}`:           `at map["a.b"][0]: want one of`,
		`{"who":{"nobody":1}}`:            `at who: want null, record shop.Person or record shop.Firm, got {"nobody":1}`,
		`{"who":{"firm":"A","vat":true}}`: `at who.vat: want int, got true`,
		`[]`:                              `want record shop.All, got []`,
		`{"i":1} {}`:                      `more than one JSON value`,
		`{"i":`:                           `invalid JSON`,
		``:                                `invalid JSON: it is empty`,
	} {
		codec, err := NewCodec(schema(TypeAvro, everything))
		if err != nil {
			t.Fatal(err)
		}
		_, err = codec.Encode([]byte(given))
		if !errors.Is(err, ErrMismatch) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", given, err, want)
		}
	}
}

func TestARecordWithoutFieldsSaysSo(t *testing.T) {
	codec, err := NewCodec(schema(TypeAvro, `{"type":"record","name":"Empty","fields":[]}`))
	if err != nil {
		t.Fatal(err)
	}
	if _, err = codec.Encode([]byte(`{"a":1}`)); err == nil || !strings.HasSuffix(err.Error(), "at a: no such field, want none") {
		t.Error(err)
	}
}

func TestAmbiguousUnionsAreNotGuessed(t *testing.T) {
	codec, err := NewCodec(schema(TypeAvro, `["null",{"type":"record","name":"A","fields":[{"name":"x","type":"int"}]},{"type":"record","name":"B","fields":[{"name":"x","type":"int"}]}]`))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := codec.Encode([]byte(`{"x":1}`)); err == nil || !strings.Contains(err.Error(), `it could be null, record A or record B: specify the type, as in {"A": {"x":1}}`) {
		t.Error(err)
	}
	if out, err := codec.Encode([]byte(`{"B":{"x":1}}`)); err != nil || out[5] != 4 {
		t.Errorf("% x, %v", out, err)
	}
}

func TestBrokenAvroIsAnError(t *testing.T) {
	s := schema(TypeAvro, `{"type":"record","name":"L","fields":[{"name":"n","type":{"type":"array","items":"null"}},{"name":"next","type":["null","L"]}]}`)
	for name, data := range map[string]string{
		"empty": "", "short": "\x00", "left over": "\x00\x00\x00", "branch": "\x00\x08",
		"endless nulls": "\xfe\xff\xff\xff\xff\xff\xff\xff\xff\x01\x00\x00", "endless depth": strings.Repeat("\x00\x02", 10000),
	} {
		if out, err := s.avroToJSON([]byte(data)); err == nil {
			t.Errorf("%s: %.100s", name, out)
		}
	}
}

// A few hundred bytes, or nested types, can stand for more values than fit into memory.
func TestValuesWithoutBytesAreBounded(t *testing.T) {
	nulls := ""
	for range 10_000 { // each block adds 10,000 values
		nulls += "\xa0\x9c\x01"
	}
	types := `{"type":"record","name":"T0","fields":[]}`
	for i := range 40 {
		types = fmt.Sprintf(`{"type":"record","name":"T%d","fields":[{"name":"a","type":%s},{"name":"b","type":"T%d"}]}`, i+1, types, i)
	}
	for _, test := range []struct{ schema, data string }{{`{"type":"array","items":"null"}`, nulls + "\x00"}, {types, ""}} {
		if out, err := schema(TypeAvro, test.schema).avroToJSON([]byte(test.data)); err == nil || !strings.Contains(err.Error(), "zero-length values") {
			t.Errorf("%.40s: %d bytes, %v", test.schema, len(out), err)
		}
	}
}

func TestWhatIsWrittenCanBeReadHoweverDeepItIs(t *testing.T) {
	s := schema(TypeAvro, `{"type":"record","name":"L","fields":[{"name":"next","type":["null","L"]}]}`)
	codec, err := NewCodec(s)
	if err != nil {
		t.Fatal(err)
	}
	for levels, fits := range map[int]bool{depthMax - 1: true, depthMax: false} {
		text := strings.Repeat(`{"next":`, levels) + "null" + strings.Repeat("}", levels)
		framed, err := codec.Encode([]byte(text))
		if (err == nil) != fits || err != nil && !errors.Is(err, ErrMismatch) {
			t.Errorf("%d levels: %v", levels, err)
		}
		if err != nil {
			continue
		}
		if back, err := s.avroToJSON(framed[5:]); err != nil || string(back) != text {
			t.Errorf("%d levels came back as %.50s, %v", levels, back, err)
		}
	}
}

func TestDefaultsWithinDefaultsAreBounded(t *testing.T) {
	nested := func(levels int) string {
		types := `{"type":"record","name":"T0","fields":[{"name":"v","type":"int","default":1}]}`
		for i := range levels {
			types = fmt.Sprintf(`{"type":"record","name":"T%d","fields":[{"name":"a","type":%s,"default":{}},{"name":"b","type":["T%d","null"],"default":{}}]}`, i+1, types, i)
		}
		return types
	}
	if _, err := NewCodec(schema(TypeAvro, nested(5))); err != nil {
		t.Error(err)
	}
	if _, err := NewCodec(schema(TypeAvro, nested(40))); !errors.Is(err, avroparse.ErrDefaultsTooLarge) {
		t.Errorf("%v, want %v", err, avroparse.ErrDefaultsTooLarge)
	}
}

func FuzzAvroToJSONAndBack(f *testing.F) {
	s := schema(TypeAvro, everything)
	codec, err := NewCodec(s)
	if err != nil {
		f.Fatal(err)
	}
	for _, seed := range []string{`{}`, `{"any":{"map":{"int":1}},"next":{"price":1,"who":{"name":"x"}}}`, `{"list":[1],"map":{"a":["RED"]},"note":"x"}`} {
		framed, err := codec.Encode([]byte(seed))
		if err != nil {
			f.Fatal(err)
		}
		f.Add(framed[5:])
	}
	tree, err := s.avroTypeTree()
	if err != nil {
		f.Fatal(err)
	}
	layout := tree.wireLayout(make(map[*avroType]*avroWireLayout))
	f.Fuzz(func(t *testing.T, data []byte) {
		text, err := s.avroToJSON(data)
		if err != nil {
			return
		}
		framed, err := codec.Encode(text)
		if err != nil && (strings.Contains(err.Error(), "want decimal(") || strings.Contains(err.Error(), "want uuid") ||
			strings.Contains(err.Error(), "want date") || strings.Contains(err.Error(), "duplicate key")) {
			return // a writer that follows the schema does not produce such bytes
		}
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if end, err := layout.checkValue(framed, 5, nil); err != nil || end != len(framed) {
			t.Fatalf("%s: its layout ends at %d of %d, %v", text, end, len(framed), err)
		}
		back, err := s.avroToJSON(framed[5:])
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		// Now the maps are in the order of their keys.
		if again, err := codec.Encode(back); err != nil || string(again) != string(framed) {
			t.Fatalf("%s\nthen %s, %v", text, back, err)
		}
	})
}

func TestNumbersThatAFloatCannotHoldAreRefused(t *testing.T) {
	type sample struct {
		V float64 `avro:"v"`
	}
	for _, kind := range []string{`"float"`, `["null","float"]`} {
		_, c := registryOf(t, schema(TypeAvro, `{"type":"record","name":"Sample","fields":[{"name":"v","type":`+kind+`}]}`))
		serialize := Avro[sample](c)
		if _, err := serialize(nil, on(t, "t"), sample{1e300}); !errors.Is(err, ErrMismatch) || !strings.Contains(err.Error(), "at v: want float, got 1e+300") {
			t.Errorf("%s: %v", kind, err)
		}
		for _, v := range []float64{0.1, -3e38, math.Inf(1), math.NaN()} {
			if _, err := serialize(nil, on(t, "t"), sample{v}); err != nil {
				t.Errorf("%s: %v: %v", kind, v, err)
			}
		}
	}
}
