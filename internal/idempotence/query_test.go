package idempotence

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// us is the id of the producer that asks; others is the id of another producer that writes to the same log.
const us, others = 42, 43

// logged is a batch in the log of a leader. It has the records of a producer, one per millisecond from 1,000 on, and begins at
// its base offset.
type logged struct {
	producer int64
	epoch    int16
	first    int32
	base     int64
	records  int64
}

// leader answers like a broker that leads partition 3 of topic "t" in epoch 5.
type leader struct {
	t          *testing.T
	remembers  []kmsg.DescribeProducersResponseTopicPartitionActiveProducer
	log        []logged
	start      int64
	high, end  int64
	epoch      int32
	refuses    map[int16]int16 // error codes by API
	answers    map[int16]int   // number of answers by API
	fetchLimit int             // number of batches in an answer
	trims      map[int64]int64 // the new beginning of the log, by the offset to which the log was read before
	compacted  map[int64]int64 // the number of first records that a batch lacks, by its base offset
	replicated bool            // the high watermark reaches the end of the log after the first search by time
}

func (l *leader) RequestTo(_ context.Context, id int32, request kmsg.Request) (kmsg.Response, error) {
	if id != 7 {
		l.t.Errorf("broker %d was asked", id)
	}
	l.answers[request.Key()]++
	if l.answers[request.Key()] > 50 {
		return nil, errors.New("asked without end")
	}
	switch r := request.(type) {
	case *kmsg.DescribeProducersRequest:
		return l.describe(r), nil
	case *kmsg.OffsetForLeaderEpochRequest:
		return l.endOfEpoch(r), nil
	case *kmsg.ListOffsetsRequest:
		return l.offset(r), nil
	case *kmsg.FetchRequest:
		return l.fetch(r), nil
	case fetchByTopicName:
		if r.MaxVersion() != 12 {
			l.t.Errorf("a topic without an id is fetched in version %d", r.MaxVersion())
		}
		return l.fetch(r.FetchRequest), nil
	}
	return nil, fmt.Errorf("%w: %T", broker.ErrUnsupported, request)
}

func (l *leader) describe(r *kmsg.DescribeProducersRequest) kmsg.Response {
	response := kmsg.NewPtrDescribeProducersResponse()
	for _, asked := range r.Topics {
		topic := kmsg.NewDescribeProducersResponseTopic()
		topic.Topic = asked.Topic
		for _, n := range asked.Partitions {
			partition := kmsg.NewDescribeProducersResponseTopicPartition()
			partition.Partition, partition.ErrorCode = n, l.refuses[61]
			partition.ActiveProducers = l.remembers
			topic.Partitions = append(topic.Partitions, partition)
		}
		response.Topics = append(response.Topics, topic)
	}
	return response
}

func (l *leader) endOfEpoch(r *kmsg.OffsetForLeaderEpochRequest) kmsg.Response {
	response := kmsg.NewPtrOffsetForLeaderEpochResponse()
	for _, asked := range r.Topics {
		topic := kmsg.NewOffsetForLeaderEpochResponseTopic()
		topic.Topic = asked.Topic
		for _, p := range asked.Partitions {
			partition := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
			partition.Partition, partition.EndOffset = p.Partition, l.end
			partition.ErrorCode = cmp.Or(l.refuses[23], l.fence(p.CurrentLeaderEpoch))
			topic.Partitions = append(topic.Partitions, partition)
		}
		response.Topics = append(response.Topics, topic)
	}
	return response
}

// fence returns an error for a request with another leader epoch.
func (l *leader) fence(epoch int32) int16 {
	if epoch != l.epoch {
		return kerr.FencedLeaderEpoch.Code
	}
	return 0
}

func (l *leader) offset(r *kmsg.ListOffsetsRequest) kmsg.Response {
	asked := r.Topics[0].Partitions[0]
	partition := kmsg.NewListOffsetsResponseTopicPartition()
	partition.ErrorCode = l.fence(asked.CurrentLeaderEpoch)
	switch {
	case asked.Timestamp == -2:
		partition.Offset = l.start
	case asked.Timestamp == -1:
		partition.Offset = l.high
	case asked.Timestamp-1000 < l.high:
		partition.Offset = l.existing(max(asked.Timestamp-1000, l.start))
	default:
		partition.Offset = -1
		if l.replicated {
			l.high = l.end
		}
	}
	response := kmsg.NewPtrListOffsetsResponse()
	topic := kmsg.NewListOffsetsResponseTopic()
	topic.Partitions = append(topic.Partitions, partition)
	response.Topics = append(response.Topics, topic)
	return response
}

