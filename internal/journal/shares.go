package journal

import (
	"maps"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/fairshare"
)

// With Options.SharedByTopics, no topic may fill the log: see package fairshare. The rule matters only in a log that is nearly full, so
// appends count nothing. Instead CountTopics reads the segments of a log that is more than half full. Bytes that it has not counted
// yet may be any topic's, and count against each. A record that gets its outcome soon counts against none from then on: until its
// space is freed, seconds pass, in which a healthy topic writes more than it may hold.

const (
	// These define the fairshare.Rule. Together they leave nine tenths of the log to a topic that is alone.
	shareFactor    = 18
	reserveDivisor = 20
	// The outcomes of the log's last recentMax records are awaited for recentTime. Others count until they are dropped.
	recentMax  = 1 << 14
	recentTime = 5 * time.Second
	// A topic has used up its room if it cannot grow by a part of what it holds, within these limits. Its last record may have been large.
	growthDivisor  = 16
	growthBytesMin = 4 << 10
	growthBytesMax = 1 << 20
)

// topicCounts says whose records a segment has. It is replaced, never changed.
type topicCounts struct {
	last    uint64           // the last position that is counted
	bytes   int64            // the segment's size at that position
	weights map[string]int64 // the sizes of each topic's unfinished records; frames and notes are shared out in proportion
	total   int64            // the sizes of all records
	recent  []recentRecord   // those in weights whose outcomes are awaited, the oldest first
}

type recentRecord struct {
	position  uint64
	topic     string
	size      int64
	countedAt time.Time
}

// bytesOfOthers returns the counted bytes that are not a topic's.
func (c *topicCounts) bytesOfOthers(topic string) int64 {
	if c.total == 0 {
		return c.bytes
	}
	share := float64(c.total-c.weights[topic]) / float64(c.total)
	return int64(share * float64(c.bytes))
}

// hasShares reports whether the log has a limit that its topics share.
func (l *Log) hasShares() bool { return l.options.SharedByTopics && l.options.BytesMax > 0 }

// isCrowdedLocked reports whether the log is so full that some topic might have no room for size bytes.
func (l *Log) isCrowdedLocked(size int64) bool {
	return l.hasShares() && !l.allowsLocked(l.mu.bytes, size)
}

// allowsLocked reports whether a topic that holds some bytes may add size bytes.
func (l *Log) allowsLocked(held, size int64) bool {
	limit := l.options.BytesMax
	rule := fairshare.Rule{Factor: shareFactor, ReserveBytes: limit / reserveDivisor}
	return rule.Allows(held, size, limit-l.mu.bytes)
}

// heldLocked returns the bytes that count against a topic.
func (l *Log) heldLocked(topic string) int64 {
	held := l.mu.bytes
	for _, s := range l.mu.segments {
		held -= s.topics.bytesOfOthers(topic)
	}
	return held
}

// isNearlyFullLocked reports whether the log is as full as a stuck topic leaves it.
func (l *Log) isNearlyFullLocked() bool {
	return l.hasShares() && l.mu.bytes > l.options.BytesMax/8*7
}

// checkSharesLocked returns an error if a topic of the group would hold more than its share.
func (l *Log) checkSharesLocked(g RecordGroup, size int64) *FullError {
	for i := range g.Records {
		topic := g.Records[i].Topic
		if i > 0 && topic == g.Records[i-1].Topic {
			continue
		}

		if !l.allowsLocked(l.heldLocked(topic), size) {
			wake(l.countsWanted) // some of its records may have got their outcomes
			return &FullError{Bytes: l.mu.bytes, BytesMax: l.options.BytesMax, Needed: size, Topic: topic}
		}
	}
	return nil
}

