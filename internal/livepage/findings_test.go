package livepage

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/health"
	"github.com/omnibus-kafka/omnibus/journal"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/serde"
)

// found returns the finding of a kind. If there is none, the test fails.
func (r *rig) found(kind string) finding {
	r.Helper()
	s := get[pageState](r, "state")
	for _, f := range s.Findings {
		if f.Kind == kind {
			return f
		}
	}
	r.Fatalf("%s is not found, but %+v", kind, s.Findings)
	return finding{}
}

// watch asks for the state once a second for some time, as the page does, and returns the last one.
func (r *rig) watch(d time.Duration) (s pageState) {
	r.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); s = get[pageState](r, "state") {
		time.Sleep(time.Second)
	}
	return s
}

// onlyTrouble watches for some seconds. Then there must be one group of troubles, of a kind and a cause.
func (r *rig) onlyTrouble(kind health.Kind, cause health.Cause) troubleGroup {
	r.Helper()
	h := r.watch(8 * time.Second).Health
	if len(h.Troubles) != 1 || h.Troubles[0].Kind != kind || h.Troubles[0].Cause != cause || h.Status != health.Degraded {
		r.Fatalf("got %+v, want %s with the cause %q", h, kind, cause)
	}
	return h.Troubles[0]
}

func TestABrokerThatHangsIsNamed(t *testing.T) {
	inBubble(t, 6, omnibus.Config{BufferBytes: 1 << 20, MaxRequestBytes: 1 << 18}, func(r *rig) {
		get[pageState](r, "state")
		node := r.cluster.Leader("orders", 0)
		r.cluster.Swallow(kafkatest.Produce, kafkatest.Always, kafkatest.OnNode(node))
		for i := range int32(6) {
			r.enqueue(i, 1)
		}
		if g := r.onlyTrouble(health.Broker, "silent"); !slices.Equal(g.Names, []string{fmt.Sprint(node)}) {
			t.Errorf("%+v", g)
		}
		go func() { // callers send until one of them waits for memory
			for {
				if _, err := r.producer.Enqueue(r.Context(), omnibus.Record{Topic: "orders", Partition: omnibus.At(0), Value: make([]byte, 10_000)}); err != nil {
					return
				}
			}
		}()
		time.Sleep(time.Second)
		if f := r.found("memory"); f.Callers != 1 || f.Broker == nil || *f.Broker != node {
			t.Errorf("%+v", f)
		}
	})
}

func TestAClusterThatIsAwayIsOneTrouble(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		r.enqueue(0, 1)
		get[pageState](r, "state")
		r.cluster.StopBroker(0, 1, 2)
		r.enqueue(0, 1)
		r.onlyTrouble(health.Cluster, "connection refused")
		s := get[pageState](r, "state")
		if len(s.Events) == 0 || len(s.Partitions.Troubled) != 1 || s.Partitions.Troubled[0].Error == "" {
			t.Errorf("%+v %+v", s.Events, s.Partitions)
		}
	})
}

func TestWhatLingersIsNotHeldUp(t *testing.T) {
	inBubble(t, 2, omnibus.Config{Linger: 10 * time.Second}, func(r *rig) {
		for i := range 150 {
			r.enqueue(int32(i%2), 1)
			time.Sleep(199 * time.Millisecond)
			if s := get[pageState](r, "state"); len(s.Findings) > 0 || len(s.Partitions.Troubled) > 0 || s.Stages.Ready.Held {
				t.Fatalf("%+v %+v", s.Findings, s.Partitions)
			}
		}
	})
}

func TestABrokerThatAlwaysTakesLongIsNotSilent(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		r.cluster.Delay(1200*time.Millisecond, kafkatest.Produce, kafkatest.Always)
		for i := range 100 {
			r.enqueue(0, 1)
			time.Sleep(299 * time.Millisecond)
			if s := get[pageState](r, "state"); s.Health.Status != health.OK || i > 20 && s.Brokers[r.cluster.Leader("orders", 0)].Held {
				t.Fatalf("%+v %+v", s.Health, s.Brokers)
			}
		}
	})
}

