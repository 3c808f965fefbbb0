package folders

import (
	"bytes"
	"errors"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
)

// rotateSlowly pauses logrotate after each of its steps, as a slow disk or a postrotate script would. The program writes meanwhile.
func (l *log) rotateSlowly(random *rand.Rand, pause func()) error {
	logrotate, err := l.logrotate()
	if err != nil {
		return err
	}
	old, err := l.open()
	if err != nil {
		return err
	}
	defer old.Close()
	l.step("rotate slowly")
	var out bytes.Buffer
	seen := l.fileStates(old)
	logrotate.Stdout, logrotate.Stderr = &out, &out
	runErr := runStepwise(logrotate, func() {
		if l.fileStates(old) != seen {
			pause()
			err, seen = errors.Join(err, l.writeDuringRotation(old, random)), l.fileStates(old)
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
func (l *log) fileStates(old *os.File) (states string) {
	first := l.path + ".1"
	if strings.Contains(l.mode, "extension") {
		first = strings.TrimSuffix(l.path, ".log") + ".1.log"
	} else if strings.Contains(l.mode, "olddir") {
		first = filepath.Join(l.olddir, filepath.Base(first))
	}
	for _, path := range []string{l.path, first, first + ".gz", presentName(old)} {
		if info, err := os.Stat(path); err == nil {
			states += fmt.Sprint(path, bits.Len64(uint64(info.Size()))/3, info.Sys().(*syscall.Stat_t).Ino, ";")
		}
	}
	return states
}

// presentName returns the path of an open file. It does not exist if the file was deleted.
func presentName(file *os.File) string {
	path, _ := os.Readlink(fmt.Sprint("/proc/self/fd/", file.Fd()))
	return path
}

// writeDuringRotation may add lines where a program can, without logrotate losing them.
func (l *log) writeDuringRotation(old *os.File, random *rand.Rand) error {
	oldInfo, err := old.Stat()
	if err != nil || random.IntN(3) == 0 {
		return err
	}
	now, err := os.Stat(l.path)
	name := presentName(old)
	copyName := name + ".gz"
	if strings.Contains(l.mode, "renamecopy") {
		copyName = l.path + ".1"
	}
	if err != nil && strings.Contains(l.mode, "extension") { // with a write after its rename, app.1.log alone is a log in every respect
		return nil
	}
	renamed, _ := os.Stat(name)
	_, noCopy := os.Stat(copyName)
	switch isNew := err == nil && !os.SameFile(now, oldInfo); {
	case name != l.path && os.SameFile(renamed, oldInfo) && noCopy != nil && (!isNew || now.Size() == 0) && random.IntN(2) == 0:
		file, err := os.OpenFile(name, os.O_APPEND|os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		l.step("write to %s", filepath.Base(name))
		return l.writeTo(file, random) // postrotate has not told it to reopen the log yet
	case isNew, err != nil && !strings.Contains("; "+l.mode, "; create"),
		l.mode == "copy": // with compress, an archive would get an older time than its last line
		return l.write(random)
	}
	return nil
}
