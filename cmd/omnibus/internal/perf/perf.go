package perf

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/observe"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/send"
	"github.com/omnibus-kafka/omnibus/internal/advice"
)

// interval is the interval of progress lines.
const interval = time.Second

// readyTime is how long the load waits until the producer has found the cluster. max.block.ms may shorten it. After that,
// the errors of the records show the problem.
const readyTime = 10 * time.Second

// sizeMax is the maximum of --size. No broker accepts more in one request.
const sizeMax = 1 << 30

// perfOptions holds the command's arguments and flags.
type perfOptions struct {
	// Topic is the topic of the records.
	Topic string
	// Connect holds the flags for the connection to the cluster.
	Connect connect.Flags
	// Delivery holds the short forms of Java settings.
	Delivery send.Delivery
	// Observe holds the flags for watching the producer from outside.
	Observe observe.Flags
	// Records is the number of records. Size is the size of each in bytes, unless there is a PayloadFile.
	Records uint64
	Size    int
	// PayloadFile is a file whose lines are the payloads. Empty means generated payloads.
	PayloadFile string
	// Throughput is the number of records a second. 0 means as many as the producer accepts.
	Throughput float64
	// Keys is the number of distinct keys. 0 means records without a key.
	Keys uint64
	// Goroutines is the number of sending goroutines.
	Goroutines int
	acked      string // "acked", or "sent" if acks=0
	// Summary is text or json.
	Summary string
	// HDR is the file for the distribution of latencies. Empty means none.
	HDR string
}

