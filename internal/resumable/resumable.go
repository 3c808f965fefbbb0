// Package resumable opens a producer whose caller reads a source itself and drives the restart, as the command does with files.
// An option of omnibus.Config would be public API with an internal type.
package resumable

import (
	"context"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
)

// Open is omnibus.Open for a producer that keeps its checkpoints in the checkpointer, unless that is nil. The tags of its records are
// their positions in the source.
func Open(ctx context.Context, config omnibus.Config, checkpointer *checkpoint.Checkpointer) (*omnibus.Producer, error) {
	open := checkpoint.OpenProducer.(func(context.Context, omnibus.Config, *checkpoint.Checkpointer) (*omnibus.Producer, error))
	return open(ctx, config, checkpointer)
}
