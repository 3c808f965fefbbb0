//go:build perf

package test

import (
	"fmt"
	"syscall"
	"time"
)

// cpuTime returns the CPU time of this process so far.
func cpuTime() (time.Duration, error) {
	process, err := syscall.GetCurrentProcess()
	if err != nil {
		return 0, fmt.Errorf("GetCurrentProcess: %w", err)
	}
	var created, ended, inKernel, inUser syscall.Filetime
	if err := syscall.GetProcessTimes(process, &created, &ended, &inKernel, &inUser); err != nil {
		return 0, fmt.Errorf("GetProcessTimes: %w", err)
	}
	steps := int64(inKernel.HighDateTime+inUser.HighDateTime)<<32 + int64(inKernel.LowDateTime) + int64(inUser.LowDateTime)
	return time.Duration(steps) * 100, nil // in steps of 100 ns
}
