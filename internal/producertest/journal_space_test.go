package producertest

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	stored "github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/sim"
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

func (d bareLog) Open() (stored.Queue, error) {
	queue, err := d.smallDisk.Open()
	return struct{ stored.Queue }{queue}, err
}

// No mark changes after such a start.
func TestJournal_ThatIsFullOfSentRecordsAtTheStartMakesRoom(t *testing.T) {
	d := limitedDisk(false)
	log, err := stored.Open("journal", d.options)
	if err != nil {
		t.Fatal(err)
	}
	var want []string
	for _, err = log.Append(&stored.Record{Topic: "missing", Partition: -1}); err == nil; {
		value := fmt.Sprintf("%01000d", len(want))
		if _, err = log.Append(&stored.Record{Topic: "t", Partition: -1, Value: []byte(value)}); err == nil {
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
			return strings.Contains(log.String(), "marks is missing")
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
