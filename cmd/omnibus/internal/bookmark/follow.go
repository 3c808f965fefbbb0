package bookmark

import (
	"errors"
	"fmt"

	records "github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// Following describes how a file is followed over its rotations. The bookmark lists the files that the path named. The list
// begins with the first file that may have unsent text, and ends with the last file that was read.
type Following struct {
	// Tell is called with messages for the user.
	Tell func(string)
	// Interrupted, ExitAtEnd, NULs and Olddir are the same as in tail.Config.
	Interrupted func() error
	ExitAtEnd   bool
	NULs        bool
	Olddir      string
	// Again continues with the file at the path if the previous one is missing.
	Again bool
}

// maybeTwice is the warning for a bookmark that may be an old copy: files that are newer than the bookmark may have been
// sent already.
const maybeTwice = "whose lines may be there twice if the bookmark is an old copy"

// gap is the distance between the positions of a missing file and those of the next one. It is large because more of the
// missing file may have been read than is known.
const gap = 1 << 32

// follow finds the files that the bookmark lists.
func (f *File) follow() error {
	s := &f.state
	if !s.Followed && s.Inputs[0].End > 0 {
		err := s.Inputs[0].goOn(f.work.delimiter())
		switch {
		case errors.Is(err, errHalf) && s.Settled:
			f.sendWhole()
		case errors.Is(err, errHalf):
			return fmt.Errorf("the last record of %s, which was sent, has no end yet: end it before --follow", s.Inputs[0].Name)
		case err != nil:
			return err
		}
		s.Inputs[0].End = 0
	}
	s.Followed, s.OldestReader, s.Version = true, formatVersion, formatVersion
	if err := s.Inputs[0].begin(f.followed()); err != nil {
		return err
	}
	var parts []tail.Part
	for i := range s.Inputs {
		parts = append(parts, s.Inputs[i].part())
	}
	if s.Inputs[0].Next > 0 {
		f.shift = 1
	}
	f.mu.read = make([]input, 1)
	var err error
	f.follower, err = tail.Follow(f.followed(), parts)
	gone, ok := errors.AsType[*tail.GoneError](err)
	switch {
	case ok && f.work.Follow.Again:
		return f.goOnWithout(gone)
	case ok:
		return fmt.Errorf("%w%s; if it was moved to another folder, name that with --olddir; --on-doubt again goes on with the oldest file that is newer, %s",
			err, f.sent(gone.Part), maybeTwice)
	}
	return err
}

func (f *File) followed() tail.Config {
	how := f.work.Follow
	return tail.Config{
		Path: f.work.Files[0], Delimiter: f.work.Delimiter,
		Finished: f.state.Rotated, NULs: how.NULs, Olddir: how.Olddir, ExitAtEnd: how.ExitAtEnd, Tell: how.Tell, Interrupted: how.Interrupted,
	}
}

// sent returns a text with the number of lines of a missing file that were certainly sent. It returns "" if that is
// unknown.
func (f *File) sent(part int) string {
	first := f.state.Inputs[part].First
	if first == 0 || f.state.Sent == 0 {
		return ""
	}
	return fmt.Sprintf(", and what was read up to there is sure to be sent up to its line %d", max(f.state.Sent, first)-first)
}

func (in *input) part() tail.Part {
	part := in.Part
	part.Done = in.Next > 0
	return part
}

// begin identifies the file before any of it is sent, because it may be rotated before that.
func (in *input) begin(config tail.Config) (err error) {
	if in.Bytes == 0 && in.Since.IsZero() {
		in.Part, err = tail.Begin(config)
	}
	return err
}

// goOnWithout continues with the oldest file that is newer than the missing ones.
func (f *File) goOnWithout(gone *tail.GoneError) (err error) {
	s := &f.state
	if f.follower, err = tail.FollowWithout(f.followed(), s.Inputs[gone.Part].part()); err != nil {
		return err
	}
	var last uint64
	for _, in := range s.Inputs {
		last = max(last, in.First)
	}
	for _, m := range s.Marks {
		last = max(last, m.From)
	}
	topic := checkpoint.TopicCheckpoint{Of: s.Marks}
	topic.BeginAt(last + gap)
	sent := f.sent(gone.Part)
	s.Inputs, f.shift, s.Sent = []input{{Name: f.work.Files[0], First: last + gap}}, 0, 0
	if s.Inputs[0].Part, err = f.follower.Begin(); err != nil {
		return err
	}
	f.work.Follow.Tell(fmt.Sprintf("%v%s: going on with %s, %s", gone, sent, f.follower.Next(), maybeTwice))
	return f.write()
}

// goOn returns nil if a file that was sent to its end can be continued there.
func (in *input) goOn(delimiter []byte) error {
	if err := in.check(in.Name, delimiter); err != nil {
		return err
	}
	file, err := sysfile.Open(in.Name)
	if err != nil {
		return err
	}
	defer file.Close()
	return in.checkGrowth(in.Name, file, delimiter)
}

// Follower returns the follower that opens the files.
func (f *File) Follower() *tail.Follower { return f.follower }

type preambles = []records.Preamble

// Preambles returns the saved preambles. It may only be called before the input is read.
func (f *File) Preambles() []records.Preamble { return f.state.Preambles }

// PreamblesBy sets the function that returns the preambles. It is called at each save.
func (f *File) PreamblesBy(get func() []records.Preamble) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.preambles = get
}

// SentBy sets a function that is called when marks are saved. It returns the position before which everything was sent.
func (f *File) SentBy(sent func(marks map[int32]checkpoint.PartitionCheckpoint) uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.sent = sent
}

// leaveOut marks the files that need not be read again. It removes them once a later file in the list shows where to
// continue.
func (f *File) leaveOut() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mu.first == nil || f.mu.sent == nil {
		return
	}
	s := &f.state
	first, sent := f.mu.first(), f.mu.sent(s.Marks)
	s.Sent = max(s.Sent, sent)
	for i := 1; i < len(first); i++ {
		if at := i - 1 + f.shift; at >= 0 && at < len(s.Inputs) && s.Inputs[at].End > 0 && first[i] <= sent {
			s.Inputs[at].Next = first[i]
		}
	}
	for len(s.Inputs) > 1 && s.Inputs[0].Next > 0 {
		s.Inputs = s.Inputs[1:]
		f.shift--
	}
}
