package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/embedded"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// window is a terminal window with a running command.
type window struct {
	t        *testing.T
	keyboard *os.File // master of the pseudo-terminal
	terminal *os.File // its slave
	cmd      *exec.Cmd

	mu struct {
		sync.Mutex
		screen bytes.Buffer // everything written to the terminal
	}
}

// openTerminal returns the two ends of a new pseudo-terminal.
func openTerminal(t *testing.T) (keyboard, terminal *os.File) {
	t.Helper()
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skip(err)
	}
	t.Cleanup(func() { keyboard.Close() })
	number := unlock(t, keyboard)
	terminal, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { terminal.Close() })
	return keyboard, terminal
}

// openWindow opens a window and runs the command line there. Standard output goes to stdout if that is not nil.
func openWindow(t *testing.T, stdout *os.File, args ...string) *window {
	t.Helper()
	keyboard, terminal := openTerminal(t)
	w := &window{t: t, keyboard: keyboard, terminal: terminal, cmd: command(t, args...)}
	w.cmd.Env = append(w.cmd.Env, "TERM=xterm")
	w.cmd.Stdin, w.cmd.Stdout, w.cmd.Stderr = terminal, terminal, terminal
	if stdout != nil {
		w.cmd.Stdout = stdout
	}
	w.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := w.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go w.watch()
	return w
}

// unlock unlocks the slave and returns its number. It does not call master.Fd, because Close would then wait for a running
// Read.
func unlock(t *testing.T, master *os.File) (number int) {
	t.Helper()
	raw, err := master.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var failed error
	if err := raw.Control(func(fd uintptr) {
		if number, failed = unix.IoctlGetInt(int(fd), unix.TIOCGPTN); failed == nil {
			failed = unix.IoctlSetPointerInt(int(fd), unix.TIOCSPTLCK, 0)
		}
	}); err != nil || failed != nil {
		t.Fatal(err, failed)
	}
	return number
}

func (w *window) watch() {
	buffer := make([]byte, 4096)
	for {
		n, err := w.keyboard.Read(buffer)
		if err != nil {
			return
		}
		w.mu.Lock()
		w.mu.screen.Write(buffer[:n])
		w.mu.Unlock()
	}
}

// screen returns everything written to the terminal, including overwritten text.
func (w *window) screen() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.mu.screen.String()
}

// enter types the text and waits until the command has read it.
func (w *window) enter(text string) {
	w.t.Helper()
	if _, err := w.keyboard.WriteString(text); err != nil {
		w.t.Fatal(err)
	}
	if echo, ended := strings.CutSuffix(text, "\n"); ended && len(echo) < terminalLineMax {
		w.await("the terminal has the line", func() bool { return strings.Contains(w.screen(), echo[strings.LastIndexByte(echo, '\n')+1:]+"\r\n") })
	}
	w.await("what was typed is read", func() bool {
		unread, err := unix.IoctlGetInt(int(w.terminal.Fd()), unix.TIOCINQ)
		return err == nil && unread == 0
	})
}

func (w *window) await(what string, holds func() bool) {
	w.t.Helper()
	held := false
	defer func() {
		if !held {
			w.t.Logf("the terminal shows\n%s", w.screen())
		}
	}()
	testutil.Eventually(w.t, what, holds)
	held = true
}

// code waits until the command ends, and returns its exit code.
func (w *window) code() int {
	w.cmd.Wait()
	return w.cmd.ProcessState.ExitCode()
}

const (
	controlD = "\x04"
	// terminalLineMax is the maximum length of a typed line that Linux delivers.
	terminalLineMax = 4095
)

func TestALineThatTheTerminalCutsOffIsBadInput(t *testing.T) {
	broker := startBroker(t)
	for _, test := range []struct {
		name, typed string
		args        []string
		code        int
		acked       string
	}{
		{"cut", strings.Repeat("x", 6000) + "\n", nil, cli.ExitBadInput, "0 of 1 records acked"},
		{"one byte below", strings.Repeat("x", terminalLineMax-1) + "\n" + controlD, nil, cli.ExitOK, "1 of 1 records acked"},
		{"among others", "a\n" + strings.Repeat("x", 6000) + "\nb\n" + controlD, []string{"--on-bad-input", "skip"}, cli.ExitBadInput, "2 of 3 records acked"},
		{"in a column", "k," + strings.Repeat("x", 6000) + "\n", []string{"--format", "csv"}, cli.ExitBadInput, "0 of 1 records acked"},
		{"read from the device", strings.Repeat("x", 6000) + "\n", []string{"/dev/stdin"}, cli.ExitBadInput, "0 of 1 records acked"},
		{"with another delimiter", "a;b" + strings.Repeat("x", 6000) + "\nc;d" + controlD + controlD, []string{"-D", ";", "--on-bad-input", "skip"}, cli.ExitBadInput, "2 of 3 records acked"},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := openWindow(t, nil, append([]string{"produce", "typed", "-b", broker.Addr()}, test.args...)...)
			for line := range strings.SplitAfterSeq(test.typed, "\n") {
				w.enter(line) // one by one, because a full terminal accepts no second line
			}
			code := w.code()
			w.await("the summary", func() bool { return strings.Contains(w.screen(), " unknown") })
			screen := w.screen()
			if code != test.code || !strings.Contains(screen, test.acked) {
				t.Errorf("exit code %d, want %d and %q; the terminal shows\n%.500s", code, test.code, test.acked, screen[max(0, len(screen)-500):])
			}
			if cause := "4,095 bytes, the length at which a terminal truncates"; strings.Contains(screen, cause) != (test.code == cli.ExitBadInput) {
				t.Errorf("whether it says %q is wrong", cause)
			}
		})
	}
}

