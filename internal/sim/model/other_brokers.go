package model

import "time"

// QueryFaults make the brokers respond to queries as some other implementations and proxies do. The zero value is Apache Kafka.
type QueryFaults struct {
	// DescribeCode is the error of every partition in DescribeProducers. Kroxylicious's multi-tenant filter does not rename topics there.
	DescribeCode int16
	// DescribeCloses closes the connection at DescribeProducers. That is left to the caller, who has the connections.
	DescribeCloses bool
	// EpochEndCode is the error of every partition in OffsetForLeaderEpoch. Inkless names leaders that do not hold the partition.
	EpochEndCode int16
}

// SetQueryFaults sets how all brokers fail queries from now on.
func (c *Cluster) SetQueryFaults(f QueryFaults) { c.queryFaults = f }

// QueryFaults returns what SetQueryFaults has set.
func (c *Cluster) QueryFaults() QueryFaults { return c.queryFaults }

// LagProducerStates makes DescribeProducers ignore, for a while, the batches that are appended from now on. Produce still checks
// sequences against all batches. Redpanda responds so until its state machine has applied the log.
func (c *Cluster) LagProducerStates(now time.Time, lasts time.Duration) {
	c.advance(now)
	c.statesLagUntil = now.Add(lasts)
	c.eachPartition(func(p *partition) {
		for _, r := range p.replicas {
			r.applied = r.end
		}
	})
}

// describedProducers returns the producers that DescribeProducers reports of a replica.
func (c *Cluster) describedProducers(r *replica) producers {
	if !c.now.Before(c.statesLagUntil) {
		return r.producers
	}
	lagging := make(producers)
	for _, b := range r.batches[:r.find(r.applied)] {
		if r.producers[b.ProducerID] != nil {
			lagging.recordAppend(b)
		}
	}
	return lagging
}
