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

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/forwarder"
	stored "github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/journalsource"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
	"github.com/omnibus-kafka/omnibus/journal"
)

// copies is a test with copies of a journal's directory. written has the values of all records.
type copies struct {
	*rig
	dir     string
	spill   bool
	written []string
}

func (c *copies) config(dir string) omnibus.Config {
	return omnibus.Config{Journal: &journal.Journal{Dir: dir, Spill: c.spill}}
}

// write enqueues records with and without keys, whose values start with name.
func (c *copies) write(p *omnibus.Producer, name string, count int) {
	c.Helper()
	for i := range count {
		value := fmt.Sprint(name, i)
		record := omnibus.Record{Topic: "t", Value: []byte(value)}
		if i%2 == 0 {
			record.Key = fmt.Append(nil, i%14)
		}
		if _, err := p.Enqueue(c.Context(), record); err != nil {
			c.Fatal(err)
		}
		c.written = append(c.written, value)
	}
}

// life runs a process that writes records and closes its producer.
func (c *copies) life(dir, name string, count int) {
	c.Helper()
	p := c.open(c.config(dir))
	c.write(p, name, count)
	if err := p.Close(); err != nil {
		c.Fatal(err)
	}
}

// copy returns a copy of a directory in its current state.
func (c *copies) copy(dir string) string {
	c.Helper()
	to := filepath.Join(c.TempDir(), "copy")
	if err := os.CopyFS(to, os.DirFS(dir)); err != nil {
		c.Fatal(err)
	}
	return to
}

// judge fails the test unless each record is in the topic once.
func (c *copies) judge() {
	c.Helper()
	seen := make(map[string]int)
	for partition := range int32(c.cluster.Partitions("t")) {
		for _, r := range c.cluster.Records("t", partition) {
			seen[string(r.Value)]++
		}
	}
	lost, twice := 0, 0
	for _, value := range c.written {
		if seen[value] == 0 {
			lost++
		} else if seen[value] > 1 {
			twice++
		}
	}
	if lost+twice > 0 {
		c.Errorf("of %d records %d are lost and %d there twice", len(c.written), lost, twice)
	}
}

func eachKindOfJournal(t *testing.T, test func(c *copies)) {
	for _, spill := range []bool{false, true} {
		t.Run(fmt.Sprintf("spill %v", spill), func(t *testing.T) {
			dir := t.TempDir()
			inBubble(t, 3, omnibus.Config{}, func(r *rig) { test(&copies{rig: r, dir: dir, spill: spill}) })
		})
	}
}

func TestAJournalFromABackupSendsWhatIsNewToIt(t *testing.T) {
	eachKindOfJournal(t, func(c *copies) {
		c.life(c.dir, "first", 300)
		backup := c.copy(c.dir)
		c.life(c.dir, "later", 300)
		c.life(backup, "restored", 200)
		c.judge()
	})
}

// The copy has records that the original sends after the copy was made, and lacks later ones.
func TestAJournalThatWasCopiedWhileItWorkedSendsEachRecordOnce(t *testing.T) {
	eachKindOfJournal(t, func(c *copies) {
		c.life(c.dir, "first", 300)
		p := c.open(c.config(c.dir))
		c.write(p, "begun", 300)
		time.Sleep(5 * time.Second)
		c.cluster.StopNode(1)
		c.write(p, "open", 300)
		time.Sleep(5 * time.Second) // until they are on disk
		backup := c.copy(c.dir)
		if err := c.cluster.StartNode(1); err != nil {
			c.Fatal(err)
		}
		time.Sleep(time.Minute)
		c.write(p, "later", 100)
		if err := p.Close(); err != nil {
			c.Fatal(err)
		}
		c.life(backup, "restored", 200)
		c.judge()
	})
}

// A broker accepts the requests behind a refused record as soon as another record has taken that record's sequence.
func TestWhatAnEarlierProcessSentBehindARefusedRecordIsNotWritten(t *testing.T) {
	config := omnibus.Config{Journal: newSmallDisk(false), BatchBytes: 1}
	inBubble(t, 1, config, func(r *rig) {
		r.sendBehindRefused(3, sim.ScriptAction{Delay: time.Minute, End: sim.ResponseDropped})
		r.restartAndExpect(config, "first", "behind", "next")
	})
}

