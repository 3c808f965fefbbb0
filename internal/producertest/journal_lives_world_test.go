package producertest

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	stored "github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/journalsource"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/disk"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
	"github.com/omnibus-kafka/omnibus/internal/sim/restartsim"
)

// livesWorld is a simulated cluster and disk, in simulated time, with a journal that one process after another opens.
type livesWorld struct {
	program       *restartsim.Program
	cluster       *sim.Cluster
	disk          *disk.Disk
	log           logged
	life          int      // the number of the current process, from 1
	missing       int      // number of topics that do not exist yet
	filled        int      // the last process whose disk was full
	orderly       bool     // whether the last process closed its producer
	records       []*lived // by number; the values start with the number
	faults        []string
	copies        livesCopies
	held          atomic.Pointer[restartsim.Fault] // see HoldRequests
	metadataDelay atomic.Int64
	expiresEvery  atomic.Int64 // see ExpireProducersOften
	expired       bool         // it was called
	stoppedBroker bool         // StopBroker was called
	failures      livesFailures
	clones        sync.WaitGroup
	cloned        bool
	cloneRecords  []*lived // of a journal's clone, while it runs
	cloneErr      error
	// settled is set if the last process sent all of its records and ended in order. mayDoubt is set once something has happened
	// that can make a process unable to prove what a topic has.
	settled, mayDoubt bool
	doubts            int                                   // how often a journal has sent records again
	removed           map[model.TopicPartition][]*sim.Batch // by RemoveLogs
}

func newLivesWorld(t *testing.T, p *restartsim.Program) *livesWorld {
	t.Helper()
	dice := func(stream uint64) *rand.Rand { return rand.New(rand.NewPCG(p.Seed, stream)) }
	options := sim.Options{Nodes: 2, Rules: model.Options{Election: p.Seed%2 == 0}}
	if p.Undescribed {
		options.Without = []int16{sim.DescribeProducers}
	}
	cluster, err := sim.Start(options)
	if err != nil {
		t.Fatal(err)
	}
	w := &livesWorld{program: p, cluster: cluster, disk: disk.New(dice(1))}
	var slowness sync.Mutex
	slow := dice(2)
	w.disk.SetSyncHook(func(path string) {
		if filepath.Ext(path) != ".journal" || filepath.Base(filepath.Dir(path)) != "journal" {
			return // the journal holds a mutex here, and then time does not advance in a bubble
		}
		slowness.Lock()
		d := time.Duration(slow.IntN(3)) * time.Millisecond
		slowness.Unlock()
		time.Sleep(d)
	})
	cluster.SetScript(w.fates(dice(3)))
	return w
}

// fates returns a script that delays requests, loses some of them or their answers, and rejects some.
func (w *livesWorld) fates(dice *rand.Rand) sim.Script {
	var mu sync.Mutex
	return func(r sim.Request) sim.ScriptAction {
		mu.Lock()
		defer mu.Unlock()
		if r.API == sim.Metadata {
			return sim.ScriptAction{Delay: time.Duration(w.metadataDelay.Load())}
		}
		if r.API != sim.Produce {
			return sim.ScriptAction{}
		}
		if n := w.expiresEvery.Load(); n > 0 && dice.Int64N(n) == 0 {
			time.AfterFunc(time.Millisecond, func() { w.cluster.WithModel(func(now time.Time, m *model.Cluster) { m.ForgetProducers(now) }) })
			return sim.ScriptAction{Delay: 5 * time.Millisecond, Refusal: &sim.Rejection{Code: kerr.NotEnoughReplicas.Code}}
		}
		fate := sim.ScriptAction{Delay: time.Duration(dice.IntN(10)) * time.Millisecond}
		if held := w.held.Load(); held != nil && dice.IntN(held.N) == 0 {
			fate.Delay = time.Duration(dice.Int64N(int64(held.Lasts)))
		}
		switch dice.IntN(30) {
		case 0, 1:
			fate.Refusal = &sim.Rejection{Code: kerr.NotEnoughReplicas.Code}
		case 2:
			fate.End = sim.CutBefore
		case 3:
			fate.End = sim.CutAfter
		case 4:
			fate.End = sim.ResponseDropped
		}
		return fate
	}
}

