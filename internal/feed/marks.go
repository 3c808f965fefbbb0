package feed

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/resume"
)

// marks returns the marks that earlier sessions saved.
func (f *Feed) marks() (resume.Marks, error) {
	if last := f.ledger.Load(); last != nil && f.Spills() { // older marks may refer to records that were already released
		return last.Marks(), nil
	}
	marks, err := resume.ParseMarks(f.Queue.Marks())
	if err != nil {
		return marks, fmt.Errorf("Config.Journal: its marks: %w", err)
	}
	marks.OwnTimestamps = true // a record may have waited for days
	marks.Done = cmp.Or(marks.Done, f.Queue.Oldest())
	f.forgetLost(&marks)
	return marks, nil
}

// forgetLost removes refused records from the marks that are not in the queue. They were never written to disk, so they
// can no longer be stored.
func (f *Feed) forgetLost(marks *resume.Marks) {
	for _, topic := range marks.Topics {
		for partition, m := range topic.Of {
			m.Refused = slices.DeleteFunc(m.Refused, func(position uint64) bool { return !f.Queue.Has(position) })
			topic.Of[partition] = m
		}
	}
}

// save stores the marks durably, and removes the records that are no longer needed. atEnd means that the feed has ended.
func (f *Feed) save(marks resume.Marks, atEnd bool) error {
	begin := f.release(&marks)
	marks.Done, marks.Volatile, marks.GivenTimestamps = begin, f.Spills(), f.disk != nil && f.clock.given.Load()
	f.lookForMissing(&marks, atEnd)
	text, err := marks.Encode()
	if err != nil {
		return err
	}
	if err := f.Queue.Save(text, begin); err != nil {
		return err
	}
	f.room.make()
	return nil
}

// marksPause is the pause between two attempts to save marks on a full disk.
const marksPause = 250 * time.Millisecond

// save calls Feed.save, and retries while the disk is full. Records that do not depend on the marks are sent in
// the meantime.
func (s *session) save(marks resume.Marks) error {
	for {
		err := s.Feed.save(marks, false)
		if !journal.NoRoom(err) {
			return err
		}
		s.Logger.Warn("how far the journal was sent cannot be saved, which some of its records wait for", "err", err)
		select {
		case <-time.After(marksPause):
		case <-s.ending:
			return err
		case <-s.life.Done():
			return err
		}
	}
}

// missingAfter is how long a record before the marks may lack an outcome until it counts as missing.
const missingAfter = 3 * time.Second

// missing has the records that were skipped: they are before the marks, but never had an outcome. This can only be
// caused by a bug in omnibus. The queue keeps them, and later processes do not assume that they were sent.
type missing struct {
	sync.Mutex
	first     uint64 // the first record without an outcome at the last check
	since     time.Time
	positions []uint64 // nil until they were reported
}

// Missing returns the positions of the records that were skipped, by this process or by earlier ones.
func (f *Feed) Missing() []uint64 {
	missing := f.Queue.Missing()
	if len(f.lost) == 0 {
		return missing
	}
	missing = slices.Concat(f.lost, missing)
	slices.Sort(missing)
	return slices.Compact(missing)
}

// lookForMissing logs skipped records and adds them to the marks. atEnd means that no record is in flight any more.
func (f *Feed) lookForMissing(marks *resume.Marks, atEnd bool) {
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
	marks.Missing = m.positions
}

// SaveMissing saves the positions of skipped records after the feed has ended.
func (f *Feed) SaveMissing() error {
	if len(f.Missing()) == 0 {
		return nil
	}
	return f.save(f.ledger.Load().Marks(), true)
}

// topicsOf returns the number of records at the given positions, by topic.
func (f *Feed) topicsOf(positions []uint64) map[string]int {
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
func (f *Feed) Room() <-chan struct{} {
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
