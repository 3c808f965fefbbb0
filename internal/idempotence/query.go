package idempotence

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// BrokerRequester sends a request to a given broker. The Client of metadata/control implements it.
type BrokerRequester interface {
	RequestTo(ctx context.Context, brokerID int32, request kmsg.Request) (kmsg.Response, error)
}

// requestTo is RequestTo with a typed response.
func requestTo[Answer kmsg.Response](ctx context.Context, client BrokerRequester, leader int32, request kmsg.Request) (resp Answer, err error) {
	response, err := client.RequestTo(ctx, leader, request)
	if err != nil {
		return resp, err
	}

	resp, ok := response.(Answer)
	if !ok {
		err = fmt.Errorf("a %s request got a response of type %T", kmsg.NameForKey(request.Key()), response)
	}
	return resp, err
}

// describePartitionsMax is the number of partitions in one request. A broker may know hundreds of producers for each partition, and its
// response has them all.
const describePartitionsMax = 100

// QueryLeader asks a leader about partitions that it leads. It calls report with the leader's state for each query, by its index, as
// soon as that is known. It blocks until all queries are answered, or ctx ends. One request covers many partitions; logs that
// must be read back are read one by one.
func QueryLeader(ctx context.Context, client BrokerRequester, leader int32, queries []StateQuery, report func(i int, e LeaderState)) {
	all := make([]*StateQuery, len(queries))
	for i := range queries {
		all[i] = &queries[i]
	}

	for first := 0; first < len(all); first += describePartitionsMax {
		some := all[first:min(first+describePartitionsMax, len(all))]
		found := queryProducerStates(ctx, client, leader, some)
		retryProducerStates(ctx, client, leader, some, found)
		verifyStillLeader(ctx, client, leader, some, found)

		for i, q := range some {
			e := &found[i]
			readLogIfNeeded(ctx, client, leader, q, e)
			if e.Denied {
				e.Cause.Topic = q.Topic
			}
			report(first+i, *e)
		}
	}
}

// readLogIfNeeded completes a leader's state with what only its log can show.
func readLogIfNeeded(ctx context.Context, client BrokerRequester, leader int32, q *StateQuery, e *LeaderState) {
	if e.Err != nil || e.Denied {
		return
	}

	r := logScanner{ctx: ctx, client: client, leader: leader, query: q, state: e}
	switch {
	case q.needsLogScan(e):
		r.run()
	case q.CheckRead && e.Undescribed != nil:
		r.checkRead()
	}
}

// queryProducerStates returns what a broker remembers of the producer in some partitions.
func queryProducerStates(ctx context.Context, client BrokerRequester, leader int32, queries []*StateQuery) []LeaderState {
	found := make([]LeaderState, len(queries))
	entries, err := describeProducers(ctx, client, leader, queries)
	for i := range found {
		switch {
		case errors.Is(err, broker.ErrUnsupported):
			found[i] = LeaderState{Undescribed: err}
		case err != nil:
			found[i] = leaderStateForError(err)
		default:
			found[i] = entries.leaderState(queries[i])
		}
	}
	return found
}

// retryProducerStates repeats the queries that failed, if the broker confirms that it leads their partitions. A change of the leader
// cannot explain a second failure, so DescribeProducers then counts as unavailable.
func retryProducerStates(ctx context.Context, client BrokerRequester, leader int32, queries []*StateQuery, found []LeaderState) {
	failed, at := selectQueries(queries, found, func(_ *StateQuery, e *LeaderState) bool {
		return e.Err != nil && !errors.As(e.Err, new(*broker.ConnectError))
	})
	if len(failed) == 0 {
		return
	}

	ends, err := fetchEpochEnds(ctx, client, leader, failed)
	if err != nil {
		return
	}

	var led []*StateQuery
	var states []*LeaderState
	for i, q := range failed {
		if _, err := ends.endOffset(q); err == nil {
			led = append(led, q)
			states = append(states, at[i])
		}
	}
	if len(led) == 0 {
		return
	}

	for i, e := range queryProducerStates(ctx, client, leader, led) {
		if e.Err != nil {
			e = LeaderState{Undescribed: e.Err}
		}
		*states[i] = e
	}
}

