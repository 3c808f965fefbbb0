//go:build perf

package registry

import (
	"testing"
	"time"
)

func TestPerfNoRecordWaitsLongForARegistryThatIsAway(t *testing.T) {
	if slowest := writeThroughOutage(t); slowest > 5*time.Second {
		t.Errorf("a record took %v", slowest)
	}
}
