package journalcmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/journal"
	journaldir "github.com/omnibus-kafka/omnibus/journal"
)

const changeHelp = `The program must be stopped. Run this command as the program's user, because it writes files.

Exit codes: 0 done, 1 wrong usage, 3 failed: run it again, 130 interrupted.`

// The reasons of the records that an operator has moved.
const (
	movedUnsent  = "moved by omnibus journal refuse; it was not sent"
	movedInDoubt = "moved by omnibus journal refuse; it may have been sent"
)

func newCmdRefuse(f *cli.Factory) *cobra.Command {
	return &cobra.Command{
		Use:   "refuse DIR TOPIC",
		Short: "Move a topic's waiting records to DIR/refused",
		Long: `Move the waiting records of a topic from a journal to DIR/refused, so that the program does not send them. Later records
for that topic are sent as usual.

omnibus journal export prints them from there. Those that may have been sent are marked as in doubt.

` + changeHelp,
		Example: `  omnibus journal refuse ./journal ordres
  omnibus journal export ./journal/refused > refused.ndjson`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			return withLockedJournal(cmd.Context(), f, args[0], func(log *journal.Log) error {
				if err := log.CheckNoMove(args[1]); err != nil {
					return err
				}
				acked := hasAckedRecords(log, args[1])
				moved, inDoubt, err := rejectPendingRecords(cmd.Context(), log, args[1])
				if acked && moved > 0 {
					fmt.Fprintf(f.IO.Err, "omnibus: the saved offsets of topic %s are dropped: if Kafka loses its earlier records, that is not noticed\n", args[1])
				}
				if err == nil {
					err = log.EndMove()
				}
				if err != nil {
					return fmt.Errorf("%w; run this command again before you start the program", err)
				}
				fmt.Fprintf(f.IO.Out, "records of topic %s moved to %s: %s, of which %s may have been sent\n",
					args[1], filepath.Join(args[0], journal.RefusedDir), cli.FormatCount(moved), cli.FormatCount(inDoubt))
				return nil
			})
		},
	}
}

// hasAckedRecords reports whether the checkpoint has the offset of a record of the topic.
func hasAckedRecords(log *journal.Log, topic string) bool {
	checkpoints, _ := checkpoint.Parse(log.Checkpoint()) // rejectPendingRecords returns the error
	for _, partition := range checkpoints.Topics[topic].ByPartition {
		if partition.HasSequences() && partition.Offset >= 0 {
			return true
		}
	}
	return false
}

func newCmdEmptyRefused(f *cli.Factory) *cobra.Command {
	return &cobra.Command{
		Use:   "empty-refused DIR",
		Short: "Delete the rejected records in DIR/refused",
		Long: `Delete all records in DIR/refused. If you need them, export them after the program has stopped.

` + changeHelp,
		Example: `  omnibus journal export ./journal/refused > refused.ndjson && omnibus journal empty-refused ./journal`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return withLockedJournal(cmd.Context(), f, args[0], func(log *journal.Log) error {
				dir := filepath.Join(args[0], journal.RefusedDir)
				lost, err := log.AcceptLostRefused()
				if err != nil {
					return err
				}
				if lost > 0 {
					fmt.Fprintf(f.IO.Err, "omnibus: %s is an older copy, or was deleted: it lacks %s\n", dir, cli.Plural(int(lost), "rejected record"))
				}
				if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) && lost == 0 {
					fmt.Fprintln(f.IO.Out, "no records were rejected")
					return nil
				}
				count, _ := journal.CountRefused(args[0]) // a damaged folder must be deleted too
				kept, err := emptyRefused(log, lost > 0)
				if err != nil {
					return err
				}
				records := cli.Plural(int(count), "readable record")
				if len(kept) > 0 {
					fmt.Fprintf(f.IO.Out, "deleted %s from %s, and kept its other files: %q\n", records, dir, kept)
				} else {
					fmt.Fprintf(f.IO.Out, "deleted %s with %s\n", dir, records)
				}
				return nil
			})
		},
	}
}

// emptyRefused deletes the rejected records. After a crash the checkpoint may not say that they are stored yet, and the next producer
// would store them again. reportedLoss means that the checkpoint must be saved, so that the next producer does not report that again.
func emptyRefused(log *journal.Log, reportedLoss bool) (kept []string, err error) {
	copies, findErr := log.FindRefusedCopies()
	checkpoints, parseErr := checkpoint.Parse(log.Checkpoint())
	if err := errors.Join(findErr, parseErr); err != nil {
		return nil, err
	}
	if kept, err = journal.Remove(filepath.Join(log.Dir(), journal.RefusedDir)); err != nil { // first, because the disk may be full
		return nil, err
	}
	deleted, err := log.AcceptLostRefused() // so that the next producer does not warn of them
	if changed := checkpoints.MarkDeadLettered(slices.Sorted(maps.Keys(copies))); err != nil || !changed && deleted == 0 && !reportedLoss {
		return kept, err
	}
	return kept, saveCheckpoint(log, &checkpoints)
}

