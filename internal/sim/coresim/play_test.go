package coresim

import (
	"io"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/sim/fault"
	"github.com/omnibus-kafka/omnibus/internal/sim/simgen"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// seeds returns how many seeds a test runs: full, or 10 with -short. `make sim` runs more.
func seeds(full int) int {
	if testing.Short() {
		return 10
	}
	return full
}

func TestSchedulesKeepEveryPromise(t *testing.T) {
	first, n := testutil.Seed(t), seeds(1000)
	player := NewSimulator()
	var total Result
	failures := 0
	for seed := first; seed != first+uint64(n) && failures < 5; seed++ {
		setup, plan := simgen.GeneratePlan(seed)
		result := player.Run(setup, plan, nil)
		if len(result.Violations) > 0 {
			t.Errorf("seed %d (go run ./internal/sim/simulate -seed %d): %s", seed, seed, result.Violations[0])
			failures++
		}
		total.Add(&result)
	}
	t.Logf("%d schedules: %+v", n, total)
	// The schedules are useless if the faults and outcomes that they are for do not occur. Some are too rare to expect them
	// of a few seeds, or of fresh ones.
	if first != 1 || testing.Short() {
		return
	}
	if total.Faults < 20*n || total.Records < 50*n || total.Inquiries < n || total.Misnumbered < n/10 || total.Late < n/10 ||
		total.Unknown == 0 || total.NotWritten == 0 || total.Lost == 0 || total.Alarms == 0 {
		t.Errorf("little happened in %d schedules: %+v", n, total)
	}
}

func TestSeedsThatOnceFailed(t *testing.T) {
	for name, seed := range map[string]uint64{
		"a new batch reuses the memory of a split one":                  17788069884019043341,
		"a leader returns with a batch that its successor has rejected": 80077996,
		"a query fails while a rejected batch waits for it":             81069662,
		"two acknowledgements of a new leader overtake older batches":   82008738,
		"hundreds of requests with acks=0 wait for a broker to read":    42824,
		"a topic with acks=0 would reject each record of a flood":       18188,
	} {
		setup, plan := simgen.GeneratePlan(seed)
		if result := NewSimulator().Run(setup, plan, nil); len(result.Violations) > 0 {
			t.Errorf("%s: %s", name, result.Violations[0])
		}
	}
}

func TestTheSameSeedMakesTheSameTrace(t *testing.T) {
	one, other := NewSimulator(), NewSimulator()
	traces := make(map[uint64]bool)
	first, n := testutil.Seed(t), seeds(150)
	for i := range uint64(n) {
		seed := first + i
		setup, plan := simgen.GeneratePlan(seed)
		a := one.Run(setup, plan, nil)
		setup, plan = simgen.GeneratePlan(seed)
		b := other.Run(setup, plan, io.Discard)
		if a.Trace != b.Trace || a.Steps != b.Steps {
			t.Errorf("seed %d: traces %x and %x, %d and %d steps", seed, a.Trace, b.Trace, a.Steps, b.Steps)
		}
		traces[a.Trace] = true
	}
	if len(traces) != n {
		t.Errorf("%d seeds have %d traces", n, len(traces))
	}
}

func TestAPlanCanBeReplacedByAnother(t *testing.T) {
	player := NewSimulator()
	setup, plan := simgen.GeneratePlan(3)
	with, without := player.Run(setup, plan, nil), player.Run(setup, nil, nil)
	if len(plan) == 0 || with.Faults == 0 || without.Faults != 0 || with.Trace == without.Trace {
		t.Errorf("%d faults of %d, and %d of none", with.Faults, len(plan), without.Faults)
	}
}

func TestAFaultOfAnUnknownKindDoesNothing(t *testing.T) {
	setup, _ := simgen.GeneratePlan(3)
	strange := fault.Plan{
		{At: 1, Target: fault.BrokerTarget(1), Kind: "melt"}, {At: 2, Target: fault.BrokerTarget(99), Kind: fault.Kill}, {At: 3, Target: fault.TopicTarget("x"), Kind: fault.Grow},
		{At: 4, Target: fault.PartitionTarget("t0", 0), Kind: "melt"}, {At: 5, Target: fault.TopicTarget("t0"), Kind: "melt"}, {At: 6, Target: "moon", Kind: fault.Kill},
	}
	if r := NewSimulator().Run(setup, strange, nil); r.Faults != 0 || len(r.Violations) > 0 {
		t.Errorf("%+v", r)
	}
}
