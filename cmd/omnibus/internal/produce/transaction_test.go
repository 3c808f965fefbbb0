package produce_test

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// committed returns the number of records for a reader with isolation.level=read_committed.
func committed(t *testing.T, c *kafkatest.Cluster, topic string) (records int) {
	t.Helper()
	for _, p := range kafkatest.ReadTopic(t, c.Brokers(), topic, kgo.FetchIsolationLevel(kgo.ReadCommitted())) {
		for _, r := range p {
			if !r.Attrs.IsControl() {
				records++
			}
		}
	}
	return records
}

func TestAFileIsSeenWholeOrNotAtAll(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(2), kafkatest.Topic("drinks", 3))
	good, bad := filepath.Join(t.TempDir(), "good.ndjson"), filepath.Join(t.TempDir(), "bad.ndjson")
	for i := range 2500 {
		appended(t, good, fmt.Sprintf("{\"id\":%d}\n", i))
	}
	appended(t, bad, strings.Repeat("{\"id\":1}\n", 1500)+"no json\n{\"id\":2}\n")
	expect(t, onCluster(t, c, nil, "produce drinks "+good+" --key .id --transaction all"), 0, "2500 0 2500 0 0")
	expect(t, onCluster(t, c, nil, "produce drinks "+bad+" --key .id --transaction all"), cli.ExitFatal, "1501 1 0 1500 0",
		"a transaction was aborted, which discards 1,500 of them")
	if n := committed(t, c, "drinks"); n != 2500 {
		t.Errorf("%d records are seen, want the first file's 2500", n)
	}
	expect(t, onCluster(t, c, nil, "produce drinks "+bad+" --key .id --transaction 400"), cli.ExitBadInput, "1501 1 1500 0 0")
	if n := committed(t, c, "drinks"); n != 4000 {
		t.Errorf("%d records are seen, want also what stands before the bad line", n)
	}
	if ids := transactionalIDs(t, c); len(ids) != 2 {
		t.Errorf("%v: want one for each file, so that a run ends what the one before left open", ids)
	}
}

func TestATransactionalIDIsTheUsersOwnAndNeedsTransactions(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 1))
	in := func() io.Reader { return strings.NewReader("tea\n") }
	expect(t, onCluster(t, c, in(), "produce drinks -X transactional.id=till-1"), cli.ExitUsage, "", "use `omnibus produce --transaction`")
	expect(t, onCluster(t, c, in(), "produce drinks -X transactional.id=till-1 --transaction all"), 0, "1 0 1 0 0")
	if ids := transactionalIDs(t, c); !slices.Equal(ids, []string{"till-1"}) {
		t.Errorf("%v: want till-1", ids)
	}
}

func transactionalIDs(t *testing.T, c *kafkatest.Cluster) []string {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	all, err := kadm.NewClient(client).ListTransactions(t.Context(), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	return all.TransactionalIDs()
}

func TestAnInterruptedTransactionIsTakenBack(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 1))
	ctx, cancel := context.WithCancelCause(t.Context())
	in := strings.NewReader(strings.Repeat("tea\n", 1000))
	result := onClusterUntil(ctx, t, c, &unending{in, func() { cancel(cli.ErrInterrupted) }}, "produce drinks --transaction all")
	if result.code != cli.ExitInterrupted {
		t.Errorf("code %d: %s", result.code, result.stderr)
	}
	if n := committed(t, c, "drinks"); n != 0 {
		t.Errorf("%d records are seen, want none", n)
	}
}

// unending calls ended at the end of its text, and then blocks.
type unending struct {
	text  *strings.Reader
	ended func()
}

func (e *unending) Read(p []byte) (int, error) {
	if n, err := e.text.Read(p); err == nil {
		return n, nil
	}
	e.ended()
	select {}
}

func TestTransactionsExcludeWhatTellsOfRecords(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 1))
	for _, flags := range []string{"--transaction all --dlq x", "--transaction all -o %o", "--transaction 0", "--transaction some"} {
		if r := onCluster(t, c, strings.NewReader(""), "produce drinks "+flags); r.code != cli.ExitUsage || !strings.Contains(r.stderr, "--transaction") {
			t.Errorf("%s: code %d, %s", flags, r.code, r.stderr)
		}
	}
}

func TestAFullTransactionIsCommittedWithoutWaitingForTheNextLine(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 1))
	out, in := io.Pipe()
	ended := make(chan result, 1)
	go func() { ended <- onCluster(t, c, out, "produce drinks --transaction 3") }()
	io.WriteString(in, "tea\ngin\nrum\n")
	testutil.Eventually(t, "the three records are committed", func() bool { return committed(t, c, "drinks") == 3 })
	in.Close()
	expect(t, <-ended, 0, "3 0 3 0 0")
}
