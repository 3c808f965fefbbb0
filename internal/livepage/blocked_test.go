package livepage

import (
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/advice"
	"github.com/omnibus-kafka/omnibus/journal"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestABlockedCallerHasItsOwnTimeAndGetsNoPromise(t *testing.T) {
	inBubble(t, 1, omnibus.Config{BufferBytes: 1 << 20, MaxRequestBytes: 1 << 18}, func(r *rig) {
		go func() {
			for {
				if _, err := r.producer.Enqueue(r.Context(), omnibus.Record{Topic: "orders", Value: make([]byte, 10_000)}); err != nil {
					return
				}
				time.Sleep(10 * time.Millisecond)
			}
		}()
		get[any](r, "advice")

		r.cluster.Swallow(kafkatest.Produce, kafkatest.Always)
		for r.producer.Stats().Blocked == 0 {
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(21 * time.Second)

		if memory := get[pageState](r, "state").Stages.Memory; memory.Records != 1 || memory.Oldest < 21_000 || memory.Oldest > 22_000 {
			t.Errorf("got %+v, want a caller that has waited for 21 s", memory)
		}
		for _, a := range get[[]advice.Advice](r, "advice") {
			if a.Setting == "buffer.memory" {
				t.Errorf("no buffer helps against a broker that hangs: %s", a.English)
			}
		}
	})
}

func TestEachRecordOfARefusedGroupCounts(t *testing.T) {
	inBubble(t, 1, omnibus.Config{Journal: journal.Dir(t.TempDir())}, func(r *rig) {
		get[pageState](r, "state")
		if _, err := r.producer.EnqueueAll(r.Context(), make([]omnibus.Record, 5000), omnibus.JournalNote{}); err == nil {
			t.Error("records without a topic were accepted")
		}
		time.Sleep(time.Second)
		if f := r.found("refused"); f.Records != 5000 {
			t.Errorf("got %+v", f)
		}
	})
}
