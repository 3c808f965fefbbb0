package bookmark

import (
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
)

// NothingLeftToSend reports whether nothing is left to send.
func (f *File) NothingLeftToSend() bool {
	s := &f.state
	return s.Finished && !s.Followed && !slices.ContainsFunc(s.Inputs, func(in inputFile) bool { return !in.Complete })
}

// LastRunCompleted reports whether the last run sent all of its input, and all outcomes were known.
func (f *File) LastRunCompleted() bool { return f.state.Settled && f.state.Finished }

// Started reports whether an earlier run sent some of the input.
func (f *File) Started() bool { return f.begun }

// Checkpoint returns the saved checkpoints.
func (f *File) Checkpoint() checkpoint.Checkpoint {
	s := &f.state
	topic := checkpoint.TopicCheckpoint{ID: s.TopicID, Partitions: s.Partitions, Rule: s.Rule, ByPartition: s.Marks}
	return checkpoint.Checkpoint{Topics: map[string]checkpoint.TopicCheckpoint{s.Topic: topic}, At: s.SavedAt, OwnTimestamps: f.work.OwnTimestamps}
}

// FirstPositions returns the position of each input's first line, as far as known.
func (f *File) FirstPositions() (first []uint64) {
	if f.shift > 0 {
		return []uint64{f.state.Inputs[0].Next}
	}
	for _, in := range f.state.Inputs {
		if in.First == 0 {
			break
		}
		first = append(first, in.First)
	}
	return first
}

// SetFirstPositionsFunc sets the function that returns the positions of first lines. It is called at each save.
func (f *File) SetFirstPositionsFunc(first func() []uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.first = first
}

// RecordRead records the text read from a followed file. An empty p means its end. The end is saved
// before RecordRead returns, because the last record may be sent then even if its delimiter is missing.
func (f *File) RecordRead(_ int, p []byte) {
	if len(p) == 0 {
		f.markInputEnded()
		return
	}
	if f.updateChecksum(p) { // a file must be identified before it is sent: it may be cut off or deleted
		f.writeOrStopFollower()
	}
}

// updateChecksum records the text read. It reports whether this is the beginning of a file that followed another one.
func (f *File) updateChecksum(p []byte) (begins bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	in := &f.mu.read[len(f.mu.read)-1]
	if in.Bytes == 0 {
		in.LocationHints, begins = f.follower.Hints(), len(f.mu.read) > 1
	}
	in.Fingerprint = f.follower.Fingerprint() // it also covers skipped NULs
	return begins
}

func (f *File) markInputEnded() {
	f.mu.Lock()
	file := len(f.mu.read) - 1
	f.mu.read = append(f.mu.read, inputFile{})
	f.mu.read[file].End = f.mu.read[file].Bytes
	f.mu.Unlock()
	f.writeOrStopFollower() // the position of the next file must be saved before it is sent
}

// Save saves the checkpoints. It is the save function for checkpoint.NewCheckpointer.
func (f *File) Save(checkpoints checkpoint.Checkpoint) error {
	f.writing.Lock()
	defer f.writing.Unlock()
	s := &f.state
	topic := checkpoints.Topics[s.Topic]
	s.TopicID, s.Partitions, s.Marks, s.SavedAt = topic.ID, topic.Partitions, topic.ByPartition, checkpoints.At
	if !f.begun { // otherwise the rule is saved already, or is a guess until ConfirmPartitioner
		s.Rule = topic.Rule
	}
	s.Finished, s.Settled, s.ReadAhead, s.Half = false, false, false, 0
	if s.Followed {
		f.pruneFinished(0)
	}
	return f.write()
}

// MarkRunEnded records that all records handed over have outcomes. finished reports whether nothing is left to send. half is the
// position of the last record if its delimiter is missing, else 0.
func (f *File) MarkRunEnded(finished bool, half uint64) error {
	f.writing.Lock()
	defer f.writing.Unlock()
	s := &f.state
	s.Finished, s.Settled, s.Half = finished, true, half
	f.skipBadLines()
	if finished && s.Followed { // a run without records has not called Save
		f.pruneFinished(s.Sent)
	}
	if f.checkDeadLetters(); finished && !s.Followed {
		for i := range s.Inputs {
			s.Inputs[i].Complete = true
		}
		f.resetDeadLetterOffset()
	}
	return f.write()
}
