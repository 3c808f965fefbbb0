package input

import (
	"fmt"
	"testing"

	"github.com/omnibus-kafka/omnibus"
)

func TestParsingOnlySomeFieldsChangesNoKey(t *testing.T) {
	lines := []string{
		`{"a":"x","b":"y","c":{"d":"z"}}`, `{"a":1,"b":2.50,"c":null}`, `{"a":"\u00e9","b":"1","b":"2"}`, `{"\u0061":"x","b":"y"}`,
		`{"a":12345678901234567890,"b":1}`, `{"a":"x","b":1}`, `{}`, `null`, `[1]`, `"a"`, `{"a":"x","b":"y","c":}`,
	}
	for expression, someFields := range map[string]bool{
		`.a+.b`: true, `.a+"-"+.c.d`: true, `"\(.a)/\(.b)"`: true, `[.a,.b]|join(":")`: true, `(.a|tostring)+(.b//"none")`: true, `.a*2`: true,
		`tojson`: false, `.a+(keys|first)`: false, `"\(length)"`: false, `.a as $a|.b+$a`: false, `.[.a]`: false, `.a|=1`: false,
	} {
		some, err := newJQMapping(&Options{KeyPath: expression}, false)
		if err != nil {
			t.Fatal(err)
		}
		if got := some.fields != nil; got != someFields {
			t.Errorf("%s: only some fields are parsed: %v", expression, got)
		}
		whole := *some
		whole.fields = nil

		for _, line := range lines {
			key := func(m *jqMapping) string {
				var record omnibus.Record
				err := m.apply(t.Context(), &record, []byte(line))
				return fmt.Sprintf("%q, %v", record.Key, err)
			}
			if got, want := key(some), key(&whole); got != want {
				t.Errorf("%s of %s: got %s, want %s", expression, line, got, want)
			}
		}
	}
}
