package input

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/go-json-experiment/json/jsontext"
)

func TestPathsAreFound(t *testing.T) {
	var p pathSet
	a, ab, c := p.Add("a"), p.Add("a", "b"), p.Add("c")
	for text, want := range map[string][3]string{
		`{"a":{"b":1,"x":[{"b":2}]},"c":"d"}`:      {`{"b":1,"x":[{"b":2}]}`, `1`, `"d"`},
		` { "c" : null , "a" : { } } `:             {`{ }`, ``, `null`},
		`{"a":{"b":1},"a":{"x":2},"c":1,"c":-2e5}`: {`{"x":2}`, ``, `-2e5`},
		`{"a":null}`:                 {`null`, ``, ``},
		`null`:                       {``, ``, ``},
		`{"x":{"a":1,"c":2}}`:        {``, ``, ``},
		`{"c":"\"}\\\u00e9","x":""}`: {``, ``, `"\"}\\\u00e9"`},
	} {
		found, ok := p.Find([]byte(text), nil)
		if got := [3]string{string(found[a]), string(found[ab]), string(found[c])}; !ok || got != want {
			t.Errorf("%s: %q, %v, want %q", text, got, ok, want)
		}
	}
	for _, text := range []string{`{"a":1}`, `{"a":{"b":1}`, `1`, `{"\u0061":{}}`, `{"a":{}} x`, ``, `{"c":"` + "\n" + `"}`, `{"c":"\ud800"}`, "{\"c\":\"\xff\"}"} {
		if found, ok := p.Find([]byte(text), nil); ok {
			t.Errorf("%s: %q", text, found)
		}
	}
}

// FuzzFind compares the validation with that of another JSON parser.
func FuzzFind(f *testing.F) {
	for _, text := range []string{
		`{"a":{"b":1,"x":[{"b":2}, true,false,null]},"c":"d"}`, `[0,-0.1e+5,10E2,"\ud83d\ude00 \n",{}]`, `{"a":"` + strings.Repeat("long ", 10) + `"}`,
		`01`, `-`, `1.`, `"\x"`, `"\ud83d"`, `{"a"}`, `[1,]`, `{,}`, `tru`, "\"\x01\"", "\"12345678\x1f\"", `"é\/"`,
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if bytes.Count(text, []byte("["))+bytes.Count(text, []byte("{")) > depthMax {
			return
		}
		decoder := jsontext.NewDecoder(bytes.NewBuffer(bytes.Clone(text)), jsontext.AllowDuplicateNames(true))
		err := decoder.SkipValue()
		if err == nil {
			if _, err = decoder.ReadToken(); errors.Is(err, io.EOF) {
				err = nil
			} else {
				err = errors.New("more follows")
			}
		}
		var p pathSet
		if _, ok := p.Find(text, nil); ok != (err == nil) {
			t.Errorf("%q: taken %v, %v", text, ok, err)
		}
	})
}

func BenchmarkFind(b *testing.B) {
	line := []byte(`{"id":714400,"customer":"c81234","items":[{"sku":"S1234","qty":3,"price":17.25},{"sku":"S99","qty":1,"price":1.5}],` +
		`"address":{"city":"Paris","zip":"75001","street":"rue de la Paix 12"},"note":"deliver before noon, ring twice","paid":true,"ts":1790000714400}`)
	var p pathSet
	p.Add("customer")
	var found [][]byte
	b.SetBytes(int64(len(line)))
	for b.Loop() {
		found, _ = p.Find(line, found)
	}
}
