package testutil

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
)

// Skip skips a test because the machine lacks something. Since go test prints skips only with -v, it also appends the reason to the
// file OMNIBUS_TEST_SKIPS, which make prints. That name is new for each run, so the skip is never cached as a pass.
func Skip(t testing.TB, reason string) {
	t.Helper()
	if file, err := os.OpenFile(os.Getenv("OMNIBUS_TEST_SKIPS"), os.O_WRONLY|os.O_APPEND, 0); err == nil {
		fmt.Fprintln(file, reason)
		file.Close()
	}
	t.Skip(reason)
}

// SkipUnlessCI is like Skip, for what .ci/run installs: with CI=true the test fails.
func SkipUnlessCI(t testing.TB, reason string) {
	t.Helper()
	if os.Getenv("CI") == "true" {
		t.Fatalf("CI=true forbids to skip this test: %s", reason)
	}
	Skip(t, reason)
}

// RequireProgram returns the path of a program, or calls SkipUnlessCI.
func RequireProgram(t testing.TB, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		SkipUnlessCI(t, name+" is not installed")
	}
	return path
}
