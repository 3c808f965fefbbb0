package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

const (
	// growthCheckInterval is how often a reader without an end looks for new partitions.
	growthCheckInterval = 10 * time.Second
	// missingMax is how long the topic may be missing before it counts as deleted. A broker's metadata may lag.
	missingMax = 10 * time.Second
)

// NoEnd is the end of a span that grows with its partition.
const NoEnd = math.MaxInt64

// NoEpoch is the epoch of a position that was not reached by reading.
const NoEpoch = -1

// Position is a place in a partition.
type Position struct {
	// Offset is the next offset to read.
	Offset int64
	// Epoch is the leader epoch of a batch that ends at or after Offset. With it a leader can tell if its log has changed before Offset.
	Epoch int32
}

// Span is the part of a partition to read.
type Span struct {
	From Position
	End  int64
}

// Piece is some consecutive offsets of a partition.
type Piece struct {
	Partition int32
	// Records are the committed records among these offsets. There may be none.
	Records []*kgo.Record
	// From is the piece's first offset. Next is the position after it.
	From int64
	Next Position
	// HasGap is set if compaction has removed records among these offsets, or may have.
	HasGap bool
	// IsTooLarge is set if the piece has no records because they cannot be decoded within RecordBytesMax.
	IsTooLarge bool
}

// Loss is a range of offsets that were deleted before they were read. ToOffset is the last of them.
type Loss struct {
	Partition  int32 `json:"partition"`
	FromOffset int64 `json:"from_offset"`
	ToOffset   int64 `json:"to_offset"`
}

// TruncatedError means that a partition no longer has records that were read from it, and may have others in their place.
type TruncatedError struct {
	Partition int32
	// Offset is the position that was reached. From is the offset from which all records that may be new are read.
	Offset, From int64
}

// Error describes the partition.
func (e *TruncatedError) Error() string {
	return fmt.Sprintf("partition %d has lost records before offset %d after they were read", e.Partition, e.Offset)
}

// ErrReplaced means that the topic is no longer the one that was read.
var ErrReplaced = errors.New("it was recreated, or is on another cluster")

// ReadOptions define what a Reader reads. The functions are called by Next.
type ReadOptions struct {
	// Spans has an entry for each partition.
	Spans []Span
	// Follow adds the partitions that the topic gets later.
	Follow bool
	// OnLoss is called before the reading continues after the loss.
	OnLoss func(Loss)
	// OnTruncation returns nil to continue at From.
	OnTruncation func(*TruncatedError) error
	// OnOpenTransaction is called once, if an open transaction keeps a partition from its end for some time.
	OnOpenTransaction func(partition int32, offset int64)
}

// Reader reads spans of a topic. It has no goroutine of its own, besides one for each request.
type Reader struct {
	topic   *Topic
	options ReadOptions
	meta    Metadata

	partitions []*partition // those that had records last come last, so that all get their turn
	brokers    map[int32]*brokerState
	responses  chan *response
	refreshAt  time.Time // when to request the metadata; zero for never
	absent     absence
	caughtUpAt time.Time
	toldOpen   bool // OnOpenTransaction was called

	decoder decoder
	ctx     context.Context // of the requests
	cancel  func()
}

// partition is the state of the requests for a partition. Decoding may be behind it.
type partition struct {
	number   int32
	next     Position
	end      int64
	fetching bool

	err          error // of the last attempt
	failingSince time.Time
	paused       bool      // until the metadata is refreshed
	blockedSince time.Time // by an open transaction

	// goal is an end of the partition, and goalAt a time at which it had no later one. caughtUpAt is the goalAt of the last goal that next has reached.
	goal       int64
	goalAt     time.Time
	caughtUpAt time.Time
}

func (p *partition) isDone() bool { return p.next.Offset >= p.end }

// trackEnd is called with the end that the response to a request has shown, after next has moved.
func (p *partition) trackEnd(end int64, askedAt time.Time) {
	if p.next.Offset < p.goal {
		return
	}
	p.caughtUpAt = p.goalAt
	p.goal = end
	p.goalAt = askedAt
}

