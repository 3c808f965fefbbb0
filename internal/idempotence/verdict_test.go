package idempotence

import (
	"io"
	"math"
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/cluster"
)

func TestVerdicts(t *testing.T) {
	open := []SequenceRange{{5, 6}, {7, 7}, {8, 9}}
	remembered := func(epoch int16, last int32) LeaderState {
		return LeaderState{KnowsProducer: true, Epoch: epoch, Last: last}
	}
	for _, c := range []struct {
		name     string
		evidence LeaderState
		open     []SequenceRange
		next     int32
		refused  bool
		want     Verdict
	}{
		{"none is in", remembered(3, 4), open, 10, false, Verdict{}},
		{"two are in, and the second is recognized", remembered(3, 7), open, 10, false, Verdict{InLog: 2, Confirm: true}},
		{"all are in", remembered(3, 9), open, 10, false, Verdict{InLog: 3, Confirm: true}},
		{"what it recognizes is not open any more", remembered(3, 9), open[:2], 10, false, Verdict{InLog: 2}},
		{"a number is missing before them", remembered(3, 2), open, 10, false, Verdict{Gap: true}},
		{"a number is missing between them", remembered(3, 6), []SequenceRange{{5, 6}, {8, 9}}, 10, false, Verdict{InLog: 1, Confirm: true, Gap: true}},
		{"it knows an older epoch, and these do not begin the new one", remembered(2, 9), open, 10, false, Verdict{Gap: true}},
		{"it knows an older epoch, and these begin the new one", remembered(2, 9), []SequenceRange{{0, 3}}, 4, false, Verdict{}},
		{"it knows a later epoch", remembered(4, 1), open, 10, false, Verdict{Fenced: true}},
		{"numbers wrap", remembered(3, 1), []SequenceRange{{math.MaxInt32, 1}, {2, 2}}, 3, false, Verdict{InLog: 1, Confirm: true}},
		{
			"it forgot, and the log has the first", LeaderState{Scanned: true, Own: []BatchInLog{{Epoch: 3, First: 5, Offset: 70}, {Epoch: 2, First: 7, Offset: 1}}}, open, 10, false,
			Verdict{InLog: 1, Offsets: []int64{70}},
		},
		{
			"it forgot, and the log has the second only", LeaderState{Scanned: true, Own: []BatchInLog{{Epoch: 3, First: 7, Offset: 70}}}, open, 10, false,
			Verdict{InLog: 2, Offsets: []int64{-1, 70}},
		},
		{"it forgot, and the log has none", LeaderState{Scanned: true}, open, 10, false, Verdict{}},
		{"it forgot, but refused a number", LeaderState{Scanned: true}, open, 10, true, Verdict{Gap: true}},
		{
			"the log was read as well", LeaderState{KnowsProducer: true, Epoch: 3, Last: 7, Scanned: true, Own: []BatchInLog{{Epoch: 3, First: 5, Offset: 70}, {Epoch: 3, First: 7, Offset: 80}}}, open, 10, false,
			Verdict{InLog: 2, Confirm: true, Offsets: []int64{70, 80}},
		},
	} {
		q := StateQuery{ID: ProducerID{ID: 1, Epoch: 3}}
		if got := q.Evaluate(&c.evidence, c.open, c.next, c.refused); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.want)
		}
	}
}

