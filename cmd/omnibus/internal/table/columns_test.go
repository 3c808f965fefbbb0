package table

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
)

// fields splits text into the fields of a row.
func fields(text, separator string) []Field {
	var row []Field
	for cell := range strings.SplitSeq(text, separator) {
		row = append(row, Field{Text: []byte(cell)})
	}
	return row
}

// filled returns the record for a row. Its cells are separated by bars.
func filled(t *testing.T, c *Columns, names, cells string) (string, error) {
	t.Helper()
	return filledFrom(t, c, names, cells, ',')
}

func filledFrom(t *testing.T, c *Columns, names, cells string, separator byte) (string, error) {
	t.Helper()
	first := fields(names, "|")
	bound, err := c.NewRowMapper(ColumnNamesOf(first), len(first), string(separator))
	if err != nil {
		return "", err
	}
	record := &omnibus.Record{Headers: []omnibus.Header{{Key: "first"}}}
	if err := bound.FillRecord(record, fields(cells, "|")); err != nil {
		return "", err
	}
	shown := string(record.Value)
	for _, header := range record.Headers[1:] {
		shown += fmt.Sprintf(" %s=%q", header.Key, header.Value)
	}
	if !record.Timestamp.IsZero() {
		shown += " @" + record.Timestamp.UTC().Format(time.RFC3339Nano)
	}
	return shown, nil
}

