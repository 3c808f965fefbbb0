package table

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

func TestASimpleRowIsSplitAsAnyOther(t *testing.T) {
	pieces := []string{",", ",", ",", "\t", ";", `"`, `"`, `"a,b"`, "a", "some words", " ", "ü", "東京", `\`, "\x1f", "\x7f", "\xac", "\xa2", "\xdc"}
	pieces = append(pieces, strings.Repeat("a,", 31), strings.Repeat("é", 29), strings.Repeat(",", blockBytes)) // for borders of blocks
	random, simple := rand.New(rand.NewPCG(1, 2)), 0
	for range 100_000 {
		var line []byte
		for range random.IntN(10) {
			line = append(line, pieces[random.IntN(len(pieces))]...)
		}
		config, row := ReaderConfig{Tabs: random.IntN(4) == 0}, Row{Line: text.Line{Bytes: line}}
		p := splitter{Dialect: config.dialect(string(",,;\t"[random.IntN(4)]))}
		if !p.splitFast(&row) {
			continue
		}
		simple++
		want, err := p.split(nil, line)
		same := func(a, b Field) bool {
			quoted, err := jsontext.AppendQuote(nil, b.Text)
			return err == nil && string(quoted) == `"`+string(a.Text)+`"` && a.Quoted == b.Quoted
		}
		if err != nil || !slices.EqualFunc(row.Fields, want, same) {
			t.Fatalf("%q with %q: %+v, want %+v, %v", line, p.Separator, row.Fields, want, err)
		}
	}
	if simple < 15_000 {
		t.Errorf("only %d rows were simple", simple)
	}
}

func TestTheObjectOfASimpleRowHasNamesAndCellsOfAnyLength(t *testing.T) {
	const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	for nameBytes := 1; nameBytes < 2*shortBytes; nameBytes++ {
		names := ColumnNames{"0" + letters[:nameBytes], "1"}
		bound, err := (&Columns{JSON: true, Key: -1}).NewRowMapper(names, len(names), ",")
		if err != nil {
			t.Fatal(err)
		}
		d, row := new(ReaderConfig).dialect(","), Row{}
		for cellBytes := range 2 * shortBytes {
			first, second := letters[:cellBytes], letters[2*cellBytes%20:20]
			line := first + `,"` + second + `"`
			if row.Bytes = slices.Clip([]byte(line)); !d.splitFast(&row) || !bound.buildJSONObjectFast(row.Fields) {
				t.Fatalf("%q is not simple", line)
			}
			if want := fmt.Sprintf(`{%q:%q,"1":%q}`, names[0], first, second); string(bound.object) != want {
				t.Fatalf("got %s, want %s", bound.object, want)
			}
		}
	}
}
