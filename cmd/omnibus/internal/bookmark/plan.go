package bookmark

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
)

// This file adapts the inputs of a bookmark to the files that the command line lists now. The rules:
//
//  1. An input keeps its positions, its order and, once it was read to its end, its length. An earlier run may have sent any of it.
//  2. All other text gets new positions after those. A file that has grown is an input once more, with the old lines skipped.
//     Only the last input can grow in its place.
//  3. A complete input needs no positions. It moves to state.Earlier, by which its file is recognized.

// goneMax is the number of files that are remembered after they have disappeared, in case they come back.
const goneMax = 1000

// plan sets the inputs of this run, and saves them.
func (f *File) plan() error {
	s := &f.state
	files, err := f.work.list()
	if err != nil {
		return err
	}
	s.upgradeInputs(f.work.Whole)
	found, err := f.work.match(s, files)
	if err != nil {
		return err
	}
	p := planner{File: f, matching: found, files: files, leaving: make(map[*input]uint64)}
	if err := p.dropMissing(); err != nil {
		return err
	}
	if err := p.checkNew(); err != nil {
		return err
	}
	p.refresh()
	p.growLast()
	p.rebuild(p.additions())
	for _, text := range p.warnings {
		f.work.Tell(text)
	}
	f.mu.read = make([]input, len(s.Inputs))
	return f.write()
}

// planner is the state of plan.
type planner struct {
	*File
	*matching
	files []*listed
	// leaving has the inputs that this run does not read, each with the position after it, or 0 if it has no positions.
	leaving  map[*input]uint64
	warnings []string
}

