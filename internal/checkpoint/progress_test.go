package checkpoint

import (
	"reflect"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/idempotence"
)

func TestWhatEvidenceSaysAboutAMark(t *testing.T) {
	type evidence = idempotence.LeaderState
	own := []idempotence.BatchInLog{{Epoch: 3, First: 1, Count: 3}, {Epoch: 4, Offset: 2, Count: 5}}
	for _, c := range []struct {
		name     string
		closed   bool
		evidence evidence
		want     logProgress
	}{
		{name: "nothing after it", evidence: evidence{KnowsProducer: true, Epoch: 3, Last: 1}, want: logProgress{next: 2}},
		{name: "two records", evidence: evidence{KnowsProducer: true, Epoch: 3, Last: 3, Checksums: []uint64{7, 8}}, want: logProgress{next: 4, logged: []uint64{7, 8}}},
		{name: "one was removed", evidence: evidence{KnowsProducer: true, Epoch: 3, Last: 3, Checksums: []uint64{7}}, want: logProgress{next: 4, logged: []uint64{7, 0}}},
		{name: "forgotten", evidence: evidence{Scanned: true, Own: own[:1], Checksums: []uint64{7, 8}}, want: logProgress{next: 4, logged: []uint64{7, 8}}},
		{name: "forgotten, nothing after it", evidence: evidence{Scanned: true}, want: logProgress{next: 2}},
		{name: "forgotten and removed", evidence: evidence{Scanned: true, RemovedLast: true}, want: logProgress{next: 2, unseen: errProducerExpired}},
		{
			name: "forgotten, and a gap after the last batch", evidence: evidence{Scanned: true, Own: own[:1], Checksums: []uint64{7, 8}, RemovedLast: true},
			want: logProgress{next: 4, logged: []uint64{7, 8}, unseen: errProducerExpired},
		},
		{name: "closed, forgotten and removed", closed: true, evidence: evidence{Scanned: true, RemovedLast: true}, want: logProgress{next: 2}},
		{name: "a later epoch", evidence: evidence{KnowsProducer: true, Epoch: 4, Last: 4}, want: logProgress{next: 2, unseen: errStaleCheckpoint}},
		{name: "a later epoch, forgotten", evidence: evidence{Scanned: true, Own: own}, want: logProgress{next: 2, unseen: errStaleCheckpoint}},
		{name: "the leader lacks a record", evidence: evidence{KnowsProducer: true, Epoch: 3}, want: logProgress{next: 2, doubt: &DataLossError{40, 40}}},
		{name: "closed, and the log was cut off", closed: true, evidence: evidence{Loss: &idempotence.LostRange{From: 9}}, want: logProgress{next: 2, doubt: &DataLossError{9, 40}}},
	} {
		m := PartitionCheckpoint{ProducerID: 1, Epoch: 3, Next: 2, Offset: 40, Closed: c.closed}
		got := m.logProgressFrom(&c.evidence)
		if len(got.logged) == 0 {
			got.logged = nil
		}
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}

// The log may have had records that were never acknowledged, and that retention has removed since.
func TestRefineQuery_ChecksTheLogStartOfAForgottenProducerWithoutAFloor(t *testing.T) {
	for _, old := range []bool{false, true} {
		m := PartitionCheckpoint{ProducerID: 7, Offset: -1}
		q := m.initialQuery(0, time.Time{})
		if m.refineQuery(&q, &idempotence.LeaderState{Scanned: true}, old); q.Aged != old {
			t.Errorf("with old = %v, the query is %+v", old, q)
		}
	}
}
