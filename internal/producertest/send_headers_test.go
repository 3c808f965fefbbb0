package producertest

import (
	"bytes"
	"fmt"
	"runtime/debug"
	"slices"
	"testing"

	"github.com/omnibus-kafka/omnibus"
)

func TestLargeHeadersAllocateNothing(t *testing.T) {
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Skip("the race detector empties pools at random")
	}
	record := omnibus.Record{Topic: "t"}
	for i := range 10 {
		record.Headers = append(record.Headers, omnibus.Header{Key: fmt.Sprint("header-", i), Value: bytes.Repeat([]byte{'v'}, 40)})
	}

	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		r.send(record)
		n := testing.AllocsPerRun(20, func() { // too few to fill a batch, so that the broker allocates nothing
			if _, err := r.producer.Enqueue(r.Context(), record); err != nil {
				t.Fatal(err)
			}
		})
		if n > 0 {
			t.Errorf("%v allocations for each record", n)
		}
	})
}
