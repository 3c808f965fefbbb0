package producertest

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/embedded"
	"github.com/omnibus-kafka/omnibus/internal/sim/front"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/journal"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func openWithJournal(t *testing.T, dir string, brokers ...string) *omnibus.Producer {
	t.Helper()
	p, err := omnibus.Open(t.Context(), omnibus.Config{Brokers: brokers, Journal: journal.Dir(dir)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Shutdown(t.Context()) }) // the context has ended, so nothing is waited for
	return p
}

// enqueueUntilRefused returns the error of the first record that is not accepted, and the number of those before it.
func enqueueUntilRefused(t *testing.T, p *omnibus.Producer, topic string) (accepted int, err error) {
	t.Helper()
	testutil.Eventually(t, "a record is refused", func() bool {
		if _, err = p.Enqueue(t.Context(), omnibus.Record{Topic: topic}); err == nil {
			accepted++
		}
		return err != nil
	})
	return accepted, err
}

func TestJournal_RefusesRecordsForBrokersWithoutTheRequests(t *testing.T) {
	t.Parallel()
	cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Kfake(kfake.MaxVersions(front.VersionsWithout(kmsg.OffsetForLeaderEpoch))))
	p := openWithJournal(t, t.TempDir(), cluster.Brokers()...)

	_, err := enqueueUntilRefused(t, p, "missing")
	if !omnibus.NotWritten(err) || !strings.Contains(err.Error(), "OffsetForLeaderEpoch") {
		t.Errorf("got %v, want a record that was not written, with the missing request", err)
	}
}

func TestJournal_RefusesATopicUntilItMayBeRead(t *testing.T) {
	t.Parallel()
	cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("denied", 1), kafkatest.Topic("orders", 1))
	denial := cluster.Fail(kafkatest.DescribeProducers, kerr.TopicAuthorizationFailed.Code, kafkatest.Always, kafkatest.OnTopic("denied"))
	p := openWithJournal(t, t.TempDir(), cluster.Brokers()...)

	accepted, err := enqueueUntilRefused(t, p, "denied")
	if !strings.Contains(err.Error(), "--operation Read --topic denied") {
		t.Errorf("got %v, want the missing right", err)
	}
	if _, err := p.Send(t.Context(), omnibus.Record{Topic: "orders"}); err != nil {
		t.Errorf("another topic: %v", err)
	}

	denial.Remove()
	testutil.Eventually(t, "the topic is accepted again", func() bool {
		_, err := p.Send(t.Context(), omnibus.Record{Topic: "denied"})
		return err == nil
	})
	if got := len(cluster.Records("denied")[0]); got != accepted+1 {
		t.Errorf("the topic has %d records, want %d", got, accepted+1)
	}
}

func TestJournal_SendsToTheEmbeddedBrokerInMemory(t *testing.T) {
	t.Parallel()
	broker, err := embedded.Open(embedded.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()

	dir := t.TempDir()
	for run := range int64(2) {
		p := openWithJournal(t, dir, broker.Addr())
		if err := p.Ready(t.Context()); err != nil {
			t.Fatal(err)
		}

		ack, err := p.Send(t.Context(), omnibus.Record{Topic: "orders", Partition: omnibus.At(0)})
		if err != nil || ack.Offset != run {
			t.Fatalf("run %d: offset %d, %v", run, ack.Offset, err)
		}
		if err := p.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
