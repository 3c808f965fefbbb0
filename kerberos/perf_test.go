//go:build perf

package kerberos_test

import (
	"testing"
	"time"
)

func TestPerfALoginEndsWithItsContext(t *testing.T) {
	if took := askASilentKDC(t); took > 3*time.Second {
		t.Errorf("it took %v", took)
	}
}
