package table

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// readRows calls f for each row and for each error.
func readRows(t *testing.T, text string, config ReaderConfig, f func(row *Row, err error)) {
	t.Helper()
	readFrom(t, strings.NewReader(text), config, f)
}

func readFrom(t *testing.T, from io.Reader, config ReaderConfig, f func(row *Row, err error)) {
	t.Helper()
	config.BytesMax, config.Note = 1<<20, func(string, uint64, ...any) {}
	reader := text.NewReader([]text.Source{{Name: "f", Reader: from}}, text.Config{LineBytesMax: 1 << 20, CR: true})
	defer reader.Close()
	for rows := NewReader(reader, config); ; {
		row, err := rows.Next(t.Context())
		if errors.Is(err, io.EOF) {
			return
		}
		f(row, err)
	}
}

// readAll returns all rows and errors as text. Fields are in brackets, quoted ones in angle brackets, and a header follows
// "#".
func readAll(t *testing.T, from io.Reader, config ReaderConfig) (got []string) {
	t.Helper()
	readFrom(t, from, config, func(row *Row, err error) {
		if err != nil {
			got = append(got, err.Error())
			return
		}
		var b strings.Builder
		if row.Header {
			b.WriteByte('#')
		}
		for _, field := range row.Fields {
			form := "[%s]"
			if field.Quoted {
				form = "<%s>"
			}
			fmt.Fprintf(&b, form, field.Text)
		}
		got = append(got, b.String())
	})
	return got
}

