package producertest

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/recovery"
	"github.com/omnibus-kafka/omnibus/internal/resume"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
)

// The test sends a sequence of numbers to a topic, with a process that is killed again and again.
const (
	resumePartitions = 4
	resumeRecords    = 3000
	resumeKills      = 8
)

func TestASourceThatCanBeReadAgainArrivesOnceOverKills(t *testing.T) {
	seeds := uint64(100)
	if testing.Short() {
		seeds = 40
	}
	overtaken := 0
	for seed := uint64(1); seed <= seeds && !t.Failed(); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newMortals(t, seed)
				m.run()
				overtaken += m.overtaken
			})
		})
	}
	if overtaken == 0 && !t.Failed() {
		t.Error("no request of a dead process came late")
	}
}

// mortals is a series of processes. Each one starts with the marks that the previous one saved.
type mortals struct {
	*testing.T
	cluster *sim.Cluster
	dice    *rand.Rand
	marks   resume.Marks
	kills   int

	// overtaken counts the processes that had to start again, because late requests of an earlier process had arrived.
	overtaken int
}

func newMortals(t *testing.T, seed uint64) *mortals {
	cluster, err := sim.Start(sim.Options{Nodes: 2})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	cluster.AddTopic("t", resumePartitions, sim.TopicOptions{BatchBytesMax: 2000})
	var delays sync.Mutex
	late := rand.New(rand.NewPCG(seed, 1))
	cluster.SetScript(func(r sim.Request) sim.Fate {
		delays.Lock()
		defer delays.Unlock()
		if r.API != sim.Produce {
			return sim.Fate{}
		}
		fate := sim.Fate{Delay: time.Duration(late.IntN(10)) * time.Millisecond}
		switch late.IntN(60) {
		case 0, 1, 2, 3:
			fate.Refusal = &sim.Refusal{Code: kerr.NotEnoughReplicas.Code}
		case 4:
			fate.End = sim.CutBefore
		case 5:
			fate.End = sim.CutAfter
		}
		return fate
	})
	return &mortals{T: t, cluster: cluster, dice: rand.New(rand.NewPCG(seed, 2))}
}

func (m *mortals) run() {
	for !m.process() {
	}
	time.Sleep(time.Second) // until no request is in flight
	m.judge()
}

// process sends the source from where the last process stopped, and reports whether it reached the end.
func (m *mortals) process() (finished bool) {
	ctx, kill := context.WithCancel(context.Background())
	defer kill()
	wire := &mortalWire{cluster: m.cluster}
	var saved atomic.Pointer[resume.Marks]
	ledger := resume.NewLedger(m.marks, func(marks resume.Marks) error {
		time.Sleep(time.Millisecond)
		if !wire.dead.Load() {
			saved.Store(&marks)
		}
		return nil
	})
	p, err := omnibus.Open(resume.WithLedger(ctx, ledger), omnibus.Config{
		Brokers: m.cluster.Brokers(), Dial: wire.dial, Logger: slog.New(slog.DiscardHandler), Linger: 2 * time.Millisecond, BatchBytes: 600,
		DeliveryTimeout: time.Hour, MaxRequestBytes: 5000,
	})
	if err != nil {
		m.Fatal(err)
	}
	if m.kills < resumeKills {
		m.kills++
		time.AfterFunc(time.Duration(m.dice.IntN(120))*time.Millisecond, func() {
			wire.dead.Store(true)
			kill()
		})
	}
	finished = m.send(ctx, p, ledger)
	if finished = finished && !wire.dead.Load(); !finished {
		wire.dead.Store(true) // so that nothing more is saved
	}
	p.Shutdown(ctx)
	ledger.Close()
	if marks := saved.Load(); marks != nil {
		m.marks = *marks
	}
	return finished
}

