package input

import (
	"errors"
	"io"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// outcome is what an input has become. Records are key=value, or the value alone without a key.
type outcome struct {
	records, problems []string
	notes             map[string]string // by class
}

// said returns all errors and notes.
func (o outcome) said() string {
	all := slices.Clone(o.problems)
	for _, note := range o.notes {
		all = append(all, note)
	}
	return strings.Join(all, "\n")
}

func outcomeOf(t *testing.T, from io.Reader, args ...string) (o outcome) {
	t.Helper()
	r := open(t, Sources{Stdin: from}, args...)
	add := func(key, value []byte) {
		record := string(value)
		if value == nil {
			record = "<null>"
		}
		if key != nil {
			record = string(key) + "=" + record
		}
		o.records = append(o.records, record)
	}
	for {
		for record := range r.BufferedRecords {
			add(record.Key, record.Value)
		}
		record, err := r.Next(t.Context())
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			o.problems = append(o.problems, err.Error())
		} else {
			add(record.Key, record.Value)
		}
	}
	o.notes = make(map[string]string)
	for _, note := range r.Warnings() {
		if note.Class != "waiting_for_rows" { // depends on the machine's load
			o.notes[note.Class] = note.Text
		}
	}
	return o
}

// inPieces returns a text in reads of 1 to most bytes.
type inPieces struct {
	rest   string
	most   int
	random *rand.Rand
}

func (r *inPieces) Read(p []byte) (int, error) {
	if r.rest == "" {
		return 0, io.EOF
	}
	n := copy(p, r.rest[:min(len(r.rest), 1+r.random.IntN(r.most))])
	r.rest = r.rest[n:]
	return n, nil
}

func encoded(t *testing.T, name, content string) string {
	t.Helper()
	encoding, err := text.LookupEncoding(name)
	if err == nil && encoding != nil {
		content, err = encoding.NewEncoder().String(content)
	}
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return content
}

const (
	objects = "--format csv --value-json"
	tea     = `{"n":"1","v":"tea"}`
)

