package omnibus_test

import (
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/resume"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
)

// TestOnlyWhatIsInDoubtIsSentAgain: one of two partitions loses records that it acknowledged, while the saved marks are
// older than both.
func TestOnlyWhatIsInDoubtIsSentAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, err := sim.Start(sim.Options{Nodes: 1})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(cluster.Close)
		cluster.AddTopic("t", 2, sim.TopicOptions{})
		var marks resume.Marks
		process := func(last uint64, keep bool) (doubt *resume.DoubtError) {
			saved := marks
			ledger := resume.NewLedger(marks, func(m resume.Marks) error { saved = m; return nil })
			p, err := omnibus.Open(resume.WithLedger(t.Context(), ledger), omnibus.Config{Brokers: cluster.Brokers(), Dial: cluster.Dial, Logger: slog.New(slog.DiscardHandler)})
			if err != nil {
				t.Fatal(err)
			}
			left, _, err := ledger.Topic("t").Recover(t.Context())
			if errors.As(err, &doubt) {
				ledger.Topic("t").Again(doubt)
				left, _, err = ledger.Topic("t").Recover(t.Context())
			}
			if err != nil {
				t.Fatal(err)
			}
			for position := uint64(1); position <= last; position++ {
				partition := int32(position % 2)
				if finished, _ := left.Finished(partition, position); !finished {
					r := omnibus.Record{Topic: "t", Partition: omnibus.At(partition), Value: []byte{byte(position)}, Tag: position}
					if _, err := p.Send(t.Context(), r); err != nil {
						t.Fatal(err)
					}
				}
			}
			p.Close()
			if ledger.Close(); keep {
				marks = saved
			}
			return doubt
		}
		process(10, true)
		process(20, false) // the process dies before it saves its marks
		cluster.Model(func(now time.Time, m *model.Cluster) {
			m.Truncate(now, model.TopicPartition{Topic: "t", Partition: 1}, 1, 3)
		})
		doubt := process(30, true)
		if doubt == nil || len(doubt.Partitions) != 1 || doubt.Partitions[0].Partition != 1 || doubt.Partitions[0].From != 10 {
			t.Errorf("in doubt is %+v, want partition 1 from 10 on", doubt)
		}
		if again := process(40, true); again != nil {
			t.Errorf("still in doubt: %v", again)
		}
		for partition, want := range [][]byte{
			{2, 4, 6, 8, 10, 12, 14, 16, 18, 20, 22, 24, 26, 28, 30, 32, 34, 36, 38, 40},
			{1, 3, 5, 11, 13, 15, 17, 19, 21, 23, 25, 27, 29, 31, 33, 35, 37, 39},
		} {
			var got []byte
			for _, r := range cluster.Records("t", int32(partition)) {
				got = append(got, r.Value...)
			}
			if !slices.Equal(got, want) {
				t.Errorf("partition %d has %v, want %v", partition, got, want)
			}
		}
	})
}
