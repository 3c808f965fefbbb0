package cli

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/bench/internal/cluster"
	"github.com/omnibus-kafka/omnibus/bench/internal/compare"
	"github.com/omnibus-kafka/omnibus/bench/internal/measure"
	"github.com/omnibus-kafka/omnibus/bench/internal/report"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
)

// reportPlan is how much a report measures.
type reportPlan struct {
	strain, steady, cpu, network, warmUp, kafka, farKafka reportSection
}

type reportSection struct {
	rounds, pairs int
	span, within  time.Duration
}

// full takes about 100 minutes, quick about 3, on an idle machine with two cores. Where CPU time counts, all clients run all
// rounds: a single cold round could choose the wrong rival.
func full() reportPlan {
	return reportPlan{
		strain:   reportSection{rounds: 1, pairs: 1, span: 2 * time.Second}, // 35 minutes
		steady:   reportSection{rounds: 7, span: time.Second},               // a minute a round
		cpu:      reportSection{rounds: 3, span: 300 * time.Millisecond},    // 3 to 4 minutes a round
		network:  reportSection{rounds: 1, pairs: 4},                        // 14 minutes
		warmUp:   reportSection{rounds: 2, span: time.Second},
		kafka:    reportSection{rounds: 2, pairs: 10, span: time.Second, within: 11 * time.Minute},
		farKafka: reportSection{rounds: 1, pairs: 2}, // 18 minutes
	}
}

func quickPlan() reportPlan {
	return reportPlan{
		steady: reportSection{rounds: 1, span: time.Second},
		cpu:    reportSection{rounds: 2, span: 120 * time.Millisecond},
	}
}

// tooSlowForQuick has the clients that quick leaves out, in all workloads or in the named ones.
var tooSlowForQuick = map[string]struct {
	workloads []string
	why       string
}{
	"java":       {why: "a quick look is over before a JVM is warm"},
	"librdkafka": {workloads: []string{"I", "I1"}, why: "sends so few records a second to 10,000 partitions that a quick look has no time for it"},
}

func dropSlowClients(candidates []compare.Candidate) {
	for i, c := range candidates {
		slow, ok := tooSlowForQuick[c.Name]
		if !ok || c.Missing != "" {
			continue
		}
		if slow.workloads == nil {
			candidates[i].Missing = slow.why
		}
		for _, w := range slow.workloads {
			c.Declined[w] = slow.why
		}
	}
}

// reportCommand executes "bench report".
func reportCommand(ctx context.Context, args []string, s Streams) error {
	flags := flag.NewFlagSet("bench report", flag.ContinueOnError)
	names := flags.String("parts", "", "`names` of the parts to measure, of "+fmt.Sprint(report.Parts())+", comma-separated; all if empty")
	rounds := flags.Int("rounds", 0, "rounds of the parts steady and cpu; 0 for their defaults")
	markdown := flags.String("markdown", "", "`file` for the page, whose other parts and text are kept; - for standard output")
	details := flags.String("details", "", "`file` for the page with the clients' settings and all figures, like --markdown")
	chart := flags.String("chart", "", "`file` for the chart of the part cpu, as SVG")
	file := flags.String("json", "", "`file` for every result and the summaries")
	short := flags.Bool("quick", false, "a short look at the parts steady and cpu")
	if err := parseFlags(flags, args, s); err != nil {
		return err
	}
	parts, err := findParts(*names, *short)
	if err != nil {
		return usageError{err}
	}
	candidates, err := compare.Candidates(ctx)
	if err != nil {
		return err
	}
	plan := full()
	if *short {
		plan = quickPlan()
		dropSlowClients(candidates)
	}
	if *rounds > 0 {
		plan.steady.rounds, plan.cpu.rounds = *rounds, *rounds
	}
	var results []measure.Result
	var failures []error
	for _, part := range parts {
		r := report.Report{Part: part, Quick: *short, Day: time.Now(), Machine: report.ThisMachine(), Candidates: candidates, Workloads: part.Workloads()}
		r.Failures = splitJoinedErrors(plan.run(ctx, &r, s))
		if ctx.Err() != nil {
			return ctx.Err()
		}
		r.Took = time.Since(r.Day)
		results, failures = append(results, r.Results...), append(failures, r.Failures...)
		err = errors.Join(err, writeOutput(*markdown, s.Out, updatePage(*markdown, r.WriteMarkdown)), writeOutput(*details, s.Out, updatePage(*details, r.WriteDetails)))
		if part == report.CPU {
			err = errors.Join(err, writeOutput(*chart, s.Out, r.WriteChart))
		}
	}
	if *file != "" {
		err = errors.Join(err, saveResults(*file, results, compare.Summarize(results)))
	}
	return errors.Join(err, errorIfAnyFailed(failures))
}

// findParts returns the parts with the given names, or all.
func findParts(names string, quick bool) ([]report.Part, error) {
	all := report.Parts()
	if quick {
		all = []report.Part{report.Steady, report.CPU}
	}
	if names == "" {
		return all, nil
	}
	var parts []report.Part
	for _, name := range splitCommas(names) {
		if !slices.Contains(all, report.Part(name)) {
			return nil, fmt.Errorf("part %q: wanted one of %s", name, all)
		}
		parts = append(parts, report.Part(name))
	}
	return parts, nil
}

// run measures the report's part.
func (e reportPlan) run(ctx context.Context, r *report.Report, s Streams) error {
	switch r.Part {
	case report.Strain:
		return e.runStrainWorkloads(ctx, r, s)
	case report.Steady:
		return e.steady.run(ctx, r, anyWorkload, nil, s)
	case report.CPU:
		return e.cpu.run(ctx, r, anyWorkload, nil, s)
	case report.Network:
		return e.runNetworkWorkloads(ctx, r, s)
	}
	return e.runKafkaWorkloads(ctx, r, s)
}

