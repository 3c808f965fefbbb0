package journalcmd

import (
	"bufio"
	"context"
	"fmt"
	"path/filepath"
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
		Long: `Print the records of a journal that have not been delivered to Kafka, one JSON object per line, in the dead-letter
format. omnibus replay can send them.

A producer saves a checkpoint once per second, so pending records of a partition that it has sent to are marked as in
doubt. omnibus replay sends them only with --in-doubt, which may write some of them twice. Rejected records are in a
separate journal, DIR/refused, with the reason as their error.

Nothing is changed, and the producer may be running. If the journal is damaged, all readable records are printed.

` + exitHelp,
		Example: `  omnibus journal export ./journal > records.ndjson
  omnibus replay records.ndjson -b localhost:9092 --in-doubt --keep-partition
  omnibus journal export ./journal/refused > refused.ndjson`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return export(cmd.Context(), f, args[0], all) },
	}
	cmd.Flags().BoolVar(&all, "all", false, "also print sent records that are still in the journal")
	return cmd
}

// export prints the records as dead letters. It omits the records that were sent, unless all is true.
func export(ctx context.Context, f *cli.Factory, dir string, all bool) error {
	contents, err := inspect(f, dir)
	if err != nil {
		return err
	}
	moving, err := contents.MovingTopic()
	if err != nil {
		return cli.Fatal(err)
	}
	if moving != "" {
		fmt.Fprintf(f.IO.Err, "omnibus: the records of topic %s are marked as in doubt, because omnibus journal refuse did not finish: run it again\n", moving)
	}
	out := bufio.NewWriterSize(f.IO.Records(), 64<<10)
	deadLetter := envelope.DeadLetter{File: dir, AutoTimestamp: hasOnlyAutoTimestamps(dir)}
	checkpoints, _ := checkpoint.Parse(contents.Checkpoint) // if the checkpoints are invalid, no record counts as sent
	states := newRecordStates(&checkpoints, contents.Checkpoint == nil || contents.Copied)
	var line []byte
	var words cli.ErrorRewriter
	sent, partitioned := uint64(0), false
	err = readRecords(ctx, contents, func(position uint64, r *journal.Record) error {
		state, partition := states.stateOf(position, r)
		if !all && state == checkpoint.Finished {
			sent++
			return nil
		}
		if r.Key == nil || r.Partition >= 0 { // a key keeps its partition, because replay may have another partitioner
			partition = r.Partition
		}
		deadLetter.Line, partitioned = position, partitioned || partition >= 0
		fillDeadLetter(&deadLetter, r, state, partition)
		deadLetter.Error = words.Rewrite(deadLetter.Error)
		if r.Topic == moving { // the journal may still have it
			deadLetter.Class, deadLetter.InDoubt = "in_doubt", true
		}
		line = append(envelope.AppendDeadLetter(line[:0], &deadLetter), '\n')
		_, err := out.Write(line)
		return err
	})
	if sent > 0 {
		fmt.Fprintf(f.IO.Err, "omnibus: omitted records that were already sent or rejected: %s; --all prints them too\n", cli.FormatCount(sent))
	}
	if partitioned {
		fmt.Fprintln(f.IO.Err, "omnibus: some records have a partition: replay them with --keep-partition, or their keys may move to other partitions")
	}
	if journal.CheckNotRefusedDir(dir) != nil {
		fmt.Fprintln(f.IO.Err, "omnibus: a running program may reject more records: stop it before the last export, or empty-refused deletes those too")
	}
	return flushOutput(out, err)
}

// hasOnlyAutoTimestamps reports whether it is certain that omnibus has chosen the timestamps of all records in dir. A journal knows that
// only of itself as a whole, its rejected records included.
func hasOnlyAutoTimestamps(dir string) bool {
	if isRefusedDir := journal.CheckNotRefusedDir(dir) != nil; isRefusedDir {
		dir = filepath.Join(dir, "..")
	}

	contents, err := journal.Inspect(dir)
	if err != nil || contents.HasOwnTimestamps() {
		return false
	}
	checkpoints, err := checkpoint.Parse(contents.Checkpoint)
	return err == nil && !checkpoints.GivenTimestamps
}

// fillDeadLetter converts a record of the journal to a dead letter.
func fillDeadLetter(deadLetter *envelope.DeadLetter, r *journal.Record, state checkpoint.RecordState, partition int32) {
	record := &deadLetter.Record
	record.Topic, record.Key, record.Value, record.Timestamp = r.Topic, r.Key, r.Value, time.UnixMilli(r.Timestamp)
	record.Partition = omnibus.Partition{}
	if partition >= 0 {
		record.Partition = omnibus.At(partition)
	}
	reason, headers := r.RejectReason()
	switch {
	case reason == movedInDoubt:
		deadLetter.Error, deadLetter.Class, deadLetter.InDoubt = reason, "in_doubt", true
	case reason != "":
		deadLetter.Error, deadLetter.Class, deadLetter.InDoubt = reason, "other", false
	case state == checkpoint.Unsent:
		deadLetter.Error, deadLetter.Class, deadLetter.InDoubt = "it was in a journal, and not sent yet", "closed", false
	case state == checkpoint.Rejected:
		deadLetter.Error, deadLetter.Class, deadLetter.InDoubt = "it was in a journal, and was rejected", "other", false
	default:
		deadLetter.Error, deadLetter.Class, deadLetter.InDoubt = "it was in a journal, and may have been sent", "in_doubt", true
	}
	record.Headers = record.Headers[:0]
	for _, h := range headers {
		record.Headers = append(record.Headers, omnibus.Header(h))
	}
}
