package firstgc

import (
	"os"
	"os/exec"
	"runtime"
	"runtime/metrics"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

func percent() uint64 {
	sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

func TestOnlyTheFirstCollectionIsDelayed(t *testing.T) {
	const child = "OMNIBUS_TEST_FIRSTGC"
	if os.Getenv(child) == "" { // a new process has had no collection
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run="+t.Name())
		cmd.Env = append(os.Environ(), child+"=1", "GOGC=")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	if got := percent(); got != startPercent {
		t.Errorf("GOGC is %d at the start", got)
	}
	runtime.GC()
	testutil.Eventually(t, "GOGC has its default", func() bool { return percent() == defaultPercent })
}