// Read returns a reader for the topic that meta describes. It must be closed.
func (t *Topic) Read(meta Metadata, options ReadOptions) *Reader {
	r := &Reader{topic: t, options: options, meta: meta, brokers: make(map[int32]*brokerState), responses: make(chan *response)}
	r.decoder.memory = t.memory
	r.ctx, r.cancel = context.WithCancel(context.Background())
	for number, span := range options.Spans {
		r.partitions = append(r.partitions, &partition{number: int32(number), next: span.From, end: span.End})
	}
	if options.Follow {
		r.refreshAt = time.Now().Add(growthCheckInterval)
	}
	return r
}

// Close ends the requests.
func (r *Reader) Close() {
	r.cancel()
	r.topic.endTrouble()
}

// Next returns the next pieces, or none after a response without any. They are valid until the next call, and their bytes may be
// changed. The error is io.EOF after the last piece. After another error the reader must not be used again.
func (r *Reader) Next(ctx context.Context) ([]Piece, error) {
	if r.decoder.isEmpty() {
		if !slices.ContainsFunc(r.partitions, func(p *partition) bool { return !p.isDone() }) {
			return nil, io.EOF
		}
		r.caughtUpAt = slices.MinFunc(r.partitions, func(a, b *partition) int { return a.caughtUpAt.Compare(b.caughtUpAt) }).caughtUpAt
		if err := r.awaitResponse(ctx); err != nil {
			return nil, err
		}
	}
	return r.decoder.decodeSome()
}

// CaughtUpAt returns a time before which the topic has got no record that is still to come, in the last result of Next or later.
// It is zero until that is known.
func (r *Reader) CaughtUpAt() time.Time { return r.caughtUpAt }