// sendBehindRefused sends four records in a request each. The second is refused after a second, when all are in flight.
func (r *rig) sendBehindRefused(request int, fate sim.ScriptAction) {
	refusal := refuse(kerr.InvalidRecord.Code)
	refusal.Delay = time.Second
	r.send(record("first"))
	r.cluster.SetScript(func(q sim.Request) sim.ScriptAction {
		if q.API != sim.Produce {
			return sim.ScriptAction{}
		}
		return map[int]sim.ScriptAction{2: refusal, request: fate}[q.Number]
	})
	for _, value := range []string{"refused", "behind", "next"} {
		r.enqueue(record(value))
		time.Sleep(100 * time.Millisecond)
	}
}

// restartAndExpect replaces the producer before all records have an outcome, and checks the partition two minutes later.
func (r *rig) restartAndExpect(config omnibus.Config, want ...string) {
	r.Helper()
	r.producer.Shutdown(r.within(3 * time.Second))
	r.producer = r.open(config)
	time.Sleep(2 * time.Minute)
	r.holds(0, want...)
}

// This happens, for example, if a virtual machine is cloned.
func TestTwoProcessesWithCopiesOfAJournalLoseNothing(t *testing.T) {
	eachKindOfJournal(t, func(c *copies) {
		c.life(c.dir, "first", 300)
		original, clone := c.open(c.config(c.dir)), c.open(c.config(c.copy(c.dir)))
		for i := range 20 {
			c.write(original, fmt.Sprint("original", i, "-"), 30)
			c.write(clone, fmt.Sprint("clone", i, "-"), 30)
			time.Sleep(time.Duration(i%3) * time.Millisecond)
		}
		for _, p := range []*omnibus.Producer{original, clone} {
			if err := p.Close(); err != nil {
				c.Error(err)
			}
		}
		c.judge()
	})
}

func TestCopiesOfAJournalWhoseLastRecordsWereRefusedLoseNothing(t *testing.T) {
	eachKindOfJournal(t, func(c *copies) {
		c.life(c.dir, "first", 30)
		c.cluster.SetScript(sim.ScriptAll(sim.Produce, refuse(kerr.InvalidRecord.Code)))
		c.life(c.dir, "refused", 30)
		c.cluster.SetScript(nil)
		c.written = c.written[:30]
		both := []*omnibus.Producer{c.open(c.config(c.copy(c.dir))), c.open(c.config(c.dir))}
		time.Sleep(5 * time.Second)
		for i, p := range both {
			c.write(p, fmt.Sprint("copy", i, "-"), 30)
			if err := p.Close(); err != nil {
				c.Error(err)
			}
		}
		c.judge()
	})
}

// A leader that has forgotten the producer accepts any sequence.
func TestWhatALeaderAcceptedBehindARefusedRecordIsNotSentAgain(t *testing.T) {
	config := omnibus.Config{Journal: newSmallDisk(false), BatchBytes: 1}
	inBubble(t, 1, config, func(r *rig) {
		r.sendBehindRefused(4, sim.ScriptAction{End: sim.ResponseDropped})
		r.cluster.WithModel(func(now time.Time, m *model.Cluster) { m.ExpireProducers(now.Add(25 * time.Hour)) })
		r.restartAndExpect(config, "first", "behind", "next")
	})
}

// The process ends while one of three partitions is unavailable. The next process has a different partitioner.
func TestAJournalIsSentOnceThoughItsPartitionerChanges(t *testing.T) {
	for name, change := range map[string]func(*omnibus.Config){
		"Partitioner": func(c *omnibus.Config) { c.Partitioner = omnibus.SaramaHash() },
		"IgnoreKeys":  func(c *omnibus.Config) { c.IgnoreKeys = true },
	} {
		t.Run(name, func(t *testing.T) {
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
				for i := range 3 { // the new partitioner, the old one, and the new one again
					config := c.config(dir)
					if i%2 == 0 {
						change(&config)
					}
					p := c.open(config)
					c.write(p, fmt.Sprint("later", i, "-"), 1500)
					if err := p.Close(); err != nil {
						r.Error(err)
					}
				}
				c.judge()
			})
		})
	}
}

