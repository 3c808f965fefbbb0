package omnisarama

import (
	"math"
	"time"

	"github.com/IBM/sarama"

	"github.com/omnibus-kafka/omnibus"
)

// longest is the longest duration that both omnibus and Kafka accept.
const longest = math.MaxInt32 * time.Millisecond

// inRange limits a duration so that two of them together are at most longest. Programs write far larger ones to mean
// "never".
func inRange(d time.Duration) time.Duration { return min(max(d, time.Millisecond), longest/2) }

// backoffs describes the pauses of a series of retries.
type backoffs struct {
	first time.Duration // the shortest first pause whose doubling is never below one of the pauses
	most  time.Duration
	sum   time.Duration
}

// backoffsOf returns the pauses for the retries from the number first on.
func backoffsOf(first, retries int, backoff time.Duration, backoffFunc func(retries, maxRetries int) time.Duration) (b backoffs) {
	const sampled = 100 // later pauses are taken to be like the last of these
	var sum float64
	for i := range min(retries, sampled) {
		if backoffFunc != nil {
			backoff = backoffFunc(first+i, retries)
		}
		backoff = min(max(backoff, 0), longest/2) // sarama skips a negative pause
		b.first, b.most, sum = max(b.first, backoff>>i), max(b.most, backoff), sum+float64(backoff)
	}
	b.sum = time.Duration(min(sum+float64(max(retries-sampled, 0))*float64(backoff), float64(longest/2)))
	return b
}

// metadataRetries returns the pauses of a request for metadata that fails.
func metadataRetries(c *sarama.Config) backoffs {
	b := backoffsOf(0, c.Metadata.Retry.Max, c.Metadata.Retry.Backoff, c.Metadata.Retry.BackoffFunc)
	if c.Metadata.Timeout > 0 {
		b.sum = min(b.sum, c.Metadata.Timeout)
	}
	return b
}

// timeouts sets how long messages are retried. They fail after their retries, as with sarama, and never because of their
// age.
func timeouts(config *omnibus.Config, c *sarama.Config) {
	p := &c.Producer
	config.RequestTimeout, config.ReplicationTimeout, config.DeliveryTimeout = inRange(c.Net.ReadTimeout), min(p.Timeout, longest), longest
	b := backoffsOf(1, p.Retry.Max, p.Retry.Backoff, p.Retry.BackoffFunc)
	config.Retries, config.ShareRetries = omnibus.Exactly(min(p.Retry.Max, math.MaxInt32)), true
	config.RetryBackoff, config.RetryBackoffMax = omnibus.Exactly(min(b.first+b.first/4, b.most)), omnibus.Exactly(b.most) // omnibus subtracts up to a fifth
	// Without a leader, sarama's messages last for their retries or for up to lookupsMax requests for metadata.
	config.OutageTimeout = inRange(max(b.sum, lookupsMax*metadataRetries(c).sum+b.first))
	// ConnectTimeout includes the handshake. Before a retry, sarama waits for a silent broker in one or two rounds of
	// Metadata.Retry, and at least once.
	silence := 1.0
	if p.Retry.Max > 0 {
		silence = max(1.75, 2*(float64(c.Metadata.Retry.Max)+1)/(float64(p.Retry.Max)+1))
	}
	config.ConnectTimeout = time.Duration(min(silence*float64(config.RequestTimeout), float64(longest)))
	config.ConnectTimeoutMax = config.ConnectTimeout
	config.ReconnectBackoff = min(max(config.OutageTimeout/time.Duration(min(p.Retry.Max, math.MaxInt32)+8), 10*time.Millisecond), 250*time.Millisecond)
	if p.Transaction.ID != "" { // messages also wait for the coordinator, which no retry of theirs counts
		config.DeliveryTimeout = inRange(max(coordinatorTimeout(c), config.TransactionTimeout)) + max(config.Linger, time.Second)
	}
}

// coordinatorTimeout returns how long a call waits for the transaction's coordinator. Before each of its retries, sarama
// may look for the coordinator in a round of Metadata.Retry.
func coordinatorTimeout(c *sarama.Config) time.Duration {
	retry := &c.Producer.Transaction.Retry
	pauses := backoffsOf(0, retry.Max, retry.Backoff, retry.BackoffFunc).sum + inRange(c.Net.ReadTimeout)
	return time.Duration(min(float64(pauses)+(float64(retry.Max)+1)*float64(metadataRetries(c).sum), float64(longest/2)))
}
