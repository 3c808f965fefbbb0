package folder

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

const (
	// A session ends when its file has been idle for lingerMin, and a further second for each lingerBytes of it. Reading the file
	// again then takes a few ten-thousandths of the time.
	lingerMin   = 3 * time.Second
	lingerBytes = 100 << 10
	// lingeringBytesMin is the size from which a lingering session does not give way to queued files.
	lingeringBytesMin = 256 << 10
	// earlierSpare is the number of a log's earlier files that are remembered beyond those whose rotated forms are seen.
	earlierSpare = 8
)

var (
	// errGone means that no file of the log has the text that was read.
	errGone = errors.New("the file is gone")
	// errFinished means that the file is finished, and that the next one is not this entry's.
	errFinished = errors.New("the file is finished")
	// errReassign means that the last snapshot is outdated for this path.
	errReassign = errors.New("the path now refers to another file")
)

// readSession reads one entry's file, and the files that follow it, until they are idle.
type readSession struct {
	*runner
	entry *fileEntry
	// These are copies of the entry's fields.
	gone, once, single, stopped, followed bool
	held                                  *os.File
	config                                tail.Config

	at         progress  // of the file that is being read
	observed   pathState // the state of the path at observedAt, before the last read
	observedAt time.Time
	follower   *tail.Follower // nil unless the file is followed
	continues  bool           // the file is not the first of this session
	reading    *fileReader    // nil between files
	active     time.Time      // when the log last had new text
	err        error          // why linger has ended the session

	// preallocated means that the log ends with unused space. A write to that through mmap may change neither its size nor its times.
	preallocated bool
	// modified means that the file was written to during the session. A follower compares the earlier text only now and then.
	modified bool
	// unreportedLine means that the last line has no end, and is too recent for a warning. The next session must check it again.
	unreportedLine bool
	// compared is the length that the file had when it was last compared with other files.
	compared int64

	touchedAt uint64    // the entry's Seq if only the file's modification time had changed, or 0
	completed time.Time // see tail.SavedFile.Completed
	emptyAt   time.Time // the modification time of the file if it was empty at the last session

	orderCheck  *orderCheck // guarded by runner.mu
	needsTurn   bool        // the file was empty, and its first text must wait for the older files
	resident    bool        // it counts in runner.lingering
	leavesAfter uint64      // the first line of the record that it waits for before it ends, or 0
}

// newSession must be called with r.mu held.
func (r *runner) newSession(e *fileEntry) *readSession {
	e.addVersionToBacklog()
	r.reportLostEnd(e)
	s := &readSession{
		runner: r, entry: e, gone: !e.isAtPath(), once: r.isUnfollowable(e), single: e.single, stopped: e.Stopped, followed: e.Followed, held: e.held,
		config: r.tailConfig(e.Path, e.renamed), at: e.progress, observed: e.now, observedAt: time.Now(), active: e.now.time(), compared: e.Part.Bytes,
	}
	s.config.Neighbors.ObservedSince, s.config.Neighbors.OtherTexts = r.observedSince, s.otherTexts
	if e.Part.LinkTarget == "" {
		s.config.Neighbors.Snapshot = r.view.listingWhileUnchanged(e.Path)
	}
	if s.config.Finished = e.Late; s.active.After(s.observedAt) {
		s.active = e.changed
	}
	if e.now.Inode == e.Seen.Inode && e.now.Size == e.Seen.Size && !e.now.hasCopiedTime(e.Seen.time()) && e.Lines > 0 && e.now.Size > 0 &&
		!e.now.time().Equal(e.Part.Since) { // otherwise the last session has read it again
		s.touchedAt = e.Seq
	}
	if e.Lines > 0 && e.Seen.isOf(e.Part.LocationHints) && e.Seen.Size == e.Part.Bytes {
		s.completed = e.Seen.time()
	}
	if e.Seen.Inode != 0 && e.now.Inode == e.Seen.Inode && e.Seen.Size == 0 {
		s.emptyAt = e.Seen.time()
	}
	if r.Once {
		r.reportUnfollowedRotation(e)
	}
	return s
}

// savedFile returns the file with which the session begins.
func (s *readSession) savedFile() tail.SavedFile {
	saved := s.at.Part
	saved.Completed = s.completed
	return saved
}

