//go:build unix

package agent

import (
	"bufio"
	"bytes"
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// agent is a command line of the agent, and its current process.
type agent struct {
	t           *testing.T
	command     []string
	kafka, http string // addresses
	dir, log    string
	process     *exec.Cmd
}

// buildDir has the command that all tests share.
var buildDir string

func TestMain(m *testing.M) {
	var err error
	if buildDir, err = os.MkdirTemp("", "omnibus-agent-"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(buildDir)
	os.Unsetenv("GOGC") // the command runs as it does for users
	m.Run()
}

// command builds the command, and returns its path. OMNIBUS_TEST_COMMAND names another build.
func command(t *testing.T) string {
	program := cmp.Or(os.Getenv("OMNIBUS_TEST_COMMAND"), filepath.Join(buildDir, "omnibus"))
	if _, err := os.Stat(program); err != nil && filepath.Dir(program) == buildDir {
		run(t, "../..", "go", "build", "-o", program, "./cmd/omnibus")
	}
	return program
}

func newAgent(t *testing.T, args ...string) *agent {
	a := &agent{t: t, kafka: testutil.FreeAddr(t), http: testutil.FreeAddr(t), dir: t.TempDir(), log: filepath.Join(t.TempDir(), "log")}
	a.command = append([]string{command(t), "agent", "--dir", a.dir, "--topics", "*", "--listen", a.kafka, "--http", a.http}, args...)
	t.Cleanup(func() {
		if a.process != nil {
			a.end(syscall.SIGKILL)
		}
		if log, _ := os.ReadFile(a.log); t.Failed() {
			t.Logf("the end of the agent's log:\n%s", tail(log))
		}
	})
	return a
}

// start returns when the agent accepts records.
func (a *agent) start() {
	a.t.Helper()
	log, err := os.OpenFile(a.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		a.t.Fatal(err)
	}
	defer log.Close()
	a.process = exec.Command(a.command[0], a.command[1:]...)
	a.process.Stderr = log
	out, err := a.process.StdoutPipe()
	if err = cmp.Or(err, a.process.Start()); err != nil {
		a.process = nil
		a.t.Fatal(err)
	}
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		a.t.Fatalf("the agent did not start: %v", err)
	}
}

func (a *agent) end(signal syscall.Signal) {
	a.t.Helper()
	a.process.Process.Signal(signal)
	a.process.Wait()
	if code := a.process.ProcessState.ExitCode(); code > 0 {
		a.t.Errorf("exit code %d after %v", code, signal)
	}
	a.process = nil
}

func run(t *testing.T, dir, program string, args ...string) {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, tail(out))
	}
}

func tail(text []byte) []byte { return bytes.TrimSpace(text[max(len(text)-3000, 0):]) }

// installed returns a directory of the tests' cache, which install fills at its first use with the help of a program.
func installed(t *testing.T, name, program string, install func(dir string)) string {
	t.Helper()
	testutil.RequireProgram(t, program)
	user, _ := os.UserCacheDir()
	cache := cmp.Or(os.Getenv("OMNIBUS_KAFKA_CACHE"), filepath.Join(user, "omnibus-kafkatest"))
	dir := filepath.Join(cache, name)
	if _, err := os.Stat(dir); err == nil {
		return dir
	}
	os.MkdirAll(cache, 0o755) // MkdirTemp reports a failure
	partial, err := os.MkdirTemp(cache, "filling-")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(partial)
	install(partial)
	os.Rename(partial, dir) // fails if another process was faster
	return dir
}

// number returns the value of an environment variable.
func number(t *testing.T, variable string, otherwise int) int {
	n, err := strconv.Atoi(cmp.Or(os.Getenv(variable), strconv.Itoa(otherwise)))
	if err != nil {
		t.Fatalf("%s: %v", variable, err)
	}
	return n
}
