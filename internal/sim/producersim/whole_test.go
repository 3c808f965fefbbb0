package producersim

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sim/fault"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// The command line: go test ./internal/sim/producersim -run Schedules -args -seeds 1000
var (
	seed     = flag.Uint64("seed", 0, "play this seed alone, and print its trace")
	planned  = flag.String("plan", "", "with -seed: the file of another plan of faults, as JSON lines")
	shrink   = flag.Bool("shrink", false, "with -seed: make the plan as small as it still fails")
	from     = flag.Uint64("from", 0, "the first seed; 0 for 1, or for what OMNIBUS_TEST_SEED says")
	seeds    = flag.Uint64("seeds", 0, "how many seeds; 0 for a few, or for as many as -seconds allows")
	seconds  = flag.Float64("seconds", 0, "stop after so many seconds; 0 for no bound")
	outages  = flag.Bool("outages", false, "only small schedules that start during an outage")
	twice    = flag.Bool("twice", false, "play each seed twice, and compare the traces")
	failures = flag.Int("failures", 10, "how many seeds may fail before the run is given up")
	quiet    = flag.Bool("quiet", false, "on a violation print its first line alone")
)

// generate draws the schedule of a seed, of the kind that the command line asks for.
func generate(seed uint64) (*Setup, fault.Plan) {
	if *outages {
		return GenerateOutagePlan(seed)
	}
	return GeneratePlan(seed)
}

// playIn runs a schedule in its own bubble.
func playIn(t *testing.T, setup *Setup, plan fault.Plan, text io.Writer) (result *Result) {
	defer watch(setup.Seed)()
	return inBubble(t, func() *Result { return Run(setup, plan, text) })
}

// inBubble calls a function in a bubble.
func inBubble(t *testing.T, play func() *Result) (result *Result) {
	result = new(Result)
	defer func() {
		if v := recover(); v != nil { // a panic, or synctest's report of goroutines that are left over
			result.Violations = append(result.Violations, fmt.Sprintf("panic: %v\n%s", v, debug.Stack()))
		}
	}()
	synctest.Test(t, func(*testing.T) { result = play() })
	return result
}

// stuckAfter is how much real time a schedule may take.
const stuckAfter = 5 * time.Minute

// watch ends the process if a schedule takes too long: a goroutine is in an endless loop, or waits for something that
// synctest does not count as time.
func watch(seed uint64) (stop func()) {
	timer := time.AfterFunc(stuckAfter, func() {
		debug.SetTraceback("all")
		panic(fmt.Sprintf("seed %d is stuck", seed))
	})
	return func() { timer.Stop() }
}

// How many seeds the test runs by default, and with -short. `make sim` runs more.
const (
	fullSchedules  = 60
	shortSchedules = 10
)

func TestSchedulesKeepEveryPromise(t *testing.T) {
	if *seed != 0 {
		one(t)
		return
	}
	first, count := *from, *seeds
	if first == 0 {
		first = testutil.Seed(t)
	}
	if count == 0 && *seconds == 0 {
		if count = fullSchedules; testing.Short() {
			count = shortSchedules
		}
	}
	total, failed, began := Result{}, []uint64(nil), time.Now()
	played, differ := 0, 0
	for next := first; count == 0 || next-first < count; next++ {
		if *seconds > 0 && time.Since(began).Seconds() > *seconds {
			break
		}
		setup, plan := generate(next)
		result := playIn(t, setup, plan, nil)
		played++
		total.Add(result)
		if *twice {
			if again := playIn(t, setup, plan, nil); again.Trace != result.Trace {
				differ++
			}
		}
		if played%1000 == 0 {
			t.Logf("%d schedules, %d faults, %d records, %d failed", played, total.Faults, total.Records, len(failed))
		}
		if len(result.Violations) > 0 {
			t.Errorf("seed %d: %s", next, result.Violations[0])
			if failed = append(failed, next); len(failed) >= *failures {
				break
			}
		}
	}
	took := time.Since(began)
	t.Logf("%d schedules in %v, %.1f a second; %d faults, %d records; %+v", played, took.Round(time.Millisecond), float64(played)/took.Seconds(),
		total.Faults, total.Records, total)
	if *twice {
		t.Logf("each played twice: %d traces differ", differ)
	}
	if len(failed) > 0 && !*quiet {
		explain(t, failed[0])
	}
	// The schedules are useless if the faults and outcomes that they are for do not occur. A few fresh seeds may lack some.
	expected := !*outages && (played >= 1000 || first == 1 && played >= fullSchedules/3)
	if len(failed) == 0 && expected && (total.Faults < 15*played || total.Acked < 500*played || total.Inquiries < int64(played) ||
		total.Unknown == 0 || total.NotWritten == 0 || total.Further == 0 || total.Held == 0 || total.Connections < 4*played) {
		t.Errorf("little happened in %d schedules: %+v", played, total)
	}
}