// send sends the rest of the source.
func (m *mortals) send(ctx context.Context, p *omnibus.Producer, ledger *resume.Ledger) (finished bool) {
	left, _, err := ledger.Topic("t").Recover(ctx)
	if err != nil {
		if ctx.Err() == nil {
			m.Errorf("recover: %v", err)
		}
		return ctx.Err() == nil
	}
	open, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	ledger.OnStop(stop)
	for position := max(left.Begin(), 1); position <= resumeRecords; position++ {
		partition := partitionOf(position)
		if left.AfterGap(partition, position) {
			if p.Flush(open) != nil {
				return false
			}
			left.Break(partition, false)
		}
		if finished, _ := left.Finished(partition, position); finished {
			continue
		}
		value := binary.BigEndian.AppendUint64(nil, position)
		switch refusedBy(position) {
		case byTopic:
			value = append(value, make([]byte, 3000)...)
		case byProducer:
			value = append(value, make([]byte, 6000)...)
		}
		err := p.EnqueueFunc(ctx, omnibus.Record{Topic: "t", Partition: omnibus.At(partition), Value: value, Tag: position}, func(_ omnibus.Ack, err error) {
			if refused, ok := errors.AsType[*omnibus.RecordError](err); ok {
				ledger.Kept(refused.Tag)
			}
		})
		if errors.Is(err, omnibus.ErrRecordTooLarge) {
			ledger.Topic("t").Refused(partition, position, false)
			ledger.Kept(position)
			err = ledger.Sync()
		}
		if err != nil {
			return false
		}
		if position%50 == 0 {
			time.Sleep(time.Millisecond)
		}
	}
	err = p.Flush(open)
	switch ended := ledger.Err(); {
	case errors.Is(ended, recovery.ErrOvertaken):
		m.overtaken++
	case ended != nil && ctx.Err() == nil:
		m.Errorf("the process gave up: %v", ended)
	}
	return err == nil && ledger.Err() == nil
}

// The component that refuses a record because of its size.
const (
	byNobody = iota
	byTopic
	byProducer
)

func refusedBy(position uint64) int {
	switch {
	case position%500 == 0:
		return byTopic
	case position%170 == 0:
		return byProducer
	}
	return byNobody
}

// partitionOf distributes positions unevenly.
func partitionOf(position uint64) int32 { return int32(position * position / 7 % resumePartitions) }

// judge compares the log with the source.
func (m *mortals) judge() {
	for partition := range int32(resumePartitions) {
		var want, got []uint64
		for position := uint64(1); position <= resumeRecords; position++ {
			if partitionOf(position) == partition && refusedBy(position) == byNobody {
				want = append(want, position)
			}
		}
		for _, r := range m.cluster.Records("t", partition) {
			got = append(got, binary.BigEndian.Uint64(r.Value))
		}
		if !slices.Equal(want, got) {
			at := 0
			for at < min(len(want), len(got)) && want[at] == got[at] {
				at++
			}
			m.Errorf("partition %d has %d records, want %d; from %d on it has %v, want %v", partition, len(got), len(want), at,
				got[at:min(at+5, len(got))], want[at:min(at+5, len(want))])
		}
	}
}

// mortalWire connects a process to the cluster until the process is dead. Data that was written before still arrives.
type mortalWire struct {
	cluster *sim.Cluster
	dead    atomic.Bool
}

func (w *mortalWire) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if w.dead.Load() {
		return nil, net.ErrClosed
	}
	conn, err := w.cluster.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return &mortalConn{conn, w}, nil
}

type mortalConn struct {
	net.Conn
	wire *mortalWire
}

func (c *mortalConn) Write(p []byte) (int, error) {
	if c.wire.dead.Load() {
		return 0, net.ErrClosed
	}
	return c.Conn.Write(p)
}

// Close keeps the connection open for a moment, so that the broker can read the data that was written.
func (c *mortalConn) Close() error {
	if c.wire.dead.Load() {
		c.Conn.SetReadDeadline(time.Now())
		time.AfterFunc(500*time.Millisecond, func() { c.Conn.Close() })
		return nil
	}
	return c.Conn.Close()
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
