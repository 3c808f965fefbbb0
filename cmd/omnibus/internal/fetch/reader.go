package fetch

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

const (
	// growthCheckInterval is how often a reader without an end looks for new partitions.
	growthCheckInterval = 6 * time.Second
	// idleMax is how long Next waits for a response before it returns without pieces.
	idleMax = 500 * time.Millisecond
)

// Reader reads spans of topics, with one request at a time to each broker. It has no goroutine of its own, besides one for each request.
type Reader struct {
	cluster  *Cluster
	bytesMax int // of a response

	streams    []*Stream    // those that have not ended
	partitions []*partition // those that had records last come last, so that all get their turn
	brokers    map[int32]*brokerState
	responses  chan *response
	refreshAt  time.Time // when to request the metadata; zero for never

	decoder decoder
	ctx     context.Context // of the requests
	cancel  func()
}

// NewReader returns a reader without topics. bytesMax limits a response. It must be closed.
func (c *Cluster) NewReader(bytesMax int) *Reader {
	r := &Reader{cluster: c, bytesMax: bytesMax, brokers: make(map[int32]*brokerState), responses: make(chan *response)}
	r.decoder.memory = newReusedMemory(c)
	r.ctx, r.cancel = context.WithCancel(context.Background())
	return r
}

// Add begins to read the topic that meta describes.
func (r *Reader) Add(meta Metadata, options ReadOptions) *Stream {
	s := &Stream{topic: r.cluster.Topic(meta.Name), options: options, meta: meta, attempts: endurance{cluster: r.cluster, topic: meta.Name}}
	r.streams = append(r.streams, s)
	for _, span := range options.Spans {
		r.addPartition(s, span)
	}

	if options.Follow {
		r.refreshWithin(growthCheckInterval)
	}
	r.checkStream(s)
	return s
}

func (r *Reader) addPartition(s *Stream, span Span) {
	if p := s.addPartition(span); p != nil {
		r.partitions = append(r.partitions, p)
	}
}

// Close ends the requests. The last pieces are no longer valid.
func (r *Reader) Close() {
	r.cancel()
	for _, s := range r.streams {
		s.attempts.end()
	}
	r.decoder.memory.release()
}

// Next returns the next pieces, or none after a while without any. They are valid until the next call, and their bytes may be changed.
// The error is io.EOF after the last piece of all streams, and else that of ctx. A stream's own error is in its last piece.
func (r *Reader) Next(ctx context.Context) ([]Piece, error) {
	if r.decoder.isEmpty() {
		r.forgetFinished()
		if len(r.streams) == 0 {
			return nil, io.EOF
		}
		if err := r.awaitResponse(ctx); err != nil {
			return nil, err
		}
	}
	return r.decoder.decodeSome(), nil
}

// forgetFinished is called when all that was fetched has been decoded.
func (r *Reader) forgetFinished() {
	r.streams = slices.DeleteFunc(r.streams, func(s *Stream) bool { return s.hasEnded })
	r.partitions = slices.DeleteFunc(r.partitions, func(p *partition) bool {
		p.caughtUpAt = p.reachedAt
		return p.stream.hasEnded || p.isDone()
	})
}

// awaitResponse handles the next response, or refreshes the metadata if that is due first.
func (r *Reader) awaitResponse(ctx context.Context) error {
	r.startRequests()
	wait := idleMax
	if !r.refreshAt.IsZero() {
		wait = min(wait, time.Until(r.refreshAt))
	}

	select {
	case response := <-r.responses:
		r.handleResponse(ctx, response)
	case <-time.After(wait):
	case <-ctx.Done():
	}
	if !r.refreshAt.IsZero() && time.Until(r.refreshAt) <= 0 {
		r.refreshMetadata(ctx)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}

	for _, s := range r.streams {
		r.checkStream(s)
	}
	r.startRequests() // they run while the records are sent
	return nil
}

