package omnisarama

import (
	"math"
	"time"

	"github.com/IBM/sarama"

	"github.com/omnibus-kafka/omnibus"
)

// durationMax is the longest duration that both omnibus and Kafka accept.
const durationMax = math.MaxInt32 * time.Millisecond

// clampDuration limits a duration so that two of them together are at most durationMax. Programs write far larger ones to mean
// "never".
func clampDuration(d time.Duration) time.Duration {
	return min(max(d, time.Millisecond), durationMax/2)
}

// backoffSetting returns a pause as omnibus.Config takes it: none, or at least a millisecond.
func backoffSetting(d time.Duration) time.Duration {
	if d > 0 {
		return max(d, time.Millisecond)
	}
	return omnibus.Exactly(d)
}

// backoffSeries describes the pauses of a series of retries.
type backoffSeries struct {
	first time.Duration // the shortest first pause whose doubling is never below one of the pauses
	max   time.Duration
	sum   time.Duration
}

// computeBackoffs returns the pauses for the retries from the number first on.
func computeBackoffs(first, retries int, backoff time.Duration, backoffFunc func(retries, maxRetries int) time.Duration) (b backoffSeries) {
	const sampled = 100 // later pauses are taken to be like the last of these
	var sum float64
	for i := range min(retries, sampled) {
		if backoffFunc != nil {
			backoff = backoffFunc(first+i, retries)
		}
		backoff = min(max(backoff, 0), durationMax/2) // sarama skips a negative pause
		b.first, b.max, sum = max(b.first, backoff>>i), max(b.max, backoff), sum+float64(backoff)
	}
	b.sum = time.Duration(min(sum+float64(max(retries-sampled, 0))*float64(backoff), float64(durationMax/2)))
	return b
}

// metadataBackoffs returns the pauses of a request for metadata that fails.
func metadataBackoffs(c *sarama.Config) backoffSeries {
	b := computeBackoffs(0, c.Metadata.Retry.Max, c.Metadata.Retry.Backoff, c.Metadata.Retry.BackoffFunc)
	if c.Metadata.Timeout > 0 {
		b.sum = min(b.sum, c.Metadata.Timeout)
	}
	return b
}

// setTimeouts sets how long messages are retried. They fail after their retries, as with sarama, and never because of their
// age.
func setTimeouts(config *omnibus.Config, c *sarama.Config) {
	p := &c.Producer
	config.RequestTimeout, config.ReplicationTimeout, config.DeliveryTimeout = clampDuration(c.Net.ReadTimeout), min(max(p.Timeout, time.Millisecond), durationMax), durationMax
	b := computeBackoffs(1, p.Retry.Max, p.Retry.Backoff, p.Retry.BackoffFunc)
	config.Retries, config.ShareRetries = omnibus.Exactly(min(p.Retry.Max, math.MaxInt32)), true
	config.RetryBackoff, config.RetryBackoffMax = backoffSetting(min(b.first+b.first/4, b.max)), backoffSetting(b.max) // omnibus subtracts up to a fifth
	// Without a leader, sarama's messages last for their retries or for up to lookupsMax requests for metadata.
	config.OutageTimeout = clampDuration(max(b.sum, lookupsMax*metadataBackoffs(c).sum+b.first))
	// ConnectTimeout includes the handshake. Before a retry, sarama waits for a silent broker in one or two rounds of
	// Metadata.Retry, and at least once.
	silence := 1.0
	if p.Retry.Max > 0 {
		silence = max(1.75, 2*(float64(c.Metadata.Retry.Max)+1)/(float64(p.Retry.Max)+1))
	}
	config.ConnectTimeout = time.Duration(min(silence*float64(config.RequestTimeout), float64(durationMax)))
	config.ConnectTimeoutMax = config.ConnectTimeout
	config.ReconnectBackoff = min(max(config.OutageTimeout/time.Duration(min(p.Retry.Max, math.MaxInt32)+8), 10*time.Millisecond), 250*time.Millisecond)
	if p.Transaction.ID != "" { // messages also wait for the coordinator, which no retry of theirs counts
		config.DeliveryTimeout = clampDuration(max(coordinatorTimeout(c), config.TransactionTimeout)) + max(config.Linger, time.Second)
	}
}

// coordinatorTimeout returns how long a call waits for the transaction's coordinator. Before each of its retries, sarama
// may look for the coordinator in a round of Metadata.Retry.
func coordinatorTimeout(c *sarama.Config) time.Duration {
	retry := &c.Producer.Transaction.Retry
	pauses := computeBackoffs(0, retry.Max, retry.Backoff, retry.BackoffFunc).sum + clampDuration(c.Net.ReadTimeout)
	return time.Duration(min(float64(pauses)+(float64(retry.Max)+1)*float64(metadataBackoffs(c).sum), float64(durationMax/2)))
}
