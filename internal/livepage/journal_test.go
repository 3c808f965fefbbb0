package livepage

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/health"
	"github.com/omnibus-kafka/omnibus/journal"
)

func TestState_ShowsTheJournalAsAStage(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		if stage := get[pageState](r, "state").Stages.Journal; stage != nil {
			t.Errorf("without a journal: %+v", stage)
		}
	})
	inBubble(t, 1, omnibus.Config{Journal: journal.Dir(t.TempDir())}, func(r *rig) {
		for _, topic := range []string{"orders", "missing", "missing"} {
			if _, err := r.producer.Enqueue(r.Context(), omnibus.Record{Topic: topic, Value: make([]byte, 1000)}); err != nil {
				r.Fatal(err)
			}
		}
		time.Sleep(2 * time.Minute)
		if stage := get[pageState](r, "state").Stages.Journal; stage == nil || stage.Records != 2 || stage.Bytes < 2000 || !stage.Held {
			t.Errorf("got %+v", stage)
		}
	})
}

func TestState_CountsTheJournalsRecordsThatAreInBatches(t *testing.T) {
	inBubble(t, 1, omnibus.Config{Journal: journal.Dir(t.TempDir())}, func(r *rig) {
		r.enqueue(0, 1)
		time.Sleep(time.Second)
		r.cluster.StopBroker(0, 1, 2)
		r.enqueue(0, 37)
		time.Sleep(time.Minute)
		if stage := get[pageState](r, "state").Stages.Journal; stage.Records != 37 {
			t.Errorf("got %+v", stage)
		}
	})
}

func (r *rig) isJournalFull() bool {
	r.Helper()
	troubles := r.watch(10 * time.Second).Health.Troubles
	return slices.ContainsFunc(troubles, func(g troubleGroup) bool { return g.Kind == health.Journal && g.Cause == "journal full" })
}

func (r *rig) fillJournal() {
	for {
		if _, err := r.producer.Enqueue(r.Context(), omnibus.Record{Topic: "orders", Value: make([]byte, 10_000)}); err != nil {
			return
		}
	}
}

func TestState_SaysThatTheJournalIsFullForAsLongAsItIs(t *testing.T) {
	small := &journal.Journal{Dir: t.TempDir(), BytesMax: 4 << 20}
	inBubble(t, 1, omnibus.Config{Journal: small}, func(r *rig) {
		r.cluster.StopBroker(0, 1, 2)
		r.fillJournal()
		time.Sleep(time.Minute)
		if !r.isJournalFull() {
			r.Errorf("it is not full a minute later: %+v", r.producer.Stats().JournalStats)
		}
		if stage := get[pageState](r, "state").Stages.Journal; stage.BytesMax != small.BytesMax {
			r.Errorf("got %+v", stage)
		}

		for node := range int32(3) {
			r.cluster.StartBroker(node)
		}
		if r.isJournalFull() {
			r.Error("it is full after the records were sent")
		}

		r.cluster.StopBroker(0, 1, 2)
		r.enqueue(0, 1)
		if r.isJournalFull() {
			r.Error("it is full in the next outage, with one record")
		}
	})
}

func TestState_SaysThatTheJournalIsFullAfterARestart(t *testing.T) {
	small := &journal.Journal{Dir: t.TempDir(), BytesMax: 4 << 20}
	inBubble(t, 1, omnibus.Config{Journal: small}, func(r *rig) {
		r.cluster.StopBroker(0, 1, 2)
		r.fillJournal()
	})
	inBubble(t, 1, omnibus.Config{Journal: small}, func(r *rig) {
		r.cluster.StopBroker(0, 1, 2)
		if !r.isJournalFull() {
			r.Errorf("it is not full: %+v", r.producer.Stats().JournalStats)
		}
	})
}

func TestState_NamesAStuckTopicAtOnceAndKeepsItsTime(t *testing.T) {
	inBubble(t, 1, omnibus.Config{Journal: journal.Dir(t.TempDir())}, func(r *rig) {
		if _, err := r.producer.Enqueue(r.Context(), omnibus.Record{Topic: "missing"}); err != nil {
			r.Fatal(err)
		}
		time.Sleep(2 * time.Minute)

		first := get[pageState](r, "state").Health.Troubles
		if len(first) != 1 || first[0].Names[0] != "missing" || !strings.Contains(first[0].Error, "it does not exist") {
			r.Fatalf("got %+v", first)
		}
		r.watch(2 * time.Minute)
		if later := r.onlyTrouble(health.Topic, "no topic"); !later.Since.Equal(first[0].Since) {
			r.Errorf("it began at %v, and then at %v", first[0].Since, later.Since)
		}
	})
}
