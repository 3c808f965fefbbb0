package forwarder

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/syserr"
)

// load returns the checkpoints that earlier sessions saved.
func (f *Forwarder) load() (checkpoint.Checkpoint, error) {
	if last := f.checkpointer.Load(); last != nil && f.Spills() { // older checkpoints may refer to records that were already released
		return last.Checkpoint(), nil
	}
	cp, err := checkpoint.Parse(f.Queue.Marks())
	if err != nil {
		return cp, fmt.Errorf("Config.Journal: its marks: %w", err)
	}
	cp.OwnTimestamps = true // a record may have waited for days
	cp.Done = cmp.Or(cp.Done, f.Queue.Oldest())
	f.forgetLost(&cp)
	return cp, nil
}

// forgetLost removes refused records from the checkpoints that are not in the queue. They were never written to disk, so they
// can no longer be stored.
func (f *Forwarder) forgetLost(cp *checkpoint.Checkpoint) {
	for _, topic := range cp.Topics {
		for partition, m := range topic.Of {
			m.Refused = slices.DeleteFunc(m.Refused, func(position uint64) bool { return !f.Queue.Has(position) })
			topic.Of[partition] = m
		}
	}
}

// save stores the checkpoints durably, and removes the records that are no longer needed. atEnd means that the forwarder has ended.
func (f *Forwarder) save(cp checkpoint.Checkpoint, atEnd bool) error {
	begin := f.release(&cp)
	cp.Done, cp.Volatile, cp.GivenTimestamps = begin, f.Spills(), f.disk != nil && f.clock.given.Load()
	f.lookForMissing(&cp, atEnd)
	text, err := cp.Encode()
	if err != nil {
		return err
	}
	if err := f.Queue.Save(text, begin); err != nil {
		return err
	}
	f.room.make()
	return nil
}

// savePause is the pause between two attempts to save checkpoints on a full disk.
const savePause = 250 * time.Millisecond

// save calls Forwarder.save, and retries while the disk is full. Records that do not depend on the checkpoints are sent in
// the meantime.
func (s *session) save(cp checkpoint.Checkpoint) error {
	for {
		err := s.Forwarder.save(cp, false)
		if !syserr.DiskFull(err) {
			return err
		}
		s.Logger.Warn("how far the journal was sent cannot be saved, which some of its records wait for", "err", err)
		select {
		case <-time.After(savePause):
		case <-s.ending:
			return err
		case <-s.life.Done():
			return err
		}
	}
}

// missingAfter is how long a record before the checkpoints may lack an outcome until it counts as missing.
const missingAfter = 3 * time.Second

// missing has the records that were skipped: they are before the checkpoints, but never had an outcome. This can only be
// caused by a bug in omnibus. The queue keeps them, and later processes do not assume that they were sent.
type missing struct {
	sync.Mutex
	first     uint64 // the first record without an outcome at the last check
	since     time.Time
	positions []uint64 // nil until they were reported
}

// Missing returns the positions of the records that were skipped, by this process or by earlier ones.
func (f *Forwarder) Missing() []uint64 {
	missing := f.Queue.Missing()
	if len(f.lost) == 0 {
		return missing
	}
	missing = slices.Concat(f.lost, missing)
	slices.Sort(missing)
	return slices.Compact(missing)
}

// lookForMissing logs skipped records and adds them to the checkpoints. atEnd means that no record is in flight any more.
func (f *Forwarder) lookForMissing(cp *checkpoint.Checkpoint, atEnd bool) {
	m := &f.missing
	m.Lock()
	defer m.Unlock()
	positions := f.Missing()
	switch {
	case len(positions) == 0:
		m.first, m.positions = 0, nil
	case positions[0] != m.first:
		m.first, m.since = positions[0], time.Now()
	}
	if len(positions) > 0 && (atEnd || time.Since(m.since) > missingAfter) {
		if m.positions == nil {
			f.Logger.Error("records of the journal were passed over, by a fault that should be reported: they are kept, and omnibus journal export has them",
				"records", len(positions), "topics", f.topicsOf(positions), "first", positions[0])
		}
		m.positions = positions
	}
	cp.Missing = m.positions
}

// SaveMissing saves the positions of skipped records after the forwarder has ended.
func (f *Forwarder) SaveMissing() error {
	if len(f.Missing()) == 0 {
		return nil
	}
	return f.save(f.checkpointer.Load().Checkpoint(), true)
}

// topicsOf returns the number of records at the given positions, by topic.
func (f *Forwarder) topicsOf(positions []uint64) map[string]int {
	topics := make(map[string]int)
	reader := f.Queue.ReadFrom(positions[0])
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

// room lets callers wait until a segment of the queue is removed.
type room struct {
	sync.Mutex
	made chan struct{}
}

// Room returns a channel that is closed when records have been removed from the queue.
func (f *Forwarder) Room() <-chan struct{} {
	r := &f.room
	r.Lock()
	defer r.Unlock()
	if r.made == nil {
		r.made = make(chan struct{})
	}
	return r.made
}

func (r *room) make() {
	r.Lock()
	defer r.Unlock()
	if r.made != nil {
		close(r.made)
		r.made = nil
	}
}
