package doctor_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/internal/sim/front"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// otherBroker is a cluster with the topic orders behind a front, and a file to send.
type otherBroker struct {
	*testing.T
	cluster *kafkatest.Cluster
	address string
	file    string
}

func startOtherBroker(t *testing.T, options front.Options) *otherBroker {
	cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("orders", 1))
	return &otherBroker{t, cluster, front.Start(t, cluster.Brokers(), options).Brokers()[0], filepath.Join(t.TempDir(), "lines")}
}

// expect runs a command line, and checks its exit code and a part of its output.
func (b *otherBroker) expect(line string, code int, text string) {
	b.Helper()
	r := clitest.Run(b.T, append(strings.Fields(line), "-b", b.address)...)
	if r.Code != code || !strings.Contains(r.Out+r.Err, text) {
		b.Errorf("%s: exit code %d, want %d and %q:\n%s%s", line, r.Code, code, text, r.Out, r.Err)
	}
}

// resume sends a file of the given length, and checks the number of records in the topic afterwards.
func (b *otherBroker) resume(lines, code int, text string, records int) {
	b.Helper()
	var content []byte
	for n := range lines {
		content = fmt.Appendln(content, n)
	}
	if err := os.WriteFile(b.file, content, 0o600); err != nil {
		b.Fatal(err)
	}

	b.expect("produce orders "+b.file+" --resume", code, text)
	if got := len(b.cluster.Records("orders")[0]); got != records {
		b.Errorf("the topic has %d records, want %d", got, records)
	}
}

var withoutDescribeProducers = []kmsg.Key{kmsg.DescribeProducers}

func TestABrokerWithoutDescribeProducersGetsEachLineOnce(t *testing.T) {
	t.Parallel()
	b := startOtherBroker(t, front.Options{Without: withoutDescribeProducers})
	b.cluster.DisconnectAnswer(kafkatest.Produce, 1)
	b.resume(3, cli.ExitOK, "", 3)
	b.resume(5, cli.ExitOK, "", 5)
	b.expect("doctor orders", cli.ExitOK, "a restart reads the log")
}

func TestABrokerWithoutDescribeProducersGetsNothingWithoutRead(t *testing.T) {
	t.Parallel()
	b := startOtherBroker(t, front.Options{Without: withoutDescribeProducers})
	denial := b.cluster.Fail(kmsg.Fetch, kerr.TopicAuthorizationFailed.Code, kafkatest.Always)
	os.WriteFile(b.file, []byte("0\n"), 0o600)
	b.expect("produce orders "+b.file+" --resume", cli.ExitFatal, "--operation Read --topic orders")

	denial.Remove()
	if records := b.cluster.Records("orders")[0]; len(records) > 0 {
		t.Errorf("the topic has %d records", len(records))
	}
}

func TestABrokerThatDropsProducerIDsStopsExactlyOnce(t *testing.T) {
	t.Parallel()
	b := startOtherBroker(t, front.Options{Without: withoutDescribeProducers, WithoutProducerIDs: true})
	b.resume(3, cli.ExitFatal, "without their producer id; send without --resume", 3)
	b.resume(5, cli.ExitFatal, "without their producer id; send without --resume", 3)
}

func TestABrokerWithOnlyANewDescribeConfigsTellsItsSettings(t *testing.T) {
	t.Parallel()
	b := startOtherBroker(t, front.Options{Oldest: map[kmsg.Key]int16{kmsg.DescribeConfigs: 4}})
	b.cluster.CreateTopic("kept", 1, map[string]string{"retention.ms": "123456789"})
	b.expect("topic describe kept", cli.ExitOK, "123456789")
}