func TestFailuresAreToldAsTheyHappen(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		get[pageState](r, "state")
		r.cluster.Fail(kafkatest.Produce, 87, 1) // INVALID_RECORD
		r.enqueue(0, 3)
		time.Sleep(time.Second)
		if f := r.found("failed"); f.Records != 3 || f.Cause != "invalid record" {
			t.Errorf("%+v", f)
		}
		r.cluster.Fail(kafkatest.Produce, 19, 3) // NOT_ENOUGH_REPLICAS
		r.enqueue(0, 2)
		time.Sleep(2 * time.Second)
		s := get[pageState](r, "state")
		if e := s.Events[len(s.Events)-1]; e.Kind != "retried" || e.Times != 3 || e.Topic != "orders" || !strings.Contains(e.Error, "NOT_ENOUGH_REPLICAS") {
			t.Errorf("%+v", s.Events)
		}
		if b := s.Slowest[0]; b.Attempts != 4 || b.Retries < 200 || b.Retries > b.Millis {
			t.Errorf("%+v", b)
		}
		time.Sleep(latencyWindow)
		for range 3 { // the measurements move on only with readings
			time.Sleep(time.Second)
			s = get[pageState](r, "state")
		}
		if len(s.Findings) > 0 || s.Flow.Failed != 3 {
			t.Errorf("findings %+v and %d failed records, want none and 3", s.Findings, s.Flow.Failed)
		}
	})
}

func TestRetriesOfRecordsThatGetThroughAreNoTrouble(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		for range 20 {
			r.cluster.Fail(kafkatest.Produce, 19, 2) // NOT_ENOUGH_REPLICAS
			r.enqueue(0, 1)
			time.Sleep(50 * time.Millisecond)
			if h := get[pageState](r, "state").Health; h.Status != health.OK {
				r.Errorf("got %+v", h)
			}
			time.Sleep(time.Second)
		}
	})
}

func TestAClosedProducerIsSaidToBe(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		get[pageState](r, "state")
		r.producer.Close()
		time.Sleep(time.Second)
		if s := get[pageState](r, "state"); !s.Closed || s.Findings[0].Kind != "closed" {
			t.Errorf("%+v", s)
		}
	})
}

func TestThePastIsBounded(t *testing.T) {
	now := time.Now()
	var l eventLog
	for i := range 1000 {
		l.add(now, event{Kind: "failed", Broker: int32(i), Error: errorText(errors.New(strings.Repeat("ü", i)))})
		l.add(now, event{Kind: "retried"})
	}
	if len(l.list) != eventsMax || len(l.list[0].Error) > errorBytesMax+3 || l.list[eventsMax-1].Times != 1000 {
		t.Errorf("%d events: %+v", len(l.list), l.list)
	}
	var s slowestBatches
	for i := range 1000 {
		now = now.Add(100 * time.Millisecond)
		if age := time.Duration(i*7919%1000) * time.Millisecond; s.isAmongSlowest(now, age) {
			s.add(now, age, i, slowBatch{Millis: millis(age)})
		}
	}
	if list := s.list(now); len(list) != slowestMax || list[0].Millis < 990 || list[0].Millis < list[7].Millis {
		t.Errorf("%+v", list)
	}
	if list := s.list(now.Add(2 * time.Minute)); len(list) != 0 {
		t.Errorf("%+v", list)
	}
}

func TestWithoutAcknowledgementsALostConnectionIsTold(t *testing.T) {
	inBubble(t, 1, omnibus.Config{Acks: omnibus.AcksNone}, func(r *rig) {
		r.enqueue(0, 1)
		time.Sleep(time.Second)
		if s := get[pageState](r, "state"); len(s.Findings) > 0 {
			t.Errorf("%+v", s.Findings)
		}
		r.cluster.DisconnectAll(r.cluster.Leader("orders", 0))
		r.enqueue(0, 1)
		time.Sleep(time.Second)
		r.found("unconfirmed")
	})
}

func TestAClusterThatStoppedAnsweringIsTold(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		r.enqueue(0, 1)
		time.Sleep(time.Second)
		get[pageState](r, "state")
		r.cluster.StopBroker(0, 1, 2)
		r.onlyTrouble(health.Cluster, "connection refused")
		go r.producer.Enqueue(r.Context(), omnibus.Record{Topic: "new", Value: []byte("v")}) // waits for the topic's metadata
		r.cluster.StartBroker(1)
		r.onlyTrouble(health.Topic, "no topic")
	})
}

