package input

import (
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// Each remedy is a flag that the message must name, and the first record with it.
func TestReader_SendsNothingOfWhatItWouldMisread(t *testing.T) {
	const statement = "date,payee,amount\n2026-03-10,Shop,1.50\n2026-03-11,Cafe,2.50\n"
	const payment = `{"date":"2026-03-10","payee":"Shop","amount":"1.50"}`
	type remedies map[string]string
	for _, test := range []struct {
		args, input string
		remedies    remedies
	}{
		{"", "{\n\"a\": 1\n}\n", remedies{"--format json": `{"a":1}`, "--format lines": "{"}},
		{"--skip-lines 1", "title\n[[1,\n2]]\n", remedies{"--format lines": "[[1,"}},
		{"-K ,", "[1,2],v\n", remedies{"--format lines": "[1=2],v"}},
		{"", "a\rb\r", remedies{`-D \r`: "a", "--format lines": "a\rb\r"}},

		{objects, "n,v\n1,25,\n3,75,\n", remedies{"--field-separator ,": `{"n":"1","v":"25"}`}},
		{objects + " --csv-header", "Stock\nn;v\n1;tea\n", remedies{"--skip-lines 1": tea}},
		{objects, "n|^v\n1|^tea\n", remedies{"--field-separator |^": tea, "--field-separator |": `{"n":"1","^v":"^tea"}`}},
		{"--format tsv --value-column 1", "59.33,18.07\n", remedies{"--field-separator ,": "59.33", `--field-separator \t`: "59.33,18.07"}},
		{objects, "ann,ann@example.org\nbob,b@example.com\n", remedies{"--csv-header": `{"ann":"bob","ann@example.org":"b@example.com"}`}},
		{objects, "a,2026-03-02\nb,2026-03-03\n", remedies{"--csv-header": `{"a":"b","2026-03-02":"2026-03-03"}`}},
		{objects + " --columns n,v", "N,V\n1,tea\n", remedies{"--csv-header": tea}},
		{objects, "\"n,v\"\r\n\"1,tea\"\r\n", remedies{"--quotes rows": tea}},
		{objects, "\"n;v\"\n\"1;\"\"a;\"\n\"b\"\"\"\n\"2;c\"\n", remedies{"--quotes rows": `{"n":"1","v":"a;\nb"}`}},
		{objects, "n,v,n\n1,tea,2\n", remedies{"--csv-header --columns ,,NAME": `{"n":"1","v":"tea","NAME":"2"}`}},
		{objects + " --number-columns v", "n;v\n1;5\n2;1.375\n", remedies{"--decimal-sign ,": `{"n":"1","v":5}`}},
		{objects + " --number-columns v", "n;v\n1;0.5\n2;0,5\n3;1.375\n", remedies{"--decimal-sign .": `{"n":"1","v":0.5}`}},
		{objects + " --number-columns v", "n,v\n1,12.500\n2,\"3,2\"\n3,0.5\n", remedies{"--decimal-sign ,": `{"n":"1","v":12500}`}},

		{objects, "Statement\nof March\nof Example Ltd\n\n" + statement, remedies{"--skip-lines 4": payment}},
		{objects, "Statement,,\nof March,,\nof Example Ltd,,\n,,\n" + statement, remedies{"--skip-lines 4": payment}},
		{objects, "Holder,Example\nPeriod,March\nCurrency,EUR\n" + statement + "End\n", remedies{"--skip-lines 3": payment}},
		{objects, "Holder,Example,\nPeriod,March,\n" + statement, remedies{"--skip-lines 2": payment}},
		{objects, "Doe, John\nRome, Italy\n" + strings.ReplaceAll(statement, ",", ";"), remedies{"--skip-lines 2": payment}},
		{objects + " --field-separator ,", "Statement\nof March\n" + statement, remedies{"--skip-lines 2": payment}},
	} {
		args := strings.Fields(test.args)
		for _, from := range []io.Reader{strings.NewReader(test.input), iotest.OneByteReader(strings.NewReader(test.input))} {
			got := outcomeOf(t, from, args...)
			if len(got.records) > 0 {
				t.Errorf("%s: %q from %T has sent %q", test.args, test.input, from, got.records)
			}
			said := strings.NewReplacer("'", "", `"`, "").Replace(got.said())
			for flags := range test.remedies {
				if !strings.Contains(said, flags) {
					t.Errorf("%s: %q from %T does not name %s: %s", test.args, test.input, from, flags, got.said())
				}
			}
		}

		for flags, want := range test.remedies {
			got := outcomeOf(t, strings.NewReader(test.input), append(args, strings.Fields(flags)...)...)
			if len(got.records) == 0 || got.records[0] != want {
				t.Errorf("%s %s: %q gives %q, %s; want %s", test.args, flags, test.input, got.records, got.said(), want)
			}
		}
	}
}

func TestReader_ReadsWhatTheSampleShows(t *testing.T) {
	const numbers = objects + " --json-columns v --number-columns v"
	for _, test := range []struct {
		args, input string
		want        string // all records, separated by " ¶ "
		problem     string // a part of the only one
	}{
		{objects, "n,v\n1,tea,\nn,v\n,\n1,tea,\n", tea + " ¶ " + tea, ""},
		{objects, "n,v\n2,1,\n1,tea\n1,tea\n", tea + " ¶ " + tea, ":2: the row has 3 fields"},
		{objects, "n,v\n1,tea,\n2,1,,\n", tea, ":3: the row has 4 fields"},
		{objects + " --csv-header --pad-rows --columns ,,", "n,v\n1,tea\n1,tea,\n", tea + " ¶ " + tea, ""},
		{"--format csv", "k,v\nk,1,\n", "k=v", ":2: the row has 3 fields"},
		{"--format csv --pad-rows --columns key,value,", "k,v\nk,1,\nk,1,250\n", "k=v ¶ k=1", `:3: column 3 has "250"`},
		{"--format csv --csv-header", "key,value,\nk,v,\nk,1,250\n", "k=v", `:3: column 3 has "250"`},
		{"--format tsv --value-json --crlf strip", "n\tv\r\n1\ttea\t\r\n1\ttea\t\r\n", tea + " ¶ " + tea, ""},
		{objects, "n,v\n\"1\"\t,\"tea\"\t\n", tea, ""},

		{numbers, "n;v\na;1.375\nb;0.25\n", `{"v":1.375} ¶ {"v":0.25}`, ""},
		{numbers, "n;v\na;1.375\nb;0,25\nc;2,125\n", `{"v":1375} ¶ {"v":0.25} ¶ {"v":2.125}`, ""},
		{numbers, "n\tv\na\t1,375\nb\t1,000,000\n", `{"v":1375} ¶ {"v":1000000}`, ""},
		{numbers, "n,v\na,\"1,375\"\nb,2.5\n", `{"v":1375} ¶ {"v":2.5}`, ""},
		{numbers, "n;v\na;1\n" + strings.Repeat("\n", 100) + "b;0.375\nc;1.375\n", `{"v":1} ¶ {"v":0.375} ¶ {"v":1.375}`, ""},
		{numbers, "n;v\na;0.5\n" + strings.Repeat("\n", 100) + "b;0,5\nc;1.375\n", `{"v":0.5} ¶ {"v":0.5}`, "--decimal-sign"},
		{numbers, "n;v\n0.5;1.375\n", "", "--decimal-sign"},
		{numbers, "n;v\na;1.2.3\nb;1.375\n", "", "--decimal-sign"},

		{objects, "\"order\nnumber\",v\r1,tea\r", `{"order\nnumber":"1","v":"tea"}`, ""},
		{"--format tsv --value-json", "n\t\"a\nb\nc\"\r1\ttea\r", `{"n":"1","a\nb\nc":"tea"}`, ""},
		{objects, "\"a\nb\",v\r\n1,t\rea\r\n", `{"a\nb":"1","v":"t\rea"}`, ""},

		{objects + " --columns n,v", "1,tea\n,\n1,tea\n", tea + " ¶ " + tea, ""},
		{objects + " --columns n,v", "1;tea;\n", tea, ""},
		{objects + " --columns n,v --csv-header", "a,a\n1,tea\na,a\n", tea, ""},
		{objects + " --columns n,v --skip-lines 1", "a,b\n1,tea\n", tea, ""},
		{objects + " --columns n,v", "1,tea,x\n", "", "but --columns has 2"},
		{"--format csv --columns n,v --key-column v", "1,tea\n", "tea=" + tea, ""},
		{"--format csv --columns value,key", "tea,1\n", "1=tea", ""},
		{numbers + " --columns n,v", "a;1,375\nb;2,5\n", `{"v":1.375} ¶ {"v":2.5}`, ""},

		{"--skip-lines 2", "a\nb\nc\nd\n", "c ¶ d", ""},
		{"--skip-lines 1 --record-start ^e", "e0\ne1\n x\ne2\n", "e1\n x ¶ e2", ""},
		{"-K :", "[12:30] up\n", "[12=30] up", ""},
		{objects, ",v\n0,a\n1,b\n,v\n0,c\n", `{"v":"a"} ¶ {"v":"b"} ¶ {"v":"c"}`, ""},
		{objects, "id,$amount\n1,$5\n", `{"id":"1","$amount":"$5"}`, ""},
		{objects, "rate%;n\n5%;2\n", `{"rate%":"5%","n":"2"}`, ""},
		{objects, "n,Mail (as me@example.org)\n1,a@example.org\n", `{"n":"1","Mail (as me@example.org)":"a@example.org"}`, ""},
		{objects, "\"Last, First\"\n\"Doe, John\"\n", `{"Last, First":"Doe, John"}`, ""},
	} {
		for _, from := range []io.Reader{strings.NewReader(test.input), iotest.OneByteReader(strings.NewReader(test.input))} {
			got := outcomeOf(t, from, strings.Fields(test.args)...)
			hasProblem := len(got.problems) == min(len(test.problem), 1) && strings.Contains(got.said(), test.problem)
			if strings.Join(got.records, " ¶ ") != test.want || !hasProblem {
				t.Errorf("%s: %q from %T:\ngot  %q, %s\nwant %s, %s", test.args, test.input, from, got.records, got.said(), test.want, test.problem)
			}
		}
	}
}

func TestReader_GoesOnWithTheFileAfterARefusedOne(t *testing.T) {
	files := []string{written(t, "a", []byte("title\na\n")), written(t, "b", []byte("title\n[\n1\n]\n")), written(t, "c", []byte("title\nc\nd\n"))}
	got := all(t, open(t, Sources{Files: files}, "--skip-lines", "1"))
	compare(t, "three files", got, []string{v("a"), "read " + files[1] + ": multi-line JSON begins at line 2", v("c"), v("d")})
}

func TestReader_ReadsDatesInTheGivenOrder(t *testing.T) {
	for _, test := range []struct{ order, text, want string }{
		{"dmy", "25/11/2026 09:00:10", "2026-11-25T09:00:10Z"},
		{"dmy", "1.2.2026", "2026-02-01T00:00:00Z"},
		{"mdy", "1/2/2026, 9:05 PM", "2026-01-02T21:05:00Z"},
		{"mdy", "01-31-2001 10:00+01:00", "2001-01-31T09:00:00Z"},
		{"mdy", "2026-03-02", "2026-03-02T00:00:00Z"},
		{"mdy", "25/11/2026", "is not a date in the order mdy"},
		{"", "25/11/2026", "add --date-order dmy"},
		{"", "01/02/2026", "--date-order dmy or --date-order mdy"},
	} {
		for args, input := range map[string]string{objects + " --timestamp-column t": "n;t\nx;" + test.text, "--timestamp .t": `{"t":"` + test.text + `"}`} {
			record, err := open(t, Sources{Stdin: strings.NewReader(input)}, append(strings.Fields(args), "--time-zone=UTC", "--date-order="+test.order)...).Next(t.Context())
			if err == nil {
				err = errors.New(record.Timestamp.UTC().Format(time.RFC3339))
			}
			if !strings.Contains(err.Error(), test.want) {
				t.Errorf("%s with %q: got %v, want %s", input, test.order, err, test.want)
			}
		}
	}
}

func TestReader_WaitsOneSecondForTheSampleOfAPipe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, to := io.Pipe()
		defer to.Close()
		go io.WriteString(to, "n,v\n1,tea\n")

		began := time.Now()
		record, err := open(t, Sources{Stdin: from}, strings.Fields(objects)...).Next(t.Context())
		if err != nil || string(record.Value) != tea || time.Since(began) != time.Second {
			t.Errorf("got %+v, %v after %v", record, err, time.Since(began))
		}
	})
}