func TestWhatIsARow(t *testing.T) {
	csv, tsv := ReaderConfig{}, ReaderConfig{Tabs: true}
	named, tabbed := ReaderConfig{Header: true}, ReaderConfig{Tabs: true, Header: true}
	for _, test := range []struct {
		name   string
		config ReaderConfig
		text   string
		want   []string // errors are given by their beginning
	}{
		{"commas", csv, "a,b\n,\n", []string{"[a][b]", "[][]"}},
		{"blank lines", csv, "\na,b\n  \n\nc,d\n\n", []string{"[a][b]", "[c][d]"}},
		{"all ends of lines", csv, "a,b\rc,d\r\ne,f\n\rg,h", []string{"[a][b]", "[c][d]", "[e][f]", "[g][h]"}},
		{"ends of lines inside of quotes", csv, "a,\"b\r\nc\rd\ne\"\r\nf,g", []string{"[a]<b\r\nc\rd\ne>", "[f][g]"}},
		{"carriage returns inside of fields", csv, "a,b\nc,d\re\r\nf,\rg\n", []string{"[a][b]", "[c][d\re]", "[f][\rg]"}},
		{"quotes", csv, "\"a\",\"say \"\"hi\"\"\"\n\"\",\n", []string{"<a><say \"hi\">", "<>[]"}},
		{"quotes that hands write", csv, "1,19\" monitor\n2,5'3\"\n", []string{"[1][19\" monitor]", "[2][5'3\"]"}},
		{"a blank before a quote", csv, "a, \"b,c\"\nd,e\n", []string{"a space precedes", "[d][e]"}},
		{"a blank behind a quote", csv, "\"a\" ,\"b\" \nd,e\n", []string{"<a><b>", "[d][e]"}},

		{"semicolons", csv, "A-1001;15,40\nA-1002;21,00\n", []string{"[A-1001][15,40]", "[A-1002][21,00]"}},
		{"numbers with semicolons", csv, "1001;15,40\n1002;21,00\n", []string{"[1001][15,40]", "[1002][21,00]"}},
		{"names with commas", csv, "Doe, John;Rome\nRoe, Ann;Paris\n", []string{"[Doe, John][Rome]", "[Roe, Ann][Paris]"}},
		{"semicolons in a header", named, "sku;price\nA-1001;15,40\n", []string{"#[sku][price]", "[A-1001][15,40]"}},
		{"semicolons, and rows that are shorter than the names", named, "sku;name;remark\nA;tea\nB;rum\nC;gin;new\n", []string{
			"#[sku][name][remark]", "[A][tea]", "[B][rum]", "[C][gin][new]"}},
		{"bars, and a row that cannot be read", named, "sku|name\nA|\"tea\"x\nB|rum\n", []string{"#[sku][name]", "unexpected text between", "[B][rum]"}},
		{"tabs in csv", csv, "a\tb\nc\td\n", []string{"[a][b]", "[c][d]"}},
		{"bars", csv, "a|b|c\nd|e|f\n", []string{"[a][b][c]", "[d][e][f]"}},
		{"semicolons and a lone bracket", named, "sku;price\nA {;15,40\nB;2,00\n", []string{"#[sku][price]", "[A {][15,40]", "[B][2,00]"}},
		{"semicolons and a colour", csv, "\x1b[32mA\x1b[0m;15,40\nB;2,00\n", []string{"[\x1b[32mA\x1b[0m][15,40]", "[B][2,00]"}},
		{"Excel's line", csv, "sep=;\r\na;b,c\r\nd;e,f\r\n", []string{"[a][b,c]", "[d][e,f]"}},
		{"Excel's line with a rare separator", csv, "sep=^\na^b\n", []string{"[a][b]"}},
		{"semicolons inside of fields", csv, "id,a;b\nx,c\ny,d;e;f\n", []string{"[id][a;b]", "[x][c]", "[y][d;e;f]"}},
		{"a row is no sign", csv, "id,a;b\n", []string{"[id][a;b]"}},
		{"coordinates", csv, "paris,48.8;2.3\nlondon,51.5;0.1\n", []string{"[paris][48.8;2.3]", "[london][51.5;0.1]"}},
		{"semicolons in quotes", csv, "a,\"b;c\"\nd,\"e;f\"\n", []string{"[a]<b;c>", "[d]<e;f>"}},
		{"both fit", csv, "a,b;c\nd,e;f\n", []string{`the fields may be separated by ',' or by ';'`, `the fields may be separated by ',' or by ';'`}},
		{"both fit, and the key is a number", csv, "1001,3;paid\n1002,4;open\n", []string{`the fields may be separated by ',' or by ';'`, `the fields may be separated by ',' or by ';'`}},
		{"numbers and lists of numbers", csv, "1001,3;4\n1002,5;6\n", []string{"[1001][3;4]", "[1002][5;6]"}},
		{"both fit, and the user knows", ReaderConfig{Separator: ";"}, "a,b;c\nd,e;f\n", []string{"[a,b][c]", "[d,e][f]"}},
		{"rows of separators below a table", named, "sku,price\nA,1\n,\n\"\",\n,\n", []string{"#[sku][price]", "[A][1]", "<>[]"}},
		{"psql's aligned output", named, " id | name\n----+-----\n  1 | tea\n", slices.Repeat([]string{"this table is formatted"}, 3)},
		{"comments above and between rows", named, "# shop\nsku;price\n# tea\n# rum\n", slices.Repeat([]string{"this is not a header row"}, 4)},
		{"semicolons, and names that cannot be read", named, "sku;\"a \"b\" c\"\nA;1\n", []string{"unexpected text between", "the file's first row"}},
		{"a title above the names", named, "Sales of May\nsku;price\nA;1\nB;2\n", slices.Repeat([]string{"this is not a header row"}, 4)},
		{"notes above the names", named, "# from: shop\n# on: Monday\nsku,price\nA,1\nB,2\nC,3\n", slices.Repeat([]string{"this is not a header row"}, 6)},
		{"one column of texts", named, "text\ntea, milk\nrum; cola\nbeer\n", []string{"#[text]", "[tea][ milk]", "[rum; cola]", "[beer]"}},
		{"blanks behind separators", named, "sku, price\nA, 1\nB, \"2,5\"\n", []string{"#[sku][price]", "[A][1]", "[B]<2,5>"}},
		{"blanks before the quotes of names", named, "\"sku\", \"price\"\n\"A\", \"1,5\"\n", []string{"#<sku><price>", "<A><1,5>"}},
		{"blanks without a header are data", csv, "sku, price\nA, 1\n", []string{"[sku][ price]", "[A][ 1]"}},

		{"tsv", tsv, "a\tb, c\n\t\n", []string{"[a][b, c]", "[][]"}},
		{"tsv: JSON", tsv, "k\t{\"a\": \"b\", \"c\": 1}\nk\t[1,2]\nk\t\"a \\\"b\\\"\"\n", []string{`[k][{"a": "b", "c": 1}]`, "[k][[1,2]]", `[k]["a \"b\""]`}},
		{"tsv: texts of JSON", tsv, "k\t\"text\"\nk\t\"a, b\"\n", []string{`[k]["text"]`, `[k]["a, b"]`}},
		{"tsv: later quotes that are not needed", tsv, "k\tv\nk\t\"text\"\nk\tw\n", []string{"[k][v]", "quotes may enclose a field here", "[k][w]"}},
		{"tsv: JSON without a tab", tsv, "{\"a\":1,\"b\":2}\n{\"a\":3,\"b\":4}\n", []string{`[{"a":1,"b":2}]`, `[{"a":3,"b":4}]`}},
		{"tsv: a spreadsheet's quotes", tsv, "A\tbeans\nB\t\"kettle, 19\"\" tall\"\nC\t\"tea, green\"\n", []string{"[A][beans]", `[B]<kettle, 19" tall>`, "[C]<tea, green>"}},
		{"tsv: lines and tabs in quotes", tsv, "A\t\"two\r\nlines\"\r\nB\t\"a\ttab\"\r\n", []string{"[A]<two\r\nlines>", "[B]<a\ttab>"}},
		{"tsv: lone quotes", tsv, "\"k\"\t\"\nl\tm\"\nn\to\n", []string{`["k"]["]`, `[l][m"]`, "[n][o]"}},
		{"tsv: everything in quotes", tabbed, "\"sku\"\t\"name\"\n\"A\"\t\"beans\"\n", []string{"#<sku><name>", "<A><beans>"}},
		{"tsv: texts in quotes, and numbers without", tsv, "1\t\"alice\"\n2\t\"say \"\"hi\"\"\"\n", []string{"[1]<alice>", `[2]<say "hi">`}},
		{"tsv: a name in quotes", tabbed, "id\t\"name\"\n1\t\"alice\"\n", []string{"#[id]<name>", "[1]<alice>"}},
		{"tsv: texts of JSON with quotes", tsv, "1\t\"alice\"\n2\t\"say \\\"hi\\\"\"\n3\t\"\"\"\"\n", []string{`[1]["alice"]`, `[2]["say \"hi\""]`, `[3][""""]`}},
		{"tsv with commas", tabbed, "sku,price\nA,1\n", []string{"#[sku][price]", "[A][1]"}},
		{"tsv with semicolons", tsv, "A;1,5\nB;2,5\n", []string{"[A][1,5]", "[B][2,5]"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			got := readAll(t, strings.NewReader(test.text), test.config)
			for i := range max(len(got), len(test.want)) {
				if i >= len(got) || i >= len(test.want) || got[i] != test.want[i] && (strings.ContainsAny(test.want[i][:1], "#[<") || !strings.HasPrefix(got[i], test.want[i])) {
					t.Fatalf("got\n%q\nwant\n%q", got, test.want)
				}
			}
		})
	}
}

