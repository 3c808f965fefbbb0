//go:build unix

package test

import (
	"os"
	"os/exec"
	"syscall"
)

// inOwnGroup makes a command start in a process group of its own. The whole group is killed when its context ends.
func inOwnGroup(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return killGroup(cmd) }
}

// killGroup kills a command of inOwnGroup, and the processes that it has started.
func killGroup(cmd *exec.Cmd) error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }

// freeze suspends a process until thaw is called. Both do nothing if the process has ended.
func freeze(p *os.Process) (thaw func()) {
	p.Signal(syscall.SIGSTOP)
	return func() { p.Signal(syscall.SIGCONT) }
}
