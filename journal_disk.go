package omnibus

import (
	"time"

	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/resume"
)

// marksPause is the pause between two attempts to save marks on a full disk.
const marksPause = 250 * time.Millisecond

// save calls journaled.save, and retries while the disk is full. Records that do not depend on the marks are sent in
// the meantime.
func (s *journalSender) save(marks resume.Marks) error {
	for {
		err := s.journaled.save(marks)
		if !journal.NoRoom(err) {
			return err
		}
		s.journaled.producer.log.Warn("how far the journal was sent cannot be saved, which some of its records wait for", "err", err)
		select {
		case <-time.After(marksPause):
		case <-s.ending:
			return err
		case <-s.life.Done():
			return err
		}
	}
}

// tellDisk logs that the disk no longer accepts records, or that it does again.
func (j *journaled) tellDisk(trouble error) {
	if trouble != nil {
		j.producer.log.Error("the journal takes no records until its disk does; those that it has are sent", "err", trouble)
		return
	}
	j.producer.log.Info("the journal takes records again")
}
