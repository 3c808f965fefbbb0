package test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/sim/restartsim"
)

const (
	// resumeRate is the number of records per second of a process, so that some are on their way when it is killed.
	resumeRate = 2000
	// fileLives is the number of processes in a row that send the same file.
	fileLives = 5
)

// resumed is a file for each topic, which grows and which `omnibus produce --resume` sends.
type resumed struct {
	program string
	brokers []string
	files   []*sentFile
	lives   int
}

// sentFile is the file of a topic.
type sentFile struct {
	topic, path string
	wrote       []restartsim.WrittenRecord // by line
	keyless     bool                       // a process ignored keys, and the file may have kept that rule
	behind      bool                       // the last process did not reach the end
	history     []string                   // of its processes, for a failure
}

func newResumed(t *testing.T, program string, brokers []string, kind string, n int) *resumed {
	r, dir := &resumed{program: program, brokers: brokers}, t.TempDir()
	for _, topic := range topicsOf(kind, n) {
		r.files = append(r.files, &sentFile{topic: topic, path: filepath.Join(dir, topic+".txt")})
	}
	return r
}

func (r *resumed) topics() (topics []string) {
	for _, f := range r.files {
		topics = append(topics, f.topic)
	}
	return topics
}

// next returns the file of the next process.
func (r *resumed) next(life *restartsim.Process) *sentFile {
	r.lives++
	f := r.files[r.lives/fileLives%len(r.files)]
	f.keyless = f.keyless || life.Settings["partitioner.ignore.keys"] == "true"
	return f
}

// used returns the files that have lines.
func (r *resumed) used() []*sentFile {
	return slices.DeleteFunc(slices.Clone(r.files), func(f *sentFile) bool { return len(f.wrote) == 0 })
}

// envelopeFlags returns the flags for a file of envelopes, some of which are too large.
func (f *sentFile) envelopeFlags() []string {
	return []string{"--format", "envelope", "--keep-partition", "--on-bad-input", "dlq", "--dlq", f.path + ".failed"}
}

func (r *resumed) live(t *testing.T, life *restartsim.Process, run func(*exec.Cmd)) {
	t.Helper()
	f, lines := r.next(life), resumeRate
	if f.behind {
		lines /= 20
	}
	var text bytes.Buffer
	for n := range lines {
		record := nthRecord(life, n)
		fmt.Fprintf(&text, `{"value":%q`, valueOf(len(f.wrote), record.Size))
		if record.Key != "" {
			fmt.Fprintf(&text, `,"key":%q`, record.Key)
		}
		if record.Partition > 0 {
			fmt.Fprintf(&text, `,"partition":%d`, record.Partition-1)
		}
		text.WriteString("}\n")
		f.wrote = append(f.wrote, restartsim.WrittenRecord{Topic: f.topic, Key: record.Key, Partition: record.Partition - 1, Size: record.Size, Stored: true})
	}
	f.append(t, text.Bytes())
	flags := slices.Concat(f.envelopeFlags(), setFlags(life.Settings), []string{"--rate", fmt.Sprintf("%d/s", resumeRate)})
	code := r.send(t, f, run, flags, codeSignal, codeInterrupted, 0, codeNotWritten, codeBadInput)
	f.behind = code == codeSignal || code == codeInterrupted
}

func (r *resumed) finish(t *testing.T) (records int) {
	t.Helper()
	for _, f := range r.used() {
		r.send(t, f, func(cmd *exec.Cmd) { cmd.Run() }, f.envelopeFlags(), 0, codeNotWritten, codeBadInput)
		records += r.judge(t, f)
	}
	return records
}

// judge checks the topic of a file. A file keeps each key in one partition, whatever changes.
func (r *resumed) judge(t *testing.T, f *sentFile) (records int) {
	t.Helper()
	failed, _ := os.ReadFile(f.path + ".failed") // without the file, refused records count as lost
	refused := numbersIn(failed)
	for number := range refused {
		// A line that was too large for one run may fit the next one: see "The state" in docs/files.md.
		if w := &f.wrote[number]; w.Size == restartsim.Wide {
			w.Stored, refused[number] = false, false
		}
	}
	keyMoves := func(string) int { return 0 }
	if f.keyless {
		keyMoves = nil
	}
	failedBefore := t.Failed()
	records = judgeLives(t, r.brokers, []string{f.topic}, f.wrote, refused, keyMoves)
	if t.Failed() && !failedBefore {
		t.Logf("the processes of %s:\n%s", f.topic, strings.Join(f.history, "\n"))
	}
	return records
}

// Exit codes of the command.
const (
	codeSignal      = -1
	codeNotWritten  = 2
	codeNothing     = 3
	codeBadInput    = 4
	codeInterrupted = 130
)

// send makes a process that sends the rest of a file, and calls run. The exit code must be one of those allowed.
func (r *resumed) send(t *testing.T, f *sentFile, run func(*exec.Cmd), flags []string, allowed ...int) (code int) {
	t.Helper()
	args := []string{"produce", f.topic, f.path, "--brokers", strings.Join(r.brokers, ","), "--resume"}
	cmd, said := exec.CommandContext(t.Context(), r.program, append(args, flags...)...), new(tailWriter)
	cmd.Stderr = said
	run(cmd)
	if code = cmd.ProcessState.ExitCode(); code == codeNothing && !strings.Contains(said.String(), "gave up") {
		code = codeNotWritten // only records that are too large were left
	}
	bookmark, _ := os.ReadFile(f.path + ".omnibus")
	report := fmt.Sprintf("%v: exit code %d:\n%s\nthe bookmark: %s", cmd, code, said, bookmark)
	f.history = append(f.history, report)
	if !slices.Contains(allowed, code) {
		t.Error(report)
	}
	return code
}

func (f *sentFile) append(t *testing.T, text []byte) {
	t.Helper()
	file, err := os.OpenFile(f.path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err == nil {
		defer file.Close()
		_, err = file.Write(text)
	}
	if err != nil {
		t.Error(err)
	}
}
