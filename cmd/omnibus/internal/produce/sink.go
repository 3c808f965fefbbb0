package produce

import (
	"context"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
)

// sink is where the records of a run go. Its errors carry the exit code.
type sink interface {
	// connect reads the configuration for the cluster.
	connect(ctx context.Context) (*connect.Target, error)
	// open opens the producer, after the source is open.
	open(ctx context.Context) error
	// start starts the sink's goroutines. ctx ends at an interrupt or when the run is given up, and reading also when no more records
	// are read.
	start(ctx, reading context.Context)
	// drain waits for the outcomes and closes the producer. After an interrupt it waits only for a limited time.
	drain(ctx context.Context)
	// summarize adds the outcomes to the summary.
	summarize(ctx context.Context, s *Summary)
	// close is called last, with the run's exit code, even if open was not.
	close(exitCode int)
}

// recordSink takes one record at a time.
type recordSink interface {
	sink
	// send takes a record, or counts it as skipped. It reports whether to continue.
	send(ctx context.Context, record *omnibus.Record) bool
}