// Each input is read at once and byte by byte.
func TestReader_ReadsOrdinaryInput(t *testing.T) {
	late := strings.Repeat("k\tv\n", 150)
	for _, test := range []struct {
		args, input string
		want        string // the last records, separated by " ¶ "
		note        string // the class of the only note
	}{
		{objects, "n;v\n1;[a-b)\n2;(c-d]\n", `{"n":"1","v":"[a-b)"} ¶ {"n":"2","v":"(c-d]"}`, ""},
		{objects, "a|b|c\n{x|y|z}\n", `{"a":"{x","b":"y","c":"z}"}`, ""},
		{objects, "n; v\n1; tea\n", tea, ""},
		{objects, "n\x1fv\n1\x1ftea\n", tea, ""},
		{objects, "n；v\n1；\"tea\"\n", tea, ""},
		{objects + ` --field-separator \002`, "n\x02v\n1\x02tea\n", tea, ""},
		{objects + " --field-separator ::", "n::v\n1::\"a::\n\"\"b\"\n2:x::\n", `{"n":"1","v":"a::\n\"b"} ¶ {"n":"2:x","v":""}`, ""},
		{objects, "n\n1\n", `{"n":"1"}`, ""},
		{objects, "n,v\n1,tea\n\ufeff\"n\",\"v\"\n2,w\n", tea + ` ¶ {"n":"2","v":"w"}`, "names_repeated"},
		{objects, "n\tv\nn\tv\n1\ttea\n", tea, "names_repeated"},
		{objects, "n,v\nN,V\n1,tea\n", tea, "names_repeated"},
		{objects, "Имя,v\nимя,V\n1,v2\n", `{"Имя":"1","v":"v2"}`, "names_repeated"},
		{objects, "region,2025\nnorth,n/a\nsouth,5\n", `{"region":"south","2025":"5"}`, ""},
		{objects, "2025,2026\n1000,2000\n", `{"2025":"1000","2026":"2000"}`, "names_like_data"},
		{objects, "# by x, v2\nn,v\none,tea\n", `{"# by x":"one","v2":"tea"}`, "names_like_data"},
		{objects, "# x,y\n1,2\n", `{"# x":"1","y":"2"}`, ""},
		{objects + " --csv-header", "1,tea\n2,mug\n", `{"1":"2","tea":"mug"}`, ""},
		{objects, "id,@at\n1,2\n", `{"id":"1","@at":"2"}`, ""},
		{objects, "n|v\n-|---\n1|tea\n", tea, ""},
		{objects, "n,v\n--,\n", `{"n":"--","v":""}`, ""},
		{objects, ",,\nn,v\n1,tea\n", tea, ""},
		{objects + " --skip-lines 2", "\"Stock\n\nn,v\n1,tea\n", tea, ""},
		{"--format csv --key-column v", "n,v\n1,tea\n", "tea=" + tea, ""},
		{"--format csv --key-column 2 --csv-header", "n,v\n1,tea\n", "tea=" + tea, ""},

		{"--format tsv", "1\t\"x\"\n2\t\"a \"\"b\"\"\"\n", `1=x ¶ 2=a "b"`, ""},
		{"--format tsv", late + "1\t\"a \"\"b\"\"\"\n2\t\"two\nlines\"\n3\t\"Al\" Y\n", `1=a "b" ¶ 2=two` + "\n" + `lines ¶ 3="Al" Y`, ""},
		{"--format csv", "A-1;15,40\n", "A-1=15,40", "other_separator"},
		{objects, "n^v\n1^tea\n", `{"n^v":"1^tea"}`, "other_separator"},
		{objects, "id name price\n1 tea 3\n", `{"id name price":"1 tea 3"}`, "other_separator"},
		{objects, "first-name\nAnn\n", `{"first-name":"Ann"}`, ""},
		{objects, "region,2024\nNorth,A+2\nSouth,B+7\n", `{"region":"South","2024":"B+7"}`, ""},
		{objects, ",v\n0,a\n1,b\n", `{"v":"b"}`, ""},
		{"", strings.Repeat("line\n", 2000) + "K\xf6ln\n", "K\xf6ln", "not_utf8"},
		{"--format csv", strings.Repeat("k,v\n", 2*earlyLines) + "k,K\xf6ln\n", "k=K\xf6ln", "not_utf8"},
		{"--encoding binary", "a\x00\xff\n", "a\x00\xff", ""},
		{"--format tsv", "k\t\"Hi, Bob\"\n", `k=Hi, Bob`, ""},
		{"--format tsv --value-json", "n\tv\r\n1\t5\r\n\"Doe, John\"\t\"1,234.50\"\r\n", `{"n":"Doe, John","v":"1,234.50"}`, ""},
		{"--format tsv --value-json", "n\tv\n0\tHe, She\n1\t\"Go, Went, Gone\"\n", `{"n":"1","v":"Go, Went, Gone"}`, "quotes_removed"},
		{"--format tsv", "j\t{\"a\":1}\nk\t\"Hi, Bob\"\n", `k=Hi, Bob`, "quotes_removed"},
		{"--format tsv", "k\tC:\\temp\\new\n", `k=C:\temp\new`, ""},
		{objects, "region,2025\nnorth,800\nsouth,1950\n", `{"region":"south","2025":"1950"}`, ""},
		{"--format tsv --quotes none", "k\t\"Hi, Bob\"\n", `k="Hi, Bob"`, ""},
		{"--format tsv --pad-rows", "1\t\"first\n" + strings.Repeat("line\n", 130) + "last\"\n", `last"=`, "quotes_kept"},
		{`--format tsv --value-column 1 --field-separator \t`, "59.33,18.07\n", "59.33,18.07", ""},
		{"--format tsv --value-column 1", "x\n\ny\n", "x ¶ y", ""},
		{"--format tsv --value-column 1", "\nx\n", "x", ""},
		{"--format csv --csv-header --value-column v", "v\nx\n \n", "x", ""},
		{"--format tsv", "\nk\tv\n\n", "k=v", ""},
		{"", strings.Repeat("line\n", 2000) + "a\x00\n\x00", "a\x00 ¶ \x00", "nul_bytes"},
		{"", "\ufeffone\r\nb\x00\n", "b\x00", "nul_bytes"},
		{"--encoding windows-1252", "one\nc\x00d\n", "c\x00d", "nul_bytes"},
		{"--format tsv", "k\t" + `{"t": "a\\nb"}` + "\n", `k={"t": "a\\nb"}`, "escapes_kept"},
		{"--format tsv --escapes", "k\t" + `["5\\" disk"]` + "\n", `k=["5\" disk"]`, ""},
		{"--format tsv", "k\t" + `["C:\\a\n"]` + "\n", `k=["C:\\a\n"]`, ""},
		{"", `{"n": 1}{"n": 2}` + "\n", `{"n": 1}{"n": 2}`, "json_array"},
		{`-D \000`, "one\x00two\x00", "one ¶ two", ""},
		{"--format tsv", "1\t\"two\nlines\"\n", "1=two\nlines", ""},
		{"--format csv", "0,x\n1,\"cut\n2,monitor 24\"\n", "1=cut\n2,monitor 24", "rows_joined"},
		{"--format csv", "0,x\n1,\"two\nlines\"\n", "1=two\nlines", ""},
		{"--format tsv --quotes double", "0\tx\n1\t\"a\nb\tc\"\n", "1=a\nb\tc", ""},
		{"--format csv --quotes none", "\"a,b\"\n", `"a=b"`, ""},
		{"--format csv --quotes backslash", `a\b,"c\\\",\n` + "\n" + `"` + "\n", `a\b=c\",\n` + "\n", ""},
		{"--format tsv --escapes", `a\tb` + "\t" + `\N` + "\n" + `"\\N` + "\tc\\\nd\\\te\\n\n", "a\tb=<null> ¶ \"\\N=c\nd\te\n", ""},
		{objects + " --escapes", "n,v\n\\N,\\N\n\"\\N\",a\\,b\n", `{"n":null,"v":null} ¶ {"n":"N","v":"a,b"}`, "quotes_removed"},
		{objects + " --escapes", "n|v\n1|\"tea\"\n", tea, "quotes_removed"},
		{objects + " --escapes --quotes none", "n|v\n1|\"a\n2|b\"\n", `{"n":"2","v":"b\""}`, ""},
		{objects, "n|v\n1|a\\nb\n", `{"n":"1","v":"a\\nb"}`, "escapes_kept"},
		{"--format tsv", "k\t{\"a\":\"\\n\"}\nk\tC:\\data\n", `k={"a":"\n"} ¶ k=C:\data`, ""},

		{"--format csv -Z", "a,\nb,\"\"\n", "a=<null> ¶ b=", ""},
		{objects + " --null-marker NA", "n,v\nNA,\"NA\"\n", `{"n":null,"v":"NA"}`, ""},
		{"--format csv -Z", "\"a\",\"\"\n", "a=<null>", "quoted_null"},
		{"--format csv -Z", "\"2\",\"\"\n\"1\",\n\"3\",\"\"\n", "2= ¶ 1=<null> ¶ 3=", ""},
		{"--format csv --null-marker NA", "\"a\nb\",\"NA\"\n\"c\",NA\n", "a\nb=NA ¶ c=<null>", ""},
		{"--format csv -Z --quotes double", "\"a\",\"\"\n", "a=", ""},
		{"--format csv --csv-header -Z", "value\na\n\n\"\"\n", "a ¶ <null> ¶ ", ""},

		{objects + " --timestamp-column n", "n\n32503680000000\n", `{"n":"32503680000000"}`, "timestamp_century"},
		{objects + " --timestamp-column t --time-zone UTC", "n,t\n1,2025-07-04-08:00:00\n2,2025-07-04-08:17\n", `{"n":"2","t":"2025-07-04-08:17"}`, ""},
		{"--timestamp .Time", `{"time":1772431800000}`, `{"time":1772431800000}`, "no_timestamp"},
		{objects + " --timestamp-column t", "n,t\n1,1772431800123.0\n2,\n", `{"n":"2","t":""}`, "no_timestamp"},
		{"--record-start ^2026", "[2026] a\n[2026] b\n", "[2026] a\n[2026] b", "no_record_start"},
		{"--record-start ^2026", "2026 a\n b\n", "2026 a\n b", ""},
		{"--format csv", "Key,Value\nann,hello\n", "ann=hello", "header_as_record"},
		{"--key tojson", `{"a":1}`, `{"a":1}={"a":1}`, ""},
		{objects + " -Z", "n,v\n,\n1,tea\n", tea, ""},
		{"-K :", "a:1\nb:2\n\ufeffc:3\n", "\ufeffc=3", "byte_order_mark"},
		{"", "{}\n{}\n\ufeff{}\n", "\ufeff{}", "byte_order_mark"},
		{"", "one\ntwo\n\ufeffthree\n", "\ufeffthree", "byte_order_mark"},
		{objects, "item,price\ntea,3\nmug,4\ncity,people\n", `{"item":"city","price":"people"}`, "other_header"},
		{objects, "id,at\n1,x\n编号,城市\n", `{"id":"编号","at":"城市"}`, "other_header"},
		{objects, "a,b,c\nx,y,2026-03-02\nx,y,2026-03-03\nsku,name,since\n", `{"a":"sku","b":"name","c":"since"}`, "other_header"},
		{objects, "item,price\ntea,3\nmug,N/A\ncup,\n", `{"item":"cup","price":""}`, ""},
		{objects + " --number-columns n", "n,v\n1.23457E+15,a\n", `{"n":1.23457E+15,"v":"a"}`, "rounded_number"},
		{objects + " --number-columns n", "n;v\n-4,4E+11;a\n", `{"n":-4.4E+11,"v":"a"}`, "rounded_number"},
		{objects + " --number-columns n", "n,v\n1.5E+03,a\n6.02214E+23,b\n1e+15,c\n", `{"n":1e+15,"v":"c"}`, ""},
		{"--format csv", "a,1\n\ufeffb,2\n", "\ufeffb=2", "byte_order_mark"},
		{"", `[{"a":1},{"a":2}]` + "\n", `[{"a":1},{"a":2}]`, "json_array"},
		{"--timestamp .t", `{"t":86400000123}`, `{"t":86400000123}`, "timestamp_century"},

		{"--format json --key .a", "[ {\n \"a\" : \"x y\",\r\n \"b\" : [ 1, {} ]\n}, {\"a\":\"]\\\"\\\\\"} ]", `x y={"a":"x y","b":[1,{}]} ¶ ]"\={"a":"]\"\\"}`, ""},
		{"--format json", "{}{} 1 \"s\"null\n\ufeff\x1e[true,2][]3", `{} ¶ {} ¶ 1 ¶ "s" ¶ null ¶ true ¶ 2 ¶ 3`, ""},
		{"--timestamp .t --time-zone UTC", `{"t":20260302061000123456}`, `{"t":20260302061000123456}`, ""},
		{"--format envelope", "{\"topic\":\"t\",\"ts\":-1,\"key\":\"\xff\",\"payload\":\"\\u0000\xc0\\n\xe0\xe2é\"}", "\xff=\x00\xc0\n\xe0\xe2é", ""},
		{"", "[INFO started\n<13>up\n", "<13>up", ""},
		{"", `{"topic":"t","partition":2,"offset":9,"ts":5,"key":null,"payload":"p"}` + "\nx\n", "x", "envelopes_as_lines"},
		{"", `{"key":"k","value":"v","partition":0,"offset":1}` + "\nx\n", "x", "envelopes_as_lines"},
		{"", `{"value":7,"offset":1}` + "\nx\n", "x", ""},
		{"", `{"key":null,"raw":"x","file":"f","line":1,"error":"e","class":"bad_input","attempts":0,"in_doubt":false}` + "\nx\n", "x", "letters_as_lines"},

		{"--key .k", `{"k":1,"t":"\udc00\ud83d"}`, `1={"k":1,"t":"\udc00\ud83d"}`, ""},
		{"--key .k|ascii_upcase", `{"x":[-Infinity,NaN],"k":"NaN"}`, `NAN={"x":[-Infinity,NaN],"k":"NaN"}`, ""},
		{"--key .k", "{\"k\":1}\n\ufeff{\"p\":\"C:\\dir\t\",\"k\":2}\n", "2={\"p\":\"C:\\dir\t\",\"k\":2}", ""},

		{"--format envelope", `{"topic":"t","partition":1,"offset":4,"tstype":"create","ts":5,"broker":1,"headers":["a","1","b",null],"key":"k","payload":null}`, "k=<null>", ""},
		{"--format envelope", `{"Partition":0,"Offset":1,"Headers":{"a":"1"},"Key":"k","Value":"v","Timestamp":"2026-01-02T03:04:05+01:00"}`, "k=v", ""},

		{"", "\xff\xfe" + encoded(t, "utf-16le", "上海"), "上海", ""},
		{"--encoding utf-16be", encoded(t, "utf-16be", "a\nbc\n日本語の文章です\n"), "a ¶ bc ¶ 日本語の文章です", ""},
		{"--encoding utf-16le", encoded(t, "utf-16le", "06:10:01 上海仓库已经收到通知，准备发货\r\n06:10:02 好\r\n"), "06:10:01 上海仓库已经收到通知，准备发货 ¶ 06:10:02 好", ""},
		{"--encoding utf-16le", encoded(t, "utf-16le", "上海 ab cd ef gh\ncd\n"), "上海 ab cd ef gh ¶ cd", ""},
		{"--encoding windows-1251", encoded(t, "windows-1251", "МОСКВА,ООО РОМАШКА\nЕё\n"), "Её", ""},
		{"--encoding cp866", encoded(t, "cp866", "станок\nтанцор\n"), "танцор", ""},
		{"", "\x1b[31mred\x1b(B\x1b[m\n", "\x1b[31mred\x1b(B\x1b[m", ""},
		{"--encoding 936", encoded(t, "gb18030", "𠮷田\n"), "𠮷田", ""},
		{"--encoding utf-8-sig", "é\n", "é", ""},
		{"", string(gzipped(t, "a\n")) + "\x00\x00\x00", "a", ""},
	} {
		for _, from := range []io.Reader{strings.NewReader(test.input), iotest.OneByteReader(strings.NewReader(test.input))} {
			got, want := outcomeOf(t, from, strings.Fields(test.args)...), strings.Split(test.want, " ¶ ")
			classes := strings.Fields(test.note)
			if len(got.problems) > 0 || len(got.records) < len(want) || !slices.Equal(got.records[len(got.records)-len(want):], want) ||
				len(got.notes) != len(classes) || slices.ContainsFunc(classes, func(class string) bool { return got.notes[class] == "" }) {
				t.Errorf("%s: %.80q from %T:\ngot  %q\nwant %q and the notes %q\n%s", test.args, test.input, from, got.records[max(0, len(got.records)-8):], want, classes, got.said())
			}
		}
	}
}

