// Package java drives Kafka's own producer. It runs in a process of its own, in which a small Java program (Bench.java)
// sends loads as package drive does in Go. This package installs, starts and controls the program. The CPU time is that
// of the process between the first and the last record, including the threads of the virtual machine. The start, and the
// compilation of frequently used code, mostly come before that.
package java

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/bench/internal/client"
	"github.com/omnibus-kafka/omnibus/bench/internal/drive"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
)

// Contender returns Kafka's own producer.
func Contender(ctx context.Context) drive.Contender {
	return drive.Contender{
		Factory: client.Factory{Name: "java", Version: clientVersion(), Transacts: true, Declines: declines, Differences: []client.SettingDifference{
			{Setting: "batches", Why: "takes the memory of a whole batch for each partition, so they are set as large as came out best"},
			{Setting: "heap objects", Why: "are not counted"},
			{Setting: "CPU time", Why: "is known to 10 ms"},
		}, Defaults: "acks=all, idempotence, no compression, linger 5 ms, batches of 16 KiB"},
		Missing: missingPrerequisite(ctx),
		Start:   start,
	}
}

func declines(w workload.Workload) string {
	switch {
	case w.Steady:
		return "a run at such a rate is over before a JVM is warm"
	case w.Closures:
		return "it is not measured with closures"
	}
	return ""
}

// warmUpFactor is how much longer than a Go client this one warms up, because its code is compiled while it runs.
const warmUpFactor = 5

// process is the running Java program.
type process struct {
	cmd        *exec.Cmd
	in         io.WriteCloser
	out        *bufio.Scanner
	complaints bytes.Buffer
	dir        string // the program's files
}

func start(ctx context.Context, t client.Target) (drive.Driver, error) {
	classPath, err := install(ctx)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "bench-java-")
	if err != nil {
		return nil, err
	}
	p := &process{dir: dir}
	if err := p.launch(ctx, classPath, t); err != nil {
		os.RemoveAll(dir)
		return nil, err
	}
	return p, nil
}

// launch writes the payloads and settings and starts the virtual machine. It uses the default settings except for the
// maximum heap size, which would otherwise depend on the machine.
func (p *process) launch(ctx context.Context, classPath string, t client.Target) error {
	f := inputFilesIn(p.dir)
	if err := f.write(t); err != nil {
		return err
	}
	p.cmd = exec.CommandContext(ctx, "java", "-Xmx1g", "-cp", classPath, mainClass, f.settings)
	p.cmd.Stderr = &p.complaints
	out, err := p.cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if p.in, err = p.cmd.StdinPipe(); err != nil {
		return err
	}
	p.out = bufio.NewScanner(out)
	return p.cmd.Start()
}

func (p *process) WarmUp(_ context.Context, span time.Duration) (rate float64, err error) {
	words, err := p.sendCommand("warm", warmUpFactor*span.Milliseconds(), "rate")
	if err != nil {
		return 0, fmt.Errorf("warm-up: %w", err)
	}
	return strconv.ParseFloat(words[0], 64)
}

func (p *process) Drive(_ context.Context, records int) (drive.Measurements, error) {
	pid := strconv.Itoa(p.cmd.Process.Pid)
	userBefore, systemBefore, err := drive.CPUTime(pid)
	if err != nil {
		return drive.Measurements{}, err
	}
	words, err := p.sendCommand("drive", int64(records), "done")
	if err != nil {
		return drive.Measurements{}, err
	}
	userAfter, systemAfter, err := drive.CPUTime(pid)
	if err != nil {
		return drive.Measurements{}, err
	}
	f := drive.Measurements{
		User: userAfter - userBefore, System: systemAfter - systemBefore,
		Mallocs: -1, HeapBytes: -1, PeakRSSBytes: drive.PeakRSS(pid),
	}
	var times []time.Duration
	for _, word := range words {
		nanos, err := strconv.ParseInt(word, 10, 64)
		if err != nil {
			return drive.Measurements{}, err
		}
		times = append(times, time.Duration(nanos))
	}
	f.Elapsed = times[0]
	if len(times) == 6 {
		f.Latency = &drive.Latency{P50: times[1], P90: times[2], P99: times[3], P999: times[4], Max: times[5]}
	}
	return f, nil
}

// sendCommand sends a command to the program. The first word of the response must be want; sendCommand returns the words after it.
func (p *process) sendCommand(order string, n int64, want string) ([]string, error) {
	if _, err := fmt.Fprintln(p.in, order, n); err != nil {
		return nil, p.withStderr(err)
	}
	if !p.out.Scan() {
		return nil, p.withStderr(errors.Join(errors.New("the program has ended"), p.out.Err()))
	}
	os.RemoveAll(p.dir) // the program has read its files, and may be killed without Close
	words := strings.Fields(p.out.Text())
	if len(words) < 2 || words[0] != want {
		return nil, p.withStderr(fmt.Errorf("%s was answered with %q", order, p.out.Text()))
	}
	return words[1:], nil
}

// withStderr adds the error output of the program to err. It ends the program.
func (p *process) withStderr(err error) error {
	p.cmd.Process.Kill()
	p.cmd.Wait() // waits for the rest of the output
	return fmt.Errorf("%w\n%s", err, p.complaints.Bytes())
}

// Close lets the program end by itself.
func (p *process) Close() error {
	defer os.RemoveAll(p.dir)
	p.in.Close()
	if p.cmd.ProcessState != nil {
		return nil
	}
	return p.cmd.Wait()
}