// existing returns the first offset from a given one on that compaction has left, or -1.
func (l *leader) existing(offset int64) int64 {
	for _, b := range l.log {
		if b.base+b.records > offset {
			return max(offset, b.base+l.compacted[b.base])
		}
	}
	return -1
}

func (l *leader) fetch(r *kmsg.FetchRequest) kmsg.Response {
	asked := r.Topics[0].Partitions[0]
	partition := kmsg.NewFetchResponseTopicPartition()
	partition.HighWatermark, partition.LogStartOffset = l.high, -1
	l.start = max(l.start, l.trims[asked.FetchOffset])
	switch {
	case l.refuses[1] != 0:
		partition.ErrorCode = l.refuses[1]
	case asked.FetchOffset < l.start || asked.FetchOffset > l.end:
		partition.ErrorCode = kerr.OffsetOutOfRange.Code
	default:
		given := 0
		for _, b := range l.log {
			if b.base+b.records > asked.FetchOffset && b.base < l.high && given < l.fetchLimit {
				raw := b.bytes()
				if removed := l.compacted[b.base]; removed > 0 {
					binary.BigEndian.PutUint64(raw[35:], uint64(1000+b.base+b.records-1))
					binary.BigEndian.PutUint32(raw[57:], uint32(b.records-removed))
				}
				partition.RecordBatches = append(partition.RecordBatches, raw...)
				given++
			}
		}
		// Brokers truncate the last batch if the answer is full.
		partition.RecordBatches = append(partition.RecordBatches, (&logged{us, 9, 9, 1 << 40, 1}).bytes()[:40]...)
	}
	response := kmsg.NewPtrFetchResponse()
	topic := kmsg.NewFetchResponseTopic()
	topic.Partitions = append(topic.Partitions, partition)
	response.Topics = append(response.Topics, topic)
	return response
}

// bytes returns the batch with the header fields that matter, and some bytes for its records.
func (b *logged) bytes() []byte {
	raw := make([]byte, 61+100)
	binary.BigEndian.PutUint64(raw, uint64(b.base))
	binary.BigEndian.PutUint32(raw[8:], uint32(len(raw)-12))
	raw[16] = 2
	binary.BigEndian.PutUint32(raw[23:], uint32(b.records-1))
	binary.BigEndian.PutUint64(raw[43:], uint64(b.producer))
	binary.BigEndian.PutUint16(raw[51:], uint16(b.epoch))
	binary.BigEndian.PutUint32(raw[53:], uint32(b.first))
	binary.BigEndian.PutUint32(raw[57:], uint32(b.records))
	return raw
}

// newLeader returns a leader whose log has batches of both producers in turn. Those of us are at the offsets 0 (sequences 0 to
// 9), 15 (10 to 19) and 30 (20 to 24).
func newLeader(t *testing.T) *leader {
	return &leader{
		t: t, epoch: 5, high: 40, end: 40, fetchLimit: 2, answers: make(map[int16]int), refuses: make(map[int16]int16),
		log: []logged{{us, 3, 0, 0, 10}, {others, 0, 0, 10, 5}, {us, 3, 10, 15, 10}, {others, 0, 5, 25, 5}, {us, 3, 20, 30, 5}, {others, 0, 10, 35, 5}},
	}
}

func (l *leader) remember(producer int64, epoch int16, last int32) {
	p := kmsg.NewDescribeProducersResponseTopicPartitionActiveProducer()
	p.ProducerID, p.ProducerEpoch, p.LastSequence = producer, int32(epoch), last
	l.remembers = append(l.remembers, p)
}

// ask asks the leader for the batches after sequence 9, which is at offset 9.
func (l *leader) ask(change func(*StateQuery)) (e LeaderState) {
	l.t.Helper()
	q := StateQuery{
		Topic: "t", TopicID: [16]byte{1}, Partition: 3, LeaderEpoch: 5, ID: ProducerID{ID: us, Epoch: 3},
		Acked: 9, AckedOffset: 9, AckedBy: us, SinceMillis: 1012,
	}
	if change != nil {
		change(&q)
	}
	told := 0
	QueryLeader(l.t.Context(), l, 7, []StateQuery{q}, func(i int, found LeaderState) {
		e = found
		told++
	})
	if told != 1 {
		l.t.Fatalf("told %d times", told)
	}
	e.End = 0 // it is the same in most tests
	return e
}

