package produce_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
)

func TestADryRunListsEachBadLineAndLeavesNoTrace(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "in.ndjson")
	appended(t, file, strings.Repeat("{\"id\":1}\nno json\n", 20)+`{"id":"`+strings.Repeat("x", 600)+"\"}\n{}\n")
	r := clitest.Command{}.Run(t.Context(), t, "produce", "t", file, "--dry-run", "--key", ".id", "--resume", "--dlq", filepath.Join(dir, "dlq"),
		"--embedded", "--data", filepath.Join(dir, "broker"), "-X", "max.request.size=1024", "-X", "batch.size=512", "--summary", "json")
	for line := 2; line <= 40; line += 2 {
		if !strings.Contains(r.Err, fmt.Sprintf("in.ndjson:%d: invalid JSON", line)) {
			t.Errorf("line %d is not listed", line)
		}
	}
	for _, want := range []string{"in.ndjson:41: the record needs up to", "--key found no key", "21 of 42 records are valid, 21 would be skipped; nothing was sent"} {
		if !strings.Contains(r.Err, want) {
			t.Errorf("standard error lacks %q:\n%s", want, r.Err)
		}
	}
	if r.Code != cli.ExitBadInput || !strings.HasPrefix(r.Out, `{"read":42,"skipped":21,"valid":21,"complete":true,`) {
		t.Errorf("exit code %d, summary %s", r.Code, r.Out)
	}
	if entries, err := os.ReadDir(dir); err != nil || len(entries) != 1 {
		t.Errorf("the folder has %v, %v; want only the input", entries, err)
	}
}

func TestADryRunNeedsNoClusterAndHasTheUsualExitCodes(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		flags, in   string
		code, lines int // lines of standard error
	}{
		{"-q", "a\nb\n", cli.ExitOK, 0},
		{"--format csv --value-json", "n,v\n1,tea\n", cli.ExitOK, 1},
		{"--format csv --value-json", "Stock\nn,v\n1,tea\n2,gin\n", cli.ExitBadInput, 2}, // one cause, and the summary
		{"--format json", "[1,", cli.ExitBadInput, 2},
		{"--rate fast", "", cli.ExitUsage, 1},
		{"log --resume --follow", "", cli.ExitUsage, 1},
	} {
		r := clitest.Command{Stdin: test.in}.Run(t.Context(), t, strings.Fields("produce t --dry-run "+test.flags)...)
		if r.Code != test.code || strings.Count(r.Err, "omnibus: ") != test.lines {
			t.Errorf("%s: exit code %d, want %d\n%s", test.flags, r.Code, test.code, r.Err)
		}
	}
}
