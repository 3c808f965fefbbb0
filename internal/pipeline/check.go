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
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

// queryLeader is idempotence.QueryLeader with errors that name this client.
func (p *Pipeline) queryLeader(ctx context.Context, leader int32, queries []idempotence.StateQuery, report func(int, idempotence.LeaderState)) {
	idempotence.QueryLeader(ctx, p.control, leader, queries, func(i int, e idempotence.LeaderState) {
		if e.Denied {
			e.Cause.Client = p.config.Metadata.Client
		}
		if e.Undescribed != nil {
			p.undescribed.Store(true)
		}
		report(i, e)
	})
}

// checkQueriesAllowed returns a *idempotence.QueryError if the topic's leaders would not answer queries, because of their version or
// this client's rights. The next process will need these responses, so this is checked before any record is sent.
func (p *Pipeline) checkQueriesAllowed(ctx context.Context, known *cluster.Topic) error {
	if e := p.probeLeader(ctx, known); e.Denied {
		return e.Cause
	}
	return nil
}

// probeLeader asks a leader of the topic about a producer that does not exist.
func (p *Pipeline) probeLeader(ctx context.Context, known *cluster.Topic) (evidence idempotence.LeaderState) {
	for partition, at := range known.Partitions {
		if at.Leader < 0 {
			continue
		}
		query := idempotence.StateQuery{
			Topic: known.Name, TopicID: known.ID, Partition: int32(partition), LeaderEpoch: at.LeaderEpoch,
			ID: idempotence.ProducerID{ID: -1, Epoch: -1}, Acked: -1, AckedOffset: -1, AckedBy: -1, CheckRead: true,
		}
		p.queryLeader(ctx, at.Leader, []idempotence.StateQuery{query}, func(_ int, e idempotence.LeaderState) { evidence = e })
		return evidence
	}
	return idempotence.LeaderState{Err: core.ErrNoLeader}
}

// CheckResumable returns a *idempotence.QueryError if a restart could not find out what the topics have. Without topics it checks
// only that the brokers have the requests. It retries other errors until ctx ends or the pipeline is closed.
func (p *Pipeline) CheckResumable(ctx context.Context, topics []string) error {
	for failures := 1; ; failures++ {
		err := p.probeAllLeaders(ctx, topics)
		if err == nil || errors.As(err, new(*idempotence.QueryError)) || p.Closing() {
			return err
		}
		select {
		case <-time.After(p.config.Metadata.Retry.After(failures, p.random.Float64())):
		case <-ctx.Done():
			return fmt.Errorf("%w while checking support for exactly-once delivery: %w", context.Cause(ctx), err)
		}
	}
}

// probeAllLeaders is one attempt of CheckResumable.
func (p *Pipeline) probeAllLeaders(ctx context.Context, topics []string) (err error) {
	if len(topics) == 0 {
		for _, id := range slices.Sorted(maps.Keys(p.Metadata.Snapshot().Brokers)) {
			if err = idempotence.CheckRequiredAPIs(ctx, p.control, id); err == nil || errors.Is(err, broker.ErrUnsupported) {
				break
			}
		}
		return err
	}
	for _, topic := range topics {
		known, err := p.Metadata.WaitForTopic(ctx, topic, -1)
		if err != nil {
			return err
		}
		switch e := p.probeLeader(ctx, known); {
		case e.Denied:
			return e.Cause
		case e.Err != nil:
			p.Metadata.Refresh(topic)
			return fmt.Errorf("topic %s: %w", topic, e.Err)
		}
	}
	return nil
}
