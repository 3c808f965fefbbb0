package consume

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
)

// startPosition is the position at which to begin in each partition.
type startPosition struct {
	from   startKind
	number int64
}

// startKind defines the meaning of a start's number.
type startKind int

const (
	fromEnd       startKind = iota // this number of records before the end
	fromBeginning                  // the first record
	fromOffset                     // this offset
	fromTime                       // the first record at or after this time, in milliseconds since 1970
)

// startPosition returns the start that --from-beginning or --offset defines.
func (o *Options) startPosition() (startPosition, error) {
	if o.FromBeginning {
		return startPosition{from: fromBeginning}, nil
	}
	return parseStart(o.Offset)
}

// parseStart parses beginning, end, N, -N and s@TIME, as in kcat.
func parseStart(text string) (startPosition, error) {
	wrong := fmt.Errorf("--offset is %q, want beginning, end, an offset, -N for the last N records, or s@TIME", text)
	switch text {
	case "", "end":
		return startPosition{}, nil
	case "beginning":
		return startPosition{from: fromBeginning}, nil
	}
	if moment, ok := strings.CutPrefix(text, "s@"); ok {
		if at, err := time.Parse(time.RFC3339, moment); err == nil {
			return startPosition{from: fromTime, number: at.UnixMilli()}, nil
		}
		millis, err := strconv.ParseInt(moment, 10, 64)
		if err != nil || millis < 0 {
			return startPosition{}, fmt.Errorf("--offset is %q, want s@ followed by milliseconds since 1970 or a time such as 2026-11-22T19:00:00Z", text)
		}
		return startPosition{from: fromTime, number: millis}, nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	switch {
	case err != nil:
		return startPosition{}, wrong
	case strings.HasPrefix(text, "-"):
		return startPosition{number: -n}, nil
	}
	return startPosition{from: fromOffset, number: n}, nil
}

// topicOffsets has the offsets of each partition.
type topicOffsets struct {
	cluster *fetch.Cluster
	meta    fetch.Metadata

	firsts     []int64
	stableEnds []int64 // of the committed records
	ends       []int64 // of all records, including open transactions and the records after them
	atTime     []int64 // only for fromTime
}

// lookUpOffsets requests the partitions' offsets.
func lookUpOffsets(ctx context.Context, cluster *fetch.Cluster, o *Options) (_ *topicOffsets, err error) {
	t := &topicOffsets{cluster: cluster}
	topic := cluster.Topic(o.Topic)
	if t.meta, err = topic.Describe(ctx); err != nil {
		return nil, err
	}

	n := t.meta.Partitions()
	if t.firsts, err = topic.Starts(ctx, n); err != nil {
		return nil, err
	}
	if t.stableEnds, err = topic.StableEnds(ctx, n); err != nil {
		return nil, err
	}
	if t.ends, err = topic.Ends(ctx, n); err != nil {
		return nil, err
	}

	start, err := o.startPosition()
	if start.from == fromTime {
		t.atTime, err = topic.OffsetsAt(ctx, n, time.UnixMilli(start.number))
	}
	return t, err
}

// chooseStarts returns the first offset to read in each partition that is to be read.
func (t *topicOffsets) chooseStarts(ctx context.Context, o *Options) (map[int32]int64, error) {
	start, err := o.startPosition()
	if err != nil {
		return nil, err
	}
	partitions, err := o.selectPartitions(t.meta.Partitions())
	if err != nil {
		return nil, err
	}

	starts := make(map[int32]int64)
	for _, partition := range partitions {
		if starts[partition], err = t.startIn(ctx, partition, start); err != nil {
			return nil, err
		}
	}
	return starts, nil
}

func (t *topicOffsets) startIn(ctx context.Context, partition int32, start startPosition) (int64, error) {
	first, end := t.firsts[partition], t.stableEnds[partition]
	switch start.from {
	case fromBeginning:
		return first, nil
	case fromTime:
		return min(t.atTime[partition], end), nil
	case fromOffset:
		if start.number < first || start.number > end {
			return 0, fmt.Errorf("--offset is %d, but partition %d has offsets from %d up to but not including %d: choose one of them, "+
				"or another partition with --partition", start.number, partition, first, end)
		}
		return start.number, nil
	}

	offset, _, err := t.cluster.OffsetOfLast(ctx, t.meta, partition, fetch.Between(first, end), start.number)
	return offset, err
}

// selectPartitions returns the partitions to read, of a topic that has some number.
func (o *Options) selectPartitions(count int) (partitions []int32, _ error) {
	for _, partition := range o.Partitions {
		if partition < 0 || int(partition) >= count {
			return nil, fmt.Errorf("there is no partition %d: the topic has %d, from 0 to %d", partition, count, count-1)
		}
	}
	if len(o.Partitions) > 0 {
		return o.Partitions, nil
	}

	for partition := range int32(count) {
		partitions = append(partitions, partition)
	}
	return partitions, nil
}
