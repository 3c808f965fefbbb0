package bookmark

import (
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
)

// Finished reports whether nothing is left to send.
func (f *File) Finished() bool {
	s := &f.state
	return s.Finished && !s.Followed && !slices.ContainsFunc(s.Inputs, func(in input) bool { return !in.Complete })
}

// Complete reports whether the last run sent all of its input, and all outcomes were known.
func (f *File) Complete() bool { return f.state.Settled && f.state.Finished }

// Begun reports whether an earlier run sent some of the input.
func (f *File) Begun() bool { return f.begun }

// Marks returns the saved marks.
func (f *File) Marks() checkpoint.Checkpoint {
	s := &f.state
	topic := checkpoint.TopicCheckpoint{ID: s.TopicID, Partitions: s.Partitions, Rule: s.Rule, Of: s.Marks}
	return checkpoint.Checkpoint{Topics: map[string]checkpoint.TopicCheckpoint{s.Topic: topic}, At: s.SavedAt, OwnTimestamps: f.work.OwnTimestamps}
}

// First returns the position of each input's first line, as far as known.
func (f *File) First() (first []uint64) {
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

// Number sets the function that returns the positions of first lines. It is called at each save.
func (f *File) Number(first func() []uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.first = first
}

// Read records the text read from a followed file. An empty p means its end. The end is saved
// before Read returns, because the last record may be sent then even if its delimiter is missing.
func (f *File) Read(_ int, p []byte) {
	if len(p) == 0 {
		f.ended()
		return
	}
	if f.noteRead(p) { // a file must be identified before it is sent: it may be cut off or deleted
		f.writeOrFail()
	}
}

// noteRead records the text read. It reports whether this is the beginning of a file that followed another one.
func (f *File) noteRead(p []byte) (begins bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	in := &f.mu.read[len(f.mu.read)-1]
	if in.Bytes == 0 {
		in.Hints, begins = f.follower.Hints(), len(f.mu.read) > 1
	}
	in.Sum = f.follower.Sum() // it also covers skipped NULs
	return begins
}

func (f *File) ended() {
	f.mu.Lock()
	file := len(f.mu.read) - 1
	f.mu.read = append(f.mu.read, input{})
	f.mu.read[file].End = f.mu.read[file].Bytes
	f.mu.Unlock()
	f.writeOrFail() // the position of the next file must be saved before it is sent
}

// Save saves the marks. It is the save function for checkpoint.NewCheckpointer.
func (f *File) Save(marks checkpoint.Checkpoint) error {
	f.writing.Lock()
	defer f.writing.Unlock()
	s := &f.state
	topic := marks.Topics[s.Topic]
	s.TopicID, s.Partitions, s.Marks, s.SavedAt = topic.ID, topic.Partitions, topic.Of, marks.At
	if !f.begun { // otherwise the rule is saved already, or is a guess until ConfirmRule
		s.Rule = topic.Rule
	}
	s.Finished, s.Settled, s.Half = false, false, 0
	if s.Followed {
		f.leaveOut()
	}
	return f.write()
}

// End records that all records handed over have outcomes. finished reports whether nothing is left to send. half is the
// position of the last record if its delimiter is missing, else 0.
func (f *File) End(finished bool, half uint64) error {
	f.writing.Lock()
	defer f.writing.Unlock()
	s := &f.state
	s.Finished, s.Settled, s.Half = finished, true, half
	f.skipBadLines()
	if f.checkLetters(); finished && !s.Followed {
		for i := range s.Inputs {
			s.Inputs[i].Complete = true
		}
		f.forgetLetters()
	}
	return f.write()
}
