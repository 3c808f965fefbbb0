package live

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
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

func TestState_SaysThatTheJournalIsFullForAsLongAsItIs(t *testing.T) {
	small := &journal.Journal{Dir: t.TempDir(), BytesMax: 4 << 20}
	inBubble(t, 1, omnibus.Config{Journal: small}, func(r *rig) {
		isFull := func() bool {
			time.Sleep(time.Second)
			findings := get[pageState](r, "state").Findings
			return slices.ContainsFunc(findings, func(f finding) bool { return f.Kind == "journal" && f.Reason == "full" })
		}

		r.cluster.StopBroker(0, 1, 2)
		var err error
		for err == nil {
			_, err = r.producer.Enqueue(r.Context(), omnibus.Record{Topic: "orders", Value: make([]byte, 10_000)})
		}
		time.Sleep(time.Minute)
		if !isFull() {
			r.Errorf("it is not full a minute after %v: %+v", err, r.producer.Stats().JournalStats)
		}

		rejection := r.producer.Stats().RefusalTrouble
		if _, err := r.producer.Enqueue(r.Context(), omnibus.Record{Topic: "not a name"}); err == nil || !isFull() {
			r.Errorf("it is not full after another rejection: %v", err)
		}

		for node := range int32(3) {
			r.cluster.StartBroker(node)
		}
		time.Sleep(time.Minute)
		if isFull() {
			r.Error("it is full after the records were sent")
		}

		var later fullJournal
		stats := r.producer.Stats()
		stats.RefusalTrouble = rejection
		stats.JournalRecords = 1
		if later.update(stats); later.trouble != "" {
			r.Errorf("an old rejection makes it full again: %+v", stats.JournalStats)
		}
	})
}

func TestState_NamesTheTopicThatTheJournalCannotSendTo(t *testing.T) {
	inBubble(t, 1, omnibus.Config{Journal: journal.Dir(t.TempDir())}, func(r *rig) {
		if _, err := r.producer.Enqueue(r.Context(), omnibus.Record{Topic: "missing"}); err != nil {
			r.Fatal(err)
		}
		time.Sleep(2 * time.Minute)
		if f := r.found("journal"); f.Topic != "missing" || !strings.Contains(f.Error, "it does not exist") {
			r.Errorf("got %+v", f)
		}
	})
}
