//go:build perf

package bench

import (
	"math"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/bench/internal/client"
	"github.com/omnibus-kafka/omnibus/bench/internal/compare"
	"github.com/omnibus-kafka/omnibus/bench/internal/drive"
	"github.com/omnibus-kafka/omnibus/bench/internal/measure"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// How the guard measures. Other programs on the machine can only add CPU time, so more rounds bring the minimum closer to
// the true cost. A workload whose ratio is above its limit gets as many rounds again, up to guardAttempts times.
const (
	guardRounds   = 5
	guardAttempts = 10
	guardRecords  = 1_000_000
	guardSpan     = 200 * time.Millisecond // of a warm-up
)

// guardMemoryMax limits the memory of a process with buffer.memory at 32 MiB, without the payloads, in bytes. It applies
// to the round with the least memory, because other load on the machine affects how full the buffer becomes. Besides the
// buffer the process has the program, the runtime, batches and requests: 58 MiB with F, plus a tenth. The serializers of other
// workloads take 10 MiB of that.
const guardMemoryMax = 63 << 20

// guard has the limits for a workload: the ratio to franz-go's CPU time for each record, and heap objects for each record.
type guard struct {
	workload             string
	ratioMax, mallocsMax float64
}

// guards returns the limits. The ratios are those reached on an idle machine (0.42, 0.36, 0.45, 0.42) plus 15 %, or plus
// 45 % for E, which depends on caches that other programs use too.
func guards() []guard {
	return []guard{
		{"A", 0.48, 0.005},
		{"B", 0.41, 0.005},
		{"E", 0.65, 0.02},
		{"F", 0.48, 0.005},
	}
}

// TestPerfOmnibusCostsLessThanHalfOfWhatFranzGoCosts compares the CPU time for each record, the minimum of interleaved runs, and
// checks heap objects and memory. It builds the command, so that the measured program has no race detector and no coverage.
func TestPerfOmnibusCostsLessThanHalfOfWhatFranzGoCosts(t *testing.T) {
	plan := compare.Plan{Candidates: contest(t), Rounds: guardRounds, Records: guardRecords, Span: guardSpan}
	var results []measure.Result
	var summaries []compare.Summary
	for attempt := 1; attempt <= guardAttempts && len(tooDear(summaries)) > 0; attempt++ {
		plan.Workloads = nil
		for _, guard := range tooDear(summaries) {
			w, err := workload.Find(guard.workload)
			if err != nil {
				t.Fatal(err)
			}
			plan.Workloads = append(plan.Workloads, w)
		}
		more, err := plan.Run(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		results = append(results, more...)
		summaries = compare.Summarize(results)
	}
	if err := compare.WriteTable(t.Output(), summaries, "omnibus"); err != nil {
		t.Error(err)
	}
	for _, guard := range tooDear(summaries) {
		testutil.Goal(t, false, "workload %s: not measured, or above %.2f of franz-go's CPU time a record; see the table", guard.workload, guard.ratioMax)
	}
	for _, guard := range guards() {
		ours, ok := compare.FindSummary(summaries, "omnibus", guard.workload)
		if !ok || ours.Best.Mallocs > guard.mallocsMax {
			t.Errorf("workload %s: %.4f heap objects a record, wanted at most %.3f", guard.workload, ours.Best.Mallocs, guard.mallocsMax)
		}
		if memory := leastMemory(results, guard.workload); memory > guardMemoryMax {
			t.Errorf("workload %s: %d bytes of memory beside the payloads, wanted at most %d", guard.workload, memory, guardMemoryMax)
		}
	}
}

// leastMemory returns the memory of omnibus without the payloads, in the round of a workload that took the least.
func leastMemory(results []measure.Result, workload string) int64 {
	least := int64(math.MaxInt64)
	for _, r := range results {
		if r.Client == "omnibus" && r.Workload == workload {
			least = min(least, r.PeakRSSBytes-int64(r.PayloadBytes))
		}
	}
	return least
}

// tooDear returns the guards whose ratio is above its limit, or was not measured.
func tooDear(summaries []compare.Summary) (found []guard) {
	for _, guard := range guards() {
		w, err := workload.Find(guard.workload)
		if ratio := compare.Ratio(summaries, "omnibus", w); err != nil || ratio <= 0 || ratio > guard.ratioMax {
			found = append(found, guard)
		}
	}
	return found
}

// TestPerfOneSynchronousCallerCostsLessThanWithFranzGo compares the CPU time for each record of one goroutine that waits for
// each acknowledgement, on real Kafka. Both clients have their defaults, which include acks=all.
func TestPerfOneSynchronousCallerCostsLessThanWithFranzGo(t *testing.T) {
	const warmUp, rounds, records, ratioMax = 20_000, 20, 2000, 0.7
	w, err := workload.Find("L")
	if err != nil {
		t.Fatal(err)
	}
	w.Defaults, w.Partitions = true, 1
	k := kafkatest.StartKafka(t, 1, kafkatest.FullSpeed())
	k.CreateTopic("orders", w.Partitions, nil)
	target := client.Target{Brokers: k.Brokers(), Topics: []string{"orders"}, Load: w, Data: workload.NewPayloads(w, 1)}
	var drivers [2]drive.Driver
	for i, name := range []string{"omnibus", "franz-go"} {
		maker, err := client.Find(client.Factories(), name)
		if err != nil {
			t.Fatal(err)
		}
		if drivers[i], err = drive.InProcess(maker).Start(t.Context(), target); err != nil {
			t.Fatal(err)
		}
		defer drivers[i].Close()
		if _, err := drivers[i].Drive(t.Context(), warmUp); err != nil { // the broker's JIT compiler needs that many requests
			t.Fatal(err)
		}
	}
	least := [2]time.Duration{math.MaxInt64, math.MaxInt64}
	for range rounds {
		for i, driver := range drivers {
			figures, err := driver.Drive(t.Context(), records)
			if err != nil {
				t.Fatal(err)
			}
			least[i] = min(least[i], (figures.User+figures.System)/records)
		}
	}
	ratio := float64(least[0]) / float64(least[1])
	t.Logf("CPU time a record: omnibus %v, franz-go %v, ratio %.2f", least[0], least[1], ratio)
	testutil.Goal(t, ratio <= ratioMax, "%.2f of franz-go's CPU time, want at most %.2f", ratio, ratioMax)
}
