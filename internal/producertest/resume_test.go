package producertest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
)

// advance returns what to do with a record without a key, after the renewal that it may need. No record may be open.
func advance(left *checkpoint.Cursor, partition int32, position uint64, value string) checkpoint.Action {
	record := checkpoint.Record{Position: position, Value: []byte(value)}
	action, _ := left.Decide(partition, &record, func() bool { return true }, func(*checkpoint.InDoubtError) bool { return false })
	return action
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
		var marks checkpoint.Checkpoint
		process := func(last uint64, keep bool) (doubt *checkpoint.InDoubtError) {
			saved := marks
			checkpointer := checkpoint.NewCheckpointer(marks, func(m checkpoint.Checkpoint) error { saved = m; return nil })
			p, err := openResumable(t.Context(), omnibus.Config{Brokers: cluster.Brokers(), Dial: cluster.Dial, Logger: slog.New(slog.DiscardHandler)}, checkpointer)
			if err != nil {
				t.Fatal(err)
			}
			left, err := checkpointer.Topic("t").RecoverOrResend(t.Context(), func(found *checkpoint.InDoubtError) bool {
				first := doubt == nil
				doubt = found
				return first
			})
			if err != nil {
				t.Fatal(err)
			}
			for position := uint64(1); position <= last; position++ {
				partition := int32(position % 2)
				if advance(left, partition, position, string([]byte{byte(position)})) == checkpoint.Send {
					r := omnibus.Record{Topic: "t", Partition: omnibus.At(partition), Value: []byte{byte(position)}, Tag: position}
					if _, err := p.Send(t.Context(), r); err != nil {
						t.Fatal(err)
					}
				}
			}
			checkpointer.WaitConfirmed(t.Context())
			p.Close()
			if checkpointer.Close(); keep {
				marks = saved
			}
			return doubt
		}
		process(10, true)
		process(20, false) // the process dies before it saves its marks
		cluster.WithModel(func(now time.Time, m *model.Cluster) {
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
		r.cluster.SetScript(func(q sim.Request) (fate sim.ScriptAction) {
			if q.API == sim.Produce && q.Number == 2 {
				fate.Delay = time.Minute
			}
			return fate
		})
		var marks checkpoint.Checkpoint
		run := func(buffer int64, lines []string) {
			saved := marks
			checkpointer := checkpoint.NewCheckpointer(marks, func(m checkpoint.Checkpoint) error { saved = m; return nil })
			config := omnibus.Config{BufferBytes: buffer, MaxInFlight: 1, BatchBytes: 1, DeliveryTimeout: time.Hour, Brokers: r.cluster.Brokers(), Dial: r.cluster.Dial}
			p, err := openResumable(r.Context(), config, checkpointer)
			if err != nil {
				r.Fatal(err)
			}
			left, err := checkpointer.Topic("t").Recover(r.Context())
			if err != nil {
				r.Fatal(err)
			}
			for i, line := range lines {
				position := uint64(i + 1)
				if advance(left, 0, position, line) != checkpoint.Send {
					continue
				}
				rec := record(line)
				rec.Tag = position
				_, err := p.Enqueue(r.Context(), rec)
				if errors.Is(err, omnibus.ErrRecordTooLarge) {
					if err = p.Flush(r.Context()); err == nil && !left.MarkRejected(0, position, true, false) {
						r.Error("the refusal was not noted")
					}
					checkpointer.MarkDeadLettered(position)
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
			checkpointer.Close()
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
			var old checkpoint.Checkpoint
			begin := func(marks checkpoint.Checkpoint) (*checkpoint.Checkpointer, *omnibus.Producer, *checkpoint.Cursor) {
				checkpointer := checkpoint.NewCheckpointer(marks, func(checkpoint.Checkpoint) error { return nil })
				p, err := openResumable(r.Context(), omnibus.Config{Brokers: r.cluster.Brokers(), Dial: r.cluster.Dial, Compression: codec}, checkpointer)
				if err != nil {
					r.Fatal(err)
				}
				left, err := checkpointer.Topic("t").Recover(r.Context())
				if err != nil {
					r.Fatal(err)
				}
				return checkpointer, p, left
			}
			checkpointer, p, _ := begin(checkpoint.Checkpoint{})
			for i := range 20 {
				if i == 10 {
					time.Sleep(5 * time.Second)
					old = checkpointer.Checkpoint()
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
			checkpointer.Close()

			checkpointer, p, left := begin(old)
			defer checkpointer.Close()
			defer p.Close()
			for i := range 16 {
				value, want := fmt.Sprint("line ", i), checkpoint.Skip
				if i == 15 {
					value, want = "another line", checkpoint.Stop
				}
				if got := advance(left, 0, uint64(i+1), value); got != want {
					r.Errorf("line %d: action %d, want %d", i, got, want)
				}
			}
		})
	}
}

// The second process saves its marks after it has read the log, and dies before it has passed the records that it found.
func TestMarksStayOldUntilTheSkippedRecordsArePassed(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		lines := []string{"a", "b", "c"}
		run := func(marks checkpoint.Checkpoint, lines []string) (first checkpoint.Checkpoint) {
			checkpointer := checkpoint.NewCheckpointer(marks, func(m checkpoint.Checkpoint) error {
				if first.Topics == nil {
					first = m
				}
				return nil
			})
			p, err := openResumable(r.Context(), omnibus.Config{Brokers: r.cluster.Brokers(), Dial: r.cluster.Dial}, checkpointer)
			if err != nil {
				r.Fatal(err)
			}
			left, err := checkpointer.Topic("t").Recover(r.Context())
			if err != nil {
				r.Fatal(err)
			}
			for i, line := range lines {
				if advance(left, 0, uint64(i+1), line) == checkpoint.Send {
					rec := record(line)
					rec.Tag = uint64(i + 1)
					if _, err := p.Send(r.Context(), rec); err != nil {
						r.Fatal(err)
					}
				}
			}
			checkpointer.Sync()
			p.Close()
			checkpointer.Close()
			return first
		}
		marks := run(checkpoint.Checkpoint{}, lines)
		time.Sleep(25 * time.Hour)
		r.cluster.WithModel(func(now time.Time, m *model.Cluster) { m.ExpireProducers(now) })
		marks = run(marks, nil)
		run(marks, lines)
		r.holds(0, lines...)
	})
}
