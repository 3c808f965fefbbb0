package journalcmd_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestReplay_RenewsOnlyTheTimestampsThatOmnibusChose(t *testing.T) {
	const chosen, given = `{"v":"chosen"}` + "\n", `{"v":"given","at":1700000000000}` + "\n"
	dayAgo := time.Now().Add(-24 * time.Hour)
	for name, test := range map[string]struct {
		input   string
		journal bool
	}{
		"dead letters":                {input: chosen + given + chosen},
		"journal":                     {input: chosen, journal: true},
		"journal with own timestamps": {input: given, journal: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("orders", 1))
			broker, dir := cluster.Brokers()[0], t.TempDir()
			file := filepath.Join(dir, "failed.ndjson")

			fault := cluster.Fail(kafkatest.Produce, kerr.TopicAuthorizationFailed.Code, kafkatest.Always)
			keep := []string{"--dlq", file, "--linger", "1h"}
			if test.journal {
				fault.Remove()
				fault = cluster.Fail(kafkatest.Produce, kerr.InvalidRecord.Code, kafkatest.Always)
				keep = []string{"--journal", filepath.Join(dir, "journal")}
			}
			clitest.Command{Stdin: test.input}.Run(t.Context(), t, append([]string{"produce", "orders", "-b", broker, "--timestamp", ".at"}, keep...)...)
			fault.Remove()

			letters, _ := os.ReadFile(file)
			if test.journal {
				letters = []byte(clitest.Run(t, "journal", "export", filepath.Join(dir, "journal", "refused")).Out)
			}
			aged := regexp.MustCompile(`(chosen.*"timestamp":)\d+`).ReplaceAll(letters, []byte("${1}1600000000000"))
			if err := os.WriteFile(file, aged, 0o600); err != nil {
				t.Fatal(err)
			}
			if got := clitest.Run(t, "replay", file, "-b", broker); got.Code != cli.ExitOK {
				t.Fatalf("%+v", got)
			}

			records := cluster.Records("orders")[0]
			if want := strings.Count(test.input, "\n"); len(records) != want {
				t.Fatalf("%d records, want %d, from %s", len(records), want, aged)
			}
			for _, r := range records {
				isRenewed := r.Timestamp.After(dayAgo)
				if isGiven := strings.Contains(string(r.Value), "given"); isRenewed == isGiven {
					t.Errorf("%s has the timestamp %v", r.Value, r.Timestamp)
				}
			}
		})
	}
}
