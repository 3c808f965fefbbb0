package feed

import (
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/resume"
)

// missingAfter is how long a record before the marks may lack an outcome until it counts as missing.
const missingAfter = 3 * time.Second

// missing has the records that were skipped: they are before the marks, but never had an outcome. This can only be
// caused by a bug in omnibus. The queue keeps them, and later processes do not assume that they were sent.
type missing struct {
	first     uint64 // the first record without an outcome at the last check
	since     time.Time
	positions []uint64 // nil until they were reported
}

// Missing returns the positions of the records that were skipped, by this process or by earlier ones.
func (f *Feed) Missing() []uint64 {
	missing := f.queue.Missing()
	if len(f.lost) == 0 {
		return missing
	}
	missing = slices.Concat(f.lost, missing)
	slices.Sort(missing)
	return slices.Compact(missing)
}

// lookForMissing logs skipped records and adds them to the marks. atEnd means that no record is in flight any more.
func (f *Feed) lookForMissing(marks *resume.Marks, atEnd bool) {
	f.missing.Lock()
	defer f.missing.Unlock()
	m := &f.missing.missing
	positions := f.Missing()
	switch {
	case len(positions) == 0:
		*m = missing{}
	case positions[0] != m.first:
		m.first, m.since = positions[0], time.Now()
	}
	if len(positions) > 0 && (atEnd || time.Since(m.since) > missingAfter) {
		if m.positions == nil {
			f.log.Error("records of the journal were passed over, by a fault that should be reported: they are kept, and omnibus journal export has them",
				"records", len(positions), "topics", f.topicsOf(positions), "first", positions[0])
		}
		m.positions = positions
	}
	marks.Missing = m.positions
}

// SaveMissing saves the positions of skipped records when the producer is closed.
func (f *Feed) SaveMissing() error {
	if len(f.Missing()) == 0 {
		return nil
	}
	return f.save(f.ledger.Load().Marks())
}

// topicsOf returns the number of records at the given positions, by topic.
func (f *Feed) topicsOf(positions []uint64) map[string]int {
	topics := make(map[string]int)
	reader := f.queue.ReadFrom(positions[0])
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
