package upgrade

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/omnibus-kafka/omnibus"
)

const (
	fileLines = 8000
	// fileAdded is the number of lines that are added before the command continues.
	fileAdded = 500
	// fileLarge is a line that does not fit into buffer.memory. It is refused while earlier ones are on their way.
	fileLarge = 6000
	// fileRotated is the first line after the rotation of a log.
	fileRotated = 7000
)

// lineRecord returns the record of the i-th line. One of three lines has no key.
func lineRecord(i int) omnibus.Record {
	r := omnibus.Record{Topic: "orders", Value: fmt.Append(nil, i)}
	if i%3 > 0 {
		r.Key = fmt.Append(nil, i%40)
	}
	return r
}

func lines(from, to int) string {
	var text strings.Builder
	for i := from; i < to; i++ {
		r := lineRecord(i)
		fmt.Fprintf(&text, "%s:%s\n", r.Key, r.Value)
	}
	return text.String()
}

// topicsWithout returns the expected topics if one line is missing. -1 stands for none.
func topicsWithout(line int) Topics {
	topics := Topics{"orders": make([][]string, 3)}
	for i := range fileLines + fileAdded {
		if i != line {
			topics.Put(lineRecord(i), uint64(i)+1)
		}
	}
	return topics
}

func appendTo(t *testing.T, dir, name, text string) {
	t.Helper()
	file, err := os.OpenFile(filepath.Join(dir, name), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	_, err = file.WriteString(text)
	if err := errors.Join(err, file.Close()); err != nil {
		t.Fatal(err)
	}
}

func rename(t *testing.T, dir, from, to string) {
	t.Helper()
	if err := os.Rename(filepath.Join(dir, from), filepath.Join(dir, to)); err != nil {
		t.Fatal(err)
	}
}

var released = flag.String("released", "", "with -update: the `path` of an earlier version of the command, from which samples are made")

// buildCommand builds the command. OMNIBUS_TEST_COMMAND names another build.
func buildCommand(t *testing.T) string {
	t.Helper()
	if program := os.Getenv("OMNIBUS_TEST_COMMAND"); program != "" {
		return program
	}
	program := filepath.Join(t.TempDir(), "omnibus")
	build := exec.CommandContext(t.Context(), "go", "build", "-o", program, "./cmd/omnibus")
	build.Dir = filepath.Join("..", "..") // its go.mod has the command's dependencies
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", build, err, out)
	}
	return program
}

// produce returns the command that sends a file.
func produce(program, broker, file string, flags ...string) *exec.Cmd {
	return exec.Command(program, append([]string{
		"produce", "orders", file, "--brokers", broker, "--key-separator", ":", "--empty-null", "--resume",
		"--on-bad-input", "dlq", "--dlq", "failed.ndjson",
	}, flags...)...)
}

var smallBatches = []string{"--batch-size", "400", "-X", "omnibus.batch.size.max=400"}

// produceSlowly is like produce, with small batches.
func produceSlowly(program, broker, file string, flags ...string) *exec.Cmd {
	return produce(program, broker, file, append(flags, smallBatches...)...)
}

func TestFilesThatAnEarlierVersionBeganAreSentOnce(t *testing.T) {
	program := buildCommand(t)
	goOnWithFile(t, program)
	goOnWithLog(t, program)
	goOnWithList(t, program)
	t.Run("after a start with another partitioner", func(t *testing.T) { goOnAfterWrongRule(t, program) })
}

// goOnAfterWrongRule follows the advice for a bookmark that lacks the partitioning rule.
func goOnAfterWrongRule(t *testing.T, program string) {
	dir, broker := Open(t, filepath.Join("testdata", "resume-1.zip"))
	appendTo(t, dir, "lines.txt", lines(fileLines, fileLines+fileAdded))
	run := func(flags ...string) (string, error) {
		cmd := produce(program, broker.Addr(), "lines.txt", flags...)
		cmd.Dir = dir
		said, err := cmd.CombinedOutput()
		return string(said), err
	}
	for range 2 {
		said, err := run("-X", "partitioner.ignore.keys=true")
		if first, _, _ := strings.Cut(said, "older copy"); err == nil || !strings.Contains(first, "partitioner settings of the earlier run") {
			t.Errorf("with ignored keys: %v:\n%s", err, said)
		}
	}
	if said, err := run(); err != nil {
		t.Errorf("with the earlier settings: %v:\n%s", err, said)
	}
	topicsWithout(fileLarge).Compare(t, broker)
	if said, err := run("-X", "partitioner.ignore.keys=true"); err != nil || !strings.Contains(said, "earlier run used the partitioner java") {
		t.Errorf("the rule was not saved: %v:\n%s", err, said)
	}
}

