// Package journal implements the command `omnibus journal`. It shows the contents of a producer's journal, or exports them
// as a dead-letter file.
//
// It only reads, even while the producer is running. It continues after damaged parts. Readable records go to standard
// output, and errors go to standard error with exit code 4.
package journal

import (
	"bufio"
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/resume"
)

const exitHelp = "Exit codes: 0 done, 1 wrong usage, 3 not done, 4 some of the journal cannot be read, 130 interrupted."

// NewCmdJournal returns the command with its subcommands.
func NewCmdJournal(f *cli.Factory) *cobra.Command {
	return cli.Group("journal", "Look into a producer's journal, and get the records out", newCmdShow(f), newCmdExport(f))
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

// over reports whether a record was sent or refused for good, according to its producer's marks.
func over(marks *resume.Marks, position uint64) bool {
	return position < marks.Done && !slices.Contains(marks.Missing, position)
}

// flushed flushes the output. It returns err, or the error of writing the output. A closed output is not an error.
func flushed(out *bufio.Writer, err error) error {
	if failed := out.Flush(); failed != nil {
		return cli.WriteFailure(failed)
	}
	return err
}
