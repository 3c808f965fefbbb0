//go:build perf

package sqloutbox_test

import (
	"testing"
	"time"
)

// The next search through all rows would come after up to 10 s.
func TestPerfRowsAreFoundAtOnceAfterTheIDsWereSetBack(t *testing.T) {
	reuseIDs(t, func(t *testing.T, took time.Duration) {
		if took > 5*time.Second {
			t.Errorf("the rows took %v", took)
		}
	})
}
