package secretcmd

import (
	"context"
	"os/exec"
	"syscall"
)

// shellCommand returns a shell that runs command. cmd.exe does not understand the quotes that package exec would add.
func shellCommand(ctx context.Context, command string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "cmd.exe")
	cmd.SysProcAttr = &syscall.SysProcAttr{CmdLine: `cmd.exe /d /s /c "` + command + `"`}
	return cmd
}
