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
