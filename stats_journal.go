package omnibus

import (
	"maps"

	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/sender"
)

// A journal replaces its pipeline after some failures, and the new one counts from 0. So the counters of each closed pipeline are carried
// over.

// countedPipeline is a journal's current pipeline, with the statistics of all those before it.
type countedPipeline struct {
	pipeline *pipeline.Pipeline
	earlier  Stats
}

// stats returns the statistics of the pipeline, with the earlier counters added.
func (c *countedPipeline) stats() Stats {
	s := pipelineStats(c.pipeline)
	s.addCounters(&c.earlier)
	return s
}

// addCounters adds the counters of a closed pipeline. It leaves all that describes the present, such as Pending.
func (s *Stats) addCounters(closed *Stats) {
	s.RecordStats.add(&closed.RecordStats)
	s.RequestStats.add(&closed.RequestStats)
	s.BufferStats.add(&closed.BufferStats)
	s.TimeStats.add(&closed.TimeStats)
	s.NetworkStats.add(&closed.NetworkStats)
	s.MetadataStats.add(&closed.MetadataStats)

	s.Topics = mergeCounters(closed.Topics, s.Topics, OtherTopics, (*TopicStats).add)
	s.Brokers = mergeCounters(closed.Brokers, s.Brokers, OtherBrokers, (*BrokerStats).add)
}

// mergeCounters returns the sums by key. The earlier keys stay, and new ones beyond the limit of Stats are added to other.
func mergeCounters[K comparable, V any](earlier, current map[K]V, other K, add func(sum, earlier *V)) map[K]V {
	merged := make(map[K]V, len(current))
	maps.Copy(merged, earlier)
	hasRoom := len(earlier) < sender.CounterKeysMax
	for key, counters := range current {
		if _, known := earlier[key]; !known && !hasRoom {
			key = other
		}
		before := merged[key]
		add(&counters, &before)
		merged[key] = counters
	}
	return merged
}

func (s *RecordStats) add(closed *RecordStats) {
	s.Accepted += closed.Accepted
	s.Acked += closed.Acked
	s.NotWritten += closed.NotWritten
	s.Unknown += closed.Unknown
	s.Retries += closed.Retries
	s.RetriedBatches += closed.RetriedBatches
	s.RecordsBytes += closed.RecordsBytes
	s.WireBytes += closed.WireBytes
	for reason, n := range closed.Batches {
		s.Batches[reason] += n
	}
}

func (s *RequestStats) add(closed *RequestStats) {
	s.Requests += closed.Requests
	s.RequestsLost += closed.RequestsLost
	s.Inquiries += closed.Inquiries
	s.DataLosses += closed.DataLosses
	s.Throttled += closed.Throttled
}

func (s *BufferStats) add(closed *BufferStats) {
	s.Blocks += closed.Blocks
	s.BlockedTime += closed.BlockedTime
	s.BufferExhausted += closed.BufferExhausted
}

func (s *TimeStats) add(closed *TimeStats) {
	s.QueueTime.add(closed.QueueTime)
	s.RequestLatency.add(closed.RequestLatency)
	s.AckLatency.add(closed.AckLatency)
	s.BatchRecords.add(closed.BatchRecords)
}

func (s *NetworkStats) add(closed *NetworkStats) {
	s.BytesOut += closed.BytesOut
	s.BytesIn += closed.BytesIn
	s.ConnectionsOpened += closed.ConnectionsOpened
	s.ConnectionsClosed += closed.ConnectionsClosed
	s.ConnectionsLost += closed.ConnectionsLost
	if s.LastAnswer.IsZero() {
		s.LastAnswer = closed.LastAnswer
	}
}

func (s *MetadataStats) add(closed *MetadataStats) {
	s.MetadataRefreshes += closed.MetadataRefreshes
	s.MetadataFailures += closed.MetadataFailures
	s.LeaderChanges += closed.LeaderChanges
	s.PartitionsAdded += closed.PartitionsAdded
	s.Rebootstraps += closed.Rebootstraps
	s.MetadataWaits += closed.MetadataWaits
	s.MetadataWaitTime += closed.MetadataWaitTime
}

func (s *TopicStats) add(closed *TopicStats) {
	s.Acked += closed.Acked
	s.NotWritten += closed.NotWritten
	s.Unknown += closed.Unknown
	s.Retries += closed.Retries
	s.Batches += closed.Batches
	s.RecordsBytes += closed.RecordsBytes
	s.WireBytes += closed.WireBytes
	s.AckTime += closed.AckTime
	s.AckedBatches += closed.AckedBatches
}

func (s *BrokerStats) add(closed *BrokerStats) {
	s.Acked += closed.Acked
	s.Batches += closed.Batches
	s.WireBytes += closed.WireBytes
	s.Retries += closed.Retries
	s.Requests += closed.Requests
	s.RequestsLost += closed.RequestsLost
	s.Throttled += closed.Throttled
	s.RequestLatency.add(closed.RequestLatency)
}

func (d *Distribution[T]) add(other Distribution[T]) { d.snapshot = d.snapshot.Add(other.snapshot) }
