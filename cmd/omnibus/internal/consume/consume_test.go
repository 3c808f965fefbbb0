package consume

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/embedded"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// startTopic runs a broker whose topic "orders" holds the values "0" to count-1 in three partitions.
func startTopic(t *testing.T, count int) *embedded.Broker {
	t.Helper()
	broker, err := embedded.Open(embedded.Config{PartitionsDefault: 3})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { broker.Close() })
	write(t, broker, 0, count)
	return broker
}

func write(t *testing.T, broker *embedded.Broker, first, count int, options ...kgo.Opt) {
	t.Helper()
	options = append(options, kgo.SeedBrokers(broker.Addr()), kgo.AllowAutoTopicCreation())
	client, err := kgo.NewClient(options...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	defer cancel()
	for i := range count {
		record := &kgo.Record{Topic: "orders", Value: fmt.Append(nil, first+i)}
		if err := client.ProduceSync(ctx, record).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
}

// runConsume runs the command line and returns its exit code and error message.
func runConsume(ctx context.Context, t *testing.T, out io.Writer, args ...string) (code int, message string) {
	t.Helper()
	f := &cli.Factory{
		IO:     &cli.IO{In: strings.NewReader(""), Out: out, Err: io.Discard},
		Getenv: func(string) string { return "" },
	}
	cmd := NewCmdConsume(f)
	cmd.SetArgs(args)
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	err := cmd.ExecuteContext(ctx)
	return cli.ExitCodeOf(err), fmt.Sprint(err)
}

func sortedLines(out *bytes.Buffer) []string {
	lines := strings.Split(strings.TrimSuffix(out.String(), "\n"), "\n")
	slices.Sort(lines)
	return lines
}

func TestFromBeginningToTheEnd(t *testing.T) {
	broker := startTopic(t, 20)
	var out bytes.Buffer
	if code, message := runConsume(t.Context(), t, &out, "orders", "-b", broker.Addr(), "--from-beginning", "-e"); code != cli.ExitOK {
		t.Fatalf("code %d: %s", code, message)
	}
	var want []string
	for i := range 20 {
		want = append(want, fmt.Sprint(i))
	}
	slices.Sort(want)
	if got := sortedLines(&out); !slices.Equal(got, want) {
		t.Errorf("printed %q, want %q", got, want)
	}
}

func TestMaxEndsTheCommand(t *testing.T) {
	broker := startTopic(t, 20)
	var out bytes.Buffer
	if code, message := runConsume(t.Context(), t, &out, "orders", "-b", broker.Addr(), "--from-beginning", "--max", "7"); code != cli.ExitOK {
		t.Fatalf("code %d: %s", code, message)
	}
	if got := sortedLines(&out); len(got) != 7 {
		t.Errorf("printed %d lines, want 7", len(got))
	}
}

func TestExitAtEndOfAnEmptyRangePrintsNothing(t *testing.T) {
	broker := startTopic(t, 3)
	var out bytes.Buffer
	if code, message := runConsume(t.Context(), t, &out, "orders", "-b", broker.Addr(), "-e"); code != cli.ExitOK || out.Len() > 0 {
		t.Errorf("code %d: %s; printed %q", code, message, &out)
	}
}

// If a partition ends with a transaction marker, its last offset has no record.
func TestExitAtEndBehindATransaction(t *testing.T) {
	broker := startTopic(t, 3)
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.Addr()), kgo.TransactionalID("tx"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := client.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("in a transaction")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if err := client.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	defer cancel()
	var out bytes.Buffer
	if code, message := runConsume(ctx, t, &out, "orders", "-b", broker.Addr(), "--from-beginning", "-e"); code != cli.ExitOK {
		t.Fatalf("code %d: %s", code, message)
	}
	if got := sortedLines(&out); len(got) != 4 {
		t.Errorf("printed %q, want four records and no marker", got)
	}
}

func TestTheLastRecordsAreCountedWithoutMarkers(t *testing.T) {
	broker, err := embedded.Open(embedded.Config{PartitionsDefault: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.Addr()), kgo.TransactionalID("tx"), kgo.AllowAutoTopicCreation())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for i := range 10 {
		if err := client.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: fmt.Append(nil, i)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if err := client.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
			t.Fatal(err)
		}
	}
	for n, want := range map[string]string{"-1": "9\n", "-4": "6\n7\n8\n9\n", "-50": "0\n1\n2\n3\n4\n5\n6\n7\n8\n9\n"} {
		var out bytes.Buffer
		if code, message := runConsume(t.Context(), t, &out, "orders", "-b", broker.Addr(), "-o", n, "-e"); code != cli.ExitOK || out.String() != want {
			t.Errorf("%s: code %d: %s; printed %q, want %q", n, code, message, &out, want)
		}
	}
}

// telling sends each message of a command to a channel.
type telling chan string

func (t telling) Write(p []byte) (int, error) {
	t <- string(p)
	return len(p), nil
}

func TestWhoWaitsForNewRecordsIsTold(t *testing.T) {
	broker := startTopic(t, 1)
	ctx, interrupt := context.WithCancelCause(t.Context())
	said, ended := make(telling, 10), make(chan error)
	cmd := NewCmdConsume(&cli.Factory{IO: &cli.IO{Out: io.Discard, Err: said}, Getenv: func(string) string { return "" }})
	cmd.SetArgs([]string{"orders", "-b", broker.Addr()})
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	go func() { ended <- cmd.ExecuteContext(ctx) }()
	if text := <-said; !strings.Contains(text, "waiting for new records in orders; --from-beginning") {
		t.Error(text)
	}
	interrupt(cli.ErrInterrupted)
	<-ended
}

func TestWithoutFromBeginningItWaitsForNewRecords(t *testing.T) {
	broker := startTopic(t, 5)
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	defer cancel()
	out, in := io.Pipe()
	ended := make(chan int)
	go func() {
		code, _ := runConsume(ctx, t, in, "orders", "-b", broker.Addr(), "--max", "1")
		in.Close()
		ended <- code
	}()
	// The test cannot see when the command begins to wait, so it writes records until the command has ended.
	printed := make(chan []byte)
	go func() {
		line, _ := io.ReadAll(out)
		printed <- line
	}()
	for next := 100; ; next++ {
		write(t, broker, next, 1)
		select {
		case code := <-ended:
			if line := string(<-printed); code != cli.ExitOK || len(line) != len("100\n") {
				t.Errorf("code %d, printed %q; want one of the new records", code, line)
			}
			return
		default:
		}
	}
}

func TestPartitionsThatAreAddedLaterAreReadFromTheirFirstRecord(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for growthInterval")
	}
	t.Parallel()
	broker := startTopic(t, 5)
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	defer cancel()
	watched, watch := watchCluster(ctx, &connect.Target{})
	defer watch.stop()
	reader, err := openReader(watched, omnibus.Config{Brokers: []string{broker.Addr()}}, &Options{Topic: "orders", Max: 2}, watch, func(warning string) { t.Error(warning) })
	if err != nil {
		t.Fatal(err)
	}
	defer reader.close()
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.Addr()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := kadm.NewClient(client).CreatePartitions(ctx, 2, "orders"); err != nil {
		t.Fatal(err)
	}
	write(t, broker, 100, 2, kgo.RecordPartitioner(kgo.BasicConsistentPartitioner(func(string) func(*kgo.Record, int) int {
		return func(*kgo.Record, int) int { return 4 }
	})))
	var out bytes.Buffer
	if err := reader.copyTo(watched, &out); err != nil || out.String() != "100\n101\n" {
		t.Errorf("printed %q, error %v; want both records of the new partition", &out, err)
	}
}