// A complete row must be returned at once, whatever follows it.
func TestARowDoesNotWaitForTheNext(t *testing.T) {
	for _, end := range []string{"\n", "\r\n", "\r"} {
		come, write := io.Pipe()
		defer write.Close()
		reader := text.NewReader([]text.Source{{Name: "f", Reader: come}}, text.Config{LineBytesMax: 1 << 10, CR: true})
		defer reader.Close()
		rows := NewReader(reader, ReaderConfig{BytesMax: 1 << 10, Note: func(string, uint64, ...any) {}})
		go io.WriteString(write, "A-1001;15,40"+end)
		row, err := rows.Next(t.Context())
		if err != nil || len(row.Fields) != 2 || string(row.Fields[1].Text) != "15,40" {
			t.Fatalf("%q: %+v, %v", end, row, err)
		}
	}
}

// If the first row determines the separator, the rows must not depend on the size of the reads.
func TestRowsReadByteByByteAreTheSame(t *testing.T) {
	const text = "sku;price\r\nA;1,5\r\n\"B\r\n;\";\"2\"\"\"\r\n\r\nC;3\r4\n"
	want := readAll(t, strings.NewReader(text), ReaderConfig{Header: true})
	if got := readAll(t, iotest.OneByteReader(strings.NewReader(text)), ReaderConfig{Header: true}); fmt.Sprint(got) != fmt.Sprint(want) || len(want) != 4 {
		t.Errorf("got\n%q\nwant\n%q", got, want)
	}
}
