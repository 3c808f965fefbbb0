package testutil

import (
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
)

// endedTest records how a test ended.
type endedTest struct {
	testing.TB
	how string
}

func (e *endedTest) Skip(...any)           { e.how = "skipped"; runtime.Goexit() }
func (e *endedTest) Fatalf(string, ...any) { e.how = "failed"; runtime.Goexit() }

func TestRequireProgram_ReportsASkipOrFailsInCI(t *testing.T) {
	for ci, want := range map[string]struct{ how, report string }{"": {"skipped", "no-such-program is not installed\n"}, "true": {"failed", ""}} {
		path := filepath.Join(t.TempDir(), "skips")
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		t.Setenv("CI", ci)
		t.Setenv("OMNIBUS_TEST_SKIPS", path)
		test := &endedTest{TB: t}
		var running sync.WaitGroup
		running.Go(func() { RequireProgram(test, "no-such-program") })
		running.Wait()
		if report, err := os.ReadFile(path); test.how != want.how || string(report) != want.report {
			t.Errorf("CI=%s: the test %s and reported %q (%v), want %+v", ci, test.how, report, err, want)
		}
	}
}
