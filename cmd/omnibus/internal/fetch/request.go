package fetch

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// FullSpeed is the limit of a response for a reader that is to read as fast as it can.
const FullSpeed = 4 << 20

const (
	// responsesBytesMax is what the responses of all brokers may take together. The limit of one is halved after
	// a failure, down to responseBytesMin, so that it gets through a slow link in time.
	responsesBytesMax = 12 << 20
	responseBytesMin  = 64 << 10
	// partitionBytesMin keeps the share of each of many partitions large enough for full batches on the other side.
	partitionBytesMin = 512 << 10

	// fetchWaitMax is how long a broker may hold a request for which it has no records.
	fetchWaitMax = 500 * time.Millisecond
	// caughtUpPause follows a response that had all that there was. Without it, each new record would cost a request with all partitions.
	caughtUpPause = 10 * time.Millisecond
	// pauseForEach makes that pause longer for a request with many partitions.
	pauseForEach = 100 * time.Microsecond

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
	node    int32
	asked   []*partition
	askedAt time.Time
	parts   []*kmsg.FetchResponseTopicPartition // for each of asked; nil if the response lacks it
	err     error
}

func (r *Reader) broker(node int32) *brokerState {
	if r.brokers[node] == nil {
		r.brokers[node] = &brokerState{bytesMax: r.bytesMax}
	}
	return r.brokers[node]
}

// finishRequest adapts the next request to a response.
func (b *brokerState) finishRequest(response *response, bytesMax int) {
	b.busy = false
	if response.err != nil {
		b.bytesMax = max(b.bytesMax/2, responseBytesMin)
		return
	}

	b.bytesMax = min(b.bytesMax*2, bytesMax)
	b.caughtUp = true
	for _, data := range response.parts {
		if data == nil {
			continue
		}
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
	request := newRequest(partitions, min(b.bytesMax, responsesBytesMax/len(r.brokers)))
	pauses := b.caughtUp && slices.ContainsFunc(partitions, func(p *partition) bool { return p.next.Offset >= p.knownEnd })

	go func() {
		if pauses {
			time.Sleep(max(caughtUpPause, time.Duration(len(partitions))*pauseForEach))
		}
		result := &response{node: node, asked: partitions, askedAt: time.Now()}
		result.parts, result.err = r.send(node, request)
		select {
		case r.responses <- result:
		case <-r.ctx.Done():
		}
	}()
}

// newRequest keeps the order of the partitions, so a topic may have several entries.
func newRequest(partitions []*partition, bytesMax int) *kmsg.FetchRequest {
	request := kmsg.NewPtrFetchRequest()
	request.MaxWaitMillis = int32(fetchWaitMax.Milliseconds())
	request.MinBytes = 1
	request.MaxBytes = int32(bytesMax)
	request.IsolationLevel = readCommitted
	request.SessionEpoch = noSession

	for i, p := range partitions {
		meta := &p.stream.meta
		if i == 0 || partitions[i-1].stream != p.stream {
			request.Topics = append(request.Topics, kmsg.FetchRequestTopic{Topic: meta.Name, TopicID: meta.ID})
		}

		asked := kmsg.NewFetchRequestTopicPartition()
		asked.Partition = p.number
		asked.CurrentLeaderEpoch = meta.leaders[p.number].epoch
		asked.FetchOffset = p.next.Offset
		asked.LastFetchedEpoch = p.next.Epoch
		asked.PartitionMaxBytes = int32(max(bytesMax/len(partitions), partitionBytesMin))

		topic := &request.Topics[len(request.Topics)-1]
		topic.Partitions = append(topic.Partitions, asked)
	}
	return request
}

// partKey names a partition in a response, which has either the name of its topic or the id.
type partKey struct {
	name      string
	id        [16]byte
	partition int32
}

// send returns the response's part for each partition of the request, in that order. The list is complete even after an error.
func (r *Reader) send(node int32, request *kmsg.FetchRequest) (parts []*kmsg.FetchResponseTopicPartition, err error) {
	found := make(map[partKey]*kmsg.FetchResponseTopicPartition)
	response, err := request.RequestWith(r.ctx, r.cluster.client.Broker(int(node)))
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
		for _, topic := range response.Topics {
			for i := range topic.Partitions {
				found[partKey{topic.Topic, topic.TopicID, topic.Partitions[i].Partition}] = &topic.Partitions[i]
			}
		}
	}

	for _, topic := range request.Topics {
		for _, asked := range topic.Partitions {
			byName := partKey{name: topic.Topic, partition: asked.Partition}
			byID := partKey{id: topic.TopicID, partition: asked.Partition}
			parts = append(parts, cmp.Or(found[byID], found[byName]))
		}
	}
	return parts, err
}