// FullTopics returns an error for each topic that has records in the log, and has used up its room.
func (l *Log) FullTopics() (full []*FullError) {
	l.mu.Lock()
	defer l.mu.Unlock()

	growthBound := min(l.mu.bytes/growthDivisor, growthBytesMax) + growthBytesMin
	if !l.isCrowdedLocked(growthBound) {
		return nil
	}

	holdings := make(map[string]int64)
	for _, s := range l.mu.segments {
		for topic := range s.topics.weights {
			holdings[topic] += s.topics.bytes - s.topics.bytesOfOthers(topic)
		}
	}

	for topic, held := range holdings {
		growth := min(max(held/growthDivisor, growthBytesMin), growthBytesMax)
		if held > 0 && !l.allowsLocked(held, growth) {
			full = append(full, &FullError{Bytes: l.mu.bytes, BytesMax: l.options.BytesMax, Needed: growth, Topic: topic})
		}
	}
	return full
}

// BytesMax returns Options.BytesMax.
func (l *Log) BytesMax() int64 { return l.options.BytesMax }

// needsCountsLocked reports whether the log is full enough for CountTopics.
func (l *Log) needsCountsLocked() bool {
	return l.hasShares() && l.mu.bytes > l.options.BytesMax/2
}

// CountsWanted returns a channel that receives a value when CountTopics may have work.
func (l *Log) CountsWanted() <-chan struct{} { return l.countsWanted }

// CountTopics counts new records and outcomes, and reports whether there could be any. Only one goroutine at a time may call it.
func (l *Log) CountTopics() (counted bool, err error) {
	for _, part := range l.uncountedParts() {
		if err := l.countPart(&part); err != nil {
			return counted, err
		}

		l.mu.Lock()
		part.segment.topics = part.topicCounts
		l.mu.Unlock()
		counted = true
	}
	return counted, nil
}

// uncountedPart is a segment's records from a position up to the counter's last.
type uncountedPart struct {
	segment *segment
	from    uint64
	*topicCounter
}

func (l *Log) uncountedParts() (parts []uncountedPart) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.needsCountsLocked() {
		return nil
	}

	for _, s := range l.mu.segments {
		from := max(s.first, s.topics.last+1)
		isUpToDate := from > s.last && s.bytes == s.topics.bytes && len(s.topics.recent) == 0
		if isUpToDate {
			continue
		}

		counter := l.newCounterLocked(s.topics)
		counter.last = s.last
		counter.bytes = s.bytes
		parts = append(parts, uncountedPart{s, from, counter})
	}
	return parts
}

// countPart brings the counts of a part up to date.
func (l *Log) countPart(part *uncountedPart) error {
	part.subtractFinished()

	reader := l.Reader(part.from)
	defer reader.Seek(0) // releases its block
	for next := part.from; next <= part.last; {
		r, position, ok, err := reader.TryNext()
		if !ok || position > part.last {
			return err
		}
		part.add(position, r)
		next = position + 1
	}
	return nil
}

// topicCounter makes new topicCounts.
type topicCounter struct {
	topicCounts
	completed    *CompletedSet
	proven, next uint64 // as in the log when the count began
	began        time.Time
}

// newCounterLocked returns a counter that continues earlier counts.
func (l *Log) newCounterLocked(earlier topicCounts) *topicCounter {
	c := &topicCounter{topicCounts: earlier, completed: &l.completed, proven: l.mu.proven, next: l.mu.next, began: time.Now()}
	c.weights = make(map[string]int64)
	maps.Copy(c.weights, earlier.weights)
	return c
}

func (c *topicCounter) isFinished(position uint64) bool {
	return position < c.proven || c.completed.Has(position)
}

func (c *topicCounter) isRecent(position uint64) bool { return c.next-position <= recentMax }

// subtractFinished takes the recent records that have got their outcomes from their topics.
func (c *topicCounter) subtractFinished() {
	var awaited []recentRecord
	for _, r := range c.recent {
		if c.isFinished(r.position) {
			c.weights[r.topic] -= r.size
		} else if c.isRecent(r.position) && c.began.Sub(r.countedAt) < recentTime {
			awaited = append(awaited, r)
		}
	}
	c.recent = awaited
}

func (c *topicCounter) add(position uint64, r *Record) {
	size, _ := maxEncodedSize(r) // the record was accepted
	c.total += int64(size)
	if c.isFinished(position) {
		return
	}

	c.weights[r.Topic] += int64(size)
	if c.isRecent(position) {
		c.recent = append(c.recent, recentRecord{position, r.Topic, int64(size), c.began})
	}
}
