//go:build unix

package operators

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/journal"
)

const (
	// journalVariable makes the test binary a program with a journal. The value is a journalTask as JSON.
	journalVariable = "OMNIBUS_TEST_JOURNAL"
	journalBytesMax = 1 << 20
)

type journalTask struct {
	Brokers, Settings []string
	Journal           journal.Journal
}

// journalMain enqueues the lines of standard input until SIGTERM. At an empty line it waits until they are stored, and prints a
// byte.
func journalMain(text string) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	var task journalTask
	if err := json.Unmarshal([]byte(text), &task); err != nil {
		return err
	}
	config, _, err := omnibus.ParseProperties(strings.NewReader(strings.Join(task.Settings, "\n")))
	if err != nil {
		return err
	}
	config.Brokers, config.Journal, config.Logger = task.Brokers, &task.Journal, slog.Default()
	config.MaxBlock, config.CloseTimeout = time.Hour, time.Second
	p, err := omnibus.Open(context.Background(), config)
	if err != nil {
		return err
	}
	failed := make(chan error, 1)
	go func() { failed <- enqueueLines(p) }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}
	if err := p.Close(); err != nil {
		slog.Info("closed", "err", err) // records that wait or were rejected are the judge's concern
	}
	return nil
}

func enqueueLines(p *omnibus.Producer) error {
	ctx := context.Background()
	var deliveries []omnibus.Delivery
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		if fields := strings.Fields(input.Text()); len(fields) > 0 {
			d, err := p.Enqueue(ctx, omnibus.Record{Topic: fields[0], Key: []byte(fields[1]), Value: []byte(fields[2])})
			if err != nil {
				return err
			}
			deliveries = append(deliveries, d)
			continue
		}
		mark := "+"
		for _, d := range deliveries {
			if d.Stored(ctx) != nil { // with Spill, Kafka may reject a record before it is stored
				mark = "-"
			}
		}
		deliveries = nil
		fmt.Print(mark)
	}
	return errors.New("standard input has ended")
}

// journaled is a program with a journal.
type journaled struct {
	*run
	spill bool
	// silent is the address of a broker that never responds.
	silent string
	pipes  map[*exec.Cmd]pipes
}

type pipes struct {
	in  io.Writer
	out io.Reader
}

func openJournal(r *run) source {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	r.must(err)
	r.t.Cleanup(func() { listener.Close() })
	r.must(os.Mkdir(r.folder(r.site), 0o700))
	j := &journaled{run: r, spill: r.oneIn(4), silent: listener.Addr().String(), pipes: make(map[*exec.Cmd]pipes)}
	r.step("Spill %v", j.spill)
	return j
}

func (j *journaled) command(again bool) *exec.Cmd { return j.commandFor(j.brokers, again) }

func (j *journaled) commandFor(brokers []string, again bool) *exec.Cmd {
	options := journal.Journal{Dir: j.folder(j.site), BytesMax: journalBytesMax, Spill: j.spill, Again: again}
	task, err := json.Marshal(journalTask{brokers, j.settings, options})
	j.must(err)
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), journalVariable+"="+string(task))
	in, err := cmd.StdinPipe()
	j.must(err)
	out, err := cmd.StdoutPipe()
	j.must(err)
	j.pipes[cmd] = pipes{in, out}
	return cmd
}

// write hands the records to the site's process. Between two lives, it uses one that cannot reach Kafka.
func (j *journaled) write(records []*record) bool {
	p := j.site.process
	if p == nil {
		p = j.launch(j.commandFor([]string{j.silent}, false), false)
		defer j.end(syscall.SIGKILL)
	}
	var text []byte
	for _, r := range records {
		text = fmt.Appendln(text, r.topic, r.key, r.value)
	}
	pipes, mark := j.pipes[p.cmd], make(chan byte, 1)
	go func() {
		var response [1]byte
		pipes.in.Write(append(text, '\n')) // both fail if the process has exited
		pipes.out.Read(response[:])
		mark <- response[0]
	}()
	j.await("the journal takes the records", func() bool { return len(mark) > 0 })
	return <-mark == '+'
}

func (j *journaled) copy(from, to *site, what part, how manner) {
	j.copyFolder(from, to, what, how, func(name string) part {
		if strings.HasPrefix(filepath.Base(name), "marks") && filepath.Dir(name) == "." {
			return state
		}
		return data
	})
}

// startOver follows the advice for a folder in which a restore has left only the marks.
func (j *journaled) startOver(said string) bool {
	if !strings.Contains(said, "give the journal a folder of its own") {
		return false
	}
	j.must(os.RemoveAll(j.folder(j.site)))
	j.must(os.Mkdir(j.folder(j.site), 0o700))
	return true
}

func (j *journaled) deadLetters() []byte {
	text, _ := exec.Command(j.program, "journal", "export", filepath.Join(j.folder(j.site), "refused")).Output() // fails until there are some
	return text
}

func (j *journaled) excess() string {
	const segmentBytes = journalBytesMax / 8
	if size := j.sizeOf("*.journal"); size > 3*segmentBytes {
		return fmt.Sprintf("too large: the segments have %d bytes", size)
	}
	return ""
}
