package idempotence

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
	// fetchBytes bounds the size of one response. A broker returns at least one batch, however large.
	fetchBytes = 1 << 20
	// ownBatchesMax bounds how many of the producer's batches are kept, whatever a broker returns. The newest are kept, because the
	// open ones are among them.
	ownBatchesMax = 64 << 10
	// fetchByNameVersionMax is the last version of Fetch that refers to topics by name.
	fetchByNameVersionMax = 12
	// headerLen is the length of the part of a batch that is read. It ends with the base sequence, just before the records.
	headerLen = 57
)

// errNotReplicated means that the leader's log extends beyond the high watermark, where it cannot be read.
var errNotReplicated = errors.New("the end of the log is not replicated yet")

// logScanner reads a partition's log back. Every request has the leader epoch, so that the end of an old log is
// never taken for the current one, neither from a deposed leader nor by a client that does not know the new leader yet.
type logScanner struct {
	ctx    context.Context
	client BrokerRequester
	leader int32
	query  *StateQuery
	state  *LeaderState

	next          int64 // offset to read next
	highWatermark int64 // the high watermark
	since         int64 // offset of the first record that can belong to an open batch
	from          int64 // where the search for open batches begins: the record before since, if there was one
	scanned       int64 // the end of the last batch that was recorded
	ownMillis     int64 // the timestamp of the last batch in LeaderState.Own
	rewound       bool
}

// run reads the log at the last acked offset, and every batch that can be one of the open ones, and fills in the leader's state.
func (r *logScanner) run() {
	defer r.catchUpWithLog()
	end, err := r.logEnd()
	if r.state.End = end; err == nil && r.query.OnlyAcked {
		if err = r.checkAcked(end); err == nil {
			return
		}
	}
	if err == nil {
		err = r.chooseStartOffset(end)
	}
	for err == nil {
		if err = r.fetch(); err == nil && r.needsNoMoreChecksums() {
			return
		}
		if r.next >= r.highWatermark {
			break
		}
	}
	switch {
	case err != nil:
		*r.state = leaderStateForError(err)
	case r.next < end:
		*r.state = LeaderState{Err: errNotReplicated}
	default:
		r.state.Scanned = true
	}
}

// catchUpWithLog moves the producer's entry to its last batch that was read, if the entry is older. A leader's table of producers may
// lag behind its log, as Redpanda's does after an election.
func (r *logScanner) catchUpWithLog() {
	e := r.state
	if !e.KnowsProducer || len(e.Own) == 0 {
		return
	}
	own := e.Own[len(e.Own)-1]
	if last := LastSequence(own.First, own.Count); own.Epoch > e.Epoch || own.Epoch == e.Epoch && SequenceAfter(last, e.Last) {
		e.Epoch, e.Last, e.LastMillis = own.Epoch, last, r.ownMillis
	}
}

// checkAcked records a loss if the log ends before the last acked offset, or has another producer's batch there. Compaction may
// have removed that batch, so the leader's last sequence counts too.
func (r *logScanner) checkAcked(end int64) error {
	acked := r.query.AckedOffset
	if acked >= end {
		r.state.Loss = &LostRange{From: end, To: acked}
		return nil
	}
	r.next, r.rewound = acked, true
	if err := r.fetch(); err != nil {
		return err
	} else if r.next <= acked {
		return errNotReplicated
	}
	r.catchUpWithLog()
	if q, e := r.query, r.state; e.Loss == nil && q.Acked >= 0 && e.KnowsProducer && e.Epoch == q.ID.Epoch && SequenceAfter(q.Acked, e.Last) {
		e.Loss = &LostRange{From: max(acked-int64((q.Acked-e.Last)&MaxSequence)+1, 0), To: acked}
	}
	return nil
}

// needsNoMoreChecksums reports whether the last record was read whose checksum is wanted, or the log cannot show it.
func (r *logScanner) needsNoMoreChecksums() bool {
	return r.query.Checksums > 0 && (len(r.state.Checksums) == r.query.Checksums || r.state.NoProducerID)
}

// checkRead fetches at the log's end, to find out whether this client may. OffsetForLeaderEpoch needs only the right Describe.
func (r *logScanner) checkRead() {
	r.next = r.state.End
	if err := r.fetch(); err != nil {
		if failed := leaderStateForError(err); failed.Denied {
			*r.state = failed
		}
	}
}

// chooseStartOffset decides where to start reading, and records a loss if the log ends before the last acked offset.
func (r *logScanner) chooseStartOffset(end int64) error {
	if err := r.findFirstUnresolvedOffset(); err != nil {
		return err
	}
	acked := r.query.AckedOffset
	if acked >= 0 && acked < end {
		r.next = acked
		return nil
	}
	if acked >= end {
		r.state.Loss = &LostRange{From: end, To: acked}
	}
	return r.rewind()
}

