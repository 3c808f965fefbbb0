package send

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/envelope"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

// replayOptions holds the command's arguments and flags.
type replayOptions struct {
	// File is the name of the dead-letter file. "-" means standard input.
	File string
	// Topic is the topic of all records. Empty means each record's original topic.
	Topic string
	// InDoubt also sends records that may have been written already.
	InDoubt bool
	// KeepPartition sends each record to its original partition.
	KeepPartition bool
	// Connect holds the flags for the connection to the cluster.
	Connect connect.Flags
	// Transfer holds the flags for sending.
	Transfer Flags
}

// NewCmdReplay returns the command `omnibus replay`, which sends the records of a dead-letter file again.
//
// Records that may have been written already are sent only on request, because only the user knows whether a duplicate or a
// loss is worse. With --dlq, a replay writes all records that failed again or were left out to a new file, so that the old
// file can be deleted.
func NewCmdReplay(f *cli.Factory) *cobra.Command {
	o := &replayOptions{}
	cmd := &cobra.Command{
		Use:   "replay FILE",
		Short: "Send the records of a dead-letter file again",
		Long: `Send the records of a dead-letter file again, each to its topic with its key, value, headers and timestamp.

A record that may have been written already (in_doubt) is sent only with --in-doubt, since it may then stand in the topic
twice; without, the exit code is 5. A line that never was a record is bad input: mend the text of its "raw" and send that with
omnibus produce. The others are sent all the same, unless --on-bad-input is fail.

The file is not changed. With --dlq OTHER, the other file has all that still did not get through, in doubt or not; but if the summary
says that the input was not read to its end, what was not read is in the old file alone.

` + ClassHelp + `

` + cli.ExitHelp,
		Example: `  omnibus produce orders orders.txt -b localhost:9092 --dlq failed.ndjson
  omnibus replay failed.ndjson -b localhost:9092 --dlq failed-again.ndjson`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.File = args[0]
			if cmd.Flags().Changed("topic") && o.Topic == "" {
				return cli.Usage(errors.New("--topic is empty, want a name: leave it out to send each record to its own topic"))
			}
			o.Transfer.PassBadInput(cmd.Flags())
			return runReplay(cmd.Context(), f, o)
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	o.Connect.AddTo(flags)
	flags.BoolVar(&o.InDoubt, "in-doubt", false, "send what may have been written already, too, at the risk of duplicates")
	flags.StringVarP(&o.Topic, "topic", "t", "", "`topic` for all records, in place of their own")
	flags.BoolVar(&o.KeepPartition, "keep-partition", false, "send each record to the partition that it was to go to at first")
	o.Transfer.AddTo(flags)
	cli.UseSections(cmd)
	return cmd
}

// runReplay sends the letters. The error carries the exit code.
func runReplay(ctx context.Context, f *cli.Factory, o *replayOptions) error {
	work := &Work{
		Topic: o.Topic, Connect: &o.Connect, Flags: &o.Transfer,
		Open: func(recordBytesMax int) (Source, error) {
			letters := &input.Options{JSONLines: true}
			reader, err := letters.Open(input.Sources{
				Files: []string{o.File}, Stdin: f.IO.In, RecordBytesMax: letterBytesMax(recordBytesMax),
			})
			return &source{Reader: reader, options: o}, err
		},
		Reads: func(letters *letterFile) bool { return letters.Feeds([]string{o.File}, f.IO.In) },
	}
	return work.Run(ctx, f)
}

// letterBytesMax returns the maximum length of a letter's line. A control character takes six bytes in JSON.
func letterBytesMax(recordBytesMax int) int { return 6*recordBytesMax + 1<<16 }

// source reads the records of letters.
type source struct {
	*input.Reader
	options *replayOptions
	decoder envelope.Decoder
	letter  envelope.Failure // the last one
}

// Next implements Source.
func (s *source) Next(ctx context.Context) (*omnibus.Record, error) {
	line, err := s.Reader.Next(ctx)
	if err != nil {
		return nil, err
	}
	bad := &input.BadInputError{Origin: s.Origin(line.Tag), Tag: line.Tag, Raw: line.Value}
	if s.letter, err = s.decoder.DecodeFailure(line.Value); err != nil {
		bad.What, bad.Fix = err.Error(), "want a line as omnibus produce --dlq writes it"
		return nil, bad
	}
	record := &s.letter.Record
	switch {
	case s.letter.Raw:
		bad.What, bad.Fix = fmt.Sprintf("it never was a record (%s)", s.letter.Error), `mend the text of its "raw" and send that with omnibus produce`
		return nil, &LeftOutError{Letter: &s.letter, Bad: bad}
	case record.Topic == "" && s.options.Topic == "":
		bad.What, bad.Fix = "it names no topic", "name one with --topic"
		return nil, bad
	case s.letter.InDoubt && !s.options.InDoubt:
		return nil, &LeftOutError{Letter: &s.letter}
	}
	record.Tag = line.Tag
	if !s.options.KeepPartition {
		record.Partition = omnibus.Partition{}
	}
	return record, nil
}
