// Package inhouse has the options of a producer that only this module sets: for the command, and for the relay.
package inhouse

import (
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/cluster"
	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// Options is omnibus.Config.Internal. The zero value changes nothing.
type Options struct {
	// Checkpointer keeps the checkpoints of a caller that reads a source itself and drives the restart, as the command does with files.
	// The tags of the records are their positions in the source.
	Checkpointer *checkpoint.Checkpointer
	// InputCanWait is core.Config.InputCanWait.
	InputCanWait bool
	// NeedsMetadata makes the producer accept a record only when it has its topic's metadata. So a caller whose input can wait where it
	// is stops at the first record if the cluster is unreachable.
	NeedsMetadata bool
	// Creations gets the topics that brokers create for the producer.
	Creations *cluster.Creations
	// Logins has the sources of credentials that the library alone lacks.
	Logins javaconfig.Helpers
	// CodecOf replaces Config.Compression. It is called at a topic's first record.
	CodecOf func(topic string) recordbatch.Codec
}
