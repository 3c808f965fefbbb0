// Package explain implements the commands that predict what a producer would do, without sending anything.
//
// `omnibus partition-of` calculates the partition of a key offline, by the rules of this client or of others.
//
// `omnibus explain` shows what would become of one record: its bytes in a batch, the calculation of its partition, the leader
// of that partition, and the size limits.
//
// The results come from the producer's own code where possible (encoding, hashes, size check). Only the steps of the
// partition's calculation are repeated here, and tests compare them with the producer's result.
package explain

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/schema"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/send"
)

// Options holds the command's arguments and flags.
type Options struct {
	// Topic is the topic of the record.
	Topic string
	// Connect holds the flags for the connection to the cluster.
	Connect connect.Flags
	// Files are the names of the inputs. Only their first record is explained. No names mean standard input.
	Files []string
	// Line is a line of input, used instead of files and standard input. Nil means none.
	Line *string
	// Input holds the flags for reading the input, as for produce.
	Input input.Options
	// Schema holds the flags for schemas, as for produce. No schema is registered.
	Schema schema.Flags
	// Delivery holds the short forms of Java settings.
	Delivery send.Delivery
	// Output is "text" or "json".
	Output cli.Output
}

// NewCmdExplain returns the command.
func NewCmdExplain(f *cli.Factory) *cobra.Command {
	o := &Options{}
	var line []byte
	cmd := &cobra.Command{
		Use:   "explain TOPIC [FILE…]",
		Short: "Show what would become of one record, and send nothing",
		Long: `Show what would become of one record: its key, value and headers, the bytes that it takes in a batch, how its partition is
computed, step by step, which broker leads that partition, and the limits that apply to it. Nothing is written, and no topic is created.

The record is what produce would make, with the same flags, of the first line of FILE or of standard input, or of --line.

Exit codes: 0 explained, 1 wrong usage or configuration, 3 the topic could not be looked at, 4 the input is no record, or
one that would be refused, 130 interrupted.`,
		Example: `  omnibus explain orders --embedded -k 42 --line '{"total":7}'
  omnibus explain users users.tsv -b localhost:9092 -K $'\t' -X compression.type=zstd
  omnibus explain orders orders.ndjson -b localhost:9092 --value-schema order.avsc --register --registry http://localhost:8081`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.Topic, o.Files = args[0], args[1:]
			var lineErr error
			if line != nil {
				text := string(line)
				if o.Line = &text; len(o.Files) > 0 {
					lineErr = errors.New("--line and files exclude each other: one record is explained")
				}
			}
			if o.Schema.Value != "" {
				o.Input.TakeSchema()
			}
			if err := errors.Join(admin.CheckTopic(o.Topic), o.Output.Check(), lineErr, o.Input.Validate(), o.Schema.Validate()); err != nil {
				return cli.Usage(err)
			}
			return Run(cmd.Context(), f, o)
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.Var(&cli.TextFlag{To: &line}, "line", "the `text` of a line, in place of a file or standard input")
	o.Output.AddTo(flags)
	o.Connect.AddTo(flags)
	o.Input.AddTo(flags)
	o.Schema.AddTo(flags)
	flags.Lookup("register").Usage = "go on if the registry does not have the schema of a file, which is not put there"
	o.Delivery.AddTo(flags)
	cli.Section(flags, "acks", send.SectionSending)
	cli.UseSections(cmd)
	return cmd
}

// Run explains the record. The error carries the exit code.
func Run(ctx context.Context, f *cli.Factory, o *Options) (err error) {
	settings, err := o.Delivery.Settings()
	if err != nil {
		return cli.Usage(err)
	}
	o.Schema.Expect(f, &o.Connect, &o.Input)
	var missing schema.Missing
	if o.Schema.Given() {
		if missing, err = o.Schema.Preview(ctx, f, &o.Connect, o.Topic, &o.Input); err != nil {
			return err
		}
	}
	record, err := o.read(ctx, f.IO.In)
	if err != nil {
		return err
	}
	record.missing = missing
	target, err := o.Connect.Open(ctx, f, settings...)
	if err != nil {
		return err
	}
	defer target.End(&err)
	target.Log(f.Logger())
	topic, err := look(ctx, target.Config, o.Topic)
	switch {
	case cli.Interrupted(ctx):
		return cli.Exit(cli.ExitInterrupted)
	case err != nil:
		return cli.Fatal(fmt.Errorf("explain %s on %s: %w", o.Topic, target.Cluster, err))
	}
	e := newExplanation(record, topic, newRules(target.Config))
	if err := cli.WriteFailure(o.Output.Print(f.IO.Out, e.text(), e)); err != nil {
		return err
	}
	if len(e.Problems) > 0 {
		return &cli.ExitError{Code: cli.ExitBadInput, Err: errors.New("the record would be refused: " + strings.Join(e.Problems, "; "))}
	}
	return nil
}
