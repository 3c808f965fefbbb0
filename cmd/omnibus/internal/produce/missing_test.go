package produce_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestFollow_ReportsAnArchiveThatItCannotRead(t *testing.T) {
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
	if r.code != cli.ExitBadInput || !strings.Contains(r.stderr, path+".1.Z is not sent") {
		t.Errorf("code %d: %s\n%+v", r.code, r.stderr, r.summary)
	}
}
