package registry

import (
	"encoding/json"
	"net/netip"
	"reflect"
	"testing"
	"time"
)

type textByPointer struct{ N int }

func (*textByPointer) MarshalText() ([]byte, error) { return []byte("text"), nil }

type guaranteedBase struct {
	ID int64 `json:"id"`
}

type guaranteedOrder struct {
	guaranteedBase
	At      time.Time          `json:"at"`
	Note    *string            `json:"note"`
	Parts   []*guaranteedOrder `json:"parts,omitempty"`
	Prices  map[string]float64
	Address netip.Addr
	Raw     []byte
	Free    any
	Skipped chan int `json:"-"`
}

func guaranteeFor(t *testing.T, s *Schema, of reflect.Type) (*jsonValidator, typeGuarantee) {
	t.Helper()
	v, err := s.jsonValidator(new(options))
	if err != nil {
		t.Fatal(err)
	}
	return v, v.guaranteeOf(of)
}

func TestATypeGuaranteesItsOwnSchemaAndUsualOnes(t *testing.T) {
	own, err := jsonSchemaOf(reflect.TypeFor[guaranteedOrder](), "")
	if err != nil {
		t.Fatal(err)
	}
	if _, g := guaranteeFor(t, own, reflect.TypeFor[*guaranteedOrder]()); g != guaranteesAllButNull {
		t.Errorf("its own schema: %d", g)
	}
	written := schema(TypeJSONSchema, `{"type":"object","required":["id"],"properties":{"id":{"type":"number"},"note":{"type":"string"}}}`)
	if _, g := guaranteeFor(t, written, reflect.TypeFor[guaranteedOrder]()); g != guaranteesWithoutNull {
		t.Errorf("a schema without null: %d", g)
	}
}

func TestWhatATypeGuaranteesIsValid(t *testing.T) {
	type (
		omitted struct {
			A int `json:"a,omitempty"`
		}
		quoted struct {
			A int `json:"a,string"`
		}
		plain struct {
			A int `json:"a"`
		}
		viaPointer struct{ *plain }
		named      struct {
			guaranteedBase `json:"a"`
		}
		list struct {
			A []*int `json:"a"`
		}
	)
	misnamed := reflect.StructOf([]reflect.StructField{{Name: "A", Type: reflect.TypeFor[int](), Tag: `json:"a'"`}}) // linters reject the tag
	values := []any{
		true, 0, -5, 11, 1.5, 2.0, "", "abc", json.Number("1"), json.RawMessage(`{"a":[]}`), time.Unix(5, 0), netip.IPv6Loopback(),
		[]byte(nil), []byte("a"), [1]byte{}, []int(nil), []int{}, []int{1, 1, 1}, []any{"x", nil}, []textByPointer{{}}, [1]textByPointer{},
		map[string]int(nil), map[string]int{}, map[string]string{"a": "x"}, (*int)(nil), new(3), new((*int)(nil)), (*plain)(nil),
		omitted{}, quoted{}, reflect.Zero(misnamed).Interface(), plain{}, viaPointer{}, named{}, list{}, list{[]*int{nil}}, list{[]*int{}}, guaranteedOrder{},
	}
	schemas := append(quickSchemas(), `{"$ref":"#"}`, `{"type":"null"}`, `{"type":"integer"}`, `{"type":"number"}`, `{"type":"string"}`,
		`{"type":"array"}`, `{"type":"object"}`, `{"minimum":0}`, `{"maximum":10}`, `{"minLength":1}`, `{"maxLength":1}`, `{"pattern":"b"}`,
		`{"format":"email"}`, `{"const":"x"}`, `{"minItems":1}`, `{"maxItems":1}`, `{"items":{"type":"string"}}`, `{"items":{"type":"object"}}`,
		`{"required":["a"]}`, `{"required":["a'"]}`, `{"additionalProperties":false}`, `{"properties":{"a":{"type":"integer"}}}`,
		`{"properties":{"a":{"type":["array","null"],"items":{"type":"integer"}}}}`, `{"oneOf":[{"type":"integer"},{"type":"number"}]}`,
		`{"oneOf":[{"type":"null"},{"type":"integer"}]}`, `{"not":{"type":"integer"}}`)
	covered := 0
	for _, text := range schemas {
		s := schema(TypeJSONSchema, text)
		for _, value := range values {
			written := appendJSON(nil, value)
			if v, g := guaranteeFor(t, s, reflect.TypeOf(value)); g.covers(written) {
				covered++
				if err := v.checkWithLibrary(written); err != nil {
					t.Errorf("%s: %T %s: %v", text, value, written, err)
				}
			}
		}
	}
	if covered < 300 {
		t.Errorf("only %d values were covered", covered)
	}
}
