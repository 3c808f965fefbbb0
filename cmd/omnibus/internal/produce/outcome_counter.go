package produce

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

const (
	// awaitPoll is the polling interval of pollUntil.
	awaitPoll = 2 * time.Millisecond
	// finalOutcomesTimeout is how long the run waits, after it gave up the remaining records, until their outcomes are counted and
	// written.
	finalOutcomesTimeout = 5 * time.Second
)

// outcomeCounter counts outcomes: acknowledgements by batch, and failures by record. For records of 100 bytes, a callback for each
// acknowledged record would cost a tenth of the producer's time.
type outcomeCounter struct {
	sentOnly bool // acks=0: there are no acknowledgements

	mu struct {
		sync.Mutex
		outcomeCounts
		partitions map[broker.TopicPartition]*PartitionSummary
	}
}

// outcomeCounts are numbers of records. timeouts are those of notWritten and unknown that failed with ErrDeliveryTimeout.
// ackedBytes is the size of the acked ones before compression.
type outcomeCounts struct{ acked, notWritten, unknown, timeouts, ackedBytes uint64 }

func (c outcomeCounts) total() uint64 { return c.acked + c.notWritten + c.unknown }

// addBatch counts the records of a batch if it was acknowledged. It is the producer's Trace.BatchDone.
func (t *outcomeCounter) addBatch(b omnibus.BatchOutcome) {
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
	t.mu.ackedBytes += uint64(b.RecordsBytes)
	p.Acked += uint64(b.Records)
	if p.FirstOffset >= 0 && b.Offset >= 0 {
		p.LastOffset = b.Offset + int64(b.Records) - 1
	}
}

// addFailure counts a failed record.
func (t *outcomeCounter) addFailure(err *omnibus.RecordError) {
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

func (t *outcomeCounter) counts() outcomeCounts {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.mu.outcomeCounts
}

// partitions returns the summary of each partition, sorted by topic and number.
func (t *outcomeCounter) partitions() []PartitionSummary {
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
func (t *outcomeCounter) await(ctx context.Context, accepted uint64) bool {
	return pollUntil(ctx, func() bool { return t.counts().total() >= accepted })
}

// pollUntil waits until done returns true. It returns false if ctx ends first.
func pollUntil(ctx context.Context, done func() bool) bool {
	for !done() {
		select {
		case <-time.After(awaitPoll):
		case <-ctx.Done():
			return false
		}
	}
	return true
}