func TestAnInterruptEndsWithExit130(t *testing.T) {
	broker := startTopic(t, 1)
	ctx, interrupt := context.WithCancelCause(t.Context())
	out, in := io.Pipe()
	go func() {
		out.Read(make([]byte, 10))
		interrupt(cli.ErrInterrupted)
		io.Copy(io.Discard, out)
	}()
	if code, message := runConsume(ctx, t, in, "orders", "-b", broker.Addr(), "--from-beginning"); code != cli.ExitInterrupted {
		t.Errorf("code %d: %s; want %d", code, message, cli.ExitInterrupted)
	}
}

func TestAClosedStandardOutputIsAnEndLikeAnyOther(t *testing.T) {
	broker := startTopic(t, 20)
	out, in := io.Pipe()
	out.Close()
	if code, message := runConsume(t.Context(), t, in, "orders", "-b", broker.Addr(), "--from-beginning"); code != cli.ExitOK {
		t.Errorf("code %d: %s; want 0", code, message)
	}
}

func TestMistakesHaveTheirExitCode(t *testing.T) {
	broker := startTopic(t, 0)
	for _, test := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"orders"}, cli.ExitUsage, "--brokers"},
		{[]string{}, cli.ExitUsage, "arg"},
		{[]string{"orders", "-b", broker.Addr(), "--max", "0"}, cli.ExitUsage, "--max"},
		{[]string{"missing", "-b", broker.Addr(), "-e"}, cli.ExitFatal, "does not exist"},
	} {
		code, message := runConsume(t.Context(), t, io.Discard, test.args...)
		if code != test.code || !strings.Contains(message, test.want) {
			t.Errorf("%q: code %d: %s; want code %d and %q", test.args, code, message, test.code, test.want)
		}
	}
}

func TestConsume_NamesTheMissingPermission(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		denied kmsg.Key
		offset string
	}{{kmsg.Metadata, "beginning"}, {kmsg.Fetch, "beginning"}, {kmsg.Fetch, "-1"}} {
		c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("orders", 1))
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers()...))
		if err != nil {
			t.Fatal(err)
		}
		err = client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}, &kgo.Record{Topic: "orders"}).FirstErr()
		if client.Close(); err != nil {
			t.Fatal(err)
		}
		c.Fail(test.denied, kerr.TopicAuthorizationFailed.Code, kafkatest.Always)
		code, message := runConsume(t.Context(), t, io.Discard, "orders", "-b", c.Brokers()[0], "-e", "--offset="+test.offset)
		if code != cli.ExitFatal || !strings.Contains(message, "Read") {
			t.Errorf("%v: code %d, %s", test, code, message)
		}
	}
}
