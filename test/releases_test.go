package test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// TestTheCommandWorksOnOldAndNewBrokers tests releases from seven years. All other tests use the newest one.
func TestTheCommandWorksOnOldAndNewBrokers(t *testing.T) {
	if testing.Short() {
		t.Skip("fetches and starts old brokers")
	}
	t.Parallel()
	program := buildCommand(t)
	for _, release := range []string{"2.1.1", "2.4.1", "2.8.2", "3.3.2", "3.9.1"} {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			r := &oldRelease{T: t, program: program, kafka: kafkatest.StartKafka(t, 1, kafkatest.Release(release)), dir: t.TempDir()}
			r.use()
		})
	}
}

// oldRelease is a broker of an older Kafka version, with the command.
type oldRelease struct {
	*testing.T
	program string
	kafka   *kafkatest.Kafka
	dir     string
	lines   []string // the expected records of the topic
}

func (r *oldRelease) use() {
	r.run(0, "orders: created", "topic", "create", "orders", "--partitions", "3")
	for _, codec := range []string{"none", "gzip", "snappy", "lz4", "zstd"} {
		r.run(0, "1,000 of 1,000 records acked", "produce", "orders", r.write(codec, 1000), "--compression", codec)
	}
	r.run(0, "1,000 of 1,000 records acked", "produce", "orders", r.write("transaction", 1000), "--transaction", "400")
	r.kafka.Node(1).Restart()
	r.kafka.WaitReady()
	r.run(0, "0 failed", "doctor")

	file := r.write("resumed", 1000)
	r.run(0, "1,000 of 1,000 records acked", "produce", "orders", file, "--resume")
	r.kafka.Node(1).Restart()
	r.kafka.WaitReady()
	r.run(0, "nothing has been added since", "produce", "orders", file, "--resume")
	var found []string
	kafkatest.EachRecord(r, r.kafka.Brokers(), "orders", func(record *kgo.Record) { found = append(found, string(record.Value)) },
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	slices.Sort(found)
	slices.Sort(r.lines)
	if !slices.Equal(found, r.lines) {
		r.Errorf("the topic has %d records, want %d", len(found), len(r.lines))
	}
}

// write writes a file with the given number of lines.
func (r *oldRelease) write(name string, lines int) (path string) {
	path = filepath.Join(r.dir, name)
	var text strings.Builder
	for i := range lines {
		line := fmt.Sprint(name, " ", i)
		r.lines = append(r.lines, line)
		fmt.Fprintln(&text, line)
	}
	if err := os.WriteFile(path, []byte(text.String()), 0o600); err != nil {
		r.Fatal(err)
	}
	return path
}

// run runs the command and checks its exit code and a part of its output.
func (r *oldRelease) run(code int, says string, args ...string) {
	r.Helper()
	cmd := exec.CommandContext(r.Context(), r.program, append(args, "--brokers", r.kafka.Brokers()[0])...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), says) {
		r.Errorf("omnibus %s: %v, want code %d and %q:\n%s", strings.Join(args, " "), err, code, says, out)
	}
}
