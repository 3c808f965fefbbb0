//go:build unix

package secretcmd

import (
	"context"
	"os/exec"
	"syscall"
)

// shellCommand returns a shell that runs command. When ctx ends, all processes of a pipeline are killed.
func shellCommand(ctx context.Context, command string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", command)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd
}
