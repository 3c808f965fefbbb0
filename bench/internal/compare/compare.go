// Package compare runs clients against each other. Each run has a process of its own, and the runs of all clients are
// interleaved, so that a slow minute of the machine affects all of them. Other programs on the machine can only increase
// the CPU time of a run. So the minimum of the rounds is compared; the median is shown beside it. Latency has no such
// lower limit: there the rounds are pairs, and the median of their ratios counts. Nor has a steady load, whose wake-ups
// merge on a busy machine: there the medians count.
package compare

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/bench/internal/client"
	"github.com/omnibus-kafka/omnibus/bench/internal/measure"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
)

// Plan is a comparison.
type Plan struct {
	// Candidates are the clients to compare. Ratios are those of the first one.
	Candidates []Candidate
	Workloads  []workload.Workload
	// Rounds is how often each client runs each workload. PairRounds is the number of additional rounds after that, with
	// only the first client, its best rival and the references.
	Rounds, PairRounds int
	// Records is how many records each run sends; 0 for as many as the client sends in Span.
	Records int
	Span    time.Duration
	// Within limits the total duration: a round does not start if it would probably exceed the limit. The first round
	// always runs. 0 is no limit.
	Within time.Duration
	// Brokers are the brokers of the real cluster, for the workloads that need one.
	Brokers []string
	// Progress, if not nil, is called with each result.
	Progress func(measure.Result)
}

// RunCommand is the argument with which a program executes one run and prints its measure.Result.
const RunCommand = "run"

// Run runs all rounds and returns the results in the order of the runs. A client that fails with a workload does not
// begin it again. The other clients go on, and the error contains all failures.
func (p Plan) Run(ctx context.Context) ([]measure.Result, error) {
	r := planRun{plan: p, failed: make(map[string]bool)}
	r.runConcurrently(ctx)
	r.began = time.Now()
	for range p.Rounds {
		r.runRound(ctx, func(workload.Workload) []Candidate { return p.Candidates })
	}
	r.next /= 2 // such a round has at most half of the clients
	for range p.PairRounds {
		r.runRound(ctx, r.headToHeadClients)
	}
	return r.results, errors.Join(r.errs...)
}

// planRun is a Plan in progress.
type planRun struct {
	plan    Plan
	began   time.Time
	next    time.Duration // the expected duration of the next round: that of the last one
	number  int
	results []measure.Result
	failed  map[string]bool // client and workload
	errs    []error
}

// runRound runs every workload once with its clients, if there is time for it.
func (r *planRun) runRound(ctx context.Context, clients func(workload.Workload) []Candidate) {
	start := time.Now()
	if r.plan.Within > 0 && r.number > 0 && start.Sub(r.began)+r.next > r.plan.Within {
		return
	}
	for _, w := range r.plan.Workloads {
		hasEnoughRounds := w.IsRankedByP99() && r.number > r.plan.Rounds // its runs are long, so one pair will do
		if !w.Network.IsMostlyIdle() && !hasEnoughRounds {
			r.runWorkload(ctx, w, clients(w))
		}
	}
	r.number++
	r.next = time.Since(start)
}

// runWorkload runs a workload with each of the clients. The order is reversed in every other round, so that no client is always
// the first.
func (r *planRun) runWorkload(ctx context.Context, w workload.Workload, clients []Candidate) {
	clients = slices.Clone(clients)
	if r.number%2 == 1 {
		slices.Reverse(clients)
	}
	for _, c := range clients {
		if c.supports(w) && !r.failed[c.Name+" "+w.ID] && ctx.Err() == nil {
			result, err := r.plan.runInSubprocess(ctx, c, w)
			result.Round = r.number
			r.recordResult(c, w, result, err)
		}
	}
}

// recordResult keeps the result of a run.
func (r *planRun) recordResult(c Candidate, w workload.Workload, result measure.Result, err error) {
	if err != nil {
		r.failed[c.Name+" "+w.ID] = true
		r.errs = append(r.errs, err)
		return
	}
	r.results = append(r.results, result)
	if r.plan.Progress != nil {
		r.plan.Progress(result)
	}
}

// stagger is the time between the starts of runs that share the machine. Only their starts take much CPU time.
const stagger = 700 * time.Millisecond

// runConcurrently runs all rounds of the workloads that mostly wait, with all clients, side by side. The last workloads take
// longest, so they start first.
func (r *planRun) runConcurrently(ctx context.Context) {
	var (
		runs   sync.WaitGroup
		noting sync.Mutex
	)
	defer runs.Wait()
	for _, w := range slices.Backward(r.plan.Workloads) {
		for round := range r.plan.Rounds + r.plan.PairRounds {
			for _, c := range r.plan.Candidates {
				noting.Lock()
				failed := r.failed[c.Name+" "+w.ID]
				noting.Unlock()
				if !w.Network.IsMostlyIdle() || !c.supports(w) || failed || ctx.Err() != nil {
					continue
				}
				runs.Go(func() {
					result, err := r.plan.runInSubprocess(ctx, c, w)
					result.Round = round
					noting.Lock()
					defer noting.Unlock()
					r.recordResult(c, w, result, err)
				})
				<-time.After(stagger)
			}
		}
	}
}

// headToHeadClients returns the first client, its best rival so far, and the references.
func (r *planRun) headToHeadClients(w workload.Workload) []Candidate {
	first := r.plan.Candidates[0]
	best, ok := BestRival(Summarize(r.results), first.Name, w)
	i := slices.IndexFunc(r.plan.Candidates, func(c Candidate) bool { return c.Name == best.Client })
	if !ok || i < 0 {
		return []Candidate{first}
	}
	pair := []Candidate{first, r.plan.Candidates[i]}
	for _, c := range r.plan.Candidates {
		if client.IsReference(c.Name) {
			pair = append(pair, c)
		}
	}
	return pair
}

// runInSubprocess executes one run in a process of its own.
func (p Plan) runInSubprocess(ctx context.Context, c Candidate, w workload.Workload) (result measure.Result, err error) {
	args := []string{RunCommand, "--client", c.Name, "--workload", w.ID}
	if p.Records > 0 {
		args = append(args, "--records", strconv.Itoa(p.Records))
	}
	if p.Span > 0 {
		args = append(args, "--span", p.Span.String())
	}
	if w.Kafka {
		args = append(args, "--brokers", strings.Join(p.Brokers, ","))
	}
	cmd := exec.CommandContext(ctx, c.Program, args...)
	var complaints bytes.Buffer
	cmd.Stderr = &complaints
	printed, err := cmd.Output()
	if err != nil {
		return result, fmt.Errorf("%s, workload %s: %w\n%s", c.Name, w.ID, err, complaints.Bytes())
	}
	return result, json.Unmarshal(printed, &result)
}
