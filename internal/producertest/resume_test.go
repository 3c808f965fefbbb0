package producertest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/recovery"
	"github.com/omnibus-kafka/omnibus/internal/resume"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/lives"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
)

func TestASourceThatCanBeReadAgainArrivesOnceOverKills(t *testing.T) {
	overtaken := 0
	first, count := seedRange(t, livesVariable, 300)
	liveSeeds(t, first, count, func(w *livesWorld) livesSource {
		return &fileWorld{livesWorld: w, overtaken: &overtaken, letters: make(map[int]bool)}
	})
	t.Logf("%d runs were overtaken", overtaken)
	if first == 1 && count >= 100 && overtaken == 0 {
		t.Error("no request of a dead process came late")
	}
}

// fileWorld is a livesWorld whose source is a file that can be read again. The file grows by the records of each life, and
// each process sends the rest of it as `omnibus produce --resume` does. Only the marks are on the simulated disk.
type fileWorld struct {
	*livesWorld
	lines     []omnibus.Record // by number; the Tag is the position, number+1
	overtaken *int             // counts the runs that had to start again, because late requests of an earlier one had arrived

	mu      sync.Mutex   // for what callbacks write: letters, and the outcomes in records
	letters map[int]bool // the numbers of the dead-lettered records
}

// Backup copies the marks.
func (w *fileWorld) Backup() { w.copies.restore = w.disk.Backup() }

// Restore puts older marks back. Then any record of the file may be sent again, but none may be lost.
func (w *fileWorld) Restore() {
	if w.copies.restore == nil {
		return
	}
	w.copies.restore()
	w.copies.restored++
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range w.records {
		r.Twice = true
	}
}

func (w *fileWorld) process(ctx context.Context, cancel func(), wire *mortalWire, life *lives.Life, over <-chan struct{}) {
	for _, r := range life.Records {
		if r.Partition == 1+lives.NoSuchPartition { // not supported: every run gives up at such a record
			r.Partition = 0
		}
		l, record := w.newRecord(r)
		l.Stored = true
		record.Tag++
		w.records, w.lines = append(w.records, l), append(w.lines, record)
	}
	for {
		err := w.run(ctx, cancel, wire, life, over)
		switch {
		case err == nil || ctx.Err() != nil || errors.Is(err, syscall.ENOSPC):
			return
		case !errors.Is(err, recovery.ErrOvertaken):
			w.faultf("process %d gave up: %v", w.life, err)
			return
		}
		*w.overtaken++
	}
}

// run opens a producer with the saved marks, and sends the rest of the file. It returns why it stopped early.
func (w *fileWorld) run(ctx context.Context, cancel func(), wire *mortalWire, life *lives.Life, over <-chan struct{}) error {
	marks, err := w.load()
	if err != nil {
		return err
	}
	ledger := resume.NewLedger(marks, w.save)
	defer ledger.Close()
	ledger.Compare()
	config := w.config(wire, life)
	config.DeliveryTimeout, config.MaxBlock = time.Hour, time.Hour
	// Limits that change between runs are not supported: a dead-lettered record could be sent later. The command saves them.
	config.MaxRequestBytes, config.BufferBytes = w.config(wire, &w.program.Lives[0]).MaxRequestBytes, max(config.BufferBytes, 4096)
	config.OnFailure = func(e *omnibus.RecordError) {
		if ledger.Err() == nil { // otherwise the record is left to the next run
			w.deadLetter(wire, ledger, e.Tag)
		}
	}
	p, err := omnibus.Open(resume.WithLedger(ctx, ledger), config)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	ledger.OnStop(stop)
	if life.Watched > 0 {
		go takeSnapshots(ctx, p, life.Watched)
	}
	if err := w.send(ctx, wire, p, ledger, life, over); err != nil {
		stop(err)
	}
	err = w.shutdown(ctx, cancel, wire, p, life.End)
	return cmp.Or(context.Cause(ctx), err)
}

