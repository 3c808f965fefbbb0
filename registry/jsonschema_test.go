package registry

import "testing"

func TestJSONSchemaFindsTheReferenceWithTheWholeName(t *testing.T) {
	whole := Reference{Name: "parts/id.json", Schema: schema(TypeJSONSchema, `{"type":"integer"}`)}
	end := Reference{Name: "id.json", Schema: schema(TypeJSONSchema, `{"type":"string"}`)}
	for range 20 { // the random order of maps may hide the mistake
		s := schema(TypeJSONSchema, `{"properties":{"whole":{"$ref":"parts/id.json"},"end":{"$ref":"./id.json"}}}`)
		s.References = []Reference{whole, end}
		codec, err := NewCodec(s)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := codec.Encode([]byte(`{"whole":1,"end":"x"}`)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestJSONSchema_AppliesPatternsThatGoLacks(t *testing.T) {
	for _, test := range []struct{ pattern, valid, invalid string }{
		{`^(?!^[-+.]*$)[+-]?0*\\d*\\.?\\d*$`, "12.50", "."}, // Pydantic's Decimal
		{`^(.)\\1$`, "aa", "ab"},
		{`^\\u00e9$`, "é", "e"},
	} {
		codec, err := NewCodec(schema(TypeJSONSchema, `{"properties":{"a":{"pattern":"`+test.pattern+`"}}}`))
		if err != nil {
			t.Fatal(err)
		}
		for text, valid := range map[string]bool{test.valid: true, test.invalid: false} {
			if _, err := codec.Encode([]byte(`{"a":"` + text + `"}`)); (err == nil) != valid {
				t.Errorf("%s with %q: %v", test.pattern, text, err)
			}
		}
	}
}