func TestAMissingNumberIsReplacedOnlyAfterItStayedMissing(t *testing.T) {
	q := StateQuery{ID: ProducerID{ID: 1, Epoch: 3}}
	open := UnresolvedBatches{Spans: []SequenceRange{{5, 6}}, Next: 7, InDoubt: true}
	var k InDoubtResolver
	learn := func(now time.Duration, last int32) Step {
		k.MarkInDoubt()
		k.MarkQueried()
		return k.NextStep(now, &q, &LeaderState{KnowsProducer: true, Epoch: 3, Last: last}, open)
	}
	if s := learn(10*time.Second, 1); s.Action != RetryQuery || s.Until != 10*time.Second+missingSequenceDelay {
		t.Fatalf("%+v, want another question after the quarantine", s)
	}
	if s := learn(10*time.Second+missingSequenceDelay, 2); s.Action != RetryQuery {
		t.Fatalf("%+v, although something came in meanwhile", s)
	}
	if s := learn(10*time.Second+2*missingSequenceDelay, 2); s.Action != Resequence || k.Stage != Settled {
		t.Fatalf("%+v in stage %d, want new numbers", s, k.Stage)
	}
	open.InDoubt = false
	if s := learn(10*time.Second, 1); s.Action != Resequence {
		t.Fatalf("%+v, want new numbers at once for what was never in doubt", s)
	}
}

func TestWhatMayHaveBeenDeletedStaysUnknown(t *testing.T) {
	q := StateQuery{ID: ProducerID{ID: 1, Epoch: 3}}
	open := UnresolvedBatches{Spans: []SequenceRange{{5, 6}}, Next: 7, InDoubt: true}
	learn := func(e LeaderState, open UnresolvedBatches) Step {
		var k InDoubtResolver
		k.MarkInDoubt()
		k.MarkQueried()
		return k.NextStep(0, &q, &e, open)
	}
	if s := learn(LeaderState{Scanned: true, Removed: true}, open); s.Action != GiveUp {
		t.Errorf("%+v, want an end: the batch may have been in what was deleted", s)
	}
	if s := learn(LeaderState{Scanned: true}, open); s.Action != Continue {
		t.Errorf("%+v, want the batch to go again: all is there that came since, and it is not among that", s)
	}
	if s := learn(LeaderState{Scanned: true, Removed: true, Own: []BatchInLog{{Epoch: 3, First: 5, Offset: 40}}}, open); s.Action != Continue || len(s.Acked) != 1 {
		t.Errorf("%+v, want the batch acknowledged that was found", s)
	}
	if s := learn(LeaderState{KnowsProducer: true, Epoch: 3, Last: 4, Scanned: true, Removed: true}, open); s.Action != Continue {
		t.Errorf("%+v, want the leader's memory to count", s)
	}
	if open.InDoubt = false; learn(LeaderState{Scanned: true, Removed: true}, open).Action != Continue {
		t.Error("what was never in doubt does not go again")
	}
}

func TestOffsetsAreGivenUpAfterAFewQuestions(t *testing.T) {
	var k InDoubtResolver
	k.MarkProvenInLog()
	failed := &LeaderState{Err: errNotReplicated}
	for i := range locateAttemptsMax {
		k.MarkQueried()
		if s := k.NextStep(0, &StateQuery{}, failed, UnresolvedBatches{}); s.Action != RetryQuery || s.Tries != i+1 || k.Stage != Relocating {
			t.Fatalf("question %d: %+v", i, s)
		}
	}
	k.MarkQueried()
	if s := k.NextStep(0, &StateQuery{}, failed, UnresolvedBatches{}); s.Action != Locate {
		t.Fatalf("%+v, want an end", s)
	}
}

func TestOnlyFailuresOfTheBrokerItselfMakeAQueryUnavailable(t *testing.T) {
	for err, counts := range map[error]bool{
		kerr.UnknownTopicOrPartition: true, io.EOF: true,
		errNotReplicated: false, kerr.FencedLeaderEpoch: false, cluster.ErrUnknownBroker: false, &broker.ConnectError{Err: io.EOF}: false,
	} {
		var k InDoubtResolver
		for attempt := 1; attempt <= 2*queryAttemptsMax; attempt++ {
			k.MarkQueried()
			if got := k.KeepsFailing(err); got != (counts && attempt >= queryAttemptsMax) {
				t.Errorf("%v, attempt %d: unavailable is %v", err, attempt, got)
			}
			k.NextStep(0, &StateQuery{}, &LeaderState{Err: err}, UnresolvedBatches{Spans: []SequenceRange{{5, 6}}})
		}
	}
}
