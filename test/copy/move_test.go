//go:build unix

package copy

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// TestTheWholeMove runs the steps of docs/move.md. It kills the command OMNIBUS_TEST_KILLS times, and a broker a fifth as often.
func TestTheWholeMove(t *testing.T) {
	kafkatest.RequireKafka(t)
	records := number(t, "OMNIBUS_TEST_RECORDS", 100_000)
	kills := number(t, "OMNIBUS_TEST_KILLS", 10)
	brokerKills := max(kills/5, 2)

	// Only the source compacts, so that the two sides differ as much as they can.
	heap := kafkatest.JVMFlags("-Xms512m", "-Xmx2g")
	source := startCluster(t, number(t, "OMNIBUS_TEST_NODES", 1), heap, kafkatest.Property("log.cleaner.backoff.ms", "500"))
	target := startCluster(t, 1, heap, kafkatest.Property("log.cleaner.backoff.ms", "86400000"))
	random := rand.New(rand.NewPCG(testutil.Seed(t), 0))
	m := newMove(t, newShop(t, source, number(t, "OMNIBUS_TEST_TOPICS", 12), random), target)

	share := records*9/10/(kills+brokerKills) + 1
	m.shop.add(records / 10)
	m.read(source, "billing", eventTopics, 0.5)
	m.read(source, "cache", compactedTopics, 0.1)
	m.run("--dry-run").expectSuccess(t)

	steps := slices.Repeat([]func(int){m.killCommand}, kills)
	for i := range brokerKills {
		steps = append(steps, func(records int) { m.killBroker([]cluster{source, target}[i%2], records) })
	}
	random.Shuffle(len(steps), func(i, j int) { steps[i], steps[j] = steps[j], steps[i] })
	for i, step := range steps {
		step(share)
		t.Logf("%d of %d kills, at %s", i+1, len(steps), time.Now().Format(time.TimeOnly))
	}

	m.read(source, "billing", eventTopics, 0.6)
	m.followToEnd()
	m.expectVerified()

	m.moveGroups()
	m.expectEachReadOnce()
	m.expectFaultsFound("audit")
}

// move has the commands of the page, with the addresses of a test.
type move struct {
	t       *testing.T
	program string
	shop    *shop
	target  cluster

	dir, health string
	function    string   // the page's first block
	steps       []string // its calls
	// reads has, for each group, how often it has read the record with each number.
	reads map[string]map[uint64]int8
}

var shellBlock = regexp.MustCompile("(?s)test/copy runs it.*?```sh\n(.*?)```")

func newMove(t *testing.T, s *shop, target cluster) *move {
	m := &move{t: t, program: build(t), shop: s, target: target, dir: t.TempDir(), health: testutil.FreeAddr(t)}
	m.reads = map[string]map[uint64]int8{"billing": {}, "cache": {}}

	targetRegistry := startRegistry(t)
	registerString(t, targetRegistry, "other") // so that no id stays

	page, err := os.ReadFile("../../docs/move.md")
	must(t, err)
	addresses := strings.NewReplacer(
		"omnibus copy", "exec "+m.program+" copy", "localhost:9404", m.health,
		"old:9092", s.cluster.addresses(), "http://old:8081", s.registry.URL(),
		"new:9092", target.addresses(), "http://new:8081", targetRegistry.URL())
	for _, block := range shellBlock.FindAllStringSubmatch(string(page), -1) {
		m.steps = append(m.steps, addresses.Replace(block[1]))
	}

	m.function = m.steps[0]
	return m
}

// start starts the step whose first flag is this one.
func (m *move) start(flag string) *process {
	i := slices.IndexFunc(m.steps, func(step string) bool { return strings.HasPrefix(step, "move "+flag) })
	if i < 0 {
		m.t.Fatalf("the page has no step with %s", flag)
	}

	cmd := exec.CommandContext(m.t.Context(), "sh", "-c", m.function+m.steps[i])
	cmd.Dir = m.dir
	return start(m.t, cmd)
}

func (m *move) run(flag string) *process {
	p := m.start(flag)
	<-p.exited
	return p
}

// killCommand kills the copy while it has new records. A quarter of the kills come while it starts and recovers.
func (m *move) killCommand(records int) {
	m.shop.addToSome(records)
	before, _ := m.target.size(m.t.Context(), "audit")
	p := m.start("--follow")

	random := m.shop.random
	if random.IntN(4) > 0 {
		testutil.Eventually(m.t, "the target gets records", func() bool {
			now, _ := m.target.size(m.t.Context(), "audit")
			return now > before || p.hasExited()
		})
	}
	time.Sleep(time.Duration(random.Int64N(int64(shareTime / 2))))

	p.kill()
	if !p.wasKilled() {
		m.t.Fatalf("the copy has ended: %v\n%s", p.ProcessState, &p.stderr)
	}
}

// killBroker kills a broker while the copy has new records. The same process must then catch up.
func (m *move) killBroker(side cluster, records int) {
	m.shop.addToSome(records)
	p := m.start("--follow")
	m.waitUntil(p, "the copy has begun", func(h health) bool { return h.Behind != nil })

	node := side.Nodes()[m.shop.random.IntN(len(side.Nodes()))]
	node.Kill()
	node.Start()
	side.WaitReady()
	for _, topic := range m.shop.allTopics() {
		side.WaitInSync(topic)
	}

	m.waitUntil(p, "nothing is behind", health.hasCaughtUp)
	p.kill()
}

