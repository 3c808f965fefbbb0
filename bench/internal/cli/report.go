package cli

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/omnibus-kafka/omnibus/bench/internal/cluster"
	"github.com/omnibus-kafka/omnibus/bench/internal/compare"
	"github.com/omnibus-kafka/omnibus/bench/internal/report"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
)

// effort is how much a report measures: on the null-ack broker, on roads, and on Kafka.
type effort struct {
	null, roads, warmUp, kafka part
}

type part struct {
	rounds, pairs int
	span, within  time.Duration
}

// full takes about 35 minutes, quick less than 2, on an idle machine with two cores.
func full() effort {
	return effort{
		null:   part{rounds: 1, pairs: 8, span: 500 * time.Millisecond, within: 8 * time.Minute},
		roads:  part{rounds: 1, pairs: 4}, // 14 minutes
		warmUp: part{rounds: 2, span: time.Second},
		kafka:  part{rounds: 2, pairs: 10, span: time.Second, within: 11 * time.Minute},
	}
}

func quick() effort {
	return effort{null: part{rounds: 1, pairs: 2, span: 120 * time.Millisecond, within: 95 * time.Second}}
}

// tooSlowForQuick has the clients that quick leaves out, in all workloads or in the named ones.
var tooSlowForQuick = map[string]struct{ workloads, why string }{
	"java":       {why: "a quick look is over before a JVM is warm"},
	"librdkafka": {workloads: "I", why: "sends so few records a second to 10,000 partitions that a quick look has no time for it"},
}

func withoutTheSlow(candidates []compare.Candidate) {
	for i, c := range candidates {
		slow, ok := tooSlowForQuick[c.Name]
		if !ok || c.Missing != "" {
			continue
		}
		if slow.workloads == "" {
			candidates[i].Missing = slow.why
		}
		for _, w := range slow.workloads {
			c.Declined[string(w)] = slow.why
		}
	}
}

// reportCommand executes "bench report".
func reportCommand(ctx context.Context, args []string, s Streams) error {
	flags := flag.NewFlagSet("bench report", flag.ContinueOnError)
	markdown := flags.String("markdown", "", "`file` for the page, whose text around the last report is kept; - for standard output")
	chart := flags.String("chart", "", "`file` for the chart, as SVG")
	file := flags.String("json", "", "`file` for every result and the summaries")
	short := flags.Bool("quick", false, "a short look, without real Kafka")
	if err := parse(flags, args, s); err != nil {
		return err
	}
	candidates, err := compare.Candidates(ctx)
	if err != nil {
		return err
	}
	how := full()
	if *short {
		how = quick()
		withoutTheSlow(candidates)
	}
	began := time.Now()
	r := report.Report{Quick: *short, Day: began, Machine: report.ThisMachine(), Candidates: candidates, Workloads: workload.All()}
	r.Failures = append(r.Failures, how.null.run(ctx, &r, (*workload.Workload).ByCPU, nil, s))
	if *short {
		r.NoRoads, r.NoKafka = "a quick look has no time for them", "a quick look has no time for them"
	} else {
		r.Failures = append(r.Failures, how.onRoads(ctx, &r, s), how.onKafka(ctx, &r, s))
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	r.Failures = split(r.Failures)
	r.Took = time.Since(began)
	if *file != "" {
		err = save(*file, r.Results, compare.Summarize(r.Results))
	}
	return errors.Join(err, write(*markdown, s.Out, page(*markdown, r)), write(*chart, s.Out, r.WriteChart), failed(r.Failures))
}

func onKafka(w *workload.Workload) bool { return w.Kafka }

// run runs the workloads for one kind of broker, and adds their results to the report.
func (p part) run(ctx context.Context, r *report.Report, belongs func(*workload.Workload) bool, brokers []string, s Streams) error {
	var workloads []workload.Workload
	for _, w := range r.Workloads {
		if belongs(&w) {
			workloads = append(workloads, w)
		}
	}
	results, err := compare.Plan{
		Candidates: r.Candidates, Workloads: workloads, Rounds: p.rounds, PairRounds: p.pairs, Span: p.span, Within: p.within,
		Brokers: brokers, Progress: progress(s),
	}.Do(ctx)
	r.Results = append(r.Results, results...)
	return err
}

// onRoads runs the workloads on roads. If this system cannot make a line, the report contains the reason.
func (e effort) onRoads(ctx context.Context, r *report.Report, s Streams) error {
	lines := runIsolated(ctx, []string{"-h"}, Streams{})
	if lines != nil {
		r.NoRoads = "those with a line need Linux with user namespaces and a TUN device: " + lines.Error()
	}
	return e.roads.run(ctx, r, func(w *workload.Workload) bool { return w.Road != nil && (lines == nil || !w.Road.HasLine()) }, nil, s)
}

// onKafka starts a real cluster and runs the workloads for it. If the cluster cannot be started, the report contains the reason.
func (e effort) onKafka(ctx context.Context, r *report.Report, s Streams) error {
	program, err := compare.Beside(cluster.Program)
	if err != nil {
		return err
	}
	kafka, err := cluster.Start(ctx, program)
	if err != nil {
		r.NoKafka = err.Error()
		return nil
	}
	defer kafka.Stop()
	r.Kafka = kafka.Version
	warmUp := report.Report{Candidates: r.Candidates[:1], Workloads: r.Workloads} // until the brokers' code is compiled
	if err := e.warmUp.run(ctx, &warmUp, onKafka, kafka.Brokers, s); err != nil {
		return err
	}
	return e.kafka.run(ctx, r, onKafka, kafka.Brokers, s)
}

// split returns the single errors of joined ones.
func split(errs []error) []error {
	var all []error
	for _, err := range errs {
		if joined, ok := err.(interface{ Unwrap() []error }); ok {
			all = append(all, joined.Unwrap()...)
		} else if err != nil {
			all = append(all, err)
		}
	}
	return all
}

// failed returns an error if any run failed. It is called after everything was written.
func failed(failures []error) error {
	if len(failures) == 0 {
		return nil
	}
	return fmt.Errorf("%d clients failed with a workload: %w", len(failures), errors.Join(failures...))
}

// page writes the report's part of a page, and keeps the text around it.
func page(path string, r report.Report) func(io.Writer) error {
	old, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		err = nil
	}
	return func(out io.Writer) error { return errors.Join(err, r.WriteMarkdown(out, string(old))) }
}

// write writes a file, or standard output if the path is "-". It does nothing if the path is empty.
func write(path string, standard io.Writer, to func(io.Writer) error) error {
	switch path {
	case "":
		return nil
	case "-":
		return to(standard)
	}
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(to(file), file.Close())
}
