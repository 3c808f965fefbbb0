package test

import (
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// contender is a producer in a scenario with several producers: ours, or one of the two clients whose behaviour the
// scenario is about. All are idempotent, with acks=all and five requests in flight. Their timeouts are so long that no
// request times out while responses are withheld.
type contender struct {
	name string
	// send enqueues a record. It leaves at once, in a batch of its own.
	send func(line line)
	// flush waits until each record has an outcome, and returns the records that failed.
	flush func() []string
	// close closes the producer.
	close func()
}

// line is a record of a scenario.
type line struct {
	topic     string
	partition int32
	value     string
	at        time.Time
}

// requestMax is the request timeout of the contenders, flushMax the timeout for their last outcomes.
const (
	requestMax = testutil.Timeout
	flushMax   = 2 * requestMax
)

// ours is the producer under test, with the outcomes that it reported.
type ours struct {
	*omnibus.Producer
	outcomes map[string]omnibus.Result
	losses   struct {
		sync.Mutex
		all []omnibus.DataLoss
	}
}

// openOurs opens the producer under test.
func openOurs(t *testing.T, brokers []string) (*ours, *contender) {
	t.Helper()
	o := &ours{outcomes: make(map[string]omnibus.Result)}
	p, err := omnibus.Open(t.Context(), omnibus.Config{
		Brokers: brokers, BatchBytes: omnibus.None, RequestTimeout: requestMax, DeliveryTimeout: flushMax,
		Logger: slog.New(slog.DiscardHandler),
		Trace: &omnibus.Trace{DataLost: func(l omnibus.DataLoss) {
			o.losses.Lock()
			defer o.losses.Unlock()
			o.losses.all = append(o.losses.all, l)
		}},
	})
	if err != nil {
		t.Fatal(err)
	}
	o.Producer = p
	deliveries := make(map[string]omnibus.Delivery)
	return o, &contender{
		name: "omnibus",
		send: func(l line) {
			t.Helper()
			d, err := p.Enqueue(t.Context(), omnibus.Record{
				Topic: l.topic, Partition: omnibus.At(l.partition), Value: []byte(l.value), Timestamp: l.at,
			})
			if err != nil {
				t.Fatalf("%s: %v", l.value, err)
			}
			deliveries[l.value] = d
		},
		flush: func() (failed []string) {
			t.Helper()
			ctx := bounded(t, flushMax)
			for value, d := range deliveries {
				ack, err := d.Wait(ctx)
				o.outcomes[value] = omnibus.Result{Ack: ack, Err: err}
				if err != nil {
					failed = append(failed, fmt.Sprintf("%s: %v", value, err))
				}
			}
			clear(deliveries)
			return failed
		},
		close: func() {
			if err := p.Close(); err != nil {
				t.Errorf("Close: %v", err)
			}
		},
	}
}

// rivals opens the other clients of a scenario. name and settings are for Java's producer.
type rivals func(t *testing.T, name string, brokers []string, settings ...string) []*contender

func noRivals(*testing.T, string, []string, ...string) []*contender { return nil }

// bystander writes to the same partitions as the contenders, and reads them, without the proxies.
type bystander struct {
	t      *testing.T
	k      *kafkatest.Kafka
	client *kgo.Client
}

func newBystander(t *testing.T, k *kafkatest.Kafka) *bystander {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(k.DirectBrokers()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return &bystander{t, k, client}
}

// write appends a record.
func (b *bystander) write(l line) {
	b.t.Helper()
	r := &kgo.Record{Topic: l.topic, Partition: l.partition, Value: []byte(l.value)}
	if err := b.client.ProduceSync(patient(b.t), r).FirstErr(); err != nil {
		b.t.Fatalf("%s: %v", l.value, err)
	}
}

// waitEnd waits until consumers see want records in a partition.
func (b *bystander) waitEnd(topic string, partition int32, want int64) {
	b.t.Helper()
	admin := kadm.NewClient(b.client)
	testutil.Eventually(b.t, fmt.Sprintf("partition %d of %s has %d records", partition, topic, want), func() bool {
		ends, err := admin.ListEndOffsets(b.t.Context(), topic)
		if err != nil {
			b.t.Fatal(err)
		}
		end, ok := ends.Lookup(topic, partition)
		return ok && end.Offset >= want
	})
}

// values returns the values in each partition of a topic.
func (b *bystander) values(topic string) [][]string {
	b.t.Helper()
	var all [][]string
	for _, records := range kafkatest.ReadTopic(b.t, b.k.DirectBrokers(), topic) {
		values := []string{}
		for _, r := range records {
			values = append(values, string(r.Value))
		}
		all = append(all, values)
	}
	return all
}

// twice returns how many records of a log are repetitions.
func twice(log []string) (n int) {
	seen := make(map[string]bool)
	for _, value := range log {
		if seen[value] {
			n++
		}
		seen[value] = true
	}
	return n
}
