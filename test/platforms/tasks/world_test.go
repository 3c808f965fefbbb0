package tasks

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// world is a folder, a broker, and a consumer that is not ours.
type world struct {
	*testing.T
	program, broker string

	mu     sync.Mutex
	values []string // of the topic t
}

func newWorld(t *testing.T) *world {
	if testing.Short() {
		t.Skip("it starts many processes")
	}
	t.Parallel()
	w := &world{T: t, program: os.Getenv("OMNIBUS_TEST_COMMAND")}
	if w.program == "" {
		w.program = filepath.Join(t.TempDir(), "omnibus.exe")
		if out, err := exec.Command("go", "-C", "../../..", "build", "-o", w.program, "./cmd/omnibus").CombinedOutput(); err != nil {
			t.Fatalf("build the command: %v\n%s", err, out)
		}
	}
	return w
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

// serve starts the embedded broker with the topic t, which has one partition, and consumes it.
func (w *world) serve() {
	serve := exec.Command(w.program, "serve", "--listen", "127.0.0.1:0", "--data", w.TempDir(), "--no-sync")
	stdout, err := serve.StdoutPipe()
	w.must(err)
	w.start(serve)
	addr, err := bufio.NewReader(stdout).ReadString('\n')
	w.must(err)
	w.broker = strings.TrimSpace(addr)
	w.run("topic", "create", "t", "--partitions", "1", "--brokers", w.broker)

	client, err := kgo.NewClient(kgo.SeedBrokers(w.broker), kgo.ConsumeTopics("t"))
	w.must(err)
	w.Cleanup(client.Close)
	go func() {
		for fetches := (kgo.Fetches{}); !fetches.IsClientClosed(); fetches = client.PollFetches(context.Background()) {
			w.mu.Lock()
			fetches.EachRecord(func(r *kgo.Record) { w.values = append(w.values, string(r.Value)) })
			w.mu.Unlock()
		}
	}()
}

// start starts a process, and returns a function that kills it.
func (w *world) start(process *exec.Cmd) (kill func()) {
	var stderr bytes.Buffer
	process.Stderr = &stderr
	w.must(process.Start())
	kill = sync.OnceFunc(func() {
		process.Process.Kill()
		process.Wait()
		if stderr.Len() > 0 {
			w.Logf("%s: %s", process.Args[1:], &stderr)
		}
	})
	w.Cleanup(kill)
	return kill
}

// run runs the command, which must succeed, and returns its output.
func (w *world) run(args ...string) string {
	w.Helper()
	var stderr bytes.Buffer
	process := exec.Command(w.program, args...)
	process.Stderr = &stderr
	out, err := process.Output()
	if err != nil {
		w.Fatalf("%s: %v\n%s", args, err, &stderr)
	}
	return string(out)
}

func (w *world) consumed() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.values
}

// await waits until the topic has so many records.
func (w *world) await(count int) {
	w.Helper()
	testutil.Eventually(w, fmt.Sprint("the topic has ", count, " records"), func() bool { return len(w.consumed()) >= count })
}

// all returns the records of the topic. It finds the end by a record of its own.
func (w *world) all() []string {
	w.Helper()
	last := filepath.Join(w.TempDir(), "last")
	w.must(os.WriteFile(last, []byte("end\n"), 0o600))
	w.run("produce", "t", last, "--brokers", w.broker)
	var values []string
	testutil.Eventually(w, "the last record is consumed", func() bool {
		values = w.consumed()
		return len(values) > 0 && values[len(values)-1] == "end"
	})
	return values[:len(values)-1]
}

// wantNumbers checks that the topic has the numbers below count, once and in order.
func (w *world) wantNumbers(count int) {
	w.Helper()
	values := w.all()
	for i, value := range values {
		if value != strconv.Itoa(i) {
			w.Fatalf("record %d is %q", i, value)
		}
	}
	if len(values) != count {
		w.Errorf("%d records, want %d", len(values), count)
	}
}

// numbers returns the lines with the numbers from one up to another.
func numbers(from, to int) (text []byte) {
	for i := from; i < to; i++ {
		text = fmt.Appendf(text, "%d\n", i)
	}
	return text
}

// rounds is the number of kills and rotations.
func (w *world) rounds() int {
	n, err := strconv.Atoi(cmp.Or(os.Getenv("OMNIBUS_TEST_KILLS"), "4"))
	w.must(err)
	return n
}
