package bookmark

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// This file adapts the inputs of a bookmark to the files that the command line lists now. The rules:
//
//  1. An input keeps its positions, its order and, once it was read to its end, its length. An earlier run may have sent any of it.
//  2. All other text gets new positions after those. A file that has grown is an input once more, with the old lines skipped.
//     Only the last input can grow in its place.
//  3. A complete input needs no positions. It moves to state.Earlier, by which its file is recognized.

// goneMax is the number of files that are remembered after they have disappeared, in case they come back.
const goneMax = 1000

// planInputs sets the inputs of this run, and saves them.
func (f *File) planInputs() error {
	s := &f.state
	files, err := f.work.listFiles()
	if err != nil {
		return err
	}
	s.upgradeInputs(f.work.Whole)
	found, err := f.work.matchInputs(s, files)
	if err != nil {
		return err
	}
	p := planner{File: f, inputMatches: found, files: files, dropped: make(map[*inputFile]uint64)}
	p.reportMissingDates()
	if err := p.dropMissingFiles(); err != nil {
		return err
	}
	p.reportLostEnds()
	p.reportQuietLogs()
	if err := p.checkFileIsNew(); err != nil {
		return err
	}
	if f.work.Follow == nil { // otherwise the follower reads or reports them
		p.reportScope()
		p.reportUnlistedFiles()
		p.reportEmptyLogs()
	}
	p.updateFileInfo()
	p.extendLastInput()
	p.rebuildInputList(p.newInputs())
	for _, text := range p.warnings {
		f.work.Notify(text)
	}
	f.listed, f.mu.read = files, make([]inputFile, len(s.Inputs))
	return f.write()
}

// planner is the state of planInputs.
type planner struct {
	*File
	*inputMatches
	files []*argumentFile
	// dropped has the inputs that this run does not read, each with the position after it, or 0 if it has no positions.
	dropped  map[*inputFile]uint64
	warnings []string
	listings tail.DirCache
}

