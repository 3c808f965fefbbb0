package bookmark

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	records "github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// FollowOptions describes how a file is followed over its rotations. The bookmark lists the files that the path named. The list
// begins with the first file that may have unsent text, and ends with the last file that was read.
type FollowOptions struct {
	// Notify is called with messages for the user.
	Notify func(string)
	// Interrupted, ExitAtEnd, NULs and Olddir are the same as in tail.Config.
	Interrupted func() error
	ExitAtEnd   bool
	NULs        bool
	Olddir      string
	// Resend continues with the file at the path if the previous one is missing.
	Resend bool
}

// duplicatesWarning is the warning for a bookmark that may be an old copy: files that are newer than the bookmark may have been
// sent already.
const duplicatesWarning = "whose lines may be duplicated if the log was edited or the bookmark is an old copy"

// missingFileGap is the distance between the positions of a missing file and those of the next one. It is large because more of the
// missing file may have been read than is known.
const missingFileGap = 1 << 32

// isOtherLog reports whether the input still has its name, and path names another file in the same folder.
func (in *inputFile) isOtherLog(path string) bool {
	saved, err := sysfile.Stat(in.Name)
	given, givenErr := sysfile.Stat(path)
	return err == nil && givenErr == nil && !os.SameFile(saved, given) && in.Inode != 0 && tail.Inode(saved) == in.Inode &&
		filepath.Dir(canonicalPath(in.Name)) == filepath.Dir(canonicalPath(path))
}

// chooseFirstInput begins with the log, or with its oldest file since an earlier run that sent nothing. A run that cannot read the
// log counts as such a run.
func (f *File) chooseFirstInput() error {
	s, first := &f.state, inputFile{Name: f.work.Files[0]}
	_, err := statRegular(first.Name)
	if err == nil {
		first.SavedFile, err = tail.IdentifyByContent(f.tailConfig())
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
		return err
	}
	if s.Inventory.Since == 0 {
		tail.ReportFirstStart(f.tailConfig())
	} else {
		switch oldest, searchErr := tail.IdentifyOldestSince(f.tailConfig(), time.Unix(0, s.Inventory.Since)); {
		case searchErr == nil, searchErr == tail.ErrCopyPending:
			first.SavedFile, err = oldest, nil
			tail.ReportUnseenRotations(f.tailConfig(), time.Unix(0, s.Inventory.Since))
		case errors.Is(searchErr, fs.ErrPermission):
			err = searchErr
		}
	}
	if err != nil {
		s.Inventory.ReportScope(f.work.Follow.Notify)
		s.Inventory = tail.StartInventory(f.tailConfig())
		return cmp.Or(f.write(), err)
	}
	s.Inputs = []inputFile{first}
	return nil
}

// ObservePath is tail.Follower.ObservePath. It saves what was read or seen, because no checkpoint is saved during an outage.
func (f *File) ObservePath() {
	waiting := f.follower.ObservePath()
	f.writing.Lock()
	defer f.writing.Unlock()
	if waiting || time.Since(f.written) > saveIntervalMin {
		f.saveUnsentText() // the next Save returns a lasting error
	}
}

// saveIntervalMin keeps ObservePath from saving while checkpoints do.
const saveIntervalMin = 900 * time.Millisecond

// saveUnsentText saves the state if it lacks text that the follower knows, so that the next run can report its loss.
func (f *File) saveUnsentText() error {
	if f.closed || f.follower == nil {
		return nil
	}
	f.mu.Lock()
	last := len(f.mu.read) - 1
	read, i := f.mu.read[last].Bytes, last+f.shift
	f.mu.Unlock()
	if read > 0 && i >= 0 && (i >= len(f.state.Inputs) || read > f.state.Inputs[i].Bytes) {
		return f.write()
	}
	files := f.follower.FinishedFiles()
	if slices.EqualFunc(files, f.state.Rotated, func(a, b tail.FinishedFile) bool {
		return a.Fingerprint == b.Fingerprint && a.Inode == b.Inode && a.Length == b.Length
	}) {
		return nil
	}
	f.state.Rotated = files // nothing else, because the run may still be reading its initial state
	return f.replaceFile()
}

