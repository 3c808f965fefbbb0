//go:build perf

package test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// underRace reports whether this binary has the race detector, which takes much more memory and time.
func underRace() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.ContainsFunc(info.Settings, func(s debug.BuildSetting) bool { return s.Key == "-race" && s.Value == "true" })
}

// The environment variables of a child process.
const (
	childRole    = "OMNIBUS_TEST_CHILD"
	childBrokers = "OMNIBUS_TEST_BROKERS"
)

// child is this test binary in another process, which runs only a producer, so that its resources are those of the
// producer. It executes one command a line and answers each with one line of JSON.
type child struct {
	t        testing.TB
	commands *json.Encoder
	answers  *bufio.Scanner
}

// startChild starts a child with the given role and brokers. It ends with the test.
func startChild(t testing.TB, role string, brokers []string) *child {
	t.Helper()
	down, commands, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	answers, up, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	var output strings.Builder
	cmd := exec.Command(os.Args[0], "-test.run=^TestPerfChildProcess$", "-test.timeout=5m")
	cmd.Env = append(os.Environ(), childRole+"="+role, childBrokers+"="+strings.Join(brokers, ","))
	cmd.ExtraFiles = []*os.File{down, up}
	cmd.Stdout, cmd.Stderr = &output, &output
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	down.Close()
	up.Close()
	t.Cleanup(func() {
		commands.Close() // makes the child end
		timer := time.AfterFunc(testutil.Timeout, func() { cmd.Process.Signal(syscall.SIGQUIT) })
		defer timer.Stop()
		if err := cmd.Wait(); err != nil {
			t.Errorf("child %q: %v", role, err)
		}
		answers.Close()
		if t.Failed() {
			t.Logf("output of child %q:\n%s", role, output.String())
		}
	})
	c := &child{t: t, commands: json.NewEncoder(commands), answers: bufio.NewScanner(answers)}
	c.answers.Buffer(nil, 16<<20)
	return c
}

// do makes the child execute a command, and decodes the answer.
func (c *child) do(command string, answer any) {
	c.t.Helper()
	if err := c.commands.Encode(command); err != nil {
		c.t.Fatalf("child: %q: %v", command, err)
	}
	if !c.answers.Scan() {
		c.t.Fatalf("child: no answer to %q", command)
	}
	line := c.answers.Bytes()
	var failure struct{ Error string }
	if err := json.Unmarshal(line, &failure); err == nil && failure.Error != "" {
		c.t.Fatalf("child: %q: %s", command, failure.Error)
	}
	if err := json.Unmarshal(line, answer); err != nil {
		c.t.Fatalf("child: %q: answer %s: %v", command, line, err)
	}
}

// TestPerfChildProcess is not a test, but the main function of the child processes of other tests.
func TestPerfChildProcess(t *testing.T) {
	role := os.Getenv(childRole)
	if role == "" {
		t.Skip("runs in child processes only")
	}
	brokers := strings.Split(os.Getenv(childBrokers), ",")
	roles := map[string]func(brokers []string) (map[string]func() (any, error), error){
		"outage": outageChild, "objects": objectsChild, "idle": idleChild, "hostile": hostileChild,
	}
	commands, err := roles[role](brokers)
	in, out := json.NewDecoder(os.NewFile(3, "commands")), json.NewEncoder(os.NewFile(4, "answers"))
	for {
		var command string
		if in.Decode(&command) != nil {
			return
		}
		var answer any
		if err == nil {
			answer, err = commands[command]()
		}
		if err != nil {
			answer = map[string]string{"Error": err.Error()}
		}
		out.Encode(answer)
	}
}

// peakMemory returns the peak resident set size of this process in bytes.
func peakMemory() (int64, error) { return memoryStatus("VmHWM") }

// programMemory returns the part of the resident set that is mapped from files, in bytes.
func programMemory() (int64, error) { return memoryStatus("RssFile") }

// memoryStatus returns a size from the status of this process in /proc.
func memoryStatus(field string) (bytes int64, err error) {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(status)) {
		if rest, ok := strings.CutPrefix(line, field+":"); ok {
			kib, err := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(rest), " kB"), 10, 64)
			return kib << 10, err
		}
	}
	return 0, fmt.Errorf("/proc/self/status has no %s", field)
}

// quantile returns the smallest time that a share q of the times does not exceed. It sorts the times.
func quantile(times []time.Duration, q float64) time.Duration {
	if len(times) == 0 {
		return 0
	}
	slices.Sort(times)
	return times[min(int(q*float64(len(times))), len(times)-1)]
}

// mib converts bytes to MiB.
func mib(bytes int64) float64 { return float64(bytes) / (1 << 20) }
