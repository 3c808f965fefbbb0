// Package journal implements the command `omnibus journal`. It shows the contents of a producer's journal, exports them as a
// dead-letter file, moves waiting records to the refused ones, and deletes those.
//
// show and export only read, even while the producer is running. They continue after damaged parts. Readable records go to
// standard output, and errors go to standard error with exit code 4. The other subcommands take the journal's lock.
package journal

import (
	"bufio"
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/journal"
)

const exitHelp = "Exit codes: 0 done, 1 wrong usage, 3 not done, 4 some of the journal cannot be read, 130 interrupted."

// NewCmdJournal returns the command with its subcommands.
func NewCmdJournal(f *cli.Factory) *cobra.Command {
	return cli.Group("journal", "Look into a producer's journal, and get the records out",
		newCmdShow(f), newCmdExport(f), newCmdRefuse(f), newCmdEmptyRefused(f))
}

// read calls visit for each record of the journal. The error carries the exit code.
func read(ctx context.Context, contents *journal.Contents, visit func(uint64, *journal.Record) error) error {
	err := contents.Read(func(position uint64, r *journal.Record) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return visit(position, r)
	})
	if err == nil && len(contents.Damage) > 0 {
		return &cli.ExitError{Code: cli.ExitBadInput, Err: errors.Join(contents.Damage...)}
	}
	return cli.Failure(ctx, err)
}

// states tells what a producer's marks say about each record.
type states struct {
	marks *checkpoint.Checkpoint
	saved *checkpoint.Saved
	// unknown is set if the marks do not tell what was sent.
	unknown bool
}

// newStates returns the states according to marks. They are unknown if the marks are missing or not a producer's.
func newStates(marks *checkpoint.Checkpoint, missing bool) *states {
	return &states{marks: marks, saved: checkpoint.NewSaved(marks), unknown: missing || marks.Done == 0}
}

// of returns the state of a record, and its partition or -1.
func (s *states) of(position uint64, r *journal.Record) (state checkpoint.State, partition int32) {
	state, partition = s.saved.State(r.Topic, r.Partition, r.Key, position)
	switch _, skipped := slices.BinarySearch(s.marks.Missing, position); {
	case skipped:
		return checkpoint.MaybeSent, partition
	case position < s.marks.Done && state != checkpoint.Rejected:
		return checkpoint.Finished, partition
	case s.unknown && state == checkpoint.Unsent:
		return checkpoint.MaybeSent, partition
	}
	return state, partition
}

// flushed flushes the output. It returns err, or the error of writing the output. A closed output is not an error.
func flushed(out *bufio.Writer, err error) error {
	if failed := out.Flush(); failed != nil {
		return cli.WriteFailure(failed)
	}
	return err
}
