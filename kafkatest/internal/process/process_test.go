//go:build linux || darwin || freebsd || netbsd || openbsd || dragonfly

package process

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

const parentEnv = "KAFKATEST_PARENT_OF_A_SLEEPER"

// TestParentOfASleeper is not a test itself: it is the process that the next
// test kills.
func TestParentOfASleeper(t *testing.T) {
	if os.Getenv(parentEnv) == "" {
		t.Skip("runs as a child of TestChildrenDieWithAKilledProcess")
	}
	sleeper := exec.Command("sleep", "1000")
	sleeper.Stdout = os.Stdout // keeps the pipe open as long as the sleeper lives
	if _, err := Start(sleeper); err != nil {
		t.Fatal(err)
	}
	os.Stdout.WriteString("started\n")
	select {}
}

func TestChildrenDieWithAKilledProcess(t *testing.T) {
	parent := exec.Command(os.Args[0], "-test.run=^TestParentOfASleeper$", "-test.timeout=10m")
	parent.Env = append(os.Environ(), parentEnv+"=1")
	from, to, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer from.Close()
	parent.Stdout = to
	if err := parent.Start(); err != nil {
		t.Fatal(err)
	}
	to.Close()
	out := bufio.NewReader(from)
	for line := ""; line != "started\n"; {
		if line, err = out.ReadString('\n'); err != nil {
			t.Fatal(err)
		}
	}
	parent.Process.Kill()
	parent.Wait()
	from.SetReadDeadline(time.Now().Add(testutil.Timeout))
	// The pipe ends when the sleeper, which is the last to hold it, is dead.
	if _, err := io.Copy(io.Discard, out); err != nil {
		t.Errorf("the child outlived its killed parent: %v", err)
	}
}

func TestTheLockIsHeldByOne(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	unlock, err := LockFile(path)
	if err != nil {
		t.Fatal(err)
	}
	second := make(chan error)
	go func() {
		unlock, err := LockFile(path)
		if err == nil {
			unlock()
		}
		second <- err
	}()
	select {
	case <-second:
		t.Error("two hold the lock at once")
	case <-time.After(50 * time.Millisecond):
	}
	unlock()
	if err := <-second; err != nil {
		t.Error(err)
	}
}
