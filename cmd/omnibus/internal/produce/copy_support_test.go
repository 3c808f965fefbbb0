package produce_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/produce"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// copyPair is two clusters. The topic "t" is copied from one to the other.
type copyPair struct {
	t        *testing.T
	from, to *kafkatest.Cluster
	writer   *kgo.Client // to the source
	dir      string      // for --resume
	what     []string    // replaces the argument "t"
}

func newCopyPair(t *testing.T, partitions int, settings map[string]string) *copyPair {
	t.Helper()
	t.Parallel()
	p := &copyPair{t: t, from: kafkatest.Start(t, kafkatest.Nodes(2)), to: kafkatest.Start(t, kafkatest.Nodes(1)), dir: t.TempDir()}
	p.from.CreateTopic("t", partitions, settings)
	p.writer = clientOf(t, p.from)
	return p
}

func clientOf(t *testing.T, c *kafkatest.Cluster, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	options = append(options, kgo.SeedBrokers(c.Brokers()...), kgo.DefaultProduceTopic("t"), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	client, err := kgo.NewClient(options...)
	must(t, err)
	t.Cleanup(client.Close)
	return client
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (p *copyPair) write(records ...*kgo.Record) {
	p.t.Helper()
	must(p.t, p.writer.ProduceSync(p.t.Context(), records...).FirstErr())
}

// writeValues writes records to a partition of the source.
func (p *copyPair) writeValues(partition int32, values ...string) {
	p.t.Helper()
	p.write(recordsOf(partition, values...)...)
}

func recordsOf(partition int32, values ...string) (records []*kgo.Record) {
	for _, value := range values {
		records = append(records, &kgo.Record{Partition: partition, Value: []byte(value)})
	}
	return records
}

// recreate replaces the topic of a cluster by an empty one with one partition.
func (p *copyPair) recreate(c *kafkatest.Cluster) {
	p.t.Helper()
	_, err := kadm.NewClient(clientOf(p.t, c)).DeleteTopic(p.t.Context(), "t")
	must(p.t, err)
	c.CreateTopic("t", 1, nil)
	p.writer = clientOf(p.t, p.from)
}

// deleteBefore deletes the first records of the source's partition 0, as retention does.
func (p *copyPair) deleteBefore(offset int64) {
	p.t.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset("t", 0, offset, -1)
	responses, err := kadm.NewClient(p.writer).DeleteRecords(p.t.Context(), offsets)
	must(p.t, cmp.Or(err, responses.Error()))
}

func (p *copyPair) resume() string { return "--resume=" + p.dir }

func (p *copyPair) args(flags ...string) []string {
	what := p.what
	if what == nil {
		what = []string{"t"}
	}
	return slices.Concat([]string{"copy"}, what, []string{"--from-brokers", p.from.Brokers()[0], "-b", p.to.Brokers()[0], "--summary", "json"}, flags)
}

// copyResult is the result of a copy, with its summary.
type copyResult struct {
	clitest.Result
	summary struct {
		produce.CopySummary
		Read, Skipped, Valid, Rejected uint64
		Created                        []string `json:"created_topics"`
	}
}

// copy runs a copy, and checks its exit code and parts of its standard error.
func (p *copyPair) copy(code int, flags []string, parts ...string) copyResult {
	p.t.Helper()
	return checkCopy(p.t, clitest.Run(p.t, p.args(flags...)...), code, parts...)
}

func checkCopy(t *testing.T, result clitest.Result, code int, parts ...string) copyResult {
	t.Helper()
	r := copyResult{Result: result}
	if r.Code != code {
		t.Fatalf("exit code %d, want %d\n%s", r.Code, code, r.Err)
	}
	for _, part := range parts {
		if !strings.Contains(r.Err, part) {
			t.Errorf("standard error lacks %q:\n%s", part, r.Err)
		}
	}
	if strings.HasPrefix(r.Out, "{") {
		must(t, json.Unmarshal([]byte(r.Out), &r.summary))
	}
	return r
}

// start runs a copy in the background. wait returns its result; interrupt is a signal.
func (p *copyPair) start(flags ...string) (wait func() clitest.Result, interrupt func()) {
	ctx, cancel := context.WithCancelCause(context.Background())
	ended := make(chan clitest.Result, 1)
	go func() { ended <- clitest.Command{}.Run(ctx, p.t, p.args(flags...)...) }()

	wait = sync.OnceValue(func() clitest.Result { return <-ended })
	interrupt = func() { cancel(cli.ErrInterrupted) }
	p.t.Cleanup(func() {
		interrupt()
		wait()
	})
	return wait, interrupt
}

// wantValues checks the values of the target, one partition after another.
func (p *copyPair) wantValues(want ...string) {
	p.t.Helper()
	if got := journaledValues(p.to, "t"); !slices.Equal(got, want) {
		p.t.Errorf("the target has %d values, %.200s, want %d, %.200s", len(got), fmt.Sprint(got), len(want), fmt.Sprint(want))
	}
}

func (p *copyPair) wantNoTarget() {
	p.t.Helper()
	topics, err := kadm.NewClient(clientOf(p.t, p.to)).ListTopics(p.t.Context())
	must(p.t, err)
	if topics.Has("t") {
		p.t.Error("the target was created")
	}
}

// inBothModes runs a test without and with --resume. mode has that flag, if any.
func inBothModes(t *testing.T, partitions int, settings map[string]string, test func(t *testing.T, p *copyPair, mode []string)) {
	t.Helper()
	t.Parallel()
	t.Run("from memory", func(t *testing.T) { test(t, newCopyPair(t, partitions, settings), nil) })
	t.Run("resumed", func(t *testing.T) {
		p := newCopyPair(t, partitions, settings)
		test(t, p, []string{p.resume()})
	})
}

// hashedRecord returns a record in the partition that a producer's rule gives its key.
func hashedRecord(rule partitioner.Scheme, partitions int32, key, value string) *kgo.Record {
	partition, _ := rule.Partition([]byte(key), partitions)
	return &kgo.Record{Partition: partition, Key: []byte(key), Value: []byte(value)}
}

// settingsOf returns the effective settings of the topic "t".
func settingsOf(t *testing.T, c *kafkatest.Cluster) map[string]string {
	t.Helper()
	described, err := kadm.NewClient(clientOf(t, c)).DescribeTopicConfigs(t.Context(), "t")
	must(t, err)

	settings := make(map[string]string)
	for _, config := range described[0].Configs {
		settings[config.Key] = config.MaybeValue()
	}
	return settings
}

func numbered(prefix string, count, size int) (values []string) {
	for i := range count {
		values = append(values, fmt.Sprintf("%s%0*d", prefix, size, i))
	}
	return values
}