// startFollower finds the files that the bookmark lists.
func (f *File) startFollower() error {
	s := &f.state
	if last := &s.Inputs[len(s.Inputs)-1]; last.isOtherLog(f.work.Files[0]) {
		f.work.Follow.Notify(fmt.Sprintf("%s is the bookmark of %s, so %s counts as the next file of that log: if they are separate logs, "+
			"give each its own bookmark with --resume=FILE, or their lines are sent again", f.path, last.Name, f.work.Files[0]))
	}
	if !s.Followed && s.Inputs[0].End > 0 {
		err := s.Inputs[0].checkResumable(f.work.delimiter())
		switch {
		case errors.Is(err, errPartialRecord) && s.Settled:
			f.resendPartialRecord()
		case errors.Is(err, errPartialRecord):
			return fmt.Errorf("the last record of %s was sent, but has no delimiter yet: add one before using --follow", s.Inputs[0].Name)
		case err != nil && (!s.Settled || s.Half > 0): // otherwise the follower looks for the text among the rotated files
			return fmt.Errorf("%w: if it was rotated, first finish that run without --follow: list the rotated file, any later ones and the log, "+
				"oldest first", err)
		}
		s.Inputs[0].End = 0
	}
	f.reportTouched()
	tail.ReportMissingOlddir(f.work.Follow.Olddir, f.work.Follow.Notify)
	s.Inventory.ReportScope(f.work.Follow.Notify)
	s.Followed, s.OldestReader, s.Version = true, formatVersion, formatVersion
	if err := s.Inputs[0].recordIdentity(f.tailConfig()); err != nil {
		return err
	}
	var parts []tail.SavedFile
	for i := range s.Inputs {
		parts = append(parts, s.Inputs[i].toSavedFile())
	}
	if s.Inputs[0].Next > 0 {
		f.shift = 1
	}
	f.mu.read = make([]inputFile, 1)
	var err error
	f.follower, err = tail.Follow(f.tailConfig(), parts)
	gone, ok := errors.AsType[*tail.FileGoneError](err)
	if ok && s.mayHaveUnsentLines(gone.Part) {
		gone.Expired = false // lines that were read may not have been sent
	}
	switch {
	case ok && (f.work.Follow.Resend || gone.Expired):
		err = f.resumeAfterDeletedFile(gone)
	case ok:
		err = fmt.Errorf("%w%s; if it was moved to another folder, specify that with --olddir, and give it a rotated name if it has none; --on-doubt again continues with the next newer file, %s",
			err, f.describeSentLines(gone.Part), duplicatesWarning)
	}
	if ok && err != nil && gone.Writer != "" { // a follower would report it
		f.work.Follow.Notify(gone.Writer)
	}
	return err
}

// recordFollowedStat records the state of the followed file if it was read to its end.
func (f *File) recordFollowedStat() {
	last, path := &f.state.Inputs[len(f.state.Inputs)-1], f.work.Files[0]
	if info, err := sysfile.Stat(path); err == nil && info.Size() == last.Bytes {
		last.recordStat(path, info)
	} else if err != nil || tail.Inode(info) != last.Listed.Inode {
		last.Listed.Size = 0 // the follower has checked the rotated file, and the next one must not report it again
	}
}

// reportTouched warns if the followed file may have been overwritten with the text that was read.
func (f *File) reportTouched() {
	last, path := &f.state.Inputs[len(f.state.Inputs)-1], f.work.Files[0]
	if info, err := sysfile.Stat(path); err == nil && info.Size() == last.Bytes && last.wasTouched(info) && last.checkUnchanged(path, f.work.delimiter()) == nil {
		f.work.Follow.Notify(tail.TouchedMessage(path))
	} else if err == nil && f.state.hasNoRecords(last) && !last.Modified.IsZero() && last.isSameInode(info, sysfile.CreationTime(path)) {
		if last.Bytes == 0 {
			tail.ReportTruncatedEmptyLog(f.tailConfig(), last.Modified)
		}
		tail.ReportRefilledLog(f.tailConfig(), last.Modified)
	}
}

// hasNoRecords reports whether a followed file is empty, or may have only the column names of a table.
func (s *state) hasNoRecords(in *inputFile) bool {
	return in.Bytes == 0 || len(s.Preambles) > 0 && s.Preambles[len(s.Preambles)-1].Table != nil && tail.IsOneLine(in.Name, in.Bytes)
}

func (f *File) tailConfig() tail.Config {
	how := f.work.Follow
	return tail.Config{
		Path: f.work.Files[0], Delimiter: f.work.Delimiter, Written: []string{f.path, f.work.DeadLetterPath}, Inventory: f.state.Inventory,
		Finished: f.state.Rotated, NULs: how.NULs, Olddir: how.Olddir, ExitAtEnd: how.ExitAtEnd, Notify: how.Notify, Interrupted: how.Interrupted,
	}
}

// mayHaveUnsentLines reports whether lines of an input may have been read and not sent. An input that was sent is removed once the next
// one has begun.
func (s *state) mayHaveUnsentLines(part int) bool {
	return !s.Settled || s.ReadAhead || part < len(s.Inputs)-1 || s.firstUnfinishedInput() < part
}

func (s *state) firstUnfinishedInput() int {
	return slices.IndexFunc(s.Inputs, func(in inputFile) bool { return in.Next == 0 })
}

// describeSentLines returns what is known about the lines that were read of a missing file, or "".
func (f *File) describeSentLines(part int) (text string) {
	s := &f.state
	if s.mayHaveUnsentLines(part) {
		text = "; the last run may not have sent the lines before that byte either"
	}
	if first := s.Inputs[part].First; first > 0 && s.Sent > 0 {
		text += fmt.Sprintf(", and the file is known to be sent only up to line %d", max(s.Sent, first)-first)
	}
	return text
}

