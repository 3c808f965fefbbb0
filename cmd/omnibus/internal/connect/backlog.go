package connect

import (
	"errors"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/journal"
)

// BacklogWarning is for a journal for which HasUnassignedBacklog is true.
const BacklogWarning = "the journal has records from a run that never reached a cluster, and --embedded sends them to the embedded broker: " +
	"if they were meant for another cluster, copy them there with omnibus copy --from-embedded"

// HasUnassignedBacklog reports whether --embedded is about to get the records of a journal that does not know its cluster. The producer
// itself reports a change between known clusters.
func (f *Flags) HasUnassignedBacklog(dir string) bool {
	if !f.Embedded {
		return false
	}
	contents, err := journal.Inspect(dir)
	if err != nil { // there is none yet, or the producer reports it
		return false
	}
	if saved, err := checkpoint.Parse(contents.Checkpoint); err != nil || saved.ClusterID != "" {
		return false
	}
	found := errors.New("found")
	return errors.Is(contents.Read(func(uint64, *journal.Record) error { return found }), found)
}
