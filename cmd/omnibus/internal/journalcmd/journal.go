// Package journalcmd implements the command `omnibus journal`. It shows the contents of a producer's journal, exports them as a
// dead-letter file, moves waiting records to the rejected ones, and deletes those.
//
// show and export only read, even while the producer is running. They continue after damaged parts. Readable records go to
// standard output, and errors go to standard error with exit code 4. The other subcommands take the journal's lock.
package journalcmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/journal"
)

const exitHelp = "Exit codes: 0 done, 1 wrong usage, 3 failed, 4 part of the journal is missing or damaged, 130 interrupted."

// NewCmdJournal returns the command with its subcommands.
func NewCmdJournal(f *cli.Factory) *cobra.Command {
	return cli.NewGroupCommand("journal", "Inspect a producer's journal, and export its records",
		newCmdShow(f), newCmdExport(f), newCmdRefuse(f), newCmdEmptyRefused(f))
}

// inspect reads the folder of a journal, and warns if it is a copy. The error carries the exit code.
func inspect(f *cli.Factory, dir string) (*journal.Contents, error) {
	contents, err := journal.Inspect(dir)
	if err != nil {
		return nil, cli.UsageError(err)
	}
	if contents.Copied {
		fmt.Fprintf(f.IO.Err, "omnibus: %s was copied or restored: its original may have sent the waiting records since\n", dir)
	}
	return contents, nil
}

// readRecords calls visit for each record of the journal. The error carries the exit code.
func readRecords(ctx context.Context, contents *journal.Contents, visit func(uint64, *journal.Record) error) error {
	err := contents.Read(func(position uint64, r *journal.Record) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return visit(position, r)
	})
	if err == nil && len(contents.Damage) == 0 {
		if missing := contents.CheckComplete(); missing != nil {
			contents.Damage = []error{missing}
		}
	}
	if err == nil && len(contents.Damage) > 0 {
		return &cli.ExitError{Code: cli.ExitBadInput, Err: errors.Join(contents.Damage...)}
	}
	return cli.ErrorUnlessInterrupted(ctx, err)
}

// recordStates holds what a producer's checkpoints say about each record.
type recordStates struct {
	checkpoint *checkpoint.Checkpoint
	saved      *checkpoint.SavedView
	// unknown is set if the checkpoints do not show what was sent.
	unknown bool
}

// newRecordStates returns the states according to checkpoints. They are unknown if the checkpoints are not a producer's, or are
// outdated: missing, or those of a copy.
func newRecordStates(checkpoints *checkpoint.Checkpoint, outdated bool) *recordStates {
	return &recordStates{checkpoint: checkpoints, saved: checkpoint.NewSavedView(checkpoints), unknown: outdated || checkpoints.Done == 0}
}

// stateOf returns the state of a record, and its partition or -1.
func (s *recordStates) stateOf(position uint64, r *journal.Record) (state checkpoint.RecordState, partition int32) {
	state, partition = s.saved.State(r.Topic, r.Partition, r.Key, position)
	switch _, skipped := slices.BinarySearch(s.checkpoint.Missing, position); {
	case skipped:
		return checkpoint.MaybeSent, partition
	case position < s.checkpoint.Done && state != checkpoint.Rejected:
		return checkpoint.Finished, partition
	case s.unknown && state == checkpoint.Unsent:
		return checkpoint.MaybeSent, partition
	}
	return state, partition
}

// flushOutput flushes the output. It returns err, or the error of writing the output. A closed output is not an error.
func flushOutput(out *bufio.Writer, err error) error {
	if failed := out.Flush(); failed != nil {
		return cli.OutputWriteError(failed)
	}
	return err
}
