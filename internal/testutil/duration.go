package testutil

import (
	"cmp"
	"os"
	"testing"
	"time"
)

// TransactionTime returns how long a test keeps a database transaction open: OMNIBUS_TEST_LASTS, or 0 for as short as possible.
func TransactionTime(t testing.TB) time.Duration {
	t.Helper()
	duration, err := time.ParseDuration(cmp.Or(os.Getenv("OMNIBUS_TEST_LASTS"), "0"))
	if err != nil {
		t.Fatalf("OMNIBUS_TEST_LASTS: %v", err)
	}
	return duration
}
