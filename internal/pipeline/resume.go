package pipeline

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/cluster"
	"github.com/omnibus-kafka/omnibus/internal/recovery"
)

// inquirersMax is the number of goroutines that ask one leader at a time. Reading a log back takes a few round trips.
const inquirersMax = 8

// resumer implements checkpoint.Cluster.
type resumer struct{ *Pipeline }

func (p resumer) Topic(ctx context.Context, name string) (checkpoint.TopicID, int32, error) {
	known, err := p.Metadata.Wait(ctx, name, -1)
	if err != nil {
		return checkpoint.TopicID{}, 0, err
	}
	return known.ID, int32(len(known.Partitions)), nil
}

func (p resumer) CheckSupport(ctx context.Context, topic string) error {
	known, err := p.Metadata.Wait(ctx, topic, -1)
	if err != nil {
		return err
	}
	return p.checkAnswers(ctx, known)
}

// endsMax bounds Ends, so that one leader that does not respond delays the topic only briefly.
const endsMax = time.Second

func (p resumer) Ends(ctx context.Context, topic string, partitions []int32) map[int32]int64 {
	ctx, cancel := context.WithTimeout(ctx, endsMax)
	defer cancel()
	known, err := p.Metadata.Wait(ctx, topic, -1)
	if err != nil {
		return nil
	}
	questions, open := make([]recovery.Question, len(partitions)), make([]int, len(partitions))
	for i, partition := range partitions {
		open[i], questions[i] = i, recovery.Question{Partition: partition, ID: recovery.ProducerID{ID: -1, Epoch: -1}, Acked: -1, AckedOffset: -1, AckedBy: -1}
	}
	evidence := make([]recovery.Evidence, len(partitions))
	open = p.askLeaders(ctx, known, questions, open, evidence)
	ends := make(map[int32]int64)
	for i, partition := range partitions {
		if _, silent := slices.BinarySearch(open, i); !silent && !evidence[i].Refused {
			ends[partition] = evidence[i].End
		}
	}
	return ends
}

func (p resumer) Resume(topic string, id checkpoint.TopicID, numbers map[int32]*recovery.Numbering) {
	p.Sender.Resume(id, topic, numbers)
}

func (p resumer) Renew(topic string, id checkpoint.TopicID, partition int32, own bool) {
	p.Sender.Renew(id, topic, partition, own)
}

func (p resumer) Inquire(ctx context.Context, topic string, id checkpoint.TopicID, questions []recovery.Question) ([]recovery.Evidence, error) {
	evidence := make([]recovery.Evidence, len(questions))
	open := make([]int, len(questions))
	for i := range open {
		open[i] = i
	}
	for failures := 1; ; failures++ {
		known, err := p.Metadata.Wait(ctx, topic, -1)
		switch {
		case err != nil:
			return nil, err
		case known.ID != id && id != checkpoint.TopicID{}:
			return nil, recovery.ErrRecreated
		}
		if open = p.askLeaders(ctx, known, questions, open, evidence); len(open) == 0 {
			return evidence, nil
		}
		p.Metadata.Refresh(topic)
		select {
		case <-time.After(p.config.Metadata.Retry.After(failures, p.chance.Float64())):
		case <-ctx.Done():
			return nil, fmt.Errorf("the leaders of topic %s do not tell what they have: %w", topic, context.Cause(ctx))
		}
	}
}

// askLeaders asks the questions with the indexes in open, and fills in their evidence. It returns those without a response.
func (p resumer) askLeaders(
	ctx context.Context, known *cluster.Topic, questions []recovery.Question, open []int, evidence []recovery.Evidence,
) []int {
	byLeader := make(map[int32][]int)
	for _, i := range open {
		if partition := int(questions[i].Partition); partition < len(known.Partitions) && known.Partitions[partition].Leader >= 0 {
			leader := known.Partitions[partition].Leader
			byLeader[leader] = append(byLeader[leader], i)
		}
	}
	answered := make([]bool, len(questions))
	var inquirers sync.WaitGroup
	for leader, all := range byLeader {
		for share := range slices.Chunk(all, (len(all)+inquirersMax-1)/inquirersMax) {
			asked := make([]recovery.Question, len(share))
			for k, i := range share {
				q := questions[i]
				q.Topic, q.TopicID, q.LeaderEpoch = known.Name, known.ID, known.Partitions[q.Partition].LeaderEpoch
				asked[k] = q
			}
			inquirers.Go(func() {
				p.inquire(ctx, leader, asked, func(k int, e recovery.Evidence) { evidence[share[k]], answered[share[k]] = e, e.Err == nil })
			})
		}
	}
	inquirers.Wait()
	return slices.DeleteFunc(open, func(i int) bool { return answered[i] })
}
