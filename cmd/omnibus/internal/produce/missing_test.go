package produce_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// TestLinesOfALogThatCannotBeSentAreInTheSummary has a rotated file with an unsupported compression.
func TestLinesOfALogThatCannotBeSentAreInTheSummary(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 1))
	path := filepath.Join(t.TempDir(), "app.log")
	appended(t, path, "tea\n")
	line := "produce drinks " + path + " --resume --follow --summary json"
	run := follow(t, c, line)
	awaitValues(t, c, "drinks", 1)
	run.interrupt(t)
	if err := os.Rename(path, path+".2"); err != nil {
		t.Fatal(err)
	}
	appended(t, path+".1.Z", "rum\n")
	appended(t, path, "gin\n")
	run = follow(t, c, line)
	awaitValues(t, c, "drinks", 2)
	r := run.interrupt(t)
	if r.code != cli.ExitBadInput || !strings.Contains(r.stderr, path+".1.Z has lines that are not sent") ||
		len(r.summary.Missing) != 1 || r.summary.Missing[0].File != path+".1.Z" {
		t.Errorf("code %d: %s\n%+v", r.code, r.stderr, r.summary)
	}
}
