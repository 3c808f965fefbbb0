package simgen

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/internal/sim/fault"
)

// GeneratePlan draws the configuration and the plan of faults of a seed.
func GeneratePlan(seed uint64) (*Setup, fault.Plan) {
	s := generateSetup(seed)
	d := NewRand(seed, ForPlan)
	kinds := s.faultKinds(d)
	switch {
	case s.QuotasOnly:
		kinds = []fault.Kind{fault.Throttle}
	case s.RefusalsOnly:
		kinds = []fault.Kind{fault.Reset, fault.Swallow, fault.Omit, fault.ErrorAfter}
	}
	var p fault.Plan
	for range Pick(d, 0, 20, 30, 40, 60) {
		if len(kinds) > 0 {
			p = append(p, s.generateFault(d, Pick(d, kinds...)))
		}
	}
	if d := NewRand(seed, ForQueries); len(p) > 0 && !s.QuotasOnly && d.Percent(20) {
		p = append(p, s.generateQueryFault(d, kinds))
	}
	p.Sort()
	return s, p
}

// generateQueryFault draws a fault of brokers other than Apache Kafka. others are the kinds of the schedule's other faults.
func (s *Setup) generateQueryFault(d Rand, others []fault.Kind) fault.Fault {
	kinds := []fault.Kind{fault.DescribeFails, fault.DescribeCloses, fault.DescribeLags, fault.DescribeLags}
	if !s.MayExpireProducer() && !s.Client.Recorded && !slices.Contains(others, fault.Trim) { // these need the log
		kinds = append(kinds, fault.QueriesFail, fault.QueriesFail)
	}
	f := fault.Fault{At: d.Int64N(FaultsEnd.Milliseconds() / 2), Target: fault.Producer, Kind: Pick(d, kinds...)}
	switch f.Kind {
	case fault.DescribeLags:
		f.N = Pick[int64](d, 300, 8000, 12_000)
	case fault.DescribeFails, fault.QueriesFail:
		f.N = int64(Pick(d, kerr.UnknownTopicOrPartition, kerr.NotLeaderForPartition, kerr.ClusterAuthorizationFailed).Code)
	}
	return f
}

// faultKinds returns the kinds of faults of the schedule: about half of all. A kind that is to be more frequent is in the
// slice several times.
func (s *Setup) faultKinds(d Rand) (kinds []fault.Kind) {
	const often = 4
	add := func(allowed bool, weight int, all ...fault.Kind) {
		for _, k := range all {
			if on := d.Percent(50); !on || !allowed {
				continue
			}
			for range weight {
				kinds = append(kinds, k)
			}
		}
	}
	add(true, often, fault.Reset, fault.Swallow, fault.Error, fault.ErrorAfter)
	add(true, 2, fault.Kill, fault.Stop, fault.Freeze, fault.Blackhole, fault.Delay, fault.Omit, fault.Foreign)
	add(true, 1, fault.Refuse, fault.Throttle, fault.Deaf, fault.Leaderless, fault.Grow)
	add(s.Cluster.Nodes > 1, often, fault.Move)
	add(s.Cluster.Nodes > 1, 2, fault.Isolate)
	add(s.Cluster.Nodes > 1 && s.Cluster.Unclean, 2, fault.Unclean)
	add(s.Cluster.Stepwise, 2, fault.Lag)
	add(s.MayExpireProducer(), 2*often, fault.Expire)
	trims := d.Percent(50) && !s.Cluster.Mute // deleted batches cannot be settled without reading the log
	add(trims, 2, fault.Trim)
	add(!s.MayExpireProducer() && !trims, 1, fault.Deny)
	// Recreate ends a process that records its epochs.
	add(!s.Cluster.ByName && d.Percent(30) && !s.Client.Recorded, often, fault.Recreate)
	add(d.Percent(10), 1, fault.NoID)
	return kinds
}

