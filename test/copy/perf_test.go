//go:build perf && linux

package copy

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

const (
	megabytesMax = 150
	pollInterval = 50 * time.Millisecond
	runTimeMax   = 15 * time.Minute
)

// workload is a topic of the source, or several that begin with its name.
type workload struct {
	topic                           string
	topics                          int // 0 for one
	records, valueBytes, partitions int
}

func (w workload) names() []string {
	if w.topics == 0 {
		return []string{w.topic}
	}

	names := make([]string, w.topics)
	for i := range names {
		names[i] = fmt.Sprint(w.topic, i)
	}
	return names
}

// workloads has OMNIBUS_TEST_RECORDS records of 200 B, and twice their bytes in records of 10 KiB.
func workloads(t *testing.T, partitions int) []workload {
	records := number(t, "OMNIBUS_TEST_RECORDS", 1_000_000)
	return []workload{
		{topic: "200B", records: records, valueBytes: 200, partitions: partitions},
		{topic: "10KiB", records: records / 25, valueBytes: 10 << 10, partitions: partitions},
	}
}

// cost is the result of a run.
type cost struct {
	cpu       time.Duration // user and system time for each record
	rate      float64       // records per second
	megabytes int           // the peak of resident memory
}

func (c cost) String() string {
	return fmt.Sprintf("%v of CPU time per record, %.0f records/s, %d MB", c.cpu, c.rate, c.megabytes)
}

// best keeps the better speed, since other programs can only slow a run, and the higher peak.
func (c cost) best(other cost) cost {
	if c == (cost{}) {
		return other
	}
	return cost{cpu: min(c.cpu, other.cpu), rate: max(c.rate, other.rate), megabytes: max(c.megabytes, other.megabytes)}
}

// bench is two clusters of one node.
type bench struct {
	program        string
	source, target cluster
}

func newBench(t *testing.T) *bench {
	kafkatest.RequireKafka(t)
	opts := []kafkatest.KafkaOption{kafkatest.FullSpeed(), kafkatest.JVMFlags("-Xmx1g"), kafkatest.Property("log.segment.delete.delay.ms", "0")}
	return &bench{program: build(t), source: startCluster(t, 1, opts...), target: startCluster(t, 1, opts...)}
}

func TestPerfBesideMirrorMakerAndKcat(t *testing.T) {
	b := newBench(t)
	testutil.RequireProgram(t, "kcat")
	classes := mirrorMakerClasses(t)

	for _, w := range workloads(t, sourcePartitions) {
		t.Run(w.topic, func(t *testing.T) {
			b.fill(t, w)
			var resumable, exactMirror, mirror, plain, pipe cost
			contenders := []struct {
				name string
				best *cost
				run  func() cost
			}{
				{"omnibus copy", &plain, func() cost { return b.copy(t, w) }},
				{"two kcats", &pipe, func() cost { return b.kcats(t, w) }},
				{"omnibus copy --resume", &resumable, func() cost { return b.copy(t, w, "--resume="+t.TempDir()) }},
				{"MirrorMaker, exactly once", &exactMirror, func() cost { return b.mirrorMaker(t, w, classes, true) }},
				{"MirrorMaker, at least once", &mirror, func() cost { return b.mirrorMaker(t, w, classes, false) }},
			}
			for round := range number(t, "OMNIBUS_TEST_ROUNDS", 2) {
				for _, c := range contenders {
					measured := b.inNewTarget(t, w, c.run)
					t.Logf("round %d, %s: %v", round+1, c.name, measured)
					*c.best = c.best.best(measured)
				}
			}

			for _, c := range contenders {
				t.Logf("%s: %v", c.name, *c.best)
			}
			rival := exactMirror.best(mirror)
			ofMirror := float64(resumable.cpu) / float64(rival.cpu)
			ofKcats := float64(plain.cpu) / float64(pipe.cpu)
			testutil.Goal(t, ofMirror <= 0.5, "--resume takes %.2f of MirrorMaker's CPU time, want at most half", ofMirror)
			testutil.Goal(t, resumable.rate >= rival.rate, "--resume has %.2f of MirrorMaker's rate, want at least 1", resumable.rate/rival.rate)
			testutil.Goal(t, ofKcats <= 0.5, "%.2f of the kcats' CPU time, want at most half", ofKcats)
		})
	}
}

