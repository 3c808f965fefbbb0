package produce_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestStoredProgressKeepsItsLineEnds(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1))
	asOfEarlierRelease := strings.NewReplacer(`"crlf_ends_lines":"false",`, "")
	for kind, state := range map[string]struct{ input, file string }{"bookmark": {"in/app.log", "state"}, "journal": {"in", "state/files.json"}} {
		for name, test := range map[string]struct{ first, then, end string }{
			"default": {"", "--dialect librdkafka", ""},
			"kept":    {"--dialect librdkafka", "", "\r"},
		} {
			topic, dir := kind+"-"+name, t.TempDir()
			t.Run(topic, func(t *testing.T) {
				t.Parallel()
				c.CreateTopic(topic, 1, nil)
				line := "produce " + topic + " " + filepath.Join(dir, state.input) + " --resume=" + filepath.Join(dir, "state") + " "
				if err := os.Mkdir(filepath.Join(dir, "in"), 0o700); err != nil {
					t.Fatal(err)
				}
				for _, run := range []struct{ text, flags string }{{"started\r\n", test.first}, {"stopped\r\n", test.then}} {
					appended(t, filepath.Join(dir, "in/app.log"), run.text)
					if r := onCluster(t, c, nil, line+run.flags+" --quiet"); r.code != 0 {
						t.Fatalf("exit code %d: %s", r.code, r.stderr)
					}
					saved, err := os.ReadFile(filepath.Join(dir, state.file))
					if err != nil {
						t.Fatal(err)
					}
					if err := os.WriteFile(filepath.Join(dir, state.file), []byte(asOfEarlierRelease.Replace(string(saved))), 0o600); err != nil {
						t.Fatal(err)
					}
				}
				if got, want := valuesOf(c, topic), []string{"started" + test.end, "stopped" + test.end}; !slices.Equal(got, want) {
					t.Errorf("the topic has %q, want %q", got, want)
				}
			})
		}
	}
}
