package journal

import (
	"bufio"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/envelope"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/journal"
)

func newCmdExport(f *cli.Factory) *cobra.Command {
	all := false
	cmd := &cobra.Command{
		Use:   "export DIR",
		Short: "Print the records as a dead-letter file, for omnibus replay",
		Long: `Print the records of a journal that wait for Kafka, a JSON line each, as dead-letter files have them: omnibus replay
sends them.

A producer saves once a second how far each partition has got. So the waiting records of a partition to which it has sent are
marked as in doubt: omnibus replay sends them only with --in-doubt, and some may then be in their topics twice. Rejected
records are in a journal of their own, in DIR/refused; they have the reason as their error.

Nothing is changed, and the producer may be running. Of a damaged journal everything is printed that can be read.

` + exitHelp,
		Example: `  omnibus journal export ./journal > records.ndjson
  omnibus replay records.ndjson -b localhost:9092 --in-doubt
  omnibus journal export ./journal/refused > refused.ndjson`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return export(cmd.Context(), f, args[0], all) },
	}
	cmd.Flags().BoolVar(&all, "all", false, "also print what was sent, as long as the journal has it")
	return cmd
}

// export prints the records as letters. It omits the records that were sent, unless all is true.
func export(ctx context.Context, f *cli.Factory, dir string, all bool) error {
	contents, err := journal.Inspect(dir)
	if err != nil {
		return cli.Usage(err)
	}
	out := bufio.NewWriterSize(f.IO.Out, 64<<10)
	letter := envelope.Failure{File: dir}
	marks, _ := checkpoint.Parse(contents.Marks) // if the marks are invalid, no record counts as sent
	states := newStates(&marks, contents.Marks == nil)
	var line []byte
	sent := uint64(0)
	err = read(ctx, contents, func(position uint64, r *journal.Record) error {
		state, _ := states.of(position, r)
		if !all && state == checkpoint.Finished {
			sent++
			return nil
		}
		letter.Line = position
		fill(&letter, r, state)
		line = append(envelope.AppendFailure(line[:0], &letter), '\n')
		_, err := out.Write(line)
		return err
	})
	if sent > 0 {
		fmt.Fprintf(f.IO.Err, "omnibus: %s records were sent, and are left out; --all prints them too\n", cli.Count(sent))
	}
	return flushed(out, err)
}

// fill converts a record of the journal to a letter.
func fill(letter *envelope.Failure, r *journal.Record, state checkpoint.State) {
	record := &letter.Record
	record.Topic, record.Key, record.Value, record.Timestamp = r.Topic, r.Key, r.Value, time.UnixMilli(r.Timestamp)
	record.Partition = omnibus.Partition{}
	if r.Partition >= 0 {
		record.Partition = omnibus.At(r.Partition)
	}
	reason, headers := r.Reason()
	switch {
	case reason == movedInDoubt:
		letter.Error, letter.Class, letter.InDoubt = reason, "in_doubt", true
	case reason != "":
		letter.Error, letter.Class, letter.InDoubt = reason, "other", false
	case state == checkpoint.Unsent:
		letter.Error, letter.Class, letter.InDoubt = "it was in a journal, and not sent yet", "closed", false
	case state == checkpoint.Rejected:
		letter.Error, letter.Class, letter.InDoubt = "it was in a journal, and was rejected", "other", false
	default:
		letter.Error, letter.Class, letter.InDoubt = "it was in a journal, and may have been sent", "in_doubt", true
	}
	record.Headers = record.Headers[:0]
	for _, h := range headers {
		record.Headers = append(record.Headers, omnibus.Header(h))
	}
}
