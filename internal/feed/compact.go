package feed

import (
	"time"

	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/resume"
)

// compactEvery is the longest pause between two compactions. Records also get their outcomes while no mark changes: those that an
// earlier process has finished.
const compactEvery = time.Second

// Compact frees the space of a journal's finished records that lie between and after waiting ones, until the feed has ended. It
// does so after each save of the marks, on its own goroutine, because new sequences wait for these saves.
func (f *Feed) Compact(log *journal.Log) {
	ticker := time.NewTicker(compactEvery)
	defer ticker.Stop()
	for {
		freed, err := log.Compact(finishedIn)
		if err != nil {
			f.Logger.Warn("the journal cannot free the space of records that were sent, and tries again", "err", err)
		}
		if freed {
			f.room.make()
		}
		select {
		case <-f.Room():
		case <-ticker.C:
		case <-f.ended:
			return
		}
	}
}

// finishedIn returns the records that saved marks count as finished.
func finishedIn(text []byte) (journal.Finished, error) {
	marks, err := resume.ParseMarks(text)
	saved := resume.NewSaved(&marks)
	return func(position uint64, r *journal.Record) bool {
		state, _ := saved.State(r.Topic, r.Partition, r.Key, position)
		return state == resume.Finished
	}, err
}