// send enqueues the records that no earlier run finished.
func (w *fileWorld) send(ctx context.Context, wire *mortalWire, p *omnibus.Producer, ledger *resume.Ledger, life *lives.Life, over <-chan struct{}) (err error) {
	cursors := make(map[string]*resume.Cursor)
	begins := make(map[string]uint64)
	own := len(w.lines) - len(life.Records) // the first record of this life
	for number, record := range w.lines {
		left, position := cursors[record.Topic], record.Tag
		if left == nil {
			if left, err = w.cursor(ctx, ledger.Topic(record.Topic)); err != nil {
				return err
			}
			cursors[record.Topic], begins[record.Topic] = left, left.Begin()
		}
		if position < begins[record.Topic] {
			continue
		}
		partition, explicit := record.Partition.Explicit()
		if !explicit {
			partition = left.Partition(record.Key, position)
			record.Partition = omnibus.At(partition)
		}
		if left.AfterGap(partition, position) {
			if err := p.Flush(ctx); err != nil {
				return err
			}
			left.Break(partition, false)
		}
		if left.Differs(partition, position, record.Key, record.Value) {
			return fmt.Errorf("the log has another record in the place of record %d", number)
		}
		if finished, refused := left.Finished(partition, position); finished {
			if refused {
				w.deadLetter(wire, ledger, position)
			}
			continue
		}
		var how lives.Record
		if number >= own {
			how = life.Records[number-own]
		}
		l := w.records[number]
		err := p.EnqueueFunc(ctx, record, func(ack omnibus.Ack, err error) {
			if how.Blocks {
				block(over)
			}
			w.mu.Lock()
			defer w.mu.Unlock()
			if err == nil {
				l.Acked, l.Offset = true, ack.Offset
			}
		})
		if errors.Is(err, omnibus.ErrRecordTooLarge) {
			if err = p.Flush(ctx); left.Refuse(partition, position, true, err != nil) {
				w.deadLetter(wire, ledger, position)
				err = ledger.Sync() // before the partition's next record takes the sequence of this one
			}
		}
		if err != nil {
			return err
		}
		time.Sleep(how.Pause)
	}
	return nil
}

// cursor asks how far a topic has got. Only older marks excuse a doubt.
func (w *fileWorld) cursor(ctx context.Context, topic *resume.Topic) (*resume.Cursor, error) {
	for {
		left, _, err := topic.Recover(ctx)
		doubt, ok := errors.AsType[*resume.DoubtError](err)
		if !ok || w.copies.restored == 0 {
			return left, err
		}
		topic.Again(doubt)
	}
}

// deadLetter takes a while, so that a process often dies between the rejection of a record and its dead letter.
func (w *fileWorld) deadLetter(wire *mortalWire, ledger *resume.Ledger, position uint64) {
	if time.Sleep(5 * time.Millisecond); wire.dead.Load() {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.letters[int(position-1)] = true
	ledger.Kept(position)
}

// save replaces the marks on the disk, atomically.
func (w *fileWorld) save(marks resume.Marks) error {
	time.Sleep(time.Millisecond)
	text, err := json.Marshal(marks)
	if err != nil {
		return err
	}
	file, err := w.disk.Open("marks.new", os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = file.WriteAt(text, 0)
	if err := cmp.Or(err, file.Sync()); err != nil {
		return err
	}
	return cmp.Or(w.disk.Rename("marks.new", "marks"), w.disk.SyncDir("."))
}

func (w *fileWorld) load() (marks resume.Marks, err error) {
	if text := w.readFile("marks"); text != nil {
		err = json.Unmarshal(text, &marks)
	}
	return marks, err
}

// judge compares the log and the dead letters with the file. A key never changes its partition, unless the marks were replaced.
func (w *fileWorld) judge() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	wrote := make([]lives.Wrote, len(w.records))
	for number, r := range w.records {
		wrote[number] = r.Wrote
	}
	j := lives.NewJudge(wrote)
	w.eachRecord(j.Read)
	keyMoves := func(string) int { return 0 }
	if w.copies.restored > 0 {
		keyMoves = nil
	}
	return append(w.faults, j.Finish(w.letters, keyMoves)...)
}

// TestOnlyWhatIsInDoubtIsSentAgain: one of two partitions loses records that it acknowledged, while the saved marks are
// older than both.
func TestOnlyWhatIsInDoubtIsSentAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, err := sim.Start(sim.Options{Nodes: 1})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(cluster.Close)
		cluster.AddTopic("t", 2, sim.TopicOptions{})
		var marks resume.Marks
		process := func(last uint64, keep bool) (doubt *resume.DoubtError) {
			saved := marks
			ledger := resume.NewLedger(marks, func(m resume.Marks) error { saved = m; return nil })
			p, err := omnibus.Open(resume.WithLedger(t.Context(), ledger), omnibus.Config{Brokers: cluster.Brokers(), Dial: cluster.Dial, Logger: slog.New(slog.DiscardHandler)})
			if err != nil {
				t.Fatal(err)
			}
			left, _, err := ledger.Topic("t").Recover(t.Context())
			if errors.As(err, &doubt) {
				ledger.Topic("t").Again(doubt)
				left, _, err = ledger.Topic("t").Recover(t.Context())
			}
			if err != nil {
				t.Fatal(err)
			}
			for position := uint64(1); position <= last; position++ {
				partition := int32(position % 2)
				if finished, _ := left.Finished(partition, position); !finished {
					r := omnibus.Record{Topic: "t", Partition: omnibus.At(partition), Value: []byte{byte(position)}, Tag: position}
					if _, err := p.Send(t.Context(), r); err != nil {
						t.Fatal(err)
					}
				}
			}
			p.Close()
			if ledger.Close(); keep {
				marks = saved
			}
			return doubt
		}
		process(10, true)
		process(20, false) // the process dies before it saves its marks
		cluster.Model(func(now time.Time, m *model.Cluster) {
			m.Truncate(now, model.TopicPartition{Topic: "t", Partition: 1}, 1, 3)
		})
		doubt := process(30, true)
		if doubt == nil || len(doubt.Partitions) != 1 || doubt.Partitions[0].Partition != 1 || doubt.Partitions[0].From != 10 {
			t.Errorf("in doubt is %+v, want partition 1 from 10 on", doubt)
		}
		if again := process(40, true); again != nil {
			t.Errorf("still in doubt: %v", again)
		}
		for partition, want := range [][]byte{
			{2, 4, 6, 8, 10, 12, 14, 16, 18, 20, 22, 24, 26, 28, 30, 32, 34, 36, 38, 40},
			{1, 3, 5, 11, 13, 15, 17, 19, 21, 23, 25, 27, 29, 31, 33, 35, 37, 39},
		} {
			var got []byte
			for _, r := range cluster.Records("t", int32(partition)) {
				got = append(got, r.Value...)
			}
			if !slices.Equal(got, want) {
				t.Errorf("partition %d has %v, want %v", partition, got, want)
			}
		}
	})
}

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

