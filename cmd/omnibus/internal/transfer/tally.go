package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/envelope"
)

const (
	// awaitPoll is the polling interval of await and awaitRoom.
	awaitPoll = 2 * time.Millisecond
	// lastOutcomes is how long the run waits, after it gave up the remaining records, until their outcomes are counted and
	// written.
	lastOutcomes = 5 * time.Second
)

// tally counts the outcomes of all records.
type tally struct {
	notWritten atomic.Uint64
	unknown    atomic.Uint64
	timeouts   atomic.Uint64 // records that failed with ErrDeliveryTimeout
	sentOnly   bool          // acks=0: there are no acknowledgements
	single     chan struct{} // receives a signal for each outcome; nil without --sync

	mu struct {
		sync.Mutex
		topics []*topicTally
	}
}

// topicTally counts the outcomes of one topic. All records of the topic share its callback. The producer calls the callback
// from several goroutines at once. For one partition it makes one call at a time, in the order of the partition's records.
type topicTally struct {
	job      *job
	topic    string
	callback func(omnibus.Ack, error) // outcome, bound once because binding allocates; nil if batches are counted
	printing func(omnibus.Ack, error) // print, bound once for the same reason

	// partitions is replaced when it must grow, so that readers need no lock.
	partitions atomic.Pointer[[]*partitionTally]
}

// partitionTally counts the acknowledged records of one partition. It fills a cache line, because two partitions are often
// counted by two goroutines.
type partitionTally struct {
	acked atomic.Uint64
	first atomic.Int64 // offset of the first record, -1 if unknown
	ahead atomic.Int64 // end offset minus acked; changes only if other producers write in between
	_     [40]byte
}

func newTopicTally(j *job, topic string) *topicTally {
	t := &topicTally{job: j, topic: topic}
	t.callback, t.printing = t.outcome, t.print
	if j.tally.single != nil {
		t.callback = t.singleOutcome
	}
	t.partitions.Store(&[]*partitionTally{})
	j.tally.mu.Lock()
	defer j.tally.mu.Unlock()
	j.tally.mu.topics = append(j.tally.mu.topics, t)
	return t
}

// countBatches makes the producer report acknowledgements by batch, and only failures by record. For records of 100 bytes,
// a callback for each acknowledged record costs a tenth of the producer's time. Only -o and --sync need these callbacks.
func (t *topicTally) countBatches(config *omnibus.Config) {
	t.callback = nil
	config.Trace = &omnibus.Trace{BatchDone: func(batch omnibus.BatchOutcome) {
		if batch.Err == nil {
			t.partition(batch.Partition).add(batch.Offset, batch.Records)
		}
	}}
	config.OnFailure = func(err *omnibus.RecordError) { t.failed(err) }
}

// outcome is the callback of the topic's records.
func (t *topicTally) outcome(ack omnibus.Ack, err error) {
	if err != nil {
		t.failed(err)
		return
	}
	t.partition(ack.Partition).add(ack.Offset, 1)
}

// singleOutcome is the callback with --sync. It also signals the outcome to awaitOutcome.
func (t *topicTally) singleOutcome(ack omnibus.Ack, err error) {
	t.outcome(ack, err)
	t.job.tally.single <- struct{}{}
}

// failed counts a failed record, prints its error and writes it to the dead-letter file.
func (t *topicTally) failed(err error) {
	j := t.job
	if j.resumption != nil {
		if j.resumption.stopped() {
			t.left(err)
			return
		}
		defer j.letterKept(err)
	}
	if j.hopeless(err) {
		j.giveUp(fmt.Errorf("every further record would fail like this one: %w", cause(err)))
	}
	if errors.Is(err, omnibus.ErrDeliveryTimeout) {
		j.tally.timeouts.Add(1)
	}
	record, _ := errors.AsType[*omnibus.RecordError](err)
	if record == nil {
		record = &omnibus.RecordError{Topic: t.topic, Err: err}
	}
	if !errors.Is(err, omnibus.ErrTransactionAborted) { // the cause was another record or the end of the input
		j.errors.outcome(record)
	}
	if j.letters != nil {
		j.keep(t.letter(record))
	}
	if record.NotWritten() {
		j.tally.notWritten.Add(1)
	} else {
		j.tally.unknown.Add(1)
	}
}

