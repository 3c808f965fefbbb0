//go:build unix

package folders

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// killsPerFault is the number of kills for each fault of the broker.
const killsPerFault = 10

// wrongFollowers must fail the test. The gate runs the first.
var wrongFollowers = []mutant{
	{"the note is one group behind", "file_reader.go", "next.Seq+1, lines, last", "next.Seq+1, next.Lines, last"},
	{"rotations are not followed", "match.go", "e.single = a.isUnfollowable(e) ||", "e.single = true ||"},
	{"rotated files count as new", "rotated.go", "if len(logs) == 0 {", "if len(logs) >= 0 {"},
}

// TestFolders_DeliverOnceOverRotationsAndKills creates, writes, rotates and deletes logs, while the command is killed and the broker
// fails.
func TestFolders_DeliverOnceOverRotationsAndKills(t *testing.T) {
	kafkatest.RequireKafka(t)
	testutil.RequireProgram(t, "logrotate")
	cluster := kafkatest.StartKafka(t, 1, kafkatest.BehindProxies())
	t.Run("omnibus", func(t *testing.T) {
		w := newWorld(t, cluster, build(t), "logs", number(t, "OMNIBUS_TEST_FILES", 2*len(modes)))
		w.report(w.play(number(t, "OMNIBUS_TEST_KILLS", 20), true))
	})
	for i, m := range wrongFollowers[:number(t, "OMNIBUS_TEST_WRONG", 1)] {
		t.Run(m.name, func(t *testing.T) {
			faults := newWorld(t, cluster, m.build(t), fmt.Sprint("wrong", i), 2*len(modes)).play(6, false)
			if len(faults) == 0 {
				t.Fatal("the wrong follower has passed")
			}
			t.Logf("%d faults, such as: %.100s", len(faults), faults[0])
		})
	}
}

var (
	falseAlarm = regexp.MustCompile(`.*(are not sent|is not sent[:,;]|internal error).*`)
	expected   = regexp.MustCompile(`.*(assumed not to be truncated|truncated after its copy|so they are sent once|another modification time|level=WARN).*\n`)
)

// world is a folder of logs, the command that follows them, and its topic.
type world struct {
	t        *testing.T
	cluster  *kafkatest.Kafka
	topic    string
	state    string
	logs     map[string]*log
	order    []*log
	follower *follower
}

func newWorld(t *testing.T, cluster *kafkatest.Kafka, program, topic string, files int) *world {
	root := t.ArtifactDir() // -artifacts keeps it
	w := &world{t: t, cluster: cluster, topic: topic, state: filepath.Join(root, "state"), logs: make(map[string]*log)}
	cluster.CreateTopic(topic, 6, nil)
	for n := range files {
		l, err := newLog(root, n)
		must(t, err)
		w.logs[l.name], w.order = l, append(w.order, l)
	}
	must(t, os.Mkdir(filepath.Join(root, "all"), 0o700))
	must(t, os.Mkdir(filepath.Join(root, "some"), 0o700))
	w.follower = newFollower(t, program, "produce", topic, root+"/all/**", root+"/some/**/*.{log,out}", "--resume="+w.state,
		"--output", ".", "--key-separator", ":", "--brokers", strings.Join(cluster.Brokers(), ","))
	return w
}

// report fails the test if there are faults or false alarms.
func (w *world) report(faults []string) {
	for _, fault := range faults[:min(len(faults), 20)] {
		w.t.Error(fault)
	}
	said := expected.ReplaceAllString(w.follower.said(), "")
	if alarm := falseAlarm.FindString(said); alarm != "" || w.t.Failed() {
		w.t.Errorf("%s\nthe command said:\n%.20000s", alarm, said)
	}
}

// play returns what is wrong with the topic after a number of kills.
func (w *world) play(kills int, breakBroker bool) (faults []string) {
	t, random := w.t, rand.New(rand.NewPCG(testutil.Seed(w.t), 0))
	w.follower.start("--follow")
	testutil.Eventually(t, "the first start", func() bool { // files that were rotated before it need not be sent
		_, err := os.Stat(filepath.Join(w.state, "files.json"))
		return err == nil
	})
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() { w.operate(ctx) })
	running.Go(func() { w.watch(ctx) })
	repair, broken := func() {}, 0
	for kill := range kills {
		if kill%killsPerFault == 3 && breakBroker {
			repair, broken = w.breakBroker(broken), broken+1
		} else if kill%killsPerFault == 6 {
			repair()
			repair = func() {}
		}
		if random.IntN(5) > 0 { // the other kills may hit the start
			w.awaitProgress()
		}
		time.Sleep(time.Duration(random.IntN([]int{50, 200, 1000, 4000}[random.IntN(4)])) * time.Millisecond)
		if random.IntN(100) < number(t, "OMNIBUS_TEST_PAUSED", 10) {
			w.pauseRepeatedly(random)
		}
		if code := w.follower.end(syscall.SIGKILL); code >= 0 {
			faults = append(faults, fmt.Sprintf("exit code %d before kill %d", code, kill))
		}
		time.Sleep(time.Duration(random.IntN([]int{1, 1, 200, 1500}[random.IntN(4)])) * time.Millisecond)
		w.follower.start("--follow")
	}
	repair()
	stop()
	running.Wait()
	w.follower.end(syscall.SIGKILL)
	killed := w.follower.printed.Load()
	w.follower.start("--follow", "--exit-at-end")
	if code := w.follower.end(0); code != 0 {
		faults = append(faults, fmt.Sprintf("exit code %d at the end", code))
	}
	t.Logf("%d kills, %d faults of the broker; killed processes confirmed %d lines, the last one %d", kills, broken, killed, w.follower.printed.Load()-killed)
	if killed == 0 {
		t.Error("no killed process has stored a line, so the kills prove nothing")
	}
	return append(w.judge(), faults...)
}

