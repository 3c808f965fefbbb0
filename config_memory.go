package omnibus

import (
	"io/fs"
	"math"
	"os"
	"path"
	"strconv"
	"strings"
)

// bufferShare is the divisor for the default of BufferBytes: the buffer gets an eighth of the process's memory limit.
// While a broker hangs and the buffer is full, a program with Go's default garbage collector settings uses three times
// the size of the buffer.
const bufferShare = 8

// containerLimit returns the memory limit of the process's container, in bytes.
func containerLimit() int64 { return containerLimitIn(os.DirFS("/")) }

// containerLimitIn returns the lowest memory limit of the process's control group and its parents, or math.MaxInt64 if
// there is none or if root does not have Linux's files.
func containerLimitIn(root fs.FS) int64 {
	limit := int64(math.MaxInt64)
	groups, err := fs.ReadFile(root, "proc/self/cgroup")
	if err != nil {
		return limit
	}
	for line := range strings.Lines(string(groups)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3) // number, controllers, path
		if len(fields) < 3 {
			continue
		}
		folder, file := "sys/fs/cgroup", "memory.max"
		switch fields[1] {
		case "":
		case "memory":
			folder, file = "sys/fs/cgroup/memory", "memory.limit_in_bytes"
		default:
			continue
		}
		for group := path.Clean("/" + fields[2]); ; group = path.Dir(group) { // in a container, the path may be that of the host
			text, _ := fs.ReadFile(root, path.Join(folder, group, file))
			if bytes, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil { // or "max"
				limit = min(limit, bytes)
			}
			if group == "/" {
				break
			}
		}
	}
	return limit
}
