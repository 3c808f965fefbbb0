package produce

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

// NewCmdReplay returns the command `omnibus replay`, which sends the records of a dead-letter file again.
//
// Records that may have been written already are sent only on request, because only the user knows whether a duplicate or a
// loss is worse. With --dlq, a replay writes all records that failed again or were left out to a new file, so that the old
// file can be deleted.
func NewCmdReplay(f *cli.Factory) *cobra.Command {
	w := &options{Input: input.Options{Format: "envelope", DLQ: new(input.DLQOptions)}}
	var printsBad bool
	cmd := &cobra.Command{
		Use:   "replay FILE",
		Short: "Send the records of a dead-letter file again",
		Long: `Send the records of a dead-letter file again, each to its topic with its key, value and headers. A record keeps a timestamp that
its input gave it, and otherwise gets the current time.

A record that may already have been written (in_doubt) is sent only with --in-doubt, since it may then be duplicated;
without that flag the exit code is 5. A line that never became a record is bad input: --print-bad prints such lines, so that you can
correct them and send them with omnibus produce. The other records are still sent, unless --on-bad-input is fail.

The file is not changed. With --dlq OTHER, the other file gets all records that fail again or are in doubt. If the summary
says that the input was not read to the end, the unread records are only in the old file.

` + ClassHelp + `

` + cli.ExitHelp,
		Example: `  omnibus produce orders orders.txt -b localhost:9092 --dlq failed.ndjson
  omnibus replay failed.ndjson -b localhost:9092 --dlq failed-again.ndjson`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if printsBad {
				return printBadInput(cmd.Context(), input.Sources{Files: args, Stdin: f.IO.In}, f.IO.Records())
			}
			w.Files, w.Input.DLQ.AnyTopic = args, w.Topic != ""
			if cmd.Flags().Changed("topic") && w.Topic == "" {
				return cli.UsageError(errors.New("--topic is empty: specify a name, or omit it to send each record to its original topic"))
			}
			w.Flags.defaultToSkipBadInput(cmd.Flags())
			return w.runAll(cmd.Context(), f)
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	w.Connect.AddTo(flags)
	flags.BoolVar(&w.Input.DLQ.InDoubt, "in-doubt", false, "also send records that may already have been written, at the risk of duplicates")
	flags.BoolVar(&printsBad, "print-bad", false, "send nothing, and print the lines that were bad input; rows of a table are printed with their header row")
	flags.StringVarP(&w.Topic, "topic", "t", "", "`topic` for all records, instead of their original topics")
	flags.BoolVar(&w.Input.KeepPartition, "keep-partition", false, "send each record to its original partition")
	w.Flags.AddTo(flags)
	cli.EnableFlagSections(cmd)
	cmd.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		flags.Lookup("on-bad-input").DefValue = "dlq with --dlq, else skip" // see defaultToSkipBadInput
		cmd.Root().HelpFunc()(cmd, args)
	})
	return cmd
}
