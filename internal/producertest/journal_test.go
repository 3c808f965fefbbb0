package producertest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	stored "github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/journalsource"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/disk"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
	"github.com/omnibus-kafka/omnibus/journal"
)

func journaledIn(dir string) omnibus.Config { return omnibus.Config{Journal: journal.Dir(dir)} }

func TestRecordsOfAJournalArriveInOrderAndTellTheirOffsets(t *testing.T) {
	inBubble(t, 1, journaledIn(t.TempDir()), func(r *rig) {
		deliveries, want := make([]omnibus.Delivery, 100), make([]string, 100)
		for i := range deliveries {
			want[i] = fmt.Sprint(i)
			deliveries[i] = r.enqueue(omnibus.Record{Topic: "t", Value: fmt.Append(nil, i), Tag: uint64(i) + 7})
		}
		if err := deliveries[99].Stored(r.Context()); err != nil {
			r.Error(err)
		}
		for i, d := range deliveries {
			ack, err := d.Wait(r.Context())
			if err != nil || ack.Offset != int64(i) || ack.Tag != uint64(i)+7 || ack.Topic != "t" || ack.Partition != 0 {
				r.Fatalf("record %d: %+v, %v", i, ack, err)
			}
		}
		r.holds(0, want...)
	})
}

func TestWhatAJournalHasWhenKafkaIsAwayIsSentAfterTheNextStart(t *testing.T) {
	for _, spill := range []bool{false, true} {
		config := omnibus.Config{Journal: &journal.Journal{Dir: t.TempDir(), Spill: spill}}
		t.Run(fmt.Sprint("spill ", spill), func(t *testing.T) { outageOverARestart(t, config) })
	}
}

func TestAJournalThatSpillsWritesNothingThatKafkaTakes(t *testing.T) {
	config := omnibus.Config{Journal: &journal.Journal{Dir: t.TempDir(), Spill: true}}
	inBubble(t, 1, config, func(r *rig) {
		for range 20 {
			d := r.enqueue(omnibus.Record{Topic: "t", Value: make([]byte, 1000)})
			if err := d.Stored(r.Context()); err != nil || !d.Done() {
				r.Errorf("stored: %v, done: %v", err, d.Done())
			}
			time.Sleep(200 * time.Millisecond)
		}
		if bytes := r.producer.Stats().JournalBytes; bytes > 1000 {
			r.Errorf("%d bytes were written", bytes)
		}
		r.cluster.StopNode(1)
		if err := r.enqueue(record("waits")).Stored(r.Context()); err != nil {
			r.Error(err)
		}
		r.took(20*200*time.Millisecond + time.Second)
		if err := r.cluster.StartNode(1); err != nil {
			r.Error(err)
		}
	})
}

// outageOverARestart runs a process that cannot reach the cluster, and then a second process that sends the records of
// the first.
func outageOverARestart(t *testing.T, config omnibus.Config) {
	inBubble(t, 3, omnibus.Config{}, func(r *rig) {
		away := config
		away.Dial = func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("away") }
		away.Brokers = r.cluster.Brokers()
		p, err := omnibus.Open(r.Context(), away)
		if err != nil {
			r.Fatal(err)
		}
		const records = 50
		told := make(chan error, records)
		for i := range records {
			rec := omnibus.Record{Topic: "t", Key: fmt.Append(nil, i%7), Value: fmt.Append(nil, i)}
			if err := p.EnqueueFunc(r.Context(), rec, func(_ omnibus.Ack, err error) { told <- err }); err != nil {
				r.Fatal(err)
			}
		}
		unsent, ok := errors.AsType[*omnibus.UnsentError](p.Close())
		if !ok || unsent.Kept != records {
			r.Errorf("got %v", unsent)
		}
		for range records {
			if err := <-told; !errors.Is(err, omnibus.ErrKept) {
				r.Errorf("got %v", err)
			}
		}
		if err := r.open(config).Close(); err != nil {
			r.Error(err)
		}
		count := 0
		for partition := range int32(3) {
			count += len(r.cluster.Records("t", partition))
		}
		if count != records {
			r.Errorf("%d records arrived, want %d", count, records)
		}
	})
}