func TestReader_RejectsWhatMakesNoSense(t *testing.T) {
	for _, test := range []struct{ args, input, want string }{
		{objects, "┌───┬─────┐\n│ n │ v   │\n", "formatted for display"},
		{objects, "| n | v |\n|:--|--:|\n| 1 | tea |\n", "formatted for display"},
		{objects, "n  v\n-  ---\n1  tea\n", "formatted for display"},
		{objects, "<html>\n<tr><td>1</td></tr>\n", "HTML or XML"},
		{objects, "<?xml version=\"1.0\"?>\n<Workbook>\n", "HTML or XML"},
		{objects, "1001,tea,3.20,2026-03-02\n1002,mug,4,2026-03-03\n", "not a header row"},
		{objects, "2026-03-02 06:10;17,5\n2026-03-02 06:20;18\n", "not a header row"},
		{objects, "7\tann\n8\tbob\n", "not a header row"},
		{objects, "n,v\nv,n\ntea,1\n", "another table begins at line 2"},
		{objects, "a;b;c\nC;A;B\n1;2;3\n", "another table begins"},
		{objects, "n,v\n\ufeffsku,price\n1,2\n", "another table begins"},
		{"--format csv", strings.Repeat(",", 1<<16) + "\n", "more than 65,536 fields"},
		{"--format csv", strings.Repeat(`"""",`, 1<<16) + "\n", "more than 65,536 fields"},
		{"--format json", `{"a":1 2}`, "value 1: invalid JSON"},
		{"--format json", "\n[{\"a\":\"x\n\"}]", "line 2 is not valid JSON: a string has no closing quote"},
		{"--format json", `[{"a":1`, "ends in the middle of a JSON value"},
		{"--format json", "id,name\n", "value 1: invalid JSON"},
		{"--format avro", `{"a":1}`, "not an Avro container file"},
		{"--key .k", `{"k":"\ud83d"}`, "invalid JSON"},
		{"--key .k//.b", `{"k":NaN,"b":1}`, "invalid JSON"},
		{"--header h=.t|length", `{"t":"\ud83d"}`, "invalid JSON"},
		{"--format envelope", `{"payload":null,"payload_error":"x"}`, "unknown field"},
		{"--format envelope", `{"payload":{"a":1},"value_schema_id":7}`, "--value-schema id:7 --avro-json"},
		{"--format envelope", `{"key":1,"key_schema_id":8,"payload":"v"}`, "--key-schema id:8"},
		{"--timestamp .t", `{"t":2026030206100012}`, "may be a calendar time"},
		{"--format envelope", `{"payload":"v","headers":["a"]}`, "header"},
	} {
		for _, from := range []io.Reader{strings.NewReader(test.input), &inPieces{test.input, 3 + len(test.input)/50, rand.New(rand.NewPCG(1, 1))}} {
			if got := outcomeOf(t, from, strings.Fields(test.args)...); len(got.records) > 0 || !strings.Contains(strings.Join(got.problems, "\n"), test.want) {
				t.Errorf("%s: %.60q: got %q, %.300s; want %q", test.args, test.input, got.records, got.said(), test.want)
			}
		}
	}
}

