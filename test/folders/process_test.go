//go:build unix

package folders

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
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

// patience is how long the command may take for a step.
func patience(t *testing.T) time.Duration {
	d, err := time.ParseDuration(cmp.Or(os.Getenv("OMNIBUS_TEST_PATIENCE"), testutil.Timeout.String()))
	must(t, err)
	return d
}

// build builds the command. OMNIBUS_TEST_COMMAND names another build.
func build(t *testing.T) string {
	if program := os.Getenv("OMNIBUS_TEST_COMMAND"); program != "" {
		return program
	}
	program := filepath.Join(t.TempDir(), "omnibus")
	if out, err := exec.Command("go", "-C", "../..", "build", "-o", program, "./cmd/omnibus").CombinedOutput(); err != nil {
		t.Fatalf("build the command: %v\n%s", err, out)
	}
	return program
}

// follower is a command line, and its current process.
type follower struct {
	t       *testing.T
	command []string
	process *exec.Cmd     // nil between end and start
	exited  chan struct{} // closed when process has ended
	printed atomic.Int64  // the bytes of standard output of all processes
	stderr  transcript    // of all processes
}

func newFollower(t *testing.T, command ...string) *follower {
	f := &follower{t: t, command: command}
	t.Cleanup(func() {
		if f.process != nil {
			f.end(syscall.SIGKILL)
		}
	})
	return f
}

func (f *follower) start(flags ...string) {
	process, exited := exec.Command(f.command[0], slices.Concat(f.command[1:], flags)...), make(chan struct{})
	process.Stdout, process.Stderr = f, &f.stderr
	must(f.t, process.Start())
	go func() {
		process.Wait()
		close(exited)
	}()
	f.process, f.exited = process, exited
}

// Write counts standard output.
func (f *follower) Write(p []byte) (int, error) {
	f.printed.Add(int64(len(p)))
	return len(p), nil
}

// signal has no effect if the process has ended.
func (f *follower) signal(s syscall.Signal) { f.process.Process.Signal(s) }

// end sends a signal, unless that is 0, and returns the exit code. It is -1 after a kill.
func (f *follower) end(s syscall.Signal) int {
	if s != 0 {
		f.signal(s)
	}
	f.signal(syscall.SIGCONT)
	select {
	case <-f.exited:
	case <-time.After(patience(f.t)):
		f.signal(syscall.SIGQUIT) // it prints its goroutines
		<-f.exited
		f.t.Fatalf("the command has not ended within %v", patience(f.t))
	}
	code := f.process.ProcessState.ExitCode()
	f.process = nil
	return code
}

// run runs a process to its end, and returns the exit code.
func (f *follower) run(flags ...string) int {
	f.start(flags...)
	return f.end(0)
}

// said returns what all processes have printed.
func (f *follower) said() string { return f.stderr.String() }

// transcript is a text that is read while it is written.
type transcript struct {
	mu   sync.Mutex
	text strings.Builder
}

func (t *transcript) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.text.Write(p)
}

func (t *transcript) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.text.String()
}

// linePrefix matches the beginning of a message, or of a line of the log with --follow.
var linePrefix = regexp.MustCompile(`^(omnibus:|\S+ (INFO|WARN)) `)

var bracketedKind = regexp.MustCompile(`\[([a-z-]+)\]$`)

// aboutSignals matches what the command says because the test has stopped or killed it.
var aboutSignals = regexp.MustCompile(`interrupted: waiting up to|unreadable records were dropped from the end of the journal`)

// messagesBut returns the lines of standard error, except the summaries for a topic and the messages of some kinds.
func messagesBut(said, topic string, kinds ...string) (others []string) {
	for line := range strings.Lines(said) {
		line = strings.TrimSpace(line)
		kind := bracketedKind.FindStringSubmatch(line)
		text := linePrefix.ReplaceAllString(line, "")
		isSummary := strings.HasPrefix(text, topic+": ") || strings.HasPrefix(text, topic+" on ")
		if kind == nil && !isSummary && !aboutSignals.MatchString(line) || kind != nil && !slices.Contains(kinds, kind[1]) {
			others = append(others, line)
		}
	}
	return others
}

// hasMessage reports whether standard error has a message of one of the kinds.
func hasMessage(said string, kinds ...string) bool {
	return slices.ContainsFunc(kinds, func(kind string) bool { return strings.Contains(said, "["+kind+"]\n") })
}

// ranges returns numbers in the form "1-20 15-30".
func ranges(numbers []int) string {
	var list []string
	for from, i := 0, 1; i <= len(numbers); i++ {
		if i == len(numbers) || numbers[i] != numbers[i-1]+1 {
			list, from = append(list, fmt.Sprint(numbers[from], "-", numbers[i-1])), i
		}
	}
	return strings.Join(list, " ")
}

// logrotateCommand returns the command that rotates a log with settings like "create; compress". It writes them to the file config.
func logrotateCommand(config, path, settings string) (*exec.Cmd, error) {
	text := fmt.Sprintf("%s {\nrotate 100\nmissingok\n%s\n}\n", path, strings.ReplaceAll(settings, "; ", "\n"))
	return exec.Command("logrotate", "--force", "--state", "/dev/null", config), os.WriteFile(config, []byte(text), 0o600)
}
