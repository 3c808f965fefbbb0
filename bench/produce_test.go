//go:build perf

package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/bench/internal/drive"
	"github.com/omnibus-kafka/omnibus/bench/internal/nullack"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// The comparison of `omnibus produce` with the library.
const (
	commandRounds    = 10
	commandRoundsMax = 40        // on a busy machine
	commandLines     = 1_000_000 // in the file, which is passed commandTimes times
	commandTimes     = 2
	commandRecords   = commandTimes * commandLines
	commandRatioMin  = 0.5 // about 0.7 on an idle machine, less on a busy one
	commandTopic     = "lines"
	lineBytes        = 100

	// asLibraryVariable makes this test binary a program that sends the lines of a file with the library. The value is
	// the list of brokers.
	asLibraryVariable = "OMNIBUS_TEST_AS_LIBRARY"
)

func TestMain(m *testing.M) {
	if brokers := os.Getenv(asLibraryVariable); brokers != "" {
		if err := sendWithLibrary(brokers, os.Args[1]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	os.Exit(m.Run())
}

// TestPerfProduceFromAFileKeepsUpWithTheLibrary runs both in processes of their own, in turns, with the same broker, and
// compares the CPU time for each record. The library has the lines in memory when the measurement begins. For the command
// the whole process is measured.
//
// Wall time would depend on the machine: the command has one more busy goroutine, so it loses more when other programs run. CPU
// time also increases then, because the caches are shared. So the runs are short, so that some of them are hardly disturbed, and
// a bad ratio fails the test only if it persists over many rounds. A command that really costs more does so in all of them.
func TestPerfProduceFromAFileKeepsUpWithTheLibrary(t *testing.T) {
	broker, err := nullack.Listen(nullack.Config{Topics: []nullack.Topic{{Name: commandTopic, Partitions: 6}}})
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	address := broker.Addresses()[0]
	command, file := buildCommand(t), writeLines(t)
	args := append([]string{"produce", "-t", commandTopic, "-b", address, "--summary", "json"}, slices.Repeat([]string{file}, commandTimes)...)
	var library, produce []time.Duration
	for round := 0; round < commandRounds || round < commandRoundsMax && ratio(library, produce) < commandRatioMin; round++ {
		library = append(library, run(t, []string{asLibraryVariable + "=" + address}, os.Args[0], file))
		produce = append(produce, run(t, nil, command, args...))
		t.Logf("round %d: library %v, produce %v a record", round, library[round], produce[round])
	}

	share := ratio(library, produce)
	testutil.Goal(t, share >= commandRatioMin, "%.2f of the library's records for the same CPU time, want at least %.2f", share, commandRatioMin)
}

// ratio compares nearly the lowest value of each, because other work on the machine adds to a run. The minimum would be
// too sensitive to a single lucky run, and the median varies on a busy machine.
func ratio(library, produce []time.Duration) float64 {
	little := func(rounds []time.Duration) float64 {
		return slices.Sorted(slices.Values(rounds))[len(rounds)/8].Seconds()
	}
	return little(library) / little(produce)
}

// run runs a program and returns the CPU time for each record, without the time that the program reports for its preparations.
func run(t *testing.T, env []string, program string, args ...string) time.Duration {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Env = append(os.Environ(), env...)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	err := cmd.Run()
	var summary struct {
		Acked      int
		LoadingCPU time.Duration
	}
	if err == nil {
		err = json.Unmarshal(out.Bytes(), &summary)
	}
	if err != nil || summary.Acked != commandRecords {
		t.Fatalf("%s: %v, %d acked\n%s", filepath.Base(program), err, summary.Acked, &errs)
	}
	return (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime() - summary.LoadingCPU) / commandRecords
}

// sendWithLibrary sends the lines of a file as a user's program would, with a callback that checks each outcome.
func sendWithLibrary(brokers, file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	lines := bytes.Split(bytes.TrimSuffix(text, []byte{'\n'}), []byte{'\n'})
	user, system, err := drive.OwnCPUTime()
	if err != nil {
		return err
	}
	ctx := context.Background()
	p, err := omnibus.Open(ctx, omnibus.Config{Brokers: strings.Split(brokers, ",")})
	if err != nil {
		return err
	}
	failed := make(chan error, 1)
	callback := func(_ omnibus.Ack, err error) {
		if err != nil {
			select {
			case failed <- err:
			default:
			}
		}
	}
	for range commandTimes {
		for _, line := range lines {
			if err := p.EnqueueFunc(ctx, omnibus.Record{Topic: commandTopic, Value: line}, callback); err != nil {
				return err
			}
		}
	}
	if err := p.Close(); err != nil {
		return err
	}
	select {
	case err := <-failed:
		return err
	default:
	}
	return json.NewEncoder(os.Stdout).Encode(map[string]any{"acked": p.Stats().Acked, "loadingCPU": user + system})
}

// writeLines writes the input file.
func writeLines(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "lines")
	line := append(bytes.Repeat([]byte{'x'}, lineBytes), '\n')
	if err := os.WriteFile(path, bytes.Repeat(line, commandLines), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