// readStream returns the values of a stream, and its Reader.
func readStream(t *testing.T, s Stream, content, args string) (values []string, r *Reader, failed error) {
	t.Helper()
	s.Reader = strings.NewReader(content)
	s.Warnings = new(WarningSet)
	s.SwapColumnNames = func([]string) []string { return nil }
	r = open(t, Sources{Stream: &s}, strings.Fields(args)...)
	for {
		switch record, err := r.Next(t.Context()); err {
		case nil:
			values = append(values, string(record.Value))
		case io.EOF:
			return values, r, failed
		default:
			failed = err
			values = append(values, "bad")
		}
	}
}

func TestStream_DecidesTheSameAfterARestartAtAnyLine(t *testing.T) {
	const args = objects + " --number-columns v"
	for content, want := range map[string]string{
		"n;v\na;1,375;\nb;0,5;\nc;2.250;\n": `{"n":"a","v":1.375} {"n":"b","v":0.5} {"n":"c","v":2250}`,
		"n;v\na;1\nb;1;\nc;2;\n":            `{"n":"a","v":1} bad bad`,

		"n,v\na,15.000\nb,\"0,5\"\nc,1.250\n": `{"n":"a","v":15000} {"n":"b","v":0.5} {"n":"c","v":1250}`,
		",v\n4,1\n5,2\n6,3\n":                 `{"index":"4","v":1} {"index":"5","v":2} {"index":"6","v":3}`,
		",v\n1,1\n2,2\n1,3\n":                 `{"v":1} {"v":2} {"v":3}`,
	} {
		whole, first, _ := readStream(t, Stream{}, content, args)
		if strings.Join(whole, " ") != want {
			t.Fatalf("%q: got %q, want %s", content, whole, want)
		}

		lines := strings.SplitAfter(content, "\n")
		for done := 1; done < len(whole)+1; done++ {
			s := Stream{LinesBefore: uint64(done), Finished: uint64(done)}
			stored, _ := json.Marshal(first.PreambleAfter(s.Finished))
			if err := json.Unmarshal(stored, &s.Preamble); err != nil {
				t.Fatal(err)
			}
			if rest, _, _ := readStream(t, s, strings.Join(lines[done:], ""), args); !slices.Equal(rest, whole[done-1:]) {
				t.Errorf("%q after line %d, with %s: got %q, want %q", content, done, stored, rest, whole[done-1:])
			}
		}
	}
}

func TestStream_RefusesOnlyAFileThatWasNotBegun(t *testing.T) {
	for args, content := range map[string]string{"": "[\n1\n]\n", objects: "a,2026-03-02\nb,2026-03-03\nc,2026-03-04\n"} {
		_, r, err := readStream(t, Stream{}, content, args)
		if !errors.As(err, new(*text.ReadError)) || r.FinishedLines() != 0 {
			t.Errorf("%q: %v, with %d finished lines; want a refusal and none", content, err, r.FinishedLines())
		}
		if rest, _, err := readStream(t, Stream{Finished: 2}, content, args); err != nil || len(rest) != 1 {
			t.Errorf("%q after line 2: got %q, %v; want the last record", content, rest, err)
		}
	}
}
