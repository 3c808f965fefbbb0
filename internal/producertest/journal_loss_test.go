package producertest

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim"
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

// journalRun opens a journal, calls during, and closes it. It returns the losses that the run has reported, and its log.
func (r *rig) journalRun(dir string, during func(p *omnibus.Producer)) (losses int64, log string) {
	r.Helper()
	config, out := journaledIn(dir), new(logged)
	config.Logger = out.logger()
	p := r.open(config)
	during(p)
	if err := p.Close(); err != nil {
		r.Fatal(err)
	}
	return p.Stats().DataLosses, out.String()
}

func (r *rig) sendOne(p *omnibus.Producer) {
	r.Helper()
	if _, err := p.Send(r.Context(), record("value")); err != nil {
		r.Fatal(err)
	}
}

// loseAll truncates partition 0 of "t", and lets another producer write some records.
func (r *rig) loseAll(others int) { r.loseFrom(0, others) }

func (r *rig) loseFrom(offset int64, others int) {
	r.cluster.WithModel(func(now time.Time, m *model.Cluster) {
		m.Truncate(now, model.TopicPartition{Topic: "t"}, 1, offset)
		m.Elect(now, model.TopicPartition{Topic: "t"}, 1)
	})
	if others > 0 {
		r.cluster.AppendFromOtherProducer("t", 0, others, []byte("other"))
	}
}

func idleFor(d time.Duration) func(*omnibus.Producer) {
	return func(*omnibus.Producer) { time.Sleep(d) }
}

func TestJournal_ReportsALossOnceAtTheNextStart(t *testing.T) {
	for _, others := range []int{0, 10} {
		inBubble(t, 1, omnibus.Config{}, func(r *rig) {
			dir := t.TempDir()
			r.journalRun(dir, r.sendOne)
			if losses, log := r.journalRun(dir, idleFor(time.Minute)); losses != 0 || strings.Contains(log, "WARN") {
				r.Fatalf("before the loss: %s", log)
			}
			r.loseAll(others)
			r.journalRun(dir, func(p *omnibus.Producer) {
				if time.Sleep(time.Minute); p.Stats().DataLosses != 1 {
					r.Errorf("with %d other records: %d losses while it runs, want 1", others, p.Stats().DataLosses)
				}
			})
			if losses, log := r.journalRun(dir, idleFor(time.Minute)); losses != 0 || !strings.Contains(log, "an earlier run found") {
				r.Errorf("%d losses, want only a warning: %s", losses, log)
			}
		})
	}
}

func TestJournal_ReportsALossAtItsEnd(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		losses, log := r.journalRun(t.TempDir(), func(p *omnibus.Producer) {
			r.sendOne(p)
			r.loseAll(0)
		})
		if losses != 1 {
			r.Errorf("%d losses, want 1: %s", losses, log)
		}
	})
}

func TestJournal_AShortRunReportsALossOfAnEarlierOne(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		dir := t.TempDir()
		r.journalRun(dir, r.sendOne)
		r.loseAll(0)
		if losses, log := r.journalRun(dir, idleFor(0)); losses != 1 {
			r.Errorf("%d losses, want 1: %s", losses, log)
		}
	})
}

func TestJournal_WarnsOnceOfADeletedTopic(t *testing.T) {
	for _, recreated := range []bool{false, true} {
		inBubble(t, 1, omnibus.Config{}, func(r *rig) {
			dir := t.TempDir()
			r.journalRun(dir, r.sendOne)
			r.cluster.WithModel(func(now time.Time, m *model.Cluster) {
				if m.DeleteTopic(now, "t"); recreated {
					m.CreateTopic(now, "t", 1, model.TopicOptions{})
				}
			})
			for _, want := range []int{1, 0} {
				if losses, log := r.journalRun(dir, idleFor(time.Minute)); losses != 0 || strings.Count(log, "WARN") != want {
					r.Errorf("recreated %v: %d losses, want none and %d warnings: %s", recreated, losses, want, log)
				}
			}
		})
	}
}

func TestJournal_SaysIfItCannotVerifyAtItsEnd(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		_, log := r.journalRun(t.TempDir(), func(p *omnibus.Producer) {
			r.sendOne(p)
			r.cluster.StopNode(1)
		})
		if !strings.Contains(log, "cannot verify") {
			r.Error(log)
		}
	})
}

