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

// wrongFollower is the command, made to restart in a way that must fail the test.
type wrongFollower struct {
	name    string
	forgets bool     // its state is deleted at each kill
	flags   []string // of each restart
}

var wrongFollowers = []wrongFollower{
	{name: "it skips what was written while it was down", forgets: true, flags: []string{"--from-end"}},
	{name: "it forgets its progress", forgets: true},
	{name: "it does not read rotated files", flags: []string{"--exclude", "*.[0-9]*", "--exclude", "*.log-*"}},
}

// TestFolders_DeliverOnceOverRotationsAndKills creates, writes, rotates and deletes logs, while the command is killed and brokers fail.
func TestFolders_DeliverOnceOverRotationsAndKills(t *testing.T) {
	kafkatest.RequireKafka(t)
	testutil.RequireProgram(t, "logrotate")
	program, cluster := build(t), kafkatest.StartKafka(t, number(t, "OMNIBUS_TEST_NODES", 1), kafkatest.BehindProxies())
	t.Run("omnibus", func(t *testing.T) {
		w := newWorld(t, cluster, program, "logs", number(t, "OMNIBUS_TEST_FILES", 2*len(modes)))
		w.play(number(t, "OMNIBUS_TEST_KILLS", 20), nil)
		w.report()
	})
	for i, wrong := range wrongFollowers[:number(t, "OMNIBUS_TEST_WRONG", 1)] {
		t.Run(wrong.name, func(t *testing.T) {
			w := newWorld(t, cluster, program, fmt.Sprint("wrong", i), 2*len(modes))
			w.play(6, &wrong)
			faults := w.faults()
			if len(faults) == 0 {
				t.Fatal("the wrong follower has passed")
			}
			t.Logf("%d faults, such as: %.200s", len(faults), faults[0])
		})
	}
}

// harmless are the kinds of messages that logs may get which are deleted, and written after their rotation. None says that a line is lost.
var harmless = []string{"skipped", "truncated", "same-text", "again", "late", "gap", "waiting"}

// world is a folder of logs, the command that follows them, and its topic.
type world struct {
	t        *testing.T
	cluster  *kafkatest.Kafka
	topic    string
	state    string
	logs     map[string]*log
	order    []*log
	follower *follower
	stops    []string // the processes that have ended with an unexpected exit code
}

func newWorld(t *testing.T, cluster *kafkatest.Kafka, program, topic string, files int) *world {
	root := t.ArtifactDir() // -artifacts keeps it
	w := &world{t: t, cluster: cluster, topic: topic, state: filepath.Join(root, "state"), logs: make(map[string]*log)}
	cluster.CreateTopic(topic, 6, nil)
	for n := range files {
		l := newLog(root, n)
		w.logs[l.name], w.order = l, append(w.order, l)
	}
	for _, folder := range []string{"all", "some", "old"} {
		must(t, os.Mkdir(filepath.Join(root, folder), 0o700))
	}
	w.follower = newFollower(t, program, "produce", topic, root+"/all/**", root+"/some/**/*.{log,out}", "--resume="+w.state,
		"--olddir", root+"/old", "--output", ".", "--key-separator", ":", "--brokers", strings.Join(cluster.Brokers(), ","))
	return w
}

// report fails the test if there are faults, stops or false alarms.
func (w *world) report() {
	faults := append(w.faults(), w.stops...)
	for _, fault := range faults[:min(len(faults), 20)] {
		w.t.Error(fault)
	}
	if said := w.follower.said(); hasMessage(said, "lost", "unreadable") || w.t.Failed() {
		w.t.Errorf("the command said:\n%.20000s", strings.Join(messagesBut(said, w.topic, harmless...), "\n"))
	}
}

// finish lets the command send what is left.
func (w *world) finish(flags ...string) {
	if code := w.follower.run(append(flags, "--follow", "--exit-at-end")...); code != 0 {
		w.stops = append(w.stops, fmt.Sprintf("exit code %d with --exit-at-end", code))
	}
}

// play kills the command a number of times. Brokers fail too, unless it is a wrong follower.
func (w *world) play(kills int, wrong *wrongFollower) {
	t, random := w.t, rand.New(rand.NewPCG(testutil.Seed(w.t), 0))
	var flags []string
	if wrong != nil {
		flags = wrong.flags
	}
	w.finish() // files that are rotated before the first start need not be sent
	w.follower.start("--follow")
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() { w.operate(ctx) })
	running.Go(func() { w.watch(ctx) })
	repair, broken := func() {}, 0
	for kill := range kills {
		if kill%killsPerFault == 3 && wrong == nil {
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
			w.stops = append(w.stops, fmt.Sprintf("exit code %d before kill %d", code, kill))
		}
		if wrong != nil && wrong.forgets {
			must(t, os.RemoveAll(w.state))
		}
		time.Sleep(time.Duration(random.IntN([]int{1, 1, 200, 1500}[random.IntN(4)])) * time.Millisecond)
		w.follower.start(append(flags, "--follow")...)
	}
	repair()
	stop()
	running.Wait()
	w.follower.end(syscall.SIGKILL)
	killed := w.follower.printed.Load()
	w.finish(flags...)
	t.Logf("%d kills, %d faults of the broker; killed processes confirmed %d lines, the last one %d", kills, broken, killed, w.follower.printed.Load()-killed)
	if killed == 0 {
		t.Error("no killed process has stored a line, so the kills prove nothing")
	}
}

// pauseRepeatedly stops the process at arbitrary instructions, as an overloaded machine does, while its files change.
func (w *world) pauseRepeatedly(random *rand.Rand) {
	for range 20 {
		w.follower.signal(syscall.SIGSTOP)
		time.Sleep(time.Duration(random.IntN([]int{50, 300, 2000}[random.IntN(3)])) * time.Millisecond)
		w.follower.signal(syscall.SIGCONT)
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

// breakBroker loses a broker's responses, freezes it, refuses its connections or kills it, in turn. The brokers take turns too.
func (w *world) breakBroker(fault int) (repair func()) {
	w.cluster.WaitInSync(w.topic) // otherwise Kafka itself may lose acknowledged records
	nodes := w.cluster.Nodes()
	node := nodes[fault%len(nodes)]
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

// faults reads the topic with another client, and returns what is wrong with it.
func (w *world) faults() (faults []string) {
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
			messages := regexp.MustCompile(`.*/`+l.name+`\..*`).FindAllString(w.follower.said(), 30)
			faults = append(faults, fmt.Sprintf("%s (%s) has lines %s, want %s\n%s\n%s", l.path, l.mode, got, want, strings.Join(l.steps, "; "),
				strings.Join(messages, "\n")))
		}
	}
	w.t.Logf("%d logs, %d lines, %d rotations, %d deletions", len(w.order), written, steps["rotate"], steps["delete"])
	return faults
}
