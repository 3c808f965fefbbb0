//go:build unix

package operators

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// source is the adapter for a kind of source. Its methods work on r.site.
type source interface {
	// command returns a process that sends the source.
	command(again bool) *exec.Cmd
	// write adds records, and reports whether they are certainly stored.
	write(records []*record) bool
	// copy replaces parts of one site by those of another.
	copy(from, to *site, what part, how manner)
	// deadLetters returns a text with the values of the records that were set aside.
	deadLetters() []byte
	// excess describes what the source holds beyond its smallest size, or returns "".
	excess() string
}

// kind is a set of sources.
type kind int

const (
	journals kind = 1 << iota
	files
	logs
	outboxes
	folders
	all = journals | files | logs | outboxes | folders
)

// part is a set of a source's parts.
type part int

const (
	state part = 1 << iota // checkpoint, bookmark, or the relay's tables
	data                   // segments, input files, or the outbox
	both  = state | data
)

func (p part) String() string {
	return [...]string{state: "state", data: "data", both: "state and data"}[p]
}

// site is one copy of a source: a folder, or a schema of the database.
type site struct {
	name    string
	process *process // nil between two processes
	records int      // of the run when the site was copied
}

// run is one source, its operator, and its topics.
type run struct {
	cluster
	*judge
	t    *testing.T
	kind kind
	name string
	dir  string
	// dice is never used where timing decides, so that a seed always has the same steps.
	dice *rand.Rand

	source   source
	site     *site
	backups  []*site
	settings []string // of the current life, as name=value
	finite   bool     // a process exits when it has sent what was there
	dlq      bool     // files and logs have a dead-letter file

	// clean is set while no process has run since one ended with everything sent.
	clean bool
	// checkpointed is set if the state certainly has an acknowledged offset for each partition.
	checkpointed bool
	// flooded is set once batches may have been too large for the topic.
	flooded bool
	// reason is why a process may stop. latent becomes the reason after an unclean end.
	reason, latent string

	began time.Time
	steps []string
	names int
}

func newRun(t *testing.T, c cluster, k kind, name string, seed uint64) *run {
	r := &run{cluster: c, t: t, kind: k, name: name, dir: t.TempDir(), dice: rand.New(rand.NewPCG(seed, uint64(k))), began: time.Now()}
	r.site, r.dlq, r.judge = r.newSite(), r.oneIn(2), newJudge(r)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("to repeat: OMNIBUS_TEST_OPERATORS=%d-%[1]d go test -run %s ./operators\n%s", seed, t.Name(), strings.Join(r.steps, "\n"))
		}
	})
	return r
}

// play draws the lives of the source. A run uses only a few kinds of action, so that these meet each other often.
func (r *run) play() {
	chosen := slices.DeleteFunc(slices.Clone(actions), func(a action) bool { return a.sources&r.kind == 0 })
	r.dice.Shuffle(len(chosen), func(i, j int) { chosen[i], chosen[j] = chosen[j], chosen[i] })
	chosen = chosen[:2+r.dice.IntN(2)]
	if !slices.ContainsFunc(chosen, func(a action) bool { return strings.Contains(a.name, r.only) }) {
		r.t.Skipf("the seed has no action with %q", r.only)
	}
	done := make(map[string]int)
	act := func(now moment) {
		if a := pick(r, chosen...); a.when&now != 0 {
			done[a.name]++
			r.step("* %s", a.name)
			a.do(r)
		}
	}
	late := r.oneIn(8)
	if !late {
		r.createTopic(r.topic)
	}
	for life := range 3 + r.dice.IntN(3) {
		r.settings = []string{"omnibus.allow.auto.create.topics=false", pick(r, "linger.ms=5", "linger.ms=200"),
			pick(r, "batch.size=16384", "batch.size=400"), pick(r, "max.in.flight.requests.per.connection=5", "max.in.flight.requests.per.connection=1")}
		r.step("life %d: %s", life, r.settings[1:])
		if r.oneIn(2) || r.kind == files {
			r.writeSome()
		}
		r.start(false)
		if late && life == 0 {
			r.createLate()
		}
		for range r.dice.IntN(3) {
			act(during)
		}
		ending := pick(r, endings...)
		r.step("* %s", ending.name)
		ending.do(r)
		for range r.dice.IntN(3) {
			act(between)
		}
	}
	r.step("* finish")
	r.createTopic(r.missing)
	r.writeSome()
	r.shrink()
	r.end(syscall.SIGTERM)
	r.readToEnd()
	r.t.Logf("%d records, %d repeated; actions: %v", len(r.records), r.repeated, done)
}

// start starts a process, unless the site has one.
func (r *run) start(again bool) *process {
	if r.site.process != nil {
		return r.site.process
	}
	p := r.launch(r.source.command(again), again)
	if l, ok := r.source.(interface{ awaitFollowed() }); ok {
		l.awaitFollowed()
	}
	return p
}

func (r *run) launch(cmd *exec.Cmd, again bool) *process {
	r.step("start at %s", r.site.name)
	r.names++
	p, err := startProcess(cmd, filepath.Join(r.dir, fmt.Sprint("stderr", r.names)))
	r.must(err)
	p.records, p.again = len(r.records), again
	r.site.process, r.clean = p, false
	r.t.Cleanup(func() {
		if !p.exited() {
			r.step("a process still runs, and said: %s", excerpt(p.said()))
		}
		cmd.Process.Kill()
		<-p.done
	})
	return p
}