func TestNoProgressIsWrittenOverWhatSomebodyTypes(t *testing.T) {
	broker := startBroker(t)
	w := openWindow(t, nil, "produce", "orders", "-b", broker.Addr())
	w.enter("one\ntwo\n")
	waitForTwoRecords(t, broker.Addr()) // takes longer than the delay of the progress line
	w.enter("three")
	if screen := w.screen(); strings.Contains(screen, "in flight") || !strings.Contains(screen, "Ctrl-D") {
		t.Errorf("want what ends the input, and no progress; the terminal shows %q", screen)
	}
	w.enter("\n" + controlD)
	if code := w.code(); code != cli.ExitOK {
		t.Errorf("exit code %d; the terminal shows %q", code, w.screen())
	}
}

func TestWhatWasReadArrivesAlthoughTheWindowIsClosed(t *testing.T) {
	broker := startBroker(t)
	stdout, err := os.Create(filepath.Join(t.TempDir(), "summary"))
	if err != nil {
		t.Fatal(err)
	}
	defer stdout.Close()
	w := openWindow(t, stdout, "produce", "orders", "-b", broker.Addr(), "--summary", "json", "--linger", "1m")
	for i := range 10 {
		w.enter(fmt.Sprintf("line %d\n", i))
	}
	w.terminal.Close()
	w.keyboard.Close()
	if code := w.code(); code != cli.ExitInterrupted {
		t.Errorf("exit code %d, want %d", code, cli.ExitInterrupted)
	}
	text, _ := os.ReadFile(stdout.Name())
	var summary struct{ Accepted, Acked int }
	// When the signal comes, up to three lines may be read ahead, and one may be on its way to the producer.
	if err := json.Unmarshal(text, &summary); err != nil || summary.Acked != summary.Accepted || summary.Acked < 6 {
		t.Errorf("summary %q (%v), want 6 records or more accepted, all acked", text, err)
	}
}

// The command has another controlling terminal or none, so no SIGHUP arrives. A FIFO delays its first read until the terminal is closed.
func TestAClosedTerminalIsNotTheEndOfInput(t *testing.T) {
	broker := startBroker(t)
	keyboard, terminal := openTerminal(t)
	fifo := filepath.Join(t.TempDir(), "fifo")
	if err := unix.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := command(t, "produce", "orders", fifo, "-", "-b", broker.Addr())
	cmd.Stdin = terminal
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	first, err := os.OpenFile(fifo, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprint(first, "one\ntwo\n")
	waitForTwoRecords(t, broker.Addr())
	fmt.Fprint(keyboard, "discarded\n")
	keyboard.Close()
	first.Close()
	if cmd.Wait(); cmd.ProcessState.ExitCode() != cli.ExitInterrupted {
		t.Errorf("exit code %d, want %d", cmd.ProcessState.ExitCode(), cli.ExitInterrupted)
	}
}

func TestUnderNohupAClosedWindowEndsNothing(t *testing.T) {
	broker := startBroker(t)
	direct := command(t, "produce", "orders", "-b", broker.Addr())
	cmd := exec.CommandContext(t.Context(), "sh", append([]string{"-c", `trap "" HUP; exec "$@"`, "sh"}, direct.Args...)...)
	cmd.Env = direct.Env
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	fmt.Fprint(stdin, "one\ntwo\n")
	waitForTwoRecords(t, broker.Addr())
	cmd.Process.Signal(syscall.SIGHUP)
	fmt.Fprint(stdin, "three\n")
	stdin.Close()
	if err := cmd.Wait(); err != nil || !strings.Contains(stderr.String(), "3 of 3 records acked") {
		t.Errorf("%v: %s", err, &stderr)
	}
}

func startBroker(t *testing.T) *embedded.Broker {
	t.Helper()
	broker, err := embedded.Open(embedded.Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { broker.Close() })
	return broker
}
