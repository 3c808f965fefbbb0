package registry

import (
	"encoding/json"
	"net/http"
	"testing"

	"github.com/omnibus-kafka/omnibus/serde"
)

func TestMessageIndexesCountTheMessagesOfTheText(t *testing.T) {
	const nested = `message Paid { map<string, int32> fees = 1; } message Refunded { string reason = 1; }`
	const spelled = `message Paid {
		repeated .shop.Order.Paid.FeesEntry fees = 1;
		message FeesEntry { option map_entry = true; string key = 1; int32 value = 2; }
	} message Refunded { string reason = 1; }`

	for name, test := range map[string]struct {
		order   string
		indexes string // of Paid: their number, and each, in zigzag
	}{
		"a map": {`map<string, string> labels = 1;` + nested, "\x04\x00\x00"},
		"a map as Java spells it": {`repeated LabelsEntry labels = 1;
			message LabelsEntry { option map_entry = true; string key = 1; string value = 2; }` + spelled, "\x04\x00\x02"},
	} {
		t.Run(name, func(t *testing.T) {
			text := `syntax = "proto3"; package shop; message Order {` + test.order + `}`
			const paid = `{"fees":{"card":3}}`

			codec, err := NewCodec(schema(TypeProtobuf, text), Message("shop.Order.Paid"))
			if err != nil {
				t.Fatal(err)
			}
			encoded, err := codec.Encode([]byte(paid))
			if err != nil || string(encoded[5:8]) != test.indexes {
				t.Fatalf("% x, %v; want the indexes % x", encoded, err, test.indexes)
			}

			response, _ := json.Marshal(apiSchema{SchemaType: TypeProtobuf, Schema: text})
			c := scripted(t, Config{}, func(*http.Request) (int, string) { return 200, string(response) })
			encoded[4] = 1 // the id
			decoded, err := c.Decode(serde.Meta{}, encoded)

			var got struct{ Fees map[string]int }
			if err != nil || json.Unmarshal(decoded, &got) != nil || got.Fees["card"] != 3 {
				t.Errorf("read %s, %v; want %s", decoded, err, paid)
			}
		})
	}
}
