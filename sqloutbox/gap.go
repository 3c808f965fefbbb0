package sqloutbox

import (
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/recovery"
)

// gap is the place of a row that a partition lacks, because the row was moved to the refused ones after it may have been sent.
// Earlier requests, which may still be under way, have the sequences after it. If another row took its sequence, the broker
// would accept these requests after that row. So the next row begins a new epoch. The gap is saved in the transaction that
// moves the row. It is valid until saved marks have another epoch, or begin after the gap: then the epoch that it was noted
// with had no sequence yet. If a partition has several gaps, only the first matters.
type gap struct {
	Topic      string `json:"topic"`
	Partition  int32  `json:"partition"`
	Position   uint64 `json:"position"`
	ProducerID int64  `json:"producer_id"`
	Epoch      int16  `json:"epoch"`
}

func (g *gap) numbers() recovery.ProducerID {
	return recovery.ProducerID{ID: g.ProducerID, Epoch: g.Epoch}
}

// Gap implements journal.Table.
func (q *queue) Gap(topic string, partition int32) uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.mu.gaps) == 0 {
		return 0
	}
	return q.mu.gaps[broker.TopicPartition{Topic: topic, Partition: partition}].Position
}

// noteGap notes that the row at a position is about to be removed from the partition to which it was handed over. It does
// nothing if saved marks show that the partition's sequences do not include the row.
func (q *queue) noteGap(position uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	p, i := q.findLocked(position)
	if p == nil {
		return
	}
	to := p.to[i]
	if to == 0 || position < q.mu.from[to] || q.mu.keeping[position] {
		return
	}
	for in, number := range q.mu.places {
		if number != to {
			continue
		}
		if before, there := q.mu.gaps[in]; !there || position < before.Position {
			numbers := q.mu.numbers[to]
			q.mu.gaps[in], q.mu.unnoted = gap{in.Topic, in.Partition, position, numbers.ID, numbers.Epoch}, true
		}
	}
}

// gapsUnnoted reports whether the table may lack some of the gaps.
func (q *queue) gapsUnnoted() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.mu.unnoted
}

// keepGaps must be called if a transaction with writeMarks has failed.
func (q *queue) keepGaps() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.mu.unnoted = true
}