// selectQueries returns the queries for which keep is true, and their states.
func selectQueries(queries []*StateQuery, found []LeaderState, keep func(*StateQuery, *LeaderState) bool) (kept []*StateQuery, at []*LeaderState) {
	for i, q := range queries {
		if keep(q, &found[i]) {
			kept = append(kept, q)
			at = append(at, &found[i])
		}
	}
	return kept, at
}

// verifyStillLeader verifies that the responses came from the leader: followers answer DescribeProducers too, from a log that may lack
// records of the leader's. A log that is read back always is the leader's.
func verifyStillLeader(ctx context.Context, client BrokerRequester, leader int32, queries []*StateQuery, found []LeaderState) {
	unsure, at := selectQueries(queries, found, func(q *StateQuery, e *LeaderState) bool {
		return e.Err == nil && !e.Denied && !q.needsLogScan(e)
	})
	if len(unsure) == 0 {
		return
	}

	ends, err := fetchEpochEnds(ctx, client, leader, unsure)
	if err != nil {
		for _, e := range at {
			*e = leaderStateForError(err)
		}
		return
	}

	for i, q := range unsure {
		end, err := ends.endOffset(q)
		if err != nil {
			*at[i] = leaderStateForError(err)
			continue
		}
		at[i].End = end
	}
}

// leaderStateForError returns the leader's state for a query that failed.
func leaderStateForError(err error) LeaderState {
	if errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, broker.ErrUnsupported) {
		return LeaderState{Denied: true, Cause: &QueryError{Err: err}}
	}
	return LeaderState{Err: err}
}

// needsLogScan reports whether the log must be read back, because the leader's memory is not enough.
func (q *StateQuery) needsLogScan(e *LeaderState) bool {
	switch {
	case q.Locate || q.Aged || q.OnlyAcked:
		return true
	case e.Undescribed != nil:
		return q.ID.ID >= 0 // otherwise only the end of the log is wanted
	case !e.KnowsProducer: // as for a producer that has written nothing yet. Others may have written gigabytes since
		return q.Acked >= 0 || q.AckedOffset >= 0
	case q.Acked < 0:
		return false
	}
	return e.Epoch < q.ID.Epoch || q.isAckedBeyond(e) // it lacks acked batches
}

// isAckedBeyond reports whether the leader's entry for the producer is of the query's epoch, and ends before the last acked sequence.
func (q *StateQuery) isAckedBeyond(e *LeaderState) bool {
	return e.Epoch == q.ID.Epoch && SequenceAfter(q.Acked, e.Last)
}

// producerStates are a leader's DescribeProducers responses by partition.
type producerStates map[broker.TopicPartition]*kmsg.DescribeProducersResponseTopicPartition

// groupByTopic groups queries by topic.
func groupByTopic(queries []*StateQuery) (topics [][]*StateQuery) {
	at := make(map[string]int)
	for _, q := range queries {
		i, known := at[q.Topic]
		if !known {
			i = len(topics)
			at[q.Topic] = i
			topics = append(topics, nil)
		}
		topics[i] = append(topics[i], q)
	}
	return topics
}

// describeProducers asks the leader which producers it remembers.
func describeProducers(ctx context.Context, client BrokerRequester, leader int32, queries []*StateQuery) (producerStates, error) {
	request := kmsg.NewPtrDescribeProducersRequest()
	for _, asked := range groupByTopic(queries) {
		topic := kmsg.NewDescribeProducersRequestTopic()
		topic.Topic = asked[0].Topic
		for _, q := range asked {
			topic.Partitions = append(topic.Partitions, q.Partition)
		}
		request.Topics = append(request.Topics, topic)
	}

	response, err := requestTo[*kmsg.DescribeProducersResponse](ctx, client, leader, request)
	if err != nil {
		return nil, err
	}

	found := make(producerStates)
	for _, t := range response.Topics {
		for j := range t.Partitions {
			found[broker.TopicPartition{Topic: t.Topic, Partition: t.Partitions[j].Partition}] = &t.Partitions[j]
		}
	}
	return found, nil
}

