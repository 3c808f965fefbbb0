package feed

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/resume"
)

// marks returns the marks that earlier sessions saved.
func (f *Feed) marks() (resume.Marks, error) {
	if last := f.ledger.Load(); last != nil && f.Spills() { // older marks may refer to records that were already released
		return last.Marks(), nil
	}
	marks, err := parseMarks(f.queue)
	if err != nil {
		return marks, err
	}
	marks.OwnTimestamps = true // a record may have waited for days
	marks.Done = cmp.Or(marks.Done, f.queue.Oldest())
	f.forgetLost(&marks)
	return marks, nil
}

func parseMarks(q journal.Queue) (resume.Marks, error) {
	marks, err := resume.ParseMarks(q.Marks())
	if err != nil {
		err = fmt.Errorf("Config.Journal: its marks: %w", err)
	}
	return marks, err
}

// forgetLost removes refused records from the marks that are not in the queue. They were never written to disk, so they
// can no longer be stored.
func (f *Feed) forgetLost(marks *resume.Marks) {
	for _, topic := range marks.Topics {
		for partition, m := range topic.Of {
			m.Refused = slices.DeleteFunc(m.Refused, func(position uint64) bool { return !f.queue.Has(position) })
			topic.Of[partition] = m
		}
	}
}

// save stores the marks durably, and removes the records that are no longer needed.
func (f *Feed) save(marks resume.Marks) error {
	begin := f.release(&marks)
	marks.Done, marks.Volatile = begin, f.Spills()
	select {
	case <-f.ended:
		f.lookForMissing(&marks, true)
	default:
		f.lookForMissing(&marks, false)
	}
	text, err := marks.Encode()
	if err != nil {
		return err
	}
	if err := f.queue.Save(text, begin); err != nil {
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
		err := s.Feed.save(marks)
		if !journal.NoRoom(err) {
			return err
		}
		s.log.Warn("how far the journal was sent cannot be saved, which some of its records wait for", "err", err)
		select {
		case <-time.After(marksPause):
		case <-s.ending:
			return err
		case <-s.life.Done():
			return err
		}
	}
}