func (s *readSession) read(ctx context.Context) error {
	if s.gone {
		return s.finishRemovedFile(ctx)
	}
	if err := s.checkInput(s.at.Path); err != nil {
		return err
	}
	s.reportChangedSkippedText()
	file, err := sysfile.Open(s.at.Path)
	switch {
	case err == nil && s.once:
		return s.readToEOF(ctx, file)
	case err == nil && s.single && s.at.Part.Bytes == 0:
		if err := s.identifySingleFile(file); err != nil || s.at.Part.Bytes == 0 {
			return err
		}
	case err == nil:
		file.Close()
	case !errors.Is(err, fs.ErrNotExist):
		return err
	case s.once:
		return errReassign
	}
	return s.follow(ctx)
}

// identifySingleFile reads the first text of a file that was empty, and closes it. A follower would take any next file at the path
// for an empty one, and here that may be another log's.
func (s *readSession) identifySingleFile(file *os.File) error {
	text := tail.OpenStatic(file, false)
	defer text.Close()
	if !text.Position().IsSameFile(s.at.Part.LocationHints) {
		return errReassign
	}
	_, err := io.Copy(&s.at.Part.Fingerprint, io.LimitReader(text, headBytes))
	return err
}

// readToEOF reads an open file to its end, if it still has the text that was read. It closes the file.
func (s *readSession) readToEOF(ctx context.Context, file *os.File) error {
	check := tail.OpenStatic(file, !s.Input.NoDecompress)
	if !s.gone && !check.Position().IsSameFile(s.at.Part.LocationHints) {
		check.Close()
		return errReassign
	}
	if !s.at.Part.IsPrefixOf(check) {
		check.Close()
		return errGone
	}
	text := tail.OpenStatic(file, !s.Input.NoDecompress)
	defer text.Close()
	s.reportDecompressedRecord()
	if !s.once && !s.Input.AllowsNULs() && !s.at.Preamble.Form.HasNULs() && !tail.HasCompressedName(file.Name()) {
		text = tail.WithoutPadding(text, file)
	}
	return s.readFile(ctx, text, true)
}

// finishRemovedFile sends the rest of a file that is no longer at its path, or reports it.
func (s *readSession) finishRemovedFile(ctx context.Context) error {
	tail.ReportLostBacklog(s.config, s.at.Part, s.at.Modified)
	err := errGone
	if s.held != nil {
		err = s.readHeldFile(ctx)
	}
	if _, isFatal := errors.AsType[fatalError](err); err == nil || isFatal || ctx.Err() != nil {
		return err
	}
	if err != errGone {
		s.notifyOnce(err.Error())
	}
	s.reportGone()
	return nil
}

