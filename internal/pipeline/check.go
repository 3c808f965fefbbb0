package pipeline

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/cluster"
	"github.com/omnibus-kafka/omnibus/internal/recovery"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

// inquire is recovery.Inquire with errors that name this client.
func (p *Pipeline) inquire(ctx context.Context, leader int32, questions []recovery.Question, tell func(int, recovery.Evidence)) {
	recovery.Inquire(ctx, p.control, leader, questions, func(i int, e recovery.Evidence) {
		if e.Refused {
			e.Cause.Client = p.config.Metadata.Client
		}
		tell(i, e)
	})
}

// checkAnswers returns a *recovery.InquiryError if the topic's leaders would not answer inquiries, because of their version or
// this client's rights. The next process will need these answers, so this is checked before any record is sent.
func (p *Pipeline) checkAnswers(ctx context.Context, known *cluster.Topic) error {
	if e := p.probe(ctx, known); e.Refused {
		return e.Cause
	}
	return nil
}

// probe asks a leader of the topic about a producer that does not exist.
func (p *Pipeline) probe(ctx context.Context, known *cluster.Topic) (evidence recovery.Evidence) {
	for partition, at := range known.Partitions {
		if at.Leader < 0 {
			continue
		}
		question := recovery.Question{
			Topic: known.Name, TopicID: known.ID, Partition: int32(partition), LeaderEpoch: at.LeaderEpoch,
			ID: recovery.ProducerID{ID: -1, Epoch: -1}, Acked: -1, AckedOffset: -1, AckedBy: -1,
		}
		p.inquire(ctx, at.Leader, []recovery.Question{question}, func(_ int, e recovery.Evidence) { evidence = e })
		return evidence
	}
	return recovery.Evidence{Err: core.ErrNoLeader}
}

// CheckResumable returns a *recovery.InquiryError if a restart could not find out what the topics have. Without topics it checks
// only that the brokers have the requests. It retries other errors until ctx ends or the pipeline is closed.
func (p *Pipeline) CheckResumable(ctx context.Context, topics []string) error {
	for failures := 1; ; failures++ {
		err := p.probeAll(ctx, topics)
		if err == nil || errors.As(err, new(*recovery.InquiryError)) || p.Closing() {
			return err
		}
		select {
		case <-time.After(p.config.Metadata.Retry.After(failures, p.chance.Float64())):
		case <-ctx.Done():
			return fmt.Errorf("%w while checking whether exactly once works: %w", context.Cause(ctx), err)
		}
	}
}

// probeAll is one attempt of CheckResumable.
func (p *Pipeline) probeAll(ctx context.Context, topics []string) (err error) {
	if len(topics) == 0 {
		for _, id := range slices.Sorted(maps.Keys(p.Metadata.Cluster().Brokers)) {
			if err = recovery.CheckRequests(ctx, p.control, id); err == nil || errors.Is(err, broker.ErrUnsupported) {
				break
			}
		}
		return err
	}
	for _, topic := range topics {
		known, err := p.Metadata.Wait(ctx, topic, -1)
		if err != nil {
			return err
		}
		switch e := p.probe(ctx, known); {
		case e.Refused:
			return e.Cause
		case e.Err != nil:
			p.Metadata.Refresh(topic)
			return fmt.Errorf("topic %s: %w", topic, e.Err)
		}
	}
	return nil
}