func (w *livesWorld) faultf(format string, args ...any) {
	w.faults = append(w.faults, fmt.Sprintf(format, args...))
}

// livesJournal is the journal for one process, on the disk of the world.
type livesJournal struct {
	disk  *disk.Disk
	life  *restartsim.Process
	again bool
}

func (j *livesJournal) Validate() error { return nil }

func (j *livesJournal) Open() (journalsource.Handle, error) {
	o := stored.Options{
		SegmentBytes: 700, TailBytes: 1 << 18, Generations: true, Files: j.disk, Lock: j.disk.Lock, Resend: j.again,
		SpillAfter: j.life.SpillAfter,
	}
	if j.life.TailBytes > 0 {
		o.TailBytes = int64(j.life.TailBytes)
	}
	return journalsource.Open("journal", o)
}

// makeTopics creates the topics that should exist by now. For the last process these are all topics. It also schedules
// the topics that appear while the process runs.
func (w *livesWorld) makeTopics(last bool) {
	w.missing = 0
	for i, topic := range w.program.Topics {
		switch {
		case w.cluster.Partitions(topic.Name) > 0:
		case topic.Late < w.life || last:
			w.makeTopic(topic.Name)
		default:
			w.missing++
			if topic.Late == w.life {
				time.AfterFunc(time.Duration(7*i+int(w.program.Seed%50))*time.Millisecond, func() { w.makeTopic(topic.Name) })
			}
		}
	}
}

func (w *livesWorld) makeTopic(name string) {
	if w.cluster.Partitions(name) == 0 {
		w.cluster.AddTopic(name, restartsim.Partitions, sim.TopicOptions{BatchBytesMax: restartsim.RecordBytesMax})
	}
}

// AddPartition, like the next methods, implements restartsim.Environment.
func (w *livesWorld) AddPartition(topic string) {
	if n := w.cluster.Partitions(topic); n > 0 {
		w.cluster.AddPartitions(topic, n+1)
	}
}

func (w *livesWorld) StopBroker(number int, lasts time.Duration) {
	w.stoppedBroker = true
	w.cluster.StopNode(int32(number))
	time.AfterFunc(lasts, func() {
		w.cluster.Disconnect(int32(number)) // if two stops overlap, it runs already, and no request survives a restart
		if err := w.cluster.StartNode(int32(number)); err != nil {
			w.faultf("%v", err)
		}
	})
}

func (w *livesWorld) ForgetProducers() {
	time.Sleep(25 * time.Hour)
	w.cluster.WithModel(func(now time.Time, m *model.Cluster) { m.ExpireProducers(now) })
}

func (w *livesWorld) FailDescribeProducers(closes bool) {
	faults := model.QueryFaults{DescribeCode: kerr.UnknownTopicOrPartition.Code, DescribeCloses: closes}
	w.cluster.WithModel(func(_ time.Time, m *model.Cluster) { m.SetQueryFaults(faults) })
}

func (w *livesWorld) LagProducerStates(lasts time.Duration) {
	w.cluster.WithModel(func(now time.Time, m *model.Cluster) { m.LagProducerStates(now, lasts) })
}

func (w *livesWorld) FillDisk(writes int, lasts time.Duration) {
	w.filled = w.life
	w.disk.FillAfter(writes)
	time.AfterFunc(lasts, func() { w.disk.SetCapacity(-1) })
}

func (w *livesWorld) HoldRequests(n int, most time.Duration) {
	w.held.Store(&restartsim.Fault{N: n, Lasts: most})
}

func (w *livesWorld) DelayMetadata(d time.Duration) { w.metadataDelay.Store(int64(d)) }