// checkStream ends a stream that is done, or has failed for too long.
func (r *Reader) checkStream(s *Stream) {
	if !s.hasEnded {
		r.endIf(s, s.status())
	}
}

// endIf queues the last piece of a stream, unless err is nil.
func (r *Reader) endIf(s *Stream, err error) {
	if err == nil || s.hasEnded {
		return
	}
	s.hasEnded = true
	s.attempts.end()
	r.decoder.add(undecoded{stream: s, err: err})
}

// startRequests gives each broker without a request one for its partitions.
func (r *Reader) startRequests() {
	waiting := make(map[int32][]*partition)
	for _, p := range r.partitions {
		isWanted := !p.stream.hasEnded && !p.stream.isPaused && !p.isDone()
		if !isWanted || p.fetching || p.needsLeader {
			continue
		}
		switch node := p.stream.meta.leaders[p.number].node; {
		case node < 0:
			r.fail(p, kerr.LeaderNotAvailable)
		case !r.broker(node).busy:
			waiting[node] = append(waiting[node], p)
		}
	}
	for node, partitions := range waiting {
		r.startRequest(node, partitions)
	}
}

// fail makes a partition wait for new metadata.
func (r *Reader) fail(p *partition, err error) {
	if p.err == nil {
		p.failingSince = time.Now()
	}
	p.err = err
	p.needsLeader = true
	r.refreshWithin(pauseAfter(p.failingSince))
}

func (r *Reader) refreshWithin(d time.Duration) {
	if at := time.Now().Add(d); r.refreshAt.IsZero() || at.Before(r.refreshAt) {
		r.refreshAt = at
	}
}

// refreshMetadata finds the leaders and new partitions, and lets failed partitions try again.
func (r *Reader) refreshMetadata(ctx context.Context) {
	var names []string
	for _, s := range r.streams {
		names = append(names, s.meta.Name)
	}
	described := r.cluster.requestMetadata(ctx, names...)
	r.refreshAt = time.Time{}

	for _, s := range r.streams {
		r.endIf(s, s.updateMetadata(described[s.meta.Name]))
		if !s.options.Follow {
			continue
		}

		r.refreshWithin(growthCheckInterval)
		for s.known < s.meta.Partitions() {
			r.addPartition(s, Between(0, 0))
		}
	}
}

// handleResponse moves the partitions past the batches of a response, and passes these to the decoder.
func (r *Reader) handleResponse(ctx context.Context, response *response) {
	r.broker(response.node).finishRequest(response, r.bytesMax)

	outOfRange := make(map[*Stream][]*partition)
	served := make(map[*partition]bool)
	for i, p := range response.asked {
		p.fetching = false
		switch data := response.parts[i]; {
		case p.stream.hasEnded:
		case response.err != nil && r.cluster.isPermanent(response.err):
			r.endIf(p.stream, response.err)
		case response.err != nil:
			r.fail(p, response.err)
		case data == nil: // a broker that throttles responds without partitions
		case data.ErrorCode == kerr.OffsetOutOfRange.Code:
			outOfRange[p.stream] = append(outOfRange[p.stream], p)
		default:
			before := p.next
			r.endIf(p.stream, r.handlePartition(p, data, response.askedAt))
			if p.next != before {
				served[p] = true
			}
		}
	}

	r.moveToBack(served)
	for s, partitions := range outOfRange {
		r.endIf(s, r.handleOutOfRange(ctx, s, partitions))
	}
}

// handlePartition handles a partition's part of a response. An error ends its stream.
func (r *Reader) handlePartition(p *partition, data *kmsg.FetchResponseTopicPartition, askedAt time.Time) error {
	if err := kerr.ErrorForCode(data.ErrorCode); err != nil {
		if r.cluster.isPermanent(err) {
			return fmt.Errorf("partition %d: %w", p.number, p.stream.topic.explain(err, broker.OperationRead))
		}
		r.fail(p, err)
		return nil
	}

	p.err = nil
	if diverged := data.DivergingEpoch.EndOffset; diverged >= 0 {
		return r.rewind(p, min(diverged, p.next.Offset))
	}

	if batches, next := wholeBatches(data.RecordBatches); next.Offset > p.next.Offset {
		r.decoder.add(undecoded{stream: p.stream, partition: p.number, from: p.next, end: p.end, batches: batches, aborted: data.AbortedTransactions})
		p.next = next
		p.blockedSince = time.Time{}
	} else {
		p.checkBlocked(data.LastStableOffset)
	}

	p.trackEnd(data.LastStableOffset, askedAt)
	p.trackGrowth(data.HighWatermark)
	return nil
}