// withLockedJournal opens and locks the journal in a folder, and calls do. The error carries the exit code.
func withLockedJournal(ctx context.Context, f *cli.Factory, dir string, do func(*journal.Log) error) error {
	if _, err := journal.Inspect(dir); err != nil { // Open would create a journal
		return cli.UsageError(err)
	}
	if err := journal.CheckNotRefusedDir(dir); err != nil {
		return cli.UsageError(err)
	}
	opened, err := (&journaldir.Journal{Dir: dir, BytesMax: math.MaxInt64}).Open()
	if errors.Is(err, journal.ErrInUse) {
		return cli.Fatal(fmt.Errorf("%s is %w: stop that program first; an earlier export may lack its newest records", dir, journal.ErrInUse))
	}
	if err != nil {
		return cli.Fatal(err)
	}
	source := opened.Disk
	log := source.Log()
	log.PreserveShutdownState()
	for _, a := range log.Verdict().Reportable() { // once this command has saved the checkpoint, no producer reports these
		switch a {
		case journal.MissingRecords:
			fmt.Fprintf(f.IO.Err, "omnibus: records are missing from %s: a file was truncated or deleted, or is an older copy\n", dir)
		case journal.Overwritten, journal.Copied:
			fmt.Fprintf(f.IO.Err, "omnibus: %s: %s\n", dir, a.Warning())
		}
	}
	return cli.ErrorUnlessInterrupted(ctx, errors.Join(do(log), log.Close()))
}

// rejectPendingRecords moves the waiting records of a topic to the rejected records. A crash after any step loses nothing, and sends nothing
// twice.
func rejectPendingRecords(ctx context.Context, log *journal.Log, topic string) (moved, inDoubt uint64, err error) {
	checkpoints, err := checkpoint.Parse(log.Checkpoint())
	if err != nil {
		return 0, 0, fmt.Errorf("the journal's checkpoint: %w", err)
	}
	states := newRecordStates(&checkpoints, log.Checkpoint() == nil || log.Verdict().Has(journal.Copied))
	if moved, inDoubt, err = copyPendingToDeadLetters(ctx, log, states, topic); err != nil || moved == 0 {
		return 0, 0, err
	}
	// The checkpoints count the records of each partition, so they must be past the records before these are dropped.
	of, marked := checkpoints.Topics[topic]
	if marked {
		of.ResetToPosition(log.NextPosition())
	}
	if log.Checkpoint() != nil { // it also lists the moved records; a missing one is for the next producer to report
		if err := saveCheckpoint(log, &checkpoints); err != nil {
			return 0, 0, err
		}
	}
	if err := log.Drop(func(_ uint64, r *journal.Record) bool { return r.Topic == topic }); err != nil || !marked {
		return moved, inDoubt, err
	}
	delete(checkpoints.Topics, topic) // it may have been recreated since, which is no reason for doubt any more
	return moved, inDoubt, saveCheckpoint(log, &checkpoints)
}

// copyPendingToDeadLetters stores the waiting records of a topic with the rejected records.
func copyPendingToDeadLetters(ctx context.Context, log *journal.Log, states *recordStates, topic string) (copied, inDoubt uint64, err error) {
	refused, err := log.OpenRefused()
	if err != nil {
		return 0, 0, err
	}
	defer func() { err = errors.Join(err, refused.Close()) }()
	if err := refused.BeginMove(topic); err != nil {
		return 0, 0, err
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	refused.OnDiskError(stop) // an append would wait for a full disk
	for reader, last := log.Reader(0), uint64(0); ; {
		r, position, ok, err := reader.TryNext()
		if !ok && err == nil && copied > 0 {
			err = refused.WaitStored(ctx, last)
		}
		if !ok {
			return copied, inDoubt, err
		}
		state, _ := states.stateOf(position, r)
		if r.Topic != topic || state == checkpoint.Finished {
			continue
		}
		reason := movedUnsent
		if copied++; state == checkpoint.MaybeSent {
			reason = movedInDoubt
			inDoubt++
		}
		at, err := refused.Add(ctx, position, *r, reason)
		if err != nil {
			return 0, 0, err
		}
		last = max(last, at)
	}
}

func saveCheckpoint(log *journal.Log, checkpoints *checkpoint.Checkpoint) error {
	text, err := checkpoints.Encode()
	if err != nil {
		return err
	}
	return log.Save(text, checkpoints.Done)
}