func TestPerfMemoryWithManyPartitions(t *testing.T) {
	b := newBench(t)
	for _, w := range workloads(t, 1000) {
		t.Run(w.topic, func(t *testing.T) {
			b.fill(t, w)
			for name, flags := range map[string][]string{"omnibus copy": nil, "omnibus copy --resume": {"--resume=" + t.TempDir()}} {
				measured := b.inNewTarget(t, w, func() cost { return b.copy(t, w, flags...) })
				t.Logf("%s: %v", name, measured)
				if measured.megabytes >= megabytesMax {
					t.Errorf("%s: want less than %d MB", name, megabytesMax)
				}
			}
		})
	}
}

func (b *bench) fill(t *testing.T, w workload) {
	b.source.CreateTopic(w.topic, w.partitions, nil)
	t.Cleanup(func() { b.source.DeleteTopic(w.topic) })
	b.write(t, w)
}

// write writes keyed records without compression. They are text without line breaks, which kcat's pipe needs.
func (b *bench) write(t *testing.T, w workload) {
	client, err := kgo.NewClient(kgo.SeedBrokers(b.source.Brokers()...), kgo.MaxBufferedRecords(200_000), kgo.ProducerBatchCompression(kgo.NoCompression()))
	must(t, err)
	defer client.Close()

	noise := make([]byte, 1<<20)
	rand.NewChaCha8([32]byte{}).Read(noise)
	text := base64.StdEncoding.AppendEncode(nil, noise)

	topics := w.names()
	sent := kgo.AbortingFirstErrPromise(client)
	for i := range w.records {
		at := i * w.valueBytes % (len(text) - w.valueBytes)
		record := &kgo.Record{Topic: topics[i%len(topics)], Key: fmt.Appendf(nil, "key-%d", i%100_000), Value: text[at : at+w.valueBytes]}
		client.Produce(t.Context(), record, sent.Promise())
	}
	must(t, sent.Err())
}

// inNewTarget gives a run an empty topic, and checks the number of records in it afterwards.
func (b *bench) inNewTarget(t *testing.T, w workload, run func() cost) cost {
	b.target.CreateTopic(w.topic, w.partitions, nil)
	defer b.target.DeleteTopic(w.topic)

	measured := run()
	if size, _ := b.target.size(t.Context(), w.topic); size < w.records {
		t.Fatalf("the target has %d records, want %d", size, w.records)
	}
	return measured
}

func (b *bench) copy(t *testing.T, w workload, flags ...string) cost {
	return measureToEnd(t, w, start(t, copyCommand(t, b.program, b.source, b.target, w.topic, flags...)))
}

// measureToEnd returns the whole cost of processes that have just started.
func measureToEnd(t *testing.T, w workload, processes ...*process) cost {
	began := time.Now()
	peaks := make([]int, len(processes))
	for isRunning := true; isRunning; {
		time.Sleep(pollInterval)
		if time.Since(began) > runTimeMax {
			t.Fatalf("no end within %v", runTimeMax)
		}

		isRunning = false
		for i, p := range processes {
			peaks[i] = max(peaks[i], p.peakMegabytes())
			isRunning = isRunning || !p.hasExited()
		}
	}

	total := cost{rate: float64(w.records) / time.Since(began).Seconds()}
	for i, p := range processes {
		p.expectSuccess(t)
		total.cpu += (p.ProcessState.UserTime() + p.ProcessState.SystemTime()) / time.Duration(w.records)
		total.megabytes += peaks[i]
	}
	return total
}

var peakPattern = regexp.MustCompile(`VmHWM:\s*(\d+)`)

// peakMegabytes returns 0 if the process has exited. The peak in its rusage would include the memory of the test.
func (p *process) peakMegabytes() int {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Process.Pid))
	match := peakPattern.FindSubmatch(status)
	if match == nil {
		return 0
	}
	kiB, _ := strconv.Atoi(string(match[1]))
	return kiB * 1024 / 1e6
}

// cpuTime returns the user and system time of a running process.
func (p *process) cpuTime(t *testing.T) time.Duration {
	const tick = 10 * time.Millisecond
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.Process.Pid))
	must(t, err)

	var user, system time.Duration
	fields := strings.Fields(string(stat))
	_, err = fmt.Sscan(fields[13]+" "+fields[14], &user, &system)
	must(t, err)
	return (user + system) * tick
}
