// Package consume implements the command `omnibus consume`. It prints a topic's records as lines, or as envelopes or a
// table that `omnibus produce` reads. It uses package fetch, without a consumer group. The purpose of this project is
// writing, and consume only shows what was written.
//
// It prints only committed records. It waits for the records of open transactions, and leaves out those of aborted ones. It
// ends at the requested bound, at an interrupt, when its output is closed, or with an error that describes the problem. It
// does not wait forever for a cluster that is gone.
package consume

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/schema"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/table"
)

// Options holds the command's arguments and flags.
type Options struct {
	// Topic is the topic to read.
	Topic string
	// Connect holds the flags for the connection to the cluster.
	Connect connect.Flags
	// FromBeginning starts at each partition's first record instead of its end.
	FromBeginning bool
	// Offset is the start in each partition; see parseStart. Empty means "end", or "beginning" with FromBeginning.
	Offset string
	// Partitions are the partitions to read. None means all.
	Partitions []int32
	// Max ends the command after this number of records. 0 means no limit.
	Max int64
	// ExitAtEnd ends the command at the end that each partition had when the command started.
	ExitAtEnd bool
	// Format is the output format. "lines" (also "") prints values, or keys and values if KeySeparator is set. The others
	// are "envelope" and "csv".
	Format string
	// KeySeparator is printed between key and value of lines. Nil prints no keys.
	KeySeparator []byte
	// NullMarker is printed for a null key or value. Nil prints nothing.
	NullMarker []byte
	// Delimiter is printed after each record of lines. Nil means a newline.
	Delimiter []byte
	// FieldSeparator is printed between the cells of csv. Nil means a comma.
	FieldSeparator []byte
	// Decode prints keys and values that have a schema as JSON.
	Decode bool
	// Registry is the address of the schema registry.
	Registry schema.RegistryFlag

	// Quiet omits the message about waiting for new records.
	Quiet bool

	nullAsNULL bool // kcat's -Z
}

// NewCmdConsume returns the command.
func NewCmdConsume(f *cli.Factory) *cobra.Command {
	o := &Options{}
	cmd := &cobra.Command{
		Use:   "consume TOPIC",
		Short: "Print a topic's records, one per line",
		Long: `Print a topic's records to standard output: each value followed by a newline, with keys if --key-separator is given,
or with all fields in --format envelope, which omnibus produce --format envelope reads. To copy a topic, use omnibus copy.

--format csv is a table for spreadsheets, with the columns partition, offset, timestamp, key, value and headers. omnibus produce
--format csv turns it back into the same records. The word null means null, and an empty cell is empty. A leading apostrophe is not
part of the text: it stops spreadsheets from evaluating it or rounding a long number. Binary data is base64, after "base64:".

--decode converts keys and values that were written with a registry schema (Avro, Protobuf or JSON Schema) back to JSON. Data
without a schema, such as many keys, is printed as it is.

In lines, a null key or value is printed as empty unless --null-marker is given. Records of one partition are printed in
order; partitions are interleaved. Without --from-beginning or --offset, the command waits for new records. Partitions that are
added later are read from their first record, unless --partition or --exit-at-end is given. Records of uncommitted transactions
are not printed.

Exit codes: 0 done (also if the reader closed standard output), 1 wrong usage or configuration, 3 the topic could not be
read completely, 130 interrupted.`,
		Example: `  omnibus consume orders --embedded --from-beginning --exit-at-end
  omnibus consume orders --brokers localhost:9092 --max 10
  omnibus consume orders -b localhost:9092 -p 0 -o 42 -c 1 --format envelope
  omnibus consume orders -b localhost:9092 --from-beginning --exit-at-end --format csv > orders.csv
  omnibus consume orders -b localhost:9092 --from-beginning --decode --registry http://localhost:8081`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.complete(cmd.Flags(), args); err != nil {
				return cli.UsageError(err)
			}
			return Run(cmd.Context(), f, o)
		},
	}
	o.addTo(cmd.Flags())
	return cmd
}

// addTo registers the flags. The one-letter flags are the same as kcat's.
func (o *Options) addTo(flags *pflag.FlagSet) {
	flags.SortFlags = false
	o.Connect.AddTo(flags)
	flags.StringVarP(&o.Topic, "topic", "t", "", "the topic, instead of the argument")
	flags.BoolVar(&o.FromBeginning, "from-beginning", false, "start at the first record instead of waiting for new ones")
	flags.StringVarP(&o.Offset, "offset", "o", "", "where to start in each partition: beginning, end, an offset, -N for the last N, or s@TIME (milliseconds since 1970 or as in RFC 3339)")
	flags.Int32SliceVarP(&o.Partitions, "partition", "p", nil, "read only these partition `numbers`, separated by commas (repeatable)")
	flags.Int64VarP(&o.Max, "max", "c", 0, "exit after this many records")
	flags.BoolVarP(&o.ExitAtEnd, "exit-at-end", "e", false, "exit at the current end of the topic")
	flags.StringVar(&o.Format, "format", formatLines, "output format: lines, envelope (one JSON object per line) or csv (for a spreadsheet)")
	flags.VarP(&cli.TextFlag{To: &o.KeySeparator, Escapes: true}, "key-separator", "K", `also print keys, with this separator between key and value, such as : or \t`)
	flags.Var(&cli.TextFlag{To: &o.NullMarker}, "null-marker", "print this text for a null key or value")
	flags.BoolVarP(&o.nullAsNULL, "print-null", "Z", false, "the same as --null-marker NULL")
	flags.VarP(&cli.TextFlag{To: &o.Delimiter, Escapes: true}, "delimiter", "D", `delimiter after each record, for lines (default \n)`)
	flags.Var(&cli.TextFlag{To: &o.FieldSeparator, Escapes: true}, "field-separator", `cell separator for csv (default ,); spreadsheets expect ; where the decimal sign is a comma`)
	flags.BoolVar(&o.Decode, "decode", false, "decode keys and values that have a registry schema, and print them as JSON")
	flags.BoolVarP(&o.Quiet, "quiet", "q", false, "print only errors on standard error")
	o.Registry.AddTo(flags)
}

