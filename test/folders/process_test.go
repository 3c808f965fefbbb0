//go:build unix

package folders

import (
	"bytes"
	"cmp"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
)

func must(t testing.TB, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

// number returns the value of an environment variable.
func number(t *testing.T, name string, otherwise int) int {
	n, err := strconv.Atoi(cmp.Or(os.Getenv(name), strconv.Itoa(otherwise)))
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

// build builds the command. OMNIBUS_TEST_COMMAND names another build.
func build(t *testing.T) string {
	if program := os.Getenv("OMNIBUS_TEST_COMMAND"); program != "" {
		return program
	}
	return compile(t)
}

func compile(t *testing.T, flags ...string) string {
	program := filepath.Join(t.TempDir(), "omnibus")
	args := append(append([]string{"-C", "../..", "build", "-o", program}, flags...), "./cmd/omnibus")
	if out, err := exec.Command("go", args...).CombinedOutput(); err != nil {
		t.Fatalf("build the command: %v\n%s", err, out)
	}
	return program
}

// mutant is a deliberate bug in a file of package folder.
type mutant struct{ name, file, right, wrong string }

func (m mutant) build(t *testing.T) string {
	path, err := filepath.Abs(filepath.Join("../../cmd/omnibus/internal/folder", m.file))
	must(t, err)
	source, err := os.ReadFile(path)
	if must(t, err); bytes.Count(source, []byte(m.right)) != 1 {
		t.Fatalf("%s does not have %q once: rewrite the mutant", path, m.right)
	}
	changed, overlay := filepath.Join(t.TempDir(), m.file), filepath.Join(t.TempDir(), "overlay.json")
	must(t, os.WriteFile(changed, bytes.Replace(source, []byte(m.right), []byte(m.wrong), 1), 0o600))
	text, err := json.Marshal(map[string]any{"Replace": map[string]string{path: changed}})
	must(t, cmp.Or(err, os.WriteFile(overlay, text, 0o600)))
	return compile(t, "-overlay", overlay)
}

// follower is a command line, and its current process.
type follower struct {
	t       *testing.T
	command []string
	stderr  string
	printed atomic.Int64 // the bytes of standard output of all processes
	process *exec.Cmd
}

func newFollower(t *testing.T, command ...string) *follower {
	f := &follower{t: t, command: command, stderr: filepath.Join(t.ArtifactDir(), "stderr")}
	t.Cleanup(func() {
		if f.process != nil {
			f.end(syscall.SIGKILL)
		}
	})
	return f
}

func (f *follower) start(flags ...string) {
	stderr, err := os.OpenFile(f.stderr, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	must(f.t, err)
	defer stderr.Close()
	process := exec.Command(f.command[0], append(f.command[1:len(f.command):len(f.command)], flags...)...)
	process.Stdout, process.Stderr = f, stderr
	must(f.t, process.Start())
	f.process = process
}

// Write counts standard output.
func (f *follower) Write(p []byte) (int, error) {
	f.printed.Add(int64(len(p)))
	return len(p), nil
}

// end sends a signal, unless that is 0, and returns the exit code. It is -1 after a kill.
func (f *follower) end(signal syscall.Signal) int {
	if signal != 0 {
		f.process.Process.Signal(signal)
	}
	f.process.Wait()
	code := f.process.ProcessState.ExitCode()
	f.process = nil
	return code
}

// said returns what all processes have printed.
func (f *follower) said() string {
	text, _ := os.ReadFile(f.stderr)
	return string(text)
}
