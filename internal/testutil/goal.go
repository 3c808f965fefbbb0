package testutil

import (
	"fmt"
	"testing"
)

// Goal prints whether a measured time or rate has met its goal. A miss does not fail the test, because such figures depend on the
// machine. make perf lists the misses at its end.
func Goal(t testing.TB, isMet bool, format string, args ...any) {
	t.Helper()

	verdict := "goal met"
	if !isMet {
		verdict = "goal missed"
	}
	t.Logf("%s in %s: %s", verdict, t.Name(), fmt.Sprintf(format, args...))
}