func own(first int32, offset int64) BatchInLog {
	count := int32(10)
	if first == 20 {
		count = 5
	}
	return BatchInLog{Epoch: 3, First: first, Offset: offset, Count: count}
}

func TestALeaderThatRemembersIsBelievedWithoutReadingTheLog(t *testing.T) {
	l := newLeader(t)
	l.remember(others, 0, 14)
	l.remember(us, 3, 24)
	e := l.ask(nil)
	if want := (LeaderState{KnowsProducer: true, Epoch: 3, Last: 24, LastMillis: -1}); !reflect.DeepEqual(e, want) || l.answers[1] != 0 {
		t.Errorf("%+v, want %+v; %d fetches", e, want, l.answers[1])
	}
}

func TestTheLogIsReadBackWhereTheLeaderForgot(t *testing.T) {
	for _, named := range []bool{false, true} {
		l := newLeader(t)
		l.remember(others, 0, 14)
		e := l.ask(func(q *StateQuery) {
			if named {
				q.TopicID = [16]byte{}
			}
		})
		want := LeaderState{Scanned: true, Own: []BatchInLog{own(0, 0), own(10, 15), own(20, 30)}}
		if !reflect.DeepEqual(e, want) || l.answers[1] != 3 {
			t.Errorf("%+v, want %+v; %d fetches", e, want, l.answers[1])
		}
	}
}

func TestReadingBeginsAtTheFirstRecordThatCanBeOursWhereNothingWasAcked(t *testing.T) {
	l := newLeader(t)
	e := l.ask(func(q *StateQuery) { q.Acked, q.AckedOffset, q.Locate = -1, -1, true })
	if want := (LeaderState{Scanned: true, Own: []BatchInLog{own(10, 15), own(20, 30)}}); !reflect.DeepEqual(e, want) {
		t.Errorf("%+v, want %+v", e, want)
	}
	e = l.ask(func(q *StateQuery) { q.Acked, q.AckedOffset, q.SinceMillis, q.Locate = -1, -1, 5000, true })
	if want := (LeaderState{Scanned: true}); !reflect.DeepEqual(e, want) {
		t.Errorf("%+v, want %+v: nothing is as young as that", e, want)
	}
}

// Other producers may have written gigabytes since our first record, and hundreds of partitions of a new topic may ask at the
// same time.
func TestALeaderThatNeverHeardOfUsIsBelievedWithoutReadingTheLog(t *testing.T) {
	l := newLeader(t)
	l.remember(others, 0, 14)
	e := l.ask(func(q *StateQuery) { q.Acked, q.AckedOffset = -1, -1 })
	if !reflect.DeepEqual(e, LeaderState{}) || l.answers[1]+l.answers[2] > 0 {
		t.Errorf("%+v, want no memory; asked: %v", e, l.answers)
	}
}

func TestWhatTheReplicasGetWhileItIsSearchedForIsRead(t *testing.T) {
	l := newLeader(t)
	l.high, l.replicated = 15, true
	e := l.ask(func(q *StateQuery) { q.Acked, q.AckedOffset, q.SinceMillis, q.Locate = -1, -1, 1015, true })
	if want := (LeaderState{Scanned: true, Own: []BatchInLog{own(10, 15), own(20, 30)}}); !reflect.DeepEqual(e, want) {
		t.Errorf("%+v, want %+v", e, want)
	}
}

func TestWhatTheReplicasDoNotHaveYetIsNoEvidence(t *testing.T) {
	l := newLeader(t)
	l.high = 30
	if e := l.ask(nil); !errors.Is(e.Err, errNotReplicated) || e.Scanned {
		t.Errorf("%+v", e)
	}
}

func TestRetentionIsNoLoss(t *testing.T) {
	l := newLeader(t)
	l.start, l.log = 25, l.log[3:]
	if e, want := l.ask(nil), (LeaderState{Scanned: true, Own: []BatchInLog{own(20, 30)}, Removed: true}); !reflect.DeepEqual(e, want) {
		t.Errorf("%+v, want %+v", e, want)
	}
}