// findFirstUnresolvedOffset finds the first record that can belong to an open batch: other producers may have written for days since the last
// acked record. The search covers the log up to the high watermark. If it finds no such record, reading begins at the high
// watermark as it was before the search, because it may move meanwhile.
func (r *logScanner) findFirstUnresolvedOffset() error {
	high, err := r.offsetForTimestamp(timestampLatest)
	if err != nil {
		return err
	}
	r.since, err = r.offsetForTimestamp(max(r.query.SinceMillis, 0))
	if r.since < 0 {
		r.since, r.from = high, high
		return err
	}
	r.from = max(r.since-1, min(r.query.Floor, high), 0) // brokers respond with a record that exists: compaction may have removed open batches just before it
	return err
}

// rewind continues reading at the first record that can belong to an open batch.
func (r *logScanner) rewind() error {
	r.rewound, r.next = true, r.since
	if !r.query.Aged {
		return nil
	}
	start, err := r.offsetForTimestamp(timestampEarliest)
	r.recordLogStart(start)
	r.next = max(start, r.from)
	return err
}

// recordLogStart records the first offset of the log, or the first one after a gap. If the record there is older than the open batches,
// none of them was deleted.
func (r *logScanner) recordLogStart(start int64) {
	q := r.query
	if start >= r.since && start > max(q.AckedOffset+1, q.Floor) && (q.Aged || q.AckedOffset >= 0) {
		r.state.Removed, r.state.RemovedLast = true, true
	}
}

// logEnd returns the leader's log end offset: the end of its current epoch (OffsetForLeaderEpoch, KIP-101). Consumers see only
// the high watermark, and a batch of this producer may stand after it.
func (r *logScanner) logEnd() (int64, error) {
	ends, err := fetchEpochEnds(r.ctx, r.client, r.leader, []*StateQuery{r.query})
	if err != nil {
		return 0, err
	}
	return ends.endOffset(r.query)
}

// offsetForTimestamp returns the offset of the first record from a time on (in milliseconds), negative if consumers can read none yet.
// With timestampEarliest or timestampLatest it returns that end of the log.
func (r *logScanner) offsetForTimestamp(timestampMillis int64) (int64, error) {
	request := listOffsets([]*StateQuery{r.query}, timestampMillis)
	response, err := requestTo[*kmsg.ListOffsetsResponse](r.ctx, r.client, r.leader, request)
	switch {
	case err != nil:
		return 0, err
	case len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1:
		return 0, unexpectedResponse(request)
	}
	p := &response.Topics[0].Partitions[0]
	switch {
	case p.ErrorCode != 0:
		return 0, fmt.Errorf("ListOffsets: %w", kerr.ErrorForCode(p.ErrorCode))
	case p.Offset < 0 && timestampMillis < 0:
		return 0, fmt.Errorf("ListOffsets: the response has offset %d", p.Offset)
	}
	return p.Offset, nil
}

// fetch reads the next part of the log.
func (r *logScanner) fetch() error {
	response, err := requestTo[*kmsg.FetchResponse](r.ctx, r.client, r.leader, r.fetchRequest())
	switch {
	case err != nil:
		return err
	case response.ErrorCode != 0:
		return fmt.Errorf("response to Fetch: %w", kerr.ErrorForCode(response.ErrorCode))
	case len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1:
		return unexpectedResponse(kmsg.NewPtrFetchRequest())
	}
	p := &response.Topics[0].Partitions[0]
	switch {
	case p.ErrorCode == kerr.OffsetOutOfRange.Code:
		return r.skipToLogStart()
	case p.ErrorCode != 0:
		return fmt.Errorf("response to Fetch: %w", kerr.ErrorForCode(p.ErrorCode))
	}
	r.highWatermark = p.HighWatermark
	before := r.next
	r.scan(p.RecordBatches)
	switch {
	case r.state.Loss != nil && !r.rewound:
		return r.rewind()
	case r.next == before && r.next < r.highWatermark:
		return fmt.Errorf("response to Fetch: the broker returned no records at offset %d, below its high watermark %d", r.next, r.highWatermark)
	}
	r.next = max(r.next, r.from)
	return nil
}

// skipToLogStart continues at the beginning of the log, because retention has deleted the offset to be read.
func (r *logScanner) skipToLogStart() error {
	start, err := r.offsetForTimestamp(timestampEarliest)
	switch {
	case err != nil:
		return err
	case start <= r.next:
		return fmt.Errorf("response to Fetch: the broker has no offset %d, and its log begins at %d", r.next, start)
	}
	r.recordLogStart(start)
	r.next = max(start, r.from)
	r.highWatermark = r.next + 1
	return nil
}

