package fetch

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// responsesBytesMax is what the responses of all brokers may take together. One has at most responseBytesMax. It is halved after
	// a failure, down to responseBytesMin, so that it gets through a slow link in time.
	responsesBytesMax = 12 << 20
	responseBytesMax  = 4 << 20
	responseBytesMin  = 64 << 10
	// partitionBytesMin keeps the share of each of many partitions large enough for full batches on the other side.
	partitionBytesMin = 512 << 10

	// fetchWaitMax is how long a broker may hold a request for which it has no records.
	fetchWaitMax = 500 * time.Millisecond
	// caughtUpPause follows a response that had all that there was. Without it, each new record would cost a request with all partitions.
	caughtUpPause = 10 * time.Millisecond

	readCommitted = 1
	noSession     = -1
)

// brokerState is the state of the requests to one broker.
type brokerState struct {
	busy     bool
	caughtUp bool
	bytesMax int // of the next response
}

// response is the result of a request.
type response struct {
	node       int32
	asked      []*partition
	askedAt    time.Time
	partitions map[int32]*kmsg.FetchResponseTopicPartition
	err        error
}

func (r *Reader) broker(node int32) *brokerState {
	if r.brokers[node] == nil {
		r.brokers[node] = &brokerState{bytesMax: responseBytesMax}
	}
	return r.brokers[node]
}

// finishRequest adapts the next request to a response.
func (b *brokerState) finishRequest(response *response) {
	b.busy = false
	if response.err != nil {
		b.bytesMax = max(b.bytesMax/2, responseBytesMin)
		return
	}

	b.bytesMax = min(b.bytesMax*2, responseBytesMax)
	b.caughtUp = true
	for _, data := range response.partitions {
		if len(data.RecordBatches) >= responseBytesMin {
			b.caughtUp = false
		} else if _, next := wholeBatches(data.RecordBatches); next.Offset > 0 && next.Offset < data.LastStableOffset {
			b.caughtUp = false
		}
	}
}

// startRequest fetches partitions from their leader. The result arrives in r.responses.
func (r *Reader) startRequest(node int32, partitions []*partition) {
	b := r.broker(node)
	b.busy = true
	for _, p := range partitions {
		p.fetching = true
	}
	request := r.newRequest(partitions, min(b.bytesMax, responsesBytesMax/len(r.brokers)))
	pauses := b.caughtUp

	go func() {
		if pauses {
			time.Sleep(caughtUpPause)
		}
		result := &response{node: node, asked: partitions, askedAt: time.Now()}
		result.partitions, result.err = r.send(node, request)
		select {
		case r.responses <- result:
		case <-r.ctx.Done():
		}
	}()
}

func (r *Reader) newRequest(partitions []*partition, bytesMax int) *kmsg.FetchRequest {
	topic := kmsg.NewFetchRequestTopic()
	topic.Topic = r.meta.Name
	topic.TopicID = r.meta.ID
	topic.Partitions = make([]kmsg.FetchRequestTopicPartition, len(partitions))
	for i, p := range partitions {
		asked := &topic.Partitions[i]
		asked.Default()
		asked.Partition = p.number
		asked.CurrentLeaderEpoch = r.meta.leaders[p.number].epoch
		asked.FetchOffset = p.next.Offset
		asked.LastFetchedEpoch = p.next.Epoch
		asked.PartitionMaxBytes = int32(max(bytesMax/len(partitions), partitionBytesMin))
	}

	request := kmsg.NewPtrFetchRequest()
	request.MaxWaitMillis = int32(fetchWaitMax.Milliseconds())
	request.MinBytes = 1
	request.MaxBytes = int32(bytesMax)
	request.IsolationLevel = readCommitted
	request.SessionEpoch = noSession
	request.Topics = []kmsg.FetchRequestTopic{topic}
	return request
}

// send returns the partitions of the response by their numbers.
func (r *Reader) send(node int32, request *kmsg.FetchRequest) (map[int32]*kmsg.FetchResponseTopicPartition, error) {
	response, err := request.RequestWith(r.ctx, r.topic.client.Broker(int(node)))
	if err != nil {
		return nil, err
	}
	if err := kerr.ErrorForCode(response.ErrorCode); err != nil {
		return nil, err
	}

	partitions := make(map[int32]*kmsg.FetchResponseTopicPartition, len(request.Topics[0].Partitions))
	for _, topic := range response.Topics {
		for i := range topic.Partitions {
			partitions[topic.Partitions[i].Partition] = &topic.Partitions[i]
		}
	}
	return partitions, nil
}