// The topic is deleted and created again with fewer partitions, while records wait for it.
func TestAJournalGoesOnWithATopicThatHasFewerPartitions(t *testing.T) {
	eachKindOfJournal(t, func(c *copies) {
		c.life(c.dir, "first", 3500)
		c.written = nil // they are deleted with the topic
		c.cluster.StopNode(1)
		p := c.open(c.config(c.dir))
		c.write(p, "left", 3500)
		now, cancel := context.WithCancel(c.Context())
		cancel()
		p.Shutdown(now)
		if err := c.cluster.StartNode(1); err != nil {
			c.Fatal(err)
		}
		c.cluster.AddTopic("t", 2, sim.TopicOptions{})

		config, log := c.config(c.dir), new(logged)
		config.Logger = log.logger()
		p = c.open(config)
		time.Sleep(time.Minute)
		now, cancel = context.WithCancel(c.Context())
		cancel()
		p.Shutdown(now)
		if text := log.String(); !strings.Contains(text, "it now has 2 partitions instead of 3") || !strings.Contains(text, `option="journal.Journal.Again`) {
			c.Errorf("the log says %s", text)
		}
		config.Journal = &journal.Journal{Dir: c.dir, Spill: c.spill, Again: true}
		p = c.open(config)
		c.write(p, "new", 100)
		if err := p.Close(); err != nil {
			c.Error(err)
		}
		c.judge()
	})
}

// A record for a missing topic keeps the finished records of the deleted topic in the journal.
func TestJournal_DoesNotSendFinishedRecordsToATopicWithFewerPartitions(t *testing.T) {
	dir := t.TempDir()
	inBubble(t, 3, omnibus.Config{}, func(r *rig) {
		c := &copies{rig: r, dir: dir}
		life := func(again bool, name string, count int, others ...omnibus.Record) {
			p := c.open(omnibus.Config{Journal: &journal.Journal{Dir: dir, Again: again}, DisableTopicCreation: true})
			for _, record := range others {
				if _, err := p.Enqueue(c.Context(), record); err != nil {
					c.Fatal(err)
				}
			}
			c.write(p, name, count)
			if err := p.Close(); err == nil || !strings.Contains(err.Error(), " 1 kept") {
				c.Fatal(err)
			}
		}
		life(false, "old", 14, omnibus.Record{Topic: "missing"}, omnibus.Record{Topic: "t", Partition: omnibus.At(2)})
		c.cluster.AddTopic("t", 2, sim.TopicOptions{})
		life(true, "new", 1)
		life(false, "", 0)
		if n := len(c.cluster.Records("t", 0)) + len(c.cluster.Records("t", 1)); n != 1 {
			c.Errorf("the recreated topic has %d records, want only the new one", n)
		}
		if _, err := os.Stat(filepath.Join(dir, "refused")); err == nil {
			c.Error("a finished record was rejected")
		}
	})
}

// The first process may have sent the record, so the second one must not call it refused.
func TestAStoredRecordIsSentThoughTheRequestSizeIsLowerByNow(t *testing.T) {
	config, large := omnibus.Config{Journal: newSmallDisk(false)}, strings.Repeat("large", 500)
	inBubble(t, 1, config, func(r *rig) {
		r.cluster.SetScript(func(q sim.Request) (fate sim.ScriptAction) {
			if q.API == sim.Produce && q.Number == 1 {
				fate.End = sim.RequestSwallowed
			}
			return fate
		})
		r.enqueue(record(large))
		config.MaxRequestBytes = 1000
		r.restartAndExpect(config, large)
	})
}

// The second process has less memory than a record that the first process still has in flight, together with the next one.
func TestAStoredRecordIsSentThoughTheBufferIsSmallerByNow(t *testing.T) {
	config := journaledIn(t.TempDir())
	large := strings.Repeat("large", 1000)
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		r.cluster.SetScript(func(q sim.Request) (fate sim.ScriptAction) {
			if q.API == sim.Produce && q.Number == 2 {
				fate.Delay = 2 * time.Second
			}
			return fate
		})
		wide := r.open(config)
		if _, err := wide.Send(r.Context(), record("first")); err != nil {
			r.Fatal(err)
		}
		for _, value := range []string{large, "behind"} {
			if _, err := wide.Enqueue(r.Context(), record(value)); err != nil {
				r.Fatal(err)
			}
		}
		time.Sleep(time.Second)
		now, cancel := context.WithCancel(r.Context())
		cancel()
		wide.Shutdown(now)

		config.BufferBytes, config.BatchBytes = 4096, 1000
		config.OnFailure = func(e *omnibus.RecordError) { r.Error(e) }
		if err := r.open(config).Close(); err != nil {
			r.Error(err)
		}
		time.Sleep(time.Minute) // until the late request has arrived
		r.holds(0, "first", large, "behind")
	})
}

