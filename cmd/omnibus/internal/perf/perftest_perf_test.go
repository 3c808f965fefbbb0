//go:build perf

package perf_test

import (
	"regexp"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

func TestPerfEachReportingIntervalHasALine(t *testing.T) {
	r := perfTest(t, startOne(t), "--num-records 600 --warmup-records 250 --record-size 10 --throughput 1000 --reporting-interval 100")
	shape := `\n(` + window + `)+In steady state\.\n(` + window + `){3,}600` + total
	if r.Code != cli.ExitOK || !regexp.MustCompile(shape).MatchString(r.Out) {
		t.Errorf("exit code %d and %s\nwant 0 and %s\nstandard error: %s", r.Code, r.Out, shape, r.Err)
	}
}
