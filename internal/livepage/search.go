package livepage

import (
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// foundMax limits the result of a search.
const foundMax = 200

// partitionMatcher returns a function that reports whether a partition matches the text of a search. That is a number, a part of a
// topic's name, or both, as in orders/137 and in Kafka's own spelling, orders-137. Case is ignored.
func partitionMatcher(text string) func(broker.TopicPartition) bool {
	text = strings.ToLower(strings.TrimSpace(text))
	if _, err := strconv.ParseUint(text, 10, 32); err == nil {
		text = "/" + text
	}

	topic, number, hasSlash := strings.Cut(text, "/")
	if dash := strings.LastIndex(text, "-"); dash >= 0 && !hasSlash {
		topic, number = text[:dash], text[dash+1:]
	}

	return func(at broker.TopicPartition) bool {
		name := strings.ToLower(at.Topic)
		if strings.Contains(name, text) { // a dash may also belong to the name
			return true
		}
		return strings.Contains(name, topic) && (number == "" || number == strconv.Itoa(int(at.Partition)))
	}
}

// findPartitions returns the partitions of the last sample that match the text of a search.
func (w *monitor) findPartitions(text string) foundPartitions {
	matches := partitionMatcher(text)
	found := foundPartitions{Partitions: []partitionState{}}

	w.traced.mu.Lock()
	defer w.traced.mu.Unlock()
	for r := range w.allRows() {
		if !matches(r.at) {
			continue
		}
		found.Total++
		if found.Total <= foundMax {
			found.Partitions = append(found.Partitions, r.state(w.rewrite))
		}
	}
	return found
}

// allRows returns a row for each partition of the topics in use, sorted by name. Those without recent records are idle.
func (w *monitor) allRows() iter.Seq[partitionRow] {
	active := make(map[broker.TopicPartition]partitionRow, len(w.rows))
	for _, r := range w.rows {
		active[r.at] = r
	}

	return func(yield func(partitionRow) bool) {
		for _, topic := range slices.Sorted(maps.Keys(w.partitionCounts)) {
			for number := range int32(w.partitionCounts[topic]) {
				at := broker.TopicPartition{Topic: topic, Partition: number}
				r := active[at]
				r.at = at
				if !yield(r) {
					return
				}
			}
		}
	}
}
