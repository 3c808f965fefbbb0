package metrics_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/metrics"
)

// block starts callers that wait for topics until release is called.
func block(t *testing.T, p *omnibus.Producer, topics ...string) (release func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{}, len(topics))
	waiting := p.Stats().MetadataWaiting + int64(len(topics))
	for _, topic := range topics {
		go func() {
			_, _ = p.Send(ctx, omnibus.Record{Topic: topic})
			ended <- struct{}{}
		}()
	}
	testutil.Eventually(t, "the calls wait", func() bool { return p.Stats().MetadataWaiting >= waiting })
	return func() {
		cancel()
		for range topics {
			<-ended
		}
	}
}

func TestCallsThatWaitForATopicAreThereByTopic(t *testing.T) {
	cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1))
	p := open(t, cluster, "")
	send(t, p, 1)
	began := time.Now()
	release := block(t, p, "ghost", "ghost")
	testutil.Eventually(t, "the brokers have answered that the topic does not exist", func() bool {
		waits := p.Stats().TopicWaits
		return len(waits) == 1 && waits[0].Wait == "topic"
	})
	least := p.Stats().TopicWaits[0].Age
	found := gather(t, metrics.NewCollector(p))
	if got := valueOf(t, found["omnibus_topic_waiting_callers"], "topic", "ghost", "reason", "topic"); got != 2 {
		t.Errorf("%v calls wait, want 2", got)
	}
	if got := valueOf(t, found["omnibus_topic_wait_seconds"], "topic", "ghost"); got <= 0 || got < least.Seconds() || got > time.Since(began).Seconds() {
		t.Errorf("the first waits for %v s", got)
	}
	if got := valueOf(t, found["omnibus_metadata_waiting_callers"]); got != 2 {
		t.Errorf("%v calls wait, want 2", got)
	}
	release()
	if found := gather(t, metrics.NewCollector(p)); found["omnibus_topic_waiting_callers"] != nil {
		t.Errorf("nobody waits any more: %v", found["omnibus_topic_waiting_callers"])
	}
}

// If a program generates topic names, or gets them from its users, Prometheus must not get a series for each of them.
func TestSeriesOfTopicsThatCallsWaitForAreBounded(t *testing.T) {
	names := metrics.NewNames()
	seen := make(map[string]bool)
	for i := range 3000 {
		waits := []omnibus.TopicWait{
			{Topic: fmt.Sprint("a-", i), Callers: 1, Age: time.Second, Wait: "topic"}, {Topic: fmt.Sprint("b-", i), Callers: 2, Age: time.Minute, Wait: "topic"},
			{Topic: omnibus.OtherTopics, Callers: 3, Wait: "topic"}, {Topic: omnibus.OtherTopics, Callers: 1, Wait: "answer"},
		}
		callers := int64(0)
		bounded := names.Bound(waits)
		for _, w := range bounded {
			seen[w.Topic] = true
			callers += w.Callers
		}
		if i == 2999 && (len(bounded) != 2 || bounded[0].Callers != 6 || bounded[0].Age != time.Minute) || callers != 7 {
			t.Fatalf("%d: %+v", i, bounded)
		}
	}
	if len(seen) != 1001 || !seen["a-0"] || !seen[omnibus.OtherTopics] {
		t.Errorf("%d names", len(seen))
	}
}
