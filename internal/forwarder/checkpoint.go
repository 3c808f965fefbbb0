package forwarder

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/ratelog"
)

// loadCheckpoint returns the checkpoints that earlier sessions saved.
func (f *Forwarder) loadCheckpoint() (checkpoint.Checkpoint, error) {
	if last := f.checkpointer.Load(); last != nil && f.traits.Volatile { // older checkpoints may refer to records that were already released
		return last.Checkpoint(), nil
	}

	cp, err := checkpoint.Parse(f.Source.Checkpoint())
	if err != nil {
		return cp, fmt.Errorf("Config.Journal: its checkpoint: %w", err)
	}

	cp.OwnTimestamps = true // a record may have waited for days
	cp.Done = cmp.Or(cp.Done, f.Source.State().Oldest)
	f.dropLostRejections(&cp)
	return cp, nil
}

// dropLostRejections removes rejected records from the checkpoints that are not in the source. They were never written to disk, so they
// can no longer be stored.
func (f *Forwarder) dropLostRejections(cp *checkpoint.Checkpoint) {
	for _, topic := range cp.Topics {
		for partition, m := range topic.ByPartition {
			m.Rejected = slices.DeleteFunc(m.Rejected, func(position uint64) bool { return !f.Source.Has(position) })
			topic.ByPartition[partition] = m
		}
	}
}

// saveCheckpoint stores the checkpoints durably, and removes the records that are no longer needed. atEnd means that the forwarder has ended.
func (f *Forwarder) saveCheckpoint(cp checkpoint.Checkpoint, atEnd bool) error {
	cp.Done = f.sent.Load().FirstNeededPosition(&cp)
	cp.Volatile = f.traits.Volatile
	f.recordMissing(&cp, atEnd)
	return f.Source.Save(cp)
}

// missingAfter is how long a record before the checkpoints may lack an outcome until it counts as missing.
const missingAfter = 3 * time.Second

// missingRecords has the records that were skipped: they are before the checkpoints, but never had an outcome. This can only be
// caused by a bug in omnibus. The source keeps them, and later processes do not assume that they were sent.
type missingRecords struct {
	sync.Mutex
	first     uint64 // the first record without an outcome at the last check
	since     time.Time
	positions []uint64 // nil until they were reported
}

// MissingPositions returns the positions of the records that were skipped, by this process or by earlier ones.
func (f *Forwarder) MissingPositions() []uint64 {
	missing := f.Source.MissingPositions()
	if len(f.lost) == 0 {
		return missing
	}

	missing = slices.Concat(f.lost, missing)
	slices.Sort(missing)
	return slices.Compact(missing)
}

// recordMissing logs skipped records and adds them to the checkpoints. atEnd means that no record is in flight any more.
func (f *Forwarder) recordMissing(cp *checkpoint.Checkpoint, atEnd bool) {
	m := &f.missing
	m.Lock()
	defer m.Unlock()

	positions := f.MissingPositions()
	if len(positions) == 0 {
		m.first = 0
		m.positions = nil
		cp.Missing = nil
		return
	}

	if positions[0] != m.first {
		m.first = positions[0]
		m.since = time.Now()
	}

	if atEnd || time.Since(m.since) > missingAfter {
		if m.positions == nil {
			f.Logger.Error("records of the journal were skipped because of a bug, please report it: they are kept, and omnibus journal export prints them",
				"records", len(positions), "topics", f.countByTopic(positions), "first", positions[0])
		}
		m.positions = positions
	}
	cp.Missing = m.positions
}

// SaveMissing saves the positions of skipped records after the forwarder has ended.
func (f *Forwarder) SaveMissing() error {
	if len(f.MissingPositions()) == 0 {
		return nil
	}
	return f.saveCheckpoint(f.checkpointer.Load().Checkpoint(), true)
}

// countByTopic returns the number of records at the given positions, by topic.
func (f *Forwarder) countByTopic(positions []uint64) map[string]int {
	topics := make(map[string]int)
	reader := f.Source.ReadFrom(positions[0])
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

// warnOfReportedLosses repeats what an earlier process has found, whose log may not have been written.
func (f *Forwarder) warnOfReportedLosses(before *checkpoint.Checkpoint) {
	for _, loss := range before.ReportedLosses() {
		f.Logger.WarnContext(ratelog.Unlimited(), "an earlier run found that Kafka has lost acknowledged records",
			"topic", loss.Topic, "partition", loss.Partition, "from_offset", loss.From, "to_offset", loss.To)
	}
}

// warnOfChangedRule logs if new records are partitioned in another way than those of the last process.
func (f *Forwarder) warnOfChangedRule(before *checkpoint.Checkpoint) {
	for name, topic := range before.Topics {
		if rule := topic.LatestRule(); rule != "" && rule != f.Rule.String() {
			f.Logger.WarnContext(ratelog.Unlimited(), "the partitioner has changed: keys move to other partitions, and lose their order across this change",
				"topic", name, "before", rule, "now", f.Rule.String())
		}
	}
}
