package send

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
	w := &work{Input: input.Options{Format: "envelope", Letters: new(input.Letters)}}
	cmd := &cobra.Command{
		Use:   "replay FILE",
		Short: "Send the records of a dead-letter file again",
		Long: `Send the records of a dead-letter file again, each to its topic with its key, value, headers and timestamp.

A record that may have been written already (in_doubt) is sent only with --in-doubt, since it may then stand in the topic
twice; without, the exit code is 5. A line that never was a record is bad input: correct its "raw", and pipe the output of
jq -r '.raw // empty' FILE into omnibus produce. The others are sent all the same, unless --on-bad-input is fail.

The file is not changed. With --dlq OTHER, the other file has all that still did not get through, in doubt or not; but if the summary
says that the input was not read to its end, what was not read is in the old file alone.

` + ClassHelp + `

` + cli.ExitHelp,
		Example: `  omnibus produce orders orders.txt -b localhost:9092 --dlq failed.ndjson
  omnibus replay failed.ndjson -b localhost:9092 --dlq failed-again.ndjson`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			w.Files, w.Input.Letters.AnyTopic = args, w.Topic != ""
			if cmd.Flags().Changed("topic") && w.Topic == "" {
				return cli.Usage(errors.New("--topic is empty, want a name: leave it out to send each record to its own topic"))
			}
			w.Flags.passBadInput(cmd.Flags())
			return w.send(cmd.Context(), f)
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	w.Connect.AddTo(flags)
	flags.BoolVar(&w.Input.Letters.InDoubt, "in-doubt", false, "send what may have been written already, too, at the risk of duplicates")
	flags.StringVarP(&w.Topic, "topic", "t", "", "`topic` for all records, in place of their own")
	flags.BoolVar(&w.Input.KeepPartition, "keep-partition", false, "send each record to the partition that it was to go to at first")
	w.Flags.AddTo(flags)
	cli.UseSections(cmd)
	cmd.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		flags.Lookup("on-bad-input").DefValue = "dlq with --dlq, else skip" // see passBadInput
		cmd.Root().HelpFunc()(cmd, args)
	})
	return cmd
}
