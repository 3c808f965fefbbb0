package input

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
)

// readCase is an input and all of its records, separated by " ¶ ". It has no bad input and no note.
type readCase struct{ args, input, want string }

func checkRead(t *testing.T, cases []readCase) {
	t.Helper()
	for _, c := range cases {
		for _, from := range []io.Reader{strings.NewReader(c.input), iotest.OneByteReader(strings.NewReader(c.input))} {
			got := outcomeOf(t, from, strings.Fields(c.args)...)
			if strings.Join(got.records, " ¶ ") != c.want || got.said() != "" {
				t.Errorf("%s: %q from %T:\ngot  %q, %s\nwant %s", c.args, c.input, from, got.records, got.said(), c.want)
			}
		}
	}
}

func TestReader_BelievesTheFlags(t *testing.T) {
	const both = objects + " --csv-header --field-separator "
	checkRead(t, []readCase{
		{objects + " --csv-header", "team,1999\nred,none\nblue,4\n", `{"team":"red","1999":"none"} ¶ {"team":"blue","1999":"4"}`},
		{objects + " --csv-header", "# id,v\nx,y\n1,2\n", `{"# id":"x","v":"y"} ¶ {"# id":"1","v":"2"}`},
		{both + ",", "<html>\n<b>x</b>\n", `{"<html>":"<b>x</b>"}`},
		{both + "|", "a|b\n--|\n", `{"a":"--","b":""}`},
		{both + ",", "tags\na;b\nc;d\n", `{"tags":"a;b"} ¶ {"tags":"c;d"}`},
	})
}

func TestReader_RefusesNothingForItsFirstLinesAlone(t *testing.T) {
	checkRead(t, []readCase{
		{"", "[\n  'a',\n]\nready\n", "[ ¶   'a', ¶ ] ¶ ready"},
		{"", "{\n\"port\": 80\n}\nready\n", `{ ¶ "port": 80 ¶ } ¶ ready`},
		{"", "{\"cut\":\n{\"a\":1}\n{\"a\":2}\n", `{"cut": ¶ {"a":1} ¶ {"a":2}`},
		{`--record-start ^\S`, "{\n x: 1\n}\nready\n", "{\n x: 1 ¶ } ¶ ready"},
		{"-K ,", "[1,2],v\na,b\nc,d\n", "[1=2],v ¶ a=b ¶ c=d"},

		{objects, "<SYMBOL>;<NOTE>\nXY;<b>up</b>\n", `{"<SYMBOL>":"XY","<NOTE>":"<b>up</b>"}`},
		{objects, "<SYMBOL>\nXY\n", `{"<SYMBOL>":"XY"}`},
		{objects, "{\nopen\n", `{"{":"open"}`},
		{objects, "Pos.;Artikel\n1.;Tee\n2.;Reis\n", `{"Pos.":"1.","Artikel":"Tee"} ¶ {"Pos.":"2.","Artikel":"Reis"}`},
		{objects, "a^|b\n1^|x\n2|y\n3|z\n", `{"a^":"1^","b":"x"} ¶ {"a^":"2","b":"y"} ¶ {"a^":"3","b":"z"}`},
	})

	for _, input := range []string{"10,v\n5,a\nlow,b\nhigh,c\n", "n,2026-03-02\na,2026-03-03\nb,open\nc,open\n"} {
		if got := outcomeOf(t, strings.NewReader(input), strings.Fields(objects)...); len(got.records) != 3 {
			t.Errorf("%q: got %q, %s; want 3 records", input, got.records, got.said())
		}
	}
}

func TestReader_WaitsForTheLineAfterABraceInAPipe(t *testing.T) {
	for second, wantsRecord := range map[string]bool{"port: 80\n": true, "\"port\": 80,\n": false} {
		synctest.Test(t, func(t *testing.T) {
			from, to := io.Pipe()
			defer to.Close()
			go func() {
				io.WriteString(to, "{\n")
				time.Sleep(time.Minute)
				io.WriteString(to, second)
			}()

			_, err := open(t, Sources{Stdin: from}).Next(t.Context())
			if (err == nil) != wantsRecord || IsRefusal(err) == wantsRecord {
				t.Errorf("%q: got %v", second, err)
			}
		})
	}
}

// onRead calls a function before each read.
type onRead struct {
	io.Reader
	call func()
}

func (r onRead) Read(p []byte) (int, error) {
	r.call()
	return r.Reader.Read(p)
}

// Package follow commits the finished lines whenever more text is asked for.
func TestStream_DoesNotFinishALineThatWaitsForItsSample(t *testing.T) {
	var r *Reader
	text := onRead{iotest.OneByteReader(strings.NewReader("{\nport: 80\n}\n")), func() {
		if r != nil && r.FinishedLines() > r.Count() {
			t.Errorf("%d lines are finished after %d records", r.FinishedLines(), r.Count())
		}
	}}
	r = open(t, Sources{Stream: &Stream{Reader: text, Warnings: new(WarningSet)}})
	if record, err := r.Next(t.Context()); err != nil || string(record.Value) != "{" {
		t.Errorf("got %+v, %v", record, err)
	}
}

