package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/embedded"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// asCommandVariable is an environment variable with which the test binary runs as the command.
const asCommandVariable = "OMNIBUS_TEST_AS_COMMAND"

func TestMain(m *testing.M) {
	if os.Getenv(asCommandVariable) != "" {
		os.Exit(run())
	}
	os.Exit(m.Run())
}

// command returns the program as a separate process, without a cluster in its environment.
func command(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0], args...)
	cmd.Env = append(os.Environ(), asCommandVariable+"=1", "OMNIBUS_BROKERS=", "XDG_DATA_HOME="+t.TempDir())
	return cmd
}

// execute runs a command until it ends.
func execute(t *testing.T, stdin string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	cmd := command(t, args...)
	var out, errors bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &out, &errors
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), out.String(), errors.String()
}

func TestExitCodesReachTheShell(t *testing.T) {
	dir := t.TempDir()
	for _, test := range []struct {
		args       []string
		stdin      string
		code       int
		out, stder string
	}{
		{[]string{"version"}, "", cli.ExitOK, "omnibus ", ""},
		{[]string{"help", "exit-codes"}, "", cli.ExitOK, "130", ""},
		{[]string{"produce", "--help"}, "", cli.ExitOK, "--brokers", ""},
		{[]string{"nonsense"}, "", cli.ExitUsage, "", "nonsense"},
		{[]string{"produce"}, "", cli.ExitUsage, "", "produce --help"},
		{[]string{"produce", "orders"}, "a\n", cli.ExitUsage, "", "--embedded"},
		{[]string{"produce", "orders", "--embedded", "--data", dir}, "a\nb\n", cli.ExitOK, "", "2 of 2 records acked"},
		{[]string{"produce", "orders", "--embedded", "--data", dir, "-K", ":"}, "a\n", cli.ExitBadInput, "", "separator"},
		{[]string{"produce", "orders", "-b", "127.0.0.1:1", "-X", "max.block.ms=200"}, "a\n", cli.ExitFatal, "", "gave up"},
		{[]string{"consume", "orders", "--embedded", "--data", dir, "--from-beginning", "--exit-at-end", "--max", "1"}, "", cli.ExitOK, "\n", ""},
	} {
		code, stdout, stderr := execute(t, test.stdin, test.args...)
		if code != test.code || !strings.Contains(stdout, test.out) || !strings.Contains(stderr, test.stder) {
			t.Errorf("%q: code %d, want %d\nstandard output, which should say %q:\n%s\nstandard error, which should say %q:\n%s",
				test.args, code, test.code, test.out, stdout, test.stder, stderr)
		}
	}
}

// TestTimeZonesNeedNoFilesOfTheSystem checks the linked packages, because machines without time zones are rare.
func TestTimeZonesNeedNoFilesOfTheSystem(t *testing.T) {
	linked, err := exec.Command("go", "list", "-deps", ".").Output()
	if err != nil || !strings.Contains(string(linked), "\ntime/tzdata\n") {
		t.Errorf("time/tzdata is not linked (%v)", err)
	}
}

// A dependency that looks up methods by reflection makes the linker keep all exported ones, which adds 7 MB. Cobra's templates are
// linked only then. go build -ldflags=-dumpdep shows the cause.
func TestTheLinkerRemovesUnusedMethods(t *testing.T) {
	program, err := os.ReadFile(os.Args[0])
	if err != nil {
		t.Fatal(err)
	}
	for method, wanted := range map[string]bool{"ExecuteC": true, "SetUsageTemplate": false} {
		if linked := bytes.Contains(program, []byte("cobra.(*Command)."+method+"\x00")); linked != wanted {
			t.Errorf("%s is linked: %t, want %t", method, linked, wanted)
		}
	}
}