// complete sets the topic from the argument, and returns all mistakes in the flags.
func (o *Options) complete(flags *pflag.FlagSet, args []string) error {
	var m cli.UsageErrors
	switch {
	case len(args) == 1 && o.Topic != "":
		m.Addf("the topic is both %q and %q (--topic): specify only one", args[0], o.Topic)
	case len(args) == 1:
		o.Topic = args[0]
	case o.Topic == "":
		m.Addf("no topic: specify it as the argument")
	}
	m.AddIf(flags.Changed("max") && o.Max < 1, "--max is %d, want 1 or more: omit it for no limit", o.Max)
	m.AddIf(o.FromBeginning && o.Offset != "", "--from-beginning and --offset cannot be used together: both set the start position")
	_, err := o.startPosition()
	m.Add(err)
	m.AddIf(!slices.Contains([]string{formatLines, formatEnvelope, formatCSV}, o.Format), "--format is %q, want lines, envelope or csv", o.Format)
	m.AddIf(o.nullAsNULL && o.NullMarker != nil, "--null-marker and --print-null cannot be used together")
	if o.nullAsNULL {
		o.NullMarker = []byte("NULL")
	}
	m.AddIf(o.Format != formatLines && (o.KeySeparator != nil || o.NullMarker != nil || o.Delimiter != nil),
		"--key-separator, --null-marker, --print-null and --delimiter have no effect with --format %s", o.Format)
	o.Connect.Schemas = o.Decode
	m.AddIf(o.Registry != "" && !o.Decode, "--registry has no effect without --decode")
	switch {
	case o.FieldSeparator == nil:
	case o.Format != formatCSV:
		m.Addf("--field-separator has no effect with --format %s, only with csv", o.Format)
	case len(o.FieldSeparator) != 1 || !bytes.Contains([]byte(",;\t|"), o.FieldSeparator):
		m.Addf(`--field-separator is %q, want , or ; or \t or |`, o.FieldSeparator)
	}
	return m.Err()
}

// forceExitAfter is how long after an interrupt the process exits even if its standard output is blocked.
const forceExitAfter = 5 * time.Second

// Run connects to the cluster and prints records. It ends at the requested bound, at the end of the topic, when standard
// output is closed, or at an interrupt. The error carries the exit code.
func Run(ctx context.Context, f *cli.Factory, o *Options) (err error) {
	target, err := o.Connect.Open(ctx, f)
	if err != nil {
		return err
	}
	defer target.CloseAndJoinError(&err)
	target.LogNotes(f.Logger())
	var decoder *schema.Decoder
	if o.Decode {
		if decoder, err = o.Registry.Decoder(f, &o.Connect); err != nil {
			return err
		}
		defer decoder.PrintFailures()
	}
	defer f.ExitAfterInterrupt(ctx, forceExitAfter, func() {})()
	watched, monitor := watchCluster(ctx, target)
	defer monitor.stop()
	reader, err := openReader(watched, target.Config, o, monitor, func(text string) {
		if !o.Quiet {
			fmt.Fprintln(f.IO.Err, "omnibus:", text)
		}
	})
	if err == nil {
		reader.decoder = decoder
		defer reader.close()
		go watchOutput(watched, f.IO.Records(), monitor.end)
		if !o.Quiet && !o.ExitAtEnd && !o.FromBeginning && o.Offset == "" {
			fmt.Fprintf(f.IO.Err, "omnibus: waiting for new records in %s; --from-beginning also prints the existing ones\n", o.Topic)
		}
		err = reader.copyTo(watched, f.IO.Records())
		if reader.longCells > 0 {
			fmt.Fprintf(f.IO.Err, "omnibus: cells with more than %d characters, which Excel truncates: %d; produce reads them whole\n", table.CellMax, reader.longCells)
		}
		if reader.reformattedCells > 0 {
			fmt.Fprintf(f.IO.Err, "omnibus: numbers that a spreadsheet would reformat, such as 15.40 to 15.4: %d; --format envelope keeps them\n", reader.reformattedCells)
		}
	}
	if err != nil {
		return cli.ErrorUnlessInterrupted(ctx, fmt.Errorf("consume %s from %s: %w", o.Topic, target.Cluster, err))
	}
	return nil
}
