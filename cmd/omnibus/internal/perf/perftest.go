package perf

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/produce"
)

// clientID is the default client.id of Java's tool.
const clientID = "perf-producer-client"

// perfTestOptions holds the command's flags, with the names of Java's tool.
type perfTestOptions struct {
	Topic            string
	NumRecords       uint64
	Throughput       float64
	RecordSize       int
	PayloadFile      string
	PayloadDelimiter string
	PayloadMonotonic bool
	BootstrapServer  string
	CommandConfig    string
	ProducerConfig   string
	// Properties are the name=value pairs of --command-property and --producer-props.
	Properties      []string
	WarmupRecords   uint64
	ReportingMillis int64
}

// NewCmdPerfTest returns the command `omnibus perf-test`, a replacement for kafka-producer-perf-test. It accepts that tool's
// flags and prints the same lines, so that scripts that parse them continue to work.
//
// The help text describes the differences. The exit code shows whether records were lost, while Java's tool exits with 0
// even if it lost all of them. A run without any acknowledgement has latencies of 0 instead of NaN.
//
// Measuring latency from the intended time, as `omnibus perf` does, was rejected. Java's tool measures from the call, and
// people compare the results of both tools.
func NewCmdPerfTest(f *cli.Factory) *cobra.Command {
	o := &perfTestOptions{}
	cmd := &cobra.Command{
		Use:   "perf-test",
		Short: "Replacement for kafka-producer-perf-test, with the same flags and output",
		Long: `A replacement for kafka-producer-perf-test, with the same flags and the same lines on standard output. As in that tool,
latency is measured from the send call. Unlike that tool, the exit code reflects the outcome of the records, failures are
reported on standard error, and the output has no NaN.

--print-metrics, --transactional-id and --transaction-duration-ms are not supported. omnibus perf measures without
coordinated omission.

` + cli.ExitHelp,
		Example: `  omnibus perf-test --topic bench --num-records 100000 --record-size 100 --throughput -1 \
      --bootstrap-server localhost:9092 --command-property acks=all linger.ms=20`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.parseArgs(cmd, args); err != nil {
				return cli.UsageError(err)
			}
			return runPerfTest(cmd.Context(), f, o)
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVar(&o.Topic, "topic", "", "`topic` to write to (required)")
	flags.Uint64Var(&o.NumRecords, "num-records", 0, "number of records to send (required)")
	flags.Float64Var(&o.Throughput, "throughput", 0, "send this many `records` per second; -1 for as fast as possible (required)")
	flags.IntVar(&o.RecordSize, "record-size", 0, "`bytes` of each value, random letters")
	flags.StringVar(&o.PayloadFile, "payload-file", "", "send the payloads in this `file` repeatedly")
	flags.StringVar(&o.PayloadDelimiter, "payload-delimiter", `\n`, "delimiter between the payloads in the file")
	flags.BoolVar(&o.PayloadMonotonic, "payload-monotonic", false, "send 0, 1, 2 and so on")
	flags.StringVar(&o.BootstrapServer, "bootstrap-server", "", "addresses of the cluster, host:port,…")
	flags.StringVar(&o.CommandConfig, "command-config", "", "read a Java .properties `file`")
	flags.StringArrayVar(&o.Properties, "command-property", nil, "set producer properties: one or more `name=value`")
	flags.StringArrayVar(&o.Properties, "producer-props", nil, "the old name of --command-property")
	flags.StringVar(&o.ProducerConfig, "producer.config", "", "the old name of --command-config")
	flags.Uint64Var(&o.WarmupRecords, "warmup-records", 0, "number of initial records to exclude from the steady-state summary")
	flags.Int64Var(&o.ReportingMillis, "reporting-interval", 5000, "`milliseconds` between progress lines")
	return cmd
}

// parseArgs adds the arguments to the properties and returns every mistake in the flags.
func (o *perfTestOptions) parseArgs(cmd *cobra.Command, args []string) error {
	given := cmd.Flags().Changed
	var m cli.UsageErrors
	properties := given("command-property") || given("producer-props")
	m.AddIf(len(args) > 0 && !properties, "unexpected argument %q: properties must follow --command-property", args)
	o.Properties = append(o.Properties, args...)
	m.AddIf(o.Topic == "", "no topic: specify it with --topic")
	m.AddIf(o.NumRecords == 0, "--num-records is missing or 0, want 1 or more")
	m.AddIf(!given("throughput"), "--throughput is missing: want records per second, or -1 for as fast as possible")
	m.AddIf(given("throughput") && (o.Throughput == 0 || o.Throughput != o.Throughput), "--throughput is %v, want records per second, or -1", o.Throughput)
	m.AddIf(given("record-size") && (o.RecordSize < 1 || o.RecordSize > 1<<30), "--record-size is %d, want 1 or more bytes", o.RecordSize)
	payloads := 0
	for _, name := range []string{"record-size", "payload-file", "payload-monotonic"} {
		if given(name) {
			payloads++
		}
	}
	m.AddIf(payloads != 1, "want exactly one of --record-size, --payload-file and --payload-monotonic, not %d", payloads)
	m.AddIf(o.WarmupRecords > 0 && o.WarmupRecords >= o.NumRecords, "--warmup-records is %d, want less than the %d of --num-records", o.WarmupRecords, o.NumRecords)
	m.AddIf(o.ReportingMillis < 1 || o.ReportingMillis > 1e9, "--reporting-interval is %d, want 1 to 1000000000 ms", o.ReportingMillis)
	m.AddIf(o.CommandConfig != "" && o.ProducerConfig != "", "--command-config and --producer.config are the same flag: use only one")
	m.AddIf(given("command-property") && given("producer-props"), "--command-property and --producer-props are the same flag: use only one")
	return m.Err()
}

// plan converts the flags to a plan.
func (o *perfTestOptions) plan() (Plan, error) {
	plan := Plan{
		Topic: o.Topic, Records: o.NumRecords, Rate: max(o.Throughput, 0), Goroutines: 1,
		Warmup: o.WarmupRecords, FromSend: true,
	}
	var err error
	switch {
	case o.PayloadMonotonic:
		plan.Payload = MonotonicPayloads()
	case o.PayloadFile != "":
		delimiter := strings.NewReplacer(`\n`, "\n", `\t`, "\t", `\r`, "\r").Replace(o.PayloadDelimiter)
		if plan.Payload, err = PayloadsFromFile(o.PayloadFile, []byte(delimiter)); err != nil {
			err = fmt.Errorf("--payload-file: %w", err)
		}
	default:
		plan.Payload = RandomPayloads(o.RecordSize)
	}
	return plan, err
}

// settings returns the properties as settings. A value may contain equals signs.
func (o *perfTestOptions) settings() ([]connect.Setting, error) {
	var settings []connect.Setting
	var errs []error
	for _, text := range o.Properties {
		name, value, ok := strings.Cut(text, "=")
		if !ok || name == "" {
			errs = append(errs, fmt.Errorf("--command-property has %q, want name=value", text))
			continue
		}
		settings = append(settings, connect.Setting{Name: name, Value: value, Origin: "--command-property"})
	}
	return settings, errors.Join(errs...)
}

// runPerfTest sends the records and prints the results. The error carries the exit code.
func runPerfTest(ctx context.Context, f *cli.Factory, o *perfTestOptions) (err error) {
	settings, err := o.settings()
	plan, planErr := o.plan()
	if err := errors.Join(err, planErr); err != nil {
		return cli.UsageError(err)
	}
	flags := connect.Flags{Brokers: o.BootstrapServer, ConfigFile: o.CommandConfig + o.ProducerConfig, Keyless: true} // at most one file is set
	target, err := flags.OpenForProduce(ctx, f, settings...)
	if err != nil {
		return err
	}
	defer func() { err = produce.JoinCloseError(f, err, target.Close()) }()
	target.LogNotes(f.Logger())
	target.Config.ClientID = cmp.Or(target.Config.ClientID, clientID)
	target.Config.Topics = map[string]omnibus.TopicConfig{o.Topic: {}} // checks its name before the first record
	target.Config.Internal.NeedsMetadata = true
	producer, err := omnibus.Open(ctx, target.Config)
	if err != nil {
		return cli.UsageError(err)
	}
	print := &perfTestPrinter{out: f.IO.Out}
	print.begin(o.WarmupRecords)
	outcome := New(f, producer, plan).Run(ctx, time.Duration(o.ReportingMillis)*time.Millisecond, print.printWindow)
	print.printTotals(outcome)
	if print.err != nil && !cli.IsOutputClosed(print.err) {
		fmt.Fprintf(f.IO.Err, "omnibus: write the results: %v\n", print.err)
	}
	return outcome.ExitError()
}
