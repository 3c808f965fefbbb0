// Package consume implements the command `omnibus consume`. It prints a topic's records as lines, or as envelopes or a
// table that `omnibus produce` reads. It uses franz-go's kgo without a consumer group. The purpose of this project is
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
	Registry schema.Address

	// Quiet omits the message about waiting for new records.
	Quiet bool

	nullAsNULL bool // kcat's -Z
}

// NewCmdConsume returns the command.
func NewCmdConsume(f *cli.Factory) *cobra.Command {
	o := &Options{}
	cmd := &cobra.Command{
		Use:   "consume TOPIC",
		Short: "Print a topic's records, a line each",
		Long: `Print a topic's records to standard output: their values, each followed by a newline; keys as well with
--key-separator; everything about them with --format envelope, which omnibus produce --format envelope reads.

--format csv is a table for spreadsheets, with the columns partition, offset, timestamp, key, value and headers. omnibus produce
--format csv makes the same records of it again. The word null is null, and an empty cell is empty. An apostrophe before a text is not
part of it: it keeps spreadsheets from calculating it, or from shortening a long number. What is no text is base64, behind "base64:".

--decode turns keys and values that were written with a schema of a registry back into JSON: Avro, Protobuf and JSON Schema. What has no
schema, such as many keys, is printed as it is.

As lines, a null key or value is printed like an empty one unless --null-marker says how. Records of one partition come in
order; partitions are interleaved. Without --from-beginning or --offset it waits for new records. Partitions that the topic
gets meanwhile are read from their first record, unless --partition or --exit-at-end is given. Records of transactions that
are not committed are not printed.

Exit codes: 0 done (also when standard output was closed by who read it), 1 wrong usage or configuration, 3 the topic
could not be read, or not to its end, 130 interrupted.`,
		Example: `  omnibus consume orders --embedded --from-beginning --exit-at-end
  omnibus consume orders --brokers localhost:9092 --max 10
  omnibus consume orders -b localhost:9092 -p 0 -o 42 -c 1 --format envelope
  omnibus consume orders -b localhost:9092 --from-beginning --exit-at-end --format csv > orders.csv
  omnibus consume orders -b localhost:9092 --from-beginning --decode --registry http://localhost:8081
  omnibus consume orders -b k1:9092 -o beginning -e --format envelope | omnibus produce copy -b k2:9092 --format envelope`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.complete(cmd.Flags(), args); err != nil {
				return cli.Usage(err)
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
	flags.StringVarP(&o.Topic, "topic", "t", "", "the topic, in place of the argument")
	flags.BoolVar(&o.FromBeginning, "from-beginning", false, "start at the first record instead of waiting for new ones")
	flags.StringVarP(&o.Offset, "offset", "o", "", "where to start in each partition: beginning, end, an offset, -N for the last N, or s@TIME (milliseconds since 1970 or as in RFC 3339)")
	flags.Int32SliceVarP(&o.Partitions, "partition", "p", nil, "read only these partitions, `numbers` with commas between them (repeatable)")
	flags.Int64VarP(&o.Max, "max", "c", 0, "exit after so many records")
	flags.BoolVarP(&o.ExitAtEnd, "exit-at-end", "e", false, "exit at the end that the topic has now")
	flags.StringVar(&o.Format, "format", formatLines, "what to print: lines, envelope (a JSON object a line) or csv (for a spreadsheet)")
	flags.VarP(&cli.TextFlag{To: &o.KeySeparator, Escapes: true}, "key-separator", "K", `print keys too, and this between key and value, such as : or \t`)
	flags.Var(&cli.TextFlag{To: &o.NullMarker}, "null-marker", "print this for a key or value that is null")
	flags.BoolVarP(&o.nullAsNULL, "print-null", "Z", false, "the same as --null-marker NULL")
	flags.VarP(&cli.TextFlag{To: &o.Delimiter, Escapes: true}, "delimiter", "D", `what to print behind each record of lines (default \n)`)
	flags.Var(&cli.TextFlag{To: &o.FieldSeparator, Escapes: true}, "field-separator", `what to print between the cells of csv (default ,); spreadsheets want ; where the decimal sign is a comma`)
	flags.BoolVar(&o.Decode, "decode", false, "print keys and values that have a schema in a registry as JSON")
	flags.BoolVarP(&o.Quiet, "quiet", "q", false, "say nothing but errors")
	o.Registry.AddTo(flags)
}

// complete sets the topic from the argument, and returns all mistakes in the flags.
func (o *Options) complete(flags *pflag.FlagSet, args []string) error {
	var m cli.Mistakes
	switch {
	case len(args) == 1 && o.Topic != "":
		m.Addf("the topic is both %q and %q (--topic): name one", args[0], o.Topic)
	case len(args) == 1:
		o.Topic = args[0]
	case o.Topic == "":
		m.Addf("no topic: name it as the argument")
	}
	m.If(flags.Changed("max") && o.Max < 1, "--max is %d, want 1 or more: leave it out for no bound", o.Max)
	m.If(o.FromBeginning && o.Offset != "", "--from-beginning and --offset exclude each other: both say where to start")
	_, err := o.start()
	m.Add(err)
	m.If(!slices.Contains([]string{formatLines, formatEnvelope, formatCSV}, o.Format), "--format is %q, want lines, envelope or csv", o.Format)
	m.If(o.nullAsNULL && o.NullMarker != nil, "--null-marker and --print-null exclude each other: a null is printed in one way")
	if o.nullAsNULL {
		o.NullMarker = []byte("NULL")
	}
	m.If(o.Format != formatLines && (o.KeySeparator != nil || o.NullMarker != nil || o.Delimiter != nil),
		"--key-separator, --null-marker, --print-null and --delimiter mean nothing with --format %s", o.Format)
	o.Connect.Schemas = o.Decode
	m.If(o.Registry != "" && !o.Decode, "--registry means nothing without --decode")
	switch {
	case o.FieldSeparator == nil:
	case o.Format != formatCSV:
		m.Addf("--field-separator means nothing with --format %s, only with csv", o.Format)
	case len(o.FieldSeparator) != 1 || !bytes.Contains([]byte(",;\t|"), o.FieldSeparator):
		m.Addf(`--field-separator is %q, want , or ; or \t or |`, o.FieldSeparator)
	}
	return m.Err()
}

// leaveAfter is how long after an interrupt the process exits even if its standard output is blocked.
const leaveAfter = 5 * time.Second

// Run connects to the cluster and prints records. It ends at the requested bound, at the end of the topic, when standard
// output is closed, or at an interrupt. The error carries the exit code.
func Run(ctx context.Context, f *cli.Factory, o *Options) (err error) {
	target, err := o.Connect.Open(ctx, f)
	if err != nil {
		return err
	}
	defer target.End(&err)
	target.Log(f.Logger())
	var decoder *schema.Decoder
	if o.Decode {
		if decoder, err = o.Registry.Decoder(f, &o.Connect); err != nil {
			return err
		}
		defer decoder.End()
	}
	defer f.EndWithin(ctx, leaveAfter, func() {})()
	watched, watch := watchCluster(ctx, target)
	defer watch.stop()
	reader, err := openReader(watched, target.Config, o, watch)
	if err == nil {
		reader.decoder = decoder
		defer reader.close()
		go watchOutput(watched, f.IO.Out, watch.end)
		if !o.Quiet && !o.ExitAtEnd && !o.FromBeginning && o.Offset == "" {
			fmt.Fprintf(f.IO.Err, "omnibus: waiting for new records of %s; --from-beginning prints those that are there, too\n", o.Topic)
		}
		err = reader.copy(watched, f.IO.Out)
		if reader.long > 0 {
			fmt.Fprintf(f.IO.Err, "omnibus: cells with more than %d characters, which Excel cuts off: %d; produce reads them whole\n", table.CellMax, reader.long)
		}
		if reader.changing > 0 {
			fmt.Fprintf(f.IO.Err, "omnibus: numbers that a spreadsheet saves in another form, as 15.4 for 15.40: %d; --format envelope keeps them\n", reader.changing)
		}
	}
	if err != nil {
		return cli.Failure(ctx, fmt.Errorf("consume %s from %s: %w", o.Topic, target.Cluster, err))
	}
	return nil
}
