//go:build unix

package copy

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// shareTime is how long --rate lets a run take for the records that are new at its start, so that a kill finds it at work.
const shareTime = 500 * time.Millisecond

// TestEveryRecordArrivesOnceOverKills kills the command OMNIBUS_TEST_KILLS times, and a broker of each side a tenth as often.
func TestEveryRecordArrivesOnceOverKills(t *testing.T) {
	kafkatest.RequireKafka(t)
	nodes := number(t, "OMNIBUS_TEST_NODES", 1)
	records := number(t, "OMNIBUS_TEST_RECORDS", 100_000)
	kills := number(t, "OMNIBUS_TEST_KILLS", 10)
	brokerKills := max(kills/10, 1)

	program := build(t)
	source := startCluster(t, nodes, kafkatest.Property("log.cleaner.backoff.ms", "200"))
	target := startCluster(t, nodes)

	for _, topic := range []string{"same-partitions", "by-key"} {
		t.Run(topic, func(t *testing.T) {
			random := rand.New(rand.NewPCG(testutil.Seed(t), uint64(len(topic))))
			if topic == "by-key" {
				target.CreateTopic(topic, 7, nil)
			}
			c := &killedCopy{
				t:       t,
				program: program,
				state:   t.TempDir(),
				source:  newSourceTopic(t, source, topic, random),
				target:  target,
				random:  random,
				share:   records/(kills+2*brokerKills) + 1,
			}

			steps := slices.Concat(
				slices.Repeat([]func() bool{c.killCommand}, kills),
				slices.Repeat([]func() bool{func() bool { return c.killBroker(source) }}, brokerKills),
				slices.Repeat([]func() bool{func() bool { return c.killBroker(target) }}, brokerKills))
			random.Shuffle(len(steps), func(i, j int) { steps[i], steps[j] = steps[j], steps[i] })
			for _, step := range steps {
				testutil.Eventually(t, "a kill finds the copy at work", step)
			}
			c.finish(c.start())

			if copied := expectSameRecords(t, c.source, target); copied < records {
				t.Errorf("the source has %d records, want at least %d", copied, records)
			}
			t.Logf("%d kills of the command, and %d of a broker on each side; nodes on each side: %d", kills, brokerKills, nodes)
		})
	}
}

// killedCopy is one copy with --resume, over many processes.
type killedCopy struct {
	t              *testing.T
	program, state string
	source         *sourceTopic
	target         cluster
	random         *rand.Rand
	share          int // the records that the source gets before each kill
}

func (c *killedCopy) start(flags ...string) *process {
	flags = append(flags, "--resume="+c.state)
	return start(c.t, copyCommand(c.t, c.program, c.source.cluster, c.target, c.source.name, flags...))
}

// startWithNewRecords gives each run something to read. Else an outage of the target would let the copy store the whole source,
// and later kills of the source's brokers would hit nothing.
func (c *killedCopy) startWithNewRecords() *process {
	c.source.add(c.share)
	return c.start("--rate", fmt.Sprint(int(float64(c.share)/shareTime.Seconds())))
}

func (c *killedCopy) waitForProgress(p *process) {
	before, _ := c.target.size(c.t.Context(), c.source.name)
	testutil.Eventually(c.t, "the target gets records", func() bool {
		now, _ := c.target.size(c.t.Context(), c.source.name)
		return now > before || p.hasExited()
	})
}

func (c *killedCopy) finish(p *process) {
	testutil.Eventually(c.t, "the copy ends", p.hasExited)
	p.expectSuccess(c.t)
}

// killCommand reports whether the command was still running. A quarter of the kills come while it starts and recovers.
func (c *killedCopy) killCommand() bool {
	p := c.startWithNewRecords()
	if c.random.IntN(4) > 0 {
		c.waitForProgress(p)
	}
	time.Sleep(time.Duration(c.random.Int64N(int64(shareTime / 2))))

	p.kill()
	if !p.wasKilled() {
		p.expectSuccess(c.t)
	}
	return p.wasKilled()
}

// killBroker reports whether the command was still running. The same process must then reach its end.
func (c *killedCopy) killBroker(side cluster) bool {
	p := c.startWithNewRecords()
	c.waitForProgress(p)
	if p.hasExited() {
		p.expectSuccess(c.t)
		return false
	}

	node := side.Nodes()[c.random.IntN(len(side.Nodes()))]
	node.Kill()
	node.Start()
	side.WaitReady()
	side.WaitInSync(c.source.name)

	c.finish(p)
	return true
}
