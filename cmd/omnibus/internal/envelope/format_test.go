package envelope

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
)

// stored returns the records of the samples, in the order of the file from a topic.
func stored() []omnibus.Record {
	text := func(s string) []byte { return []byte(s) }
	long := text(strings.Repeat("worth compressing ", 20))
	return []omnibus.Record{
		{Partition: omnibus.At(0), Timestamp: time.UnixMilli(1700000000000), Key: text("42"), Value: text("a plain text"), Headers: []omnibus.Header{
			{Key: "trace", Value: text("abc")}, {Key: "trace"}, {Key: "empty", Value: text("")}, {Key: "binary", Value: text("\xff\x00\xfe")},
		}},
		{Partition: omnibus.At(0), Timestamp: time.UnixMilli(1700000000002), Key: text(""), Value: text("")},
		{Partition: omnibus.At(0), Timestamp: time.UnixMilli(1700000000004), Key: text("\x00\xff"), Value: text("\xc0\xc1\xc2\xff")},
		{Partition: omnibus.At(0), Timestamp: time.UnixMilli(4102444799999), Key: text("json"), Value: text(`{"id":1,"a":[1,2.50,{"b":null}]}`),
			Headers: []omnibus.Header{{Key: "\xff", Value: text("x")}}},
		{Partition: omnibus.At(0), Timestamp: time.UnixMilli(1700000000006), Key: text("long"), Value: long},
		{Partition: omnibus.At(1), Timestamp: time.UnixMilli(1700000000001), Value: text("no key")},
		{Partition: omnibus.At(1), Timestamp: time.UnixMilli(1700000000003), Key: text("tombstone")},
		{Partition: omnibus.At(1), Timestamp: time.UnixMilli(0), Key: text("日本"), Value: text("quotes \" and \\ and \n lines, \x00 and 😀")},
		{Partition: omnibus.At(1), Timestamp: time.UnixMilli(1700000000007), Key: text("long"), Value: long},
	}
}

// sample returns the lines of a file of testdata.
func sample(t *testing.T, name string) [][]byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return bytes.Split(bytes.TrimSuffix(text, []byte{'\n'}), []byte{'\n'})
}

// Users keep their files: the current version must read the files of every earlier version, with the same result.
func TestEnvelopesOfFormat1AreRead(t *testing.T) {
	lines, want := sample(t, "format-1.ndjson"), stored()
	if len(lines) != len(want) {
		t.Fatalf("%d lines, want %d", len(lines), len(want))
	}
	for i, line := range lines {
		want[i].Topic = "copies"
		var d Decoder
		if got, err := d.Decode(line); err != nil || !same(got, want[i]) || !d.WasConsumedRecord() {
			t.Errorf("%s\nread %+v, %v\nwant %+v", line, got, err, want[i])
		}
	}
}

func TestDeadLettersOfFormat1AreRead(t *testing.T) {
	records := stored()
	raw := func(line uint64, file string, text []byte) DeadLetter {
		return DeadLetter{Raw: true, Record: omnibus.Record{Value: text}, File: file, Line: line, Class: "bad_input"}
	}
	doubtful := func(line uint64, r omnibus.Record) DeadLetter {
		return DeadLetter{Record: r, File: "standard input", Line: line, Class: "timeout", Attempts: 1, InDoubt: true}
	}
	want := []DeadLetter{
		raw(1, "bad.txt", []byte("no: JSON")),
		raw(2, "bad.txt", []byte("{\"value\":\"\xff\xfe\"}")),
		raw(3, "bad.txt", []byte(`{"key":"k","nope":1,"value":"v"}`)),
		raw(1, "long.txt", nil),
		raw(2, "pairs.txt", []byte("")),
		raw(3, "pairs.txt", []byte("no separator")),
		{Record: records[4], File: "envelopes-in.ndjson", Line: 8, Class: "too_large"},
		doubtful(2, records[0]), doubtful(4, records[1]), doubtful(6, records[2]), doubtful(3, records[5]), doubtful(5, records[6]),
		{Record: records[3], File: "standard input", Line: 8, Class: "timeout"},
		{Record: records[7], File: "standard input", Line: 7, Class: "timeout"},
	}
	lines := sample(t, "format-1-failures.ndjson")
	if len(lines) != len(want) {
		t.Fatalf("%d lines, want %d", len(lines), len(want))
	}
	for i, line := range lines {
		want := want[i]
		want.Record.Topic = "orders"
		got, err := new(Decoder).DecodeDeadLetter(line)
		if err != nil || !same(got.Record, want.Record) || got.Raw != want.Raw || got.File != want.File || got.Line != want.Line ||
			got.Class != want.Class || got.Attempts != want.Attempts || got.InDoubt != want.InDoubt || got.Error == "" {
			t.Errorf("%s\nread %+v, %v\nwant %+v", line, got, err, want)
		}
	}
}

func TestDeadLettersOfFormat2AreReadAndWritten(t *testing.T) {
	line := sample(t, "format-2-failures.ndjson")[0]
	got, err := new(Decoder).DecodeDeadLetter(line)
	if err != nil || !got.Raw || !got.SingleValue || string(got.Record.Value) != "[1,2]" {
		t.Fatalf("read %+v, %v", got, err)
	}
	if again := AppendDeadLetter(nil, &got); !bytes.Equal(again, line) {
		t.Errorf("wrote %s\nwant  %s", again, line)
	}
}

func TestDeadLettersOfFormat3AreReadAndWritten(t *testing.T) {
	line := sample(t, "format-3-failures.ndjson")[0]
	got, err := new(Decoder).DecodeDeadLetter(line)
	if err != nil || !got.AutoTimestamp || got.Record.Timestamp.IsZero() {
		t.Fatalf("read %+v, %v", got, err)
	}
	if again := AppendDeadLetter(nil, &got); !bytes.Equal(again, line) {
		t.Errorf("wrote %s\nwant  %s", again, line)
	}
}

func TestLinesOfALaterFormatAreRefusedByIt(t *testing.T) {
	for line, want := range map[string]string{
		`{"version":1,"value":"v"}`:                     "",
		`{"version":4,"content":"v"}`:                   "the line has format 4, and this version of omnibus reads formats up to 3",
		`{"version":4,"value":"v","retries":[1,2,3]}`:   "the version that wrote it, or a later one",
		`{"version":"two","value":"v"}`:                 `"version" is a string`,
		`{"value":"v","headers":[{"version":1}]}`:       "unknown field",
		`{"value":"v","version":1,"version":1}`:         "appears twice",
		`{"version":0,"value":"v","raw":"r","line":-1}`: `"version" is 0`,
	} {
		_, err := new(Decoder).DecodeDeadLetter([]byte(line))
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %v, want %q", line, err, want)
		}
	}
}
