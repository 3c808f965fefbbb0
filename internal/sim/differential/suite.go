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

// AllowedDifference is an intended difference.
type AllowedDifference struct {
	Case, Original, Adapter string
	// Allows reports whether a finding is this difference. It is nil where the adapter is not worse, or plans do not go.
	Allows func(d Difference) bool
}

// AllowedDifferences has the intended differences of an adapter.
type AllowedDifferences []AllowedDifference

// CheckDocumented fails the test unless the page has the table's rows, and no others, in one table.
func (table AllowedDifferences) CheckDocumented(t *testing.T, page string) {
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
	Intended AllowedDifferences
	Rare     []uint64 // seeds that once found a rare fault; Simulate adds them to the usual ones
}

// seedStats counts what the seeds of a test showed.
type seedStats struct {
	sync.Mutex
	seeds map[string]int
}

// clusterStarter returns a cluster for one run, and a function that ends it.
type clusterStarter func(plan *Plan, adapter bool) (*cluster, func())

// checkSeed compares one seed. The adapter runs once. A seed does not fix the order of goroutines, so where that decides, the adapter
// need only be as good as one of the original's runs.
func (s Suite) checkSeed(t *testing.T, seed uint64, simulated bool, originalRuns int, counts *seedStats, start clusterStarter) {
	r := rand.New(rand.NewPCG(seed, 0))
	program := s.Draw(r)
	plan := generatePlan(r, program, simulated)
	var sides [2]indexedResult
	var runs sync.WaitGroup
	for i := range sides {
		c, stop := start(plan, i == 1)
		defer stop()
		runs.Go(func() { sides[i] = indexResult(c.run(plan, program, i == 1)) })
	}
	runs.Wait()
	seen, found := s.compare(plan, program, sides, simulated)
	certain := func(d Difference) bool { return !d.isTimingDependent() }
	for ; originalRuns > 1 && len(found) > 0 && !slices.ContainsFunc(found, certain); originalRuns-- {
		t.Logf("OMNIBUS_TEST_SEED=%d: the original runs again, because the adapter %s: %s", seed, found[0].Kind, found[0].Detail)
		c, stop := start(plan, false)
		defer stop()
		sides[0] = indexResult(c.run(plan, program, false))
		seen, found = s.compare(plan, program, sides, simulated)
	}
	for _, d := range found {
		if name := fmt.Sprintf("NOT INTENDED: %s when %s", d.Kind, d.Plan.Fault); !seen[name] {
			seen[name] = true
			t.Errorf("OMNIBUS_TEST_SEED=%d: the adapter %s: %s\n\tplan: %v\n\tsettings: %s", seed, d.Kind, d.Detail, d.Plan, d.Program.Settings)
		}
	}
	counts.Lock()
	defer counts.Unlock()
	for name := range seen {
		counts.seeds[name]++
	}
}

// compare returns names for the tally, and the differences between original and adapter that are not intended.
func (s Suite) compare(plan *Plan, program *Program, sides [2]indexedResult, simulated bool) (seen map[string]bool, found []Difference) {
	switch {
	case sides[0].openErr != nil || sides[0].hung:
		return map[string]bool{"not compared: the original rejects the settings or hangs": true}, nil
	case simulated && (sides[0].failedWithErrorCode(kerr.InvalidProducerEpoch) || sides[1].failedWithErrorCode(kerr.InvalidProducerEpoch)):
		return map[string]bool{"not compared: kfake rejects a partition's own epoch, which Kafka accepts": true}, nil
	}
	seen = map[string]bool{"compared": true}
	for _, d := range findDifferences(plan, program, sides[0], sides[1]) {
		if i := slices.IndexFunc(s.Intended, func(row AllowedDifference) bool { return row.Allows != nil && row.Allows(d) }); i >= 0 {
			seen["intended: "+s.Intended[i].Case] = true
		} else {
			found = append(found, d)
		}
	}
	return seen, found
}

func (c *seedStats) log(t *testing.T) {
	for _, name := range slices.Sorted(maps.Keys(c.seeds)) {
		t.Logf("%5d seeds: %s", c.seeds[name], name)
	}
	if c.seeds["compared"] == 0 {
		t.Error("no seed was compared")
	}
}

// seedRange returns the first seed and the number of seeds.
func seedRange(t *testing.T, usual int) (first uint64, count int) {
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
// originals keep channels in global pools. The usual seeds must not fail because the original was lucky, so it gets several runs;
// with OMNIBUS_TEST_SEEDS each difference counts.
func (s Suite) Simulate(t *testing.T, usualSeeds int) {
	first, count := seedRange(t, usualSeeds)
	runs, all := 5, slices.Clone(s.Rare)
	if os.Getenv("OMNIBUS_TEST_SEEDS") != "" {
		runs, all = 1, nil
	}
	for i := range uint64(count) {
		all = append(all, first+i)
	}
	counts, finished := &seedStats{seeds: map[string]int{}}, false
	defer func() {
		if finished {
			recover() // synctest's, if an original has left goroutines
			counts.log(t)
		}
	}()
	synctest.Test(t, func(t *testing.T) {
		for _, seed := range all {
			s.checkSeed(t, seed, true, runs, counts, func(plan *Plan, _ bool) (*cluster, func()) {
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

// RunOnKafka compares seeds on one node of real Kafka, many at a time. It runs only if OMNIBUS_TEST_SEEDS is set, because
// times are compared.
func (s Suite) RunOnKafka(t *testing.T) {
	first, count := seedRange(t, 0)
	if count == 0 {
		t.Skip("set OMNIBUS_TEST_SEEDS")
	}
	k := kafkatest.StartKafka(t, 1, kafkatest.Property("auto.create.topics.enable", "false"))
	counts, slots := &seedStats{seeds: map[string]int{}}, make(chan struct{}, 25)
	read := func(topic string) [][]*kgo.Record { return kafkatest.ReadTopic(t, k.Brokers(), topic) }
	var running sync.WaitGroup
	for i := range uint64(count) {
		slots <- struct{}{}
		time.Sleep(300 * time.Millisecond) // spreads the load
		running.Go(func() {
			defer func() { <-slots }()
			s.checkSeed(t, first+i, false, 1, counts, func(_ *Plan, adapter bool) (*cluster, func()) {
				link, prefix := &Link{dial: new(net.Dialer).DialContext}, fmt.Sprintf("%d-%.1s-", i, strconv.FormatBool(adapter))
				return &cluster{admin: k, delete: k.DeleteTopic, read: read, link: link, prefix: prefix, hang: 3 * time.Minute}, func() {}
			})
		})
	}
	running.Wait()
	counts.log(t)
}
