package produce

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

// idleRun is a run without any input, and its sink.
type idleRun struct {
	*producerSink
	run *run
}

func idle(stderr io.Writer) idleRun {
	w := &options{Flags: Flags{OnBadInput: onBadFail, Summary: summaryText}}
	b, _ := newBuilder(w, &cli.Factory{IO: &cli.IO{Err: stderr}})
	b.ledger.errors.origin = inFile("here")

	j := idleRun{producerSink: b.newProducerSink()}
	j.run = b.sendStream(j.producerSink)
	readFrom(j, new(input.Reader))
	return j
}

// readFrom gives an idle run its input.
func readFrom(j idleRun, reader *input.Reader) *streamSource {
	source := j.run.source.(*streamSource)
	source.topic = j.to.topic
	source.use(reader)
	return source
}

// transferAll sends the input of a run whose sink is open.
func transferAll(t *testing.T, r *run) *Summary {
	t.Helper()
	summary, err := r.summarize(t.Context(), r.transfer(t.Context()))
	if err != nil {
		t.Fatal(err)
	}
	return summary
}

// ackOne counts one acknowledged record.
func ackOne(j idleRun) { j.outcomes.addBatch(omnibus.BatchOutcome{Topic: "orders", Records: 1}) }

func TestABatchCountsLikeItsRecords(t *testing.T) {
	j := idle(&bytes.Buffer{})
	for _, batch := range []omnibus.BatchOutcome{
		{Offset: 5, Records: 3}, {Offset: 8, Records: 2}, {Offset: -1, Records: 7, Err: errors.New("lost")}, {Offset: 20, Records: 10},
	} {
		j.outcomes.addBatch(batch)
	}
	j.onFailure(&omnibus.RecordError{Err: errors.New("lost")})
	j.onFailure(&omnibus.RecordError{Err: omnibus.ErrDeliveryTimeout})
	if got, want := j.outcomes.partitions(), []PartitionSummary{{"", 0, 15, 5, 29}}; !slices.Equal(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
	if got, want := j.outcomes.counts(), (outcomeCounts{acked: 15, unknown: 2, timeouts: 1}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}

func TestPartitionsAreListedByTopicAndNumber(t *testing.T) {
	j := idle(&bytes.Buffer{})
	for _, topic := range []string{"b", "a"} {
		for _, partition := range []int32{7, 2} {
			j.outcomes.addBatch(omnibus.BatchOutcome{Topic: topic, Partition: partition, Offset: -1, Records: 2})
		}
	}
	want := []PartitionSummary{{"a", 2, 2, -1, -1}, {"a", 7, 2, -1, -1}, {"b", 2, 2, -1, -1}, {"b", 7, 2, -1, -1}}
	got := j.outcomes.partitions()
	if len(got) != len(want) {
		t.Fatalf("%+v, want %+v", got, want)
	}
	for i := range want {
		if got[i] != want[i] {
			t.Errorf("partition %d is %+v, want %+v", i, got[i], want[i])
		}
	}
}

func TestAFailureThatAllRecordsWouldShareStopsTheReading(t *testing.T) {
	for _, test := range []struct {
		err   error
		topic string // of all records
		stop  bool
	}{
		{&omnibus.BrokerError{Code: 29}, "orders", true},
		{&omnibus.BrokerError{Code: 29}, "", false},
		{&omnibus.BrokerError{Code: 31}, "", true},
		{omnibus.ErrHalted, "", true},
		{omnibus.ErrDeliveryTimeout, "orders", false},
	} {
		j := idle(&bytes.Buffer{})
		j.to.topic = test.topic
		reading, giveUp := context.WithCancelCause(t.Context())
		defer giveUp(nil)
		j.ledger.abort = giveUp
		j.onFailure(&omnibus.RecordError{Err: test.err})
		if stopped := reading.Err() != nil; stopped != test.stop {
			t.Errorf("%v: stopped %v, want %v", test.err, stopped, test.stop)
		}
	}
}

func TestAwaitEndsWithTheLastOutcomeOrWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := idle(&bytes.Buffer{})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		time.AfterFunc(500*time.Millisecond, func() { ackOne(j) })
		if !j.outcomes.await(ctx, 1) || ctx.Err() != nil {
			t.Error("one outcome was not waited for, or for too long")
		}
		if j.outcomes.await(ctx, 2) || ctx.Err() == nil {
			t.Error("an outcome that nobody told was counted")
		}
	})
}
