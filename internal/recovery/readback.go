package recovery

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// timestampEarliest and timestampLatest ask ListOffsets for the beginning of the log, and for the high watermark.
	timestampEarliest = -2
	timestampLatest   = -1
	// fetchBytes bounds the size of one answer. A broker returns at least one batch, however large.
	fetchBytes = 1 << 20
	// ownMax bounds how many of the producer's batches are kept, whatever a broker returns. The newest are kept, because the
	// open ones are among them.
	ownMax = 64 << 10
	// namesVersionMax is the last version of Fetch that refers to topics by name.
	namesVersionMax = 12
	// headerLen is the length of the part of a batch that is read. It ends with the base sequence, just before the records.
	headerLen = 57
)

// errNotReplicated means that the leader's log extends beyond the high watermark, where it cannot be read.
var errNotReplicated = errors.New("the end of the log has not reached its replicas yet")

// reading reads a partition's log back. Every request has the leader epoch, so that the end of an old log is
// never taken for the current one, neither from a deposed leader nor by a client that does not know the new leader yet.
type reading struct {
	ctx      context.Context
	asker    Asker
	leader   int32
	question *Question
	evidence *Evidence

	next     int64 // offset to read next
	readable int64 // the high watermark
	since    int64 // offset of the first record that can belong to an open batch
	from     int64 // where the search for open batches begins: the record before since, if there was one
	rewound  bool
}

// run reads the log at the last acked offset, and every batch that can be one of the open ones, and fills in the evidence.
func (r *reading) run() {
	end, err := r.logEnd()
	if r.evidence.End = end; err == nil {
		err = r.begin(end)
	}
	for err == nil {
		if err = r.fetch(); err == nil && r.hasChecksums() {
			return
		}
		if r.next >= r.readable {
			break
		}
	}
	switch {
	case err != nil:
		*r.evidence = withoutAnswer(err)
	case r.next < end:
		*r.evidence = Evidence{Err: errNotReplicated}
	default:
		r.evidence.Read = true
	}
}

// hasChecksums reports whether the last record was read whose checksum is wanted.
func (r *reading) hasChecksums() bool {
	return r.question.Checksums > 0 && len(r.evidence.Checksums) == r.question.Checksums
}

// begin decides where to start reading, and notes a loss if the log ends before the last acked offset.
func (r *reading) begin(end int64) error {
	if err := r.search(); err != nil {
		return err
	}
	acked := r.question.AckedOffset
	if acked >= 0 && acked < end {
		r.next = acked
		return nil
	}
	if acked >= end {
		r.evidence.Loss = &Loss{From: end, To: acked}
	}
	return r.rewind()
}

// search finds the first record that can belong to an open batch: other producers may have written for days since the last
// acked record. The search covers the log up to the high watermark. If it finds no such record, reading begins at the high
// watermark as it was before the search, because it may move meanwhile.
func (r *reading) search() error {
	high, err := r.offsetAt(timestampLatest)
	if err != nil {
		return err
	}
	r.since, err = r.offsetAt(max(r.question.SinceMillis, 0))
	if r.since < 0 {
		r.since, r.from = high, high
		return err
	}
	r.from = max(r.since-1, min(r.question.Floor, high), 0) // brokers answer with a record that exists: compaction may have removed open batches just before it
	return err
}

// rewind continues reading at the first record that can belong to an open batch.
func (r *reading) rewind() error {
	r.rewound, r.next = true, r.since
	if !r.question.Aged {
		return nil
	}
	start, err := r.offsetAt(timestampEarliest)
	r.begins(start)
	r.next = max(start, r.from)
	return err
}

// begins notes the first offset of the log, or the first one after a gap. If the record there is older than the open batches,
// none of them was deleted.
func (r *reading) begins(start int64) {
	q := r.question
	if start >= r.since && start > max(q.AckedOffset+1, q.Floor) && (q.Aged || q.AckedOffset >= 0) {
		r.evidence.Removed, r.evidence.RemovedLast = true, true
	}
}

// logEnd returns the leader's log end offset: the end of its current epoch (OffsetForLeaderEpoch, KIP-101). Consumers see only
// the high watermark, and a batch of this producer may stand after it.
func (r *reading) logEnd() (int64, error) {
	ends, err := epochEnds(r.ctx, r.asker, r.leader, []*Question{r.question})
	if err != nil {
		return 0, err
	}
	return ends.of(r.question)
}

// offsetAt returns the offset of the first record from a time on (in milliseconds), negative if consumers can read none yet.
// With timestampEarliest or timestampLatest it returns that end of the log.
func (r *reading) offsetAt(timestampMillis int64) (int64, error) {
	request := listOffsets([]*Question{r.question}, timestampMillis)
	answer, err := ask[*kmsg.ListOffsetsResponse](r.ctx, r.asker, r.leader, request)
	switch {
	case err != nil:
		return 0, err
	case len(answer.Topics) != 1 || len(answer.Topics[0].Partitions) != 1:
		return 0, unexpected(request)
	}
	p := &answer.Topics[0].Partitions[0]
	switch {
	case p.ErrorCode != 0:
		return 0, fmt.Errorf("ListOffsets: %w", kerr.ErrorForCode(p.ErrorCode))
	case p.Offset < 0 && timestampMillis < 0:
		return 0, fmt.Errorf("ListOffsets: the answer has offset %d", p.Offset)
	}
	return p.Offset, nil
}