// dropMissing finds the inputs without a file. It returns an error if one of them may have been sent in part.
func (p *planner) dropMissing() error {
	s := &p.state
	reached := true // a file is read only after the end of the one before it was saved
	for i := range s.Inputs {
		in := &s.Inputs[i]
		switch m := p.of[in]; {
		case m != nil && len(m.view.head) == 0 && !p.work.Whole:
			in.Complete, p.leaving[in] = false, in.First
			delete(p.latest, m.file)
			continue
		case m != nil:
		case in.Complete || in.finishedOnce && (!exists(in.Name) || p.listedAs(in.Name) != nil),
			in.First > 0 && in.Lines > 0 && in.First+in.Lines <= s.finishedBefore():
			in.Complete, p.leaving[in] = true, s.after(in)
		case !reached:
			p.leaving[in] = in.First
		case !p.work.Again && p.listedAs(in.Name) != nil:
			return p.errChanged(in.Name)
		case !p.work.Again:
			return fmt.Errorf("%s was not sent to its end, and is not among the files: name it again, under any name; "+
				"--on-doubt again goes on without it, %s", in.Name, lastTwice)
		default:
			p.warnings = append(p.warnings, fmt.Sprintf("%s was not sent to its end, and is missing or has changed: going on without its rest, %s",
				in.Name, lastTwice))
			p.leaving[in] = s.after(in)
			s.forgetSequences()
			p.forgetLetters()
		}
		reached = reached && (in.ended() || p.work.Whole && in.Bytes == 0)
	}
	return nil
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

const lastTwice = "and the last lines that were sent of other files may then be there twice"

// listedAs returns the file with this name, compressed or not, if it has text that the bookmark does not know.
func (p *planner) listedAs(name string) *listed {
	plain := func(name string) string { return strings.TrimSuffix(strings.TrimSuffix(name, ".gz"), ".zst") }
	path := plain(pathOf(name))
	for _, file := range p.files {
		if p.latest[file] == nil && (file.info.Size() > 0 || p.work.Whole) && plain(pathOf(file.name)) == path {
			return file
		}
	}
	return nil
}

func (p *planner) errChanged(name string) error {
	return fmt.Errorf("%s has changed since it was read: if it was rotated, name the old file too, or use --follow --exit-at-end; "+
		"--on-doubt again sends this file from its beginning, and no other; %s", name, Advice(p.path))
}

// checkNew returns an error for a file that seems new, but may have lines that were sent: a changed file, or a copy.
func (p *planner) checkNew() error {
	for _, in := range p.state.known() {
		if p.of[in] != nil || in.Gone || !in.Complete {
			continue
		}
		changed := p.listedAs(in.Name)
		if in.Gone = changed != nil || !exists(in.Name); changed == nil {
			continue
		}
		if !p.work.Again {
			return p.errChanged(in.Name)
		}
		p.warnings = append(p.warnings, fmt.Sprintf("%s has changed since it was read: sending it from its beginning", in.Name))
		p.forgetLetters()
	}
	for _, file := range p.files {
		if p.latest[file] != nil {
			continue
		}
		like, err := p.original(file)
		switch {
		case err != nil:
			return err
		case like == nil:
		case !like.short() && !p.work.Again:
			return fmt.Errorf("%s begins with the %d bytes that were read of %s: if it is a copy, leave it out; --on-doubt again sends it as a new file",
				file.name, like.Bytes, like.Name)
		default:
			p.warnings = append(p.warnings, fmt.Sprintf("%s begins with the %d bytes that were read of %s: sending it as a new file, from its beginning",
				file.name, like.Bytes, like.Name))
		}
	}
	return nil
}

// original returns an input with whose text a new file begins, or nil.
func (p *planner) original(file *listed) (*input, error) {
	for _, in := range p.state.known() {
		if p.of[in] == nil || in.Bytes == 0 || !in.ended() {
			continue
		}
		if m, err := p.work.compare(in, file); m != nil || err != nil {
			return in, err
		}
	}
	return p.like[file], nil
}

// refresh updates what the inputs know of their files, such as their names.
func (p *planner) refresh() {
	for _, in := range p.state.known() {
		m := p.of[in]
		if m == nil {
			continue
		}
		if m.byText {
			p.warnings = append(p.warnings, fmt.Sprintf("%s begins with the %d bytes that were read of %s, and continues that file; "+
				"to send it from its beginning, name another bookmark with --resume=FILE", m.file.name, in.Bytes, in.Name))
		}
		if in.Name != m.file.name { // another file may get the old name
			p.forgetLetters()
		}
		in.Name, in.Gone, in.Modified, in.unpacked = m.file.name, false, m.file.info.ModTime(), m.view.unpacked
		if in.Bytes == 0 {
			in.Sum = sumOf(m.view.head)
		}
		if m.cutOff {
			in.End = 0
		}
	}
}

// growLast lets the last input continue to the new end of its file.
func (p *planner) growLast() {
	s := &p.state
	if len(s.Inputs) == 0 {
		return
	}
	in := &s.Inputs[len(s.Inputs)-1]
	m := p.of[in]
	if m == nil || !m.grown || in.First > 0 && s.Start > in.First || m.half && (!s.Settled || s.Half < max(in.First, 1)) {
		return
	}
	if in.Complete {
		in.Skip = in.Lines - lineIf(m.half)
	}
	if m.half {
		p.sendWhole()
		p.forgetLetters()
	}
	in.End, in.Lines, in.Complete, m.grown, s.Half = 0, 0, false, false, 0
}

func lineIf(half bool) uint64 {
	if half {
		return 1
	}
	return 0
}

// additions returns the inputs for the text that has no positions yet. The rest of an old file comes before new files.
func (p *planner) additions() []input {
	var grown, fresh []input
	follows := p.work.Follow != nil // a followed file is an input even if it has nothing to send
	for _, file := range p.files {
		next := input{Name: file.name, Modified: file.info.ModTime()}
		in := p.latest[file]
		if in == nil {
			if next.Sum = sumOf(file.views[0].head); next.Bytes > 0 || p.work.Whole || follows {
				fresh = append(fresh, next)
			}
			continue
		}
		m := p.of[in]
		if !m.grown && !(follows && in.Complete) {
			continue
		}
		next.Sum, next.unpacked = in.Sum, in.unpacked
		if in.Lines > 0 {
			next.Skip = in.Lines - lineIf(m.half)
		} else {
			next.Continues, next.Rereads = true, m.half
		}
		if m.half {
			p.completes = true
			p.forgetLetters()
		}
		grown = append(grown, next)
	}
	return append(grown, fresh...)
}

// rebuild removes the inputs that are complete or missing, and appends new ones.
func (p *planner) rebuild(added []input) {
	s := &p.state
	var inputs, earlier []input
	remember := func(in *input) {
		if m := p.of[in]; in.Complete && (m == nil || !p.superseded(in, m.file)) {
			earlier = append(earlier, *in)
		}
	}
	for i := range s.Earlier {
		remember(&s.Earlier[i])
	}
	var next uint64 // the position after the inputs that were just removed
	for i := range s.Inputs {
		in := &s.Inputs[i]
		if in.First == 0 {
			in.First = next
		}
		after, leaves := p.leaving[in]
		if !leaves && in.Complete && (len(added) > 0 || i < len(s.Inputs)-1) { // the last one stays, so that it can grow in its place
			after, leaves = s.after(in), true
		}
		if next = 0; leaves {
			next = max(after, in.First)
			remember(in)
		} else {
			inputs = append(inputs, *in)
		}
	}
	s.Start = max(s.Start, next)
	if n := len(inputs); len(added) > 0 && (n == 0 || inputs[n-1].First > 0 && s.Start > inputs[n-1].First) {
		added[0].First = max(s.Start, 1)
	}
	if len(s.Inputs)+len(s.Earlier) > 0 && (len(added) > 0 || len(inputs) != len(s.Inputs)) {
		s.OldestReader = formatVersion
	}
	s.Inputs, s.Earlier = append(inputs, added...), withoutLongGone(earlier)
}

// superseded reports whether a later complete input has all that this one knows of a file.
func (p *planner) superseded(in *input, file *listed) bool {
	latest := p.latest[file]
	return latest != nil && latest != in && latest.Complete
}

func withoutLongGone(earlier []input) []input {
	surplus := -goneMax
	for i := range earlier {
		if earlier[i].Gone {
			surplus++
		}
	}
	return slices.DeleteFunc(earlier, func(in input) bool {
		if in.Gone {
			surplus--
		}
		return in.Gone && surplus >= 0
	})
}

// after returns a position after all of an input's, or 0 if it has none.
func (s *state) after(in *input) uint64 {
	switch {
	case in.First == 0:
		return 0
	case in.Lines > 0:
		return in.First + in.Lines
	}
	last := in.First
	for _, m := range s.Marks {
		last = max(last, m.From)
	}
	return last + gap
}

// finishedBefore returns the position before which the marks say that every record is finished.
func (s *state) finishedBefore() uint64 {
	var open []uint64
	for _, m := range s.Marks {
		open = append(append(open, m.From), m.Refused...)
	}
	if len(open) == 0 {
		return 0
	}
	return slices.Min(open)
}

// forgetSequences makes each partition continue at its mark, whatever the log has after that.
func (s *state) forgetSequences() {
	for partition, m := range s.Marks {
		topic := checkpoint.TopicCheckpoint{Of: map[int32]checkpoint.PartitionCheckpoint{partition: m}}
		topic.BeginAt(m.From)
		again := topic.Of[partition]
		again.Refused, again.Kept = m.Refused, m.Kept
		s.Marks[partition] = again
	}
}

// upgradeInputs derives what versions before 3 did not save about the inputs.
func (s *state) upgradeInputs(whole bool) {
	if s.Version >= 3 {
		return
	}
	s.Version = formatVersion
	lastRead := 0
	for i := range s.Inputs {
		in := &s.Inputs[i]
		if in.Modified = s.SavedAt; in.End < in.Bytes { // it was being read beyond an earlier end
			in.End = 0
		}
		if in.Bytes > 0 {
			lastRead = i
		}
		in.finishedOnce = s.Finished && s.Settled
		if i+1 < len(s.Inputs) && s.Inputs[i+1].First > 0 {
			in.Lines, in.Complete = s.Inputs[i+1].First-in.First, in.finishedOnce
		}
	}
	for i := lastRead - 1; i >= 0 && !whole; i-- {
		if in := s.Inputs[i]; in.Bytes == 0 { // it was empty
			s.Inputs[i+1].First = max(s.Inputs[i+1].First, in.First)
			s.Inputs, s.OldestReader = slices.Delete(s.Inputs, i, i+1), formatVersion
		}
	}
}