// generateFault draws a fault of the given kind.
func (s *Setup) generateFault(d Rand, k fault.Kind) fault.Fault {
	end := FaultsEnd.Milliseconds()
	f := fault.Fault{At: d.Int64N(end), Kind: k}
	topic := &s.Topics[d.IntN(len(s.Topics))]
	if d.Percent(s.Load.HotOf100) {
		topic = &s.Topics[0]
	}
	lasts := min(1+d.Int64N(Pick[int64](d, 30, 200, 700)), end-f.At)
	switch k {
	case fault.Kill, fault.Stop, fault.Freeze, fault.Isolate, fault.Blackhole, fault.Swallow, fault.Refuse, fault.Deaf, fault.Delay, fault.Throttle, fault.Reset:
		f.Target = fault.BrokerTarget(1 + d.Int32N(int32(s.Cluster.Nodes)))
	case fault.Recreate, fault.Grow, fault.Deny:
		f.Target = fault.TopicTarget(topic.Name)
	case fault.NoID, fault.Expire:
		f.Target = fault.Producer
	default:
		f.Target = fault.PartitionTarget(topic.Name, d.Int32N(int32(topic.Partitions)))
	}
	switch k {
	case fault.Kill, fault.Stop, fault.Freeze, fault.Isolate, fault.Blackhole, fault.Swallow, fault.Refuse, fault.Deaf, fault.Leaderless, fault.Lag, fault.NoID:
		f.For = lasts
	case fault.Delay:
		f.For, f.N = lasts, 1+d.Int64N(500)
	case fault.Throttle:
		f.For, f.N = lasts, 1+d.Int64N(80)
		if s.QuotasOnly {
			f.N = 1 + d.Int64N(2*s.Client.RequestTimeout.Milliseconds())
		}
	case fault.Recreate:
		f.N = Pick(d, 0, 0, 1+d.Int64N(4))
	case fault.Move, fault.Unclean:
		f.N = 1 + d.Int64N(int64(s.Cluster.Nodes))
	case fault.Error:
		f.N = int64(Pick(d, rejectionCodes()...))
	case fault.ErrorAfter:
		f.N = int64(Pick(d, postAppendErrorCodes()...))
	case fault.Foreign:
		f.N = 1 + d.Int64N(5)
	}
	return f
}

// rejectionCodes returns error codes with which a broker may refuse a batch that it does not append. The last few are final.
func rejectionCodes() []int16 {
	return []int16{
		kerr.NotLeaderForPartition.Code, kerr.NotEnoughReplicas.Code, kerr.UnknownTopicOrPartition.Code, kerr.LeaderNotAvailable.Code,
		kerr.KafkaStorageError.Code, kerr.UnknownLeaderEpoch.Code, kerr.RequestTimedOut.Code, kerr.UnknownServerError.Code,
		kerr.CorruptMessage.Code, kerr.NotLeaderForPartition.Code, kerr.NotEnoughReplicas.Code, kerr.MessageTooLarge.Code,
		kerr.InvalidRecord.Code, kerr.TopicAuthorizationFailed.Code,
	}
}

// IsFatalCode reports whether records may fail because of the error code, although they are valid.
func IsFatalCode(code int16) bool {
	switch code {
	case kerr.MessageTooLarge.Code, kerr.InvalidRecord.Code, kerr.TopicAuthorizationFailed.Code, kerr.CorruptMessage.Code:
		return true
	}
	return false
}

// IsContentErrorCode reports whether the error code is about the bytes of a batch, so that a broker refuses the same bytes every time.
func IsContentErrorCode(code int16) bool {
	return code == kerr.MessageTooLarge.Code || code == kerr.InvalidRecord.Code
}

// postAppendErrorCodes returns error codes that a broker may send after it has appended a batch.
func postAppendErrorCodes() []int16 {
	return []int16{
		kerr.RequestTimedOut.Code, kerr.NotEnoughReplicasAfterAppend.Code, kerr.UnknownServerError.Code, kerr.NotLeaderForPartition.Code,
		kerr.KafkaStorageError.Code,
	}
}
