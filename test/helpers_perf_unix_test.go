//go:build perf && unix

package test

import (
	"fmt"
	"syscall"
	"time"
)

// cpuTime returns the CPU time of this process so far. It uses getrusage, which counts in microseconds: /proc counts in
// ticks of 10 ms, and an idle process takes less than one in several seconds.
func cpuTime() (time.Duration, error) {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		return 0, fmt.Errorf("getrusage: %w", err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()), nil
}
