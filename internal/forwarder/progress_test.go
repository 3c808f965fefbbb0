package forwarder

import (
	"errors"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// countedSource has records at the positions from 1 to last.
type countedSource struct {
	Source
	last uint64
}

func (q countedSource) Count(from uint64) int64  { return int64(q.last + 1 - from) }
func (countedSource) MissingPositions() []uint64 { return nil }

// The reader is held where it waits for the checkpointer's lock, after it has read all records and passed on none.
func TestPendingRecords_IncludesRecordsWhileTheReaderPublishesThem(t *testing.T) {
	const records = 40
	newCheckpointer := func() *checkpoint.Checkpointer {
		l := checkpoint.NewCheckpointer(checkpoint.Checkpoint{}, func(checkpoint.Checkpoint) error { return nil })
		t.Cleanup(l.Close)
		return l
	}
	f := &Forwarder{Config: Config{Source: countedSource{last: records}}}
	s := &session{Forwarder: f, progress: newProgress(1), checkpointer: newCheckpointer()}
	f.sent.Store(s.progress)
	f.checkpointer.Store(newCheckpointer()) // another one, so that PendingRecords is not held too
	reader := &sourceReader{session: s, next: records + 1, skipped: records}

	s.checkpointer.Stop(errors.New("OnStop calls at once, with the lock held"))
	s.checkpointer.OnStop(func(error) {
		go reader.updateProgress()
		testutil.Eventually(t, "the records count as read", func() bool { return s.progress.read.Load() > records })
		if got := f.PendingRecords(); got != records {
			t.Errorf("%d records are pending, want %d", got, records)
		}
	})
}

func TestProgress_ReleasesOnlyWhatTheMarksCountAsFinished(t *testing.T) {
	const first, last, next = 10, 19, 100 // a segment, and the position of the reader
	for name, test := range map[string]struct {
		mark        checkpoint.PartitionCheckpoint
		last, acked uint64
		open        int64
		begin       uint64
		finished    bool
	}{
		"the mark is past all records":       {checkpoint.PartitionCheckpoint{From: 16}, 15, 15, 0, next, true},
		"the mark lags behind an ack":        {checkpoint.PartitionCheckpoint{From: 12}, 15, 15, 0, 12, false},
		"an ack comes before last is set":    {checkpoint.PartitionCheckpoint{From: 12}, 11, 15, 0, 12, false},
		"the partition has no saved mark":    {checkpoint.PartitionCheckpoint{}, 15, 15, 0, 0, false},
		"only earlier records wait":          {checkpoint.PartitionCheckpoint{From: 3}, 5, 2, 2, 3, true},
		"only later records wait":            {checkpoint.PartitionCheckpoint{From: 20}, 25, 19, 2, 20, true},
		"the last record is kept":            {checkpoint.PartitionCheckpoint{From: 12, DeadLettered: []uint64{15}}, 15, 11, 0, next, true},
		"an ack before a kept record lags":   {checkpoint.PartitionCheckpoint{From: 12, DeadLettered: []uint64{15}}, 15, 13, 0, 12, false},
		"a record before a kept one is open": {checkpoint.PartitionCheckpoint{From: 12, DeadLettered: []uint64{15}}, 15, 11, 1, 12, false},
		"a rejection is not saved":           {checkpoint.PartitionCheckpoint{From: 12}, 15, 11, 0, 12, false},
		"a rejected record is not kept":      {checkpoint.PartitionCheckpoint{From: 16, Rejected: []uint64{13}}, 15, 15, 0, 13, false},
	} {
		p, partition := newProgress(next), new(partitionState)
		p.mu.partitions[broker.TopicPartition{Topic: "t"}] = partition
		partition.last.Store(test.last)
		partition.acked.Store(test.acked)
		partition.open.Store(test.open)
		cp := &checkpoint.Checkpoint{Topics: map[string]checkpoint.TopicCheckpoint{"t": {ByPartition: map[int32]checkpoint.PartitionCheckpoint{0: test.mark}}}}
		if begin, finished := p.FirstNeededPosition(cp), p.AllFinished(cp, first, last); begin != test.begin || finished != test.finished {
			t.Errorf("%s: begin %d, finished %v; want %d, %v", name, begin, finished, test.begin, test.finished)
		}
	}
}