// end ends the site's process, if it has one. If that had stopped, it needed a reason.
func (r *run) end(signal syscall.Signal) {
	p := r.site.process
	if p == nil {
		return
	}
	p.cmd.Process.Signal(signal)
	r.await("the process ends", p.exited)
	r.step("end at %s: %v %s", r.site.name, p.cmd.ProcessState, excerpt(p.said()))
	if r.flooded && r.real && strings.Contains(p.said(), "skipped by its leader") {
		r.reason = cmp.Or(r.reason, "the producer id expired behind a batch that was too large")
	}
	if p.stopped() && r.reason == "" && !r.stoppedByRejection(p) {
		r.t.Fatalf("stop without a reason: %s", excerpt(p.said()))
	}
	r.site.process, r.reason = nil, cmp.Or(r.reason, r.latent)
}

// restart lets the next process take over, if one runs.
func (r *run) restart() {
	if r.site.process != nil {
		r.end(syscall.SIGTERM)
		r.start(false)
	}
}

var namesRejection = regexp.MustCompile(`(?i)too.large|invalid.timestamp|(refused|rejected) (in an earlier run|before the last restart)`)

func (r *run) stoppedByRejection(p *process) bool {
	return r.rejects && namesRejection.MatchString(p.said()) && (p.again || !namesAgain.MatchString(p.said()))
}

// catchUp waits until all records have arrived.
func (r *run) catchUp() { r.runUntil(r.lacking) }

// shrink also waits until the source has its smallest size.
func (r *run) shrink() {
	r.runUntil(func() string {
		if lacking := r.lacking(); lacking != "" {
			return lacking
		}
		return r.source.excess()
	})
}

// runUntil lets processes run until fault returns "". After each stop it takes the way out.
func (r *run) runUntil(fault func() string) {
	const attempts = 5
	again := false
	for range attempts {
		p := r.start(again)
		if !r.within(r.patience, func() bool { return p.exited() || p.stopped() || !r.finite && fault() == "" }) {
			r.t.Fatalf("%s, after %v; the source holds: %s", cmp.Or(fault(), "the process does not end"), r.patience, cmp.Or(r.source.excess(), "nothing"))
		}
		if !p.exited() && !p.stopped() {
			if again {
				r.restart()
			}
			return
		}
		r.end(syscall.SIGTERM)
		r.readToEnd()
		switch rejection := r.stoppedByRejection(p); {
		case p.stopped() && !rejection:
			again = r.wayOut(p)
		case fault() == "":
			return
		case rejection:
			r.step("way out: --dlq")
			r.dlq = true
		case p.records == len(r.records):
			r.t.Fatalf("%s, and the process ended without an error", fault())
		}
	}
	r.t.Fatalf("the way out does not work: %s", fault())
}

// wayOut follows the advice of a process that stopped. It reports whether the next process needs `again`.
func (r *run) wayOut(p *process) (again bool) {
	r.mayRepeat()
	if !p.again && namesAgain.MatchString(p.said()) {
		r.step("way out: again (%s)", r.reason)
		for _, record := range r.waiting(0) {
			record.skipped = strings.Contains(p.said(), "skipped by its leader")
		}
		return true
	}
	if s, ok := r.source.(interface{ startOver(said string) bool }); !ok || !s.startOver(p.said()) {
		r.t.Fatalf("stop without a way out (%s): %s", r.reason, excerpt(p.said()))
	}
	r.step("way out: start over (%s)", r.reason)
	return false
}

// writeSome adds records for the run's topic, enough for all its partitions. It returns the number of the first.
func (r *run) writeSome() int { return r.write(r.topic, 100+r.dice.IntN(200), 0)[0].number }

func (r *run) write(topic string, count, padding int) []*record {
	records := r.newRecords(topic, count, padding)
	r.step("write %d to %d for %s at %s", records[0].number, records[count-1].number, topic, r.site.name)
	if !r.source.write(records) {
		for _, record := range records {
			record.optional = true
		}
	}
	return records
}

// pause is an injected delay: a checkpoint is saved during some of them.
func (r *run) pause() { time.Sleep(pick[time.Duration](r, 0, 0, 30, 300, 1200) * time.Millisecond) }

// within reads the topics until the condition holds, and reports whether it did in time.
func (r *run) within(limit time.Duration, condition func() bool) bool {
	deadline := time.Now().Add(limit)
	for pause := 2 * time.Millisecond; !condition(); pause = min(2*pause, 100*time.Millisecond) {
		if time.Now().After(deadline) {
			return false
		}
		r.read(pause)
	}
	return true
}

func (r *run) await(what string, condition func() bool) {
	r.t.Helper()
	if !r.within(r.patience, condition) {
		r.t.Fatalf("not within %v: %s", r.patience, what)
	}
}

func (r *run) newSite() *site {
	r.names++
	return &site{name: fmt.Sprint(r.name, "_", r.names)}
}

func (r *run) folder(at *site) string { return filepath.Join(r.dir, at.name) }

// sender returns a command of omnibus with the life's settings.
func (r *run) sender(again bool, args ...string) *exec.Cmd {
	args = append(args, "--brokers", strings.Join(r.brokers, ","))
	for _, setting := range r.settings {
		args = append(args, "-X", setting)
	}
	if again {
		args = append(args, "--on-doubt", "again")
	}
	return exec.Command(r.program, args...)
}

func (r *run) step(format string, args ...any) {
	r.steps = append(r.steps, fmt.Sprintf("%6.2f ", time.Since(r.began).Seconds())+fmt.Sprintf(format, args...))
}

func (r *run) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *run) oneIn(n int) bool { return r.dice.IntN(n) == 0 }

func pick[T any](r *run, from ...T) T { return from[r.dice.IntN(len(from))] }

// excerpt returns the beginning and the end of a process's messages, indented.
func excerpt(said string) string {
	const half = 900
	if len(said) > 2*half {
		said = said[:half] + " … " + said[len(said)-half:]
	}
	return strings.ReplaceAll(strings.TrimRight("\n"+said, "\n"), "\n", "\n\t| ")
}
