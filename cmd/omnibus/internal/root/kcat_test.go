package root_test

import (
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
)

func TestACommandLineOfAnotherClientIsToldOurs(t *testing.T) {
	for line, want := range map[string]string{
		"-P -b localhost:1 -t orders":         "omnibus produce TOPIC",
		"-b localhost:1 -t orders -C":         "omnibus consume TOPIC",
		"-L -b localhost:1":                   "omnibus topic list",
		"produce -P -t orders":                "-P is a flag of other clients: leave it out",
		"produce -t orders -l orders.txt":     "files are named behind the topic",
		"produce -F kcat.conf -t orders":      "--config reads the same file",
		"consume -t orders -f %k":             "--key-separator prints keys too",
		"consume -t orders -o beginning -eJ":  "--format envelope",
		"consume orders -n 1":                 "-c says how many records",
		"consume orders --json":               "--format envelope",
		"produce orders --bokers localhost:1": "did you mean --brokers?",
		"produce orders -n 5":                 "head -n",
		"produce t --producer.config F":       "--config reads the same file",
		"topic list --command-config F":       "--config reads the same file",
		"doctor --command-config F":           "--config reads the same file",
		"consume t --consumer-property a=b":   "-X sets a client's configuration",
		"produce t --property parse.key=true": "--key-separator says where the key ends",
		"produce t --max-block-ms 5":          "-X max.block.ms=… sets it",
		"topic create t -r 3":                 "--replication-factor",
		"topic delete --topic t":              "named as arguments",
		"topic rm":                            "TOPIC is missing: omnibus topic delete TOPIC",
		"topic produce orders -b localhost:1": `"produce" is no command of omnibus topic`,
		"-b localhost:1 -t orders":            "want one of: ",
		"topic ls --bootstrap-server x":       "port",
		"consume -t orders -Y":                "unknown shorthand flag: 'Y'",
		"topic list --nonsense":               "unknown flag: --nonsense",
		"produce orders --fixed-header a --P": "unknown flag: --P",
	} {
		r := clitest.Run(t, strings.Fields(line)...)
		if r.Code != cli.ExitUsage || !strings.Contains(r.Err, want) {
			t.Errorf("%s: exit code %d, %q, want %q", line, r.Code, r.Err, want)
		}
	}
}
