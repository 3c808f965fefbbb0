package producertest

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
)

// withDeletedTopic runs a test with a transactional producer that has used the topics "t" and "old", before "old" was deleted.
func withDeletedTopic(t *testing.T, test func(r *rig)) {
	inBubble(t, 1, omnibus.Config{TransactionalID: "id", DisableTopicCreation: true, DeliveryTimeout: 40 * time.Second}, func(r *rig) {
		r.cluster.AddTopic("old", 2, sim.TopicOptions{})
		if err := r.transact(nil, inOld(0), inOld(1), record("first")); err != nil {
			r.Fatal(err)
		}
		r.cluster.WithModel(func(now time.Time, m *model.Cluster) { m.DeleteTopic(now, "old") })
		test(r)

		began, asked := time.Now(), len(r.cluster.Requests(sim.AddPartitionsToTxn))
		time.Sleep(5 * time.Second)
		if more := len(r.cluster.Requests(sim.AddPartitionsToTxn)) - asked; more > 0 {
			r.Errorf("%d requests after the end of their transaction", more)
		}
		if err := r.transact(nil, record("last")); err != nil {
			r.Errorf("the next transaction, after %v: %v", time.Since(began), err)
		}
		if seen := seenIn(r.cluster); !slices.Equal(seen, []string{"first", "last"}) {
			r.Errorf("consumers see %q", seen)
		}
	})
}

func inOld(partition int32) omnibus.Record {
	return omnibus.Record{Topic: "old", Partition: omnibus.At(partition)}
}

// transact runs a transaction that enqueues a record every 20 ms, and then returns result.
func (r *rig) transact(result error, records ...omnibus.Record) error {
	return r.producer.Transact(r.Context(), func(tx *omnibus.Tx) error {
		for _, rec := range records {
			if _, err := tx.Enqueue(r.Context(), rec); err != nil {
				return err
			}
			time.Sleep(20 * time.Millisecond)
		}
		return result
	})
}

func TestATransactionOnADeletedTopicNamesItAndTheNextOneCommits(t *testing.T) {
	withDeletedTopic(t, func(r *rig) {
		err := r.transact(nil, inOld(1), record("aborted"))
		if !errors.As(err, new(*omnibus.AbortedError)) || !errors.Is(err, kerr.UnknownTopicOrPartition) || !strings.Contains(err.Error(), "partition 1 of topic old") {
			r.Errorf("got %v, want an abort with the coordinator's error", err)
		}
	})
}

func TestAnAbortEndsTheRequestsForADeletedTopic(t *testing.T) {
	withDeletedTopic(t, func(r *rig) {
		r.cluster.SetScript(sim.ScriptAll(sim.AddPartitionsToTxn, sim.ScriptAction{Delay: 100 * time.Millisecond}))
		if err := r.transact(errUnwanted, record("aborted"), inOld(0), inOld(1)); err != errUnwanted {
			r.Errorf("got %v, want the function's error", err)
		}
		r.cluster.SetScript(nil)
	})
}

func TestATransactionOnAVanishedPartitionFailsAtOnce(t *testing.T) {
	withDeletedTopic(t, func(r *rig) {
		r.cluster.AddTopic("old", 1, sim.TopicOptions{})
		began := time.Now()
		if err := r.transact(nil, inOld(1)); !errors.Is(err, omnibus.ErrPartitionGone) || time.Since(began) > time.Second {
			r.Errorf("got %v after %v, want ErrPartitionGone", err, time.Since(began))
		}
	})
}