// sameOf100 is how many of 100 seeds must give the same trace twice. Of many seeds 89% do, but this test runs only a few.
const sameOf100 = 50

func TestMostSeedsMakeTheSameTraceTwice(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const seeds = 10
	same := 0
	for seed := range uint64(seeds) {
		setup, plan := GeneratePlan(seed + 1)
		a := playIn(t, setup, plan, nil)
		setup, plan = GeneratePlan(seed + 1)
		if b := playIn(t, setup, plan, io.Discard); a.Trace == b.Trace {
			same++
		}
	}
	if same < seeds*sameOf100/100 {
		t.Errorf("%d of %d", same, seeds)
	}
}

func TestAGoroutineThatIsLeftIsAViolation(t *testing.T) {
	r := inBubble(t, func() *Result {
		go func() { <-make(chan struct{}) }()
		return new(Result)
	})
	if len(r.Violations) != 1 {
		t.Errorf("%+v", r)
	}
}

func TestAPlanCanBeReplacedByAnother(t *testing.T) {
	setup, plan := GeneratePlan(3)
	with, without := playIn(t, setup, plan, nil), playIn(t, setup, nil, nil)
	if len(plan) == 0 || with.Faults == 0 || without.Faults != 0 || with.Trace == without.Trace {
		t.Errorf("%d faults of %d, and %d of none", with.Faults, len(plan), without.Faults)
	}
}

func TestAFaultOfAnUnknownKindDoesNothing(t *testing.T) {
	setup, _ := GeneratePlan(3)
	strange := fault.Plan{
		{At: 1, Target: fault.BrokerTarget(1), Kind: "melt"}, {At: 2, Target: fault.BrokerTarget(99), Kind: fault.Kill}, {At: 3, Target: fault.TopicTarget("x"), Kind: fault.Grow},
		{At: 4, Target: fault.PartitionTarget("t0", 0), Kind: "melt"}, {At: 5, Target: fault.TopicTarget("t0"), Kind: "melt"}, {At: 6, Target: "moon", Kind: fault.Kill},
	}
	if r := playIn(t, setup, strange, nil); r.Faults != 0 || len(r.Violations) > 0 {
		t.Errorf("%+v", r)
	}
}

// shrinkMax is how many schedules the shrinking of a plan may run.
const shrinkMax = 200

// shrunk returns the smallest schedule that it finds to fail. It reduces first the records, then the faults.
func shrunk(t *testing.T, setup *Setup, plan fault.Plan) (*Setup, fault.Plan) {
	fails := func(s *Setup, p fault.Plan) bool { return len(playIn(t, s, p, nil).Violations) > 0 }
	for records := setup.Whole.Records / 2; records > 0; records /= 2 {
		if smaller := *setup; fails(smaller.with(records), plan) {
			setup = &smaller
		}
	}
	return setup, fault.Shrink(plan, shrinkMax, func(p fault.Plan) bool { return fails(setup, p) })
}

// with returns the setup with another number of records.
func (s *Setup) with(records int) *Setup {
	s.Whole.Records = records
	return s
}

// one runs a seed and prints its trace.
func one(t *testing.T) {
	setup, plan := generate(*seed)
	if *planned != "" {
		text, err := os.ReadFile(*planned)
		if err == nil {
			plan, err = fault.ReadPlan(bytes.NewReader(text))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if *shrink {
		setup, plan = shrunk(t, setup, plan)
	}
	show(t, setup, plan)
}

// explain shrinks the schedule of a failed seed, and prints it in full.
func explain(t *testing.T, seed uint64) {
	setup, plan := generate(seed)
	setup, plan = shrunk(t, setup, plan)
	show(t, setup, plan)
}

// show runs a schedule and prints it.
func show(t *testing.T, setup *Setup, plan fault.Plan) {
	result := playIn(t, setup, plan, os.Stdout)
	configuration, err := json.Marshal(setup)
	if err != nil {
		t.Fatal(err)
	}
	fmt.Printf("configuration: %s\nplan:\n%v%+v\n", configuration, plan, *result)
	for _, v := range result.Violations {
		t.Errorf("seed %d: %s", setup.Seed, v)
	}
}

// In the seed a batch begins with a recent record and is split. The broker forgets the producer before an old part is sent again.
func TestAnOldPartOfASplitBatchIsWrittenOnceAndInOrder(t *testing.T) {
	setup, plan := GeneratePlan(81001330)
	if result := playIn(t, setup, plan, nil); len(result.Violations) > 0 {
		t.Error(result.Violations[0])
	}
}
