//go:build unix

package folders

import (
	"context"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/kafkatest"
)

const (
	// roundsPerRun is how often a run writes, may rotate, and disturbs the command.
	roundsPerRun = 14
	// scanTime is enough for a command that is not idle to scan its files.
	scanTime = 300 * time.Millisecond
	// tick is enough for a file to get another modification time.
	tick = 15 * time.Millisecond
)

// run is one log, the command that follows it, and their topic. The seed determines its steps, but not their timing.
type run struct {
	*judge
	rotation
	t      *testing.T
	random *rand.Rand
	began  time.Time
	steps  []string // for the message of a failure

	dir     string // has the folder "logs", and all else
	path    string // the file that the logger opens
	logger  *logger
	small   bool      // a write has at most three lines
	rotated int       // the number of rotations
	stamp   time.Time // the last time in a name

	flags     []string
	follower  *follower
	paused    bool
	codes     []int    // of the processes that were not killed
	inherited handover // empty unless an earlier command has run

	topic   string
	highest atomic.Int64  // the highest number in the topic
	arrival chan struct{} // gets a value when that has grown
}

// setting is what a run has chosen before its first step.
type setting struct {
	argument string // in the folder "logs"
	banner   string
	small    bool
}

// draw returns the setting of a seed, and the source of its steps. Three successive seeds have all three kinds of arguments.
func (r rotation) draw(seed uint64) (setting, *rand.Rand) {
	name := uint64(crc32.ChecksumIEEE([]byte(r.name)))
	random := rand.New(rand.NewPCG(seed, name))
	arguments := []string{"app.log", "*.log", ""}
	if r.has(spool) {
		arguments = []string{"*.txt", "*.txt", ""}
	}
	s := setting{arguments[(seed+name)%3], banners[random.IntN(len(banners))], random.IntN(10) < 4}
	if r.has(busy) || strings.HasPrefix(r.name, "loss") { // a new file with the same banner may look like the one that was destroyed
		s.banner = ""
	}
	return s, random
}

func (j *judge) newRun(t *testing.T, kind rotation, s setting, random *rand.Rand, program string) *run {
	r := &run{
		judge: j, rotation: kind, t: t, random: random, began: time.Now(), dir: t.ArtifactDir(), small: s.small,
		logger: &logger{banner: s.banner, numbers: make(map[string]int)},
		topic:  fmt.Sprint("run", j.runs.Add(1)), arrival: make(chan struct{}, 1),
	}
	r.path = r.inLogs("app.log")
	must(t, os.Mkdir(r.inLogs(""), 0o700))
	if kind.prepare != nil {
		kind.prepare(r)
	}
	r.follower = newFollower(t, slices.Concat([]string{program, "produce", r.topic, r.inLogs(s.argument), "--follow",
		"--resume=" + filepath.Join(r.dir, "state"), "--brokers", j.broker}, r.flags)...)
	r.step("%s, with a banner of %d bytes", strings.Join(r.follower.command, " "), len(s.banner))
	r.watchTopic()
	if !r.has(spool | piped) {
		r.reopen()
	}
	return r
}

func (r *run) inLogs(name string) string { return filepath.Join(r.dir, "logs") + "/" + name }

func (r *run) step(format string, args ...any) {
	r.steps = append(r.steps, fmt.Sprintf("%6.2f s  ", time.Since(r.began).Seconds())+fmt.Sprintf(format, args...))
}

// play takes random steps.
func (r *run) play() {
	r.write()
	r.runOnce() // files that are rotated before the first start are not sent
	if r.has(busy) {
		defer r.keepWriting()()
	}
	r.start()
	r.write()
	r.catchUp()
	halfway := 3 + r.random.IntN(roundsPerRun-5)
	for round := range roundsPerRun {
		r.write()
		r.mayLinger()
		if r.random.IntN(2) == 0 {
			r.rotateLog()
			if r.random.IntN(10) == 0 {
				r.rotateLog()
			}
			r.write()
		}
		if round == halfway && r.earlier != "" {
			r.upgrade()
		}
		if r.random.IntN(3) == 0 {
			r.settle()
		} else {
			r.disturb()
		}
	}
}

// The logger's steps.

func (r *run) reopen() { r.logger.reopen(r.path) }

func (r *run) write() {
	count := 10 + r.random.IntN(111)
	if r.small {
		count = 1 + count%3
	}
	r.step("write lines %d-%d", r.logger.last()+1, r.logger.last()+count)
	if !r.has(spool) {
		r.logger.write(count)
		return
	}
	name := fmt.Sprintf("orders-%d.txt", r.logger.last()+1)
	r.logger.reopen(r.inLogs(".upload"))
	r.logger.write(count)
	r.rename(r.inLogs(".upload"), r.inLogs(name))
}

// keepWriting adds lines in the background.
func (r *run) keepWriting() (stop func()) {
	ctx, cancel := context.WithCancel(r.t.Context())
	var writing sync.WaitGroup
	writing.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
			r.logger.write(3)
		}
	})
	return func() {
		cancel()
		writing.Wait()
	}
}

