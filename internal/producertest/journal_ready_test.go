package producertest

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim/front"
	"github.com/omnibus-kafka/omnibus/journal"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestReady_FailsWithAJournalIfExactlyOnceCannotWork(t *testing.T) {
	t.Parallel()
	start := func(more ...kafkatest.Option) *kafkatest.Cluster {
		return kafkatest.Start(t, append(more, kafkatest.Nodes(1), kafkatest.Topic("orders", 1))...)
	}
	healthy, unreadable := start(), start()
	healthy.Fail(kafkatest.DescribeProducers, kerr.NotLeaderForPartition.Code, 1)
	unreadable.Fail(kafkatest.DescribeProducers, kerr.NotLeaderForPartition.Code, 1) // that is no answer
	unreadable.Fail(kafkatest.DescribeProducers, kerr.TopicAuthorizationFailed.Code, kafkatest.Always)
	old := start(kafkatest.Kfake(kfake.MaxVersions(front.VersionsWithout(kmsg.OffsetForLeaderEpoch))))
	orders := map[string]omnibus.TopicConfig{"orders": {}}
	for name, test := range map[string]struct {
		cluster *kafkatest.Cluster
		topics  map[string]omnibus.TopicConfig
		want    string
	}{
		"healthy":               {healthy, orders, ""},
		"healthy, no topics":    {healthy, nil, ""},
		"no Read":               {unreadable, orders, "kafka-acls.sh --bootstrap-server HOST:PORT --add --allow-principal User:ANONYMOUS --operation Read --topic orders"},
		"no request":            {old, orders, "does not support OffsetForLeaderEpoch"},
		"no request, no topics": {old, nil, "does not support OffsetForLeaderEpoch"},
	} {
		ready := func(j omnibus.Journal) error {
			p, err := omnibus.Open(t.Context(), omnibus.Config{Brokers: test.cluster.Brokers(), Topics: test.topics, Journal: j})
			if err != nil {
				t.Fatal(err)
			}
			defer p.Close()
			return p.Ready(t.Context())
		}
		if err := ready(nil); err != nil {
			t.Errorf("%s, without a journal: %v", name, err)
		}
		if err := ready(journal.Dir(t.TempDir())); (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: got %v, want %q", name, err, test.want)
		}
	}
}
