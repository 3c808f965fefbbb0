package sqloutbox

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus"
)

func TestNamesThatPostgresWouldCutAreRefused(t *testing.T) {
	for _, name := range []string{"", "shop.", strings.Repeat("a", 56), "shop." + strings.Repeat("a", 56)} {
		if Table(name).Validate() == nil {
			t.Errorf("%q was taken", name)
		}
	}
	for _, name := range []string{"outbox", "a_schema_with_a_long_name." + strings.Repeat("a", 55)} {
		if err := Table(name).Validate(); err != nil {
			t.Error(err)
		}
	}
}

func TestStatementHasTheRecordsInTheirOrder(t *testing.T) {
	query, args, err := Table(`shop.Out"box`).Statement(omnibus.Record{Topic: "a", Partition: omnibus.At(3)}, omnibus.Record{Topic: "b", Value: []byte{}})
	want := `insert into "shop"."Out""box" (topic, key, value, headers, partition) values ($1,$2,$3,$4,$5),($6,$7,$8,$9,$10)`
	if err != nil || query != want || len(args) != 10 || args[0] != "a" || args[4] != int32(3) || args[5] != "b" || args[7] == nil {
		t.Errorf("%s %v %v", query, args, err)
	}
	for _, r := range []omnibus.Record{{}, {Topic: "a", Partition: omnibus.At(-1)}, {Topic: "a", Headers: []omnibus.Header{{Key: "\xff"}}}} {
		if _, _, err := DefaultTable.Statement(r); err == nil {
			t.Errorf("%v was taken", r)
		}
	}
}

func TestHeadersComeBackAsTheyWere(t *testing.T) {
	headers := []omnibus.Header{{Key: "b", Value: []byte("text")}, {Key: "a", Value: []byte{0, 255}}, {Key: "b"}, {Key: "", Value: []byte{}}}
	text, err := encodeHeaders(headers)
	if err != nil {
		t.Fatal(err)
	}
	got, err := decodeHeaders([]byte(text.(string)))
	if err != nil || len(got) != len(headers) {
		t.Fatalf("%s: %v, %v", text, got, err)
	}
	for i, h := range got {
		if h.Key != headers[i].Key || !slices.Equal(h.Value, headers[i].Value) || (h.Value == nil) != (headers[i].Value == nil) {
			t.Errorf("header %d is %q: %v", i, h.Key, h.Value)
		}
	}
}

func TestDecodeHeaders_RejectsAnythingButOneObject(t *testing.T) {
	for _, text := range []string{`{"a":"1"},{"b":"2"}`, `{"a":"1"}, "b":"2"}`, `{"a":"1"`, `["a"]`} {
		if headers, err := decodeHeaders([]byte(text)); err == nil {
			t.Errorf("%s: got %q", text, headers)
		}
	}
}

func TestPlainHeadersAreReadAsAllAre(t *testing.T) {
	for _, text := range []string{
		`{"id" : "17"}`, `{"a":"b","c" : "d" }`, ` { "a" : "" }`, `{"a":"b"`, `{"a":"b"}}`, `{"a":"b",}`, `{"a":"\\n"}`, `{"a":1}`, `{}`, `{"a" "b"}`, `{"a":"b","a":"c"}`,
		"{\"a\":\"b\nc\"}", `{"a":"b"} x`,
	} {
		plain, ok := decodePlainHeaders(text)
		if !ok {
			continue
		}
		var want map[string]string
		if err := json.Unmarshal([]byte(text), &want); err != nil {
			t.Errorf("%s was read, and is no JSON: %v", text, err)
		}
		for _, h := range plain[max(0, len(plain)-len(want)):] {
			if want[h.Key] != string(h.Value) {
				t.Errorf("%s: header %s is %q", text, h.Key, h.Value)
			}
		}
	}
	if headers, ok := decodePlainHeaders(`{"id" : "17", "type":"Paid"}`); !ok || len(headers) != 2 || string(headers[1].Value) != "Paid" {
		t.Errorf("got %v, %v", headers, ok)
	}
}

func TestDecodeHeaders_KeepsAnObjectThatIsNotOnlyBase64(t *testing.T) {
	for _, value := range []string{`{"name":"QUJD","base64":"QUJD"}`, `{"name":"a.pdf","base64":"QUJD"}`, `{"Base64":"QUJD"}`, `{"base64":null}`} {
		if headers, err := decodeHeaders([]byte(`{"file":` + value + `}`)); err != nil || string(headers[0].Value) != value {
			t.Errorf("%s: got %q, %v", value, headers, err)
		}
	}
}

func TestDecodeHeaders_RejectsWhatItWouldChange(t *testing.T) {
	for text, valid := range map[string]bool{
		`{"a":{"base64":"QQ"}}`: false, `{"a":{"base64":"-_-_"}}`: false, `{"a":"\ud800"}`: false, `{"\uDC00x":"b"}`: false,
		`{"a":{"base64":"QQ\n=="}}`: true, `{"a":"\ufffd\ud83d\ude00"}`: true, `{"a":"\ufffd\\ud800"}`: true,
	} {
		if headers, err := decodeHeaders([]byte(text)); valid != (err == nil) {
			t.Errorf("%s: got %q, %v", text, headers, err)
		}
	}
}