// dropMissingFiles finds the inputs without a file. It returns an error if one of them may have been sent in part.
func (p *planner) dropMissingFiles() error {
	s := &p.state
	reached := true // a file is read only after the end of the one before it was saved
	for i := range s.Inputs {
		in := &s.Inputs[i]
		switch m := p.byInput[in]; {
		case m != nil && len(m.view.head) == 0 && !p.work.Whole:
			in.Complete, p.dropped[in] = false, in.First
			delete(p.latest, m.file)
			continue
		case m != nil:
		case in.Complete || in.finishedOnce && (!exists(in.Name) || p.findArgumentByName(in.Name) != nil),
			in.First > 0 && in.Lines > 0 && in.First+in.Lines <= s.firstUnfinishedPosition():
			in.Complete, p.dropped[in] = true, s.positionAfter(in)
		case !reached:
			p.warnings = append(p.warnings, in.Name+" had lines that the last run did not reach, and is missing, changed or no longer listed: "+
				"if they should be sent, list the file that has them")
			p.dropped[in] = in.First
		case !p.work.Resend && p.findArgumentByName(in.Name) != nil:
			return p.fileChangedError(in.Name)
		case !p.work.Resend:
			return fmt.Errorf("%s was not sent completely, and is not among the files: list it again, under any name; "+
				"--on-doubt again continues without it, %s", in.Name, lastLinesWarning)
		default:
			outcome := "is missing: continuing without the rest of it"
			if p.findArgumentByName(in.Name) != nil {
				outcome = "has changed: sending it from its beginning"
			}
			p.warnings = append(p.warnings, fmt.Sprintf("%s was not sent completely, and %s, %s", in.Name, outcome, lastLinesWarning))
			p.dropped[in] = s.positionAfter(in)
			s.forgetSequences()
			p.resetDeadLetterOffset()
		}
		reached = reached && (in.hasFixedLength() || p.work.Whole && in.Bytes == 0)
	}
	return nil
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

const lastLinesWarning = "and the last lines sent from other files may then be duplicated"

// findArgumentByName returns the file with this name, compressed or not, if it has text that the bookmark does not know.
func (p *planner) findArgumentByName(name string) *argumentFile {
	path := uncompressedPath(name)
	for _, file := range p.files {
		if p.latest[file] == nil && (file.info.Size() > 0 || p.work.Whole) && uncompressedPath(file.name) == path {
			return file
		}
	}
	return nil
}

func uncompressedPath(name string) string {
	return strings.TrimSuffix(strings.TrimSuffix(canonicalPath(name), ".gz"), ".zst")
}

// checkNotDecompressed returns an error for a new file that has the name of a compressed input without its suffix. Their texts cannot be
// compared, because the checksum is that of the compressed bytes.
func (p *planner) checkNotDecompressed() error {
	for _, in := range p.state.allInputs() {
		if in.Gone || in.Bytes == 0 || in.decompressed || uncompressedPath(in.Name) == canonicalPath(in.Name) {
			continue
		}
		file := p.findArgumentByName(in.Name)
		switch {
		case file == nil || canonicalPath(file.name) != uncompressedPath(in.Name):
		case p.byInput[in] == nil && !p.work.Resend:
			return fmt.Errorf("%s may be the decompressed form of %s, which was sent: if so, leave it out; --on-doubt again sends it as a new file",
				file.name, in.Name)
		case p.byInput[in] != nil:
			p.warnings = append(p.warnings, fmt.Sprintf("%s may be the decompressed form of %s, which was sent: sending it as a new file", file.name, in.Name))
		}
	}
	return nil
}

func (p *planner) fileChangedError(name string) error {
	follow := ""
	if s := &p.state; p.work.Follow != nil {
		follow = ", in one run without --follow"
	} else if len(p.files) == 1 && len(s.allInputs()) == 1 && s.Settled && s.Half == 0 && !tail.HasCompressedName(name) {
		follow = ", or use --follow --exit-at-end"
	}
	return fmt.Errorf("%s has changed since it was read: if it was rotated, list the old file too%s; "+
		"--on-doubt again sends each changed file from its beginning; %s", name, follow, ResendAdvice(p.path))
}

// checkFileIsNew returns an error for a file that seems new, but may have lines that were sent: a changed file, or a copy.
func (p *planner) checkFileIsNew() error {
	if err := cmp.Or(p.checkNotRotating(), p.checkNotDecompressed()); err != nil {
		return err
	}
	p.reportEditedCopies()
	for _, in := range p.state.allInputs() {
		if p.byInput[in] != nil || in.Gone || !in.Complete {
			continue
		}
		changed := p.findArgumentByName(in.Name)
		if in.Gone = changed != nil || !exists(in.Name); changed == nil {
			continue
		}
		if !p.work.Resend {
			return p.fileChangedError(in.Name)
		}
		p.warnings = append(p.warnings, fmt.Sprintf("%s has changed since it was read: sending it from its beginning", in.Name))
		p.resetDeadLetterOffset()
	}
	for _, file := range p.files {
		if p.latest[file] != nil {
			continue
		}
		like, err := p.findCopySource(file)
		switch {
		case err != nil:
			return err
		case like == nil:
		case !like.hasAmbiguousPrefix() && !p.work.Resend:
			return fmt.Errorf("%s begins with the %d bytes that were read from %s: if it is a copy, leave it out; --on-doubt again sends it as a new file",
				file.name, like.Bytes, like.Name)
		default:
			p.warnings = append(p.warnings, fmt.Sprintf("%s begins with the %d bytes that were read from %s: sending it as a new file, from its beginning",
				file.name, like.Bytes, like.Name))
		}
	}
	return nil
}

// findCopySource returns an input with whose text a new file begins, or nil.
func (p *planner) findCopySource(file *argumentFile) (*inputFile, error) {
	for _, in := range p.state.allInputs() {
		if p.byInput[in] == nil || in.Bytes == 0 || !in.hasFixedLength() {
			continue
		}
		if m, err := p.work.matchFile(in, file); m != nil || err != nil {
			return in, err
		}
	}
	return p.samePrefix[file], nil
}

// updateFileInfo updates what the inputs know of their files, such as their names.
func (p *planner) updateFileInfo() {
	for _, in := range p.state.allInputs() {
		m := p.byInput[in]
		if m == nil {
			continue
		}
		if m.byText {
			p.warnings = append(p.warnings, fmt.Sprintf("%s begins with the %d bytes that were read of %s, and continues that file, whose own later lines are not sent; "+
				"to send it from its beginning, use another bookmark with --resume=FILE", m.file.name, in.Bytes, in.Name))
		} else if p.latest[m.file] == in && in.Complete && in.wasTouched(m.file.info) {
			p.warnings = append(p.warnings, tail.TouchedMessage(m.file.name))
		} else if p.latest[m.file] == in && in.Name == m.file.name && in.Listed.Inode != 0 && p.mayHaveGrown(in) &&
			!in.isSameInode(m.file.info, sysfile.CreationTime(in.Name)) {
			p.warnings = append(p.warnings, tail.ReplacedMessage(in.Name, in.Bytes))
		}
		if size := m.file.info.Size(); !in.hasFixedLength() && !m.view.unpacked && size < in.Listed.Size {
			p.warnings = append(p.warnings, fmt.Sprintf("%s was shortened from %d to %d bytes before its end was read: the removed lines are not sent",
				m.file.name, in.Listed.Size, size))
			p.losses = append(p.losses, tail.DataLoss{File: m.file.name, From: size, Bytes: in.Listed.Size - size, Why: "deleted before it was read"})
		}
		if in.Name != m.file.name { // another file may get the old name
			p.resetDeadLetterOffset()
			if p.latest[m.file] == in && tail.IsCopyName(m.file.name, in.Name, true) && exists(in.Name) {
				p.reportRotation(in)
			}
		}
		in.Name, in.Gone, in.Emptied, in.decompressed = m.file.name, false, false, m.view.unpacked
		in.recordStat(m.file.name, m.file.info)
		if in.Bytes == 0 {
			in.Fingerprint = checksumOf(m.view.head)
		}
		if m.cutOff {
			in.End = 0
		}
	}
}

// extendLastInput lets the last input continue to the new end of its file.
func (p *planner) extendLastInput() {
	s := &p.state
	if len(s.Inputs) == 0 {
		return
	}
	in := &s.Inputs[len(s.Inputs)-1]
	m := p.byInput[in]
	if m == nil || !m.grown || in.First > 0 && s.Start > in.First || m.partial && (!s.Settled || s.Half < max(in.First, 1)) || p.followsNewCopy(m) {
		return
	}
	if in.Complete {
		in.Skip = in.Lines - oneIfPartial(m.partial)
	}
	if m.partial {
		p.resendPartialRecord()
		p.resetDeadLetterOffset()
	}
	in.End, in.Lines, in.Complete, m.grown, s.Half = 0, 0, false, false, 0
}

func oneIfPartial(half bool) uint64 {
	if half {
		return 1
	}
	return 0
}

// newInputs returns the inputs for the text that has no positions yet. The rest of an old file comes before new files.
func (p *planner) newInputs() []inputFile {
	var grown, fresh []inputFile
	follows := p.work.Follow != nil // a followed file is an input even if it has nothing to send
	for _, file := range p.files {
		next := inputFile{Name: file.name}
		next.recordStat(file.name, file.info)
		in := p.latest[file]
		if in == nil {
			if next.Fingerprint = checksumOf(file.views[0].head); next.Bytes > 0 || p.work.Whole || follows {
				fresh = append(fresh, next)
			}
			continue
		}
		m := p.byInput[in]
		if !m.grown && !(follows && in.Complete) {
			continue
		}
		next.Fingerprint, next.decompressed = in.Fingerprint, in.decompressed
		if in.Lines > 0 {
			next.Skip = in.Lines - oneIfPartial(m.partial)
		} else {
			next.Continues, next.Rereads = true, m.partial
		}
		if m.partial {
			p.completes = true
			p.resetDeadLetterOffset()
		}
		if p.followsNewCopy(m) {
			fresh = append(fresh, next)
		} else {
			grown = append(grown, next)
		}
	}
	return append(grown, fresh...)
}

// rebuildInputList removes the inputs that are complete or missing, and appends new ones.
func (p *planner) rebuildInputList(added []inputFile) {
	s := &p.state
	var inputs, earlier []inputFile
	remember := func(in *inputFile) {
		if m := p.byInput[in]; in.Complete && (m == nil || !p.isSuperseded(in, m.file)) {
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
		after, leaves := p.dropped[in]
		if !leaves && in.Complete && (len(added) > 0 || i < len(s.Inputs)-1) { // the last one stays, so that it can grow in its place
			after, leaves = s.positionAfter(in), true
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
	s.Inputs, s.Earlier = append(inputs, added...), dropOldestDeleted(earlier)
}

// isSuperseded reports whether a later complete input has all that this one knows of a file.
func (p *planner) isSuperseded(in *inputFile, file *argumentFile) bool {
	latest := p.latest[file]
	return latest != nil && latest != in && latest.Complete
}

func dropOldestDeleted(earlier []inputFile) []inputFile {
	surplus := -goneMax
	for i := range earlier {
		if earlier[i].Gone {
			surplus++
		}
	}
	return slices.DeleteFunc(earlier, func(in inputFile) bool {
		if in.Gone {
			surplus--
		}
		return in.Gone && surplus >= 0
	})
}

// positionAfter returns a position after all of an input's, or 0 if it has none.
func (s *state) positionAfter(in *inputFile) uint64 {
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
	return last + missingFileGap
}

// firstUnfinishedPosition returns the position before which the checkpoints say that every record is finished.
func (s *state) firstUnfinishedPosition() uint64 {
	var open []uint64
	for _, m := range s.Marks {
		open = append(append(open, m.From), m.Rejected...)
	}
	if len(open) == 0 {
		return 0
	}
	return slices.Min(open)
}

// forgetSequences makes each partition continue at its checkpoint, whatever the log has after that.
func (s *state) forgetSequences() {
	for partition, m := range s.Marks {
		topic := checkpoint.TopicCheckpoint{ByPartition: map[int32]checkpoint.PartitionCheckpoint{partition: m}}
		topic.ResetToPosition(m.From)
		again := topic.ByPartition[partition]
		again.Rejected, again.DeadLettered = m.Rejected, m.DeadLettered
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
