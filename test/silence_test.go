package test

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// written returns how many records were appended to a partition.
func written(t *testing.T, k *kafkatest.Kafka, topic string) int64 {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(k.Brokers()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ends, err := kadm.NewClient(client).ListEndOffsets(patient(t), topic)
	if err != nil {
		t.Fatal(err)
	}
	end, ok := ends.Lookup(topic, 0)
	if !ok || end.Err != nil {
		t.Fatalf("end of %s: %v", topic, end.Err)
	}
	return end.Offset
}

// TestWhatBrokersSayBySilence tests the cases that a broker does not report with an error code: an exceeded quota, and a
// refused request with acks=0.
func TestWhatBrokersSayBySilence(t *testing.T) {
	t.Parallel()
	kafkatest.RequireKafka(t)
	k := kafkatest.StartKafka(t, 1, kafkatest.Property("quota.window.num", "2"))

	t.Run("a quota makes no duplicates", func(t *testing.T) {
		k.CreateTopic("slow", 1, nil)
		k.LimitClient("slow", 5000)
		awaitApplied(k)
		const records = 3
		p := openOn(t, k.Brokers(), func(c *omnibus.Config) {
			c.ClientID, c.Acks = "slow", omnibus.AcksLeader
			// Each request has one record, after which the broker is silent for 11 s: longer than the timeout.
			c.RequestTimeout, c.BatchBytes = 8*time.Second, omnibus.None
		})
		for range records {
			if _, err := p.Enqueue(t.Context(), omnibus.Record{Topic: "slow", Value: make([]byte, 60_000)}); err != nil {
				t.Fatal(err)
			}
		}
		if err := p.Flush(patient(t)); err != nil {
			t.Fatal(err)
		}
		s := p.Stats()
		if n := written(t, k, "slow"); n != records || s.Acked != records || s.ConnectionsLost != 0 || s.Throttled < 16*time.Second {
			t.Errorf("%d of %d records are in the log; acked %d, connections lost %d, throttled for %v", n, records, s.Acked,
				s.ConnectionsLost, s.Throttled)
		}
	})

	t.Run("a refusal of acks=0 is told", func(t *testing.T) {
		k.CreateTopic("small", 1, map[string]string{"max.message.bytes": "1000"})
		var log bytes.Buffer
		p := openOn(t, k.Brokers(), func(c *omnibus.Config) {
			c.Acks, c.Logger = omnibus.AcksNone, slog.New(slog.NewTextHandler(&log, nil))
		})
		for range 20 {
			if _, err := p.Send(t.Context(), omnibus.Record{Topic: "small", Value: make([]byte, 2000)}); err != nil {
				t.Fatal(err)
			}
		}
		testutil.Eventually(t, "the broker closes the connection", func() bool { return p.Stats().ConnectionsLost > 0 })
		p.Close()
		if n := written(t, k, "small"); n != 0 || !strings.Contains(log.String(), "acks=0") {
			t.Errorf("%d records are in the log, and the producer's log says:\n%s", n, &log)
		}
	})
}
