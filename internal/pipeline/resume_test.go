package pipeline

import (
	"errors"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/cluster"
)

func TestRecordingEndsWhenTheClusterChanges(t *testing.T) {
	for previous, want := range map[string]error{"": nil, "b": nil, "a": checkpoint.ErrClusterChanged} {
		checkpointer := checkpoint.NewCheckpointer(checkpoint.Checkpoint{}, func(checkpoint.Checkpoint) error { return nil })
		p := &Pipeline{config: Config{Checkpointer: checkpointer}}
		p.stopAtOtherCluster(&cluster.Snapshot{ClusterID: previous}, &cluster.Snapshot{ClusterID: "b"})
		if err := checkpointer.Err(); !errors.Is(err, want) {
			t.Errorf("from cluster %q to b: got %v, want %v", previous, err, want)
		}
		checkpointer.Close()
	}
}