func TestWhatTheSummaryCallsAckedSurvivesKill9(t *testing.T) {
	dir := t.TempDir()
	const rounds, lines = 5, 200
	for round := range rounds {
		input, feed := io.Pipe()
		cmd := command(t, "produce", "orders", "--embedded", "--data", dir)
		cmd.Stdin = input
		stderr, err := cmd.StderrPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		go func() {
			for i := range lines {
				fmt.Fprintf(feed, "round %d line %d\n", round, i)
			}
			feed.Close()
		}()
		scanner := bufio.NewScanner(stderr)
		for scanner.Scan() && !strings.Contains(scanner.Text(), "200 of 200 records acked") {
			t.Log(scanner.Text())
		}
		cmd.Process.Kill()
		cmd.Wait()
	}
	code, stdout, stderr := execute(t, "", "consume", "orders", "--embedded", "--data", dir, "--from-beginning", "--exit-at-end")
	if code != cli.ExitOK {
		t.Fatalf("consume: code %d: %s", code, stderr)
	}
	seen := make(map[string]bool)
	for line := range strings.Lines(stdout) {
		seen[line] = true
	}
	if len(seen) != rounds*lines {
		t.Errorf("%d different lines are there, want %d", len(seen), rounds*lines)
	}
}

func TestAnInterruptIsAnsweredByTheSummaryAndExit130(t *testing.T) {
	broker, err := embedded.Open(embedded.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	cmd := command(t, "produce", "orders", "-b", broker.Addr(), "--summary", "json")
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	defer stdin.Close()
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	fmt.Fprint(stdin, "one\ntwo\nunfinished")
	waitForTwoRecords(t, broker.Addr())
	cmd.Process.Signal(syscall.SIGINT)
	cmd.Wait()
	if code := cmd.ProcessState.ExitCode(); code != cli.ExitInterrupted {
		t.Errorf("exit code %d, want %d\n%s", code, cli.ExitInterrupted, &stderr)
	}
	var summary struct{ Read, Acked int }
	if err := json.Unmarshal(stdout.Bytes(), &summary); err != nil || summary.Acked != 2 || summary.Read != 2 {
		t.Errorf("summary %q (%v), want two read and acked", &stdout, err)
	}
}

// waitForTwoRecords waits until the topic "orders" has two records. The topic may not exist yet.
func waitForTwoRecords(t *testing.T, addr string) {
	t.Helper()
	testutil.Eventually(t, "two records have arrived", func() bool {
		_, stdout, _ := execute(t, "", "consume", "orders", "-b", addr, "--from-beginning", "--exit-at-end")
		return strings.Count(stdout, "\n") == 2
	})
}

func TestASecondInterruptEndsAtOnce(t *testing.T) {
	t.Parallel()
	cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("orders", 1))
	hung := cluster.Swallow(kafkatest.Produce, kafkatest.Always)
	cmd := command(t, "produce", "orders", "-b", cluster.Brokers()[0])
	cmd.Stdin = strings.NewReader("gets no answer\n")
	stderr, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	testutil.Eventually(t, "the record is sent", func() bool { return hung.Hits() > 0 })
	cmd.Process.Signal(syscall.SIGINT)
	said := bufio.NewScanner(stderr)
	for said.Scan() && !strings.Contains(said.Text(), "interrupt again") {
		t.Log(said.Text())
	}
	cmd.Process.Signal(syscall.SIGINT)
	for said.Scan() {
		if strings.Contains(said.Text(), "records acked") {
			t.Errorf("it went on to its summary: %s", said.Text())
		}
	}
	cmd.Wait()
	if code := cmd.ProcessState.ExitCode(); code != cli.ExitInterrupted {
		t.Errorf("exit code %d, want %d", code, cli.ExitInterrupted)
	}
}

func TestAClosedStandardOutputDoesNotKillTheCommand(t *testing.T) {
	dir := t.TempDir()
	lines := strings.Repeat(strings.Repeat("x", 1000)+"\n", 2000)
	if code, _, stderr := execute(t, lines, "produce", "orders", "--embedded", "--data", dir); code != cli.ExitOK {
		t.Fatalf("produce: code %d: %s", code, stderr)
	}
	cmd := command(t, "consume", "orders", "--embedded", "--data", dir, "--from-beginning")
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	io.ReadFull(stdout, make([]byte, 100))
	stdout.Close()
	cmd.Wait()
	if code := cmd.ProcessState.ExitCode(); code != cli.ExitOK {
		t.Errorf("exit code %d, want 0", code)
	}
}