// readHeldFile reads the open file to its end, and watches it if it may grow.
func (s *readSession) readHeldFile(ctx context.Context) error {
	file := duplicate(s.held)
	if err := s.readToEOF(ctx, s.held); err != nil || file == nil || s.once {
		file.Close()
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if now, exists := statOpenFile(file.Fd()); exists && !s.single && tail.MayBeActiveLog(s.at.Path, s.at.Modified) && !s.view.matchesInode(now.Inode) {
		s.Notify(fmt.Sprintf("%s was moved away after line %d: if its logger does not reopen it, later lines are missing", s.at.Path, s.at.Lines))
		s.inventory.RecordGone(s.at.Part)
	}
	s.addWatch(tail.WatchLateWrites(file, s.at.Part.Bytes))
	s.reportLaterRotations()
	return nil
}

// follow reads a log over its rotations.
func (s *readSession) follow(ctx context.Context) (err error) {
	s.identifyOpenFile()
	if !s.emptyAt.IsZero() {
		tail.ReportTruncatedEmptyLog(s.config, s.emptyAt)
	}
	s.config.Linger = func() bool { return s.waitForMoreLines(ctx) }
	s.config.Interrupted = func() error { return context.Cause(ctx) }
	if !s.single {
		s.config.ShortCopy = s.recordCopy
	}
	if !s.single && !s.stopped { // it would stop again, and hide its correction
		s.config.Reopen = func() *os.File { return duplicate(s.held) }
	}
	s.follower, err = tail.Follow(s.config, []tail.SavedFile{s.savedFile()})
	if gone, ok := errors.AsType[*tail.FileGoneError](err); ok {
		if gone.Unsupported != "" {
			s.notifyOnce(fmt.Sprintf("the lines of %s after line %d may be in %s, whose compression omnibus cannot read: decompress it outside the log's folder, and "+
				"send these lines and those of later rotated files in a separate run, without --resume", gone.Path, s.at.Lines, gone.Unsupported))
		} else if gone.Denied != nil && s.held == nil {
			s.notifyOnce(fmt.Sprintf("%v: if the rotated files of %s are there, give this user read access", gone.Denied, gone.Path))
		}
		return errGone
	} else if errors.Is(err, fs.ErrNotExist) {
		return errGone
	} else if err != nil {
		return err
	}
	defer s.follower.CloseFromReader()
	watching, stop := context.WithCancel(ctx)
	defer stop()
	context.AfterFunc(watching, func() { s.follower.Fail(context.Cause(watching)) })
	if !s.single { // otherwise the path's later files have their own entries
		go s.observePath(watching)
	}
	for first := true; ; first = false {
		file, err := s.follower.OpenFile()
		if err != nil {
			return err
		}
		s.follower.KeepNULs(s.at.Preamble.Form.HasNULs())
		if !first {
			err = s.beginFile(ctx, file)
		}
		if err == nil {
			err = s.readFile(ctx, file, !s.Follow || isArchive(file))
		}
		if file.Close(); err != nil {
			return err
		}
		if err := s.endFile(); err != nil {
			return err
		}
	}
}

// isArchive reports whether a follower's file is compressed, so that its last line cannot grow.
func isArchive(file tail.File) bool {
	info := file.Position().Info
	return info != nil && tail.HasCompressedName(info.Name())
}

// recordCopy records that a rotated file with this text is a copy of the log's beginning.
func (s *readSession) recordCopy(text tail.Fingerprint, modified time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.entry; !slices.ContainsFunc(e.Earlier, func(known progress) bool { return known.Part.Fingerprint == text }) {
		e.Earlier = append(e.Earlier, progress{Part: tail.SavedFile{Fingerprint: text}, Modified: modified})
	}
}

// identifyOpenFile identifies a file that was empty by the text that it got before it left the path.
func (s *readSession) identifyOpenFile() {
	if s.at.Part.Bytes == 0 && s.held != nil && s.observed.Inode != s.at.Part.Inode {
		io.Copy(&s.at.Part.Fingerprint, io.NewSectionReader(s.held, 0, headBytes))
	}
}

// beginFile begins the next file of the log. The entry keeps the previous one until this one has text. The finished
// files are saved before a note names it.
func (s *readSession) beginFile(ctx context.Context, file tail.File) error {
	next := file.Position().LocationHints
	if s.belongsToOtherLog(s.at.Path, s.at.Path, next.Inode) || s.wasReadUnderOtherName(next) { // it was renamed to this path
		return errFinished
	}
	s.at, s.continues = progress{Seq: s.at.Seq, Path: s.at.Path, Preamble: s.at.Preamble, PreviousKey: s.at.PreviousKey}, true
	s.compared = 0
	s.forgetReported(s.at.Path)
	s.mu.Lock()
	s.entry.Late, s.entry.givenTo = s.follower.FinishedFiles(), ""
	s.entry.forgetEarlierTextsOf(next.Inode)
	s.changes++
	s.mu.Unlock()
	return fatal(s.save(ctx))
}

// forgetEarlierTextsOf records that a file was overwritten. If one of its earlier texts returns, that is new.
func (e *fileEntry) forgetEarlierTextsOf(inode uint64) {
	e.Earlier = slices.Clone(e.Earlier) // a saved state may share it
	for i := range e.Earlier {
		if part := &e.Earlier[i].Part; part.Inode == inode {
			part.Inode = 0
		}
	}
}

// endFile records that a file of the log is finished.
func (s *readSession) endFile() error {
	ended := s.at
	ended.Seq, ended.Path, ended.Part.End, ended.Part.RotationOrder = 0, "", ended.Part.Bytes, tail.RotationOrder{}
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.entry
	if s.single = s.single && e.single && !s.isLiveInstance(s.at); s.single {
		return errFinished
	}
	s.reportInheritedSyntax()
	if e.Grown.Size <= ended.Part.Bytes { // after a truncation, the next file has the same inode
		e.Grown = unreadEnd{}
	}
	if ended.Part.Bytes > 0 && !slices.ContainsFunc(e.Earlier, func(known progress) bool {
		return known.Part.End > 0 && known.Part.Fingerprint == ended.Part.Fingerprint
	}) {
		e.Earlier = append(s.pruneDeletedRotations(e.Earlier), ended)
		e.keepSample()
	}
	s.inventory.Record(tail.ReadText{Fingerprint: ended.Part.Fingerprint, Modified: ended.Modified})
	s.reportSentByOtherEntry()
	s.stale = true // a matching file that had the log's inode may have been left to this follower
	s.changes++
	return nil
}

// pruneDeletedRotations removes the earlier files whose rotated forms are deleted. A wider pattern may match the others later.
func (s *readSession) pruneDeletedRotations(earlier []progress) []progress {
	oldest := time.Now()
	for _, f := range s.view.rotated[s.at.Path] {
		if f.time().Before(oldest) {
			oldest = f.time()
		}
	}
	old := 0
	for old < len(earlier) && earlier[old].Modified.Before(oldest) {
		old++
	}
	return earlier[max(0, old-earlierSpare):]
}

// waitForMoreLines implements tail.Config.Linger.
func (s *readSession) waitForMoreLines(ctx context.Context) bool {
	joining := false
	if s.reading != nil && s.Follow {
		if joining, s.err = s.reading.onIdle(ctx); s.err != nil {
			return false
		}
	}
	s.preallocated = s.at.Part.Bytes < s.observed.Size && endsWithNULs(s.at.Path)
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.entry
	if e.caughtUp = s.observedAt; !joining && s.Follow {
		e.Seen = s.seen()
	}
	if s.shouldWaitForLines() {
		s.endTurn()
		s.modified = s.modified || e.now.Inode == s.observed.Inode && e.now.Modified != s.observed.Modified
		s.observed, s.observedAt, s.leavesAfter = e.now, time.Now(), 0
		return true
	}
	if joining && s.leavesAfter == 0 {
		s.leavesAfter = s.at.Lines + 1
	}
	if joining && s.at.Lines < s.leavesAfter { // a later record has changed the file, and gets another session
		return true
	}
	for _, watch := range s.follower.TakeWatches() {
		s.addWatch(watch)
	}
	return false
}

// seen returns the state of the path whose lines are all stored.
func (s *readSession) seen() pathState {
	if s.preallocated || s.modified || s.unreportedLine {
		return s.observed.unverified()
	}
	return s.observed
}

// endsWithNULs reports whether a file ends with more NULs than a character has.
func endsWithNULs(path string) bool {
	file, err := sysfile.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	var end [4]byte
	if _, err = file.Seek(-int64(len(end)), io.SeekEnd); err == nil {
		_, err = io.ReadFull(file, end[:])
	}
	return err == nil && end == [4]byte{}
}

// shouldWaitForLines reports whether the session waits for further lines. It must be called with runner.mu held.
func (s *readSession) shouldWaitForLines() bool {
	if !s.runsForever() || s.entry.mustExit || time.Since(s.active) >= s.lingerTime() && !s.preallocated {
		return false
	}
	if s.at.Part.Bytes == 0 && !s.preallocated {
		return false // the follower of an empty log would not notice the first lines of a rotated file; a new session costs little
	}
	if now := s.entry.now; now.Changed != s.observed.Changed && now.Size == s.observed.Size && (now.Modified == s.observed.Modified || !s.preallocated) {
		return false // the follower would not notice new text; the next session compares it
	}
	if !s.resident && len(s.queue) > 0 && s.at.Part.Bytes >= lingeringBytesMin && s.lingering < s.limits.lingering {
		s.resident, s.lingering = true, s.lingering+1
	}
	return s.resident || len(s.queue) == 0
}

func (s *readSession) lingerTime() time.Duration {
	if s.observed.fileStat == (fileStat{}) {
		return lingerMin
	}
	return lingerMin + time.Duration(s.at.Part.Bytes/lingerBytes)*time.Second
}
