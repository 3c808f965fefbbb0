package omnibus

import (
	"iter"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// Trace is a set of functions that are called for events of batches and requests, similar to net/http/httptrace. Any of
// them may be nil. None is called once per record. They run on the producer's own goroutines, so they must return
// quickly and must not call the producer. A panic is logged and counted. A function that ends its goroutine, as
// testing.T.FailNow does, does not affect the producer. But a function that calls runtime.LockOSThread must unlock the
// thread before it returns, because Go ends the program otherwise.
type Trace struct {
	// BatchLeaves is called when a batch is closed and added to a request.
	BatchLeaves func(BatchLeave)
	// BatchDone is called when the outcome of a batch is known.
	BatchDone func(BatchOutcome)
	// BatchRetried is called when an attempt failed and the batch waits for a retry. It keeps its place in the
	// partition's order.
	BatchRetried func(BatchOutcome)
	// RequestDone is called for each Produce request that was answered, or whose answer was lost.
	RequestDone func(RequestOutcome)
	// BrokerConnected and BrokerDisconnected are called for the connections that carry Produce requests.
	BrokerConnected    func(broker int32, address string)
	BrokerDisconnected func(broker int32, address string, err error)
	// DataLost is called when a partition no longer has records that it had acknowledged, for example after an unclean
	// leader election or after a disk was restored. This is also logged as an error and counted (Stats.DataLosses).
	DataLost func(DataLoss)
	// MetadataUpdated is called with the topics that changed, after new metadata has taken effect.
	MetadataUpdated func(topics []string)
}

// DataLoss describes acknowledged records that are no longer in their partition. The producer detects this when the
// leader rejects a sequence number, has no state for the producer, or acknowledges a batch at an offset that was
// already in use.
type DataLoss struct {
	// Topic and Partition identify the partition.
	Topic     string
	Partition int32
	// FromOffset is the offset from which the log differs from its earlier contents. ToOffset is the highest offset
	// that was acknowledged to this producer. Records of other producers may lie between them.
	FromOffset, ToOffset int64
}

// BatchLeave describes a batch that is being sent.
type BatchLeave struct {
	// Topic and Partition identify the batch's partition, and Records is the number of its records. Bytes is its size
	// including the header, before compression unless it was already compressed for an earlier attempt.
	Topic     string
	Partition int32
	Records   int
	Bytes     int
	// Reason is one of "full", "linger", "waiter", "flush", "pressure", "company", "close" and "retry".
	Reason string
	// Boarded is the time from the batch's first record until it is sent.
	Boarded time.Duration
	// InFlight is the number of the partition's batches that were already in flight.
	InFlight int

	batch *recordbatch.Batch
}

// Contents returns copies of the batch's records, for sampling. Reading them costs about as much as enqueueing them
// did, and the sender waits meanwhile. It must not be called after BatchLeaves has returned.
func (b BatchLeave) Contents() iter.Seq[Record] {
	return func(yield func(Record) bool) {
		if b.batch == nil {
			return // made by a test
		}
		records, _, err := b.batch.Records()
		if err != nil {
			return
		}
		for i := range records {
			if !yield(recordOf(b.Topic, b.Partition, b.batch, &records[i], b.batch.Labels(i))) {
				return
			}
		}
	}
}

// BatchOutcome describes the outcome of a batch, or of an attempt to send it.
type BatchOutcome struct {
	// Topic and Partition identify the batch's partition, and Records is the number of its records.
	Topic     string
	Partition int32
	Records   int
	// Offset is the offset of the first record, or -1 if it is unknown.
	Offset int64
	// Attempts is the number of requests that contained the batch.
	Attempts int
	// Age is the time since the batch's first record.
	Age time.Duration
	// Err is nil for an acknowledged batch.
	Err error

	// Broker is the id of the broker that the batch was last sent to, or -1 if it was never sent.
	Broker int32
	// Compression is the codec of the batch. It is CompressionNone if compression would not have made the batch
	// smaller.
	Compression Compression
	// RecordsBytes is the uncompressed size of the records. WireBytes is the size of the batch with its header, as it
	// was last sent or is ready to be sent.
	RecordsBytes, WireBytes int
}

// RequestOutcome describes the outcome of a Produce request.
type RequestOutcome struct {
	// Broker is the id of the broker, and Batches the number of batches in the request. Bytes is the sum of their sizes
	// when they were added to the request.
	Broker  int32
	Batches int
	Bytes   int
	// Latency is the time from passing the request to the connection until the answer. It is 0 if no answer arrived or
	// none was requested (acks=0).
	Latency time.Duration
	// Throttle is how long the broker throttled the producer, or 0.
	Throttle time.Duration
	// Err is nil if the request was answered, even if the answer has errors for single batches. Otherwise it is the
	// reason why no answer will arrive.
	Err error
}
