package producertest

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	stored "github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/journalsource"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
	"github.com/omnibus-kafka/omnibus/journal"
)

const smallJournalBytes = 200_000

// limitedDisk returns a journal of smallJournalBytes.
func limitedDisk(spill bool) smallDisk {
	d := newSmallDisk(spill)
	d.options.SegmentBytes, d.options.BytesMax, d.options.TailBytes = 0, smallJournalBytes, smallJournalBytes/4
	return d
}

// passThrough enqueues records for topic t, of times the size of a small journal together. It calls also before each.
func (r *rig) passThrough(times int, also func(i int)) (values []string) {
	r.Helper()
	for i := range times * smallJournalBytes / 1000 {
		also(i)
		values = append(values, fmt.Sprintf("%01000d", i))
		r.enqueue(record(values[i]))
	}
	return values
}

func (r *rig) valuesOf(topic string) (values []string) {
	for _, rec := range r.cluster.Records(topic, 0) {
		values = append(values, string(rec.Value))
	}
	return values
}

func tooLargeForNarrow() omnibus.Record { return omnibus.Record{Topic: "narrow", Value: noise(5000)} }

func TestJournal_WaitingAndRejectedRecordsHoldOnlyTheirOwnBytes(t *testing.T) {
	for _, spill := range []bool{false, true} {
		for _, every := range []int{math.MaxInt, 100} {
			t.Run(fmt.Sprint("spill ", spill, " one waits of ", every), func(t *testing.T) {
				d := limitedDisk(spill)
				config := omnibus.Config{Journal: d, DisableTopicCreation: true, CloseTimeout: time.Minute}
				inBubble(t, 1, config, func(r *rig) {
					r.cluster.AddTopic("narrow", 1, sim.TopicOptions{BatchBytesMax: 2000})
					r.enqueue(tooLargeForNarrow())
					var waiting []string
					want := r.passThrough(20, func(i int) {
						if i%every == 0 {
							waiting = append(waiting, fmt.Sprint(i))
							r.enqueue(omnibus.Record{Topic: "missing", Value: fmt.Append(nil, i)})
						}
					})
					time.Sleep(10 * time.Second)
					s := r.producer.Stats()
					if s.JournalBytes > smallJournalBytes/5 || s.JournalRecords != int64(len(waiting)) || s.JournalMissing > 0 {
						r.Errorf("with %d waiting records: %+v", len(waiting), s.JournalStats)
					}
					r.producer.Close()
					r.cluster.AddTopic("missing", 1, sim.TopicOptions{})
					r.producer = r.open(config)
					if err := r.producer.Close(); err != nil {
						r.Error(err)
					}
					if r.holds(0, want...); fmt.Sprint(r.valuesOf("missing")) != fmt.Sprint(waiting) {
						r.Errorf("the topic has %v, want %v", r.valuesOf("missing"), waiting)
					}
				})
			})
		}
	}
}

func TestJournal_ARejectedRecordMakesItSpillNothing(t *testing.T) {
	inBubble(t, 1, omnibus.Config{Journal: limitedDisk(true)}, func(r *rig) {
		r.cluster.AddTopic("narrow", 1, sim.TopicOptions{BatchBytesMax: 2000})
		r.enqueue(tooLargeForNarrow())
		for range 20 {
			r.send(record(strings.Repeat("x", 500)))
			time.Sleep(200 * time.Millisecond)
		}
		if bytes := r.producer.Stats().JournalBytes; bytes > 1000 {
			r.Errorf("%d bytes were written", bytes)
		}
	})
}

// bareLog hides that a journal can be compacted, so that it is left as versions without compaction left it.
type bareLog struct{ smallDisk }

func (d bareLog) Open() (journalsource.Handle, error) {
	opened, err := d.smallDisk.Open()
	return journalsource.Handle{Source: opened.Source}, err
}

