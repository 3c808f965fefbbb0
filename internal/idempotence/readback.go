package idempotence

import (
	"context"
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
	highWatermark int64
	since         int64 // offset of the first record that can belong to an open batch
	from          int64 // where the search for open batches begins: the record before since, if there was one
	scanned       int64 // the end of the last batch that was recorded
	ownMillis     int64 // the timestamp of the last batch in LeaderState.Own
	rewound       bool
}

// run reads the log at the last acked offset, and every batch that can be one of the open ones, and fills in the leader's state.
func (r *logScanner) run() {
	if err := r.read(); err != nil {
		*r.state = leaderStateForError(err)
	}
	r.catchUpWithLog()
}

// read reads as much of the log as the query needs.
func (r *logScanner) read() error {
	end, err := r.logEnd()
	if err != nil {
		return err
	}
	r.state.End = end

	if r.query.OnlyAcked {
		return r.checkAcked(end)
	}
	if err := r.chooseStartOffset(end); err != nil {
		return err
	}

	for {
		if err := r.fetch(); err != nil {
			return err
		}
		if r.needsNoMoreChecksums() {
			return nil
		}
		if r.next >= r.highWatermark {
			break
		}
	}

	if r.next < end {
		return errNotReplicated
	}
	r.state.Scanned = true
	return nil
}

// catchUpWithLog moves the producer's entry to its last batch that was read, if the entry is older. A leader's table of producers may
// lag behind its log, as Redpanda's does after an election.
func (r *logScanner) catchUpWithLog() {
	e := r.state
	if !e.KnowsProducer || len(e.Own) == 0 {
		return
	}

	own := e.Own[len(e.Own)-1]
	last := LastSequence(own.First, own.Count)
	laterInEpoch := own.Epoch == e.Epoch && SequenceAfter(last, e.Last)
	if own.Epoch > e.Epoch || laterInEpoch {
		e.Epoch = own.Epoch
		e.Last = last
		e.LastMillis = r.ownMillis
	}
}

// checkAcked records a loss if the log ends before the last acked offset, or has another producer's batch there. Compaction may
// have removed that batch, so the leader's last sequence counts too.
func (r *logScanner) checkAcked(end int64) error {
	q := r.query
	e := r.state
	acked := q.AckedOffset
	if acked >= end {
		e.Loss = &LostRange{From: end, To: acked}
		return nil
	}

	r.next = acked
	r.rewound = true
	if err := r.fetch(); err != nil {
		return err
	}
	if r.next <= acked {
		return errNotReplicated
	}

	r.catchUpWithLog()
	lacksAcked := q.Acked >= 0 && e.KnowsProducer && q.isAckedBeyond(e)
	if e.Loss == nil && lacksAcked {
		lost := int64((q.Acked - e.Last) & MaxSequence)
		e.Loss = &LostRange{From: max(acked-lost+1, 0), To: acked}
	}
	return nil
}

// needsNoMoreChecksums reports whether the last record was read whose checksum is wanted, or the log cannot show it.
func (r *logScanner) needsNoMoreChecksums() bool {
	wanted := r.query.Checksums
	if wanted <= 0 {
		return false
	}
	return len(r.state.Checksums) == wanted || r.state.NoProducerID
}

// checkRead fetches at the log's end, to find out whether this client may. OffsetForLeaderEpoch needs only the right Describe.
func (r *logScanner) checkRead() {
	r.next = r.state.End
	err := r.fetch()
	if err == nil {
		return
	}

	if failed := leaderStateForError(err); failed.Denied {
		*r.state = failed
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
		r.since = high
		r.from = high
		return err
	}

	// Brokers respond with a record that exists: compaction may have removed open batches just before it.
	r.from = max(r.since-1, min(r.query.Floor, high), 0)
	return err
}