func TestWhatIsTooOldToBeOursIsNotRead(t *testing.T) {
	l := newLeader(t) // the last acked record is read, and then records that are not older than the open batches
	e := l.ask(func(q *StateQuery) { q.SinceMillis = 1030 })
	if want := (LeaderState{Scanned: true, Own: []BatchInLog{own(0, 0), own(20, 30)}}); !reflect.DeepEqual(e, want) || l.answers[1] != 3 {
		t.Errorf("%+v, want %+v; %d fetches", e, want, l.answers[1])
	}
	l = newLeader(t)
	l.start, l.log = 25, l.log[3:]
	e = l.ask(func(q *StateQuery) { q.SinceMillis = 1030 })
	if want := (LeaderState{Scanned: true, Own: []BatchInLog{own(20, 30)}}); !reflect.DeepEqual(e, want) {
		t.Errorf("%+v, want %+v: what was deleted is older than they are", e, want)
	}
}

func TestOldRecordsMayHaveBeenDeletedUnlessTheLogBeginsWithOlderOnes(t *testing.T) {
	for _, c := range []struct {
		name    string
		start   int64
		since   int64
		aged    bool
		removed bool
	}{
		{"all that is there may have come after ours", 25, 1012, true, true},
		{"nothing is there any more", 40, 5000, true, true},
		{"something older is there", 25, 1030, true, false},
		{"nothing was ever deleted", 0, 900, true, false},
		{"fresh records are not forgotten", 25, 1012, false, false},
	} {
		l := newLeader(t)
		l.start = c.start
		l.log = slices.DeleteFunc(l.log, func(b logged) bool { return b.base < c.start })
		e := l.ask(func(q *StateQuery) {
			q.Acked, q.AckedOffset, q.SinceMillis, q.Aged, q.Locate = -1, -1, c.since, c.aged, true
		})
		if !e.Scanned || e.Removed != c.removed {
			t.Errorf("%s: %+v", c.name, e)
		}
	}
}

func TestWhatIsDeletedWhileTheLogIsReadIsMissed(t *testing.T) {
	l := newLeader(t) // the log is read up to 15; then retention deletes the next records
	l.trims = map[int64]int64{15: 25}
	if e := l.ask(nil); !e.Scanned || !e.Removed {
		t.Errorf("%+v", e)
	}
	l = newLeader(t) // nothing was acked: reading begins at 15, which retention has already deleted
	l.trims = map[int64]int64{14: 25}
	if e := l.ask(func(q *StateQuery) { q.Acked, q.AckedOffset, q.SinceMillis, q.Aged = -1, -1, 1015, true }); !e.Scanned || !e.Removed {
		t.Errorf("%+v", e)
	}
	l = newLeader(t) // only the acked record was deleted
	l.trims = map[int64]int64{9: 10}
	if e := l.ask(nil); !e.Scanned || e.Removed {
		t.Errorf("%+v", e)
	}
}

func TestALogThatEndsBeforeWhatWasAckedHasLostIt(t *testing.T) {
	l := newLeader(t)
	l.log, l.high, l.end = l.log[:1], 10, 10
	l.remember(us, 3, 9)
	e := l.ask(func(q *StateQuery) { q.Acked, q.AckedOffset = 24, 34 })
	if e.Loss == nil || *e.Loss != (LostRange{From: 10, To: 34}) || !e.Scanned {
		t.Errorf("%+v, loss %+v", e, e.Loss)
	}
}

func TestALogThatHasSomethingElseInThePlaceOfWhatWasAckedHasLostIt(t *testing.T) {
	l := newLeader(t) // another producer's record is at 39, where sequence 24 was acked; our batches are below it
	e := l.ask(func(q *StateQuery) { q.Acked, q.AckedOffset = 29, 39 })
	if e.Loss == nil || *e.Loss != (LostRange{From: 35, To: 39}) {
		t.Fatalf("%+v, loss %+v", e, e.Loss)
	}
	if want := []BatchInLog{own(10, 15), own(20, 30)}; !reflect.DeepEqual(e.Own, want) || !e.Scanned {
		t.Errorf("%+v, want %+v", e.Own, want)
	}
}

func TestWhatAnEarlierProducerIDWroteIsNoLoss(t *testing.T) {
	l := newLeader(t) // the epochs were used up, and the producer continued under another id
	const present = us + 1000
	e := l.ask(func(q *StateQuery) { q.ID, q.Acked = ProducerID{ID: present}, -1 })
	if e.Loss != nil || !e.Scanned || len(e.Own) > 0 {
		t.Errorf("%+v, loss %+v", e, e.Loss)
	}
}

