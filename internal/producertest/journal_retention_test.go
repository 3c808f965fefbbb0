package producertest

import (
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestJournal_ReportsRecordsThatArrivePastTheRetention(t *testing.T) {
	const expired, unknown = "older than the topic's retention.ms", "cannot read the topic's retention.ms"
	for _, c := range []struct {
		name   string
		topic  map[string]string
		denied bool
		want   string
	}{
		{name: "expired", topic: map[string]string{"retention.ms": "3600000"}, want: expired},
		{name: "within the retention", topic: map[string]string{"retention.ms": "86400000"}},
		{name: "kept forever", topic: map[string]string{"retention.ms": "-1"}},
		{name: "compacted", topic: map[string]string{"retention.ms": "3600000", "cleanup.policy": "compact"}},
		{name: "broker's time", topic: map[string]string{"retention.ms": "3600000", "message.timestamp.type": "LogAppendTime"}},
		{name: "settings denied", denied: true, want: unknown},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			cluster, log := kafkatest.Start(t, kafkatest.Nodes(1)), new(logged)
			cluster.CreateTopic("t", 1, c.topic)
			if c.denied {
				cluster.Fail(kmsg.DescribeConfigs, kerr.TopicAuthorizationFailed.Code, 1)
			}
			config := journaledIn(t.TempDir())
			config.Brokers, config.Logger = cluster.Brokers(), log.logger()
			p, err := omnibus.Open(t.Context(), config)
			if err != nil {
				t.Fatal(err)
			}
			for range 3 {
				old := omnibus.Record{Topic: "t", Key: []byte("k"), Timestamp: time.Now().Add(-2 * time.Hour)}
				if _, err := p.Send(t.Context(), old); err != nil {
					t.Error(err)
				}
			}
			if err := p.Close(); err != nil {
				t.Error(err)
			}
			if text := log.String(); strings.Count(text, "the topic's retention.ms") != min(len(c.want), 1) || !strings.Contains(text, c.want) {
				t.Errorf("want %q once, or nothing if that is empty:\n%s", c.want, text)
			}
		})
	}
}

func TestJournal_ReadsTheRetentionAgainAfterAFailure(t *testing.T) {
	t.Parallel()
	cluster, config, log := kafkatest.Start(t, kafkatest.Nodes(1)), journaledIn(t.TempDir()), new(logged)
	cluster.CreateTopic("t", 1, map[string]string{"retention.ms": "3600000"})
	cluster.Fail(kmsg.DescribeConfigs, kerr.RequestTimedOut.Code, 1)
	config.Brokers, config.Logger = cluster.Brokers(), log.logger()
	p, err := omnibus.Open(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.Send(t.Context(), omnibus.Record{Topic: "t", Timestamp: time.Now().Add(-2 * time.Hour)}); err != nil {
		t.Error(err)
	}
	testutil.Eventually(t, "the failure is logged", func() bool { return strings.Contains(log.String(), "cannot read the topic's retention.ms") })
	if err := p.Close(); err != nil || !strings.Contains(log.String(), "older than the topic's retention.ms") {
		t.Errorf("error %v, log:\n%s", err, log)
	}
}

func TestJournal_ReportsAFolderThatIsRemovedWhileNoRecordComes(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("open files cannot be removed")
	}
	dir, log := t.TempDir(), new(logged)
	config := journaledIn(dir)
	config.Logger = log.logger()
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		p := r.open(config)
		if _, err := p.Send(r.Context(), record("sent")); err != nil {
			r.Fatal(err)
		}
		time.Sleep(time.Minute)
		if err := os.RemoveAll(dir); err != nil || strings.Contains(log.String(), "level=ERROR") {
			r.Fatal(err, log)
		}
		time.Sleep(time.Minute)
		if n := strings.Count(log.String(), "are no longer in its folder"); n != 1 {
			r.Errorf("logged %d times:\n%s", n, log)
		}
		p.Close()
	})
}

func TestJournal_ReportsAnExpiredRecordThatWasInFlightAtARestart(t *testing.T) {
	t.Parallel()
	cluster, config := kafkatest.Start(t, kafkatest.Nodes(1)), journaledIn(t.TempDir())
	cluster.CreateTopic("t", 1, map[string]string{"retention.ms": "3600000"})
	cluster.SwallowAnswer(kmsg.Produce, 1)
	config.Brokers = cluster.Brokers()
	first := config
	first.CloseTimeout, first.Logger = time.Millisecond, new(logged).logger()
	p, err := omnibus.Open(t.Context(), first)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.Enqueue(t.Context(), omnibus.Record{Topic: "t", Timestamp: time.Now().Add(-2 * time.Hour)}); err != nil {
		t.Fatal(err)
	}
	testutil.Eventually(t, "Kafka has the record", func() bool { return len(cluster.Records("t")[0]) == 1 })
	p.Close() // the record stays in the journal
	for _, want := range []int{1, 0} {
		log := new(logged)
		config.Logger = log.logger()
		if p, err = omnibus.Open(t.Context(), config); err == nil {
			err = p.Close()
		}
		if n := strings.Count(log.String(), "older than the topic's retention.ms"); err != nil || n != want {
			t.Errorf("logged %d times, want %d; error %v:\n%s", n, want, err, log)
		}
	}
}
