package omnibus

import (
	"errors"
	"fmt"

	"github.com/omnibus-kafka/omnibus/internal/journal"
)

// errNoJournalRoom ends a wait for the journal. The text of ErrBufferFull is about buffer.memory, which does not help here.
var errNoJournalRoom = &specific{"the journal had no room within max.block.ms", []error{ErrBufferFull}}

// oldestRecord is the first record of a journal that has no outcome.
type oldestRecord struct {
	position uint64
	topic    string
}

// fullError returns the error for a record that did not fit into the journal before a wait ended with cause.
func (j *journaled) fullError(cause error, full *journal.FullError) error {
	text := fmt.Sprintf("the journal is full, with %d bytes of BytesMax (%d): ", full.Bytes, full.BytesMax)
	switch oldest := j.oldestWaiting(); {
	case full.Needed > full.BytesMax:
		text = fmt.Sprintf("the record needs %d bytes, and the journal's BytesMax is %d: raise it", full.Needed, full.BytesMax)
	case oldest == nil:
		text += "its records were sent, and their space is being freed; slow down or raise BytesMax"
	case j.outcomes.overflowed(oldest.position):
		text += fmt.Sprintf("its oldest record, number %d for topic %q, was rejected, and %v", oldest.position, oldest.topic, j.refusedFull())
	default:
		text += fmt.Sprintf("its oldest record, number %d for topic %q, ", oldest.position, oldest.topic)
		if why := j.forwarder.WhyWaits(oldest.topic); why != nil {
			text += fmt.Sprintf("waits: %v; fix that, or stop the program and set the topic's records aside: omnibus journal refuse %s %s",
				why, j.log.Dir(), oldest.topic)
		} else {
			text += "is not acknowledged yet; slow down or raise BytesMax"
		}
	}
	if !errors.Is(cause, errNoJournalRoom) {
		text = fmt.Sprintf("%v: %s", cause, text)
	}
	return &specific{text, []error{cause}}
}

// oldestWaiting returns the journal's first record without an outcome, or nil.
func (j *journaled) oldestWaiting() *oldestRecord {
	position, ok := j.log.OldestWaiting()
	if !ok {
		return nil
	}
	if known := j.oldest.Load(); known != nil && known.position == position { // TryEnqueue may fail millions of times
		return known
	}
	reader := j.log.Reader(position)
	defer reader.Seek(0) // releases its memory
	r, position, ok, _ := reader.TryNext()
	if !ok {
		return nil
	}
	oldest := &oldestRecord{position, r.Topic}
	j.oldest.Store(oldest)
	return oldest
}

// refusedFull returns the reason why rejected records stay in the journal.
func (j *journaled) refusedFull() error {
	return fmt.Errorf("the journal's folder refused has reached BytesMax, so rejected records stay in the journal: "+
		"stop the program, export that folder, and empty it: omnibus journal empty-refused %s", j.log.Dir())
}