// TestAPartitionThatTakesNothingHoldsUpNoOther has a broker that is stopped, and a topic that does not exist.
func TestAPartitionThatTakesNothingHoldsUpNoOther(t *testing.T) {
	config := journaledIn(t.TempDir())
	config.BufferBytes, config.BatchBytes = 1<<18, 1<<12
	onNodes(t, 2, 2, config, func(r *rig) {
		r.cluster.MoveLeader("t", 0, 1)
		r.cluster.MoveLeader("t", 1, 2)
		r.cluster.StopNode(2)
		const records = 2000
		value := bytes.Repeat([]byte("v"), 1000) // all of them together do not fit in the buffer
		var last omnibus.Delivery
		for i := range records {
			text := fmt.Appendf(nil, "%d:%s", i, value)
			r.enqueue(omnibus.Record{Topic: "t", Partition: omnibus.At(1), Value: text})
			r.enqueue(omnibus.Record{Topic: "missing", Partition: omnibus.At(0), Value: text})
			last = r.enqueue(omnibus.Record{Topic: "t", Partition: omnibus.At(0), Value: text})
		}
		if _, err := last.Wait(r.Context()); err != nil {
			r.Fatal(err)
		}
		if n := len(r.cluster.Records("t", 1)); n > 0 {
			r.Fatalf("the broker that is away has %d records", n)
		}
		if s := r.producer.Stats(); s.Refused > 0 {
			r.Errorf("%d records that wait in the journal count as refused: %s", s.Refused, s.RefusalTrouble)
		}
		if err := r.cluster.StartNode(2); err != nil {
			r.Fatal(err)
		}
		r.cluster.AddTopic("missing", 1, sim.TopicOptions{})
		if err := r.producer.Close(); err != nil {
			r.Fatal(err)
		}
		for _, log := range [][]sim.Record{r.cluster.Records("t", 0), r.cluster.Records("t", 1), r.cluster.Records("missing", 0)} {
			if len(log) != records {
				r.Errorf("a partition has %d records, want %d", len(log), records)
			}
			for i, record := range log {
				if !bytes.HasPrefix(record.Value, fmt.Appendf(nil, "%d:", i)) {
					r.Fatalf("record %d is %.10q", i, record.Value)
				}
			}
		}
	})
}

func TestARecordThatIsRefusedStaysInTheJournal(t *testing.T) {
	dir := t.TempDir()
	inBubble(t, 1, journaledIn(dir), func(r *rig) {
		r.cluster.AddTopic("narrow", 1, sim.TopicOptions{BatchBytesMax: 2000})
		large := r.enqueue(omnibus.Record{Topic: "narrow", Value: make([]byte, 5000), Tag: 1})
		if _, err := r.enqueue(omnibus.Record{Topic: "narrow", Value: []byte("small")}).Wait(r.Context()); err != nil {
			r.Error(err)
		}
		if _, err := large.Wait(r.Context()); !omnibus.NotWritten(err) {
			r.Errorf("got %v", err)
		}
		if err := r.producer.Close(); err != nil {
			r.Error(err)
		}
		refused, err := stored.Open(filepath.Join(dir, "refused"), stored.Options{})
		if err != nil {
			r.Fatal(err)
		}
		defer refused.Close()
		kept, _, ok, err := refused.Reader(0).TryNext()
		if err != nil || !ok || len(kept.Value) != 5000 || !strings.Contains(string(kept.Headers[0].Value), "MESSAGE_TOO_LARGE") {
			r.Errorf("got %v, %v", kept, err)
		}
	})
}

func TestNewPartitionsGetRecordsOfAJournal(t *testing.T) {
	config := journaledIn(t.TempDir())
	config.MetadataMaxAge = time.Second
	inBubble(t, 1, config, func(r *rig) {
		lastPartition := func() (partition int32) {
			for key := range 20 {
				partition = max(partition, r.send(omnibus.Record{Topic: "t", Key: fmt.Append(nil, key)}).Partition)
			}
			return partition
		}
		lastPartition()
		r.cluster.AddPartitions("t", 3)
		time.Sleep(5 * time.Second)
		if lastPartition() == 0 {
			r.Error("all records went to the first partition")
		}
		r.producer.Close()
		r.producer = r.open(config)
		if lastPartition() == 0 {
			r.Error("after a restart all records went to the first partition")
		}
	})
}

