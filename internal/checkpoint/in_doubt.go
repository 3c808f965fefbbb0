package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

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

	var sentences []string
	for _, cause := range causes {
		numbers := strings.Join(partitions[cause], ", ")
		sentences = append(sentences, fmt.Sprintf("partition %s of topic %s: %s", numbers, e.Topic, cause))
	}
	return strings.Join(sentences, "; ")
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
func (tc *TopicCheckpoint) fewerPartitionsError(topic string, id TopicID, partitions int32, done uint64) error {
	err := fmt.Errorf("%v; and it now has %d partitions instead of %d", idempotence.ErrRecreated, partitions, tc.maxPartitionCount())
	if done == 0 {
		return err
	}
	doubt := &InDoubtError{Topic: topic, ID: id, Fewer: partitions, RemapFrom: done}
	for _, partition := range slices.Sorted(maps.Keys(tc.ByPartition)) {
		doubt.Partitions = append(doubt.Partitions, InDoubtPartition{partition, done, err})
	}
	return doubt
}

// sharedEmbeddedID is the id that all embedded brokers once had. Their own ids begin with it.
const sharedEmbeddedID = "omnibus-embedded"

// ErrClusterChanged ends the recording if another cluster answers at the brokers' addresses. The next run checks which one is right.
var ErrClusterChanged = errors.New("the brokers now belong to a different cluster")

// OtherClusterError means that the brokers are not those that the checkpoints were saved for. It is the InDoubtError.Cluster of every
// topic, until [Checkpointer.MoveToCluster] is called.
type OtherClusterError struct {
	// Saved is the id in the checkpoints. It is empty if they do not name their cluster: then this one has none of their topics.
	Saved string
	// Now is the id of the brokers' cluster.
	Now string
}

// Error names the clusters.
func (e *OtherClusterError) Error() string {
	if e.Saved == "" {
		return idempotence.ErrRecreated.Error()
	}
	return fmt.Sprintf("the journal, bookmark or outbox was last used with another cluster, %s, and the brokers belong to %s", e.Saved, e.Now)
}

// CheckCluster returns an *[OtherClusterError] if the brokers are not those of the checkpoints. Checkpoints that do not name their
// cluster learn it.
func (cp *Checkpointer) CheckCluster(ctx context.Context) error {
	id, err := cp.checkCluster(ctx)
	if err != nil {
		return err
	}

	cp.mu.Lock()
	defer cp.mu.Unlock()
	cp.learnClusterLocked(id)
	return nil
}

// checkCluster returns the cluster id to save, or an *[OtherClusterError]. It creates no topic.
func (cp *Checkpointer) checkCluster(ctx context.Context) (id string, err error) {
	now, err := cp.cluster.ID(ctx)
	if err != nil {
		return "", err
	}

	cp.mu.Lock()
	saved := cp.mu.clusterID
	cp.mu.Unlock()

	if saved == now {
		return now, nil
	}
	namesAnyEmbeddedBroker := saved == sharedEmbeddedID && strings.HasPrefix(now, sharedEmbeddedID)
	if saved == "" || namesAnyEmbeddedBroker {
		return cp.recognizeTopics(ctx, now)
	}
	return "", &OtherClusterError{Saved: saved, Now: now}
}

// recognizeTopics is checkCluster for checkpoints that do not name their cluster. Topic ids are random, so one that is the same is
// proof. If this client may see none of the topics, there is no id to save.
func (cp *Checkpointer) recognizeTopics(ctx context.Context, now string) (id string, err error) {
	topics := cp.Checkpoint().Topics
	maps.DeleteFunc(topics, func(_ string, topic TopicCheckpoint) bool {
		return topic.ID == TopicID{} || len(topic.ByPartition) == 0
	})
	if len(topics) == 0 {
		return now, nil
	}

	names := slices.Sorted(maps.Keys(topics))
	ids, missing, err := cp.awaitTopicIDs(ctx, names)
	if err != nil {
		return "", err
	}

	hasSameID := func(name string) bool { return ids[name] == topics[name].ID }
	switch {
	case slices.ContainsFunc(names, hasSameID):
		return now, nil
	case len(ids)+len(missing) == 0:
		return "", nil
	}
	return "", &OtherClusterError{Now: now}
}

// awaitTopicIDs repeats Cluster.TopicIDs until it succeeds, or ctx ends.
func (cp *Checkpointer) awaitTopicIDs(ctx context.Context, names []string) (ids map[string]TopicID, missing map[string]bool, err error) {
	for {
		ids, missing, err = cp.cluster.TopicIDs(ctx, names)
		if err == nil {
			return ids, missing, nil
		}

		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return nil, nil, err
		}
	}
}

// learnClusterLocked records a result of checkCluster.
func (cp *Checkpointer) learnClusterLocked(id string) {
	if id != "" && id != cp.mu.clusterID {
		cp.mu.clusterID = id
		cp.mu.changed = true
	}
}

// checkCluster is Checkpointer.checkCluster, with an *[InDoubtError] for another cluster.
func (t *Topic) checkCluster(ctx context.Context) (id string, err error) {
	id, err = t.checkpointer.checkCluster(ctx)
	other, ok := errors.AsType[*OtherClusterError](err)
	if !ok {
		return id, err
	}

	t.checkpointer.mu.Lock()
	defer t.checkpointer.mu.Unlock()

	doubt := &InDoubtError{Topic: t.name, Cluster: other}
	for _, partition := range slices.Sorted(maps.Keys(t.checkpoint.ByPartition)) {
		if pc := t.checkpoint.ByPartition[partition]; pc.HasSequences() {
			doubt.Partitions = append(doubt.Partitions, InDoubtPartition{partition, pc.From, other})
		}
	}
	return "", doubt
}

// MoveToCluster makes the checkpoints those of the brokers' cluster. Producer ids and offsets mean nothing there, so all partitions of all
// topics continue at their checkpoints under new sequences.
func (cp *Checkpointer) MoveToCluster(other *OtherClusterError) {
	cp.mu.Lock()
	defer cp.mu.Unlock()

	if cp.mu.clusterID == other.Now { // another topic was first, and may be sending
		return
	}
	cp.mu.clusterID = other.Now
	cp.mu.changed = true

	for _, t := range cp.mu.topics {
		for partition, pc := range t.checkpoint.ByPartition {
			if pc.HasSequences() {
				t.forgetSequencesLocked(partition, pc.From)
			}
		}
	}
}