func TestReader_RejectsARowThatContradictsTheEarlierOnes(t *testing.T) {
	const numbers = objects + " --number-columns v"
	afterSample := strings.Repeat("\n", 100)
	for _, test := range []struct{ args, input, want string }{
		{objects, ",v\n0,a\n" + afterSample + "17,b\n", "--csv-header --columns index"},
		{numbers, "n,v\n1,15.000\n" + afterSample + "2,7.100.000\n", "--decimal-sign ,"},
		{numbers, "n,v\n1,-12.500\n" + afterSample + "2,\"3,2\"\n", "--decimal-sign ,"},
		{objects, "n,v\n1,tea\n(1 row)\n", "footer"},
		{"--format tsv", "0\tx\n1\t\"x\"\n", "--quotes double to remove them, or --quotes none"},
		{"--format tsv", "0\tx\n1\t\"Heroes\n\n3\tvinyl 12\"\n", "--quotes none"},
		{"--format tsv", "0\tx\n1\t\"Weird\n3\tplain\n", "--quotes none"},
	} {
		got := outcomeOf(t, strings.NewReader(test.input), strings.Fields(test.args)...)
		if len(got.records) != 1 || len(got.problems) != 1 || !strings.Contains(got.problems[0], test.want) {
			t.Errorf("%q: got %q, %s; want one record and %q", test.input, got.records, got.said(), test.want)
		}
	}
}

