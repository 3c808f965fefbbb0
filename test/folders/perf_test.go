//go:build perf && linux

package folders

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

const (
	idleFiles = 5000
	busyFiles = 100
	lineBytes = 150
)

// cpuTime returns the time that the process's threads have run, with a finer resolution than its stat has.
func (f *follower) cpuTime() (total time.Duration) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", f.process.Process.Pid))
	for _, path := range threads {
		var ran time.Duration
		text, _ := os.ReadFile(path)
		fmt.Sscan(string(text), &ran)
		total += ran
	}
	return total
}

// megabytes returns a field of the process's status, such as VmRSS.
func (f *follower) megabytes(field string) int {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", f.process.Process.Pid))
	must(f.t, err)
	kiB, _ := strconv.Atoi(string(regexp.MustCompile(field + `:\s*(\d+)`).FindSubmatch(status)[1]))
	return kiB * 1024 / 1e6
}

// bench is a folder of logs and a topic.
type bench struct {
	t          *testing.T
	brokers    []string
	client     *kgo.Client
	dir, topic string
	total      int // lines in all files
}

func newBench(t *testing.T, cluster *kafkatest.Kafka, topic string) *bench {
	b := &bench{t: t, brokers: cluster.Brokers(), dir: t.TempDir(), topic: topic}
	cluster.CreateTopic(topic, 6, nil)
	var err error
	b.client, err = kgo.NewClient(kgo.SeedBrokers(b.brokers...))
	must(t, err)
	t.Cleanup(b.client.Close)
	return b
}

// add appends lines to a file. Each has another number.
func (b *bench) add(file, lines int) {
	var text []byte
	for range lines {
		b.total++
		text = fmt.Appendf(text, "%010d %s\n", b.total, strings.Repeat("x", lineBytes-12))
	}
	if err := appendTo(filepath.Join(b.dir, fmt.Sprintf("app%d.log", file)), text); err != nil {
		b.t.Error(err)
	}
}

func (b *bench) records() (count int) {
	ends, _ := kadm.NewClient(b.client).ListEndOffsets(b.t.Context(), b.topic)
	ends.Each(func(end kadm.ListedOffset) { count += int(max(end.Offset, 0)) })
	return count
}

func (b *bench) awaitAll() {
	for deadline := time.Now().Add(testutil.Timeout); b.records() < b.total; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			b.t.Fatalf("%d of %d lines have arrived", b.records(), b.total)
		}
	}
}

func (b *bench) omnibus(program string) *follower {
	return newFollower(b.t, program, "produce", b.topic, b.dir+"/*.log", "--resume="+b.t.TempDir(), "--follow", "--brokers", strings.Join(b.brokers, ","))
}

// rsyslog has the same delivery settings as omnibus, and otherwise its defaults. input has further parameters of imfile.
func (b *bench) rsyslog(input string) *follower {
	work := b.t.TempDir()
	config := fmt.Sprintf(`global(workDirectory=%q)
module(load="imfile")
module(load="omkafka")
template(name="line" type="string" string="%%msg%%")
input(type="imfile" file="%s/*.log" tag="app" ruleset="kafka" %s)
ruleset(name="kafka") {
	action(type="omkafka" broker=%q topic=%q template="line" partitions.auto="on" action.resumeRetryCount="-1" action.resumeInterval="1"
		confParam=["acks=all", "enable.idempotence=true", "queue.buffering.max.messages=2000000"])
}
`, work, b.dir, input, b.brokers[0], b.topic)
	must(b.t, os.WriteFile(work+"/rsyslog.conf", []byte(config), 0o600))
	return newFollower(b.t, "rsyslogd", "-n", "-i", "NONE", "-f", work+"/rsyslog.conf")
}

