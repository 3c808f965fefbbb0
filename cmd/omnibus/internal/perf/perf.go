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
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/produce"
	"github.com/omnibus-kafka/omnibus/internal/advice"
)

// interval is the interval of progress lines.
const interval = time.Second

// readyTimeout is how long the load waits until the producer has found the cluster. max.block.ms may shorten it. After that,
// the errors of the records show the problem.
const readyTimeout = 10 * time.Second

// sizeMax is the maximum of --size. No broker accepts more in one request.
const sizeMax = 1 << 30

// perfOptions holds the command's arguments and flags.
type perfOptions struct {
	// Topic is the topic of the records.
	Topic string
	// Connect holds the flags for the connection to the cluster.
	Connect connect.Flags
	// Delivery holds the short forms of Java settings.
	Delivery produce.DeliveryFlags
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
	ackedWord  string // "acked", or "sent" if acks=0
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
		Short: "Send generated records and measure throughput and latency",
		Long: `Send generated records to a topic and measure the latency of each.

With --throughput the load is open-loop: each record has a scheduled send time, regardless of earlier records, and its
latency is measured from that time to its acknowledgement. A broker stall therefore shows in the latency of all records
scheduled during the stall. Without --throughput, records are sent as fast as the producer accepts them, and latency is
measured from the attempt to send, including any wait for buffer space.

One line per second goes to standard error, and the final table to standard output. With --summary json, standard output
has a JSON object instead, and the table goes to standard error. Latencies cover acknowledged records only. If the run
lasted at least five seconds and a setting is worth changing for this load, the advice follows the table.

` + cli.ExitHelp,
		Example: `  omnibus perf bench --embedded --records 100000 --size 100
  omnibus perf bench -b localhost:9092 --records 300000 --size 1024 --throughput 5000 --keys 10000
  omnibus perf bench -b localhost:9092 --records 1000000 --payload-file orders.ndjson -z zstd --hdr latency.hgrm`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.Topic = args[0]
			if err := o.check(cmd.Flags().Changed("size"), cmd.Flags().Changed("throughput")); err != nil {
				return cli.UsageError(err)
			}
			return runPerf(cmd.Context(), f, o)
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	o.Connect.AddTo(flags)
	flags.Uint64Var(&o.Records, "records", 100_000, "number of records to send")
	flags.IntVar(&o.Size, "size", 100, "`bytes` of each value, random letters from A to Z")
	flags.StringVar(&o.PayloadFile, "payload-file", "", "send the lines of this `file` repeatedly instead; it is read into memory")
	flags.Float64Var(&o.Throughput, "throughput", 0, "send this many `records` per second (default: as fast as possible)")
	flags.Uint64Var(&o.Keys, "keys", 0, "number of distinct keys (default: records have no key)")
	flags.IntVar(&o.Goroutines, "goroutines", 1, "number of sending goroutines")
	o.Delivery.AddTo(flags)
	o.Observe.AddTo(flags)
	flags.StringVar(&o.Summary, "summary", "text", "text, or json for a JSON object on standard output")
	flags.StringVar(&o.HDR, "hdr", "", "write the latencies to this `file` in HdrHistogram format: percentiles in ms, "+
		"or a log with one interval per second if the name ends in .hlog")
	return cmd
}

// check returns every mistake in the flags.
func (o *perfOptions) check(sizeGiven, throughputGiven bool) error {
	var m cli.UsageErrors
	m.AddIf(o.Topic == "", "the topic name is empty")
	m.AddIf(o.Records == 0, "--records is 0, want 1 or more")
	m.AddIf(o.Size < 0 || o.Size > sizeMax, "--size is %d, want 0 to %d bytes", o.Size, sizeMax)
	m.AddIf(sizeGiven && o.PayloadFile != "", "--size and --payload-file cannot be used together")
	m.AddIf(throughputGiven && !(o.Throughput > 0 && o.Throughput <= 1e9),
		"--throughput is %v, want more than 0 records per second; omit it to send as fast as possible", o.Throughput)
	m.AddIf(o.Goroutines < 1 || o.Goroutines > 10_000, "--goroutines is %d, want 1 to 10000", o.Goroutines)
	m.AddIf(o.Summary != "text" && o.Summary != "json", "--summary is %q, want text or json", o.Summary)
	return m.Err()
}