// awaitResponse handles the next response, or refreshes the metadata if that is due first.
func (r *Reader) awaitResponse(ctx context.Context) error {
	r.startRequests()
	var refresh <-chan time.Time
	if !r.refreshAt.IsZero() {
		refresh = time.After(time.Until(r.refreshAt))
	}

	var err error
	select {
	case response := <-r.responses:
		err = r.handleResponse(ctx, response)
	case <-refresh:
		err = r.refreshMetadata(ctx)
	case <-ctx.Done():
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err != nil {
		return err
	}

	r.startRequests() // they run while the records are sent
	return r.checkTrouble()
}

// startRequests gives each broker without a request one for its partitions.
func (r *Reader) startRequests() {
	waiting := make(map[int32][]*partition)
	for _, p := range r.partitions {
		if p.fetching || p.paused || p.isDone() {
			continue
		}
		switch node := r.meta.leaders[p.number].node; {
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
	p.paused = true
	r.refreshWithin(pauseAfter(p.failingSince))
}

func (r *Reader) refreshWithin(d time.Duration) {
	if at := time.Now().Add(d); r.refreshAt.IsZero() || at.Before(r.refreshAt) {
		r.refreshAt = at
	}
}

// checkTrouble reports the partition that has failed for the longest time.
func (r *Reader) checkTrouble() error {
	var worst *partition
	for _, p := range r.partitions {
		if p.err != nil && (worst == nil || p.failingSince.Before(worst.failingSince)) {
			worst = p
		}
	}
	if worst == nil {
		r.topic.endTrouble()
		return nil
	}
	return r.topic.endure(fmt.Errorf("partition %d: %w", worst.number, worst.err), worst.failingSince)
}

// refreshMetadata finds the leaders, and lets paused partitions try again.
func (r *Reader) refreshMetadata(ctx context.Context) error {
	meta, err := r.topic.requestMetadata(ctx)
	r.refreshAt = time.Time{}
	if r.options.Follow {
		r.refreshWithin(growthCheckInterval)
	}
	for _, p := range r.partitions {
		p.paused = false
	}

	if err := r.absent.judge(r.meta.Identity, meta, err); err != nil {
		return err
	}
	switch {
	case errors.Is(err, ErrMissing):
		return nil
	case err != nil && r.topic.isPermanent(err):
		return err
	case err != nil: // the known leaders may still respond
		return nil
	case meta.Partitions() < r.meta.Partitions(): // from a broker that lags
		return nil
	}

	r.meta = meta
	for r.options.Follow && len(r.partitions) < meta.Partitions() {
		r.partitions = append(r.partitions, &partition{number: int32(len(r.partitions)), next: Position{Epoch: NoEpoch}, end: NoEnd})
	}
	return nil
}

// handleResponse moves the partitions past the batches of a response, and passes these to the decoder.
func (r *Reader) handleResponse(ctx context.Context, response *response) error {
	r.broker(response.node).finishRequest(response)
	for _, p := range response.asked {
		p.fetching = false
	}
	if response.err != nil && r.topic.isPermanent(response.err) {
		return response.err
	}

	var outOfRange []*partition
	served := make(map[*partition]bool)
	for _, p := range response.asked {
		data := response.partitions[p.number]
		switch {
		case response.err != nil:
			r.fail(p, response.err)
		case data == nil: // a broker that throttles responds without partitions
		case data.ErrorCode == kerr.OffsetOutOfRange.Code:
			outOfRange = append(outOfRange, p)
		default:
			before := p.next
			if err := r.handlePartition(p, data); err != nil {
				return err
			}
			if p.next != before {
				served[p] = true
			}
			if p.err == nil {
				p.trackEnd(data.LastStableOffset, response.askedAt)
			}
		}
	}
	r.moveToBack(served)
	return r.handleOutOfRange(ctx, outOfRange)
}

// handlePartition handles a partition's part of a response.
func (r *Reader) handlePartition(p *partition, data *kmsg.FetchResponseTopicPartition) error {
	if err := kerr.ErrorForCode(data.ErrorCode); err != nil {
		if r.topic.isPermanent(err) {
			return fmt.Errorf("partition %d: %w", p.number, r.topic.explain(err, broker.OperationRead))
		}
		r.fail(p, err)
		return nil
	}
	p.err = nil
	if diverged := data.DivergingEpoch.EndOffset; diverged >= 0 {
		return r.rewind(p, min(diverged, p.next.Offset))
	}

	batches, next := wholeBatches(data.RecordBatches)
	if next.Offset <= p.next.Offset {
		r.checkBlocked(p, data.LastStableOffset)
		return nil
	}
	r.decoder.add(undecoded{partition: p.number, from: p.next, end: p.end, batches: batches, aborted: data.AbortedTransactions})
	p.next = next
	p.blockedSince = time.Time{}
	return nil
}

// checkBlocked is called for a partition that got no records. Brokers return none from the first open transaction on.
func (r *Reader) checkBlocked(p *partition, lastStable int64) {
	isBlocked := p.end != NoEnd && lastStable >= 0 && lastStable <= p.next.Offset
	switch {
	case !isBlocked:
		p.blockedSince = time.Time{}
	case p.blockedSince.IsZero():
		p.blockedSince = time.Now()
	case time.Since(p.blockedSince) >= noticeAfter && !r.toldOpen:
		r.toldOpen = true
		r.options.OnOpenTransaction(p.number, lastStable)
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
func (r *Reader) handleOutOfRange(ctx context.Context, partitions []*partition) error {
	if len(partitions) == 0 {
		return nil
	}
	// An error of either list shows as a missing entry.
	starts, _ := r.topic.admin.ListStartOffsets(ctx, r.topic.name)
	ends, _ := r.topic.admin.ListEndOffsets(ctx, r.topic.name)

	for _, p := range partitions {
		start, startErr := r.topic.offsetIn(starts, p.number)
		end, endErr := r.topic.offsetIn(ends, p.number)
		switch err := cmp.Or(startErr, endErr); {
		case err != nil:
			r.fail(p, err)
		case p.next.Offset < start:
			r.skipDeleted(p, min(start, p.end))
		case p.next.Offset > end:
			if err := r.rewind(p, start); err != nil {
				return err
			}
		default: // the leader does not know the epoch, or has just changed
			p.next.Epoch = NoEpoch
			r.fail(p, kerr.OffsetOutOfRange)
		}
	}
	return nil
}

// skipDeleted reports the offsets before an offset as lost, and continues there.
func (r *Reader) skipDeleted(p *partition, offset int64) {
	r.options.OnLoss(Loss{Partition: p.number, FromOffset: p.next.Offset, ToOffset: offset - 1})
	r.jump(p, offset)
}

// rewind continues a truncated partition at an earlier offset, if the options allow that.
func (r *Reader) rewind(p *partition, offset int64) error {
	if err := r.options.OnTruncation(&TruncatedError{Partition: p.number, Offset: p.next.Offset, From: offset}); err != nil {
		return err
	}
	r.jump(p, offset)
	return nil
}

// jump moves a partition, and yields a piece without records that says so.
func (r *Reader) jump(p *partition, offset int64) {
	p.next = Position{Offset: offset, Epoch: NoEpoch}
	p.err = nil
	r.decoder.add(undecoded{partition: p.number, from: p.next, end: p.end})
}
