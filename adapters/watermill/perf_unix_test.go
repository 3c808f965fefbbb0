//go:build perf && unix

package omniwatermill

import (
	"math"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// TestPerfOneCallerCostsLessThanWithWatermill compares the CPU time of both publishers. They take turns, and the minimum
// of each counts, because other programs on the machine can only add to it.
func TestPerfOneCallerCostsLessThanWithWatermill(t *testing.T) {
	const rounds, messages, ratioMax = 20, 1000, 0.7
	publishers := onKafka(t)
	least := [2]time.Duration{math.MaxInt64, math.MaxInt64}
	for range rounds {
		for i, p := range publishers {
			before := cpu(t)
			publish(t, p, 1, messages)
			least[i] = min(least[i], (cpu(t)-before)/messages)
		}
	}
	ratio := float64(least[1]) / float64(least[0])
	t.Logf("CPU time per message: %s %v, %s %v, ratio %.2f", names[0], least[0], names[1], least[1], ratio)
	testutil.Goal(t, ratio <= ratioMax, "%.2f of watermill's CPU time, want at most %.2f", ratio, ratioMax)
}
