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
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/bench/internal/compare"
	"github.com/omnibus-kafka/omnibus/bench/internal/measure"
	"github.com/omnibus-kafka/omnibus/bench/internal/report"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
)

// reportPlan is how much a report measures: on the null-ack broker, on emulated networks, and on Kafka.
type reportPlan struct {
	null, network, warmUp, kafka, farKafka reportSection
}

type reportSection struct {
	rounds, pairs int
	span, within  time.Duration
}

// full takes about 55 minutes, quick less than 2, on an idle machine with two cores.
func full() reportPlan {
	return reportPlan{
		null:     reportSection{rounds: 1, pairs: 8, span: 500 * time.Millisecond, within: 8 * time.Minute},
		network:  reportSection{rounds: 1, pairs: 4}, // 14 minutes
		warmUp:   reportSection{rounds: 2, span: time.Second},
		kafka:    reportSection{rounds: 2, pairs: 10, span: time.Second, within: 11 * time.Minute},
		farKafka: reportSection{rounds: 1, pairs: 2}, // 18 minutes
	}
}

func quickPlan() reportPlan {
	return reportPlan{null: reportSection{rounds: 1, pairs: 2, span: 120 * time.Millisecond, within: 95 * time.Second}}
}

// tooSlowForQuick has the clients that quick leaves out, in all workloads or in the named ones.
var tooSlowForQuick = map[string]struct{ workloads, why string }{
	"java":       {why: "a quick look is over before a JVM is warm"},
	"librdkafka": {workloads: "I", why: "sends so few records a second to 10,000 partitions that a quick look has no time for it"},
}

func dropSlowClients(candidates []compare.Candidate) {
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
	details := flags.String("details", "", "`file` for the page with the clients' settings and all figures, like --markdown")
	chart := flags.String("chart", "", "`file` for the chart, as SVG")
	file := flags.String("json", "", "`file` for every result and the summaries")
	short := flags.Bool("quick", false, "a short look, without real Kafka")
	if err := parseFlags(flags, args, s); err != nil {
		return err
	}
	candidates, err := compare.Candidates(ctx)
	if err != nil {
		return err
	}
	how := full()
	if *short {
		how = quickPlan()
		dropSlowClients(candidates)
	}
	began := time.Now()
	r := report.Report{Quick: *short, Day: began, Machine: report.ThisMachine(), Candidates: candidates, Workloads: workload.All()}
	r.Failures = append(r.Failures, how.null.run(ctx, &r, (*workload.Workload).RankedByCPU, nil, s))
	if *short {
		r.NoNetwork, r.NoKafka = "a quick measurement omits them", "a quick measurement omits them"
	} else {
		r.Failures = append(r.Failures, how.runNetworkWorkloads(ctx, &r, s), how.runKafkaWorkloads(ctx, &r, s), how.runRemoteKafkaWorkloads(ctx, &r, s))
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	r.Failures = splitJoinedErrors(r.Failures)
	r.Took = time.Since(began)
	if *file != "" {
		err = saveResults(*file, r.Results, compare.Summarize(r.Results))
	}
	return errors.Join(err, writeOutput(*markdown, s.Out, updatePage(*markdown, r.WriteMarkdown)), writeOutput(*details, s.Out, updatePage(*details, r.WriteDetails)),
		writeOutput(*chart, s.Out, r.WriteChart), errorIfAnyFailed(r.Failures))
}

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
	if linkErr != nil {
		r.NoNetwork = "those with an emulated link need Linux with user namespaces and a TUN device: " + linkErr.Error()
	}
	return e.network.run(ctx, r, func(w *workload.Workload) bool {
		return w.Network != nil && !w.Kafka && (linkErr == nil || !w.Network.NeedsEmulatedLink())
	}, nil, s)
}

// runKafkaWorkloads starts a real cluster and runs the workloads for it. If the cluster cannot be started, the report contains the reason.
func (e reportPlan) runKafkaWorkloads(ctx context.Context, r *report.Report, s Streams) error {
	kafka, err := startKafka(ctx)
	if err != nil {
		r.NoKafka = err.Error()
		return nil
	}
	defer kafka.Stop()
	r.Kafka = kafka.Version
	warmUp := report.Report{Candidates: r.Candidates[:1], Workloads: r.Workloads} // until the brokers' code is compiled
	if err := e.warmUp.run(ctx, &warmUp, (*workload.Workload).UsesLocalKafka, kafka.Brokers, s); err != nil {
		return err
	}
	return e.kafka.run(ctx, r, (*workload.Workload).UsesLocalKafka, kafka.Brokers, s)
}

// runRemoteKafkaWorkloads runs the workloads on Kafka behind an emulated link, by "bench compare" in a network namespace.
func (e reportPlan) runRemoteKafkaWorkloads(ctx context.Context, r *report.Report, s Streams) error {
	if r.NoNetwork != "" || r.NoKafka != "" {
		return nil
	}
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

// splitJoinedErrors returns the single errors of joined ones.
func splitJoinedErrors(errs []error) []error {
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
