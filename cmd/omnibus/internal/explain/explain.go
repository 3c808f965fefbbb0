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
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/produce"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/schema"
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
	Delivery produce.DeliveryFlags
	// Output is "text" or "json".
	Output cli.Output
}

// NewCmdExplain returns the command.
func NewCmdExplain(f *cli.Factory) *cobra.Command {
	o := &Options{}
	var line []byte
	cmd := &cobra.Command{
		Use:   "explain TOPIC [FILE…]",
		Short: "Show how one record would be sent, without sending it",
		Long: `Show how one record would be sent: its key, value and headers, its encoding in a batch, each step of computing its
partition, the leader of that partition, and the limits that apply. Nothing is written, and no topic is created.

The record is built as produce would build it with the same flags, from the first line of FILE or standard input, or from --line.

Exit codes: 0 explained, 1 wrong usage or configuration, 3 the topic could not be described, 4 the input is invalid or
the record would be rejected, 130 interrupted.`,
		Example: `  omnibus explain orders --embedded -k 42 --line '{"total":7}'
  omnibus explain users users.tsv -b localhost:9092 -K $'\t' -X compression.type=zstd
  omnibus explain orders orders.ndjson -b localhost:9092 --value-schema order.avsc --register --registry http://localhost:8081`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.Topic, o.Files = args[0], args[1:]
			o.Input.KeepPlainCRLF = o.Connect.LikeKcat(f.Getenv)
			var lineErr error
			if line != nil {
				text := string(line)
				if o.Line = &text; len(o.Files) > 0 {
					lineErr = errors.New("--line cannot be used with files: only one record is explained")
				}
			}
			if o.Schema.Value != "" {
				o.Input.EnableValueSchema()
			}
			if err := errors.Join(admin.CheckTopic(o.Topic), o.Output.Check(), lineErr, o.Input.Validate(), o.Schema.Validate()); err != nil {
				return cli.UsageError(err)
			}
			return Run(cmd.Context(), f, o)
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.Var(&cli.TextFlag{To: &line}, "line", "use this `text` as the line, instead of a file or standard input")
	o.Output.AddTo(flags)
	o.Connect.AddTo(flags)
	o.Input.AddTo(flags)
	o.Schema.AddTo(flags)
	flags.Lookup("register").Usage = "continue if the registry does not have the schema file; the schema is not registered"
	o.Delivery.AddTo(flags)
	cli.BeginFlagSection(flags, "acks", produce.SectionSending)
	cli.EnableFlagSections(cmd)
	return cmd
}

// Run explains the record. The error carries the exit code.
func Run(ctx context.Context, f *cli.Factory, o *Options) (err error) {
	settings, err := o.Delivery.Settings()
	if err != nil {
		return cli.UsageError(err)
	}
	o.Schema.WarnIfSchemaExpected(f, &o.Connect, &o.Input)
	var missing schema.UnregisteredSchemas
	if o.Schema.HasSchema() {
		if missing, err = o.Schema.OpenWithoutRegistering(ctx, f, &o.Connect, o.Topic, &o.Input); err != nil {
			return err
		}
	}
	record, err := o.readRecord(ctx, f.IO.In)
	if err != nil {
		return err
	}
	record.missing = missing
	o.Connect.Sends, o.Connect.Keyless = true, !o.Input.PartitionsByKey()
	target, err := o.Connect.Open(ctx, f, settings...)
	if err != nil {
		return err
	}
	defer target.CloseAndJoinError(&err)
	target.LogNotes(f.Logger())
	topic, err := describeTopic(ctx, target.Config, o.Topic)
	switch {
	case cli.Interrupted(ctx):
		return cli.Exit(cli.ExitInterrupted)
	case err != nil:
		return cli.Fatal(fmt.Errorf("explain %s on %s: %w", o.Topic, target.Cluster, err))
	}
	e := newExplanation(record, topic, newProducerSettings(target.Config))
	if err := cli.OutputWriteError(o.Output.Print(f.IO.Records(), e.text(), e)); err != nil {
		return err
	}
	if len(e.Problems) > 0 {
		return &cli.ExitError{Code: cli.ExitBadInput, Err: errors.New("the record would be rejected: " + strings.Join(e.Problems, "; "))}
	}
	return nil
}