func TestJournal_LogsALossThatItHasNoTimeToConfirm(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		config, log := journaledIn(t.TempDir()), new(logged)
		config.Logger = log.logger()
		p := r.open(config)
		r.sendOne(p)
		r.cluster.WithModel(func(now time.Time, m *model.Cluster) { m.DeleteTopic(now, "t") })
		ctx, cancel := context.WithTimeout(r.Context(), 2*time.Second)
		defer cancel()
		if p.Shutdown(ctx); !strings.Contains(log.String(), "Kafka seems to lack acknowledged records") {
			r.Errorf("nothing was reported: %s", log)
		}
	})
}

func TestJournal_CountsItsOwnRecordsInADeletedTopicAsLost(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		losses, log := r.journalRun(t.TempDir(), func(p *omnibus.Producer) {
			r.sendOne(p)
			r.cluster.WithModel(func(now time.Time, m *model.Cluster) { m.DeleteTopic(now, "t") })
		})
		if losses != 1 || !strings.Contains(log, "deleted or recreated") {
			r.Errorf("%d losses, want 1: %s", losses, log)
		}
	})
}

func TestJournal_ReportsALossThatHasGrown(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		dir := t.TempDir()
		r.journalRun(dir, func(p *omnibus.Producer) {
			for range 3 {
				r.sendOne(p)
			}
		})
		for _, from := range []int64{2, 1} {
			r.loseFrom(from, 0)
			for _, want := range []int64{1, 0} {
				if losses, log := r.journalRun(dir, idleFor(time.Minute)); losses != want {
					r.Errorf("from offset %d: %d losses, want %d: %s", from, losses, want, log)
				}
			}
		}
	})
}

// The next record moves the checkpoint past the lost one, and the process ends before the leader has responded about that.
func TestJournal_TheNextStartFinishesAVerification(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		dir := t.TempDir()
		losses, _ := r.journalRun(dir, func(p *omnibus.Producer) {
			r.sendOne(p)
			time.Sleep(2 * time.Second)
			r.loseAll(10)
			r.cluster.SetScript(func(request sim.Request) sim.ScriptAction {
				if request.API == kmsg.Fetch.Int16() {
					return sim.ScriptAction{Delay: time.Minute}
				}
				return sim.ScriptAction{}
			})
			r.cluster.Disconnect(1)
			time.Sleep(2 * time.Second)
			r.sendOne(p)
		})
		r.cluster.SetScript(nil)
		if later, log := r.journalRun(dir, idleFor(time.Minute)); losses != 0 || later != 1 {
			r.Errorf("%d and then %d losses, want 0 and 1: %s", losses, later, log)
		}
	})
}

func TestJournal_ReportsALossThatGrowsWhileItRuns(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		losses, log := r.journalRun(t.TempDir(), func(p *omnibus.Producer) {
			for range 3 {
				r.sendOne(p)
			}
			for _, from := range []int64{2, 1} {
				r.loseFrom(from, 0)
				time.Sleep(10 * time.Minute)
			}
			r.sendOne(p)
		})
		if losses != 2 {
			r.Errorf("%d losses, want 2: %s", losses, log)
		}
	})
}

// A cluster that is restored with its controllers assigns the same producer id again. A second cluster does so too.
func TestJournal_ReportsOtherRecordsUnderItsProducerID(t *testing.T) {
	dir := t.TempDir()
	inBubble(t, 1, omnibus.Config{}, func(r *rig) { r.journalRun(dir, r.sendOne) })
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		time.Sleep(time.Hour)
		r.journalRun(t.TempDir(), r.sendOne)
		if losses, log := r.journalRun(dir, idleFor(time.Minute)); losses != 1 {
			r.Errorf("%d losses, want 1: %s", losses, log)
		}
	})
}

func TestJournal_ReportsASecondLossAtTheSameOffsets(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		losses, log := r.journalRun(t.TempDir(), func(p *omnibus.Producer) {
			r.sendOne(p)
			for range 2 {
				r.sendOne(p)
				r.loseFrom(1, 0)
				time.Sleep(10 * time.Minute)
			}
			r.sendOne(p)
		})
		if losses != 2 {
			r.Errorf("%d losses, want 2: %s", losses, log)
		}
	})
}

func TestJournal_SaysThatItCannotVerifyADeniedTopic(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		dir := t.TempDir()
		r.journalRun(dir, r.sendOne)
		r.cluster.WithModel(func(_ time.Time, m *model.Cluster) { m.Deny("t", model.Describe, true) })
		if _, log := r.journalRun(dir, idleFor(time.Hour)); strings.Count(log, "cannot verify") != 2 {
			r.Errorf("want one warning while it runs, and one at its end: %s", log)
		}
	})
}
