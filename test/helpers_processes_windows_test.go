package test

import (
	"os"
	"os/exec"
)

// inOwnGroup does nothing, because Windows has no such process groups.
func inOwnGroup(*exec.Cmd) {}

// killGroup kills only the command itself.
func killGroup(cmd *exec.Cmd) error { return cmd.Process.Kill() }

// freeze does nothing: Windows has no signal that suspends a process.
func freeze(*os.Process) (thaw func()) { return func() {} }