func TestACompactedLogIsNoLoss(t *testing.T) {
	l := newLeader(t)
	l.log = l.log[1:] // the batch at the acked offset was deleted, and there is no other in its place
	if e := l.ask(nil); e.Loss != nil || !e.Scanned {
		t.Errorf("%+v, loss %+v", e, e.Loss)
	}
}

func TestALeaderThatLacksAckedSequencesHasLostThemWhateverWasCompacted(t *testing.T) {
	for last, want := range map[int32]LostRange{9: {}, 6: {From: 7, To: 9}} {
		l := newLeader(t)
		l.log = l.log[1:2]
		l.remember(us, 3, last)
		e := l.ask(func(q *StateQuery) { q.OnlyAcked = true })
		if got := cmp.Or(e.Loss, new(LostRange)); e.Err != nil || *got != want {
			t.Errorf("the leader has sequence %d: loss %+v, want %+v (%v)", last, got, want, e.Err)
		}
	}
}

func TestWhatCompactionTookBehindTheLastAckedRecordMayHaveBeenOurs(t *testing.T) {
	l := newLeader(t)
	l.log = slices.DeleteFunc(l.log, func(b logged) bool { return b.producer == us && b.base > 9 })
	if e := l.ask(nil); !e.Scanned || !e.Removed || len(e.Own) != 1 {
		t.Errorf("got %+v", e)
	}
	l = newLeader(t) // the search by time finds the first record after the hole
	l.log = slices.DeleteFunc(l.log, func(b logged) bool { return b.base > 9 && b.base < 35 })
	if e := l.ask(func(q *StateQuery) { q.SinceMillis = 1030 }); !e.Scanned || !e.Removed {
		t.Errorf("with a hole up to the end: %+v", e)
	}
	l = newLeader(t)
	l.log = slices.Delete(l.log, 1, 2) // the records after the hole are older than the open batches
	if e := l.ask(func(q *StateQuery) { q.SinceMillis = 1030 }); !e.Scanned || e.Removed {
		t.Errorf("with a hole before the open batches: %+v", e)
	}
}

func TestWhoMayNotAskIsToldSo(t *testing.T) {
	for _, api := range []int16{61, 1} {
		l := newLeader(t)
		l.refuses[api] = kerr.TopicAuthorizationFailed.Code
		if e := l.ask(nil); !e.Denied || e.Err != nil || !errors.Is(e.Cause, kerr.TopicAuthorizationFailed) {
			t.Errorf("API %d refused: %+v", api, e)
		}
	}
}

func TestAnAnswerOfAnotherLeaderEpochIsNoEvidence(t *testing.T) {
	l := newLeader(t)
	l.epoch = 6
	if e := l.ask(nil); !errors.Is(e.Err, kerr.FencedLeaderEpoch) {
		t.Errorf("%+v", e)
	}
	l.refuses[61] = kerr.NotLeaderForPartition.Code
	if e := l.ask(nil); !errors.Is(e.Err, kerr.NotLeaderForPartition) {
		t.Errorf("%+v", e)
	}
}

func TestTheLogIsReadWhereTheLeaderKeepsFailingToDescribeProducers(t *testing.T) {
	l := newLeader(t)
	l.refuses[61] = kerr.ClusterAuthorizationFailed.Code
	e := l.ask(func(q *StateQuery) { q.Acked, q.AckedOffset = -1, -1 })
	if !e.Scanned || !errors.Is(e.Undescribed, kerr.ClusterAuthorizationFailed) || e.OffsetOf(3, 20) != 30 {
		t.Errorf("%+v", e)
	}
	if e := l.ask(func(q *StateQuery) { q.ID.ID = -1 }); e.Err != nil || e.Scanned {
		t.Errorf("without a producer: %+v", e)
	}
}

func TestABrokerThatHasJustBecomeTheLeaderIsAskedAgain(t *testing.T) {
	l := newLeader(t)
	l.remember(us, 3, 24)
	l.refuses[61] = kerr.NotLeaderForPartition.Code
	elected := asker(func(r kmsg.Request) (kmsg.Response, error) {
		defer clear(l.refuses)
		return l.RequestTo(t.Context(), 7, r)
	})
	q := StateQuery{Topic: "t", Partition: 3, LeaderEpoch: 5, ID: ProducerID{ID: us, Epoch: 3}, Acked: 9}
	QueryLeader(t.Context(), elected, 7, []StateQuery{q}, func(_ int, e LeaderState) {
		if !e.KnowsProducer || e.Last != 24 || e.Scanned {
			t.Errorf("%+v", e)
		}
	})
}