func (w *livesWorld) Rest(d time.Duration) { time.Sleep(d) }

// judge compares the log and the refused records with the records that the processes wrote.
func (w *livesWorld) judge() []string {
	if w.expired {
		w.mayRepeat()
	}
	wrote := make([]restartsim.WrittenRecord, len(w.records))
	for number, r := range w.records {
		wrote[number] = r.WrittenRecord
	}
	j := restartsim.NewVerifier(wrote)
	w.eachRecord(j.CheckRecord)
	refused, err := w.kept(filepath.Join("journal", "refused"))
	if err != nil {
		w.faultf("the refused records: %v", err)
	}
	keyMoves := w.program.MaxKeyPartitionChanges
	if w.copies.restored > 0 {
		keyMoves = nil
	}
	if w.copies.restored == 0 {
		w.faults = append(w.faults, w.failures.repeated()...)
	}
	for _, warning := range []string{"are missing from the journal", "are from different times"} {
		if w.copies.restored == 0 && w.filled == 0 && strings.Contains(w.log.String(), warning) {
			w.faultf("a false warning: %q", warning)
		}
	}
	return append(w.faults, j.Finish(refused, keyMoves)...)
}

// livesFailures has the calls of Config.OnFailure in all processes.
type livesFailures struct {
	mu     sync.Mutex
	calls  []livesFailure
	closed []int // the processes that closed without an error
}

type livesFailure struct {
	life   int
	number uint64
}

// of returns Config.OnFailure for a process.
func (f *livesFailures) of(life int) func(*omnibus.RecordError) {
	return func(e *omnibus.RecordError) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.calls = append(f.calls, livesFailure{life, e.Tag})
	}
}

// repeated returns a fault for each failure that was told again, unless a crash explains that.
func (f *livesFailures) repeated() (faults []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	last := make(map[uint64]int)
	for _, call := range f.calls {
		if before := last[call.number]; before == call.life || slices.Contains(f.closed, before) {
			faults = append(faults, fmt.Sprintf("the failure of record %d was told in process %d, and again in %d", call.number, before, call.life))
		}
		last[call.number] = max(last[call.number], call.life)
	}
	return faults
}

// eachRecord calls f for all records in the log, with their numbers.
func (w *livesWorld) eachRecord(f func(topic string, partition int32, offset int64, number int)) {
	for _, topic := range w.program.Topics {
		for partition := range int32(w.cluster.Partitions(topic.Name)) {
			for _, b := range w.history(model.TopicPartition{Topic: topic.Name, Partition: partition}) {
				for _, r := range b.Records {
					f(topic.Name, partition, r.Offset, int(binary.BigEndian.Uint64(r.Value)))
				}
			}
		}
	}
}

// kept returns the numbers of the records in a directory of the disk.
func (w *livesWorld) kept(dir string) (map[int]bool, error) {
	log, err := stored.Open(dir, stored.Options{Files: w.disk})
	if err != nil {
		return nil, err
	}
	defer log.Close()
	log.PreserveShutdownState()
	found := make(map[int]bool)
	reader := log.Reader(0)
	for {
		r, _, ok, err := reader.TryNext()
		if err != nil && !errors.Is(err, stored.ErrClosed) {
			return nil, err
		}
		if !ok {
			return found, nil
		}
		number := int(binary.BigEndian.Uint64(r.Value))
		if found[number] && w.copies.restored == 0 {
			w.faultf("%s has record %d twice", dir, number)
		}
		found[number] = true
	}
}

// readFile returns the content of a file of the disk, nil if there is no such file.
func (w *livesWorld) readFile(path string) []byte {
	file, err := w.disk.Open(path, os.O_RDONLY)
	if err != nil {
		return nil
	}
	defer file.Close()
	text, _ := io.ReadAll(io.NewSectionReader(file, 0, math.MaxInt32))
	return text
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
