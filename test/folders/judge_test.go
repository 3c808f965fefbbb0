//go:build unix

package folders

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/embedded"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// runsAtOnce is far above the number of cores, because a run mostly waits.
const runsAtOnce = 24

// judge has what all runs share.
type judge struct {
	program string
	earlier string // the command for the first half of a seeded run, or ""
	broker  string
	admin   *kgo.Client
	runs    atomic.Int64

	running sync.WaitGroup
	slots   chan struct{}
}

func newJudge(t *testing.T) *judge {
	testutil.RequireProgram(t, "logrotate")
	broker, err := embedded.Open(embedded.Config{Dir: t.TempDir(), NoSync: true})
	must(t, err)
	t.Cleanup(func() { broker.Close() })
	admin, err := kgo.NewClient(kgo.SeedBrokers(broker.Addr()))
	must(t, err)
	t.Cleanup(admin.Close)
	return &judge{
		program: build(t), earlier: os.Getenv("OMNIBUS_TEST_EARLIER"), broker: broker.Addr(), admin: admin,
		slots: make(chan struct{}, runsAtOnce),
	}
}

// begin starts a subtest in the background. t.Parallel would allow only one for each core.
func (j *judge) begin(t *testing.T, name string, test func(*testing.T)) {
	j.slots <- struct{}{}
	j.running.Go(func() {
		defer func() { <-j.slots }()
		t.Run(name, test)
	})
}

// TestRotations writes and rotates a log in each way, while the command is killed, paused, and run as by cron.
func TestRotations(t *testing.T) {
	j, first := newJudge(t), testutil.Seed(t)
	defer j.running.Wait()
	for i := range number(t, "OMNIBUS_TEST_SEEDS", 1) {
		for _, kind := range rotations {
			if seed := first + uint64(i); kind.has(quick) || !testing.Short() {
				j.begin(t, fmt.Sprint(kind.name, "/", seed), func(t *testing.T) {
					s, random := kind.draw(seed)
					r := j.newRun(t, kind, s, random, cmp.Or(j.earlier, j.program))
					r.try((*run).play, fmt.Sprintf("OMNIBUS_TEST_SEED=%d go -C test test ./folders -run 'TestRotations/^%s$'", seed, kind.name))
				})
			}
		}
	}
}

// hardCases are steps that seeds rarely draw. Each begins when the command follows the log and has sent its first lines.
var hardCases = []struct {
	name, rotation, banner string
	steps                  func(*run)
}{
	{"a file expires unseen during a short pause", "loss-expire", "", func(r *run) {
		r.setPaused(true)
		r.rotateLog()
		r.write()
		r.rotateLog()
		r.rotateLog() // the only archive is now empty
		r.write()
		r.catchUp()
	}},
	{"an archive with only a banner is pruned", "prune", longBanner(), func(r *run) {
		r.rotateLog()
		r.end(syscall.SIGKILL)
		r.rotateLog() // after a run that has sent the banner
		r.start()
		for range 3 { // the next archives begin with all of its text, but do not continue it
			r.write()
			r.rotateLog()
			r.linger()
		}
	}},
}

func TestHardCases(t *testing.T) {
	j := newJudge(t)
	j.earlier = ""
	defer j.running.Wait()
	for _, c := range hardCases {
		kind := rotations[slices.IndexFunc(rotations, func(r rotation) bool { return r.name == c.rotation })]
		for name, argument := range map[string]string{"file": "app.log", "folder": ""} {
			j.begin(t, c.name+"/"+name, func(t *testing.T) {
				r := j.newRun(t, kind, setting{argument: argument, banner: c.banner}, rand.New(rand.NewPCG(1, 1)), j.program)
				r.try(func(r *run) {
					r.start()
					r.write()
					r.catchUp()
					c.steps(r)
				}, fmt.Sprintf("go -C test test ./folders -run '%s'", t.Name()))
			})
		}
	}
}

// try takes steps, lets the command finish, and checks the outcome. repeat is the command that runs the test again.
func (r *run) try(steps func(*run), repeat string) {
	defer func() {
		if r.t.Failed() {
			story := fmt.Sprintf("the steps:\n%s\n\nthe command said:\n%s", strings.Join(r.steps, "\n"), r.follower.said())
			r.t.Logf("%s\nto repeat it, with other timing (-artifacts keeps the files):\n%s%s", strings.ReplaceAll(story, r.dir+"/", ""), variables(), repeat)
		}
	}()
	steps(r)
	r.end(syscall.SIGKILL)
	r.runOnce()
	must(r.t, r.logger.close())
	r.check()
}

// variables returns the settings of the commands, as for a shell.
func variables() (text string) {
	for _, name := range []string{"OMNIBUS_TEST_COMMAND", "OMNIBUS_TEST_EARLIER"} {
		if value := os.Getenv(name); value != "" {
			text += name + "=" + value + " "
		}
	}
	return text
}
