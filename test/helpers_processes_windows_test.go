package test

import (
	"fmt"
	"os"
	"os/exec"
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

// inOwnGroup does nothing, because Windows has no such process groups.
func inOwnGroup(*exec.Cmd) {}

// killGroup kills only the command itself.
func killGroup(cmd *exec.Cmd) error { return cmd.Process.Kill() }

// freeze does nothing: Windows has no signal that suspends a process.
func freeze(*os.Process) (thaw func()) { return func() {} }
