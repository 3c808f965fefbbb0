package journalsource

import (
	"time"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/forwarder"
	"github.com/omnibus-kafka/omnibus/internal/journal"
)

// compactPause is how long compactLoop waits for a save of the checkpoints, before it looks without one. Records also get their outcomes while
// no checkpoint changes: those that an earlier process has finished. It is longer than the interval of saves, because old checkpoints leave
// more records to copy.
const compactPause = 1500 * time.Millisecond

// compactLoop frees the space of a journal's finished records that lie between and after waiting ones, until the forwarder has ended. It
// does so after each save of the checkpoints, on its own goroutine, because new sequences wait for these saves.
func (s *Source) compactLoop() {
	log := s.log
	var view savedCheckpoint
	parse := func(text []byte) (journal.SavedCheckpoint, error) {
		cp, err := checkpoint.Parse(text)
		view.saved = checkpoint.NewSavedView(&cp)
		view.cp = cp
		view.setProgress(s.forwarder.Progress(), log) // the segments were chosen by outcomes that may be those of a later session
		return &view, err
	}

	wasMoved := false
	for {
		moved := log.WasMoved() // otherwise only the next write would notice it
		if moved && !wasMoved {
			s.logger.Error("the journal's files are no longer in its folder: its waiting records are lost if the program stops; "+
				"put the folder back", "dir", log.Dir())
		}
		wasMoved = moved

		view.setProgress(s.forwarder.Progress(), log)
		freed, err := log.Compact(parse)
		if err != nil {
			s.logger.Warn("the journal cannot free the space of sent records; retrying", "error", err)
		}
		if freed {
			s.spaceFreed.broadcast()
		}

		select {
		case <-s.spaceFreed.next():
		case <-time.After(compactPause):
		case <-s.forwarder.Done():
			return
		}
	}
}

// savedCheckpoint implements journal.SavedCheckpoint.
type savedCheckpoint struct {
	cp    checkpoint.Checkpoint
	saved *checkpoint.SavedView
	// The records from position from on have got their outcomes only in the session of progress.
	progress *forwarder.Progress
	from     uint64
}

// setProgress records the progress of the current session.
func (s *savedCheckpoint) setProgress(current *forwarder.Progress, log *journal.Log) {
	if s.progress != current {
		s.progress = current
		s.from = log.NextPosition()
	}
}

// Finished implements journal.SavedCheckpoint.
func (s *savedCheckpoint) Finished(position uint64, r *journal.Record) bool {
	state, _ := s.saved.State(r.Topic, r.Partition, r.Key, position)
	return state == checkpoint.Finished
}

// AllFinished implements journal.SavedCheckpoint. It spares reading the segments that pass a waiting record, a sixth of their CPU time.
func (s *savedCheckpoint) AllFinished(first, last uint64) bool {
	return first >= s.from && s.progress.AllFinished(&s.cp, first, last)
}