// letter returns the dead-letter entry of a failed record. It is valid only during the callback, because the producer owns
// the bytes.
func (t *topicTally) letter(err *omnibus.RecordError) *envelope.Failure {
	record, ok := err.Record()
	if !ok {
		record = omnibus.Record{Topic: t.topic}
	}
	origin := t.job.source.Origin(err.Tag)
	return &envelope.Failure{
		Record: record, Raw: !ok, // without its bytes, the record must not look like a tombstone
		File: origin.File, Line: origin.Line, Error: t.job.errors.words.Of(err.Err.Error()), Class: classOf(err),
		Attempts: err.Attempts, InDoubt: !err.NotWritten(),
	}
}

// hopeless reports whether every further record would fail for the same reason. If each record names its own topic, a topic
// without write permission does not affect the others.
func (j *job) hopeless(err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) && j.topic != "" || errors.Is(err, kerr.ClusterAuthorizationFailed) ||
		errors.Is(err, omnibus.ErrHalted)
}

// partition returns the tally of a partition.
func (t *topicTally) partition(number int32) *partitionTally {
	if known := *t.partitions.Load(); int(number) < len(known) && known[number] != nil {
		return known[number]
	}
	t.job.tally.mu.Lock()
	defer t.job.tally.mu.Unlock()
	known := *t.partitions.Load()
	grown := make([]*partitionTally, max(len(known), int(number)+1))
	copy(grown, known)
	if grown[number] == nil {
		grown[number] = &partitionTally{}
	}
	t.partitions.Store(&grown)
	return grown[number]
}

// add counts records with consecutive offsets, beginning at offset. The calls for one partition are sequential, so plain
// loads and stores are enough. A partition's offsets are mostly consecutive, and then add needs only one store.
func (p *partitionTally) add(offset int64, records int) {
	count := p.acked.Load()
	if ahead := offset - int64(count); ahead != p.ahead.Load() || count == 0 {
		p.ahead.Store(ahead)
		if count == 0 {
			p.first.Store(offset)
		}
	}
	p.acked.Store(count + uint64(records))
}

// offsets returns the offsets of the first and the last record, or -1 if the broker does not report them.
func (p *partitionTally) offsets() (first, last int64) {
	if first = p.first.Load(); first < 0 {
		return -1, -1
	}
	return first, int64(p.acked.Load()) - 1 + p.ahead.Load()
}

// told returns the number of outcomes, and how many of them are acknowledgements.
func (t *tally) told() (outcomes, acked uint64) {
	failed := t.failures()
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, topic := range t.mu.topics {
		for _, p := range *topic.partitions.Load() {
			if p != nil {
				acked += p.acked.Load()
			}
		}
	}
	return acked + failed, acked
}

// failures returns the number of failed records.
func (t *tally) failures() uint64 { return t.notWritten.Load() + t.unknown.Load() }

// await waits until the number of outcomes reaches accepted. It returns false if ctx ends first. The producer may know an
// outcome before it is counted here, because a callback can block on a standard output that nobody reads.
func (t *tally) await(ctx context.Context, accepted uint64) bool {
	ticker := time.NewTicker(awaitPoll)
	defer ticker.Stop()
	for {
		if outcomes, _ := t.told(); outcomes >= accepted {
			return true
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return false
		}
	}
}

// partitions returns the summary of each partition, sorted by topic and number.
func (t *tally) partitions() []PartitionSummary {
	t.mu.Lock()
	defer t.mu.Unlock()
	list := []PartitionSummary{}
	for _, topic := range t.mu.topics {
		for number, p := range *topic.partitions.Load() {
			if p == nil {
				continue
			}
			first, last := p.offsets()
			list = append(list, PartitionSummary{
				Topic: topic.topic, Partition: int32(number), Acked: p.acked.Load(), FirstOffset: first, LastOffset: last,
			})
		}
	}
	slices.SortFunc(list, func(a, b PartitionSummary) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return list
}

// topics returns the sorted names of the topics that records were sent to.
func (t *tally) topics() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	var names []string
	for _, topic := range t.mu.topics {
		names = append(names, topic.topic)
	}
	slices.Sort(names)
	return names
}
