package pipeline

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/cluster"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
)

// queryWorkersMax is the number of goroutines that ask one leader at a time. Reading a log back takes a few round trips.
const queryWorkersMax = 8

// checkpointCluster implements checkpoint.Cluster.
type checkpointCluster struct{ *Pipeline }

func (p checkpointCluster) ID(ctx context.Context) (string, error) {
	if err := p.Metadata.WaitReady(ctx); err != nil {
		return "", err
	}
	return p.Metadata.Snapshot().ClusterID, nil
}

// stopAtOtherCluster ends the recording if the brokers' addresses now lead to another cluster.
func (p *Pipeline) stopAtOtherCluster(previous, next *cluster.Snapshot) {
	if p.config.Checkpointer != nil && previous.ClusterID != "" && previous.ClusterID != next.ClusterID {
		p.config.Checkpointer.Stop(checkpoint.ErrClusterChanged)
	}
}

func (p checkpointCluster) Topic(ctx context.Context, name string) (checkpoint.TopicID, int32, error) {
	known, err := p.Metadata.WaitForTopic(ctx, name, -1)
	if err != nil {
		return checkpoint.TopicID{}, 0, err
	}
	return known.ID, int32(len(known.Partitions)), nil
}

func (p checkpointCluster) TopicIDs(ctx context.Context, names []string) (map[string]checkpoint.TopicID, map[string]bool, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.AllowAutoTopicCreation = false
	for _, name := range names {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	response, err := request.RequestWith(ctx, p.control)
	if err != nil {
		return nil, nil, err
	}
	ids, missing := make(map[string]checkpoint.TopicID), make(map[string]bool)
	for _, topic := range response.Topics {
		switch {
		case topic.Topic == nil:
		case topic.ErrorCode == 0:
			ids[*topic.Topic] = topic.TopicID
		case topic.ErrorCode == kerr.UnknownTopicOrPartition.Code:
			missing[*topic.Topic] = true
		}
	}
	return ids, missing, nil
}

func (p checkpointCluster) CheckSupport(ctx context.Context, topic string) error {
	known, err := p.Metadata.WaitForTopic(ctx, topic, -1)
	if err != nil {
		return err
	}
	return p.checkQueriesAllowed(ctx, known)
}

func (p checkpointCluster) Undescribed() bool { return p.undescribed.Load() }

// endOffsetsTimeout bounds EndOffsets, so that one leader that does not respond delays the topic only briefly.
const endOffsetsTimeout = time.Second

func (p checkpointCluster) EndOffsets(ctx context.Context, topic string, partitions []int32) map[int32]int64 {
	ctx, cancel := context.WithTimeout(ctx, endOffsetsTimeout)
	defer cancel()
	known, err := p.Metadata.WaitForTopic(ctx, topic, -1)
	if err != nil {
		return nil
	}
	queries, open := make([]idempotence.StateQuery, len(partitions)), make([]int, len(partitions))
	for i, partition := range partitions {
		open[i], queries[i] = i, idempotence.StateQuery{Partition: partition, ID: idempotence.ProducerID{ID: -1, Epoch: -1}, Acked: -1, AckedOffset: -1, AckedBy: -1}
	}
	evidence := make([]idempotence.LeaderState, len(partitions))
	open = p.queryLeaders(ctx, known, queries, open, evidence)
	ends := make(map[int32]int64)
	for i, partition := range partitions {
		if _, silent := slices.BinarySearch(open, i); !silent && !evidence[i].Denied {
			ends[partition] = evidence[i].End
		}
	}
	return ends
}

func (p checkpointCluster) RestoreSequences(topic string, id checkpoint.TopicID, numbers map[int32]*idempotence.SequenceState) {
	p.Sender.RestoreSequences(id, topic, numbers)
}

func (p checkpointCluster) RenewSequences(topic string, id checkpoint.TopicID, partition int32, own bool) {
	p.Sender.EndEpoch(id, topic, partition, own)
}

func (p checkpointCluster) QueryLeaders(ctx context.Context, topic string, id checkpoint.TopicID, queries []idempotence.StateQuery) ([]idempotence.LeaderState, error) {
	evidence := make([]idempotence.LeaderState, len(queries))
	open := make([]int, len(queries))
	for i := range open {
		open[i] = i
	}
	for failures := 1; ; failures++ {
		known, err := p.Metadata.WaitForTopic(ctx, topic, -1)
		switch {
		case err != nil:
			return nil, err
		case known.ID != id && id != checkpoint.TopicID{}:
			return nil, idempotence.ErrRecreated
		}
		if open = p.queryLeaders(ctx, known, queries, open, evidence); len(open) == 0 {
			return evidence, nil
		}
		p.Metadata.Refresh(topic)
		select {
		case <-time.After(p.config.Metadata.Retry.After(failures, p.random.Float64())):
		case <-ctx.Done():
			return nil, fmt.Errorf("cannot get the producer state from the leaders of topic %s: %w", topic, context.Cause(ctx))
		}
	}
}

// queryLeaders asks the queries with the indexes in open, and fills in their evidence. It returns those without a response.
func (p checkpointCluster) queryLeaders(
	ctx context.Context, known *cluster.Topic, queries []idempotence.StateQuery, open []int, evidence []idempotence.LeaderState,
) []int {
	byLeader := make(map[int32][]int)
	for _, i := range open {
		if partition := int(queries[i].Partition); partition < len(known.Partitions) && known.Partitions[partition].Leader >= 0 {
			leader := known.Partitions[partition].Leader
			byLeader[leader] = append(byLeader[leader], i)
		}
	}
	answered := make([]bool, len(queries))
	var inquirers sync.WaitGroup
	for leader, all := range byLeader {
		for share := range slices.Chunk(all, (len(all)+queryWorkersMax-1)/queryWorkersMax) {
			asked := make([]idempotence.StateQuery, len(share))
			for k, i := range share {
				q := queries[i]
				q.Topic, q.TopicID, q.LeaderEpoch = known.Name, known.ID, known.Partitions[q.Partition].LeaderEpoch
				asked[k] = q
			}
			inquirers.Go(func() {
				p.queryLeader(ctx, leader, asked, func(k int, e idempotence.LeaderState) { evidence[share[k]], answered[share[k]] = e, e.Err == nil })
			})
		}
	}
	inquirers.Wait()
	return slices.DeleteFunc(open, func(i int) bool { return answered[i] })
}
