package nullack

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// The first Produce versions with these fields or encodings.
const (
	produceRecordErrors = 8
	produceFlexible     = 9
	produceTopicIDs     = 13
)

// produceRequest is a Produce request that is being read and answered.
type produceRequest struct {
	*session
	version  int16
	flexible bool
	batches  int64
	records  int64
}

// handleProduce reads a Produce request of size bytes and acknowledges all of it. It builds the response while it reads,
// because both have the partitions in the same order.
func (s *session) handleProduce(version int16, size int) error {
	if version < produceVersionMin || version > produceVersionMax {
		return fmt.Errorf("produce version %d", version)
	}
	a := produceRequest{session: s, version: version, flexible: version >= produceFlexible}
	s.in.skipTags(a.flexible)
	a.putTags()
	s.in.string(a.flexible) // transactional id
	acks := s.in.int16()
	s.in.int32() // the timeout for replicas
	topics := s.in.arrayLength(a.flexible)
	a.putCount(topics)
	for ; topics > 0 && s.in.err == nil; topics-- {
		a.handleTopic()
	}
	s.in.skipTags(a.flexible)
	s.out = binary.BigEndian.AppendUint32(s.out, 0) // throttle time
	a.putTags()
	if err := s.in.end(); err != nil {
		return err
	}
	a.updateCounts(4 + size)
	if acks == 0 {
		return nil
	}
	return s.writeResponse(s.takeTurn())
}

// updateCounts counts the request.
func (a *produceRequest) updateCounts(bytes int) {
	c := &a.broker.counts
	c.bytes.Add(int64(bytes))
	c.batches.Add(a.batches)
	c.records.Add(a.records)
	c.requests.Add(1)
}

// handleTopic reads the part of one topic and writes the response for it.
func (a *produceRequest) handleTopic() {
	var t *topic
	if a.version >= produceTopicIDs {
		var id [16]byte
		copy(id[:], a.in.take(len(id)))
		t = a.broker.byID[id]
		a.out = append(a.out, id[:]...)
	} else {
		name := a.in.string(a.flexible)
		t = a.broker.byName[string(name)]
		a.putString(name)
	}
	partitions := a.in.arrayLength(a.flexible)
	a.putCount(partitions)
	for ; partitions > 0 && a.in.err == nil; partitions-- {
		a.handlePartition(t)
	}
	a.in.skipTags(a.flexible)
	a.putTags()
}

// batchRecordCount returns the number of records in a batch, the last field of its header.
func batchRecordCount(header []byte) (int64, error) {
	const magicAt, countAt = 16, recordbatch.BatchHeaderLen - 4
	if len(header) < recordbatch.BatchHeaderLen || header[magicAt] != 2 {
		return 0, errors.New("a batch without a header of format 2")
	}
	return int64(int32(binary.BigEndian.Uint32(header[countAt:]))), nil
}

// handlePartition reads the batch of a partition, skipping the records, and writes the response for it.
func (a *produceRequest) handlePartition(t *topic) {
	index := a.in.int32()
	size := a.in.arrayLength(a.flexible)
	code, offset := int16(codeUnknownTopic), int64(-1)
	if count, err := batchRecordCount(a.in.peek(recordbatch.BatchHeaderLen)); err != nil {
		a.in.fail(err)
	} else if t != nil && index >= 0 && int(index) < len(t.next) {
		a.batches++
		a.records += count
		code, offset = 0, t.next[index].Add(count)-count
	}
	a.in.skip(size)
	a.in.skipTags(a.flexible)

	be := binary.BigEndian
	out := be.AppendUint32(a.out, uint32(index))
	out = be.AppendUint16(out, uint16(code))
	out = be.AppendUint64(out, uint64(offset))
	out = be.AppendUint64(out, ^uint64(0)) // log append time: none
	a.out = be.AppendUint64(out, 0)        // log start offset
	if a.version >= produceRecordErrors {
		a.putCount(0)
		a.putString(nil) // no error message
	}
	a.putTags()
}

func (a *produceRequest) putCount(n int) {
	if a.flexible {
		a.out = recordbatch.AppendUvarint(a.out, uint32(n+1))
	} else {
		a.out = binary.BigEndian.AppendUint32(a.out, uint32(n))
	}
}

// putString writes a string; nil is null.
func (a *produceRequest) putString(s []byte) {
	n := len(s)
	if s == nil {
		n = -1
	}
	if a.flexible {
		a.out = recordbatch.AppendUvarint(a.out, uint32(n+1))
	} else {
		a.out = binary.BigEndian.AppendUint16(a.out, uint16(n))
	}
	a.out = append(a.out, s...)
}

// putTags writes an empty list of tags at the end of a flexible structure.
func (a *produceRequest) putTags() {
	if a.flexible {
		a.out = append(a.out, 0)
	}
}
