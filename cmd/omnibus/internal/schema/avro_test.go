package schema_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

const amount = `{"type":"record","name":"Amount","fields":[{"name":"q","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":3}}]}`

func TestProduce_AdvisesAvroJSONWhereItFits(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	flags := " --register -q --value-schema " + w.file("amount.avsc", amount)
	for topic, test := range map[string]struct{ line, want string }{
		"digit": {`{"q":"7"}`, "0.055"}, "digits": {`{"q":"100"}`, "3223.600"}, "bytes": {`{"q":"\u00ff\u0000"}`, "-0.256"},
	} {
		if r := w.run(test.line, "produce plain"+flags); !strings.Contains(r.Err, "--avro-json") {
			t.Errorf("%s: no advice in %q", test.line, r.Err)
		}
		if r := w.run(test.line, "produce "+topic+flags+" --avro-json"); r.Code != cli.ExitOK || r.Err != "" || w.read(topic) != `{"q":`+test.want+"}\n" {
			t.Errorf("%s: code %d, %s, %s; want %s", test.line, r.Code, r.Err, w.read(topic), test.want)
		}
	}
	if r := w.run(`{"q":7}`+"\n"+`{"q":"123456.789"}`, "produce plain"+flags); r.Code != cli.ExitOK || r.Err != "" {
		t.Errorf("numbers that are not Avro's JSON: code %d, %s", r.Code, r.Err)
	}
}

func TestProduce_SendsAContainerFileByItsOwnSchema(t *testing.T) {
	t.Parallel()
	var content bytes.Buffer
	writer, err := ocf.NewWriter(&content, avro.MustParse(amount))
	if err != nil || writer.Encode(map[string]any{"q": 0.055}) != nil || writer.Close() != nil {
		t.Fatal(err)
	}
	w := newWorld(t)
	file := w.file("amounts.avro", content.String())
	if r := w.run("", "produce t "+file+" --register --value-schema "+file); r.Code != cli.ExitUsage || !strings.Contains(r.Err, "--format avro") {
		t.Errorf("without --format: code %d, %s", r.Code, r.Err)
	}
	r := w.run("", "produce t "+file+" --format avro --key .q --register --value-schema "+file)
	if got := w.read("t", "--key-separator", "="); r.Code != cli.ExitOK || got != `0.055={"q":0.055}`+"\n" {
		t.Errorf("code %d, %q\n%s", r.Code, got, r.Err)
	}
}

func TestProduce_WarnsOfAvroTimesInAnotherCentury(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	flags := " --register -q --value-schema " + w.file("stay.avsc", `{"type":"record","name":"a.Stay","fields":[
		{"name":"day","type":["null",{"type":"int","logicalType":"date"}],"default":null},
		{"name":"at","type":{"type":"array","items":{"type":"long","logicalType":"timestamp-millis"}},"default":[]},
		{"name":"next","type":["null","a.Stay"],"default":null},{"name":"n","type":"long","default":0}]}`)
	for line, want := range map[string]string{
		`{"day":251231}`: "251231 in day is in the year 2657", `{"next":{"day":{"int":45000}}}`: "year 2093",
		`{"at":[1767225600000,251231235959]}`: "year 1977", `{"at":[45000]}`: "year 1970",
		`{"day":20453,"n":251231}`: "", `{"day":-7000,"at":[0,473385600000]}`: "", `{"day":2932896}`: "", `{"day":"2657-01-01"}`: "",
	} {
		if r := w.run(line+"\n"+line, "produce t"+flags); r.Code != cli.ExitOK || strings.Count(r.Err, "\n") != min(len(want), 1) || !strings.Contains(r.Err, want) {
			t.Errorf("%s: code %d, %q; want %q", line, r.Code, r.Err, want)
		}
	}
}

func TestProduce_WarnsOfAUnionAsKey(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	flags := " --register --avro-json --value-schema " + w.file("k.avsc", `{"type":"record","name":"K","fields":[{"name":"k","type":["null","string"]}]}`)
	for key, warns := range map[string]bool{"--key .k": true, "--header h=.k": true, "--key .k.string": false} {
		if r := w.run(`{"k":{"string":"a"}}`, "produce unions "+key+flags); r.Code != cli.ExitOK || strings.Contains(r.Err, "append .string") != warns {
			t.Errorf("%s: code %d, %s", key, r.Code, r.Err)
		}
	}
}

