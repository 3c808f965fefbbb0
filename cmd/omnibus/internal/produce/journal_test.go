package produce_test

import (
	"bufio"
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/root"
	"github.com/omnibus-kafka/omnibus/journal"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func journaledValues(cluster *kafkatest.Cluster, topic string) (values []string) {
	for _, record := range slices.Concat(cluster.Records(topic)...) {
		values = append(values, string(record.Value))
	}
	return values
}

func TestJournal_ConfirmsEachLineDuringAnOutage(t *testing.T) {
	t.Parallel()
	cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1))
	cluster.StopBroker(0)
	stdin, lines := io.Pipe()
	confirmations, stdout := io.Pipe()
	code := make(chan int)
	go func() {
		f := &cli.Factory{IO: &cli.IO{In: stdin, Out: stdout, Err: io.Discard}, Getenv: func(string) string { return "" }}
		code <- root.Execute(context.Background(), f, []string{
			"produce", "t", "-b", cluster.Brokers()[0], "--journal", t.TempDir(), "--key-separator", ":", "-o", `%n %k\n`,
		})
	}()
	confirmed := bufio.NewScanner(confirmations)
	for _, step := range [][2]string{{"a:first\n", "1 a"}, {"b:second\n", "2 b"}} {
		io.WriteString(lines, step[0])
		if !confirmed.Scan() || confirmed.Text() != step[1] {
			t.Fatalf("got %q, want %q", confirmed.Text(), step[1])
		}
	}
	lines.Close()
	cluster.StartBroker(0)
	if code := <-code; code != cli.ExitOK || !slices.Equal(journaledValues(cluster, "t"), []string{"first", "second"}) {
		t.Errorf("exit code %d, values %q", code, journaledValues(cluster, "t"))
	}
}

func TestJournal_ReportsRejectedRecordsAndBadInput(t *testing.T) {
	t.Parallel()
	cluster := kafkatest.Start(t, kafkatest.Nodes(1))
	cluster.CreateTopic("t", 1, map[string]string{"max.message.bytes": "200"})
	dir := t.TempDir()
	result := clitest.Command{Stdin: "k:a\nno key\nk:" + strings.Repeat("x", 300) + "\nk:b\n"}.Run(t.Context(), t, "produce", "t", "-b", cluster.Brokers()[0],
		"--journal", dir, "--key-separator", ":", "--on-bad-input", "skip", "--summary", "json")
	want := `{"read":4,"skipped":1,"stored":3,"earlier":0,"rejected":1,"waiting":0}` + "\n"
	if result.Code != cli.ExitNotWritten || result.Out != want || !slices.Equal(journaledValues(cluster, "t"), []string{"a", "b"}) {
		t.Errorf("%+v, values %q", result, journaledValues(cluster, "t"))
	}
	result = clitest.Run(t, "produce", "t", "-b", cluster.Brokers()[0], "--journal", dir, "--quiet")
	if result.Code != cli.ExitOK || !strings.Contains(result.Err, "has 1 rejected record of earlier runs") {
		t.Errorf("the next run: %+v", result)
	}
}

func TestJournal_RejectsFlagsThatCannotHold(t *testing.T) {
	for flags, want := range map[string]string{"file.txt": "use --resume for files", "-o %o": "cannot contain %p, %o or %T", "--sync": "cannot be used with --sync"} {
		result := clitest.Run(t, append([]string{"produce", "t", "--journal", t.TempDir()}, strings.Fields(flags)...)...)
		if result.Code != cli.ExitUsage || !strings.Contains(result.Err, want) {
			t.Errorf("%s: %+v", flags, result)
		}
	}
}

func TestJournal_FailsIfConfirmedRecordsAreMissing(t *testing.T) {
	t.Parallel()
	cluster, dir := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1)), t.TempDir()
	p, err := omnibus.Open(t.Context(), omnibus.Config{Brokers: cluster.Brokers(), Journal: journal.Dir(dir), CloseTimeout: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	d, err := p.Enqueue(t.Context(), omnibus.Record{Topic: "missing"})
	if err != nil || d.Stored(t.Context()) != nil || p.Close() == nil {
		t.Fatalf("the record does not wait in the journal (%v)", err)
	}
	segments, _ := filepath.Glob(filepath.Join(dir, "*.journal"))
	for _, path := range segments {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
	for _, want := range []int{cli.ExitUnknown, cli.ExitOK} {
		result := clitest.Run(t, "produce", "t", "-b", cluster.Brokers()[0], "--journal", dir)
		if result.Code != want || strings.Contains(result.Err, "Kafka has acknowledged all") != (want == cli.ExitOK) {
			t.Errorf("%+v, want the exit code %d", result, want)
		}
	}
}

func TestJournal_WarnsOfALastLineWithoutANewline(t *testing.T) {
	t.Parallel()
	cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1))
	result := clitest.Command{Stdin: "a\nb"}.Run(t.Context(), t, "produce", "t", "-b", cluster.Brokers()[0], "--journal", t.TempDir(), "--quiet")
	if result.Code != cli.ExitOK || !strings.Contains(result.Err, "no newline") || !slices.Equal(journaledValues(cluster, "t"), []string{"a", "b"}) {
		t.Errorf("%+v, values %q", result, journaledValues(cluster, "t"))
	}
}