// rewind continues reading at the first record that can belong to an open batch.
func (r *logScanner) rewind() error {
	r.rewound = true
	r.next = r.since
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
	hasNothingOlder := start >= r.since
	skipsUnackedOffsets := start > max(q.AckedOffset+1, q.Floor)
	agedOrAcked := q.Aged || q.AckedOffset >= 0
	if hasNothingOlder && skipsUnackedOffsets && agedOrAcked {
		r.state.Removed = true
		r.state.RemovedLast = true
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
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.Partition = r.query.Partition
	partition.CurrentLeaderEpoch = r.query.LeaderEpoch
	partition.FetchOffset = r.next
	partition.PartitionMaxBytes = fetchBytes
	if r.query.OnlyAcked {
		partition.PartitionMaxBytes = 1
	}

	topic := kmsg.NewFetchRequestTopic()
	topic.Topic = r.query.Topic
	topic.TopicID = r.query.TopicID
	topic.Partitions = append(topic.Partitions, partition)

	request := kmsg.NewPtrFetchRequest()
	request.ReplicaID = -1
	request.MinBytes = 0
	request.MaxBytes = fetchBytes
	request.SessionEpoch = -1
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
		batch := rawBatch(data)
		base := batch.baseOffset()
		size := batch.size()
		records := batch.offsetCount()
		if size < headerLen || records < 1 || base < 0 {
			return
		}
		if r.query.Checksums > 0 && size > len(data) {
			return // the next fetch reads it whole
		}

		if end := base + records; end > r.next {
			back := r.includeCompactedBatch(batch)
			if back {
				return
			}
			if base > r.next { // compaction removed the records in between
				r.recordLogStart(base)
			}
			r.checkAckedBatch(batch)
			r.recordOwnBatch(batch)
			r.next = end
			r.scanned = end
		}

		data = data[min(size, len(data)):]
	}
}

// includeCompactedBatch moves since to the beginning of a recent batch that lacks records: the search by time has found only the first one
// that is left, and open batches may have been just before it. It reports whether reading must continue at an earlier offset.
func (r *logScanner) includeCompactedBatch(batch rawBatch) (back bool) {
	q := r.query
	base := batch.baseOffset()
	recent := batch.maxTimestamp() >= q.SinceMillis
	if base >= r.since || !recent || !batch.isCompacted() {
		return false
	}
	r.since = base

	followsUnread := base > max(r.scanned, q.AckedOffset+1, q.Floor)
	back = base <= r.next && followsUnread
	if back {
		r.from = base - 1
		r.next = base - 1
	}
	return back
}

// checkAckedBatch records a loss if a batch has the last acked offset, but is not the one that was acked.
func (r *logScanner) checkAckedBatch(batch rawBatch) {
	q := r.query
	e := r.state
	base := batch.baseOffset()
	hasAcked := q.AckedOffset >= base && q.AckedOffset < base+batch.offsetCount()
	if !hasAcked || e.Loss != nil {
		return
	}

	anonymous := batch.producerID() < 0 || batch.baseSequence() < 0
	e.NoProducerID = e.Undescribed != nil && anonymous
	if batch.producerID() != q.AckedBy || e.NoProducerID || q.hasOtherTimestamp(batch) {
		e.Loss = &LostRange{From: base, To: q.AckedOffset}
	}
}

// recordOwnBatch adds a batch to the leader's state if it is the producer's.
func (r *logScanner) recordOwnBatch(batch rawBatch) {
	q := r.query
	e := r.state
	if batch.producerID() != q.ID.ID {
		return
	}

	if q.Checksums > 0 && batch.producerEpoch() == q.ID.Epoch {
		e.Checksums = addChecksums(e.Checksums, AddSequence(q.Acked, 1), q.Checksums, batch[:batch.size()])
	}
	e.RemovedLast = false
	r.ownMillis = batch.maxTimestamp()

	if len(e.Own) == ownBatchesMax {
		e.Own = append(e.Own[:0], e.Own[ownBatchesMax/2:]...)
	}
	e.Own = append(e.Own, BatchInLog{
		Epoch:  batch.producerEpoch(),
		First:  batch.baseSequence(),
		Offset: batch.baseOffset(),
		Count:  int32(batch.offsetCount()),
	})
}

// hasOtherTimestamp reports whether a batch lacks AckedMillis. That says nothing if compaction has removed some of its records.
func (q *StateQuery) hasOtherTimestamp(batch rawBatch) bool {
	return q.AckedMillis != 0 && batch.isIntact() && batch.maxTimestamp() != q.AckedMillis
}

// unexpectedResponse returns an error for a response that does not fit its request.
func unexpectedResponse(request kmsg.Request) error {
	return fmt.Errorf("the %s response does not contain exactly the one requested partition", kmsg.NameForKey(request.Key()))
}