func TestRecordsThatWaitInAJournalAreTold(t *testing.T) {
	inBubble(t, 1, omnibus.Config{Journal: journal.Dir(t.TempDir())}, func(r *rig) {
		r.enqueue(0, 5)
		time.Sleep(time.Second)
		if s := get[pageState](r, "state"); len(s.Findings) > 0 || s.Partitions.Total != 1 {
			t.Errorf("%+v %+v", s.Findings, s.Partitions)
		}
		r.cluster.StopBroker(0, 1, 2)
		r.enqueue(0, 5)
		r.onlyTrouble(health.Cluster, "connection refused")
		if stage := get[pageState](r, "state").Stages.Journal; stage.Records != 5 || !stage.Held {
			t.Errorf("%+v", stage)
		}
	})
}

// With a journal, records that fail because of a missing right or a long outage are sent
// again. So they do not count as failed.
func TestRecordsOfAJournalDoNotFailWhileTheyWait(t *testing.T) {
	inBubble(t, 1, omnibus.Config{Journal: journal.Dir(t.TempDir())}, func(r *rig) {
		get[pageState](r, "state")
		refused := r.cluster.Fail(kafkatest.Produce, 29, kafkatest.Always) // TOPIC_AUTHORIZATION_FAILED
		r.enqueue(0, 5)
		for range 50 {
			time.Sleep(100 * time.Millisecond)
			s := r.producer.Stats()
			if failed := s.NotWritten + s.Unknown + s.Topics["orders"].NotWritten + s.Topics["orders"].Unknown; failed > 0 || s.JournalRecords != 5 {
				r.Fatalf("%d failed, and %d wait in the journal", failed, s.JournalRecords)
			}
		}
		r.onlyTrouble(health.Topic, "permission")
		if s := get[pageState](r, "state"); len(s.Findings) > 0 {
			r.Errorf("%+v", s.Findings)
		}
		refused.Remove()
		time.Sleep(time.Minute)
		r.cluster.Fail(kafkatest.Produce, 87, 1) // INVALID_RECORD, which is final
		r.enqueue(0, 1)
		time.Sleep(time.Second)
		if s := r.producer.Stats(); s.NotWritten != 1 || s.JournalRecords != 0 {
			r.Errorf("%d failed, and %d wait in the journal", s.NotWritten, s.JournalRecords)
		}
	})
}

func TestCallsThatWaitForATopicAreTold(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		get[pageState](r, "state")
		r.enqueue(0, 1)
		await := func(topic string) {
			go func() {
				for range 3 { // a call gives up after some seconds
					_, _ = r.producer.Enqueue(r.Context(), omnibus.Record{Topic: topic})
				}
			}()
		}
		await("ghost")
		time.Sleep(500 * time.Millisecond)
		if s := get[pageState](r, "state"); s.Health.Status != health.OK {
			t.Errorf("a first record may take a moment: %+v", s.Health)
		}
		await("ghost")
		await("phantom")
		g := r.onlyTrouble(health.Topic, "no topic")
		if !slices.Equal(g.Names, []string{"ghost", "phantom"}) || !strings.Contains(g.Error, "create it") {
			t.Errorf("%+v", g)
		}
	})
}

func TestWhatTheProgramAbortsIsNoFailure(t *testing.T) {
	inBubble(t, 1, omnibus.Config{TransactionalID: "x", Linger: time.Minute}, func(r *rig) {
		get[pageState](r, "state")
		_ = r.producer.Transact(r.Context(), func(tx *omnibus.Tx) error {
			_, err := tx.Enqueue(r.Context(), omnibus.Record{Topic: "orders"})
			return errors.Join(err, errors.New("not wanted any more"))
		})
		time.Sleep(time.Second)
		s := get[pageState](r, "state")
		if len(s.Findings) > 0 || len(s.Events) == 0 || s.Events[len(s.Events)-1].Kind != "aborted" {
			t.Errorf("%+v %+v", s.Findings, s.Events)
		}
	})
}

