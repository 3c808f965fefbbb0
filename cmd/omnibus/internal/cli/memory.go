package cli

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/firstgc"
)

// MemoryReleaser returns garbage to the operating system. The runtime of an idle process would keep it for minutes.
type MemoryReleaser struct {
	retained uint64 // after the last release, or 0 if the next call must release again
}

// Release collects garbage if memory has grown notably since the last release. After a release that freed much, the next call
// collects again, because the buffers of finished work are dropped with a delay.
func (m *MemoryReleaser) Release() {
	before := retainedMemory()
	if !notablyExceeds(before, m.retained) {
		return
	}
	runtime.GC() // pooled buffers outlive one collection
	debug.FreeOSMemory()
	if m.retained = retainedMemory(); notablyExceeds(before, m.retained) {
		m.retained = 0
	}
}

func notablyExceeds(bytes, other uint64) bool { return bytes > other+other/8 }

// retainedMemory returns the bytes that the runtime has mapped and not released.
func retainedMemory() uint64 {
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(samples)
	return samples[0].Value.Uint64() - samples[1].Value.Uint64()
}

// SetGCDefault sets GOGC if the command owns the process, and the user has not tuned its memory.
func (f *Factory) SetGCDefault(percent int) {
	if f.LimitMemory != nil && f.Getenv("GOGC") == "" {
		firstgc.SetPercent(percent)
	}
}