func anyWorkload(*workload.Workload) bool { return true }

// run runs the workloads for one kind of broker, and adds their results to the report.
func (p reportSection) run(ctx context.Context, r *report.Report, belongs func(*workload.Workload) bool, brokers []string, s Streams) error {
	var workloads []workload.Workload
	for _, w := range r.Workloads {
		if belongs(&w) {
			workloads = append(workloads, w)
		}
	}
	results, err := compare.Plan{
		Candidates: r.Candidates, Workloads: workloads, Rounds: p.rounds, PairRounds: p.pairs, Span: p.span, Within: p.within,
		Brokers: brokers, Progress: progressPrinter(s),
	}.Run(ctx)
	r.Results = append(r.Results, results...)
	return err
}

// runNetworkWorkloads runs the workloads with a network profile. If this system cannot make an emulated link, the report contains the reason.
func (e reportPlan) runNetworkWorkloads(ctx context.Context, r *report.Report, s Streams) error {
	linkErr := runIsolated(ctx, compare.RunCommand, []string{"-h"}, Streams{})
	err := e.network.run(ctx, r, func(w *workload.Workload) bool { return !w.Kafka && (linkErr == nil || !w.Network.NeedsEmulatedLink()) }, nil, s)
	if linkErr != nil {
		r.Omitted = "the workloads with an emulated link, which need Linux with user namespaces and a TUN device: " + linkErr.Error()
		return err
	}
	kafka, kafkaErr := startKafka(ctx) // to learn whether one can run here
	if kafkaErr != nil {
		r.Omitted = "the workloads on real Kafka: " + kafkaErr.Error()
		return err
	}
	kafka.Stop()
	return errors.Join(append(splitJoinedErrors(err), e.runRemoteKafkaWorkloads(ctx, r, s))...)
}

// runKafkaWorkloads starts a real cluster and runs the workloads for it. If the cluster cannot be started, the report contains the reason.
func (e reportPlan) runKafkaWorkloads(ctx context.Context, r *report.Report, s Streams) error {
	kafka, err := startKafka(ctx)
	if err != nil {
		r.Omitted = "the workloads on real Kafka: " + err.Error()
		return nil
	}
	defer kafka.Stop()
	r.Kafka = kafka.Version
	warmUp := report.Report{Candidates: r.Candidates[:1], Workloads: r.Workloads} // until the brokers' code is compiled
	if err := e.warmUp.run(ctx, &warmUp, anyWorkload, kafka.Brokers, s); err != nil {
		return err
	}
	return e.kafka.run(ctx, r, anyWorkload, kafka.Brokers, s)
}

// runStrainWorkloads runs the workloads with slow brokers: first on the null-ack broker, then on a real cluster. If that cannot be
// started, the report contains the reason.
func (e reportPlan) runStrainWorkloads(ctx context.Context, r *report.Report, s Streams) error {
	mockErr := e.strain.run(ctx, r, func(w *workload.Workload) bool { return !w.Kafka }, nil, s)

	kafka, err := startKafka(ctx, cluster.Strained)
	if err != nil {
		r.Omitted = "the workloads on real Kafka: " + err.Error()
		return mockErr
	}
	defer kafka.Stop()
	r.Kafka = kafka.Version

	warmUp := report.Report{Candidates: r.Candidates[:1], Workloads: r.Workloads} // until the brokers' code is compiled
	err = e.warmUp.run(ctx, &warmUp, (*workload.Workload).UsesLocalKafka, kafka.Brokers, s)
	if err == nil {
		err = e.strain.run(ctx, r, (*workload.Workload).UsesLocalKafka, kafka.Brokers, s)
	}
	return errors.Join(append(splitJoinedErrors(mockErr), splitJoinedErrors(err)...)...)
}

// runRemoteKafkaWorkloads runs the workloads on Kafka behind an emulated link, by "bench compare" in a network namespace.
func (e reportPlan) runRemoteKafkaWorkloads(ctx context.Context, r *report.Report, s Streams) error {
	var ids []string
	for _, w := range r.Workloads {
		if w.UsesRemoteKafka() {
			ids = append(ids, w.ID)
		}
	}
	dir, err := os.MkdirTemp("", "bench")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "results.json")
	failures := runIsolated(ctx, "compare", []string{
		"--workloads", strings.Join(ids, ","), "--rounds", fmt.Sprint(e.farKafka.rounds), "--pairs", fmt.Sprint(e.farKafka.pairs), "--json", file,
	}, Streams{Err: s.Err})
	var saved struct{ Results []measure.Result }
	data, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(data, &saved)
	}
	r.Results = append(r.Results, saved.Results...)
	return errors.Join(failures, err)
}

// splitJoinedErrors returns the single errors of a joined one.
func splitJoinedErrors(err error) []error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return joined.Unwrap()
	}
	if err == nil {
		return nil
	}
	return []error{err}
}

// errorIfAnyFailed returns an error if any run failed. It is called after everything was written.
func errorIfAnyFailed(failures []error) error {
	if len(failures) == 0 {
		return nil
	}
	return fmt.Errorf("%d clients failed with a workload: %w", len(failures), errors.Join(failures...))
}

// updatePage writes the report's part of a page, and keeps the text around it.
func updatePage(path string, to func(out io.Writer, old string) error) func(io.Writer) error {
	old, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		err = nil
	}
	return func(out io.Writer) error { return errors.Join(err, to(out, string(old))) }
}

// writeOutput writes a file, or standard output if the path is "-". It does nothing if the path is empty.
func writeOutput(path string, standard io.Writer, to func(io.Writer) error) error {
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
