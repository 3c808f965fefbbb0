package producertest

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim/restartsim"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// livesVariable is the environment variable with the seeds for the programs of package lives, such as 301-5000.
const livesVariable = "OMNIBUS_TEST_LIVES"

// undescribedVariable is the environment variable that takes DescribeProducers from the brokers of all seeds.
const undescribedVariable = "OMNIBUS_TEST_UNDESCRIBED"

// seedRange returns the seeds that an environment variable names. Without it they begin at testutil.Seed, and their count is
// full, or 10 with -short.
func seedRange(t *testing.T, variable string, full uint64) (first, count uint64) {
	t.Helper()
	text := os.Getenv(variable)
	switch {
	case text == "" && testing.Short():
		return testutil.Seed(t), 10
	case text == "":
		return testutil.Seed(t), full
	}
	var last uint64
	if n, err := fmt.Sscanf(text, "%d-%d", &first, &last); n != 2 || last < first {
		t.Fatalf("%s is %q: want the first and the last seed, as in 301-5000 (%v)", variable, text, err)
	}
	return first, last - first + 1
}

// TestWhatAJournalStoredArrivesOnceOverItsLives runs the programs of testdata/lives, and random programs for many
// seeds, in simulated time.
func TestWhatAJournalStoredArrivesOnceOverItsLives(t *testing.T) {
	journal := func(w *livesWorld) livesSource { return w }
	paths, err := filepath.Glob("testdata/lives/*.json")
	if err != nil || len(paths) == 0 {
		t.Fatalf("programs: %q, %v", paths, err)
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		var p restartsim.Program
		if err := json.Unmarshal(text, &p); err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		for range livesTurns {
			if faults := liveThrough(t, &p, journal); len(faults) > 0 {
				t.Fatalf("%s:\n%s", path, strings.Join(faults, "\n"))
			}
		}
	}
	first, count := seedRange(t, livesVariable, 100)
	liveSeeds(t, first, count, journal)
}

// livesSource is a World with a kind of source: livesWorld itself for a journal, or fileWorld.
type livesSource interface {
	restartsim.Environment
	// process writes and sends the records of a life. Callbacks that block return when over is closed.
	process(ctx context.Context, cancel func(), wire *mortalWire, life *restartsim.Process, over <-chan struct{})
	judge() (faults []string)
}

// liveSeeds runs the programs of seeds. If one fails, it searches for the smallest version that still fails, except with -failfast.
func liveSeeds(t *testing.T, first, count uint64, source func(*livesWorld) livesSource) {
	processes := 0
	defer func() { t.Logf("%d processes", processes) }()
	for i := range count {
		seed := first + i
		p := restartsim.Generate(seed)
		p.Undescribed = p.Undescribed || os.Getenv(undescribedVariable) != ""
		processes += len(p.Lives)
		faults := liveThrough(t, p, source)
		if len(faults) == 0 {
			continue
		}
		t.Errorf("seed %d:\n%s", seed, strings.Join(faults, "\n"))
		if flag.Lookup("test.failfast").Value.String() == "true" {
			t.FailNow()
		}
		small := restartsim.Shrink(p, livesShrinkTries, func(p *restartsim.Program) bool {
			for range livesTurns {
				if again := liveThrough(t, p, source); len(again) > 0 {
					faults = again
					return true
				}
			}
			return false
		})
		t.Fatalf("this program fails too, and can stay in testdata/lives:\n%s\n%s", small, strings.Join(faults, "\n"))
	}
}

const (
	// livesTurns is how often a program is run that should fail. Several runs are needed, because the order of
	// goroutines varies.
	livesTurns = 5
	// livesShrinkTries is the maximum number of smaller programs to try.
	livesShrinkTries = 3000
	// livesCloseMax is how long an interrupted process may take to close. It may wait some seconds for its disk.
	livesCloseMax = 10 * time.Second
)

// liveThrough runs a program and returns the faults that it found.
func liveThrough(t *testing.T, p *restartsim.Program, source func(*livesWorld) livesSource) (faults []string) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := newLivesWorld(t, p)
		defer w.cluster.Close()
		s := source(w)
		for i := range p.Lives {
			w.live(s, &p.Lives[i])
		}
		time.Sleep(time.Second) // until no request is in flight
		if faults = s.judge(); len(faults) > 0 && testing.Verbose() {
			t.Log(w.log.String())
		}
	})
	return faults
}

// lived is a record that was written by a process.
type lived struct {
	restartsim.WrittenRecord
	life     int
	delivery omnibus.Delivery
}