func TestRefusalsAreToldWithTheReason(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		get[pageState](r, "state")
		denied := r.cluster.Fail(kafkatest.Metadata, 29, kafkatest.Always) // TOPIC_AUTHORIZATION_FAILED
		if _, err := r.producer.Enqueue(r.Context(), omnibus.Record{Topic: "secret"}); err == nil {
			t.Error("it was accepted")
		}
		time.Sleep(time.Second)
		if f := r.found("refused"); f.Records != 1 || !strings.Contains(f.Error, "TOPIC_AUTHORIZATION_FAILED") {
			t.Errorf("%+v", f)
		}
		denied.Remove()
		if _, err := r.producer.Enqueue(r.Context(), omnibus.Record{Topic: "orders", Value: make([]byte, 2<<20)}); err == nil {
			t.Error("it was accepted")
		}
		time.Sleep(time.Second)
		if f := r.found("refused"); f.Cause != "too large" {
			t.Errorf("%+v", f)
		}
		failing := func(_ []byte, _ serde.Meta, v string) ([]byte, error) { return nil, errors.New("cannot write " + v) }
		if _, err := omnibus.ForTopic(r.producer, "orders", serde.String, failing).Enqueue(r.Context(), "k", "hunter2"); err == nil {
			t.Error("it was accepted")
		}
		time.Sleep(time.Second)
		if f := r.found("refused"); f.Records != 3 || f.Error != "the application's value serializer returned an error" {
			t.Errorf("what errors of the application say may be secret: %+v", f)
		}
	})
}

func TestAnAnswerAfterTheSnapshotMakesNoNegativeSilence(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		w := startMonitor(r.producer, 0, &r.handler.Config)
		defer w.stop()
		at := time.Now()
		time.Sleep(time.Second)
		w.traced.onRequestDone(omnibus.RequestOutcome{Broker: 1})
		snapshot := omnibus.Snapshot{At: at, Brokers: []omnibus.BrokerSnapshot{{ID: 1, Requests: []omnibus.RequestSnapshot{{Age: time.Minute}}}}}
		if b := w.brokerStates(statsSample{at: at, stats: r.producer.Stats()}, snapshot); b[0].Silent != 0 {
			t.Errorf("%+v", b)
		}
	})
}

func TestSlowestBatches_CoverAWholeMinute(t *testing.T) {
	ended := time.Unix(9, 0) // late in its bucket
	var s slowestBatches
	s.add(ended, time.Second, 1, slowBatch{})
	for after, want := range map[time.Duration]int{59 * time.Second: 1, 61 * time.Second: 0} {
		if got := len(s.list(ended.Add(after))); got != want {
			t.Errorf("%d batches after %v, want %d", got, after, want)
		}
	}
}

func TestFindings_BlameTheQuotaBetweenItsPauses(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		w := startMonitor(r.producer, 0, &r.handler.Config)
		defer w.stop()
		stats := r.producer.Stats()
		stats.Throttled = time.Second
		snapshot := omnibus.Snapshot{At: time.Now(), Partitions: []omnibus.PartitionSnapshot{{Age: time.Minute, Wait: "request"}}}
		if list := w.findings(&pageState{}, stats, snapshot); len(list) != 1 || list[0].Reason != "quota" {
			t.Errorf("got %+v", list)
		}
	})
}

func TestEvents_NameOnlyThePlaceThatAllRepetitionsShare(t *testing.T) {
	var l eventLog
	for _, step := range []struct{ added, want event }{
		{event{Topic: "orders", Partition: 1}, event{Topic: "orders", Partition: 1}},
		{event{Topic: "orders", Partition: 1}, event{Topic: "orders", Partition: 1}},
		{event{Topic: "orders", Partition: 2}, event{Topic: "orders", Partition: -1}},
		{event{Topic: "clicks", Partition: 2}, event{Partition: -1}},
		{event{Topic: "clicks", Partition: 2}, event{Partition: -1}},
	} {
		l.add(time.Unix(0, 0), step.added)
		if got := l.list[0]; got.Topic != step.want.Topic || got.Partition != step.want.Partition {
			t.Errorf("after %+v: got %+v", step.added, got)
		}
	}
}
