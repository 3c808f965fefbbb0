package sqloutbox

import (
	"testing"
	"time"
)

func TestOneSlowSearchDoesNotPutOffTheNextFromTheFirstID(t *testing.T) {
	var p planner
	for i, search := range []struct{ took, pause time.Duration }{
		{5 * time.Second, wholeEvery},
		{time.Millisecond, wholeEvery},
		{2 * time.Second, wholeEvery},
		{time.Second, wholeShare * time.Second},
		{time.Millisecond, wholeEvery},
	} {
		if got := p.wholePause(search.took); got != search.pause {
			t.Errorf("search %d took %v: a pause of %v, want %v", i, search.took, got, search.pause)
		}
	}
}
