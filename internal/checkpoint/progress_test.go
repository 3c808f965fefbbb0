package checkpoint

import (
	"reflect"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/recovery"
)

func TestWhatEvidenceSaysAboutAMark(t *testing.T) {
	type evidence = recovery.Evidence
	own := []recovery.Own{{Epoch: 3, First: 1, Count: 3}, {Epoch: 4, Offset: 2, Count: 5}}
	for _, c := range []struct {
		name     string
		closed   bool
		evidence evidence
		want     progress
	}{
		{name: "nothing after it", evidence: evidence{Remembered: true, Epoch: 3, Last: 1}, want: progress{next: 2}},
		{name: "two records", evidence: evidence{Remembered: true, Epoch: 3, Last: 3, Checksums: []uint64{7, 8}}, want: progress{next: 4, logged: []uint64{7, 8}}},
		{name: "one was removed", evidence: evidence{Remembered: true, Epoch: 3, Last: 3, Checksums: []uint64{7}}, want: progress{next: 4, logged: []uint64{7, 0}}},
		{name: "forgotten", evidence: evidence{Read: true, Own: own[:1], Checksums: []uint64{7, 8}}, want: progress{next: 4, logged: []uint64{7, 8}}},
		{name: "forgotten, nothing after it", evidence: evidence{Read: true}, want: progress{next: 2}},
		{name: "forgotten and removed", evidence: evidence{Read: true, RemovedLast: true}, want: progress{next: 2, unseen: errForgot}},
		{
			name: "forgotten, and a gap after the last batch", evidence: evidence{Read: true, Own: own[:1], Checksums: []uint64{7, 8}, RemovedLast: true},
			want: progress{next: 4, logged: []uint64{7, 8}, unseen: errForgot},
		},
		{name: "closed, forgotten and removed", closed: true, evidence: evidence{Read: true, RemovedLast: true}, want: progress{next: 2}},
		{name: "a later epoch", evidence: evidence{Remembered: true, Epoch: 4, Last: 4}, want: progress{next: 2, unseen: errOldMark}},
		{name: "a later epoch, forgotten", evidence: evidence{Read: true, Own: own}, want: progress{next: 2, unseen: errOldMark}},
		{name: "the leader lacks a record", evidence: evidence{Remembered: true, Epoch: 3}, want: progress{next: 2, doubt: &LostError{40}}},
		{name: "closed, and the log was cut off", closed: true, evidence: evidence{Loss: &recovery.Loss{From: 9}}, want: progress{next: 2, doubt: &LostError{9}}},
	} {
		m := PartitionCheckpoint{ProducerID: 1, Epoch: 3, Next: 2, Offset: 40, Closed: c.closed}
		got := m.progress(&c.evidence)
		if len(got.logged) == 0 {
			got.logged = nil
		}
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}