// plan converts the flags to a plan.
func (o *perfOptions) plan() (Plan, error) {
	plan := Plan{
		Topic: o.Topic, Records: o.Records, Rate: o.Throughput, Keys: o.Keys, Goroutines: o.Goroutines,
	}
	if o.PayloadFile == "" {
		plan.Payload = RandomPayloads(o.Size)
		return plan, nil
	}
	payload, err := PayloadsFromFile(o.PayloadFile, []byte{'\n'})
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
		return cli.UsageError(err)
	}
	watchers, err := o.Observe.Listen(f.IO.Err, nil)
	if err != nil {
		return cli.UsageError(err)
	}
	defer watchers.Close()
	o.Connect.Keyless = o.Keys == 0
	target, err := o.Connect.OpenForProduce(ctx, f, settings...)
	if err != nil {
		return err
	}
	defer func() { err = produce.JoinCloseError(f, err, target.Close()) }()
	target.LogNotes(f.Logger())
	hdr, err := createHDR(o.HDR)
	if err != nil {
		return cli.UsageError(fmt.Errorf("--hdr: %w", err))
	}
	target.Config.Topics = map[string]omnibus.TopicConfig{o.Topic: {}} // checks its name before the first record
	target.Config.Internal.NeedsMetadata = true
	producer, err := omnibus.Open(ctx, target.Config)
	if err != nil {
		return cli.UsageError(errors.Join(err, hdr.close()))
	}
	watchers.SetProducer(producer)
	awaitMetadata(ctx, producer, target.Config.MaxBlock)
	o.ackedWord = "acked"
	if target.Config.Acks == omnibus.AcksNone {
		o.ackedWord = "sent"
	}
	show := progressPrinter{io: f.IO, hdr: hdr, acked: o.ackedWord}
	observer := advice.Observe(producer)
	outcome := New(f, producer, plan).Run(ctx, interval, show.printWindow)
	observer.Stop()
	show.end()
	failed := report(f.IO, o, outcome, target.Cluster, adviceFor(observer, outcome))
	if err := errors.Join(failed, hdr.finish(outcome.Latency)); err != nil {
		fmt.Fprintf(f.IO.Err, "omnibus: %v\n", err)
		return cli.Exit(cli.ExitCodeOf(outcome.ExitError()), cli.ExitFatal)
	}
	return outcome.ExitError()
}

// adviceMax is the maximum number of pieces of advice. The limit is low because changing a setting changes the load, and
// then other advice may apply.
const adviceMax = 2

// adviceMinDuration is the minimum duration of a load for advice. A live page observes for the same time before it gives advice.
const adviceMinDuration = 5 * time.Second

// adviceFor returns the advice for this load. It returns none for a failed load, which has other problems.
func adviceFor(observer *advice.Observer, outcome *Outcome) []advice.Advice {
	if outcome.ExitError() != nil || outcome.Took < adviceMinDuration {
		return nil
	}
	list := observer.Advice()
	return list[:min(len(list), adviceMax)]
}

// awaitMetadata waits for the topic's metadata, so that finding the cluster or creating the topic does not count as latency.
func awaitMetadata(ctx context.Context, producer *omnibus.Producer, maxBlock time.Duration) {
	bound := readyTimeout
	if maxBlock != 0 { // otherwise the default applies, which is longer
		bound = min(bound, maxBlock)
	}
	ctx, cancel := context.WithTimeout(ctx, bound)
	defer cancel()
	_ = producer.Ready(ctx) // the first record fails with the same error
}
