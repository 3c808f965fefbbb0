package send

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

const (
	// awaitPoll is the polling interval of poll.
	awaitPoll = 2 * time.Millisecond
	// lastOutcomes is how long the run waits, after it gave up the remaining records, until their outcomes are counted and
	// written.
	lastOutcomes = 5 * time.Second
)

// tally counts outcomes: acknowledgements by batch, and failures by record. For records of 100 bytes, a callback for each
// acknowledged record would cost a tenth of the producer's time.
type tally struct {
	sentOnly bool // acks=0: there are no acknowledgements

	mu struct {
		sync.Mutex
		counts
		partitions map[broker.TopicPartition]*PartitionSummary
	}
}

// counts are numbers of records. timeouts are those of notWritten and unknown that failed with ErrDeliveryTimeout.
type counts struct{ acked, notWritten, unknown, timeouts uint64 }

func (c counts) outcomes() uint64 { return c.acked + c.notWritten + c.unknown }

// addBatch counts the records of a batch if it was acknowledged. It is the producer's Trace.BatchDone.
func (t *tally) addBatch(b omnibus.BatchOutcome) {
	if b.Err != nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	key := broker.TopicPartition{Topic: b.Topic, Partition: b.Partition}
	p := t.mu.partitions[key]
	if p == nil {
		p = &PartitionSummary{Topic: b.Topic, Partition: b.Partition, FirstOffset: b.Offset, LastOffset: -1}
		t.mu.partitions[key] = p
	}
	t.mu.acked += uint64(b.Records)
	p.Acked += uint64(b.Records)
	if p.FirstOffset >= 0 && b.Offset >= 0 {
		p.LastOffset = b.Offset + int64(b.Records) - 1
	}
}

// addFailure counts a failed record.
func (t *tally) addFailure(err *omnibus.RecordError) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err.NotWritten() {
		t.mu.notWritten++
	} else {
		t.mu.unknown++
	}
	if errors.Is(err, omnibus.ErrDeliveryTimeout) {
		t.mu.timeouts++
	}
}

func (t *tally) counts() counts {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.mu.counts
}

// partitions returns the summary of each partition, sorted by topic and number.
func (t *tally) partitions() []PartitionSummary {
	t.mu.Lock()
	defer t.mu.Unlock()
	list := []PartitionSummary{}
	for _, p := range t.mu.partitions {
		list = append(list, *p)
	}
	slices.SortFunc(list, func(a, b PartitionSummary) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return list
}

// await waits until the number of outcomes reaches accepted. It returns false if ctx ends first.
func (t *tally) await(ctx context.Context, accepted uint64) bool {
	return poll(ctx, func() bool { return t.counts().outcomes() >= accepted })
}

// poll waits until done returns true. It returns false if ctx ends first.
func poll(ctx context.Context, done func() bool) bool {
	for !done() {
		select {
		case <-time.After(awaitPoll):
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// failed prints the error of a failed record, writes it to the dead-letter file and counts it. It is the producer's
// OnFailure.
func (j *job) failed(err *omnibus.RecordError) {
	defer j.tally.addFailure(err) // last, because the run may end as soon as all outcomes are counted
	if errors.Is(err, kerr.MessageTooLarge) {
		j.tooLarge.Store(new(err.Topic))
	}
	if j.resumption != nil && j.resumption.stopped() {
		return // the record is left to the next run
	}
	if j.hopeless(err) {
		j.giveUp(fmt.Errorf("every further record would fail like this one: %w", err.Err))
	}
	if !errors.Is(err, omnibus.ErrTransactionAborted) { // the cause was another record or the end of the input
		j.errors.outcome(err)
	}
	if j.letters != nil {
		record, ok := err.Record()
		record.Topic, record.Tag = err.Topic, err.Tag
		letter := j.letter(&record, j.errors.words.Of(err.Err.Error()), classOf(err))
		letter.Raw = !ok // without its bytes, the record must not look like a tombstone
		letter.Attempts, letter.InDoubt = err.Attempts, !err.NotWritten()
		j.keep(letter)
	}
	if j.resumption != nil {
		j.resumption.checkpointer.MarkDeadLettered(err.Tag)
	}
}

// hopeless reports whether every further record would fail for the same reason. If each record names its own topic, a topic
// without write permission does not affect the others.
func (j *job) hopeless(err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) && j.Topic != "" || errors.Is(err, kerr.ClusterAuthorizationFailed) ||
		errors.Is(err, omnibus.ErrHalted)
}
