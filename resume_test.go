package omnibus_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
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
	for position := max(left.Begin(), 1); position <= resumeRecords; position++ {
		partition := partitionOf(position)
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
	open, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	ledger.OnStop(stop)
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
