package test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// openOn returns a producer for the brokers. It is closed when the test ends, and must have no unsent records then.
func openOn(t testing.TB, brokers []string, configure ...func(*omnibus.Config)) *omnibus.Producer {
	t.Helper()
	config := omnibus.Config{Brokers: brokers}
	for _, set := range configure {
		set(&config)
	}
	return open(t, config)
}

// bounded returns a context that ends after d, or with the test.
func bounded(t testing.TB, d time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// sendAll sends the records and returns their acks. All records must be acknowledged.
func sendAll(t testing.TB, p *omnibus.Producer, records []omnibus.Record) []omnibus.Ack {
	t.Helper()
	acks := make([]omnibus.Ack, len(records))
	for i, result := range p.SendAll(patient(t), records) {
		if result.Err != nil {
			t.Fatalf("record %d: %v", i, result.Err)
		}
		acks[i] = result.Ack
	}
	return acks
}

// patient returns the context for a call that is expected to return.
func patient(t testing.TB) context.Context {
	t.Helper()
	return bounded(t, testutil.Timeout)
}

// exactly returns the arguments with which Kafka's console consumer reads a number of records, however slowly they come.
func exactly(records int) []string {
	return []string{"--max-messages", fmt.Sprint(records), "--timeout-ms", fmt.Sprint(testutil.Timeout.Milliseconds())}
}

// awaitApplied returns when the brokers have applied all earlier changes of ACLs and quotas. A broker applies the metadata
// log piece by piece, and shows the topics of a piece before it applies the rest. So this takes two new topics.
func awaitApplied(k *kafkatest.Kafka) {
	for range 2 {
		k.CreateTopic(fmt.Sprint("applied-", rand.Uint64()), 1, nil)
	}
}
