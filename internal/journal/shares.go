package journal

import (
	"maps"

	"github.com/omnibus-kafka/omnibus/internal/fairshare"
)

// With Options.SharedByTopics, no topic may fill the log: see package fairshare. The rule matters only in a log that is nearly full, so
// appends count nothing. Instead CountTopics reads the segments of a log that is more than half full. Bytes that it has not counted
// yet may be any topic's, and count against each.

// topicCounts says whose records a segment has. It is replaced, never changed.
type topicCounts struct {
	last    uint64           // the last position that is counted
	bytes   int64            // the segment's size at that position
	weights map[string]int64 // the sizes of each topic's records; frames and notes are shared out in proportion
	total   int64            // the sum of weights
}

// bytesOfOthers returns the counted bytes that are not a topic's.
func (c *topicCounts) bytesOfOthers(topic string) int64 {
	if c.total == 0 {
		return 0
	}
	share := float64(c.total-c.weights[topic]) / float64(c.total)
	return int64(share * float64(c.bytes))
}

// isCrowdedLocked reports whether the log is so full that some topic might have no room for size bytes.
func (l *Log) isCrowdedLocked(size int64) bool {
	limit := l.options.BytesMax
	return l.options.SharedByTopics && limit > 0 && !fairshare.Allows(l.mu.bytes, size, limit-l.mu.bytes)
}

// isNearlyFullLocked reports whether the log is as full as a stuck topic leaves it.
func (l *Log) isNearlyFullLocked() bool {
	return l.options.SharedByTopics && l.options.BytesMax > 0 && l.mu.bytes > l.options.BytesMax/8*7
}

// checkSharesLocked returns an error if a topic of the group would hold more than its share.
func (l *Log) checkSharesLocked(g RecordGroup, size int64) *FullError {
	for i := range g.Records {
		topic := g.Records[i].Topic
		if i > 0 && topic == g.Records[i-1].Topic {
			continue
		}

		held := l.mu.bytes
		for _, s := range l.mu.segments {
			held -= s.topics.bytesOfOthers(topic)
		}
		if !fairshare.Allows(held, size, l.options.BytesMax-l.mu.bytes) {
			return &FullError{Bytes: l.mu.bytes, BytesMax: l.options.BytesMax, Needed: size, Topic: topic}
		}
	}
	return nil
}

// needsCountsLocked reports whether the log is full enough for CountTopics.
func (l *Log) needsCountsLocked() bool {
	return l.options.SharedByTopics && l.options.BytesMax > 0 && l.mu.bytes > l.options.BytesMax/2
}

// CountsWanted returns a channel that receives a value when CountTopics may have work.
func (l *Log) CountsWanted() <-chan struct{} { return l.countsWanted }

// CountTopics reads the records that are not counted yet, and reports whether there were any. Only one goroutine at a time may call it.
func (l *Log) CountTopics() (counted bool, err error) {
	for _, part := range l.uncountedParts() {
		if err := l.countPart(&part); err != nil {
			return counted, err
		}

		l.mu.Lock()
		part.segment.topics = part.counts
		l.mu.Unlock()
		counted = true
	}
	return counted, nil
}

// uncountedPart is a segment's records from a position up to counts.last.
type uncountedPart struct {
	segment *segment
	from    uint64
	counts  topicCounts // still with the weights of the records before from
}

func (l *Log) uncountedParts() (parts []uncountedPart) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.needsCountsLocked() {
		return nil
	}

	for _, s := range l.mu.segments {
		from := max(s.first, s.topics.last+1)
		if from <= s.last {
			counts := topicCounts{last: s.last, bytes: s.bytes, weights: s.topics.weights, total: s.topics.total}
			parts = append(parts, uncountedPart{s, from, counts})
		}
	}
	return parts
}

// countPart adds the records of a part to its counts.
func (l *Log) countPart(part *uncountedPart) error {
	weights := make(map[string]int64)
	maps.Copy(weights, part.counts.weights)
	part.counts.weights = weights

	reader := l.Reader(part.from)
	defer reader.Seek(0) // releases its block
	for {
		r, position, ok, err := reader.TryNext()
		if !ok || position > part.counts.last {
			return err
		}

		size, _ := maxEncodedSize(r) // the record was accepted
		weights[r.Topic] += int64(size)
		part.counts.total += int64(size)
	}
}