// NewCmdPerf returns the command.
func NewCmdPerf(f *cli.Factory) *cobra.Command {
	o := &perfOptions{}
	cmd := &cobra.Command{
		Use:   "perf TOPIC",
		Short: "Send made-up records and measure how long they take",
		Long: `Send made-up records to a topic and measure how long each takes.

With --throughput the load is open: each record has a moment at which it is meant to go, whatever became of those before
it, and its latency counts from that moment to its acknowledgement. So a broker that stalls shows in the latency of all
records that were meant for that time, not only in that of the one that waited. Without --throughput records go as fast
as the producer takes them, and latency counts from the attempt to send, waiting for room in the buffer included.

A line each second goes to standard error, the closing table to standard output; with --summary json standard output has
a JSON object instead, and the table goes to standard error. Latencies are those of acknowledged records. Below the table
stands which setting is worth changing for this load, if one is and it lasted for five seconds.

` + cli.ExitHelp,
		Example: `  omnibus perf bench --embedded --records 100000 --size 100
  omnibus perf bench -b localhost:9092 --records 300000 --size 1024 --throughput 5000 --keys 10000
  omnibus perf bench -b localhost:9092 --records 1000000 --payload-file orders.ndjson -z zstd --hdr latency.hgrm`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.Topic = args[0]
			if err := o.check(cmd.Flags().Changed("size"), cmd.Flags().Changed("throughput")); err != nil {
				return cli.Usage(err)
			}
			return runPerf(cmd.Context(), f, o)
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	o.Connect.AddTo(flags)
	flags.Uint64Var(&o.Records, "records", 100_000, "send so many records")
	flags.IntVar(&o.Size, "size", 100, "`bytes` of each value, random letters from A to Z")
	flags.StringVar(&o.PayloadFile, "payload-file", "", "send the lines of this `file` instead, again and again; it is read into memory")
	flags.Float64Var(&o.Throughput, "throughput", 0, "send so many `records` a second (default: as many as the producer takes)")
	flags.Uint64Var(&o.Keys, "keys", 0, "so many distinct keys (default: records without a key)")
	flags.IntVar(&o.Goroutines, "goroutines", 1, "send from so many goroutines")
	o.Delivery.AddTo(flags)
	o.Observe.AddTo(flags)
	flags.StringVar(&o.Summary, "summary", "text", "text, or json for a JSON object on standard output")
	flags.StringVar(&o.HDR, "hdr", "", "write the latencies to this `file` as HdrHistogram does: percentiles in ms, or if it ends in .hlog a log with an interval each second")
	return cmd
}

// check returns every mistake in the flags.
func (o *perfOptions) check(sizeGiven, throughputGiven bool) error {
	var m cli.Mistakes
	m.If(o.Topic == "", "the topic is empty, want its name")
	m.If(o.Records == 0, "--records is 0, want 1 or more")
	m.If(o.Size < 0 || o.Size > sizeMax, "--size is %d, want 0 to %d bytes", o.Size, sizeMax)
	m.If(sizeGiven && o.PayloadFile != "", "--size and --payload-file exclude each other: leave one out")
	m.If(throughputGiven && !(o.Throughput > 0 && o.Throughput <= 1e9),
		"--throughput is %v, want records a second, more than 0; leave it out for as many as the producer takes", o.Throughput)
	m.If(o.Goroutines < 1 || o.Goroutines > 10_000, "--goroutines is %d, want 1 to 10000", o.Goroutines)
	m.If(o.Summary != "text" && o.Summary != "json", "--summary is %q, want text or json", o.Summary)
	return m.Err()
}

// plan converts the flags to a plan.
func (o *perfOptions) plan() (Plan, error) {
	plan := Plan{
		Topic: o.Topic, Records: o.Records, Rate: o.Throughput, Keys: o.Keys, Goroutines: o.Goroutines,
	}
	if o.PayloadFile == "" {
		plan.Payload = Letters(o.Size)
		return plan, nil
	}
	payload, err := FromFile(o.PayloadFile, []byte{'\n'})
	if err != nil {
		return plan, fmt.Errorf("--payload-file: %w", err)
	}
	plan.Payload = payload
	return plan, nil
}

// runPerf sends the records and reports the results. The error carries the exit code.
func runPerf(ctx context.Context, f *cli.Factory, o *perfOptions) (err error) {
	settings, err := o.Delivery.Settings()
	plan, planErr := o.plan()
	if err := errors.Join(err, planErr); err != nil {
		return cli.Usage(err)
	}
	watchers, err := o.Observe.Listen(f.IO.Err)
	if err != nil {
		return cli.Usage(err)
	}
	defer watchers.Close()
	target, err := o.Connect.OpenSending(ctx, f, settings...)
	if err != nil {
		return err
	}
	defer func() { err = send.Closing(f, err, target.Close()) }()
	target.Log(f.Logger())
	hdr, err := createHDR(o.HDR)
	if err != nil {
		return cli.Usage(fmt.Errorf("--hdr: %w", err))
	}
	target.Config.Topics = map[string]omnibus.TopicConfig{o.Topic: {}} // checks its name before the first record
	producer, err := omnibus.Open(ctx, target.Config)
	if err != nil {
		return cli.Usage(errors.Join(err, hdr.close()))
	}
	watchers.Watch(producer)
	getReady(ctx, producer, target.Config.MaxBlock)
	o.acked = "acked"
	if target.Config.Acks == omnibus.AcksNone {
		o.acked = "sent"
	}
	show := progress{io: f.IO, hdr: hdr, acked: o.acked}
	observer := advice.Observe(producer)
	outcome := New(f, producer, plan).Run(ctx, interval, show.window)
	observer.Stop()
	show.end()
	failed := report(f.IO, o, outcome, target.Cluster, advised(observer, outcome))
	if err := errors.Join(failed, hdr.finish(outcome.Latency)); err != nil {
		fmt.Fprintf(f.IO.Err, "omnibus: %v\n", err)
		return cli.Exit(cli.CodeOf(outcome.Exit()), cli.ExitFatal)
	}
	return outcome.Exit()
}

// adviceMax is the maximum number of pieces of advice. The limit is low because changing a setting changes the load, and
// then other advice may apply.
const adviceMax = 2

// advisedAfter is the minimum duration of a load for advice. A live page observes for the same time before it gives advice.
const advisedAfter = 5 * time.Second

// advised returns the advice for this load. It returns none for a failed load, which has other problems.
func advised(observer *advice.Observer, outcome *Outcome) []advice.Advice {
	if outcome.Exit() != nil || outcome.Took < advisedAfter {
		return nil
	}
	list := observer.Advice()
	return list[:min(len(list), adviceMax)]
}

// getReady waits for the topic's metadata, so that finding the cluster or creating the topic does not count as latency.
func getReady(ctx context.Context, producer *omnibus.Producer, maxBlock time.Duration) {
	bound := readyTime
	if maxBlock != 0 { // otherwise the default applies, which is longer
		bound = min(bound, maxBlock)
	}
	ctx, cancel := context.WithTimeout(ctx, bound)
	defer cancel()
	_ = producer.Ready(ctx) // the first record fails with the same error
}