func goOnWithFile(t *testing.T, program string) {
	t.Helper()
	if *update {
		Add(t, &Program{
			Kind: "resume", Records: fileLines, Topics: map[string]int32{"orders": 3},
			Command: func(dir, broker string) *exec.Cmd {
				large := ":" + strings.Repeat("large", 25_000) + "\n"
				appendTo(t, dir, "lines.txt", lines(0, fileLarge)+large+lines(fileLarge+1, fileLines))
				return produceSlowly(cmp.Or(*released, program), broker, "lines.txt", "-X", "buffer.memory=100000")
			},
		})
	}
	for _, sample := range Samples(t, "resume") {
		t.Run(filepath.Base(sample), func(t *testing.T) {
			dir, broker := Open(t, sample)
			appendTo(t, dir, "lines.txt", lines(fileLines, fileLines+fileAdded))
			cmd := produce(program, broker.Addr(), "lines.txt")
			want := 0
			if letters, _ := os.ReadFile(filepath.Join(dir, "failed.ndjson")); len(letters) == 0 { // killed before it rejected the large line
				cmd.Args, want = append(cmd.Args, "-X", "buffer.memory=100000"), 4
			}
			cmd.Dir = dir
			if said, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != want {
				t.Errorf("%v, want exit code %d:\n%s", err, want, said)
			}
			topicsWithout(fileLarge).Compare(t, broker)
		})
	}
}

// goOnWithList tests several files, of which one is empty. Before the command continues, the first one is deleted, and a new one
// takes its place in the list.
func goOnWithList(t *testing.T, program string) {
	t.Helper()
	if *update {
		Add(t, &Program{
			Kind: "list", Records: fileLines, Topics: map[string]int32{"orders": 3},
			Command: func(dir, broker string) *exec.Cmd {
				appendTo(t, dir, "a.txt", lines(0, 1000))
				appendTo(t, dir, "b.txt", "")
				appendTo(t, dir, "c.txt", lines(1000, fileRotated))
				appendTo(t, dir, "d.txt", lines(fileRotated, fileLines))
				return produceSlowly(cmp.Or(*released, program), broker, "a.txt", "b.txt", "c.txt", "d.txt")
			},
		})
	}
	for _, sample := range Samples(t, "list") {
		t.Run(filepath.Base(sample), func(t *testing.T) {
			dir, broker := Open(t, sample)
			if err := os.Remove(filepath.Join(dir, "a.txt")); err != nil {
				t.Fatal(err)
			}
			appendTo(t, dir, "b.txt", lines(fileLines, fileLines+fileAdded))
			cmd := produce(program, broker.Addr(), "b.txt", "d.txt", "c.txt")
			cmd.Dir = dir
			if said, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%v:\n%s", err, said)
			}
			topicsWithout(-1).Compare(t, broker)
		})
	}
}

// goOnWithLog tests a log that was rotated before the process died. Both files have unsent lines. Before the command continues,
// the log is rotated again.
func goOnWithLog(t *testing.T, program string) {
	t.Helper()
	if *update {
		Add(t, &Program{
			Kind: "follow", Records: fileLines, Topics: map[string]int32{"orders": 3},
			Command: func(dir, broker string) *exec.Cmd {
				appendTo(t, dir, "app.log", lines(0, fileRotated))
				return produceSlowly(cmp.Or(*released, program), broker, "app.log", "--follow")
			},
			Halfway: func(dir string) {
				rename(t, dir, "app.log", "app.log.1")
				appendTo(t, dir, "app.log", lines(fileRotated, fileLines))
			},
		})
	}
	for _, sample := range Samples(t, "follow") {
		t.Run(filepath.Base(sample), func(t *testing.T) {
			dir, broker := Open(t, sample)
			appendTo(t, dir, "app.log", lines(fileLines, fileLines+fileAdded/2))
			rename(t, dir, "app.log.1", "app.log.2")
			rename(t, dir, "app.log", "app.log.1")
			appendTo(t, dir, "app.log", lines(fileLines+fileAdded/2, fileLines+fileAdded))
			cmd := produce(program, broker.Addr(), "app.log", "--follow")
			var said strings.Builder
			cmd.Dir, cmd.Stderr = dir, &said
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			defer cmd.Process.Kill() // in case the test fails before the signal
			Await(t, broker, fileLines+fileAdded)
			cmd.Process.Signal(syscall.SIGTERM)
			if err := cmd.Wait(); err != nil {
				t.Errorf("%v:\n%s", err, said.String())
			}
			topicsWithout(-1).Compare(t, broker)
		})
	}
}
