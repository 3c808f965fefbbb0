package differential

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// Row is an intended difference.
type Row struct {
	Case, Original, Adapter string
	// Allows reports whether a finding is this difference. It is nil where the adapter is not worse, or plans do not go.
	Allows func(d Difference) bool
}

// Table has the intended differences of an adapter.
type Table []Row

// CheckPage fails the test unless the page has the table's rows, and no others, in one table.
func (table Table) CheckPage(t *testing.T, page string) {
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	rows := "|---|---|---|\n"
	for _, row := range table {
		rows += fmt.Sprintf("| %s | %s | %s |\n", row.Case, row.Original, row.Adapter)
	}
	if !strings.Contains(strings.ReplaceAll(string(text), "\r", ""), rows+"\n") {
		t.Errorf("%s does not have this table:\n%s", page, rows)
	}
}

// Suite compares one adapter with its original.
type Suite struct {
	Draw     func(r *rand.Rand) *Program
	Intended Table
}

// tally counts what the seeds of a test showed.
type tally struct {
	sync.Mutex
	seeds map[string]int
}

// compare runs one seed with both clients. start returns a cluster for one run, and a function that ends it.
func (s Suite) compare(t *testing.T, seed uint64, simulated bool, counts *tally, start func(plan *Plan, adapter bool) (*cluster, func())) {
	r := rand.New(rand.NewPCG(seed, 0))
	program := s.Draw(r)
	plan := drawPlan(r, program, simulated)
	var sides [2]side
	var runs sync.WaitGroup
	for i := range sides {
		c, stop := start(plan, i == 1)
		defer stop()
		runs.Go(func() { sides[i] = indexed(c.run(plan, program, i == 1)) })
	}
	runs.Wait()
	seen := map[string]bool{}
	if sides[0].openErr != nil || sides[0].hung {
		seen["not compared: the original rejects the settings or hangs"] = true
	} else if simulated && (sides[0].hasCode(kerr.InvalidProducerEpoch) || sides[1].hasCode(kerr.InvalidProducerEpoch)) {
		seen["not compared: kfake rejects a partition's own epoch, which Kafka accepts"] = true
	} else {
		seen["compared"] = true
		for _, d := range judge(plan, program, sides[0], sides[1]) {
			i := slices.IndexFunc(s.Intended, func(row Row) bool { return row.Allows != nil && row.Allows(d) })
			if i >= 0 {
				seen["intended: "+s.Intended[i].Case] = true
			} else if name := fmt.Sprintf("NOT INTENDED: %s when %s", d.Kind, plan.Fault); !seen[name] {
				seen[name] = true
				t.Errorf("OMNIBUS_TEST_SEED=%d: the adapter %s: %s\n\tplan: %v\n\tsettings: %s", seed, d.Kind, d.Detail, plan, program.Settings)
			}
		}
	}
	counts.Lock()
	defer counts.Unlock()
	for name := range seen {
		counts.seeds[name]++
	}
}

func (c *tally) log(t *testing.T) {
	for _, name := range slices.Sorted(maps.Keys(c.seeds)) {
		t.Logf("%5d seeds: %s", c.seeds[name], name)
	}
	if c.seeds["compared"] == 0 {
		t.Error("no seed was compared")
	}
}

// seeds returns the first seed and the number of seeds.
func seeds(t *testing.T, usual int) (first uint64, count int) {
	count = usual
	if text := os.Getenv("OMNIBUS_TEST_SEEDS"); text != "" {
		var err error
		if count, err = strconv.Atoi(text); err != nil {
			t.Fatalf("OMNIBUS_TEST_SEEDS is %q: want a number", text)
		}
	}
	return testutil.Seed(t), count
}

// Simulate compares seeds on kafkatest's in-memory cluster, in simulated time. All run in one bubble, because the
// originals keep channels in global pools.
func (s Suite) Simulate(t *testing.T, usualSeeds int) {
	first, count := seeds(t, usualSeeds)
	counts, finished := &tally{seeds: map[string]int{}}, false
	defer func() {
		if finished {
			recover() // synctest's, if an original has left goroutines
			counts.log(t)
		}
	}()
	synctest.Test(t, func(t *testing.T) {
		for i := range uint64(count) {
			s.compare(t, first+i, true, counts, func(plan *Plan, _ bool) (*cluster, func()) {
				c := kafkatest.Start(t, kafkatest.InMemory(), kafkatest.Nodes(plan.Nodes))
				remove := func(topic string) {
					if err := c.Kfake().DeleteTopic(topic); err != nil {
						t.Error(err)
					}
				}
				return &cluster{admin: c, simulated: c, delete: remove, read: c.Records, link: &Link{dial: c.Dial}, hang: 24 * time.Hour}, c.Close
			})
		}
		finished = true
	})
}

// OnKafka compares seeds on one node of real Kafka, many at a time. It runs only if OMNIBUS_TEST_SEEDS is set, because
// times are compared.
func (s Suite) OnKafka(t *testing.T) {
	first, count := seeds(t, 0)
	if count == 0 {
		t.Skip("set OMNIBUS_TEST_SEEDS")
	}
	k := kafkatest.StartKafka(t, 1, kafkatest.Property("auto.create.topics.enable", "false"))
	counts, slots := &tally{seeds: map[string]int{}}, make(chan struct{}, 25)
	read := func(topic string) [][]*kgo.Record { return kafkatest.ReadTopic(t, k.Brokers(), topic) }
	var running sync.WaitGroup
	for i := range uint64(count) {
		slots <- struct{}{}
		time.Sleep(300 * time.Millisecond) // spreads the load
		running.Go(func() {
			defer func() { <-slots }()
			s.compare(t, first+i, false, counts, func(_ *Plan, adapter bool) (*cluster, func()) {
				link, prefix := &Link{dial: new(net.Dialer).DialContext}, fmt.Sprintf("%d-%.1s-", i, strconv.FormatBool(adapter))
				return &cluster{admin: k, delete: k.DeleteTopic, read: read, link: link, prefix: prefix, hang: 3 * time.Minute}, func() {}
			})
		})
	}
	running.Wait()
	counts.log(t)
}
