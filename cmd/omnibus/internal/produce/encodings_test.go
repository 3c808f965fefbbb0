package produce_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestAJobThatHasBegunCanAddTheEncodingThatAFileAsksFor(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1))
	for encoding, text := range map[string]string{"utf-16le": utf16le("n\r\nKöln\r\n")[2:], "windows-1252": "n\r\nK\xf6ln\r\n"} {
		for _, kind := range []string{"bookmark", "journal"} {
			topic, dir := kind+"-"+encoding, t.TempDir()
			t.Run(topic, func(t *testing.T) {
				t.Parallel()
				c.CreateTopic(topic, 1, nil)
				run := func(flags string) (code int, stderr string) {
					files := []string{dir}
					if kind == "bookmark" {
						files, _ = filepath.Glob(filepath.Join(dir, "*.csv"))
					}
					args := strings.Fields("produce " + topic + " --resume --format csv --value-json -b " + c.Brokers()[0] + " " + flags)
					r := clitest.Command{}.Run(t.Context(), t, append(args, files...)...)
					return r.Code, r.Err
				}
				appended(t, filepath.Join(dir, "a.csv"), "n\nBonn\n")
				run("")
				if err := os.WriteFile(filepath.Join(dir, "b.csv"), []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
				if code, stderr := run(""); code == cli.ExitOK || !strings.Contains(stderr, encoding) {
					t.Fatalf("exit code %d: %s", code, stderr)
				}
				appended(t, filepath.Join(dir, "a.csv"), "Rome\n")
				appended(t, filepath.Join(dir, "c.csv"), "n\nOslo\n")
				if code, stderr := run("--encoding " + encoding); code != cli.ExitOK {
					t.Fatalf("exit code %d: %s", code, stderr)
				}
				if got, want := valuesOf(c, topic), []string{`{"n":"Bonn"}`, `{"n":"Köln"}`, `{"n":"Oslo"}`, `{"n":"Rome"}`}; !slices.Equal(got, want) {
					t.Errorf("the topic has %q, want %q", got, want)
				}
			})
		}
	}
}