// pauseRepeatedly stops the process at arbitrary instructions, as an overloaded machine does, while its files change.
func (w *world) pauseRepeatedly(random *rand.Rand) {
	for range 20 {
		must(w.t, w.follower.process.Process.Signal(syscall.SIGSTOP))
		time.Sleep(time.Duration(random.IntN([]int{50, 300, 2000}[random.IntN(3)])) * time.Millisecond)
		must(w.t, w.follower.process.Process.Signal(syscall.SIGCONT))
		time.Sleep(time.Duration(random.IntN([]int{2, 20, 400}[random.IntN(3)]*1000)) * time.Microsecond)
	}
}

// awaitProgress waits until the process has stored a line. Otherwise all kills would hit its start on a busy machine. The wait is
// limited, because during an outage all logs may be waiting for their deletion.
func (w *world) awaitProgress() {
	for before, began := w.follower.printed.Load(), time.Now(); w.follower.printed.Load() == before && time.Since(began) < 20*time.Second; {
		time.Sleep(5 * time.Millisecond)
	}
}

// breakBroker loses the broker's responses, freezes it, refuses its connections or kills it, in turn.
func (w *world) breakBroker(fault int) (repair func()) {
	node := w.cluster.Nodes()[0]
	switch proxy := w.cluster.Proxy(node.ID()); fault % 4 {
	case 0:
		proxy.SwallowResponses(true)
		return func() { proxy.CutAll(); proxy.SwallowResponses(false) }
	case 1:
		node.Pause()
		return node.Resume
	case 2:
		proxy.Refuse(true)
		proxy.CutAll()
		return func() { proxy.Refuse(false) }
	}
	node.Kill()
	return node.Start
}

// operate acts on one log after the other. Each log's steps depend only on the seed, and on when its lines arrive.
func (w *world) operate(ctx context.Context) {
	seed := testutil.Seed(w.t)
	random, dice := rand.New(rand.NewPCG(seed, 1)), make(map[*log]*rand.Rand)
	var slow sync.WaitGroup
	defer slow.Wait()
	for step := 0; ctx.Err() == nil; step++ {
		n := random.IntN(min(len(w.order), len(w.order)/2+step/10)) // half of the logs are created late
		l := w.order[n*7%len(w.order)]
		if dice[l] == nil {
			dice[l] = rand.New(rand.NewPCG(seed, uint64(2+n)))
		}
		background := func(action func() error) {
			slow.Go(func() {
				if err := action(); err != nil {
					w.t.Errorf("%s: %v", l.name, err)
				}
			})
		}
		if err := l.act(dice[l], background); err != nil {
			w.t.Errorf("%s: %v", l.name, err)
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// watch tells the logs which of their lines have arrived.
func (w *world) watch(ctx context.Context) {
	client, err := kgo.NewClient(kgo.SeedBrokers(w.cluster.Brokers()...), kgo.ConsumeTopics(w.topic), kgo.FetchMaxWait(time.Second))
	if err != nil {
		w.t.Error(err)
		return
	}
	defer client.Close()
	for ctx.Err() == nil {
		for record := range client.PollFetches(ctx).RecordsAll() {
			if l, n := w.parse(record); l != nil {
				l.arrived.Store(int64(n))
			}
		}
	}
}

func (w *world) parse(record *kgo.Record) (l *log, line int) {
	number, padding, whole := bytes.Cut(record.Value, []byte{' '})
	line, err := strconv.Atoi(string(number))
	if err != nil || !whole || len(bytes.Trim(padding, "x")) > 0 {
		return nil, 0
	}
	return w.logs[string(record.Key)], line
}

// judge reads the topic with another client.
func (w *world) judge() (faults []string) {
	lines := make(map[*log][]int)
	kafkatest.EachRecord(w.t, w.cluster.Brokers(), w.topic, func(record *kgo.Record) {
		if l, n := w.parse(record); l != nil {
			lines[l] = append(lines[l], n)
		} else {
			faults = append(faults, fmt.Sprintf("a record that nobody wrote: %q %q", record.Key, record.Value))
		}
	})
	written, steps := 0, make(map[string]int)
	for _, l := range w.order {
		written += l.written
		for _, step := range l.steps {
			steps[strings.Fields(step)[3]]++
		}
		if got, want := ranges(lines[l]), fmt.Sprint("1-", l.written); got != want && (got != "" || l.written > 0) {
			messages := regexp.MustCompile(`.*/`+l.name+`\..*`).FindAllString(expected.ReplaceAllString(w.follower.said(), ""), 30)
			faults = append(faults, fmt.Sprintf("%s (%s) has lines %s, want %s\n%s\n%s", l.path, l.mode, got, want, strings.Join(l.steps, "; "),
				strings.Join(messages, "\n")))
		}
	}
	w.t.Logf("%d logs, %d lines, %d rotations, %d deletions", len(w.order), written, steps["rotate"], steps["delete"])
	return faults
}

// ranges returns numbers in the form "1-20 15-30".
func ranges(numbers []int) string {
	var list []string
	for from, i := 0, 1; i <= len(numbers); i++ {
		if i == len(numbers) || numbers[i] != numbers[i-1]+1 {
			list, from = append(list, fmt.Sprint(numbers[from], "-", numbers[i-1])), i
		}
	}
	return strings.Join(list, " ")
}