// pollingShare returns the share of a core that a thread needs to call fstat for all files, as often as omnibus polls them.
func (b *bench) pollingShare() float64 {
	paths, err := filepath.Glob(b.dir + "/*.log")
	must(b.t, err)
	var descriptors []int
	for _, path := range paths {
		fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
		must(b.t, err)
		defer syscall.Close(fd)
		descriptors = append(descriptors, fd)
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	cpuTime := func() time.Duration {
		var usage syscall.Rusage
		must(b.t, syscall.Getrusage(syscall.RUSAGE_THREAD, &usage))
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	cpu, began := cpuTime(), time.Now()
	var stat syscall.Stat_t
	for range 20 {
		time.Sleep(900 * time.Millisecond)
		for _, fd := range descriptors {
			if err := syscall.Fstat(fd, &stat); err != nil {
				b.t.Fatal(err)
			}
		}
	}
	return float64(cpuTime()-cpu) / float64(time.Since(began))
}

func TestPerfIdleFiles(t *testing.T) {
	kafkatest.RequireKafka(t)
	program := build(t)
	b := newBench(t, kafkatest.StartKafka(t, 1), "idle")
	for file := range idleFiles {
		b.add(file, 10)
	}
	f := b.omnibus(program)
	f.start()
	b.awaitAll()
	t.Logf("the start took %v of CPU time", f.cpuTime().Round(time.Millisecond))
	time.Sleep(25 * time.Second) // until the files count as idle
	cpu, began := f.cpuTime(), time.Now()
	time.Sleep(30 * time.Second)
	share := float64(f.cpuTime()-cpu) / float64(time.Since(began))
	resident := f.megabytes("VmRSS")
	allocated := f.megabytes("RssAnon") // the rest is the program's file, of which Linux maps more if it was just written

	var delays []time.Duration
	for range 15 {
		time.Sleep(rand.N(time.Second))
		began := time.Now()
		b.add(rand.IntN(idleFiles), 1)
		b.awaitAll()
		delays = append(delays, time.Since(began).Round(time.Millisecond))
	}
	slices.Sort(delays)
	floor := b.pollingShare() // the cost of a system call depends on the machine
	t.Logf("%d idle files: %.2f %% of a core (fstat alone: %.2f %%), %d MB (at most %d MB); a new line arrives after %v, at most %v",
		idleFiles, 100*share, 100*floor, resident, f.megabytes("VmHWM"), delays[len(delays)/2], slices.Max(delays))
	if allocated > 40 {
		t.Errorf("%d MB are allocated, want at most 40", allocated)
	}

	testutil.Goal(t, share <= max(0.01, 2*floor), "%.2f %% of a core, want at most 1 %% or twice the time of fstat alone", 100*share)
	testutil.Goal(t, slices.Max(delays) <= time.Second, "a line arrives within %v, want a second", slices.Max(delays))
}

func TestPerfBesideRsyslog(t *testing.T) {
	kafkatest.RequireKafka(t)
	testutil.RequireProgram(t, "rsyslogd")
	program, cluster := build(t), kafkatest.StartKafka(t, 1, kafkatest.FullSpeed())
	contenders := []struct {
		name string
		new  func(*bench) *follower
	}{
		{"omnibus", func(b *bench) *follower { return b.omnibus(program) }},
		{"rsyslog", func(b *bench) *follower { return b.rsyslog("") }},
		{"rsyslog-persisting", func(b *bench) *follower { return b.rsyslog(`persistStateAfterSubmission="on"`) }},
	}
	t.Run("rate", func(t *testing.T) {
		best := make([]float64, len(contenders))
		for round := range 3 {
			for i, c := range contenders {
				t.Run(c.name, func(t *testing.T) {
					b := newBench(t, cluster, fmt.Sprint(c.name, round))
					best[i] = max(best[i], b.rate(c.new(b)))
				})
			}
		}
		testutil.Goal(t, best[0] == slices.Max(best), "the best rates are %.0f, want the first, of omnibus, to be the highest", best)
	})
	for _, c := range contenders {
		t.Run("kills/"+c.name, func(t *testing.T) {
			b := newBench(t, cluster, c.name)
			if lost, twice := b.kill(c.new(b)); c.name == "omnibus" && lost+twice > 0 {
				t.Error("want each line once")
			}
		})
	}
}

// rate returns the lines per second with which a new process sends the lines that the files have.
func (b *bench) rate(f *follower) float64 {
	for file := range busyFiles {
		b.add(file, number(b.t, "OMNIBUS_TEST_LINES", 1_000_000)/busyFiles)
	}
	began := time.Now()
	f.start()
	b.awaitAll()
	rate := float64(b.total) / time.Since(began).Seconds()
	b.t.Logf("%.0f lines/s, %v of CPU time per line, %d MB", rate, f.cpuTime()/time.Duration(b.total), f.megabytes("VmHWM"))
	return rate
}

// kill kills the process ten times, while each file gets up to 50 lines per second.
func (b *bench) kill(f *follower) (lost, twice int) {
	ctx, stop := context.WithCancel(b.t.Context())
	var writing sync.WaitGroup
	writing.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
			for file := range busyFiles {
				b.add(file, 10)
			}
		}
	})
	for range 10 {
		f.start()
		time.Sleep(time.Second + rand.N(time.Second))
		f.end(syscall.SIGKILL)
	}
	stop()
	writing.Wait()
	f.start()
	for before := -1; before != b.records(); time.Sleep(3 * time.Second) {
		before = b.records()
	}
	f.end(syscall.SIGTERM)
	seen := make(map[string]bool)
	kafkatest.EachRecord(b.t, b.brokers, b.topic, func(record *kgo.Record) {
		number, _, _ := bytes.Cut(record.Value, []byte{' '})
		if seen[string(number)] {
			twice++
		}
		seen[string(number)] = true
	})
	lost = b.total - len(seen)
	b.t.Logf("of %d lines, %d are lost; %d duplicates", b.total, lost, twice)
	return lost, twice
}