// advisedFlag matches the first flag that a message advises, with its argument.
var advisedFlag = regexp.MustCompile(`--(?:encoding|quotes|format) [\w-]+|--skip-lines \d+|--field-separator '[^']+'|--escapes|--value-json`)

func TestReader_GivesAdviceThatWorks(t *testing.T) {
	type test struct{ args, input, want string }
	tests := []test{
		{objects, "Stock\nas of May\n\nn;v\n1;tea\n1;tea\n1;tea\n", tea},
		{objects, "Stock,,\nDate:,today,\nn,v,w\n1,tea,x\n", `{"n":"1","v":"tea","w":"x"}`},
		{objects, "# exported\nn\tv\n1\ttea\n", tea},
		{objects, "n~|~v\n1~|~tea\n", tea},
		{objects, "Report date,2026-03-02\n\nn,v\n1,tea\n", tea},
		{objects, "# exported by x, v2\nn;v\n1;tea\n", tea},
		{objects, "Rows,1\nShop,North\nn,v,w\n1,tea,x\n", `{"n":"1","v":"tea","w":"x"}`},
		{objects, "Shop,North\n\nn,v\n1,tea\n", tea},
		{"--format csv -Z", "\"a\",\"\"\n" + strings.Repeat("\"k\",\"v\"\n", 150) + "\"b\",\n\"c\",\"\"\n", "a="},
		{"--format csv", `k,"19\" wide"` + "\n", `k=19" wide`},
		{"--format csv", `k,"a\"b` + "\n" + `c"` + "\n", "k=a\"b\nc"},
		{"--format tsv", "k\t\\N\n", "k=<null>"},
		{"--format tsv", "k\ta\\\\b\\n\n", "k=a\\b\n"},
		{"--format tsv", "k\t\"v\"\n", "k=v"},
		{"--format csv", "n,v,w\n1,tea,x\n", `{"n":"1","v":"tea","w":"x"}`},
		{"", "[\n  1\n]\n", "1"},
		{"--key .id", `[{"id":1},{"id":2}]`, `1={"id":1}`},
		{"--key .a", "{\"a\":\n1}\n", `1={"a":1}`},
		{"", encoded(t, "utf-16le", "tea\n"), "tea"},
	}
	for _, test := range tests {
		args := strings.Fields(test.args)
		first := outcomeOf(t, strings.NewReader(test.input), args...)
		advice := strings.Fields(strings.ReplaceAll(advisedFlag.FindString(first.said()), "'", ""))
		got := outcomeOf(t, strings.NewReader(test.input), append(args, advice...)...)
		if len(advice) == 0 || got.said() != "" || len(got.records) == 0 || got.records[0] != test.want {
			t.Errorf("%s: %q\nsays %s\nwith %q: %q, %s\nwant %q", test.args, test.input, first.said(), advice, got.records, got.said(), test.want)
		}
	}
}

