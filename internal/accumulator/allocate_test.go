package accumulator

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
)

// A caller may get memory at the last moment, when the one before it gives up, and then need more.
func TestAllocate_ReportsEarlierWaitsOnceTheTimeIsUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStop(t, 64<<10, 1, &PartitionConfig{BatchBytes: 1000, BatchBytesMax: 3000})
		p, need := s.partition(0), missingMemory{1 << 10, bufferpool.Class1K}
		for {
			chain := s.pool.TryGet(p.BufferAccount(), nil, need.bytes, need.hint)
			if chain == nil {
				break
			}
			defer s.pool.Put(chain)
		}
		w, opts := appendState{accumulator: s.Accumulator}, AppendOptions{Partition: p, Wait: time.Second}
		defer w.releaseUnused()
		for attempt := range 2 {
			err := w.allocate(t.Context(), p, need, &opts)
			if late, ok := errors.AsType[*bufferpool.TimeoutError](err); !ok || late.Waited != time.Second {
				t.Errorf("attempt %d: %v", attempt, err)
			}
		}
	})
}
