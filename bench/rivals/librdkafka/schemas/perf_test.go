//go:build perf && cgo && (linux || darwin)

package schemas

import (
	"math"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// TestPerfHalfTheCPU compares our serializers with Confluent's. The serializers take turns, and the minimum of each counts,
// because it comes from a round in which the machine did nothing else.
func TestPerfHalfTheCPU(t *testing.T) {
	const rounds, records = 15, 2000
	for _, c := range contests(t) {
		if _, err := c.theirs(); err != nil { // this also registers the schema
			t.Fatal(err)
		}
		least := [2]time.Duration{math.MaxInt64, math.MaxInt64}
		for range rounds {
			for i, write := range []func() ([]byte, error){c.ours, c.theirs} {
				begin := cpuTime()
				for range records {
					if _, err := write(); err != nil {
						t.Fatal(err)
					}
				}
				least[i] = min(least[i], cpuTime()-begin)
			}
		}
		testutil.Goal(t, 2*least[0] <= least[1], "%s: %v a record, want at most half of %v", c.name, least[0]/records, least[1]/records)
	}
}