// A file and its marks are restored from the middle of a run, which had continued with the file after that.
func TestASourceThatIsOlderThanTheLogIsTold(t *testing.T) {
	for _, codec := range []omnibus.Compression{omnibus.CompressionNone, omnibus.CompressionZstd} {
		inBubble(t, 1, omnibus.Config{}, func(r *rig) {
			var old resume.Marks
			begin := func(marks resume.Marks) (*resume.Ledger, *omnibus.Producer, *resume.Cursor) {
				ledger := resume.NewLedger(marks, func(resume.Marks) error { return nil })
				ledger.Compare()
				p, err := omnibus.Open(resume.WithLedger(r.Context(), ledger), omnibus.Config{Brokers: r.cluster.Brokers(), Dial: r.cluster.Dial, Compression: codec})
				if err != nil {
					r.Fatal(err)
				}
				left, _, err := ledger.Topic("t").Recover(r.Context())
				if err != nil {
					r.Fatal(err)
				}
				return ledger, p, left
			}
			ledger, p, _ := begin(resume.Marks{})
			for i := range 20 {
				if i == 10 {
					time.Sleep(5 * time.Second)
					old = ledger.Marks()
				}
				rec := record(fmt.Sprint("line ", i))
				rec.Tag = uint64(i + 1)
				if _, err := p.Send(r.Context(), rec); err != nil {
					r.Fatal(err)
				}
			}
			now, cancel := context.WithCancel(r.Context())
			cancel()
			p.Shutdown(now)
			ledger.Close()

			ledger, p, left := begin(old)
			defer ledger.Close()
			defer p.Close()
			for i := range 20 {
				value := fmt.Sprint("line ", i)
				other := i == 15
				if other {
					value = "another line"
				}
				if differs := left.Differs(0, uint64(i+1), nil, []byte(value)); differs != other {
					r.Errorf("line %d differs: %v", i, differs)
				}
				if finished, _ := left.Finished(0, uint64(i+1)); !finished {
					r.Errorf("line %d counts as new", i)
				}
			}
		})
	}
}

// The second process saves its marks after it has read the log, and dies before it has passed the records that it found.
func TestMarksStayOldUntilTheSkippedRecordsArePassed(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		lines := []string{"a", "b", "c"}
		run := func(marks resume.Marks, lines []string) (first resume.Marks) {
			ledger := resume.NewLedger(marks, func(m resume.Marks) error {
				if first.Topics == nil {
					first = m
				}
				return nil
			})
			p, err := omnibus.Open(resume.WithLedger(r.Context(), ledger), omnibus.Config{Brokers: r.cluster.Brokers(), Dial: r.cluster.Dial})
			if err != nil {
				r.Fatal(err)
			}
			left, _, err := ledger.Topic("t").Recover(r.Context())
			if err != nil {
				r.Fatal(err)
			}
			for i, line := range lines {
				if finished, _ := left.Finished(0, uint64(i+1)); !finished {
					rec := record(line)
					rec.Tag = uint64(i + 1)
					if _, err := p.Send(r.Context(), rec); err != nil {
						r.Fatal(err)
					}
				}
			}
			ledger.Sync()
			p.Close()
			ledger.Close()
			return first
		}
		marks := run(resume.Marks{}, lines)
		time.Sleep(25 * time.Hour)
		r.cluster.Model(func(now time.Time, m *model.Cluster) { m.ExpireProducers(now) })
		marks = run(marks, nil)
		run(marks, lines)
		r.holds(0, lines...)
	})
}
