package checkpoint

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/internal/idempotence"
)

// InDoubtError lists the partitions of a topic for which it is not known what their logs have after the checkpoints. The caller
// of [Topic.RecoverOrResend] or [Cursor.Decide] may continue all the same.
type InDoubtError struct {
	Topic string
	// ID is the id of the topic whose leaders were asked.
	ID TopicID
	// Cluster is set if the brokers are those of another cluster. Then nothing is sent, whether or not the topic has checkpoints.
	Cluster *OtherClusterError
	// Partitions is ordered by partition. Without Cluster it has at least one element.
	Partitions []InDoubtPartition
	// Fewer is the new number of partitions if the topic was recreated with fewer than its records are spread over, otherwise
	// 0.
	Fewer int32
	// RemapFrom is the position from which on records are then sent again. The caller may raise it to the topic's first unfinished record.
	RemapFrom uint64
}

// InDoubtPartition is a partition of a [InDoubtError].
type InDoubtPartition struct {
	Partition int32
	// From is the position of the checkpoint. All of the partition's records before it were sent. Which of those from it on were sent
	// is not known.
	From uint64
	// Err is the reason.
	Err error
}

// Error returns each cause with its partitions.
func (e *InDoubtError) Error() string {
	if e.Cluster != nil {
		return e.Cluster.Error()
	}
	var causes []string
	partitions := make(map[string][]string)
	for _, d := range e.Partitions {
		cause := d.Err.Error()
		if partitions[cause] == nil {
			causes = append(causes, cause)
		}
		partitions[cause] = append(partitions[cause], fmt.Sprint(d.Partition))
	}
	for i, cause := range causes {
		causes[i] = fmt.Sprintf("partition %s of topic %s: %s", strings.Join(partitions[cause], ", "), e.Topic, cause)
	}
	return strings.Join(causes, "; ")
}

// PartitionNumbers returns the partitions.
func (e *InDoubtError) PartitionNumbers() (partitions []int32) {
	for _, d := range e.Partitions {
		partitions = append(partitions, d.Partition)
	}
	return partitions
}

// Unwrap returns the causes.
func (e *InDoubtError) Unwrap() []error {
	if e.Cluster != nil {
		return []error{e.Cluster}
	}
	var errs []error
	for _, d := range e.Partitions {
		errs = append(errs, d.Err)
	}
	return errs
}

// fewerPartitionsError returns the error for a topic that was recreated with fewer partitions than its records are spread over. done is
// Checkpoint.Done.
func (m *TopicCheckpoint) fewerPartitionsError(topic string, id TopicID, partitions int32, done uint64) error {
	err := fmt.Errorf("%v; and it now has %d partitions instead of %d", idempotence.ErrRecreated, partitions, m.maxPartitionCount())
	if done == 0 {
		return err
	}
	doubt := &InDoubtError{Topic: topic, ID: id, Fewer: partitions, RemapFrom: done}
	for _, partition := range slices.Sorted(maps.Keys(m.ByPartition)) {
		doubt.Partitions = append(doubt.Partitions, InDoubtPartition{partition, done, err})
	}
	return doubt
}

// ResetToPosition makes sending continue at a position after all others, whatever became of the records before it.
func (m *TopicCheckpoint) ResetToPosition(position uint64) {
	for partition := range m.ByPartition {
		m.ByPartition[partition] = PartitionCheckpoint{ProducerID: producerIDInDoubt, From: position, Offset: -1}
	}
}

// ResendFromCheckpoint makes the next Recover continue at the checkpoints of the partitions in doubt, under new sequences, as if no record after the
// checkpoints had been sent. So the log may get some of their records twice. The other partitions continue exactly.
func (t *Topic) ResendFromCheckpoint(doubt *InDoubtError) {
	if doubt.Cluster != nil {
		t.checkpointer.MoveToCluster(doubt.Cluster)
		return
	}
	t.checkpointer.mu.Lock()
	defer t.checkpointer.mu.Unlock()
	if doubt.Fewer > 0 {
		t.remapLocked(doubt)
		return
	}
	for _, d := range doubt.Partitions {
		t.forgetSequencesLocked(d.Partition, d.From)
	}
	t.checkpoint.ID = doubt.ID
	t.checkpointer.mu.changed = true
}

// forgetSequencesLocked makes a partition continue at a position under new sequences.
func (t *Topic) forgetSequencesLocked(partition int32, from uint64) {
	t.checkpoint.ByPartition[partition] = PartitionCheckpoint{ProducerID: producerIDInDoubt, From: from, Offset: -1}
	delete(t.inherited, partition)
}
