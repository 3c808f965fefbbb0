package schema_test

import (
	"bytes"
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