func TestABatchThatWasReadIsInTheLogWhateverTheLeaderRemembers(t *testing.T) {
	for _, epoch := range []int16{2, 3} {
		l := newLeader(t)
		l.remember(us, epoch, 4)
		if e := l.ask(nil); e.Epoch != 3 || e.Last != 24 || e.Loss != nil {
			t.Errorf("it remembers epoch %d: %+v", epoch, e)
		}
		if e := l.ask(func(q *StateQuery) { q.OnlyAcked = true }); e.Err != nil || e.Loss != nil {
			t.Errorf("it remembers epoch %d: a false alarm: %+v", epoch, e)
		}
	}
}

// A follower answers DescribeProducers like a leader, but its log may lack batches. If these were considered missing, they
// would be written twice.
func TestWhatAFollowerRemembersIsNoEvidence(t *testing.T) {
	for _, last := range []int32{24, 14} {
		l := newLeader(t)
		l.remember(us, 3, last)
		l.refuses[23] = kerr.NotLeaderForPartition.Code
		if e := l.ask(func(q *StateQuery) { q.Acked = -1 }); !errors.Is(e.Err, kerr.NotLeaderForPartition) || e.KnowsProducer {
			t.Errorf("%+v", e)
		}
	}
	l := newLeader(t)
	l.refuses[23] = kerr.NotLeaderForPartition.Code
	if e := l.ask(func(q *StateQuery) { q.Acked, q.AckedOffset = -1, -1 }); !errors.Is(e.Err, kerr.NotLeaderForPartition) {
		t.Errorf("nothing remembered: %+v", e)
	}
}

func TestManyPartitionsOfALeaderAreAskedAboutAtOnce(t *testing.T) {
	l := newLeader(t)
	l.remember(us, 3, 24)
	questions := make([]StateQuery, describePartitionsMax+5)
	for i := range questions {
		questions[i] = StateQuery{Topic: fmt.Sprint("t", i/2), Partition: int32(i), LeaderEpoch: 5, ID: ProducerID{ID: us, Epoch: 3}, Acked: -1, AckedOffset: -1}
	}
	told := 0
	QueryLeader(t.Context(), l, 7, questions, func(i int, e LeaderState) {
		if i != told || !e.KnowsProducer || e.Last != 24 {
			t.Errorf("about %d: %+v", i, e)
		}
		told++
	})
	if told != len(questions) || l.answers[61] != 2 || l.answers[23] != 2 {
		t.Errorf("told %d, asked %v times", told, l.answers)
	}
}

func TestABrokerThatDoesNotKnowTheQuestionRefusesIt(t *testing.T) {
	refuses := asker(func(kmsg.Request) (kmsg.Response, error) {
		return nil, fmt.Errorf("%w: too old", broker.ErrUnsupported)
	})
	QueryLeader(t.Context(), refuses, 7, make([]StateQuery, 1), func(_ int, e LeaderState) {
		if !e.Denied || e.Err != nil || !errors.Is(e.Cause, broker.ErrUnsupported) {
			t.Errorf("%+v", e)
		}
	})
	silent := asker(func(kmsg.Request) (kmsg.Response, error) { return kmsg.NewPtrDescribeProducersResponse(), nil })
	QueryLeader(t.Context(), silent, 7, make([]StateQuery, 1), func(_ int, e LeaderState) {
		if e.Err == nil {
			t.Errorf("%+v", e)
		}
	})
}

// asker is a function that implements BrokerRequester.
type asker func(kmsg.Request) (kmsg.Response, error)

func (a asker) RequestTo(_ context.Context, _ int32, r kmsg.Request) (kmsg.Response, error) {
	return a(r)
}

func FuzzScan(f *testing.F) {
	f.Add((&logged{us, 3, 20, 30, 5}).bytes())
	f.Add(make([]byte, 200))
	f.Fuzz(func(t *testing.T, data []byte) {
		q := StateQuery{ID: ProducerID{ID: us, Epoch: 3}, AckedOffset: 5}
		r := logScanner{query: &q, state: new(LeaderState)}
		r.scan(data)
		if r.next < 0 || len(r.state.Own) > len(data)/headerLen {
			t.Errorf("next %d, %d own batches in %d bytes", r.next, len(r.state.Own), len(data))
		}
	})
}
