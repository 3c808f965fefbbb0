package omnibus

import (
	"math"
	"testing"
	"testing/fstest"
)

func TestBufferFitsIntoASmallContainer(t *testing.T) {
	for _, c := range []struct {
		limit  int64
		config Config
		want   int64
	}{
		{math.MaxInt64, Config{}, 32 << 20},
		{256 << 20, Config{}, 32 << 20},
		{64 << 20, Config{}, 8 << 20},
		{64 << 20, Config{BufferBytes: 40 << 20}, 40 << 20},
		{64 << 20, Config{MaxRequestBytes: 10 << 20}, 20 << 20},
		{8 << 20, Config{}, 2 << 20},
	} {
		s := &settings{Config: c.config}
		fill(&s.Config, countLimits)
		fill(&s.Config, byteLimits)
		if s.suitMemory(&c.config, c.limit); s.BufferBytes != c.want {
			t.Errorf("%d bytes for the process, %d asked for: a buffer of %d, want %d", c.limit, c.config.BufferBytes, s.BufferBytes, c.want)
		}
	}
}

func TestContainersTellTheirLimit(t *testing.T) {
	file := func(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }
	for name, c := range map[string]struct {
		files fstest.MapFS
		want  int64
	}{
		"none": {fstest.MapFS{}, math.MaxInt64},
		"version 2": {fstest.MapFS{
			"proc/self/cgroup": file("0::/\n"), "sys/fs/cgroup/memory.max": file("67108864\n"),
		}, 64 << 20},
		"version 2, limited above": {fstest.MapFS{
			"proc/self/cgroup": file("0::/pod/a\n"), "sys/fs/cgroup/pod/a/memory.max": file("max\n"), "sys/fs/cgroup/pod/memory.max": file("1048576\n"),
		}, 1 << 20},
		"version 1, with the host's path": {fstest.MapFS{
			"proc/self/cgroup": file("5:cpu:/docker/1\n4:memory:/docker/1\n"), "sys/fs/cgroup/memory/memory.limit_in_bytes": file("2097152\n"),
		}, 2 << 20},
	} {
		if got := containerLimitIn(c.files); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