// No mark changes after such a start.
func TestJournal_ThatIsFullOfSentRecordsAtTheStartMakesRoom(t *testing.T) {
	d := limitedDisk(false)
	log, err := stored.Open("journal", d.options)
	if err != nil {
		t.Fatal(err)
	}
	add := func(topic string, value []byte) error {
		_, err := log.AppendGroup(t.Context(), stored.RecordGroup{Records: []stored.Record{{Topic: topic, Partition: -1, Value: value}}})
		return err
	}
	var want []string
	for err = add("missing", nil); err == nil; {
		value := fmt.Sprintf("%01000d", len(want))
		if err = add("t", []byte(value)); err == nil {
			want = append(want, value)
		}
	}
	log.Close()
	inBubble(t, 1, omnibus.Config{Journal: bareLog{d}, DisableTopicCreation: true}, func(r *rig) {
		r.producer.Close()
		r.producer = r.open(omnibus.Config{Journal: d, DisableTopicCreation: true})
		want = append(want, r.passThrough(2, func(int) {})...)
		r.producer.Close()
		r.holds(0, want...)
	})
}

func TestJournal_WarnsIfItsMarksAreMissing(t *testing.T) {
	dir := t.TempDir()
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		warns := func(after func(p *omnibus.Producer)) bool {
			var log logged
			p := r.open(omnibus.Config{Journal: journal.Dir(dir), Logger: log.logger(), DisableTopicCreation: true})
			after(p)
			p.Shutdown(r.within(time.Millisecond))
			return strings.Contains(log.String(), "named marks, is missing")
		}
		if warns(func(p *omnibus.Producer) { p.Enqueue(r.Context(), omnibus.Record{Topic: "missing"}) }) ||
			warns(func(p *omnibus.Producer) { p.Send(r.Context(), record("a")) }) {
			r.Error("a warning without a reason")
		}
		if err := os.Remove(filepath.Join(dir, "marks")); err != nil {
			r.Fatal(err)
		}
		if !warns(func(*omnibus.Producer) {}) {
			r.Error("no warning")
		}
	})
}

// fillWith enqueues records until one is not accepted, and returns its error.
func (r *rig) fillWith(rec omnibus.Record) error {
	for {
		if _, err := r.producer.Enqueue(r.Context(), rec); err != nil {
			return err
		}
	}
}

func TestJournal_ThatIsFullNamesItsOldestRecordAndWhyItWaits(t *testing.T) {
	for name, test := range map[string]struct {
		topic string
		size  int
		words []string
	}{
		"a missing topic":    {"missing", 1000, []string{`number 2 for topic "missing"`, "does not exist", "omnibus journal refuse"}},
		"an outage":          {"t", 1000, []string{`number 2 for topic "t"`, "is waiting: ", "connection refused"}},
		"too large a record": {"t", smallJournalBytes, []string{"the record needs 200"}},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, 1, omnibus.Config{Journal: limitedDisk(false), DisableTopicCreation: true}, func(r *rig) {
				if r.send(record("sent")); test.topic == "t" {
					r.cluster.StopNode(1)
				}
				for range 5 { // the reason is known at all times
					err := r.fillWith(omnibus.Record{Topic: test.topic, Value: make([]byte, test.size)})
					r.failed(err, true, append(test.words, "BytesMax", "200000")...)
					if !errors.Is(err, omnibus.ErrBufferFull) || strings.Contains(err.Error(), "buffer.memory") {
						r.Error(err)
					}
				}
			})
		})
	}
}

func TestJournal_CountsRejectedRecordsAsWaitingUntilTheyAreStored(t *testing.T) {
	config := journaledIn(t.TempDir())
	config.OnFailure = func(*omnibus.RecordError) { time.Sleep(2 * time.Minute) }
	inBubble(t, 1, config, func(r *rig) {
		r.cluster.SetScript(sim.ScriptAll(sim.Produce, refuse(kerr.InvalidRecord.Code)))
		if _, err := r.producer.EnqueueAll(r.Context(), []omnibus.Record{record("a"), record("b"), record("c")}, omnibus.JournalNote{}); err != nil {
			r.Fatal(err)
		}
		time.Sleep(time.Minute)
		if n := r.producer.Stats().JournalRecords; n != 2 {
			r.Errorf("%d records wait behind the first rejection, want 2", n)
		}
		time.Sleep(10 * time.Minute)
		if n := r.producer.Stats().JournalRecords; n != 0 {
			r.Errorf("%d records wait, want 0", n)
		}
	})
}

