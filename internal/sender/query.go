package sender

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

const (
	// queryTimeout limits the time of one query. Queries that are not answered by then are asked again.
	queryTimeout = 10 * time.Second
	// queryWorkersMax is the number of goroutines that ask one broker at a time. A connection that breaks may leave thousands of
	// partitions in doubt, and reading back their logs takes a few round trips for each.
	queryWorkersMax = 8
	// verifyPause is the time between two attempts to verify an acknowledged record.
	verifyPause = time.Second
	// clockSkewMax is the assumed limit for how far the clock of a broker that stamps records itself is behind this machine's clock.
	clockSkewMax = time.Hour
)

// leaderQuery is a query for the leader of a partition.
type leaderQuery struct {
	partition *core.Partition
	round     uint64
	query     idempotence.StateQuery
}

// leaderQueries are the queued queries for each broker. A broker gets all queued queries at once. New ones wait until it has
// answered.
type leaderQueries struct {
	waiting map[int32][]leaderQuery
	busy    map[int32]bool
	// verifying limits the verifications in flight. They are not queued with the queries, for which records wait.
	verifying chan struct{}
	// unverified counts the verifications without a response. The channels in verified are closed when none is left.
	unverified int
	verified   []chan struct{}
}

func (s effects) QueryLeader(n *core.Node, p *core.Partition, round uint64, q idempotence.StateQuery) {
	if s.queries.waiting == nil {
		s.queries.waiting, s.queries.busy = make(map[int32][]leaderQuery), make(map[int32]bool)
	}
	q.SinceMillis = min(q.SinceMillis, time.Now().Add(-clockSkewMax-s.core.MaxBatchAge(p)).UnixMilli())
	s.queries.waiting[n.ID] = append(s.queries.waiting[n.ID], leaderQuery{p, round, q})
}

func (s effects) VerifyAcked(n *core.Node, p *core.Partition, q idempotence.StateQuery, again bool) {
	if s.queries.verifying == nil {
		s.queries.verifying = make(chan struct{}, queryWorkersMax)
	}
	if s.ctx.Err() != nil {
		return
	}
	node, slots, pause := n.ID, s.queries.verifying, time.Duration(0)
	if again {
		pause = verifyPause
	}
	s.queries.unverified++
	topic := s.deps.Checkpointer.Topic(q.Topic)
	q.AckedMillis = topic.BeginVerification(q.Partition, q.AckedOffset, q.AckedBy)
	s.background.Go(func() {
		select {
		case <-time.After(pause):
		case <-s.ctx.Done():
			return
		}
		slots <- struct{}{}
		defer func() { <-slots }()
		ctx, cancel := context.WithTimeout(s.ctx, queryTimeout)
		defer cancel()
		s.deps.QueryLeader(ctx, node, []idempotence.StateQuery{q}, func(_ int, e idempotence.LeaderState) {
			s.post(func(time.Duration) {
				if e.Err == nil {
					topic.EndVerification(q.Partition, q.AckedOffset)
				}
				s.core.HandleVerification(p, e)
				s.queries.unverified--
				s.queries.notifyIfVerified()
			})
		})
	})
}

// WaitVerified waits until the leaders have said whether they still have the acknowledged records, or ctx ends.
func (s *Sender) WaitVerified(ctx context.Context) {
	verified := make(chan struct{})
	s.post(func(time.Duration) {
		s.queries.verified = append(s.queries.verified, verified)
		s.queries.notifyIfVerified()
	})
	select {
	case <-verified:
	case <-s.done:
	case <-ctx.Done():
	}
}

func (q *leaderQueries) notifyIfVerified() {
	if q.unverified == 0 {
		for _, waiter := range q.verified {
			close(waiter)
		}
		q.verified = nil
	}
}

// startQueries sends the queued queries to each broker that is not being asked already.
func (s *Sender) startQueries() {
	for node, waiting := range s.queries.waiting {
		if s.queries.busy[node] || s.ctx.Err() != nil {
			continue
		}
		delete(s.queries.waiting, node)
		s.queries.busy[node] = true
		s.background.Go(func() { s.queryBroker(node, waiting) })
	}
}

// queryBroker asks a broker all the queries. It runs on its own goroutine.
func (s *Sender) queryBroker(node int32, asked []leaderQuery) {
	ctx, cancel := context.WithTimeout(s.ctx, queryTimeout)
	defer cancel()
	var others sync.WaitGroup
	for share := range slices.Chunk(asked, (len(asked)+queryWorkersMax-1)/queryWorkersMax) {
		others.Go(func() { s.queryPartitions(ctx, node, share) })
	}
	others.Wait()
	s.post(func(time.Duration) { delete(s.queries.busy, node) })
}

// queryPartitions asks about some of the partitions, one after another.
func (s *Sender) queryPartitions(ctx context.Context, node int32, asked []leaderQuery) {
	queries := make([]idempotence.StateQuery, len(asked))
	for i := range asked {
		queries[i] = asked[i].query
	}
	s.deps.QueryLeader(ctx, node, queries, func(i int, e idempotence.LeaderState) {
		s.stats.LeaderQueries.Add(1)
		s.post(func(now time.Duration) {
			s.logQueryResult(now, &asked[i], &e)
			s.core.HandleLeaderState(now, asked[i].partition, asked[i].round, e)
		})
	})
}

// logQueryResult logs the result of a query.
func (s *Sender) logQueryResult(now time.Duration, asked *leaderQuery, e *idempotence.LeaderState) {
	if e.Err == nil {
		asked.partition.QueryFailingSince = 0
	}
	about := s.deps.Logger.With("topic", asked.query.Topic, "partition", asked.query.Partition)
	switch {
	case s.ctx.Err() != nil:
	case e.Err != nil:
		about.Log(s.ctx, asked.partition.QueryFailingSince.LogLevel(now), "querying the leader's producer state failed",
			"error", e.Err)
	case e.Denied:
		about.Info("this client may not query its producer state (that requires OffsetForLeaderEpoch, and Read on the topic: kafka-acls.sh --operation Read): batches in doubt are resolved by resending them, and their offsets stay unknown")
	case e.Undescribed != nil:
		about.Info("the leader does not report its producer state, so its log was read instead", "error", e.Undescribed)
	default:
		about.Debug("the leader reported its producer state", "remembered", e.KnowsProducer, "epoch", e.Epoch,
			"last_sequence", e.Last, "log_read", e.Scanned, "own_batches", len(e.Own))
	}
}

func (s effects) ReportLoss(p *core.Partition, loss idempotence.LostRange) {
	if s.deps.Checkpointer != nil {
		s.deps.Checkpointer.Topic(p.Topic.Name).MarkLossReported(p.Part.Number, loss)
	}
	s.reportLoss(p.Topic.Name, p.Part.Number, loss)
}

// ReportLoss reports a loss that was found outside of the sender.
func (s *Sender) ReportLoss(topic string, partition int32, loss idempotence.LostRange) {
	s.postAndWait(func(time.Duration) { s.reportLoss(topic, partition, loss) })
}

func (s *Sender) reportLoss(topic string, partition int32, loss idempotence.LostRange) {
	s.stats.Losses.Add(1)
	s.deps.OnLoss(topic, partition, loss)
}