func TestWhatARowBecomes(t *testing.T) {
	isNull := func(cell Field) bool { return string(cell.Text) == "NULL" }
	emptyIsNull := func(cell Field) bool { return len(cell.Text) == 0 }
	for _, test := range []struct {
		columns     Columns
		names, row  string
		want, wrong string // the record, or a part of the error
	}{
		{Columns{JSON: true}, "Order No|Item|qty", `007|kettle, 19" tall|2`, `{"Order No":"007","Item":"kettle, 19\" tall","qty":"2"}`, ""},
		{Columns{JSON: true, JSONColumns: []string{"qty", "1"}}, "Order No|Item|qty", "7|tea|2", `{"Order No":"7","qty":"2"}`, ""},
		{Columns{JSON: true, NumberColumns: []string{"id", "price", "off"}}, "id|price|off", "12345678901234567890|15.40|", `{"id":12345678901234567890,"price":15.40,"off":null}`, ""},
		{Columns{JSON: true}, "a|b", "1|", `{"a":"1","b":""}`, ""},
		{Columns{JSON: true, IsNull: emptyIsNull}, "a|b", "1|", `{"a":"1","b":null}`, ""},
		{Columns{JSON: true, OmitEmpty: true}, "a|b|c", "|1|", `{"b":"1"}`, ""},
		{Columns{JSON: true, IsNull: isNull}, "a|b", "NULL|null", `{"a":null,"b":"null"}`, ""},
		{Columns{JSON: true}, "a||", "1||", `{"a":"1"}`, ""},
		{Columns{JSON: true}, "a||", "1||x", "", `column 3 has "x" here, but has no name`},
		{Columns{JSON: true, Key: -1}, "|a", "0|x", `{"a":"x"}`, ""}, // the first column has the row number
		{Columns{JSON: true, Key: -1, HasIndex: true}, "|a", "Mazda|x", `{"index":"Mazda","a":"x"}`, ""},
		{Columns{JSON: true, JSONColumns: []string{"1", "2"}, Key: -1}, "|a", "0|x", `{"index":"0","a":"x"}`, ""},
		{Columns{JSON: true, Timestamp: "1", Key: -1}, "|a", "2026-11-22T19:00:00Z|x", `{"a":"x"} @2026-11-22T19:00:00Z`, ""},
		{Columns{JSON: true}, "|a", "Mazda|x", `{"a":"x"}`, ""}, // the first column is the key
		{Columns{JSON: true}, "price|a|price", "1|2|3", "", `columns 1 and 3 are both named "price"`},
		{Columns{JSON: true, JSONColumns: []string{"3", "a"}}, "price|a|price", "1|2|3", `{"a":"2","price":"3"}`, ""},
		{Columns{JSON: true, JSONColumns: []string{"price"}}, "price|a|price", "1|2|3", "", "two columns are named \"price\": choose one by its number"},
		{Columns{JSON: true, JSONColumns: []string{"2"}}, "2|3|2024", "1|2|3", "", "the number of column \"3\" and the name of column 1"},
		{Columns{JSON: true, JSONColumns: []string{"2024"}}, "2|3|2024", "1|2|3", `{"2024":"3"}`, ""},
		{Columns{JSON: true, JSONColumns: []string{"item"}}, "Order No| Item", "7|tea", `{"Item":"tea"}`, ""},
		{Columns{JSON: true, JSONColumns: []string{"Oder  no"}}, "Order No|Item", "7|tea", "", `did you mean "Order No"`},
		{Columns{JSON: true, JSONColumns: []string{"customer"}}, "Order No|Item", "7|tea", "", `--json-columns: no column is named "customer"; the columns are "Order No", "Item"`},
		{Columns{JSON: true, JSONColumns: []string{"a"}, NumberColumns: []string{"b"}}, "a|b", "1|2", "", "but --json-columns does not"},
		{Columns{JSON: true}, "city", "K\xf6ln", "", `the cell under "city" is not valid UTF-8`},
		{Columns{Headers: []string{"Item", "source=Order No", "a=b"}}, "Order No|Item|a=b", "7||x", ` Item="" source="7" a=b="x"`, ""},
		{Columns{Headers: []string{"Item", "Order No"}, OmitEmpty: true}, "Order No|Item", "7|", ` Order No="7"`, ""},
		{Columns{Headers: []string{"src=Itme"}}, "Order No|Item", "7|", "", `did you mean "Item"?`},
		{Columns{Timestamp: "at"}, "at", "2026-11-22T20:00:00.1239+01:00", " @2026-11-22T19:00:00.123Z", ""},
		{Columns{Timestamp: "at"}, "at", "2026-11-22 19:00:00Z", " @2026-11-22T19:00:00Z", ""},
		{Columns{Timestamp: "at"}, "at", "2026-11-22T19:00:00+0000", " @2026-11-22T19:00:00Z", ""},
		{Columns{Timestamp: "at"}, "at", "2026-11-22 19:00:00 UTC", " @2026-11-22T19:00:00Z", ""},
		{Columns{Timestamp: "at"}, "at", "2026-11-22 19:00:00.25+00", " @2026-11-22T19:00:00.25Z", ""},
		{Columns{Timestamp: "at"}, "at", "1763838000000", " @2025-11-22T19:00:00Z", ""},
		{Columns{Timestamp: "at"}, "at", "", "", ""},
		{Columns{Timestamp: "at"}, "at", "2026-11-22 19:00", "", `under "at", "2026-11-22 19:00" has no time zone: specify --time-zone`},
		{Columns{Timestamp: "at", TimeZone: "Europe/Berlin"}, "at", "2026-11-22 19:00", " @2026-11-22T18:00:00Z", ""},
		{Columns{Timestamp: "at", TimeZone: "Europe/Berlin"}, "at", "2026-07-22", " @2026-07-21T22:00:00Z", ""},
		{Columns{Timestamp: "at", TimeZone: "Europe/Berlin"}, "at", "2026-10-25 02:30", "", "occurs twice in Europe/Berlin"},
		{Columns{Timestamp: "at", TimeZone: "Europe/Berlin"}, "at", "2026-03-29 02:30", "", `"2026-03-29 02:30" does not exist in Europe/Berlin`},
		{Columns{Timestamp: "at", TimeZone: "Europe/Berlin"}, "at", "01/02/2026", "", "can be read as day and month, or month and day"},
		{Columns{Timestamp: "at"}, "at", "1763838000", "", "is in seconds: want milliseconds since 1970: in a spreadsheet, =A2*1000"},
		{Columns{Timestamp: "at"}, "at", "1763838000000000", "", "is in microseconds"},
		{Columns{Timestamp: "at"}, "at", "46348.79", "", "a number of days, as spreadsheets count them"},
		{Columns{Timestamp: "at"}, "at", "20260102", "", `"20260102" has no time zone`},
		{Columns{Timestamp: "at"}, "at", "soon", "", `"soon" is not a valid time`},
		{Columns{Timestamp: "at", TimeZone: "UTC"}, "at", "13/2/2026", "", "not in the order year, month, day"},
		{Columns{Timestamp: "at", TimeZone: "UTC"}, "at", "25.03.2026", "", "not in the order year, month, day"},
		{Columns{Timestamp: "at"}, "at", "1969-12-31T23:59:59Z", "", "before 1970"},
	} {
		got, err := filled(t, &test.columns, test.names, test.row)
		switch {
		case test.wrong == "" && (err != nil || got != test.want):
			t.Errorf("%s, %s: %q, %v; want %q", test.names, test.row, got, err, test.want)
		case test.wrong != "" && (err == nil || !strings.Contains(err.Error(), test.wrong)):
			t.Errorf("%s, %s: %q, %v; want an error that says %q", test.names, test.row, got, err, test.wrong)
		}
	}
}

