package omnibus_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/resume"
	"github.com/omnibus-kafka/omnibus/internal/sim"
)

// losses are the ways in which a request or its answer can be lost.
var losses = map[string]sim.Ending{
	"the connection ends before the request is read": sim.CutBefore, "the connection ends before the answer": sim.CutAfter,
	"the request vanishes": sim.RequestSwallowed, "the answer vanishes": sim.AnswerSwallowed,
}

// tomorrow is more than topics accept for timestamps in the future.
const tomorrow = 24 * time.Hour

func TestARefusedRecordBesideALostRequestCostsNoOther(t *testing.T) {
	spoils := map[string]func(*omnibus.Record){
		"a timestamp of tomorrow":      func(r *omnibus.Record) { r.Timestamp = time.Now().Add(tomorrow) },
		"too large for the topic":      func(r *omnibus.Record) { r.Value = make([]byte, 3000) },
		"nothing but the batch's size": func(*omnibus.Record) {},
	}
	for how, end := range losses {
		for what, spoil := range spoils {
			t.Run(how+", "+what, func(t *testing.T) {
				inBubble(t, 1, omnibus.Config{RequestTimeout: time.Second, BatchBytes: 100_000}, func(r *rig) {
					r.cluster.AddTopic("t", 1, sim.TopicOptions{BatchBytesMax: 2000})
					r.cluster.SetScript(sim.First(1, sim.Produce, sim.Fate{End: end}))
					var want []string
					for i := range 100 {
						rec := record(fmt.Sprintf("%02d%s", i, strings.Repeat("x", 50)))
						if i == 50 {
							spoil(&rec)
						}
						if value := string(rec.Value); rec.Timestamp.IsZero() && len(value) < 2000 {
							want = append(want, value)
						}
						r.enqueue(rec)
					}
					r.flush()
					r.holds(0, want...)
					r.settles(int64(len(want)), int64(100-len(want)), 0)
					if took := time.Since(r.began); took > 3*time.Second {
						r.Errorf("took %v", took)
					}
				})
			})
		}
	}
}

// For a source that can resume after a restart, epochs are saved. A refused record ends its epoch.
func TestAResumedSourceGoesOnBehindRefusedRecordsAndALostRequest(t *testing.T) {
	for how, end := range losses {
		t.Run(how, func(t *testing.T) {
			inBubble(t, 1, omnibus.Config{}, func(r *rig) {
				r.cluster.SetScript(func(req sim.Request) sim.Fate {
					if req.API == sim.Produce && req.Number == 3 { // this request does not have the refused record
						return sim.Fate{Delay: time.Millisecond, End: end}
					}
					return sim.Fate{Delay: time.Millisecond}
				})
				ledger := resume.NewLedger(resume.Marks{}, func(resume.Marks) error { return nil })
				defer ledger.Close()
				p, err := omnibus.Open(resume.WithLedger(r.Context(), ledger), omnibus.Config{
					Brokers: r.cluster.Brokers(), Dial: r.cluster.Dial, RequestTimeout: time.Second, Logger: slog.New(slog.DiscardHandler),
				})
				if err != nil {
					r.Fatal(err)
				}
				defer p.Close()
				if _, _, err := ledger.Topic("t").Recover(r.Context()); err != nil {
					r.Fatal(err)
				}
				var want []string
				for i, value := range strings.Fields("a b1 b2 b3 bad c1 c2 bad d") {
					rec := record(value)
					if rec.Tag = uint64(i + 1); value == "bad" {
						rec.Timestamp = time.Now().Add(tomorrow)
					} else {
						want = append(want, value)
					}
					if _, err := p.Enqueue(r.Context(), rec); err != nil {
						r.Fatal(err)
					}
					if value == "a" || value == "bad" {
						time.Sleep(50 * time.Millisecond) // until the batch has been sent
					}
				}
				if err := p.Flush(r.within(time.Minute)); err != nil || ledger.Err() != nil {
					r.Errorf("Flush: %v; the run ended with %v", err, ledger.Err())
				}
				r.holds(0, want...)
				if n := len(r.cluster.Requests(sim.Produce)); n > 12 {
					r.Errorf("%d Produce requests", n)
				}
			})
		})
	}
}