func TestValidate_NamesOnlyTheFormatForAColumnOfLines(t *testing.T) {
	if _, err := parsed(t, "--key-column", "id"); err == nil || strings.Contains(err.Error(), "--value-column") {
		t.Error(err)
	}
}

func TestCompile_NamesThePathThatWorks(t *testing.T) {
	for path, line := range map[string]string{".客户.编号": `{"客户":{"编号":7}}`, ".x-trace-id": `{"x-trace-id":7}`, ".@id": `{"@id":7}`} {
		_, err := parsed(t, "--key", path)
		if err == nil {
			t.Fatalf("%s is accepted", path)
		}
		_, advice, _ := strings.Cut(err.Error(), "write '")
		if got := outcomeOf(t, strings.NewReader(line), "--key", strings.TrimSuffix(advice, "'")); !slices.Equal(got.records, []string{"7=" + line}) {
			t.Errorf("%v: %q", err, got.records)
		}
	}
}

func TestReader_RejectsAnEndlessLineAtItsLimit(t *testing.T) {
	for format, begin := range map[string]string{"lines": "", "csv": `a,"`, "envelope": "{", "raw": "", "json": `["`} {
		from := io.MultiReader(strings.NewReader(begin), io.LimitReader(&endless{line: "x"}, 16<<20), iotest.ErrReader(errors.New("read far beyond the limit")))
		if _, err := open(t, Sources{Stdin: from}, "--format", format).Next(t.Context()); err == nil || !strings.Contains(err.Error(), "is longer than") {
			t.Errorf("%s: %v", format, err)
		}
	}
}

func TestReader_RejectsEndlessInputThatIsNotKept(t *testing.T) {
	for _, test := range []struct{ args, begin, repeated, want string }{
		{"--format json", `{"a":`, " ", "whitespace"}, {"--format json", "[1,", "\n", "whitespace"}, {"--format csv --skip-lines 1", "", "x", "is longer than"},
	} {
		from := io.MultiReader(strings.NewReader(test.begin), io.LimitReader(&endless{line: test.repeated}, 16<<20), iotest.ErrReader(errors.New("read far beyond the limit")))
		r := open(t, Sources{Stdin: from}, strings.Fields(test.args)...)
		_, err := r.Next(t.Context())
		if err == nil {
			_, err = r.Next(t.Context())
		}
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v", test.args, err)
		}
	}
}