// fetch reads the next part of the log.
func (r *reading) fetch() error {
	answer, err := ask[*kmsg.FetchResponse](r.ctx, r.asker, r.leader, r.fetchRequest())
	switch {
	case err != nil:
		return err
	case answer.ErrorCode != 0:
		return fmt.Errorf("answer to Fetch: %w", kerr.ErrorForCode(answer.ErrorCode))
	case len(answer.Topics) != 1 || len(answer.Topics[0].Partitions) != 1:
		return unexpected(kmsg.NewPtrFetchRequest())
	}
	p := &answer.Topics[0].Partitions[0]
	switch {
	case p.ErrorCode == kerr.OffsetOutOfRange.Code:
		return r.skipRemoved()
	case p.ErrorCode != 0:
		return fmt.Errorf("answer to Fetch: %w", kerr.ErrorForCode(p.ErrorCode))
	}
	r.readable = p.HighWatermark
	before := r.next
	r.scan(p.RecordBatches)
	switch {
	case r.evidence.Loss != nil && !r.rewound:
		return r.rewind()
	case r.next == before && r.next < r.readable:
		return fmt.Errorf("answer to Fetch: the broker gave nothing at offset %d, before its high watermark %d", r.next, r.readable)
	}
	r.next = max(r.next, r.from)
	return nil
}

// skipRemoved continues at the beginning of the log, because retention has deleted the offset to be read.
func (r *reading) skipRemoved() error {
	start, err := r.offsetAt(timestampEarliest)
	switch {
	case err != nil:
		return err
	case start <= r.next:
		return fmt.Errorf("answer to Fetch: the broker has no offset %d, and its log begins at %d", r.next, start)
	}
	r.begins(start)
	r.next = max(start, r.from)
	r.readable = r.next + 1
	return nil
}

// fetchRequest requests the log from next on.
func (r *reading) fetchRequest() kmsg.Request {
	request := kmsg.NewPtrFetchRequest()
	request.ReplicaID = -1
	request.MinBytes, request.MaxBytes = 0, fetchBytes
	request.SessionEpoch = -1
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.Partition = r.question.Partition
	partition.CurrentLeaderEpoch = r.question.LeaderEpoch
	partition.FetchOffset = r.next
	partition.PartitionMaxBytes = fetchBytes
	topic := kmsg.NewFetchRequestTopic()
	topic.Topic, topic.TopicID = r.question.Topic, r.question.TopicID
	topic.Partitions = append(topic.Partitions, partition)
	request.Topics = append(request.Topics, topic)
	if topic.TopicID == [16]byte{} {
		return namedFetch{request}
	}
	return request
}

// namedFetch is a Fetch request that refers to topics by name.
type namedFetch struct{ *kmsg.FetchRequest }

// MaxVersion returns the last version with topic names.
func (namedFetch) MaxVersion() int16 { return namesVersionMax }

// scan reads the headers of the batches in data. The last batch may be incomplete.
func (r *reading) scan(data []byte) {
	for len(data) >= headerLen {
		base := int64(binary.BigEndian.Uint64(data))
		size := 12 + int(int32(binary.BigEndian.Uint32(data[8:])))
		records := int64(int32(binary.BigEndian.Uint32(data[23:]))) + 1
		if size < headerLen || records < 1 || base < 0 {
			return
		}
		if r.question.Checksums > 0 && size > len(data) {
			return // the next fetch reads it whole
		}
		if end := base + records; end > r.next {
			if base > r.next { // compaction removed the records in between
				r.begins(base)
			}
			r.note(data, base, records)
			r.next = end
		}
		data = data[min(size, len(data)):]
	}
}

// note adds the batch at the start of data if it is the producer's. It also checks that the batch at the last acked offset is
// the producer's.
func (r *reading) note(data []byte, base, records int64) {
	q, e := r.question, r.evidence
	writer := int64(binary.BigEndian.Uint64(data[43:]))
	if writer != q.AckedBy && e.Loss == nil && q.AckedOffset >= base && q.AckedOffset < base+records {
		e.Loss = &Loss{From: base, To: q.AckedOffset}
	}
	if writer == q.ID.ID {
		if q.Checksums > 0 && int16(binary.BigEndian.Uint16(data[51:])) == q.ID.Epoch {
			e.Checksums = addChecksums(e.Checksums, AddSequence(q.Acked, 1), q.Checksums, data[:12+int(binary.BigEndian.Uint32(data[8:]))])
		}
		e.RemovedLast = false
		if len(e.Own) == ownMax {
			e.Own = append(e.Own[:0], e.Own[ownMax/2:]...)
		}
		e.Own = append(e.Own, Own{
			Epoch:  int16(binary.BigEndian.Uint16(data[51:])),
			First:  int32(binary.BigEndian.Uint32(data[53:])),
			Offset: base,
			Count:  int32(records),
		})
	}
}

// unexpected returns an error for an answer that does not fit its request.
func unexpected(request kmsg.Request) error {
	return fmt.Errorf("the answer to a %s request about one partition is not about one partition", kmsg.NameForKey(request.Key()))
}
