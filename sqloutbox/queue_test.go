package sqloutbox

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

func TestIDSet_CountsExactlyTheIDsInRanges(t *testing.T) {
	random := rand.New(rand.NewPCG(testutil.Seed(t), 0))
	for range 200 {
		ranges := idHoles{{first: math.MinInt64, last: -400}}
		for first := int64(-399); first < 400; {
			first += random.Int64N(100)
			last := first + random.Int64N(150)
			ranges, first = append(ranges, idHole{first: first, last: last}), last+1
		}
		ranges = append(ranges, idHole{first: 900, last: math.MaxInt64})
		s, want := make(idSet), 0
		for id := int64(-500); id < 1000; id += 1 + random.Int64N(3) {
			if s.add(id); ranges.has(id) {
				want++
			}
		}
		if got := s.countIn(ranges); got != want {
			t.Fatalf("%v: got %d, want %d", ranges, got, want)
		}
	}
}