// fetchRequest requests the log from next on.
func (r *logScanner) fetchRequest() kmsg.Request {
	request := kmsg.NewPtrFetchRequest()
	request.ReplicaID = -1
	request.MinBytes, request.MaxBytes = 0, fetchBytes
	request.SessionEpoch = -1
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.Partition = r.query.Partition
	partition.CurrentLeaderEpoch = r.query.LeaderEpoch
	partition.FetchOffset = r.next
	if partition.PartitionMaxBytes = fetchBytes; r.query.OnlyAcked {
		partition.PartitionMaxBytes = 1
	}
	topic := kmsg.NewFetchRequestTopic()
	topic.Topic, topic.TopicID = r.query.Topic, r.query.TopicID
	topic.Partitions = append(topic.Partitions, partition)
	request.Topics = append(request.Topics, topic)
	if topic.TopicID == [16]byte{} {
		return fetchByTopicName{request}
	}
	return request
}

// fetchByTopicName is a Fetch request that refers to topics by name.
type fetchByTopicName struct{ *kmsg.FetchRequest }

// MaxVersion returns the last version with topic names.
func (fetchByTopicName) MaxVersion() int16 { return fetchByNameVersionMax }

// scan reads the headers of the batches in data. The last batch may be incomplete.
func (r *logScanner) scan(data []byte) {
	for len(data) >= headerLen {
		base := int64(binary.BigEndian.Uint64(data))
		size := 12 + int(int32(binary.BigEndian.Uint32(data[8:])))
		records := int64(int32(binary.BigEndian.Uint32(data[23:]))) + 1
		if size < headerLen || records < 1 || base < 0 {
			return
		}
		if r.query.Checksums > 0 && size > len(data) {
			return // the next fetch reads it whole
		}
		if end := base + records; end > r.next {
			if r.includeCompactedBatch(data, base, records) {
				return
			}
			if base > r.next { // compaction removed the records in between
				r.recordLogStart(base)
			}
			r.recordBatch(data, base, records)
			r.next, r.scanned = end, end
		}
		data = data[min(size, len(data)):]
	}
}

// includeCompactedBatch moves since to the beginning of a recent batch that lacks records: the search by time has found only the first one
// that is left, and open batches may have been just before it. It reports whether reading must continue at an earlier offset.
func (r *logScanner) includeCompactedBatch(data []byte, base, records int64) (back bool) {
	q := r.query
	if base >= r.since || len(data) < headerLen+4 || int64(binary.BigEndian.Uint32(data[headerLen:])) == records ||
		int64(binary.BigEndian.Uint64(data[35:])) < q.SinceMillis {
		return false
	}
	r.since = base
	if back = base <= r.next && base > max(r.scanned, q.AckedOffset+1, q.Floor); back {
		r.from, r.next = base-1, base-1
	}
	return back
}

// recordBatch adds the batch at the start of data if it is the producer's. It also checks that the batch at the last acked offset is
// the producer's.
func (r *logScanner) recordBatch(data []byte, base, records int64) {
	q, e := r.query, r.state
	writer := int64(binary.BigEndian.Uint64(data[43:]))
	sequence := int32(binary.BigEndian.Uint32(data[53:]))
	if hasAcked := q.AckedOffset >= base && q.AckedOffset < base+records; hasAcked && e.Loss == nil {
		e.NoProducerID = e.Undescribed != nil && (writer < 0 || sequence < 0)
		if writer != q.AckedBy || e.NoProducerID || q.hasOtherTimestamp(data, records) {
			e.Loss = &LostRange{From: base, To: q.AckedOffset}
		}
	}
	if writer == q.ID.ID {
		if q.Checksums > 0 && int16(binary.BigEndian.Uint16(data[51:])) == q.ID.Epoch {
			e.Checksums = addChecksums(e.Checksums, AddSequence(q.Acked, 1), q.Checksums, data[:12+int(binary.BigEndian.Uint32(data[8:]))])
		}
		e.RemovedLast, r.ownMillis = false, int64(binary.BigEndian.Uint64(data[35:]))
		if len(e.Own) == ownBatchesMax {
			e.Own = append(e.Own[:0], e.Own[ownBatchesMax/2:]...)
		}
		e.Own = append(e.Own, BatchInLog{
			Epoch:  int16(binary.BigEndian.Uint16(data[51:])),
			First:  sequence,
			Offset: base,
			Count:  int32(records),
		})
	}
}

// hasOtherTimestamp reports whether the batch at the start of data lacks AckedMillis. That says nothing if compaction has removed some
// of its records.
func (q *StateQuery) hasOtherTimestamp(data []byte, records int64) bool {
	return q.AckedMillis != 0 && len(data) >= headerLen+4 && int64(binary.BigEndian.Uint32(data[headerLen:])) == records &&
		int64(binary.BigEndian.Uint64(data[35:])) != q.AckedMillis
}

// unexpectedResponse returns an error for a response that does not fit its request.
func unexpectedResponse(request kmsg.Request) error {
	return fmt.Errorf("the %s response does not contain exactly the one requested partition", kmsg.NameForKey(request.Key()))
}