func TestJournal_KeepsRejectedRecordsAndGoesOnWhenRefusedIsFull(t *testing.T) {
	for _, spill := range []bool{false, true} {
		t.Run(fmt.Sprint("spill ", spill), func(t *testing.T) {
			dir, failures := t.TempDir(), new(refusals)
			config := omnibus.Config{Journal: &journal.Journal{Dir: dir, BytesMax: smallJournalBytes, Spill: spill}, OnFailure: failures.note}
			inBubble(t, 1, config, func(r *rig) {
				r.cluster.AddTopic("narrow", 1, sim.TopicOptions{BatchBytesMax: 2000})
				const rejected = 50
				for range rejected {
					if _, err := r.producer.Send(r.Context(), tooLargeForNarrow()); !omnibus.NotWritten(err) {
						r.Fatal(err)
					}
				}
				r.cluster.SetScript(once(refuse(kerr.TopicAuthorizationFailed.Code))) // another session finds the rejected records
				want := r.passThrough(3, func(int) {})
				r.flush()
				r.holds(0, want...)
				staying := r.producer.Stats().JournalRecords
				if trouble := r.producer.Stats().JournalTrouble; staying < 5 || !strings.Contains(trouble, "omnibus journal empty-refused") {
					r.Errorf("%d records stay: %s", staying, trouble)
				}
				if err := r.producer.Close(); err != nil || len(failures.all()) != rejected {
					r.Errorf("%d failures; %v", len(failures.all()), err)
				}
				if first := r.emptyRefused(dir); first+staying != rejected {
					r.Errorf("refused has %d records and the journal %d, want %d", first, staying, rejected)
				}
				if err := r.open(config).Close(); err != nil {
					r.Error(err)
				}
				if second := r.emptyRefused(dir); second != staying {
					r.Errorf("the next start has moved %d records, want %d", second, staying)
				}
			})
		})
	}
}

// once returns a script that gives the next Produce request a fate.
func once(fate sim.ScriptAction) sim.Script {
	var done atomic.Bool
	return func(req sim.Request) sim.ScriptAction {
		if req.API != sim.Produce || done.Swap(true) {
			return sim.ScriptAction{}
		}
		return fate
	}
}

// emptyRefused deletes the refused records of a journal, and returns their number.
func (r *rig) emptyRefused(dir string) int64 {
	dir = filepath.Join(dir, stored.RefusedDir)
	refused, err := stored.Open(dir, stored.Options{})
	if err != nil {
		r.Fatal(err)
	}
	if err := errors.Join(refused.Close(), os.RemoveAll(dir)); err != nil {
		r.Fatal(err)
	}
	return refused.Count(0)
}

func TestJournal_DoesNotLogThatTheProducerIsClosedWhenATopicIsRecreated(t *testing.T) {
	var log logged
	inBubble(t, 1, omnibus.Config{Journal: journal.Dir(t.TempDir()), Logger: log.logger()}, func(r *rig) {
		r.send(record("gone with the topic"))
		r.cluster.WithModel(func(now time.Time, m *model.Cluster) { m.DeleteTopic(now, "t") })
		r.cluster.AddTopic("t", 1, sim.TopicOptions{})
		d := r.enqueue(record("waits"))
		time.Sleep(time.Minute)
		if text := log.String(); strings.Contains(text, "producer is closed") || !strings.Contains(text, "Again") {
			r.Error(text)
		}
		r.producer.Close()
		if _, err := d.Wait(r.Context()); !errors.Is(err, omnibus.ErrKept) || !strings.Contains(err.Error(), `"t" will be sent later`) {
			r.Error(err)
		}
	})
}
