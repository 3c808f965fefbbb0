package kafkaapi

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/agent/intake"
)

const (
	// elementsMax limits the topics and partitions of one request, and the records that its response names.
	elementsMax = 10_000
	// unknownOffset is the base offset of every batch. Clients add each record's index, so -1 would give them 0, 1, 2.
	unknownOffset = -1 << 40
)

var unknownTopicID = intake.Reason{Kafka: kerr.UnknownTopicID}

// produceRequest is a Produce request while it is read.
type produceRequest struct {
	*conn
	in       *requestReader
	version  int16
	receipts *[]intake.Receipt
	elements int   // how many topics and partitions may follow
	named    int   // how many rejected records the response names
	err      error // the last rejection
	noSpace  error // spares the remaining batches the same wait
}

// topicRef is a topic as a request has it: by name or by id.
type topicRef struct {
	name string
	id   intake.TopicID
}

// handleProduce stores each batch as it arrives, and adds its receipt to r. As in Kafka, each batch has its own outcome.
func (c *conn) handleProduce(version int16, in *requestReader, r *response) (kmsg.Response, error) {
	if version >= 3 && in.string() != "" {
		return nil, errors.New("the request has a transactional id: " + producersOnlyMessage)
	}
	acks, _ := in.int16(), in.int32() // the timeout is for replication
	request := produceRequest{conn: c, in: in, version: version, receipts: &r.receipts, elements: elementsMax}
	response := kmsg.NewPtrProduceResponse()
	response.Version = version
	for topics := in.arrayLength(&request.elements); topics > 0 && in.err == nil; topics-- {
		response.Topics = append(response.Topics, request.readTopic())
	}
	in.skip(in.remaining)
	switch {
	case in.err != nil:
		return nil, in.err
	case acks == 0: // closing the connection is the only way to report an error
		return nil, request.err
	}
	return response, nil
}

const topicBytesMax = 249

func (r *produceRequest) readTopic() kmsg.ProduceResponseTopic {
	var ref topicRef
	if r.version >= produceByID {
		ref.id = intake.TopicID(r.in.readFull(make([]byte, len(ref.id))))
	} else if ref.name = r.in.string(); len(ref.name) > topicBytesMax {
		r.in.err = cmp.Or(r.in.err, fmt.Errorf("a topic's name has %d bytes, and the limit is %d", len(ref.name), topicBytesMax))
	}
	response := kmsg.ProduceResponseTopic{Topic: ref.name, TopicID: ref.id}
	topic, err := r.findTopic(ref)
	for partitions := r.in.arrayLength(&r.elements); partitions > 0 && r.in.err == nil; partitions-- {
		response.Partitions = append(response.Partitions, r.readPartition(ref, topic, err))
		r.in.skipTags()
	}
	r.in.skipTags()
	return response
}

// findTopic returns an error for a topic that takes no batch, not even a repeated one.
func (r *produceRequest) findTopic(ref topicRef) (*intake.Topic, error) {
	name := ref.name
	if r.version >= produceByID {
		var found bool
		if name, found = r.Store.Topics.NameOf(ref.id); !found {
			return new(intake.Topic), unknownTopicID.Errorf("no topic has the id %x: request the metadata again", ref.id)
		}
	}
	return r.Store.Topics.Topic(name), r.Store.Topics.CheckAllowed(name)
}

// readPartition stores a partition's batch, unless its topic has an error.
func (r *produceRequest) readPartition(ref topicRef, topic *intake.Topic, err error) kmsg.ProduceResponseTopicPartition {
	r.setTimeout(intake.TransferTimeout)
	response := kmsg.NewProduceResponseTopicPartition()
	response.Partition, response.BaseOffset, response.LogStartOffset = r.in.int32(), unknownOffset, 0
	size := r.in.length()
	r.in.readSection(size, func(batch io.Reader) {
		s, first := peekSequence(r.in.in, size, ref, response.Partition)
		if err == nil {
			err = r.readBatch(topic, response.Partition, size, batch, r.rejected.nextSequence(s, first))
		}
		r.rejected.update(s, first, err)
	})
	r.setTimeout(intake.TransferTimeout) // the agent's own waits do not count
	if err != nil && r.in.err == nil {
		r.Store.Log.Warn("rejected a batch", "client", r.clientID, "topic", topic.Name, "partition", response.Partition, "error", err)
		r.reject(&response, err)
	}
	return response
}

// reject puts an error into a partition's response. It names the records that caused it (KIP-467), so that the client can send the others again.
func (r *produceRequest) reject(response *kmsg.ProduceResponseTopicPartition, err error) {
	reason := intake.ReasonOf(err)
	if r.err = err; reason == intake.NoSpace {
		r.noSpace = err
	}
	r.Store.CountRejection(err)
	response.BaseOffset, response.ErrorCode, response.ErrorMessage = -1, reason.Kafka.Code, new(err.Error())
	if rejection, ok := errors.AsType[*intake.Rejection](err); ok && (reason == intake.Invalid || reason == intake.InvalidTime) {
		for _, i := range rejection.Records[:min(len(rejection.Records), elementsMax-r.named)] {
			response.ErrorRecords = append(response.ErrorRecords, kmsg.ProduceResponseTopicPartitionErrorRecord{RelativeOffset: int32(i)})
		}
		r.named += len(response.ErrorRecords)
	}
}

// readBatch stores a batch. start is the sequence that it must have if its producer is unknown.
func (r *produceRequest) readBatch(topic *intake.Topic, partition int32, size int, from io.Reader, start int32) error {
	if size > intake.BodyBytesMax {
		return intake.ErrBodyTooLarge
	}
	if r.noSpace != nil {
		return r.noSpace
	}
	body, err := r.Store.ReadBody(from)
	if err != nil {
		return err
	}
	defer body.Release()

	encoding := r.Store.Schemas.NewEncoding(topic.Name, intake.Encoded)
	return encoding.Try(func() error { return r.storeBatch(topic, partition, body.Bytes, &encoding, start) })
}

func (r *produceRequest) storeBatch(topic *intake.Topic, partition int32, body []byte, encoding *intake.Encoding, start int32) error {
	workspace, err := r.Store.AcquireWorkspace()
	if err != nil {
		return err
	}
	defer workspace.Release()
	batch, err := decodeBatch(body, topic.Name, partition, workspace)
	if err != nil {
		return err
	}
	receipt, err := r.Store.Put(topic, workspace, encoding, r.dedupKey(batch, topic.Name, partition, workspace.Records, start))
	if err == nil {
		*r.receipts = append(*r.receipts, receipt)
	}
	return err
}