// live runs a process until it ends, in the way that life describes.
func (w *livesWorld) live(source livesSource, life *restartsim.Process) {
	w.life++
	restartsim.InjectFaults(source, life.Before)
	w.orderly = false
	last := w.life == len(w.program.Lives)
	w.makeTopics(last)
	ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
	defer cancel()
	wire := &mortalWire{cluster: w.cluster}
	die := func() {
		wire.dead.Store(true)
		cancel()
	}
	switch end := life.End; end.Kind {
	case restartsim.Killed:
		killed := time.AfterFunc(end.After, func() {
			wire.dead.Store(true) // first, so that this is the cause of all later errors
			w.disk.CutPowerAfter(0, func() {})
			die()
		})
		defer killed.Stop() // a new journal may not open on a full disk
	case restartsim.KilledWriting:
		w.disk.CutPowerAfter(end.Writes, die)
	}
	restartsim.InjectFaults(source, life.During)
	defer w.disk.SetCapacity(-1)
	defer w.held.Store(nil)
	defer w.expiresEvery.Store(0)
	defer w.DelayMetadata(0)
	over := make(chan struct{})
	defer close(over)
	if w.missing > 0 { // otherwise, records for missing topics would wait for ever
		time.AfterFunc(time.Second, cancel)
	}
	if last {
		w.cluster.SetScript(nil)
	}
	source.process(ctx, cancel, wire, life, over)
	defer w.afterProcess()
	if last {
		return
	}
	synctest.Wait() // for the goroutine that cuts the power
	w.disk.CutPowerAfter(0, func() {})
	die()
	if life.End.Power {
		w.disk.PowerFailure()
	} else {
		w.disk.KillProcess()
	}
}

func (w *livesWorld) process(ctx context.Context, cancel func(), wire *mortalWire, life *restartsim.Process, over <-chan struct{}) {
	w.settled = false
	if p := w.open(ctx, wire, life); p != nil {
		w.write(ctx, p, life, over)
		w.close(ctx, cancel, wire, p, life.End)
	}
	w.awaitClone()
}

// config returns the configuration of a process, without its source.
func (w *livesWorld) config(wire *mortalWire, life *restartsim.Process) omnibus.Config {
	settings := map[string]string{"linger.ms": "1", "batch.size": "300", "buffer.memory": "4096", "metadata.max.age.ms": "50"}
	maps.Copy(settings, life.Settings)
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		fmt.Fprintf(&text, "%s=%s\n", name, settings[name])
	}
	config, _, err := omnibus.ParseProperties(strings.NewReader(text.String()))
	if err != nil {
		w.faultf("%v", err)
	}
	config.Brokers, config.Dial, config.Logger = w.cluster.Brokers(), wire.dial, w.log.logger()
	if life.Watched > 0 {
		config.Trace = slowTrace(rand.New(rand.NewPCG(w.program.Seed, uint64(w.life))), life.Watched)
	}
	return config
}

// open starts a process. It returns nil if the process died during that.
func (w *livesWorld) open(ctx context.Context, wire *mortalWire, life *restartsim.Process) *omnibus.Producer {
	config := w.config(wire, life)
	config.Journal, config.OnFailure = &livesJournal{w.disk, life, w.mayDoubt}, w.failures.of(w.life)
	p, err := omnibus.Open(ctx, config)
	used := slices.ContainsFunc(w.records, func(r *lived) bool { return r.Writer == 0 }) // a clone's records are on its own disk
	if err != nil && !wire.dead.Load() && (used || !errors.Is(err, syscall.ENOSPC)) {    // a new journal needs space
		w.faultf("open: %v", err)
	}
	if p != nil && life.Watched > 0 {
		go takeSnapshots(ctx, p, life.Watched)
	}
	return p
}

// takeSnapshots takes snapshots until ctx ends. The pauses grow, because a process that lives long mostly waits for timeouts.
func takeSnapshots(ctx context.Context, p *omnibus.Producer, pauseMin time.Duration) {
	for began := time.Now(); ctx.Err() == nil; {
		p.Snapshot(ctx)
		select {
		case <-time.After(max(pauseMin, time.Since(began)/50)):
		case <-ctx.Done():
		}
	}
}

// slowTrace returns a Trace whose functions sometimes take a random time, which is less than most.
func slowTrace(dice *rand.Rand, most time.Duration) *omnibus.Trace {
	var mu sync.Mutex
	pause := func() {
		mu.Lock()
		d := time.Duration(dice.Int64N(int64(most)))
		if dice.IntN(4) > 0 {
			d = 0
		}
		mu.Unlock()
		time.Sleep(d)
	}
	return &omnibus.Trace{
		BatchLeaves: func(omnibus.BatchLeave) { pause() }, BatchDone: func(omnibus.BatchOutcome) { pause() },
		BatchRetried: func(omnibus.BatchOutcome) { pause() }, RequestDone: func(omnibus.RequestOutcome) { pause() },
		BrokerConnected: func(int32, string) { pause() }, MetadataUpdated: func([]string) { pause() },
	}
}