// leakyJournal is a journal whose readers skip one record, to simulate a bug in the sender.
type leakyJournal struct {
	journal.Journal
	passed uint64
}

func (j *leakyJournal) Open() (journalsource.Handle, error) {
	opened, err := j.Journal.Open()
	return journalsource.Handle{Source: &leakyQueue{opened.Source, j.passed}}, err
}

type leakyQueue struct {
	forwarder.Source
	passed uint64
}

func (q *leakyQueue) ReadFrom(position uint64) forwarder.Reader {
	return &leakyReader{q.Source.ReadFrom(position), q.passed}
}

type leakyReader struct {
	forwarder.Reader
	passed uint64
}

func (r *leakyReader) TryNext() (*stored.Record, uint64, bool, error) {
	record, position, ok, err := r.Reader.TryNext()
	if ok && position == r.passed {
		return r.Reader.TryNext()
	}
	return record, position, ok, err
}

func TestARecordThatIsPassedOverStaysInTheJournalAndIsNamed(t *testing.T) {
	dir := t.TempDir()
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		r.cluster.StopNode(1)
		p := r.open(journaledIn(dir))
		for i := range 100 {
			if _, err := p.Enqueue(r.Context(), record(fmt.Sprint(i))); err != nil {
				r.Fatal(err)
			}
		}
		now, cancel := context.WithCancel(r.Context())
		cancel()
		p.Shutdown(now)
		if err := r.cluster.StartNode(1); err != nil {
			r.Fatal(err)
		}
		for _, config := range []omnibus.Config{
			{Journal: &leakyJournal{journal.Journal{Dir: dir}, 50}}, journaledIn(dir), journaledIn(dir),
		} {
			log := new(logged)
			config.Logger = log.logger()
			p := r.open(config)
			if unsent, ok := errors.AsType[*omnibus.UnsentError](p.Close()); !ok || unsent.Kept != 1 {
				r.Errorf("Close returned %v", unsent)
			}
			if missing := p.Stats().JournalMissing; missing != 1 {
				r.Errorf("%d records are missing", missing)
			}
			if text := log.String(); !strings.Contains(text, "records=1") || !strings.Contains(text, "first=50") {
				r.Errorf("the log says %q", text)
			}
		}
		if records := r.cluster.Records("t", 0); len(records) != 99 {
			r.Errorf("%d records were sent", len(records))
		}
	})
}

func TestAJournalKeepsRecordsWhileBrokersRejectItsClock(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		fixed := time.Now().Add(time.Minute)
		r.cluster.SetScript(func(q sim.Request) (fate sim.ScriptAction) {
			if q.API == sim.Produce && time.Now().Before(fixed) {
				fate.Refusal = &sim.Rejection{Code: kerr.InvalidTimestamp.Code}
			}
			return fate
		})
		p := r.open(omnibus.Config{Journal: journal.Dir(r.TempDir())})
		defer p.Close()
		if _, err := p.Send(r.Context(), record("a")); err != nil {
			r.Fatal(err)
		}
		r.holds(0, "a")
		if at := r.cluster.Records("t", 0)[0].Timestamp; at.Before(fixed.Add(-time.Second)) {
			r.Errorf("the record has the time %v, which was rejected", at)
		}

		own := record("b")
		own.Timestamp = time.Now().Add(tomorrow)
		if _, err := p.Send(r.Context(), own); !errors.Is(err, kerr.InvalidTimestamp) {
			r.Errorf("a record with its own timestamp: %v", err)
		}
	})
}

