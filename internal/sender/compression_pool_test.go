package sender

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

func TestWorkersStartForTheWorkThatWaits(t *testing.T) {
	for valueBytes, want := range map[int]int{workerBytes: 4, workerBytes / 8: 1} {
		synctest.Test(t, func(t *testing.T) {
			var wakes atomic.Int32
			e := &compressionPool{
				workersMax: 4, done: func(*core.Request, compressionResult) { time.Sleep(time.Second) }, wake: func() { wakes.Add(1) },
			}
			for range 2 { // the first round leaves nothing behind
				began, request := time.Now(), new(core.Request)
				for range 4 {
					e.submit(request, batchOf(valueBytes), core.TopicConfig{Codec: recordbatch.LZ4})
				}
				e.workers.Wait()
				if took, wakes := time.Since(began), int(wakes.Swap(0)); took != 4*time.Second/time.Duration(want) || wakes != want {
					t.Errorf("4 batches of %d bytes and a second each took %v and %d wake-ups, want %d workers", valueBytes, took, wakes, want)
				}
			}
		})
	}
}

func batchOf(valueBytes int) *recordbatch.Batch {
	b := recordbatch.New()
	b.AddSlabs(&bufferpool.Slab{Buf: make([]byte, 0, valueBytes+1024)})
	b.Append(&recordbatch.Entry{Record: recordbatch.Record{Value: make([]byte, valueBytes)}}, nil, 0)
	b.Close()
	return b
}