// The meaning of a number depends on the country. It must never be guessed.
func TestNumbers(t *testing.T) {
	const twice = "could be a decimal sign or a thousands separator: specify --decimal-sign"
	for _, test := range []struct {
		cell      string
		sign      string
		separator byte
		want      string
	}{
		{"15.40", "", ',', "15.40"}, {"-5", "", ',', "-5"}, {"−5", "", ',', "-5"}, {" 5 ", "", ',', "5"}, {"1e5", "", ',', "1e5"}, {"0.5", "", ',', "0.5"},
		{"1.234", "", ',', "1.234"}, {"1.234", "", ';', twice}, {"1.234", ".", ';', "1.234"}, {"1.234", ",", ';', "1234"}, {"1.2345", "", ';', "1.2345"},
		{"15,40", "", ';', "15.40"}, {"0,500", "", ';', "0.500"}, {"15,40", ",", ';', "15.40"}, {"1.234.567,5", ",", ';', "1234567.5"}, {"15.40", ",", ';', "is not a number"},
		{"1,234.5", "", ';', "1234.5"}, {"1.234,5", "", ',', "1234.5"}, {"1.234.567", "", ',', "1234567"}, {"1,234,567", "", ',', "1234567"},
		{"1,234.567,8", "", ',', "is not a number"}, {"1,234", "", ',', twice}, {"1,234", ".", ',', "1234"}, {"1,234.5", ".", ',', "1234.5"}, {"12,34", ".", ',', "is not a number"},
		{"1\u202f234,5", ",", ';', "1234.5"}, {"1 234", "", ',', "1234"}, {"1'234.5", "", ',', "1234.5"}, {"1 23", "", ',', "is not a number"},
		{"007", "", ',', "begins with a zero"}, {"0", "", ',', "0"}, {"12345678901234567890123", "", ',', "12345678901234567890123"},
		{"€ 5", "", ',', "is not a number"}, {"5.", "", ',', "5"}, {".5", "", ',', "0.5"}, {",5", "", ';', "0.5"}, {",5", ",", ';', "0.5"}, {"+5", "", ',', "5"}, {"12-", "", ',', "-12"},
		{"-12-", "", ',', "is not a number"}, {"+-5", "", ',', "is not a number"}, {".", "", ',', "is not a number"}, {"n/a", "", ',', "is not a number"}, {"NaN", "", ',', "is not a number"}, {"--5", "", ',', "is not a number"},
	} {
		columns := Columns{JSON: true, NumberColumns: []string{"n"}, DecimalSign: test.sign}
		got, err := filledFrom(t, &columns, "n", test.cell, test.separator)
		if err == nil && got != `{"n":`+test.want+"}" || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%q, sign %s, among %q: %s, %v; want %s", test.cell, test.sign, test.separator, got, err, test.want)
		}
	}
}

func TestFillRecord_ReadsTheDecimalSignWhereTextIsAllowedToo(t *testing.T) {
	for _, form := range []CellType{Any, OrNull | OrNumber} {
		for _, test := range []struct{ sign, cell, want string }{
			{",", "7.250", `{"n":7250}`}, {",", "-0,5", `{"n":-0.5}`}, {",", "1.2.3", `{"n":"1.2.3"}`}, {",", "2.5", `{"n":"2.5"}`},
			{"", "2.5", `{"n":2.5}`}, {"", "2,5", `{"n":"2,5"}`}, {".", "7.250", `{"n":7.250}`}, {"", "7.250", ""},
		} {
			columns := Columns{JSON: true, BySchema: true, DecimalSign: test.sign, TypeOf: func(string) CellType { return form }}
			if got, err := filledFrom(t, &columns, "n", test.cell, ';'); got != test.want || (err != nil) != (test.want == "") {
				t.Errorf("form %d, %+v: got %s (%v)", form, test, got, err)
			}
		}
	}
}
