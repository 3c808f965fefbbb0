package folders

import (
	"bytes"
	"errors"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// rotateSlowly pauses logrotate after each of its steps, as a slow disk or a postrotate script would. The program writes meanwhile.
func (l *log) rotateSlowly(random *rand.Rand) error {
	old, err := l.open()
	if err != nil {
		return err
	}
	defer old.Close()
	l.step("rotate slowly")
	var out bytes.Buffer
	logrotate, seen := l.logrotate(), l.fileStates()
	logrotate.Stdout, logrotate.Stderr = &out, &out
	runErr := runStepwise(logrotate, func() {
		if l.fileStates() != seen {
			time.Sleep(time.Duration(random.IntN([]int{50, 900, 2500}[random.IntN(3)])) * time.Millisecond)
			err, seen = errors.Join(err, l.writeDuringRotation(old, random)), l.fileStates()
		}
	})
	return errors.Join(err, logrotateError(runErr, out.Bytes()))
}

// runStepwise runs a command, and calls between while that is stopped before and after each system call.
func runStepwise(cmd *exec.Cmd, between func()) error {
	runtime.LockOSThread() // only the thread that has started it may trace it
	defer runtime.UnlockOSThread()
	cmd.SysProcAttr = &syscall.SysProcAttr{Ptrace: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	defer cmd.Wait() // only for the output
	for {
		var status syscall.WaitStatus
		switch _, err := syscall.Wait4(cmd.Process.Pid, &status, 0, nil); {
		case err == syscall.EINTR:
			continue
		case err != nil, status.ExitStatus() == 0:
			return err
		case !status.Stopped():
			return fmt.Errorf("wait status %#x", uint32(status))
		}
		between()
		if err := syscall.PtraceSyscall(cmd.Process.Pid, 0); err != nil {
			return errors.Join(err, cmd.Process.Kill())
		}
	}
}

// fileStates changes with the steps of a rotation, and a few times while a copy grows.
func (l *log) fileStates() (states string) {
	for _, suffix := range []string{"", ".tmp", ".1", ".1.gz"} {
		if info, err := os.Stat(l.path + suffix); err == nil {
			states += fmt.Sprint(suffix, bits.Len64(uint64(info.Size()))/3, info.Sys().(*syscall.Stat_t).Ino, ";")
		}
	}
	return states
}

// writeDuringRotation may add lines where a program can, without logrotate losing them.
func (l *log) writeDuringRotation(old *os.File, random *rand.Rand) error {
	oldInfo, err := old.Stat()
	if err != nil || random.IntN(3) == 0 {
		return err
	}
	now, err := os.Stat(l.path)
	name, copyName := l.path+".1", l.path+".1.gz"
	if strings.Contains(l.mode, "renamecopy") {
		name, copyName = l.path+".tmp", name
	}
	renamed, _ := os.Stat(name)
	_, noCopy := os.Stat(copyName)
	switch isNew := err == nil && !os.SameFile(now, oldInfo); {
	case os.SameFile(renamed, oldInfo) && noCopy != nil && (!isNew || now.Size() == 0) && random.IntN(2) == 0:
		file, err := os.OpenFile(name, os.O_APPEND|os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		return l.writeTo(file, random) // postrotate has not told it to reopen the log yet
	case isNew, err != nil && !strings.Contains("; "+l.mode, "; create"),
		l.mode == "copy": // an archive would get an older time than its last line, which the manual calls ambiguous for lines without a time
		return l.write(random)
	}
	return nil
}