func TestJournal_ReplacesTimestampsOnlyInTheTopicThatRejectsThem(t *testing.T) {
	inBubble(t, 1, journaledIn(t.TempDir()), func(r *rig) {
		stored := time.Now()
		if _, err := r.producer.Enqueue(r.Context(), omnibus.Record{Topic: "later"}); err != nil {
			r.Fatal(err)
		}
		time.Sleep(time.Minute)
		r.cluster.SetScript(once(refuse(kerr.InvalidTimestamp.Code)))
		r.send(record("a"))
		r.cluster.AddTopic("later", 1, sim.TopicOptions{})
		r.flush()
		if records := r.cluster.Records("later", 0); len(records) != 1 || records[0].Timestamp.Sub(stored).Abs() > time.Second {
			r.Errorf("got %+v, want one record with the time %v", records, stored)
		}
	})
}

func TestJournal_NeverReplacesAnOwnTimestampAfterACrash(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		r.cluster.SetScript(sim.ScriptAll(sim.Produce, refuse(kerr.NotEnoughReplicas.Code)))
		dir, crashed, failures := r.TempDir(), r.TempDir(), new(refusals)
		p := r.open(journaledIn(dir))
		time.Sleep(time.Minute)
		own := omnibus.Record{Topic: "t", Timestamp: time.Now().Add(tomorrow)}
		d, err := p.Enqueue(r.Context(), own)
		if err = errors.Join(err, d.Stored(r.Context()), os.CopyFS(crashed, os.DirFS(dir))); err != nil {
			r.Fatal(err)
		}
		p.Close()
		os.Remove(filepath.Join(crashed, "marks")) // a checkpoint that was saved meanwhile must not be needed
		r.cluster.SetScript(once(refuse(kerr.InvalidTimestamp.Code)))
		config := journaledIn(crashed)
		config.OnFailure = failures.note
		if err := r.open(config).Close(); err != nil || len(failures.all()) != 1 {
			r.Errorf("%d records were rejected, want 1; error %v", len(failures.all()), err)
		}
		r.holds(0)
	})
}

// A leader that has forgotten the producer accepts any sequence, also one after batches that it has just rejected.
func TestJournal_KeepsRecordsThatALaterAcknowledgementSkips(t *testing.T) {
	dir, log := t.TempDir(), new(logged)
	config := journaledIn(dir)
	config.BatchRecordsMax, config.Logger = 1, log.logger()
	inBubble(t, 1, config, func(r *rig) {
		r.send(record("first"))
		requests := 0
		r.cluster.SetScript(func(request sim.Request) (action sim.ScriptAction) {
			if request.API != sim.Produce {
				return action
			}
			switch requests++; requests {
			case 1:
				action = refuse(kerr.NotEnoughReplicas.Code)
				action.Delay = time.Millisecond
			case 3:
				action.Delay = 20 * time.Millisecond
			}
			return action
		})
		for _, value := range []string{"rejected", "out of order", "accepted"} {
			r.enqueue(record(value))
		}
		time.Sleep(15 * time.Millisecond)
		r.cluster.WithModel(func(now time.Time, m *model.Cluster) { m.ForgetProducers(now) })
		time.Sleep(time.Minute)
		r.holds(0, "first", "accepted")
		if waiting := r.producer.Stats().JournalRecords; waiting < 2 || !strings.Contains(log.String(), "records are waiting") {
			r.Errorf("%d records wait; the log: %s", waiting, log)
		}
		r.producer.Shutdown(r.within(0))
		r.producer = r.open(omnibus.Config{Journal: &journal.Journal{Dir: dir, Again: true}})
		time.Sleep(time.Minute)
		r.holds(0, "first", "accepted", "rejected", "out of order", "accepted")
	})
}

func TestJournal_WarnsOfAChangedPartitionerOnce(t *testing.T) {
	dir := t.TempDir()
	inBubble(t, 2, omnibus.Config{}, func(r *rig) {
		for run, ignoreKeys := range []bool{false, false, true, true} {
			config, log := journaledIn(dir), new(logged)
			config.Logger, config.IgnoreKeys = log.logger(), ignoreKeys
			p := r.open(config)
			_, err := p.Send(r.Context(), record("value"))
			if err := errors.Join(err, p.Close()); err != nil || strings.Contains(log.String(), "partitioner has changed") != (run == 2) {
				r.Errorf("run %d: %v\n%s", run, err, log)
			}
		}
	})
}
