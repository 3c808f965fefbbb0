package checkpoint

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/idempotence"
)

// fakeCluster has a topic with one partition, whose leader remembers the producer.
type fakeCluster struct {
	log        []string // the values of the producer's records, by sequence
	emptyUntil time.Time
	hold       chan struct{} // if not nil, inquiries wait until it is closed
}

func (*fakeCluster) ID(context.Context) (string, error)                                     { return "", nil }
func (*fakeCluster) Topic(context.Context, string) (TopicID, int32, error)                  { return TopicID{}, 1, nil }
func (*fakeCluster) CheckSupport(context.Context, string) error                             { return nil }
func (*fakeCluster) Undescribed() bool                                                      { return false }
func (*fakeCluster) EndOffsets(context.Context, string, []int32) map[int32]int64            { return nil }
func (*fakeCluster) RestoreSequences(string, TopicID, map[int32]*idempotence.SequenceState) {}
func (*fakeCluster) RenewSequences(string, TopicID, int32, bool)                            {}

func (c *fakeCluster) QueryLeaders(_ context.Context, _ string, _ TopicID, questions []idempotence.StateQuery) ([]idempotence.LeaderState, error) {
	if c.hold != nil {
		<-c.hold
	}
	if time.Now().Before(c.emptyUntil) {
		return []idempotence.LeaderState{{Scanned: true, Loss: &idempotence.LostRange{}}}, nil
	}
	e := idempotence.LeaderState{KnowsProducer: true, Last: int32(len(c.log)) - 1, End: int64(len(c.log))}
	if q := questions[0]; q.Locate {
		e.Checksums = checksums(c.log[q.Acked+1:]...)
	}
	return []idempotence.LeaderState{e}, nil
}

// restarted returns a checkpointer whose checkpoints say that producer 7 has sent the first record.
func restarted(t *testing.T, c *fakeCluster) *Checkpointer {
	checkpoint := TopicCheckpoint{Partitions: 1, ByPartition: map[int32]PartitionCheckpoint{0: {ProducerID: 7, Next: 1, From: 2, OffsetBy: 7}}}
	l := NewCheckpointer(Checkpoint{Topics: map[string]TopicCheckpoint{"t": checkpoint}}, func(Checkpoint) error { return nil })
	t.Cleanup(l.Close)
	l.SetCluster(c)
	return l
}

// A broker that was paused responds as the leader for a moment, from a log that lacks what its successor has acknowledged.
func TestALossCountsOnlyIfItLasts(t *testing.T) {
	for lasts, want := range map[time.Duration]bool{time.Second: false, time.Hour: true} {
		synctest.Test(t, func(t *testing.T) {
			l := restarted(t, &fakeCluster{log: []string{"a"}, emptyUntil: time.Now().Add(lasts)})
			_, err := l.Topic("t").Recover(t.Context())
			if _, lost := errors.AsType[*DataLossError](err); lost != want || !lost && err != nil {
				t.Errorf("the log is empty for %v: %v", lasts, err)
			}
		})
	}
}

// Without DescribeProducers, a restart would not find a copy's batches before the floor. It would send, stop, and restart for ever.
func TestAForeignBatchDisprovesTheFloor(t *testing.T) {
	for name, meet := range map[string]func(*Topic){
		"the sender finds it": func(topic *Topic) { topic.StopAtUnexpectedLog(0, idempotence.ErrLateRequests) },
		"it is read back": func(topic *Topic) {
			topic.RecordAck(0, Ack{Epoch: 1, Count: 1, Position: 2, Checksums: checksums("b")})
		},
	} {
		l := restarted(t, &fakeCluster{log: []string{"a"}})
		topic := l.Topic("t")
		if _, err := topic.Recover(t.Context()); err != nil {
			t.Fatal(err)
		}
		topic.BeginEpoch(0, 7, 1, 2, func() {})
		before := l.Checkpoint().Topics["t"].ByPartition[0].Floor

		meet(topic)
		l.WaitConfirmed(t.Context())
		after := l.Checkpoint().Topics["t"].ByPartition[0].Floor
		if before == nil || after != nil || !errors.Is(l.Err(), idempotence.ErrLateRequests) {
			t.Errorf("%s: the floor is %v before and %v after it, and the error %v", name, before, after, l.Err())
		}
	}
}

func TestAnAcknowledgementUnderAnInheritedIDCountsOnceItIsReadBack(t *testing.T) {
	for logged, confirmed := range map[string]bool{"b": true, "of a copy": false, "?": false} {
		synctest.Test(t, func(t *testing.T) {
			c := &fakeCluster{log: []string{"a", logged}, hold: make(chan struct{})}
			l := restarted(t, c)
			topic, begun := l.Topic("t"), false
			topic.RecordAck(0, Ack{Sequence: 1, Count: 1, Offset: 1, Position: 2, Checksums: checksums("b")})
			topic.BeginEpoch(0, 8, 0, 3, func() { begun = true })
			l.MarkFinished()
			if err := l.Sync(); err != nil || begun || l.Checkpoint().Topics["t"].ByPartition[0].From != 2 {
				t.Errorf("before it is read back: begun %v, %+v, %v", begun, l.Checkpoint(), err)
			}

			close(c.hold)
			err := l.WaitConfirmed(t.Context())
			synctest.Wait()
			m := l.Checkpoint().Topics["t"].ByPartition[0]
			if confirmed && (err != nil || !begun || m.From != 3 || m.ProducerID != 8) {
				t.Errorf("the log has the record: begun %v, %+v, %v", begun, m, err)
			}
			if !confirmed && (!errors.Is(err, idempotence.ErrLateRequests) || begun || m.From != 2) {
				t.Errorf("the log has %q: begun %v, %+v, %v", logged, begun, m, err)
			}
		})
	}
}

func (*fakeCluster) TopicIDs(context.Context, []string) (map[string]TopicID, map[string]bool, error) {
	return map[string]TopicID{"t": {}}, nil, nil
}

func TestRecordsAfterAClosedCheckpointShowAReusedID(t *testing.T) {
	for _, c := range []struct {
		log    []string
		closed bool
		want   int
	}{{[]string{"a"}, true, 0}, {[]string{"x", "y"}, false, 0}, {[]string{"x", "y"}, true, 1}} {
		l := restarted(t, &fakeCluster{log: c.log})
		if topic := l.Topic("t"); c.closed {
			l.mu.Lock()
			topic.markPartitionClosedLocked(0)
			l.mu.Unlock()
		}
		losses, err := l.FindLosses(t.Context())
		if err != nil || len(losses) != c.want || c.want > 0 && losses[0].Cause != IDReused {
			t.Errorf("%+v: got %+v, %v", c, losses, err)
		}
	}
}