func (in *inputFile) toSavedFile() tail.SavedFile {
	part := in.SavedFile
	if part.Done = in.Next > 0; in.Bytes > 0 && in.Listed.Inode == in.Inode && in.Listed.Size == in.Bytes {
		part.Completed = in.Modified
	}
	return part
}

// recordIdentity identifies the file before any of it is sent, because it may be rotated before that.
func (in *inputFile) recordIdentity(config tail.Config) (err error) {
	if in.Bytes == 0 && in.Since.IsZero() {
		in.SavedFile, err = tail.IdentifyByContent(config)
	}
	return err
}

// resumeAfterDeletedFile continues with the unsent lines before the missing file, and then with the oldest newer file.
func (f *File) resumeAfterDeletedFile(gone *tail.FileGoneError) (err error) {
	s := &f.state
	for _, in := range s.Inputs[gone.Part+1:] {
		s.Rotated = tail.AddToBacklog(s.Rotated, in.SavedFile)
	}
	sent, first := f.describeSentLines(gone.Part), s.unusedPosition()
	var next tail.SavedFile
	if earlier := s.Inputs[s.firstUnfinishedInput():gone.Part]; len(earlier) > 0 {
		s.restartWith(earlier, first)
		f.shift = 0
		err = f.startFollower()
	} else if f.follower, next, err = tail.FollowAfterGone(f.tailConfig(), s.Inputs[gone.Part].toSavedFile()); err == nil {
		s.restartWith([]inputFile{{Name: f.work.Files[0], SavedFile: next}}, first)
		f.shift = 0
	}
	if err != nil {
		return err
	}
	f.work.Follow.Notify(fmt.Sprintf("%v%s: continuing with %s, %s", gone, sent, f.follower.NextFileName(), duplicatesWarning))
	return f.write()
}

// unusedPosition returns a position after all that a record may have had.
func (s *state) unusedPosition() (position uint64) {
	for _, in := range s.Inputs {
		position = max(position, in.First)
	}
	for _, m := range s.Marks {
		position = max(position, m.From)
	}
	return position + missingFileGap
}

// restartWith gives inputs new positions, because the checkpoints may cover those of a missing file. It skips only the lines that are
// known to be sent.
func (s *state) restartWith(inputs []inputFile, first uint64) {
	from := first
	if old := inputs[0].First; old > 0 && s.Sent > old {
		from += s.Sent - old
	}
	for i := range inputs {
		inputs[i].First = 0
	}
	s.Inputs, s.Sent, inputs[0].First = inputs, 0, first
	topic := checkpoint.TopicCheckpoint{ByPartition: s.Marks}
	topic.ResetToPosition(from)
}

// checkResumable returns nil if a file that was sent to its end can be continued there.
func (in *inputFile) checkResumable(delimiter []byte) error {
	if err := in.checkUnchanged(in.Name, delimiter); err != nil {
		return err
	}
	file, err := sysfile.Open(in.Name)
	if err != nil {
		return err
	}
	defer file.Close()
	return in.checkAppendedAtBoundary(in.Name, file, delimiter)
}

// Follower returns the follower that opens the files.
func (f *File) Follower() *tail.Follower { return f.follower }

// Losses returns the text that is known to be lost.
func (f *File) Losses() []tail.DataLoss {
	if f.follower == nil {
		return f.losses
	}
	return slices.Concat(f.losses, f.follower.Losses())
}

// FindOtherHeader is input.Sources.FindOtherHeader.
func (f *File) FindOtherHeader() string {
	f.writing.Lock()
	config, first := f.tailConfig(), f.state.Inputs[0].SavedFile
	f.writing.Unlock()
	return tail.FindOtherHeader(config, first)
}

type preambles = []records.Preamble

// Preambles returns the saved preambles. It may only be called before the input is read.
func (f *File) Preambles() []records.Preamble { return f.state.Preambles }

// SetPreamblesFunc sets the function that returns the preambles. It is called at each save.
func (f *File) SetPreamblesFunc(get func() []records.Preamble) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.preambles = get
}

// SetSentPositionFunc sets a function that is called when checkpoints are saved. It returns the position before which everything was sent.
func (f *File) SetSentPositionFunc(sent func(checkpoints map[int32]checkpoint.PartitionCheckpoint) uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.sent = sent
}

// pruneFinished marks the files that need not be read again. It removes them once a later file in the list shows where to
// continue. All lines before the position confirmed are sent, even if this run has had no record.
func (f *File) pruneFinished(confirmed uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mu.first == nil || f.mu.sent == nil {
		return
	}
	s := &f.state
	first, sent := f.mu.first(), max(confirmed, f.mu.sent(s.Marks))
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