// A record that is stored before the producer knows of added partitions does not use them, but later ones must.
func TestJournal_UsesAddedPartitionsWithFewRecords(t *testing.T) {
	const want = 4 // the partition of the key among 6
	keyed := omnibus.Record{Topic: "t", Key: []byte("a")}
	t.Run("one record in each process", func(t *testing.T) {
		config := journaledIn(t.TempDir())
		inBubble(t, 1, config, func(r *rig) {
			r.send(keyed)
			r.producer.Close()
			r.cluster.AddPartitions("t", 6)
			log := new(logged)
			config.Logger = log.logger()
			r.producer = r.open(config)
			if got := r.send(keyed).Partition; got != want || !strings.Contains(log.String(), `WARN msg="partitions were added`) {
				r.Errorf("partition %d, want %d and a warning in %s", got, want, log.String())
			}
		})
	})
	t.Run("one record per hour", func(t *testing.T) {
		inBubble(t, 1, journaledIn(t.TempDir()), func(r *rig) {
			r.send(keyed)
			r.cluster.AddPartitions("t", 6)
			var got int32
			for range 2 {
				time.Sleep(time.Hour)
				got = r.send(keyed).Partition
			}
			if got != want {
				r.Errorf("partition %d, want %d", got, want)
			}
		})
	})
}

// Otherwise a restart would send the record, and a replay of the folder refused would duplicate it.
func TestJournal_SavesARejectionBeforeItsDeadLetter(t *testing.T) {
	dir := t.TempDir()
	config := journaledIn(dir)
	var saved []byte
	config.OnFailure = func(*omnibus.RecordError) {
		contents, _ := stored.Inspect(dir)
		saved = contents.Checkpoint
	}
	inBubble(t, 1, config, func(r *rig) {
		r.send(record("first"))
		r.cluster.SetScript(func(q sim.Request) (action sim.ScriptAction) {
			if q.API == sim.Produce {
				action.Refusal = &sim.Rejection{Code: 87} // INVALID_RECORD
			}
			return action
		})
		r.enqueue(record("rejected"))
		if err := r.producer.Flush(r.Context()); err != nil {
			r.Fatal(err)
		}
		cp, err := checkpoint.Parse(saved)
		if p := cp.Topics["t"].ByPartition[0]; err != nil || len(p.Rejected)+len(p.DeadLettered) != 1 {
			r.Errorf("checkpoint %+v, error %v", p, err)
		}
	})
}

func TestJournal_DoesNotWaitForTheTopicOfSentRecords(t *testing.T) {
	config := journaledIn(t.TempDir())
	config.DisableTopicCreation = true
	inBubble(t, 1, config, func(r *rig) {
		r.send(record("sent"))
		r.producer.Close()
		r.cluster.WithModel(func(now time.Time, m *model.Cluster) { m.DeleteTopic(now, "t") })
		r.producer = r.open(config)
		if err := r.producer.Shutdown(r.within(time.Minute)); err != nil {
			r.Error(err)
		}
	})
}

