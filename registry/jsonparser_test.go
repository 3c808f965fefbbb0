package registry

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// checkParser compares the parser with two libraries, and reports whether the text is valid.
func checkParser(t *testing.T, text []byte) bool {
	t.Helper()
	p := newJSONParser()
	defer p.release()
	v, valid := p.parse(text), jsontext.Value(text).IsValid()
	if (v != nil) != valid {
		t.Fatalf("%.200q: parsed: %v, valid: %v", text, v != nil, valid)
	}
	if !valid {
		return false
	}
	var want any
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&want); err != nil {
		t.Fatal(err)
	}
	if got := appendJSON(nil, v.toAny()); !bytes.Equal(got, appendJSON(nil, want)) {
		t.Fatalf("%.200q: parsed as %.200s", text, got)
	}
	return true
}

func parserSamples() []string {
	var many strings.Builder
	for i := range 40 {
		fmt.Fprintf(&many, `"k%d":%d,`, i, i)
	}
	return []string{
		` {"a":[1,-0.5e+3,true,false,null,{},[]], "b" : {"a":"x\n\u00e9\ud83d\ude00é","c":"\\"},"":0}`, `{"a":1,"\u0061b":{"a":2},"aa":10}`,
		`[0,1E5,"",[[]]]`, `["a text of several words, \"é\" and ~\u007f!#[]\\ among them","12345678"]`,
		`{"a1b":1,"a2b":2,"a12b":3,"ab":4}`, `-12.5`, `"\""`, `{` + many.String() + `"k":1}`,
	}
}

func TestParserAgreesWithLibraries(t *testing.T) {
	random, samples, valid := rand.New(rand.NewPCG(testutil.Seed(t), 0)), parserSamples(), 0
	const edits = "{}[]\",:\\ \t\n\r\x00\x1f-+.eE019abu"
	for range 30_000 {
		text := samples[random.IntN(len(samples))]
		for range 1 + random.IntN(2) {
			at, edit := random.IntN(len(text)+1), random.IntN(len(edits))
			text = text[:at] + edits[edit:edit+random.IntN(2)] + text[min(at+random.IntN(2), len(text)):]
		}
		if utf8.ValidString(text) && checkParser(t, []byte(text)) {
			valid++
		}
	}
	if valid < 3000 || valid > 27_000 {
		t.Errorf("%d texts were valid", valid)
	}
	for _, levels := range []int{jsonDepthMax, jsonDepthMax + 1} {
		checkParser(t, []byte(strings.Repeat("[", levels)+strings.Repeat("]", levels)))
	}
}

func FuzzParser(f *testing.F) {
	for _, text := range append(parserSamples(), "", " ", "1\x00", "nul", `"\ud83d"`) {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if utf8.Valid(text) {
			checkParser(t, text)
		}
	})
}
