package cli

import (
	"runtime"
	"testing"
)

func forcedCollections() uint32 {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return stats.NumForcedGC
}

// It is not parallel, because it measures the process.
func TestMemoryReleaser(t *testing.T) {
	const size = 64 << 20
	var m MemoryReleaser
	for range 3 {
		m.Release()
	}
	idle, collections := retainedMemory(), forcedCollections()
	if m.Release(); forcedCollections() != collections {
		t.Error("it collected although nothing had changed")
	}

	garbage, buffer := make([]byte, size), make([]byte, size)
	runtime.KeepAlive(garbage)
	if m.Release(); retainedMemory() > idle+size*3/2 {
		t.Errorf("%d bytes are retained beside a buffer of %d, and %d were before", retainedMemory(), size, idle)
	}
	runtime.KeepAlive(buffer)
	if m.Release(); retainedMemory() > idle+size/2 {
		t.Errorf("%d bytes are retained after the buffer was dropped, and %d were before", retainedMemory(), idle)
	}
}