func TestReader_KeepsAnUnnamedFirstColumnUnlessItCountsTheRows(t *testing.T) {
	checkRead(t, []readCase{
		{objects, "\"\",\"v\"\n\"2\",\"a\"\n\"5\",\"b\"\n", `{"index":"2","v":"a"} ¶ {"index":"5","v":"b"}`},
		{objects, ",v\n0,a\n1,b\n977,c\n", `{"index":"0","v":"a"} ¶ {"index":"1","v":"b"} ¶ {"index":"977","v":"c"}`},
		{objects, ",v\nFiat 128,1\n", `{"index":"Fiat 128","v":"1"}`},
		{objects, ",v\n1,a\n\n3,b\n", `{"index":"1","v":"a"} ¶ {"index":"3","v":"b"}`},
		{objects, ",v\n0,\"a\nb\"\n2,c\n", `{"index":"0","v":"a\nb"} ¶ {"index":"2","v":"c"}`},
		{objects, ",v\n1,a\n0,b\n", `{"index":"1","v":"a"} ¶ {"index":"0","v":"b"}`},
		{objects, ",v\n001,a\n002,b\n", `{"index":"001","v":"a"} ¶ {"index":"002","v":"b"}`},
		{objects + " --number-columns index", ",v\n0,a\n", `{"index":0,"v":"a"}`},
		{objects + " --key-column index", ",v\n7,a\n", `7={"v":"a"}`},
		{objects + " --json-columns v", ",v\n7,a\n", `{"v":"a"}`},

		{objects, ",v\n0,\"a\nb\"\n\n1,c\n0,d\n", `{"v":"a\nb"} ¶ {"v":"c"} ¶ {"v":"d"}`},
		{objects, ",v\n,a\n,b\n", `{"v":"a"} ¶ {"v":"b"}`},
	})
}

func TestStream_RejectsARowThatStopsCountingAfterARestartAtAnyLine(t *testing.T) {
	lines := []string{",v\n"}
	for n := range 110 {
		lines = append(lines, fmt.Sprintf("%d,a\n", n))
	}
	lines = append(lines, "57,lower\n", "111,b\n", "\n", "112,c,d\n", "113,e\n", "115,higher\n")
	want := append(slices.Repeat([]string{`{"v":"a"}`}, 110), "bad", `{"v":"b"}`, "bad", `{"v":"e"}`, "bad")

	whole, first, _ := readStream(t, Stream{}, strings.Join(lines, ""), objects)
	if !slices.Equal(whole, want) {
		t.Fatalf("got %q, want %q", whole, want)
	}
	for done := 105; done < len(lines); done++ {
		s := Stream{LinesBefore: uint64(done), Finished: uint64(done)}
		first.ForgetBefore(s.Finished)
		stored, _ := json.Marshal(first.PreambleAfter(s.Finished))
		if err := json.Unmarshal(stored, &s.Preamble); err != nil {
			t.Fatal(err)
		}

		rest, _, _ := readStream(t, s, strings.Join(lines[done:], ""), objects)
		if len(rest) == 0 || !slices.Equal(rest, want[len(want)-len(rest):]) {
			t.Errorf("after line %d, with %s: got %q", done, stored, rest)
		}
	}
}

func TestStream_ContinuesRowNumbersThatAnEarlierVersionHasNotStored(t *testing.T) {
	for _, surplus := range []string{"", `"surplus":0,`} {
		s := Stream{LinesBefore: 501, Finished: 501}
		stored := `{"table":{"separator":44,` + surplus + `"names":["","dg=="]},"width":2}`
		if err := json.Unmarshal([]byte(stored), &s.Preamble); err != nil {
			t.Fatal(err)
		}
		got, _, err := readStream(t, s, "500,a\n501,b\n0,c\n", objects)
		if strings.Join(got, "") != `{"v":"a"}{"v":"b"}{"v":"c"}` {
			t.Errorf("%s: got %q, %v", stored, got, err)
		}
	}
}

func TestReader_GivesAColumnOneDecimalSignBetweenCommas(t *testing.T) {
	const numbers = objects + " --json-columns v --number-columns v"
	checkRead(t, []readCase{
		{numbers, "n,v\na,1.500\nb,3.200.000\n", `{"v":1500} ¶ {"v":3200000}`},
		{numbers, "n,v\na,\"1.234,50\"\n" + strings.Repeat("\n", 100) + "b,1.234\n", `{"v":1234.50} ¶ {"v":1234}`},
		{numbers, "n,v\na,1.500\nb,2.250\n", `{"v":1.500} ¶ {"v":2.250}`},
		{numbers, "n,v\na,1.500\n" + strings.Repeat("\n", 100) + "b,0.25\nc,2.250\n", `{"v":1.500} ¶ {"v":0.25} ¶ {"v":2.250}`},
	})
}

func TestReader_DoubtsAFinalSeparatorOnlyIfEachRowMayHaveASplitNumber(t *testing.T) {
	checkRead(t, []readCase{
		{objects, "n,v\r\n1,tea,\r\n1,tea\r\n", tea + " ¶ " + tea},
		{objects, "n,v\n1,250,\n1,tea,\n", `{"n":"1","v":"250"} ¶ ` + tea},
		{objects, "n;v\n1;250;\n", `{"n":"1","v":"250"}`},
		{objects, "n,v\n\"1\",\"250\",\n", `{"n":"1","v":"250"}`},
		{objects, "n,v,w\n1,5,2.5,\n", `{"n":"1","v":"5","w":"2.5"}`},
		{objects + " --number-columns v --decimal-sign .", "n,v\n1,5,\n", `{"n":"1","v":5}`},
	})

	for _, rows := range []string{"fee,12,50,\ntax,3,7,\n", "fee,$2,400.10,\ntax,(1,000),\nsum,0,\n", "fee,-1,000,000,,\n"} {
		got := outcomeOf(t, strings.NewReader("item,amount,note\n"+rows), strings.Fields(objects)...)
		if len(got.records) > 0 || !strings.Contains(got.said(), "may be one number") {
			t.Errorf("%q: got %q, %s; want a refusal", rows, got.records, got.said())
		}
	}
}