func (r *run) rotateLog() {
	time.Sleep(tick)
	r.rotate(r)
	r.rotated++
}

// linger gives a running command the time to see the files as they are.
func (r *run) linger() {
	if r.follower.process != nil && !r.paused {
		time.Sleep(scanTime)
	}
}

func (r *run) mayLinger() {
	if r.random.IntN(2) == 0 {
		r.linger()
	}
}

// The command's steps.

// disturb may start, kill, pause or continue the command. It does not wait for it, so it fits into the middle of a rotation.
func (r *run) disturb() {
	switch dice := r.random.IntN(10); {
	case r.follower.process == nil && dice < 7:
		r.start()
	case r.follower.process != nil && dice < 3:
		r.end(syscall.SIGKILL)
	case r.follower.process != nil && dice < 6:
		r.setPaused(!r.paused)
	}
}

// settle lets the command send what there is, or ends it in good order.
func (r *run) settle() {
	switch dice := r.random.IntN(6); {
	case r.follower.process == nil && dice < 4:
		r.start()
	case r.follower.process != nil && dice == 0:
		r.end(syscall.SIGTERM)
		return
	}
	r.catchUp()
}

func (r *run) start() {
	r.step("start")
	r.follower.start()
}

func (r *run) setPaused(paused bool) {
	signal := syscall.SIGCONT
	if r.paused = paused; paused {
		signal = syscall.SIGSTOP
	}
	r.step("signal: %v", signal)
	r.follower.signal(signal)
}

// end ends the process, if there is one. A signal is given as to follower.end.
func (r *run) end(signal syscall.Signal) (code int) {
	if r.follower.process == nil {
		return 0
	}
	if signal != 0 {
		r.step("signal: %v", signal)
	}
	code, r.paused = r.follower.end(signal), false
	if code >= 0 && (code != 130 || signal != syscall.SIGTERM) {
		r.step("exit code %d", code)
		r.codes = append(r.codes, code)
	}
	return code
}

// runOnce runs the command as cron does. If a bookmark stops it, it takes the way out.
func (r *run) runOnce() {
	for _, flags := range [][]string{{"--exit-at-end"}, {"--exit-at-end", "--on-doubt", "again"}} {
		r.step("run with %s", strings.Join(flags, " "))
		if r.follower.start(flags...); r.end(0) != 1 {
			return
		}
	}
}

// catchUp returns when the last line has arrived. It runs the command if necessary.
func (r *run) catchUp() {
	if r.follower.process == nil {
		r.runOnce()
		return
	}
	if r.paused {
		r.setPaused(false)
	}
	last, timeout := r.logger.last(), time.After(patience(r.t))
	r.step("wait for line %d", last)
	for r.highest.Load() < int64(last) {
		select {
		case <-r.arrival:
		case <-r.follower.exited:
			r.end(0)
			r.runOnce()
			r.start()
			return
		case <-timeout:
			if r.earlier == "" || r.inherited.topic != nil {
				r.t.Fatalf("line %d has not arrived within %v", last, patience(r.t))
			}
			return
		}
	}
}

// handover is what an earlier command has left.
type handover struct {
	said    string
	topic   []string
	highest int // the highest number in that topic
	written int // the number of the logger's last line
}

// upgrade kills the earlier command. The later steps use the current one.
func (r *run) upgrade() {
	r.end(syscall.SIGKILL)
	r.inherited, r.codes = handover{said: r.follower.said(), topic: r.readTopic(), written: r.logger.last()}, nil
	for _, line := range r.inherited.topic {
		r.inherited.highest = max(r.inherited.highest, r.logger.numberOf(line))
	}
	r.follower.command[0] = r.program
	r.step("go on with %s; the topic has %d records", r.program, len(r.inherited.topic))
}

// The topic.

// watchTopic creates the topic, and follows it until the test ends.
func (r *run) watchTopic() {
	_, err := kadm.NewClient(r.admin).CreateTopic(r.t.Context(), 1, 1, nil, r.topic)
	must(r.t, err)
	client, err := kgo.NewClient(kgo.SeedBrokers(r.broker), kgo.ConsumeTopics(r.topic))
	must(r.t, err)
	var watching sync.WaitGroup
	r.t.Cleanup(func() {
		watching.Wait()
		client.Close()
	})
	watching.Go(func() {
		for ctx := r.t.Context(); ctx.Err() == nil; {
			for record := range client.PollFetches(ctx).RecordsAll() {
				r.highest.Store(max(r.highest.Load(), int64(r.logger.numberOf(string(record.Value)))))
			}
			select {
			case r.arrival <- struct{}{}:
			default:
			}
		}
	})
}

func (r *run) readTopic() (lines []string) {
	kafkatest.EachRecord(r.t, []string{r.broker}, r.topic, func(record *kgo.Record) { lines = append(lines, string(record.Value)) })
	return lines
}
