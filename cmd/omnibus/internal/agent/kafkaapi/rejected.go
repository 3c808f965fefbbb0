package kafkaapi

import (
	"bufio"
	"encoding/binary"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// stream is the batches that share one series of sequences.
type stream struct {
	topic     topicRef
	partition int32
	producer  int64
	epoch     int16
}

// rejectedBatches has the sequence of the first rejected batch of each stream of a connection. An unknown producer may begin with any
// sequence, so without it the next batch in flight would overtake the one that the client sends again.
type rejectedBatches map[stream]int32

// peekSequence returns the stream and the first sequence of the batch that follows. A batch can be rejected before it is read.
func peekSequence(in *bufio.Reader, size int, topic topicRef, partition int32) (s stream, first int32) {
	header, _ := in.Peek(min(size, recordbatch.BatchHeaderLen)) // reading the batch finds the error again
	if len(header) < recordbatch.BatchHeaderLen {
		return s, 0
	}
	s = stream{topic, partition, int64(binary.BigEndian.Uint64(header[producerAt:])), int16(binary.BigEndian.Uint16(header[epochAt:]))}
	return s, int32(binary.BigEndian.Uint32(header[sequenceAt:]))
}

// nextSequence returns first, or the sequence of an earlier batch that must be stored before it.
func (r rejectedBatches) nextSequence(s stream, first int32) int32 {
	if earlier, found := r[s]; found {
		return min(earlier, first)
	}
	return first
}

// update records the outcome of a batch.
func (r rejectedBatches) update(s stream, first int32, err error) {
	if err == nil {
		delete(r, s)
		return
	}
	if _, found := r[s]; !found && len(r) >= elementsMax {
		clear(r)
	}
	r[s] = r.nextSequence(s, first)
}
