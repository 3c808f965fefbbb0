package table

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

func TestDecideDialect(t *testing.T) {
	csv, tsv := ReaderConfig{}, ReaderConfig{Tabs: true}
	named, tabbed := ReaderConfig{Header: true}, ReaderConfig{Tabs: true, Header: true}
	nullable := ReaderConfig{IsNull: func(text []byte) bool { return len(text) == 0 }}
	for _, test := range []struct {
		name   string
		config ReaderConfig
		text   string
		waits  bool   // a short sample is not enough
		want   string // the dialect, or a part of the error
	}{
		{"commas", named, "a,b\n1,2", false, `"," double`},
		{"semicolons", named, "a;b\n1,5;2", false, `";" double`},
		{"decimal commas without names", csv, "A-1;15,40\nA-2;21,00", false, `";" double contested`},
		{"the flag holds", ReaderConfig{Separator: "|"}, "a,b\nc,d", false, `"|" double`},
		{"Excel's line holds", ReaderConfig{declared: "^"}, "a,b^c", false, `"^" double`},
		{"Hive's separator", named, "a\x01b\n1\x012", false, `"\x01" double`},
		{"blanks", named, "a, b\n1, 2", false, `"," double spaced`},
		{"later rows settle a doubt", csv, "id,a;b\nx,c\ny,d;e;f", true, `"," double`},
		{"a doubt that stays", csv, "a,b;c\nd,e;f", true, "--field-separator"},
		{"a longer separator", named, "a|@|b\n1|@|2", true, "--field-separator '|@|'"},

		{"one column", named, "city\nRome\nBonn", true, `"," double`},
		{"years as names", named, "region,2025,2026\nnorth,1,2", false, `"," double`},
		{"a title", named, "Sales\n\na;b\n1;2\n3;4", true, "--skip-lines 2"},
		{"a title above Hive's separator", named, "Sales\na\x01b\n1\x012", true, "--skip-lines 1"},
		{"a title with a date", named, "Date,2026-03-02\nsku,price\ntea,3", true, "--skip-lines 1"},
		{"no names", named, "1,tea\n2,gin", true, "--csv-header"},
		{"borders", named, "a | b\n--+--\n1 | 2", false, "formatted for display"},
		{"JSON", named, `{"a":1,"b":2}`, true, "--format json"},

		{"tsv without quotes", tsv, "k\tv\nk\t\"x\"", false, `"\t" as needed`},
		{"names in quotes", tabbed, "\"a\"\t\"b\"\n1\t\"x\"", false, `"\t" double`},
		{"a Writer's table", tsv, strings.Join(exportColumns[:], "\t"), false, `"\t" double`},
		{"all cells in quotes", tsv, "\"k\"\t\"v\"\n\"l\"\t\"w\"", true, `"\t" double`},
		{"quotes that a cell needs", tabbed, "a\tb\n1\t\"x\"\n2\t\"19\"\" tall\"", true, `"\t" double`},
		{"quotes that no cell needs", tsv, "1\t\"x\"\n2\t\"a, b\"", true, `"\t" none`},
		{"quotes around commas", tsv, "1\t\"a, b\"\n2\tx", true, `"\t" as needed`},
		{"quotes that do not enclose", tsv, "1\t\"Weird Al\" Y\n2\t\"a \"\"b\"\"\"", true, `"\t" none`},
		{"quotes that would join rows", tsv, "1\t\"a\n2\t12\"", true, `"\t" none`},
		{"quotes that would join a list", tsv, "\"Weird\n12\"", true, `"\t" none`},
		{"the flag for quotes", ReaderConfig{Tabs: true, Quotes: QuotesDouble}, "1\t\"x\"", false, `"\t" double bare`},

		{"null without quotes", nullable, "a,\"\"", false, `"," double bare`},
		{"null in a later row", nullable, "\"a\",\"\"\n\"b\",", true, `"," double bare`},
		{"null after a first row of several lines", nullable, "\"a\nb\",\"c\"\n\"d\",\"\"", true, `"," double`},
		{"null in quotes", nullable, "\"a\",\"\"\n\"b\",\"c\"", true, `"," double`},
	} {
		describe := func(d Dialect, err error) string {
			if err != nil {
				return err.Error()
			}
			text := fmt.Sprintf("%q %s", d.Separator, d.Quotes)
			for word, is := range map[string]bool{" contested": d.Contested, " spaced": d.spaced, " bare": d.bare} {
				if is {
					text += word
				}
			}
			return text
		}
		whole := sample{lines: bytes.Split([]byte(test.text), []byte("\n")), number: 1}
		got := describe(decideDialect(&test.config, whole))
		if got != test.want && (test.want[0] == '"' || !strings.Contains(got, test.want)) {
			t.Errorf("%s: %s, want %s", test.name, got, test.want)
		}
		short := whole.first(test.config.headLines())
		if short.short = true; test.waits {
			got = errShortSample.Error()
		}
		if early := describe(decideDialect(&test.config, short)); early != got {
			t.Errorf("%s, with a short sample: %s, want %s", test.name, early, got)
		}
	}
}
