package envelope

import (
	"reflect"
	"testing"

	"github.com/omnibus-kafka/omnibus"
)

func TestHeadersAloneAreReadAsTheyWereWritten(t *testing.T) {
	var d Decoder
	for _, headers := range [][]omnibus.Header{
		{{Key: "a", Value: []byte("1")}},
		{{Key: "a", Value: nil}, {Key: "a", Value: []byte{}}, {Key: "\xff", Value: []byte{0xfe}}, {Key: "", Value: []byte("\n")}},
	} {
		text := AppendHeaders(nil, headers)
		if got, err := d.DecodeHeaders(text); err != nil || !reflect.DeepEqual(got, headers) {
			t.Errorf("%s became %q, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "true", `[{"key":"a","value":"1"}] more`, `[{"key":"a"}]`, `[{"key":"a","value":"1"}`} {
		if got, err := d.DecodeHeaders([]byte(text)); err == nil {
			t.Errorf("%q became %q, want an error", text, got)
		}
	}
}
