package produce

import (
	"context"
	"errors"
	"fmt"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/observe"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/schema"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/service"
	"github.com/omnibus-kafka/omnibus/internal/cluster"
)

// options holds the arguments and flags of produce, replay or copy. It lasts over all runs of the command: with --resume, another
// run may have to follow at once.
type options struct {
	// Topic is the topic of all records. Empty means that each record names its topic.
	Topic string
	// Files are the names of the inputs. "-" is standard input, which is also the input if Files is empty.
	Files []string
	// Connect holds the flags for the connection to the cluster.
	Connect connect.Flags
	// Input holds the flags for reading the input.
	Input input.Options
	// Schema holds the flags for the records' schemas.
	Schema schema.Flags
	// Flags holds the flags for sending.
	Flags Flags
	// Observe holds the flags for watching the producer from outside.
	Observe observe.Flags
	// Log holds the flags for the log.
	Log service.LogFlags
	// Repeat is how many times the files are sent.
	Repeat uint64
	// RenewTimestamps is --renew-timestamps. renewsGiven is set if that was given, perhaps as false.
	RenewTimestamps, renewsGiven bool
	// DryRun is --dry-run: make the records, but send none.
	DryRun bool
	// Resume is --resume: the path of the bookmark, or defaultBookmarkPath for the default path. Empty means that the flag was not
	// given.
	Resume   string
	resumeAt flagPosition
	// Journal is --journal: the directory in which lines are stored before they are sent. Empty means none.
	Journal string
	// Follow is --follow: continue with the file as it grows, and after its rotations.
	Follow bool
	// ExitAtEnd is --exit-at-end: with Follow, end when the lines that exist are sent.
	ExitAtEnd bool
	// Olddir is --olddir: another folder to which rotations move that file.
	Olddir string
	// Folder holds the flags for folders and patterns. inFolder means that the files go through a journal, and that Resume is the
	// folder of its journal.
	Folder   folderFlags
	inFolder bool
	// OnDoubt is --on-doubt: what to do if it is unknown how much of the files a partition has.
	OnDoubt string
	// Transaction is --transaction: all of the input in one transaction, or a number of records in each. It matters to
	// consumers that read only committed records.
	Transaction string
	// Copy holds what only the command copy has, and is nil for the others.
	Copy *copyOptions
	// inputFlags has the given flags that affect how files become records.
	inputFlags map[string]string

	service *service.Service // nil unless the command runs as one, or Observe has an address
	history history
	created cluster.Creations // topics that the runs have created
}

// runAll connects to the cluster, sends every record, waits for all outcomes and prints the summary. The error carries the
// exit code.
func (w *options) runAll(ctx context.Context, f *cli.Factory) error {
	for {
		r, err := newRun(w, f)
		if err != nil {
			return cli.UsageError(err)
		}

		err = r.execute(ctx)
		if errors.Is(err, cli.ErrInterrupted) { // before there was anything for a summary
			return cli.Exit(cli.ExitCodeIf(!w.runsUntilSignal(), cli.ExitInterrupted)) // a signal is the normal end of a followed input
		}
		if w.Resume == "" || !needsAnotherRun(err, w.resendsInDoubt()) {
			return err
		}
		fmt.Fprintf(f.IO.Err, "omnibus: %v: continuing from the current state of the log\n", err)
	}
}