// newRecord returns the next record of the source. The caller adds it to w.records.
func (w *livesWorld) newRecord(r restartsim.Record) (*lived, omnibus.Record) {
	l := &lived{life: w.life, WrittenRecord: restartsim.WrittenRecord{Topic: w.program.Topics[r.Topic].Name, Key: r.Key, Partition: r.Partition - 1, Size: r.Size, InRun: r.InRun}}
	number := uint64(len(w.records))
	record := omnibus.Record{Topic: l.Topic, Tag: number, Value: binary.BigEndian.AppendUint64(nil, number)}
	if n := w.cluster.Partitions(l.Topic); r.AddsPartition && n > 0 {
		w.AddPartition(l.Topic)
		l.Partition = int32(n)
	}
	if l.Partition >= 0 {
		record.Partition = omnibus.At(l.Partition)
	}
	if r.Key != "" {
		record.Key = []byte(r.Key)
	}
	switch r.Size {
	case restartsim.Wide:
		record.Value = append(record.Value, noise(restartsim.NarrowBytes)...)
	case restartsim.TooLarge:
		record.Value = append(record.Value, noise(restartsim.RecordBytesMax)...)
	}
	return l, record
}

// block is the body of a callback that does not return while its process lives.
func block(over <-chan struct{}) {
	select {
	case <-over:
	case <-time.After(2 * livesCloseMax):
	}
}

// write writes the records of a process, and waits for some of them to be stored.
func (w *livesWorld) write(ctx context.Context, p *omnibus.Producer, life *restartsim.Process, over <-chan struct{}) {
	for _, r := range life.Records {
		l, record := w.newRecord(r)
		var d omnibus.Delivery
		var err error
		if r.Blocks {
			err = p.EnqueueFunc(ctx, record, func(omnibus.Ack, error) { block(over) })
		} else {
			d, err = p.Enqueue(ctx, record)
		}
		if errors.Is(err, omnibus.ErrRecordTooLarge) {
			continue
		}
		if err != nil {
			if ctx.Err() == nil {
				w.faultf("enqueue: %v", err)
			}
			return
		}
		l.delivery = d
		w.records = append(w.records, l)
		if r.Stored && !r.Blocks && d.Stored(ctx) != nil {
			return
		}
		time.Sleep(r.Pause)
	}
}

// shutdown ends a producer in the way that end describes.
func (w *livesWorld) shutdown(ctx context.Context, cancel func(), wire *mortalWire, p *omnibus.Producer, end restartsim.ProcessExit) error {
	switch end.Kind {
	case restartsim.Killed:
		<-ctx.Done()
	case restartsim.KilledWriting:
		time.AfterFunc(100*time.Millisecond, cancel)
	case restartsim.Interrupted:
		wire.dead.Store(end.Away)
		time.AfterFunc(end.After, cancel)
	}
	began := time.Now()
	err := p.Shutdown(ctx)
	if took := time.Since(began); end.Kind == restartsim.Interrupted && took > livesCloseMax {
		w.faultf("shutdown took %v, and had %v", took, end.After)
	}
	return err
}

// close ends a process, and stores the outcomes of its records.
func (w *livesWorld) close(ctx context.Context, cancel func(), wire *mortalWire, p *omnibus.Producer, end restartsim.ProcessExit) {
	err := w.shutdown(ctx, cancel, wire, p, end)
	if err == nil && end.IsClean() && w.filled != w.life { // a full disk may not take the note that a failure was told
		w.failures.closed = append(w.failures.closed, w.life)
	}
	if err != nil && ctx.Err() == nil && !errors.Is(err, syscall.ENOSPC) {
		w.faultf("shutdown: %v", err)
	}
	w.settled = err == nil && end.IsClean() && w.filled != w.life
	w.orderly = end.IsClean() && !errors.Is(err, syscall.ENOSPC) // with a full disk, not all records may be stored
	now, stop := context.WithCancel(context.Background())
	stop()
	for number, r := range w.records {
		if r.delivery == (omnibus.Delivery{}) { // of an earlier process, or with a callback in its place
			r.Stored = r.Stored || r.life == w.life && w.orderly
			continue
		}
		if r.Stored = r.delivery.Stored(now) == nil; w.orderly && !r.Stored {
			w.faultf("record %d was not stored when the process was closed", number)
		}
		if r.delivery.Done() {
			ack, err := r.delivery.Wait(now)
			r.Acked, r.Offset = err == nil && !w.cloned, ack.Offset // a clone's batch may have been acknowledged in its place
		}
		r.delivery = omnibus.Delivery{}
	}
}

// noise returns random bytes, which cannot be compressed.
func noise(size int) []byte {
	b := make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(b)
	return b
}
