package feed

import (
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/resume"
)

func TestProgress_ReleasesOnlyWhatTheMarksCountAsFinished(t *testing.T) {
	const first, last, next = 10, 19, 100 // a segment, and the position of the reader
	for name, test := range map[string]struct {
		mark        resume.Mark
		last, acked uint64
		open        int64
		begin       uint64
		finished    bool
	}{
		"the mark is past all records":       {resume.Mark{From: 16}, 15, 15, 0, next, true},
		"the mark lags behind an ack":        {resume.Mark{From: 12}, 15, 15, 0, 12, false},
		"an ack comes before last is set":    {resume.Mark{From: 12}, 11, 15, 0, 12, false},
		"the partition has no saved mark":    {resume.Mark{}, 15, 15, 0, 0, false},
		"only earlier records wait":          {resume.Mark{From: 3}, 5, 2, 2, 3, true},
		"only later records wait":            {resume.Mark{From: 20}, 25, 19, 2, 20, true},
		"the last record is kept":            {resume.Mark{From: 12, Kept: []uint64{15}}, 15, 11, 0, next, true},
		"an ack before a kept record lags":   {resume.Mark{From: 12, Kept: []uint64{15}}, 15, 13, 0, 12, false},
		"a record before a kept one is open": {resume.Mark{From: 12, Kept: []uint64{15}}, 15, 11, 1, 12, false},
		"a rejection is not saved":           {resume.Mark{From: 12}, 15, 11, 0, 12, false},
		"a rejected record is not kept":      {resume.Mark{From: 16, Refused: []uint64{13}}, 15, 15, 0, 13, false},
	} {
		p, partition := newProgress(next), new(partitionState)
		p.mu.partitions[broker.TopicPartition{Topic: "t"}] = partition
		partition.last.Store(test.last)
		partition.acked.Store(test.acked)
		partition.open.Store(test.open)
		marks := &resume.Marks{Topics: map[string]resume.TopicMarks{"t": {Of: map[int32]resume.Mark{0: test.mark}}}}
		if begin, finished := p.begin(marks), p.finished(marks, first, last); begin != test.begin || finished != test.finished {
			t.Errorf("%s: begin %d, finished %v; want %d, %v", name, begin, finished, test.begin, test.finished)
		}
	}
}
