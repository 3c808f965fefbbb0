package forwarder

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/sim"
)

func newSource(values ...string) *fakeSource {
	s := &fakeSource{traits: Traits{KeepsFinished: true}}
	for _, value := range values {
		s.add(value)
	}
	return s
}

func wantLog(t *testing.T, brokers *sim.Cluster, want ...string) {
	t.Helper()
	var got []string
	for _, r := range brokers.Records("t", 0) {
		got = append(got, string(r.Value))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the partition has %q, want %q", got, want)
	}
}

func TestForwarder_SendsAndCompletesAllRecords(t *testing.T) {
	onCluster(t, func(t *testing.T, brokers *sim.Cluster) {
		source := newSource("a", "b", "c")
		p := start(t, brokers, source)
		p.finish()
		wantLog(t, brokers, "a", "b", "c")
		saved, err := checkpoint.Parse(source.Checkpoint())
		if next := source.completed.FirstIncomplete(1, 10); err != nil || saved.Done != 4 || next != 4 || p.PendingRecords() != 0 {
			t.Errorf("saved up to %d (%v), completed up to %d, %d records are pending", saved.Done, err, next, p.PendingRecords())
		}
	})
}

// The first process loses its last saves, as in a crash. Only the one that precedes its first record must stay.
func TestForwarder_ContinuesFromAnOldCheckpointWithoutDuplicates(t *testing.T) {
	for _, log := range []bool{false, true} {
		onCluster(t, func(t *testing.T, brokers *sim.Cluster) {
			first := newSource("a", "b")
			start(t, brokers, first).finish()
			second := newSource("a", "b", "c")
			for _, text := range first.saved {
				cp, _ := checkpoint.Parse(text)
				if m, begun := cp.Topics["t"].ByPartition[0]; begun && m.HasSequences() && second.saved == nil {
					second.saved = [][]byte{text}
				}
			}
			second.traits.KeepsFinished = log
			start(t, brokers, second).finish()
			wantLog(t, brokers, "a", "b", "c")
		})
	}
}

func TestForwarder_KeepsOrderWhileARecordIsNotAdmitted(t *testing.T) {
	onCluster(t, func(t *testing.T, brokers *sim.Cluster) {
		source, until := newSource("a", "b", "c"), time.Now().Add(time.Minute)
		source.admit = func(position uint64) Admission { return Admission{Wait: position == 2 && time.Now().Before(until)} }
		p := start(t, brokers, source)
		time.Sleep(30 * time.Second)
		if wantLog(t, brokers, "a"); p.PendingRecords() != 2 {
			t.Errorf("%d records are pending, want 2", p.PendingRecords())
		}
		p.finish()
		wantLog(t, brokers, "a", "b", "c")
	})
}

func TestForwarder_ReportsARejectionOnce(t *testing.T) {
	for name, test := range map[string]struct {
		rejectErr error
		stored    []uint64
	}{
		"stored at once":           {nil, []uint64{2}},
		"stored by a next session": {errors.New("disk error"), []uint64{2}},
		"no room":                  {ErrNoRoom, nil},
	} {
		onCluster(t, func(t *testing.T, brokers *sim.Cluster) {
			source := newSource("a", "bad", "c")
			source.rejectErr = test.rejectErr
			source.admit = func(position uint64) Admission { return Admission{Reject: map[uint64]string{2: "it is bad"}[position]} }
			p := start(t, brokers, source)
			reports := p.finish()
			wantLog(t, brokers, "a", "c")
			if len(reports) != 1 || string(reports[0].Rejected.Value) != "bad" || reports[0].Labels.Tag != 102 || !reports[0].Failure.NotWritten {
				t.Errorf("%s: reports %+v", name, reports)
			}
			if stays := test.stored == nil; !slices.Equal(source.rejected, test.stored) || source.completed.Has(2) == stays || p.IsOverflow(2) != stays {
				t.Errorf("%s: dead letters %v, completed %v, overflow %v", name, source.rejected, source.completed.Has(2), p.IsOverflow(2))
			}
		})
	}
}

func TestForwarder_FailsTheWaitersOfUnsentRecordsAtItsEnd(t *testing.T) {
	onCluster(t, func(t *testing.T, brokers *sim.Cluster) {
		brokers.StopNode(1)
		source, result := newSource("earlier"), new(recordbatch.Result)
		p := start(t, brokers, source)
		w := Waiter{"callback", "t", recordbatch.Labels{Tag: 5}}
		add := func() error {
			_, err := p.Append(1, func() (uint64, error) { return source.add("a"), nil }, func(int) Waiter { return w }, result)
			return err
		}
		if err := add(); err != nil {
			t.Fatal(err)
		}
		p.kill()
		if reports := p.finish(); len(reports) != 1 || reports[0].Waiter != w || reports[0].Failure.Err != errKept {
			t.Errorf("reports %+v", reports)
		}
		if err := add(); !result.Done(0) || result.Outcome(0).Failure.Err != errKept || !errors.Is(err, ErrClosed) {
			t.Errorf("the delivery is done: %v; a later append: %v", result.Done(0), err)
		}
	})
}

func TestForwarder_KeepsATopicsWaitReasonWhenAnotherTopicBegins(t *testing.T) {
	onCluster(t, func(t *testing.T, brokers *sim.Cluster) {
		source := newSource()
		p := start(t, brokers, source)
		reason := errors.New("the topic is in doubt")
		p.recordWaitReason("stuck", reason, false)

		source.add("a")
		time.Sleep(time.Minute)
		wantLog(t, brokers, "a")
		if err := p.Err(); !errors.Is(err, reason) {
			t.Errorf("the error is %v, want %v", err, reason)
		}
		p.finish()
	})
}