func TestProduce_ReadsTheBooleansOfDatabases(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	schema := w.file("b.avsc", `{"type":"record","name":"B","fields":[{"name":"a","type":"boolean"},{"name":"b","type":"boolean"}]}`)
	for topic, row := range map[string]string{"postgres": "t,f", "mysql": "1,0"} {
		r := w.run("a,b\n"+row+"\n", "produce "+topic+" --register --format csv --csv-header --value-schema "+schema)
		if r.Code != cli.ExitOK || w.read(topic) != `{"a":true,"b":false}`+"\n" {
			t.Errorf("%s: code %d, %s, %s", row, r.Code, r.Err, w.read(topic))
		}
	}
}

const visitTimes = `{"type":"record","name":"V","fields":[
	{"name":"hash","type":["null","bytes"],"default":null},
	{"name":"clock","type":["null",{"type":"int","logicalType":"time-millis"}],"default":null},
	{"name":"day","type":["null",{"type":"int","logicalType":"date"}],"default":null},
	{"name":"at","type":["null",{"type":"long","logicalType":"timestamp-millis"}],"default":null}]}`

func TestProduce_RejectsTextThatATypeReadsInTwoWays(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	flags := " --register -q --value-schema " + w.file("v.avsc", visitTimes)
	for i, test := range []struct{ flags, in, refusal, advised, want string }{
		{"--format csv", "hash\n\\xdeadbeef\n", "could be hexadecimal", "--avro-json", `"hash":"\\xdeadbeef"`},
		{"", `{"hash":"id\\x00\\xFFz"}`, "could be hexadecimal", "--avro-json", `"hash":"id\\x00\\xFFz"`},
		{"", `{"hash":"\u0001\\xFF"}`, "", "", `\\xFF"`},
		{"", `{"hash":"\\x"}`, "could be hexadecimal", "--avro-json", `"hash":"\\x"`},
		{"", `{"hash":"0xCAFE"}`, "could be hexadecimal", "--avro-json", `"hash":"0xCAFE"`},
		{"--format csv", "clock\n93000\n", "without colons", "--avro-json", `"clock":"00:01:33"`},
		{"--format csv", "clock\n093000\n", "without colons", "", ""},
		{"", `{"clock":"1430"}`, "without colons", "", ""},
		{"", `{"clock":93000,"hash":"\\xyz"}`, "", "", `"clock":"00:01:33"`},
		{"--format csv", "clock\n52200000\n", "", "", `"clock":"14:30:00"`},

		{"--format csv", "day\n01/31/2001\n", "--date-order mdy", "--date-order mdy", `"day":"2001-01-31"`},
		{"", `{"day":"1.2.2026"}`, "--date-order dmy", "--date-order dmy", `"day":"2026-02-01"`},
		{"--format csv --time-zone +01:00", "at\n25/11/2026 09:00:10\n", "--date-order dmy", "--date-order dmy", `"at":"2026-11-25T08:00:10Z"`},
		{"--time-zone UTC", `{"at":"11/25/2026 9:00 PM"}`, "--date-order mdy", "--date-order mdy", `"at":"2026-11-25T21:00:00Z"`},
		{"--date-order mdy", `{"day":"25/11/2026"}`, "not a date in the order mdy", "", ""},
	} {
		topic := fmt.Sprint("t", i)
		line := "produce " + topic + flags + " " + test.flags
		if test.refusal != "" {
			if r := w.run(test.in, line); r.Code != cli.ExitBadInput || !strings.Contains(r.Err, test.refusal) {
				t.Errorf("%q: code %d, %s; want %q", test.in, r.Code, r.Err, test.refusal)
			}
		}
		if test.want == "" {
			continue
		}
		r := w.run(test.in, line+" "+test.advised)
		if got := w.read(topic); r.Code != cli.ExitOK || strings.Count(got, "\n") != 1 || !strings.Contains(got, test.want) {
			t.Errorf("%q with %q: code %d, %s, %s; want %s", test.in, test.advised, r.Code, r.Err, got, test.want)
		}
	}
}
