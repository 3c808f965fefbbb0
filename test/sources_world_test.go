package test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/internal/sim/restartsim"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

const (
	// recordsWaitMax is how long a process may take until its first records arrive. Some faults of brokers last longer.
	recordsWaitMax = 15 * time.Second
	// closeWaitMax is how long a process may take to close. After that it is killed.
	closeWaitMax = 2 * time.Second
	// grownMax is the number of partitions that a topic may gain.
	grownMax = 2
)

// realWorld plays the programs of package lives on a source, with a real process for each life.
type realWorld struct {
	processCounts
	t      *testing.T
	admin  *kadm.Client
	source source
	seed   uint64
	dice   *rand.Rand
	grown  map[string]int
}

// processCounts counts the processes of a source.
type processCounts struct {
	processes int
	changed   int // had other settings than the process before
	kills     int // got kill -9 after their records began to arrive
}

func (c processCounts) plus(other processCounts) processCounts {
	return processCounts{c.processes + other.processes, c.changed + other.changed, c.kills + other.kills}
}

func (c processCounts) String() string {
	return fmt.Sprintf("%d kills while records were written; %d processes, %d with changed settings", c.kills, c.processes, c.changed)
}

func newRealWorld(t *testing.T, admin *kadm.Client, s source, seed uint64) *realWorld {
	return &realWorld{t: t, admin: admin, source: s, seed: seed, dice: rand.New(rand.NewPCG(seed, 2)), grown: make(map[string]int)}
}

// play runs one program after another, until enough reports true.
func (w *realWorld) play(enough func() bool) {
	var settings map[string]string
	seed := w.seed
	defer func() { w.t.Logf("the programs had the seeds %d-%d", w.seed, seed) }()
	for ; ; seed++ {
		program := restartsim.Generate(seed)
		for _, life := range program.Lives {
			if enough() || w.t.Failed() {
				return
			}
			if w.processes > 5*w.kills+40 {
				w.t.Fatalf("too few records arrive: %v", w.processCounts)
			}
			restartsim.InjectFaults(w, life.Before)
			w.source.live(w.t, &life, func(cmd *exec.Cmd) { w.run(cmd, life.End) })
			if w.processes++; !maps.Equal(settings, life.Settings) {
				w.changed++
			}
			settings = life.Settings
		}
	}
}

// run starts a process and ends it. One in eight ends while it may still be reading the state of the previous process,
// the others after their records begin to arrive. One in eight stands still for a while before that.
func (w *realWorld) run(cmd *exec.Cmd, end restartsim.ProcessExit) {
	if err := cmd.Start(); err != nil {
		w.t.Fatal(err)
	}
	ended, exited := context.WithCancel(context.Background())
	go func() {
		defer exited()
		cmd.Wait()
	}()
	wait := func(d time.Duration) {
		select {
		case <-ended.Done():
		case <-time.After(d):
		}
	}
	wrote := w.dice.IntN(8) > 0 && w.awaitRecords(ended)
	if w.dice.IntN(8) == 0 {
		thaw := freeze(cmd.Process)
		wait(time.Duration(w.dice.IntN(1000)) * time.Millisecond)
		thaw()
	}
	wait(time.Duration(w.dice.IntN(200)) * time.Millisecond)
	switch end.Kind {
	case restartsim.Interrupted:
		cmd.Process.Signal(syscall.SIGTERM)
		wait(end.After)
	case restartsim.Closed:
		cmd.Process.Signal(syscall.SIGTERM)
		wait(closeWaitMax)
	}
	cmd.Process.Kill()
	<-ended.Done()
	if status, ok := cmd.ProcessState.Sys().(syscall.WaitStatus); wrote && ok && status.Signal() == syscall.SIGKILL {
		w.kills++
	}
}

// awaitRecords reports whether records of the process arrive before ctx ends.
func (w *realWorld) awaitRecords(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, recordsWaitMax)
	defer cancel()
	if shared, ok := w.source.(interface{ awaitOwn(context.Context) bool }); ok { // other processes write to its topics too
		return shared.awaitOwn(ctx)
	}
	return awaitGrowth(ctx, w.admin, w.source.topics()...)
}

// AddPartition, like the next methods, implements restartsim.Environment. It chooses the topic itself, because a source has more
// topics than a program.
func (w *realWorld) AddPartition(string) {
	topic := w.source.topics()[w.dice.IntN(sourceTopics)]
	if w.grown[topic] == grownMax {
		return
	}
	w.grown[topic]++
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Second)
	defer cancel()
	w.admin.UpdatePartitions(ctx, restartsim.Partitions+w.grown[topic], topic) // may fail while brokers do, which changes nothing
}

func (w *realWorld) Rest(d time.Duration) { time.Sleep(d) }

// All sources share the brokers, so these fail by the plan of the cluster: see chaosPlayer.
func (*realWorld) StopBroker(int, time.Duration)   {}
func (*realWorld) HoldRequests(int, time.Duration) {}
func (*realWorld) DelayMetadata(time.Duration)     {}

// These troubles need a simulated clock or disk.
func (*realWorld) ForgetProducers()            {}
func (*realWorld) FillDisk(int, time.Duration) {}
func (*realWorld) Backup()                     {}
func (*realWorld) Restore()                    {}

// Apache Kafka does not have these faults.
func (*realWorld) FailDescribeProducers(bool)      {}
func (*realWorld) LagProducerStates(time.Duration) {}

// awaitGrowth reports whether a partition of the topics grows before ctx ends.
func awaitGrowth(ctx context.Context, admin *kadm.Client, topics ...string) bool {
	first := make(map[string]int64)
	for ctx.Err() == nil {
		for partition, end := range logEnds(admin, topics...) {
			if before, known := first[partition]; !known {
				first[partition] = end
			} else if end > before {
				return true
			}
		}
		time.Sleep(25 * time.Millisecond)
	}
	return false
}

// logEnds returns the end offsets of the partitions whose leaders answer soon.
func logEnds(admin *kadm.Client, topics ...string) map[string]int64 {
	ctx, cancel := context.WithTimeout(context.Background(), 500*time.Millisecond)
	defer cancel()
	listed, _ := admin.ListEndOffsets(ctx, topics...) // the offsets of the other brokers are there in spite of an error
	ends := make(map[string]int64)
	listed.Each(func(end kadm.ListedOffset) {
		if end.Err == nil {
			ends[end.Topic+"/"+strconv.Itoa(int(end.Partition))] = end.Offset
		}
	})
	return ends
}

// createTopics creates topics with the cluster's default replication factor. It tries again while brokers fail.
func createTopics(t *testing.T, admin *kadm.Client, recordBytesMax int, topics ...string) {
	t.Helper()
	configs := map[string]*string{"max.message.bytes": new(strconv.Itoa(recordBytesMax))}
	testutil.Eventually(t, "the topics exist: "+strings.Join(topics, ", "), func() bool {
		created, err := admin.CreateTopics(t.Context(), restartsim.Partitions, -1, configs, topics...)
		for _, topic := range created {
			if !errors.Is(topic.Err, kerr.TopicAlreadyExists) {
				err = errors.Join(err, topic.Err)
			}
		}
		return err == nil
	})
}
