//go:build unix

package folders

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// TestFolders_NewLogsMayBeSeenAtAnySteps stops many new logs at random steps of their first rotations. The command then scans them, reads
// them, or is killed in between. Real time would rarely give these states.
func TestFolders_NewLogsMayBeSeenAtAnySteps(t *testing.T) {
	kafkatest.RequireKafka(t)
	testutil.RequireProgram(t, "logrotate")
	w := newWorld(t, kafkatest.StartKafka(t, 1), build(t), "logs", number(t, "OMNIBUS_TEST_FILES", 4*len(modes)))
	w.playInRounds(12)
	w.report()
}

// rounds lets the logs and the command act in turn.
type rounds struct {
	acting sync.WaitGroup // the logs that have not yet stopped in this round
	mu     sync.Mutex
	next   chan struct{} // closed when the next round begins; nil after the last one
	paused int
	number int
}

// wait stops a log until the next round. It returns the number of the round that has ended, or 0 at once after the last one.
func (r *rounds) wait() (ended int) {
	r.mu.Lock()
	next, ended := r.next, r.number
	r.paused++
	r.mu.Unlock()
	if next == nil {
		return 0
	}
	r.acting.Done()
	<-next
	return ended
}

func (r *rounds) isFirst() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.number == 1
}

// advance begins a round, and returns once all logs have stopped again. In the last round they run to their ends.
func (r *rounds) advance(last bool) {
	r.mu.Lock()
	r.acting.Add(r.paused)
	close(r.next)
	if r.paused, r.number, r.next = 0, r.number+1, make(chan struct{}); last {
		r.next = nil
	}
	r.mu.Unlock()
	r.acting.Wait()
}

// playInRounds lets the command observe the logs after each round.
func (w *world) playInRounds(count int) {
	seed := testutil.Seed(w.t)
	ctx, stop := context.WithCancel(w.t.Context())
	var watching sync.WaitGroup
	defer watching.Wait()
	defer stop()
	watching.Go(func() { w.watch(ctx) })
	r := &rounds{next: make(chan struct{}), number: 1}
	for n, l := range w.order {
		r.acting.Go(func() {
			if err := l.live(rand.New(rand.NewPCG(seed, uint64(1+n))), r, count/2); err != nil {
				w.t.Errorf("%s: %v", l.name, err)
			}
		})
	}
	r.acting.Wait()
	random := rand.New(rand.NewPCG(seed, 0))
	for round := 1; round <= count; round++ {
		w.t.Logf("round %d: %s", round, w.observe(random))
		r.advance(round == count)
	}
	if w.follower.process != nil {
		w.follower.end(syscall.SIGKILL)
	}
	w.finish()
}

// observe lets the command see the files, and returns how. The process may keep running.
func (w *world) observe(random *rand.Rand) string {
	how := []string{"keep following", "keep following", "follow", "run once", "scan", "scan"}[random.IntN(6)]
	if w.follower.process != nil && how != "keep following" {
		w.follower.end(syscall.SIGKILL)
	}
	before := w.stateFiles()
	if w.follower.process == nil && how == "run once" {
		w.follower.start()
	} else if w.follower.process == nil {
		w.follower.start("--follow")
	}
	for began := time.Now(); time.Since(began) < 5*time.Second; time.Sleep(time.Millisecond) { // a round may change nothing
		if !slices.EqualFunc(w.stateFiles(), before, os.SameFile) {
			break
		}
	}
	if how != "scan" {
		time.Sleep(time.Duration(500+random.IntN(2500)) * time.Millisecond)
	}
	if how != "keep following" {
		w.follower.end(syscall.SIGKILL)
	}
	return how
}

// stateFiles returns the JSON files of the state. One of them is replaced when a scan finds a new file, before any of that is read.
func (w *world) stateFiles() (files []os.FileInfo) {
	paths, _ := filepath.Glob(filepath.Join(w.state, "*.json"))
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil {
			files = append(files, info)
		}
	}
	return files
}

// live writes and rotates a log a few times, and may delete it in between. Half of the logs exist at the first start.
func (l *log) live(random *rand.Rand, r *rounds, delayMax int) (err error) {
	for range random.IntN(delayMax) * random.IntN(2) {
		r.wait()
	}
	share := []int{10, 25, 60}[random.IntN(3)]
	pause := func() {
		if time.Sleep(10 * time.Millisecond); random.IntN(100) < share { // the sleep gives the steps different times
			sizes := l.sizes()
			l.step("round %d sees %s", r.wait(), sizes)
		}
	}
	for range 1 + random.IntN(3) {
		err = errors.Join(err, l.create())
		if pause(); random.IntN(4) > 0 {
			err = errors.Join(err, l.write(random))
			pause()
		}
		if r.isFirst() && (strings.Contains(l.path, "/some/") || strings.Contains(l.mode, "olddir")) { // such files need not be sent if they were rotated before the first start
			r.wait()
		}
		err = errors.Join(err, l.rotateSlowly(random, pause))
		if pause(); random.IntN(5) == 0 {
			for l.arrived.Load() < int64(l.written) && r.wait() > 0 {
			}
			if l.arrived.Load() == int64(l.written) {
				err = errors.Join(err, l.remove(random))
				pause()
			}
		}
	}
	return errors.Join(err, l.write(random))
}
