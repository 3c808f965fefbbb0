package omnibus_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/resume"
	"github.com/omnibus-kafka/omnibus/internal/sim"
)

// The second process has a lower size limit than the first, which still has a record above that limit in flight. This
// record arrives before the next line is sent.
func TestTheLineBehindOneThatIsTooLargeByNowIsSent(t *testing.T) {
	large := strings.Repeat("large", 1000)
	lines := []string{"first", large, "behind", "last"}
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		r.cluster.SetScript(func(q sim.Request) (fate sim.Fate) {
			if q.API == sim.Produce && q.Number == 2 {
				fate.Delay = time.Minute
			}
			return fate
		})
		var marks resume.Marks
		run := func(buffer int64, lines []string) {
			saved := marks
			ledger := resume.NewLedger(marks, func(m resume.Marks) error { saved = m; return nil })
			config := omnibus.Config{BufferBytes: buffer, MaxInFlight: 1, BatchBytes: 1, DeliveryTimeout: time.Hour, Brokers: r.cluster.Brokers(), Dial: r.cluster.Dial}
			p, err := omnibus.Open(resume.WithLedger(r.Context(), ledger), config)
			if err != nil {
				r.Fatal(err)
			}
			left, _, err := ledger.Topic("t").Recover(r.Context())
			if err != nil {
				r.Fatal(err)
			}
			for i, line := range lines {
				position := uint64(i + 1)
				if finished, _ := left.Finished(0, position); finished {
					continue
				}
				rec := record(line)
				rec.Tag = position
				_, err := p.Enqueue(r.Context(), rec)
				if errors.Is(err, omnibus.ErrRecordTooLarge) {
					if err = p.Flush(r.Context()); err == nil && !left.Refuse(0, position, true, false) {
						r.Error("the refusal was not noted")
					}
					ledger.Kept(position)
					time.Sleep(2 * time.Minute)
				}
				if err != nil {
					r.Fatal(err)
				}
				time.Sleep(time.Second)
			}
			now, cancel := context.WithCancel(r.Context())
			cancel()
			p.Shutdown(now)
			ledger.Close()
			marks = saved
		}
		run(32<<20, lines[:2])
		run(4096, lines)
		r.holds(0, lines...)
	})
}
