package produce_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestProduce_GivesAdviceThatFitsTheBadInput(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1))
	for _, test := range []struct{ flags, input, want string }{
		{"--format csv", "a,1\nb\n", "send the input starting at that line (--on-bad-input skip"},
		{"--format tsv --key-column n", "n\tv\n1\ta\n2\n", "send the header row and the input starting at that line (--on-bad-input skip"},
		{"--format csv --value-json --skip-lines 1", "title\nn,v\n1,a\n2\n", "that line, without --skip-lines"},
		{"--format csv --value-json", "n,v\n1,a\nv,n\nb,2\n", "send only the rest\n"},
		{"--format csv --on-bad-input skip", "a,1\nb,\"2\nc,3\nd,\"4, 5\"\ne,6\n", "(the row extends to line 4)"},
		{"--format csv --resume", "a,1\nb\n", "fix that line and run the command again"},
		{"--format json", "[1,2 3]", "send only the rest\n"},
		{"--format json", `{"a":[`, "fix it and run the command again\n"},
		{"--format avro", "Obj\x01\x02", "fix it and run the command again\n"},
	} {
		in := filepath.Join(t.TempDir(), "in")
		appended(t, in, test.input)
		if r := onCluster(t, c, nil, "produce t "+in+" "+test.flags); r.code != cli.ExitBadInput || !strings.Contains(r.stderr, test.want) {
			t.Errorf("%s, %q: code %d, %s; want %q", test.flags, test.input, r.code, r.stderr, test.want)
		}
	}
}

func TestFollow_ReportsLinesThatWaitForAClosingQuote(t *testing.T) {
	t.Parallel()
	c, in := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1)), filepath.Join(t.TempDir(), "in")
	appended(t, in, "a,1\nb,\"2\nc,3\n")
	line := "produce t " + in + " --format csv --resume --follow --exit-at-end"
	expect(t, onCluster(t, c, nil, line), 0, "1 0 1 0 0", "in:2 has no end yet")
	appended(t, in, "\"\n")
	if r := onCluster(t, c, nil, line); r.code != 0 || strings.Contains(r.stderr, "no end") {
		t.Errorf("code %d, %s", r.code, r.stderr)
	}
}
