package omnibus

import (
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/resume"
)

// missingAfter is how long a record before the marks may lack an outcome until it counts as missing.
const missingAfter = 3 * time.Second

// missing has the records that were skipped: they are before the marks, but never had an outcome. This can only be
// caused by a bug in this package. The queue keeps them, and later processes do not assume that they were sent.
type missing struct {
	first     uint64 // the first record without an outcome at the last check
	since     time.Time
	positions []uint64 // nil until they were reported
}

// kept is called when a refused record has been stored with the refused records.
func (j *journaled) kept(position uint64) {
	j.settled(position)
	j.ledger.Load().Kept(position) // the ledger may be that of the next inner producer, if earlier callbacks took long
}

// settled is called when a record has its final outcome, so that the queue may remove it.
func (j *journaled) settled(position uint64) {
	j.queue.Tally().Settle(1, func(int) uint64 { return position })
}

// passedOver returns the positions of the records that were skipped, by this process or by earlier ones.
func (j *journaled) passedOver() []uint64 {
	missing := j.queue.Missing()
	if len(j.lost) == 0 {
		return missing
	}
	missing = slices.Concat(j.lost, missing)
	slices.Sort(missing)
	return slices.Compact(missing)
}

// lookForMissing logs skipped records and adds them to the marks. atEnd means that no record is in flight any more.
func (j *journaled) lookForMissing(marks *resume.Marks, atEnd bool) {
	j.missing.Lock()
	defer j.missing.Unlock()
	m := &j.missing.missing
	positions := j.passedOver()
	switch {
	case len(positions) == 0:
		*m = missing{}
	case positions[0] != m.first:
		m.first, m.since = positions[0], time.Now()
	}
	if len(positions) > 0 && (atEnd || time.Since(m.since) > missingAfter) {
		if m.positions == nil {
			j.producer.log.Error("records of the journal were passed over, by a fault that should be reported: they are kept, and omnibus journal export has them",
				"records", len(positions), "topics", j.topicsOf(positions), "first", positions[0])
		}
		m.positions = positions
	}
	marks.Missing = m.positions
}

// saveMissing saves the positions of skipped records when the producer is closed.
func (j *journaled) saveMissing() error {
	if len(j.passedOver()) == 0 {
		return nil
	}
	return j.save(j.ledger.Load().Marks())
}

// topicsOf returns the number of records at the given positions, by topic.
func (j *journaled) topicsOf(positions []uint64) map[string]int {
	topics := make(map[string]int)
	reader := j.queue.ReadFrom(positions[0])
	for {
		record, position, ok, err := reader.TryNext()
		if !ok || err != nil || position > positions[len(positions)-1] {
			return topics
		}
		if _, missing := slices.BinarySearch(positions, position); missing {
			topics[record.Topic]++
		}
	}
}
