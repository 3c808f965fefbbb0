package producertest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/forwarder"
	stored "github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/journalsource"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/journal"
)

// pausingJournal is a journal whose reader pauses once: either at the first reading of a position, or when it returns
// to records that it had skipped.
type pausingJournal struct {
	journal.Journal
	at    uint64 // the position before which it pauses
	early bool   // whether it pauses at the first reading
	pause func()
}

func (j *pausingJournal) Open() (journalsource.Handle, error) {
	opened, err := j.Journal.Open()
	return journalsource.Handle{Source: &pausingQueue{opened.Source, j}}, err
}

type pausingQueue struct {
	forwarder.Source
	journal *pausingJournal
}

func (q *pausingQueue) ReadFrom(position uint64) forwarder.Reader {
	return &pausingReader{Reader: q.Source.ReadFrom(position), journal: q.journal}
}

type pausingReader struct {
	forwarder.Reader
	journal *pausingJournal
	back    bool
}

func (r *pausingReader) Seek(position uint64) {
	r.back = true
	r.Reader.Seek(position)
}

func (r *pausingReader) TryNext() (*stored.Record, uint64, bool, error) {
	record, position, ok, err := r.Reader.TryNext()
	if r.back != r.journal.early && position == r.journal.at && r.journal.pause != nil {
		r.journal.pause()
		r.journal.pause = nil
	}
	return record, position, ok, err
}

// The records alternate between the topics "early" and "late". "late" is created while the records of "early" are being
// sent, after the first records of "late" were skipped.
func TestATopicThatIsMadeWhileAJournalIsReadGetsAllItsRecords(t *testing.T) {
	dir := t.TempDir()
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		r.cluster.AddTopic("early", 1, sim.TopicOptions{})
		r.cluster.StopNode(1)
		p := r.open(journaledIn(dir))
		const records = 100
		for i := range records {
			for _, topic := range []string{"early", "late"} {
				if _, err := p.Enqueue(r.Context(), omnibus.Record{Topic: topic, Value: fmt.Append(nil, i)}); err != nil {
					r.Fatal(err)
				}
			}
		}
		now, cancel := context.WithCancel(r.Context())
		cancel()
		p.Shutdown(now)
		if err := r.cluster.StartNode(1); err != nil {
			r.Fatal(err)
		}
		// Answers take time, so that no topic is ready before the first reader has skipped all records.
		r.cluster.SetScript(func(sim.Request) sim.ScriptAction { return sim.ScriptAction{Delay: time.Millisecond} })

		paused := &pausingJournal{Journal: journal.Journal{Dir: dir}, at: records}
		paused.pause = func() {
			r.cluster.AddTopic("late", 1, sim.TopicOptions{})
			time.Sleep(time.Minute)
		}
		if err := r.open(omnibus.Config{Journal: paused, CloseTimeout: time.Hour}).Close(); err != nil {
			r.Error(err)
		}
		if paused.pause != nil {
			r.Error("the journal was read without a pause")
		}
		for _, topic := range []string{"early", "late"} {
			got := r.cluster.Records(topic, 0)
			for i, rec := range got {
				if string(rec.Value) != fmt.Sprint(i) {
					r.Fatalf("topic %s has %q at offset %d", topic, rec.Value, i)
				}
			}
			if len(got) != records {
				r.Errorf("topic %s has %d of %d records", topic, len(got), records)
			}
		}
	})
}

func TestAJournalSendsToAPartitionThatWasJustAdded(t *testing.T) {
	inBubble(t, 1, journaledIn(t.TempDir()), func(r *rig) {
		r.send(record("first"))
		r.cluster.AddPartitions("t", 2)
		added := record("second")
		added.Partition = omnibus.At(1)
		if _, err := r.producer.Send(r.within(time.Minute), added); err != nil {
			r.Error(err)
		}
		r.holds(1, "second")
	})
}

// The producer knows the topic from its start, and has not sent to it yet.
func TestAJournalSendsItsFirstRecordToAPartitionThatWasJustAdded(t *testing.T) {
	config := journaledIn(t.TempDir())
	config.Topics = map[string]omnibus.TopicConfig{"t": {}}
	inBubble(t, 1, config, func(r *rig) {
		time.Sleep(time.Second)
		r.cluster.SetScript(func(q sim.Request) (fate sim.ScriptAction) {
			if q.API == sim.Metadata {
				fate.Delay = time.Second
			}
			return fate
		})
		r.cluster.AddPartitions("t", 2)
		added := record("first")
		added.Partition = omnibus.At(1)
		if _, err := r.producer.Send(r.within(time.Minute), added); err != nil {
			r.Error(err)
		}
		r.holds(1, "first")
	})
}

func TestAJournalRefusesARecordWhosePartitionDoesNotExist(t *testing.T) {
	inBubble(t, 1, journaledIn(t.TempDir()), func(r *rig) {
		absent := record("nowhere")
		absent.Partition = omnibus.At(7)
		_, err := r.producer.Send(r.within(time.Minute), absent)
		r.failed(err, true, "partition 7")
		r.send(record("behind it"))
	})
}

// The broker of one partition is unavailable, so that the others are far ahead when the process ends.
func TestAJournalIsSentOnceThoughItsTopicGrowsWhileItIsRead(t *testing.T) {
	dir := t.TempDir()
	onNodes(t, 3, 3, omnibus.Config{}, func(r *rig) {
		c := &copies{rig: r, dir: dir}
		c.cluster.StopNode(2)
		p := c.open(c.config(dir))
		c.write(p, "first", 6000)
		time.Sleep(10 * time.Second)
		now, cancel := context.WithCancel(r.Context())
		cancel()
		p.Shutdown(now)
		if err := c.cluster.StartNode(2); err != nil {
			r.Fatal(err)
		}
		c.cluster.AddPartitions("t", 4)
		paused := &pausingJournal{Journal: journal.Journal{Dir: dir}, at: 2500, early: true, pause: func() { time.Sleep(2 * time.Second) }}
		p = c.open(omnibus.Config{Journal: paused})
		if err := p.Close(); err != nil {
			r.Error(err)
		}
		c.judge()
	})
}
