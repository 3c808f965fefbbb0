package producertest

import (
	"errors"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
)

func TestJournal_AsksANewLeaderForItsLastRecord(t *testing.T) {
	for name, c := range map[string]struct {
		kept    int64 // of three acknowledged records
		others  int   // records that another producer writes afterwards
		sendsOn bool
		losses  uint64
	}{
		"nothing is lost":                    {kept: 3, others: 10, sendsOn: true},
		"no further write":                   {kept: 0, losses: 1},
		"a further write shows it too":       {kept: 0, sendsOn: true, losses: 1},
		"another producer fills the offsets": {kept: 0, others: 10, sendsOn: true, losses: 1},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, 1, omnibus.Config{}, func(r *rig) {
				config := journaledIn(t.TempDir())
				config.MetadataMaxAge = 10 * time.Second
				p := r.open(config)
				defer p.Close()
				send := func() {
					if _, err := p.Send(r.Context(), record("value")); err != nil {
						r.Fatal(err)
					}
				}
				for range 3 {
					send()
				}
				time.Sleep(time.Second)
				r.cluster.WithModel(func(now time.Time, m *model.Cluster) {
					at := model.TopicPartition{Topic: "t"}
					m.Truncate(now, at, 1, c.kept)
					m.Elect(now, at, 1)
				})
				if c.others > 0 {
					r.cluster.AppendFromOtherProducer("t", 0, c.others, []byte("other"))
				}
				if time.Sleep(time.Minute); c.sendsOn {
					send()
				}
				time.Sleep(time.Minute)
				if got := p.Stats().DataLosses; uint64(got) != c.losses {
					r.Errorf("%d losses were reported, want %d", got, c.losses)
				}
			})
		})
	}
}

func TestJournal_ReportsALossThatAWriteAfterARestartOfTheBrokerHides(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		p := r.open(journaledIn(t.TempDir()))
		if _, err := p.Send(r.Context(), record("lost")); err != nil {
			r.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		r.cluster.WithModel(func(now time.Time, m *model.Cluster) {
			m.Truncate(now, model.TopicPartition{Topic: "t"}, 1, 0)
			m.Elect(now, model.TopicPartition{Topic: "t"}, 1)
		})
		r.cluster.Disconnect(1)
		r.cluster.AppendFromOtherProducer("t", 0, 10, []byte("other"))
		time.Sleep(2 * time.Second)
		_, err := p.Send(r.Context(), record("next"))
		if err := errors.Join(err, p.Close()); err != nil || p.Stats().DataLosses != 1 {
			r.Errorf("%d losses were reported (%v)", p.Stats().DataLosses, err)
		}
	})
}
