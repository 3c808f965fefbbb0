package producertest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim"
)

// look takes a snapshot, which must have one partition with records, and one broker.
func (r *rig) look() (omnibus.PartitionSnapshot, omnibus.BrokerSnapshot) {
	r.Helper()
	s, err := r.producer.Snapshot(r.Context())
	if err != nil || len(s.Partitions) != 1 || len(s.Brokers) != 1 {
		r.Fatalf("%+v %v", s, err)
	}
	return s.Partitions[0], s.Brokers[0]
}

func TestASnapshotShowsWhatLingers(t *testing.T) {
	inBubble(t, 3, omnibus.Config{Linger: time.Second}, func(r *rig) {
		r.send(record("a"))
		r.enqueue(record("b"))
		r.enqueue(record("c"))
		time.Sleep(300 * time.Millisecond)
		p, b := r.look()
		if p.Topic != "t" || p.Partition != 0 || p.Leader != b.ID || p.Batches != 1 || p.Records != 2 || p.InFlight != 0 || p.RecordsBytes == 0 {
			t.Errorf("%+v", p)
		}
		if p.Wait != "linger" || p.Due.Round(time.Millisecond*5) != 700*time.Millisecond || p.Age.Round(time.Millisecond*5) != 300*time.Millisecond {
			t.Errorf("waits for %q, %v old, due in %v", p.Wait, p.Age, p.Due)
		}
		if b.State != "connected" || b.Ready != 0 || len(b.Requests) != 0 {
			t.Errorf("%+v", b)
		}
		time.Sleep(time.Second)
		if s, err := r.producer.Snapshot(r.Context()); err != nil || len(s.Partitions) != 0 || s.Idle != 3 {
			t.Errorf("%+v %v", s, err)
		}
	})
}

func TestASnapshotShowsWhatIsInFlightToABrokerThatHangs(t *testing.T) {
	inBubble(t, 1, omnibus.Config{MaxInFlight: 1, Linger: time.Millisecond}, func(r *rig) {
		r.send(record("a"))
		r.cluster.SetScript(func(sim.Request) sim.ScriptAction { return sim.ScriptAction{Delay: 10 * time.Second} })
		r.enqueue(record("b"))
		time.Sleep(time.Second)
		r.enqueue(record("c"))
		time.Sleep(time.Second)
		p, b := r.look()
		if p.Wait != "answer" || p.InFlight != 1 || p.Records != 1 || p.Age.Round(100*time.Millisecond) != 2*time.Second || p.WaitingAge.Round(100*time.Millisecond) != time.Second {
			t.Errorf("%+v", p)
		}
		if len(b.Requests) != 1 || b.Requests[0].Records != 1 || !b.Requests[0].Written || b.Requests[0].Age < 1900*time.Millisecond {
			t.Errorf("%+v", b)
		}
	})
}

func TestASnapshotSaysWhyABrokerIsAway(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		r.send(record("a"))
		r.cluster.StopNode(1)
		r.enqueue(record("b"))
		time.Sleep(5 * time.Second)
		p, b := r.look()
		if p.Wait != "connection" && p.Wait != "recovery" || p.Trouble == "" {
			t.Errorf("%+v", p)
		}
		if b.State == "connected" || !strings.Contains(b.Trouble, "connection refused") {
			t.Errorf("%+v", b)
		}
		if err := r.cluster.StartNode(1); err != nil {
			t.Fatal(err)
		}
	})
}

func TestNoSnapshotOfAClosedProducer(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		r.producer.Close()
		if _, err := r.producer.Snapshot(r.Context()); !errors.Is(err, omnibus.ErrClosed) {
			t.Error(err)
		}
	})
}

func TestAJournalThatCannotBeSentDoesNotCloseItsProducer(t *testing.T) {
	dir := t.TempDir()
	inBubble(t, 1, journaledIn(dir), func(r *rig) {
		r.cluster.StopNode(1)
		r.enqueue(record("kept"))
		r.producer.Shutdown(r.within(0))
		path := filepath.Join(dir, "00000000000000000001.journal")
		b, err := os.ReadFile(path)
		if err != nil {
			r.Fatal(err)
		}
		b[len(b)/2] ^= 1
		if err := os.WriteFile(path, b, 0o600); err != nil {
			r.Fatal(err)
		}
		r.producer = r.open(journaledIn(dir))
		time.Sleep(time.Second)
		if s, err := r.producer.Snapshot(r.Context()); err != nil || len(s.Partitions) != 0 || r.producer.Stats().JournalTrouble == "" {
			t.Errorf("%+v %v", s, err)
		}
		r.producer.Close()
		if _, err := r.producer.Snapshot(r.Context()); !errors.Is(err, omnibus.ErrClosed) {
			t.Errorf("closed: %v", err)
		}
	})
}