// checkBlocked is called for a partition that got no records. Brokers return none from the first open transaction on.
func (p *partition) checkBlocked(lastStable int64) {
	s := p.stream
	isBlocked := p.end != NoEnd && lastStable >= 0 && lastStable <= p.next.Offset
	switch {
	case !isBlocked:
		p.blockedSince = time.Time{}
	case p.blockedSince.IsZero():
		p.blockedSince = time.Now()
	case time.Since(p.blockedSince) >= noticeAfter && !s.toldOpen && s.options.OnOpenTransaction != nil:
		s.toldOpen = true
		s.options.OnOpenTransaction(p.number, lastStable)
	}
}

// moveToBack puts partitions after all others. A broker fills a response in the order of the request.
func (r *Reader) moveToBack(served map[*partition]bool) {
	var back []*partition
	r.partitions = slices.DeleteFunc(r.partitions, func(p *partition) bool {
		if served[p] {
			back = append(back, p)
		}
		return served[p]
	})
	r.partitions = append(r.partitions, back...)
}

// handleOutOfRange finds out whether partitions are before the start of their logs, or after the end.
func (r *Reader) handleOutOfRange(ctx context.Context, s *Stream, partitions []*partition) error {
	// An error of either list shows as a missing entry.
	starts, _ := r.cluster.admin.ListStartOffsets(ctx, s.meta.Name)
	ends, _ := r.cluster.admin.ListEndOffsets(ctx, s.meta.Name)

	for _, p := range partitions {
		start, startErr := s.topic.offsetIn(starts, p.number)
		end, endErr := s.topic.offsetIn(ends, p.number)

		var final error
		switch err := cmp.Or(startErr, endErr); {
		case err != nil:
			r.fail(p, err)
		case p.next.Offset < start:
			final = r.skipDeleted(p, min(start, p.end))
		case p.next.Offset > end:
			final = r.rewind(p, start)
		default: // the leader does not know the epoch, or has just changed
			p.next.Epoch = NoEpoch
			r.fail(p, kerr.OffsetOutOfRange)
		}
		if final != nil {
			return final
		}
	}
	return nil
}

// skipDeleted reports the offsets before an offset as lost, and continues there if the options allow that.
func (r *Reader) skipDeleted(p *partition, offset int64) error {
	loss := Loss{Topic: p.stream.meta.Name, Partition: p.number, FromOffset: p.next.Offset, ToOffset: offset - 1}
	if p.stream.options.OnLoss == nil {
		return loss
	}
	p.stream.options.OnLoss(loss)
	r.jump(p, offset)
	return nil
}

// rewind continues a truncated partition at an earlier offset, if the options allow that.
func (r *Reader) rewind(p *partition, offset int64) error {
	truncated := &TruncatedError{Partition: p.number, Offset: p.next.Offset, From: offset}
	if p.stream.options.OnTruncation == nil {
		return truncated
	}
	if err := p.stream.options.OnTruncation(truncated); err != nil {
		return err
	}
	r.jump(p, offset)
	return nil
}

// jump moves a partition, and yields a piece without records that says so.
func (r *Reader) jump(p *partition, offset int64) {
	next := Position{Offset: offset, Epoch: NoEpoch}
	r.decoder.add(undecoded{stream: p.stream, partition: p.number, from: p.next, end: p.end, jumpTo: &next})
	p.next = next
	p.err = nil
}