func TestAJournalNeedsWhatMakesItExact(t *testing.T) {
	for name, change := range map[string]func(*omnibus.Config){
		"Journal is wrong": func(c *omnibus.Config) { c.Journal = journal.Dir("") },
		"Journal is set":   func(c *omnibus.Config) { c.Acks = omnibus.AcksLeader },
		"Partitioner":      func(c *omnibus.Config) { c.Partitioner = omnibus.RoundRobin() },
		"HaltOnFailure":    func(c *omnibus.Config) { c.HaltOnFailure = true },
	} {
		c := journaledIn("d")
		c.Brokers = []string{"localhost:9092"}
		change(&c)
		if err := c.Validate(); err == nil || !strings.HasPrefix(err.Error(), name) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestACallbackOfAJournalMayWaitForLaterRecordsAndCloseTheProducer(t *testing.T) {
	inBubble(t, 1, journaledIn(t.TempDir()), func(r *rig) {
		called, second := make(chan error, 1), make(chan omnibus.Delivery, 1)
		err := r.producer.EnqueueFunc(r.Context(), record("first"), func(_ omnibus.Ack, err error) {
			_, later := (<-second).Wait(r.Context())
			err = errors.Join(err, later, r.producer.Flush(r.Context()))
			r.producer.Close()
			called <- err
		})
		if err != nil {
			r.Fatal(err)
		}
		second <- r.enqueue(record("second"))
		if err := <-called; err != nil {
			r.Error(err)
		}
		if err := r.producer.Close(); err != nil {
			r.Error(err)
		}
		if _, err := r.producer.Enqueue(r.Context(), record("third")); !errors.Is(err, omnibus.ErrClosed) {
			r.Errorf("got %v", err)
		}
	})
}

// slowDisk is a journal on a simulated disk, with little memory for records that are not synced yet.
type slowDisk struct {
	omnibus.Journal
	files *disk.Disk
}

func (s slowDisk) Open() (journalsource.Handle, error) {
	return journalsource.Open("journal", stored.Options{TailBytes: 4000, Files: s.files, Lock: s.files.Lock})
}

func TestADiskThatIsBehindHoldsUpNobodyLongerThanMaxBlock(t *testing.T) {
	files := disk.New(rand.New(rand.NewPCG(1, 1)))
	config := omnibus.Config{Journal: slowDisk{journal.Dir("journal"), files}, MaxBlock: time.Second}
	inBubble(t, 1, config, func(r *rig) {
		stuck, large := make(chan struct{}), record(strings.Repeat("x", 1000))
		files.SetSyncHook(func(string) { <-stuck })
		began := time.Now()
		var err error
		for err == nil {
			_, err = r.producer.Enqueue(r.Context(), large)
		}
		if waited := time.Since(began); !errors.Is(err, omnibus.ErrBufferFull) || waited != time.Second {
			r.Errorf("after %v: %v", waited, err)
		}
		if _, err := r.producer.TryEnqueue(r.Context(), large); !errors.Is(err, omnibus.ErrBufferFull) {
			r.Errorf("got %v", err)
		}
		close(stuck)
		r.send(record("small"))
	})
}

func TestADamagedJournalTakesNothingAndSaysWhatToDo(t *testing.T) {
	dir := t.TempDir()
	inBubble(t, 1, journaledIn(dir), func(r *rig) {
		r.cluster.StopNode(1)
		r.enqueue(record("kept"))
		now, cancel := context.WithCancel(r.Context())
		cancel()
		r.producer.Shutdown(now)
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
		_, refused := r.producer.TryEnqueue(r.Context(), record("new"))
		for _, err := range []error{refused, r.producer.Close()} {
			if err == nil || !strings.Contains(err.Error(), "omnibus journal export saves what can be read") {
				r.Errorf("got %v", err)
			}
		}
	})
}

func TestATopicThatNobodyCanTellAboutWaitsOrGetsItsRecordsAgain(t *testing.T) {
	dir := t.TempDir()
	inBubble(t, 1, journaledIn(dir), func(r *rig) {
		r.send(record("gone with the topic"))
		r.producer.Close()
		r.cluster.WithModel(func(now time.Time, m *model.Cluster) { m.DeleteTopic(now, "t") })
		r.cluster.AddTopic("t", 1, sim.TopicOptions{})
		for _, again := range []bool{false, true} {
			var log logged
			r.producer = r.open(omnibus.Config{Journal: &journal.Journal{Dir: dir, Again: again}, Logger: log.logger()})
			r.enqueue(record(fmt.Sprint(again)))
			time.Sleep(5 * time.Second)
			for _, word := range []string{"topic=t", "partitions=[0]", `option="journal.Journal.Again`, "recreated"} {
				if !strings.Contains(log.String(), word) {
					r.Errorf("%s is not in the log: %s", word, log.String())
				}
			}
			if !again {
				r.holds(0)
			}
			r.producer.Shutdown(r.within(time.Second))
		}
		r.holds(0, "false", "true")
	})
}
