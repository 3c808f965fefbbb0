package omnibus

import (
	"context"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
)

// PartitionInfo is the metadata of one partition.
type PartitionInfo struct {
	// Partition is the number of the partition, starting from 0.
	Partition int32
	// Leader is the broker id of the leader, or -1 if there is none.
	Leader int32
	// LeaderEpoch is the leader epoch, or -1 if the brokers do not report it.
	LeaderEpoch int32
}

// PartitionsFor returns the partitions of a topic, in order. Like Enqueue, it waits for the topic's metadata for at
// most max.block.ms. But it never creates the topic: if the topic does not exist, it returns an error after some
// seconds.
func (p *Producer) PartitionsFor(ctx context.Context, topic string) ([]PartitionInfo, error) {
	if fault := broker.TopicNameFault(topic); fault != "" {
		return nil, invalidTopic(topic, fault)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, p.settings.MaxBlock, pipeline.ErrMaxBlock)
	defer cancel()
	line := p.sending()
	known, err := line.Metadata.Look(ctx, topic)
	if err != nil {
		return nil, closedOr(line, err)
	}
	infos := make([]PartitionInfo, len(known.Partitions))
	for i, partition := range known.Partitions {
		infos[i] = PartitionInfo{Partition: int32(i), Leader: partition.Leader, LeaderEpoch: partition.LeaderEpoch}
	}
	return infos, nil
}
