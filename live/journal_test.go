package live

import (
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
