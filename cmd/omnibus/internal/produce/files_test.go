package produce_test

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// utf16le encodes text as PowerShell's > does.
func utf16le(text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		b = binary.LittleEndian.AppendUint16(b, unit)
	}
	return string(b)
}

// zipped returns a zip archive with files of these names.
func zipped(t *testing.T, names ...string) string {
	t.Helper()
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	for _, name := range names {
		file, err := w.Create(name)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := file.Write([]byte("tea\n")); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// Each file is as written by a common program.
func TestFilesAsPeopleSaveThem(t *testing.T) {
	t.Parallel()
	file := func(name, text, flags string, want ...string) row {
		return row{name: name, line: "{d}/" + name + " " + flags, file: map[string]string{name: text}, want: want}
	}
	noted := func(r row, note string) row {
		r.stderr = []string{note}
		return r
	}
	refused := func(name, text string, says ...string) row {
		return row{name: name, line: "{d}/" + name, file: map[string]string{name: text}, code: 1, stderr: append(says, name)}
	}
	runTable(t, []row{
		file("excel-de.csv", "sku;price\r\nA-1;15,40\r\nA-2;21,00\r\n", "--format csv --csv-header --key-column sku --value-column price", `"A-1"="15,40"`, `"A-2"="21,00"`),
		file("excel-de-noheader.csv", "A-1;15,40\r\nA-2;21,00\r\n", "--format csv", `"A-1"="15,40"`, `"A-2"="21,00"`),
		file("excel-tabs.txt", "sku\tname\r\nA-1\tbeans\r\nA-2\t\"kettle, 19\"\" tall\"\r\n", "--format tsv --csv-header --key-column sku --value-column name",
			`"A-1"="beans"`, `"A-2"="kettle, 19\" tall"`),
		file("excel-mac.csv", "sku,price\rA-1,15.40\rA-2,21.00\r", "--format csv --csv-header --key-column sku --value-column price", `"A-1"="15.40"`, `"A-2"="21.00"`),
		file("excel-unicode.txt", utf16le("sku\tname\r\nA-1\t京都\r\n"), "--format csv --csv-header --key-column sku --value-column name", `"A-1"="京都"`),
		file("excel-sep.csv", "sep=;\r\nsku;price\r\nA-1;15,40\r\n", "--format csv --csv-header --key-column sku --value-column price", `"A-1"="15,40"`),
		file("pandas.csv", ",sku\n0,A-1\n1,A-2\n", "--format csv --value-json", `-="{\"sku\":\"A-1\"}"`, `-="{\"sku\":\"A-2\"}"`),
		noted(file("excel-ansi.csv", "sku,city\r\nA-1,K\xf6ln\r\nA-2,Lyon\r\n", "--format csv --csv-header --key-column city --value-column sku", `"K\xf6ln"="A-1"`, `"Lyon"="A-2"`),
			"excel-ansi.csv:2: specify its encoding with --encoding"),
		file("excel-ansi-named.csv", "sku,city\r\nA-1,K\xf6ln\r\n", "--encoding windows-1252 --format csv --csv-header --key-column city --value-column sku", `"Köln"="A-1"`),
		file("powershell.txt", utf16le("alice:tea\r\nbob:coffee\r\n"), "-K :", `"alice"="tea"`, `"bob"="coffee"`),
		file("notepad.txt", "\ufeffalice:tea\nbob:coffee\n", "-K :", `"alice"="tea"`, `"bob"="coffee"`),
		file("notepad.ndjson", "\ufeff{\"id\":1}\n{\"id\":2}\n", "--key .id", `"1"="{\"id\":1}"`, `"2"="{\"id\":2}"`),
		file("blank-end.csv", "sku,price\nA-1,15.40\nA-2,21.00\n\n", "--format csv --csv-header --key-column sku --value-column price", `"A-1"="15.40"`, `"A-2"="21.00"`),
		file("blank-end.ndjson", "{\"id\":1}\n{\"id\":2}\n\n", "--key .id", `"1"="{\"id\":1}"`, `"2"="{\"id\":2}"`),
		file("inch.csv", "id,size\n1,19\" monitor\n2,plain\n", "--format csv --csv-header --key-column id --value-column size", `"1"="19\" monitor"`, `"2"="plain"`),
		file("crlf.txt", "tea\r\n", "", `-="tea"`),
		{name: "seconds", line: "--timestamp .ts", in: "{\"ts\":1797783246}\n", code: 4, sum: "1 1 0 0 0", stderr: []string{"in seconds", "write .ts*1000"}},
		refused("book.xlsx", zipped(t, "[Content_Types].xml", "xl/workbook.xml"), "an Excel workbook (xlsx)", "--format csv"),
		refused("unmarked.txt", utf16le("tea\r\n")[2:], "line 1", "--encoding utf-16le"),
		refused("drinks.zip", zipped(t, "drinks.txt"), "a zip archive", "unzip -p"),
		{name: "a workbook on standard input", in: zipped(t, "xl/workbook.xml"), code: 4, sum: "0 0 0 0 0", stderr: []string{"an Excel workbook"}},
		{name: "a workbook as one record", line: "--format raw -z none", in: "PK\x03\x04\r\n", want: []string{`-="PK\x03\x04\r\n"`}},
		{name: "both separators fit", line: "--format csv", in: "a,b;c\nd,e;f\n", code: 4, sum: "1 1 0 0 0", stderr: []string{"--field-separator"}},
		{name: "and the user knows", line: "--format csv --field-separator ;", in: "a,b;c\nd,e;f\n", want: []string{`"a,b"="c"`, `"d,e"="f"`}},
	})
}

// The summary must also have for programs what it has for people.
func TestTheSummaryTellsWhereBytesAreNotUTF8(t *testing.T) {
	t.Parallel()
	cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.AutoCreate(1))
	got := execute(t.Context(), t, nil, strings.NewReader("tea\nK\xf6ln\n"), "produce", "t", "--summary", "json", "-b", strings.Join(cluster.Brokers(), ","))
	if got.summary == nil || len(got.summary.Notes) != 1 || got.summary.Acked != 2 || got.code != 0 {
		t.Fatalf("exit code %d, summary %+v; want a note", got.code, got.summary)
	}
	if note := got.summary.Notes[0]; note.Class != "not_utf8" || note.File != "standard input" || note.Line != 2 || !strings.Contains(note.Text, "--encoding") {
		t.Errorf("the note is %+v", note)
	}
}

func TestABookmarkTakesTheFlagsThatARowNumberAsksFor(t *testing.T) {
	t.Parallel()
	text := ",v\n"
	for n := range 120 {
		text += fmt.Sprintf("%d,a\n", n)
	}
	text += "125,b\n"

	for flags, want := range map[string]string{"--csv-header --columns index": `{"index":"125","v":"b"}`, "--json-columns v": `{"v":"b"}`} {
		cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1))
		path := filepath.Join(t.TempDir(), "frame.csv")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}

		job := []string{"produce", "t", path, "--format", "csv", "--value-json", "--resume", "-b", cluster.Brokers()[0]}
		stopped := execute(t.Context(), t, nil, nil, job...)
		continued := execute(t.Context(), t, nil, nil, append(job, strings.Fields(flags)...)...)
		records := cluster.Records("t")[0]
		if stopped.code != 4 || continued.code != 0 || len(records) != 121 || string(records[120].Value) != want {
			t.Errorf("%s: exit codes %d and %d, and %d records; want 121, the last one %s", flags, stopped.code, continued.code, len(records), want)
		}
	}
}