func (m *move) followToEnd() {
	p := m.start("--follow")
	m.waitUntil(p, "nothing is behind", health.hasCaughtUp)

	must(m.t, p.Process.Signal(os.Interrupt))
	<-p.exited
	if strings.Contains(p.stderr.String(), "WARN") {
		m.t.Errorf("a healthy run has warned:\n%s", &p.stderr)
	}
}

type health struct {
	Behind  *int64
	Waiting int64
}

func (h health) hasCaughtUp() bool { return h.Behind != nil && *h.Behind == 0 && h.Waiting == 0 }

func (m *move) waitUntil(p *process, what string, condition func(health) bool) {
	testutil.Eventually(m.t, what, func() bool {
		if p.hasExited() {
			m.t.Fatalf("the copy has ended: %v\n%s", p.ProcessState, &p.stderr)
		}
		response, err := http.Get("http://" + m.health + "/health")
		if err != nil {
			return false
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return false
		}

		var h health
		must(m.t, json.NewDecoder(response.Body).Decode(&h))
		return condition(h)
	})
}

func (m *move) expectVerified() {
	p := m.run("--verify")
	p.expectSuccess(m.t)

	summary := p.stderr.String()
	want := fmt.Sprintf("of %d topics, with", len(m.shop.allTopics()))
	if !strings.Contains(summary, want) || strings.Contains(summary, "after the copy's position") {
		m.t.Errorf("--verify has not covered all: %s", summary)
	}
	m.t.Log(summary)
}

// moveGroups does what the command advises for the group whose unread records compaction has changed.
func (m *move) moveGroups() {
	p := m.run("--groups")
	output := p.stderr.String()
	isRefused := strings.Contains(output, "the group cache was not moved") && strings.Contains(output, "compaction has left other records")
	if p.ProcessState.ExitCode() != 3 || !isRefused || !strings.Contains(output, "the group billing has its positions") {
		m.t.Fatalf("want billing moved, and cache refused: %v\n%s", p.ProcessState, output)
	}

	m.read(m.shop.cluster, "cache", compactedTopics, 1)
	m.run("--groups").expectSuccess(m.t)
}

// read lets a Java consumer read each partition up to a share of its end. In the target, it fails if it has no position.
func (m *move) read(c cluster, group, topics string, share float64) (records int) {
	reset := "earliest"
	if c == m.target {
		reset = "none"
	}

	numbers := kafkatest.RunJavaSource(m.t, "testdata/Group.java", nil, c.addresses(), group, topics, fmt.Sprint(share), reset)
	for number := range slices.Chunk(numbers, 8) {
		m.reads[group][binary.BigEndian.Uint64(number)]++
	}
	return len(numbers) / 8
}

func (m *move) expectEachReadOnce() {
	if n := m.read(m.target, "cache", compactedTopics, 1); n > 0 {
		m.t.Errorf("cache has read %d records again", n)
	}

	inTarget := m.read(m.target, "billing", eventTopics, 1)
	m.t.Logf("billing has read %d records, %d of them in the target", len(m.reads["billing"]), inTarget)

	wrong := 0
	for number, want := range m.shop.committedNumbers(m.shop.events) {
		if m.reads["billing"][uint64(number)] != want {
			wrong++
		}
	}
	if wrong > 0 || inTarget == 0 {
		m.t.Errorf("billing has read %d records too often or never, and %d in the target", wrong, inTarget)
	}
}

// expectFaultsFound compares a source with imitations of its copy that have one fault each.
func (m *move) expectFaultsFound(topic string) {
	const partition, at = 3, 20
	for name, spoil := range map[string]func([]*kgo.Record) []*kgo.Record{
		"intact":  func(r []*kgo.Record) []*kgo.Record { return r },
		"missing": func(r []*kgo.Record) []*kgo.Record { return slices.Delete(r, at, at+1) },
		"doubled": func(r []*kgo.Record) []*kgo.Record { return slices.Insert(r, at, new(*r[at])) },
		"changed": func(r []*kgo.Record) []*kgo.Record { r[at].Value = append(r[at].Value, '!'); return r },
		"swapped": func(r []*kgo.Record) []*kgo.Record { r[at], r[at+1] = r[at+1], r[at]; return r },
	} {
		records := kafkatest.ReadTopic(m.t, m.target.Brokers(), topic)
		records[partition] = spoil(records[partition])
		m.writeToTarget(name, slices.Concat(records...))

		p := start(m.t, copyCommand(m.t, m.program, m.shop.cluster, m.target, topic, name, "--verify"))
		<-p.exited

		isFound := p.ProcessState.ExitCode() == 2 && strings.Contains(p.stderr.String(), fmt.Sprintf("%s, partition %d: ", name, partition))
		if name == "intact" {
			p.expectSuccess(m.t)
		} else if !isFound {
			m.t.Errorf("a record that is %s: %v\n%s", name, p.ProcessState, &p.stderr)
		}
	}
}

func (m *move) writeToTarget(topic string, records []*kgo.Record) {
	m.target.CreateTopic(topic, shopPartitions, nil)
	client, err := kgo.NewClient(kgo.SeedBrokers(m.target.Brokers()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	must(m.t, err)
	defer client.Close()

	for _, r := range records {
		r.Topic = topic
	}
	must(m.t, client.ProduceSync(m.t.Context(), records...).FirstErr())
}