func TestARunningProducerCanBeWatchedForAWhile(t *testing.T) {
	var configured, watched int
	config := omnibus.Config{Trace: &omnibus.Trace{BatchDone: func(omnibus.BatchOutcome) { configured++ }}}
	inBubble(t, 1, config, func(r *rig) {
		r.send(record("a"))
		trace := &omnibus.Trace{BatchDone: func(omnibus.BatchOutcome) { watched++ }}
		stop, stopOther := r.producer.Watch(trace), r.producer.Watch(trace)
		r.send(record("b"))
		stopOther()
		r.send(record("c"))
		stop()
		r.send(record("d"))
		if configured != 4 || watched != 3 {
			t.Errorf("Config.Trace was told of %d batches, the other of %d", configured, watched)
		}
	})
}

// block starts a caller for each topic that waits for its metadata, until release is called.
func (r *rig) block(topics ...string) (release func()) {
	ctx, cancel := context.WithCancel(r.Context())
	ended := make(chan struct{}, len(topics))
	for _, topic := range topics {
		go func() {
			_, _ = r.producer.Send(ctx, omnibus.Record{Topic: topic})
			ended <- struct{}{}
		}()
	}
	return func() {
		cancel()
		for range topics {
			<-ended
		}
	}
}

func TestCallsThatWaitForATopicAreCountedWithTheReason(t *testing.T) {
	freeze := func(r *rig) {
		r.cluster.SetScript(func(sim.Request) sim.ScriptAction { return sim.ScriptAction{Delay: time.Hour} })
	}
	for name, c := range map[string]struct {
		before     func(r *rig)
		wait, says string
	}{
		"brokers that are frozen": {freeze, "answer", "connected, but no response for 3"},
		"a topic that is missing": {func(*rig) {}, "topic", "create it, for example with kafka-topics.sh --create --topic new"},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, 1, omnibus.Config{}, func(r *rig) {
				r.send(record("a"))
				before := r.producer.Stats()
				c.before(r)
				release := r.block("new", "new")
				time.Sleep(3 * time.Second)
				stats := r.producer.Stats()
				snapshot, err := r.producer.Snapshot(r.Context())
				if err != nil {
					t.Fatal(err)
				}
				for _, waits := range [][]omnibus.TopicWait{stats.TopicWaits, snapshot.TopicWaits} {
					if len(waits) != 1 || waits[0].Topic != "new" || waits[0].Callers != 2 || waits[0].Age != 3*time.Second || waits[0].Wait != c.wait ||
						!strings.Contains(waits[0].Trouble, c.says) {
						t.Errorf("%+v", waits)
					}
				}
				if stats.MetadataWaiting != 2 || stats.MetadataWaits-before.MetadataWaits != 2 || stats.MetadataWaitTime-before.MetadataWaitTime != 6*time.Second {
					t.Errorf("%+v", stats.MetadataStats)
				}
				release()
				if s := r.producer.Stats(); s.MetadataWaiting != 0 || len(s.TopicWaits) != 0 {
					t.Errorf("nobody waits any more: %+v %+v", s.MetadataStats, s.TopicWaits)
				}
				r.cluster.SetScript(nil)
			})
		})
	}
}

func TestTopicsThatCallsWaitForAreBounded(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		release := r.block("the-first")
		time.Sleep(time.Second)
		topics := make([]string, 1019)
		for i := range topics {
			topics[i] = fmt.Sprint("missing-", i)
		}
		releaseAll := r.block(topics...)
		time.Sleep(time.Second)
		waits := r.producer.Stats().TopicWaits
		last := waits[len(waits)-1]
		if len(waits) != 1001 || waits[0].Topic != "the-first" || last.Topic != omnibus.OtherTopics || last.Callers != 20 || last.Age != time.Second {
			t.Errorf("%d topics, from %+v to %+v", len(waits), waits[0], last)
		}
		release()
		releaseAll()
	})
}
