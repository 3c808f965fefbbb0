//go:build perf

package core

import (
	"slices"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// expiry returns how long it takes to fail n batches while as many others stay because they have a longer delivery timeout.
// staying says whether those are older or younger.
func expiry(t *testing.T, n int, staying string) time.Duration {
	s := &trips{stage: stageOver(t, bufferpool.New(64<<20, bufferpool.Hooks{}))}
	s.core = New(Config{InFlightMax: 5, RequestBytesMax: 1 << 20, Retries: -1, Encoders: 1, BrokerError: refusal}, s)
	timeouts := []time.Duration{time.Minute, time.Hour}
	if staying == "older" {
		slices.Reverse(timeouts)
	}
	for _, timeout := range timeouts {
		topic := s.addTopic(timeout.String(), n, TopicConfig{Acks: -1, DeliveryTimeout: timeout},
			&accumulator.PartitionConfig{BatchBytes: 1 << 10, BatchBytesMax: 1 << 20})
		for _, part := range topic.acc.Partitions() {
			if _, err := s.appendRecord(part, nil, false); err != nil {
				t.Fatal(err)
			}
		}
		s.news()
	}
	s.now += time.Minute
	start := time.Now()
	s.core.Tick(s.now)
	took := time.Since(start)
	if s.resolved != n {
		t.Fatalf("%d of %d batches expired", s.resolved, n)
	}
	return took
}

// If each expiring batch caused a walk past all that stay, it would take some sixty times as long. The best of three runs is not
// affected by other load on the machine.
func TestPerfExpiryBehindBatchesOfALongerTimeoutCostsWhatItCostsInFront(t *testing.T) {
	const n = 5000
	inFront, behind := time.Hour, time.Hour
	for range 3 {
		inFront = min(inFront, expiry(t, n, "younger"))
		behind = min(behind, expiry(t, n, "older"))
	}
	testutil.Goal(t, behind <= 10*inFront, "%d batches expired in %v behind others, want at most ten times %v", n, behind, inFront)
}