// leaderState returns the leader's state in the response about one partition.
func (d producerStates) leaderState(q *StateQuery) LeaderState {
	response := d[broker.TopicPartition{Topic: q.Topic, Partition: q.Partition}]
	switch {
	case response == nil:
		return LeaderState{Err: errors.New("the DescribeProducers response omits the partition")}
	case response.ErrorCode != 0:
		return leaderStateForError(fmt.Errorf("DescribeProducers: %w", kerr.ErrorForCode(response.ErrorCode)))
	}

	for _, p := range response.ActiveProducers {
		if p.ProducerID == q.ID.ID && p.LastSequence >= 0 {
			return LeaderState{KnowsProducer: true, Epoch: int16(p.ProducerEpoch), Last: p.LastSequence, LastMillis: p.LastTimestamp}
		}
	}
	return LeaderState{}
}

// listOffsets makes the request for the offset at a timestamp in the partitions of the queries.
func listOffsets(queries []*StateQuery, timestampMillis int64) *kmsg.ListOffsetsRequest {
	request := kmsg.NewPtrListOffsetsRequest()
	request.ReplicaID = -1
	for _, asked := range groupByTopic(queries) {
		topic := kmsg.NewListOffsetsRequestTopic()
		topic.Topic = asked[0].Topic
		for _, q := range asked {
			partition := kmsg.NewListOffsetsRequestTopicPartition()
			partition.Partition = q.Partition
			partition.CurrentLeaderEpoch = q.LeaderEpoch
			partition.Timestamp = timestampMillis
			topic.Partitions = append(topic.Partitions, partition)
		}
		request.Topics = append(request.Topics, topic)
	}
	return request
}

// epochEndOffsets are a leader's responses about the ends of its epochs.
type epochEndOffsets map[broker.TopicPartition]*kmsg.OffsetForLeaderEpochResponseTopicPartition

// fetchEpochEnds asks a broker where its current epoch ends in some partitions (OffsetForLeaderEpoch, KIP-101). A broker that does
// not lead a partition, or leads it in another epoch, responds with an error.
func fetchEpochEnds(ctx context.Context, client BrokerRequester, leader int32, queries []*StateQuery) (epochEndOffsets, error) {
	request := kmsg.NewPtrOffsetForLeaderEpochRequest()
	request.ReplicaID = -1
	for _, asked := range groupByTopic(queries) {
		topic := kmsg.NewOffsetForLeaderEpochRequestTopic()
		topic.Topic = asked[0].Topic
		for _, q := range asked {
			partition := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
			partition.Partition = q.Partition
			partition.CurrentLeaderEpoch = q.LeaderEpoch
			partition.LeaderEpoch = q.LeaderEpoch
			topic.Partitions = append(topic.Partitions, partition)
		}
		request.Topics = append(request.Topics, topic)
	}

	response, err := requestTo[*kmsg.OffsetForLeaderEpochResponse](ctx, client, leader, request)
	if err != nil {
		return nil, err
	}

	found := make(epochEndOffsets)
	for _, t := range response.Topics {
		for j := range t.Partitions {
			found[broker.TopicPartition{Topic: t.Topic, Partition: t.Partitions[j].Partition}] = &t.Partitions[j]
		}
	}
	return found, nil
}

// endOffset returns the log end offset of a partition, or an error if it is not known.
func (e epochEndOffsets) endOffset(q *StateQuery) (int64, error) {
	p := e[broker.TopicPartition{Topic: q.Topic, Partition: q.Partition}]
	switch {
	case p == nil:
		return 0, errors.New("the OffsetForLeaderEpoch response omits the partition")
	case p.ErrorCode == kerr.ClusterAuthorizationFailed.Code: // before Kafka 2.3 (KIP-392)
		return 0, fmt.Errorf("%w: only other brokers may send it OffsetForLeaderEpoch", broker.ErrUnsupported)
	case p.ErrorCode != 0:
		return 0, fmt.Errorf("OffsetForLeaderEpoch: %w", kerr.ErrorForCode(p.ErrorCode))
	case p.EndOffset < 0:
		return 0, fmt.Errorf("OffsetForLeaderEpoch: the leader does not know its own epoch %d", q.LeaderEpoch)
	}
	return p.EndOffset, nil
}
