package follow

// The steps with which a bookmark starts, or continues after a kill.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// load takes the steps of a start.
func (b *Bookmark) load(ctx context.Context) error {
	if err := b.readState(ctx); err != nil {
		return err
	}
	b.applyFirstRunsOptions()
	if err := b.lookAtFiles(ctx); err != nil {
		return err
	}

	b.restoreExtents()
	if err := b.checkFilesAreUnchanged(); err != nil {
		return err
	}
	if err := b.openSource(); err != nil {
		return err
	}

	if err := b.write(); err != nil {
		return err
	}
	return b.checkLogHasExisted()
}

// readState reads the state, or begins a new one. As long as nothing was sent, the job may change.
func (b *Bookmark) readState(ctx context.Context) error {
	if err := b.readStateFile(ctx); err != nil {
		return err
	}
	b.warnIfCopied()

	c := &b.config
	s := &b.state
	b.begun = s.mayHaveSent()
	b.complete = s.Settled && s.Finished

	differs := s.checkSameJob(c)
	if b.begun && differs != nil {
		return fmt.Errorf("%w; %s", differs, ResendAdvice(c.State))
	}

	hasProgress := b.begun || c.Follow || c.deadLetterBytes() > 0 // a dead letter is progress too
	if differs != nil || !hasProgress {
		b.resetState()
		return nil
	}
	if c.DeadLetters != "" && c.deadLetterBytes() < s.LettersFrom {
		s.LettersFrom = 0
	}
	return nil
}

// readStateFile leaves the state empty if there is no bookmark.
func (b *Bookmark) readStateFile(ctx context.Context) (err error) {
	c := &b.config
	b.state, err = readBookmark(ctx, c.State, &c.Config)
	if err == nil {
		// A run that was killed while it replaced the file may have left that undone. A power failure would then bring the older one back.
		err = sysfile.SyncDir(filepath.Dir(c.State))
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (b *Bookmark) warnIfCopied() {
	c := &b.config
	if created := b.state.Created; isCopiedState(c.State, created) {
		c.Notify(fmt.Sprintf("the bookmark %s was copied or restored: if its original was used after %s, lines may be duplicated; "+
			"if you return to the original, it cannot know what this copy has sent", c.State, created.Format(time.RFC3339)))
	}
}

// resetState begins a new job. A followed log keeps its rows, because its files may have been rotated since.
func (b *Bookmark) resetState() {
	c := &b.config
	fresh := bookmarkState{Topic: c.Topic, Options: c.Options, LettersFrom: c.deadLetterBytes()}
	if b.state.Followed && c.Follow {
		fresh.Table = b.state.Table
		fresh.Table.rewind()
	}

	b.state = fresh
	b.complete = false
}

// applyFirstRunsOptions makes the input give the records that it gave when the bookmark was created.
func (b *Bookmark) applyFirstRunsOptions() {
	c := &b.config
	options := b.state.Options
	c.Input.KeepPlainCRLF = options[CRLFEndsLines] != "true"
	c.Input.UnpacksRaw = options[RawKeepsBytes] == ""
	if kept, err := strconv.Atoi(options[RequestSize]); err == nil {
		c.RecordBytesMax = kept
	}
}

// lookAtFiles hands the table to a follower, which finds the file of each row.
func (b *Bookmark) lookAtFiles(ctx context.Context) (err error) {
	c := &b.config
	s := &b.state
	if b.follower, err = newFollower(ctx, c.Config, s.Table, !c.Follow); err != nil {
		return err
	}
	s.Table = table{}
	s.header = bookmarkHeader
	s.Followed = c.Follow

	b.isBookmark = true
	b.copied = isCopiedState(c.State, s.Created)
	b.save = b.write
	return b.start(ctx)
}

func (b *Bookmark) checkFilesAreUnchanged() error {
	if !b.stops || !b.begun || b.config.Again {
		return nil
	}
	return fmt.Errorf("the files have changed since the last run, as reported above: if one was rotated or renamed, list it too, or follow the log; "+
		"--on-doubt again continues without what is missing, and sends each changed file from its beginning; %s", ResendAdvice(b.State))
}

// checkLogHasExisted returns an error if a run that does not wait for its log has never seen it.
func (b *Bookmark) checkLogHasExisted() error {
	if b.lastID > 0 || !b.ExitAtEnd || exists(b.Files[0]) {
		return nil
	}
	return fmt.Errorf("input file %s: %w", b.Files[0], fs.ErrNotExist)
}

// restoreExtents prepares the saved extents to be read again. One whose text is gone stops the start, and is dropped with --on-doubt again.
// The checkpoints then find out which records the topic has in its place.
func (b *Bookmark) restoreExtents() {
	b.findStreamsOfExtents()
	b.extendLastExtent()

	var replayable []*extent
	for _, e := range b.state.Extents {
		if e.isReplayable() {
			b.replay(e)
			replayable = append(replayable, e)
		} else {
			b.abandon(e)
		}
	}
	b.state.Extents = replayable
}

// findStreamsOfExtents leaves the stream of an extent nil if it was forgotten.
func (b *Bookmark) findStreamsOfExtents() {
	byID := make(map[int64]*stream)
	for _, l := range b.logs {
		for _, s := range l.streams {
			byID[s.ID] = s
		}
	}

	for _, e := range b.state.Extents {
		e.stream = byID[e.Stream]
	}
}

// extendLastExtent adds all text that the last run may have sent. That run let its last extent grow without a save.
func (b *Bookmark) extendLastExtent() {
	e := b.state.lastExtent()
	if e == nil || e.Final || !e.hasItsText() {
		return
	}
	e.To = max(e.To, e.stream.Seen.Len)
	e.Final = b.needsWholeFile() || e.stream.Seen.Packed
}

func (e *extent) hasItsText() bool { return e.stream != nil && !e.stream.altered }

func (e *extent) isReplayable() bool { return e.hasItsText() && e.stream.Role != dormant }

// replay keeps an extent, so that its lines get the positions that they had.
func (b *Bookmark) replay(e *extent) {
	e.replayed = true
	e.stream.acked = new(e.stream.Progress)
	if e.First > 0 {
		b.addOrigin(e)
	}
}

// abandon gives up an extent that cannot be read again. Its positions are not used for other lines.
func (b *Bookmark) abandon(e *extent) {
	b.state.Next = max(b.state.Next, e.First, b.state.unusedPosition())
	b.state.LettersFrom = b.deadLetterBytes()

	s := e.stream
	wasSent := s != nil && e.To <= s.Progress.finishedBytes()
	if e.To == 0 || wasSent {
		return
	}
	if s != nil && s.Role == dormant {
		b.say(message{kindGap, s.Path + " was not sent completely, and is not among the files: list it again, under any name", true})
		return
	}

	if s != nil && !s.lost {
		s.lost = true
		b.reportLoss(lossOf(&s.row, 0))
	}
	b.stops = true
}

// openSource checks the files that were not begun, and plans the first extents.
func (b *Bookmark) openSource() error {
	if err := b.describeInput(); err != nil {
		return err
	}
	b.last = make(map[int32]uint64)
	b.tagOf = -1
	b.total = b.bytesToRead()

	unreadable := b.checkFiles()
	b.planFirstExtents()
	return unreadable
}

// describeInput learns what the input's options imply, from a reader without text.
func (b *Bookmark) describeInput() error {
	empty, err := b.Input.Open(input.Sources{Stream: &input.Stream{Reader: strings.NewReader(""), Warnings: &b.warnings}})
	if err != nil {
		return err
	}
	defer empty.Close()

	b.plain = empty.SupportsFastPath()
	b.location = empty.LocationOf(1)
	return nil
}

// bytesToRead returns source.total.
func (b *Bookmark) bytesToRead() (total int64) {
	if b.Follow {
		return -1
	}
	for _, l := range b.logs {
		for _, s := range l.streams {
			if b.hasWork(s) {
				total += s.Seen.Len - s.Progress.Start.Text.N
			}
		}
	}
	return total
}

// checkFiles returns the errors of a list's files that cannot be read, or are not text.
func (b *Bookmark) checkFiles() error {
	if b.Follow {
		return nil
	}

	var errs []error
	for _, name := range slices.Sorted(maps.Keys(b.logs)) {
		for _, disk := range b.logs[name].files {
			if !disk.Packed {
				errs = append(errs, disk.broken)
			}
		}
		for _, s := range b.logs[name].streams {
			if b.hasWork(s) && s.Progress.finishedBytes() == 0 {
				errs = append(errs, b.checkIsText(s))
			}
		}
	}
	return errors.Join(errs...)
}

func (b *Bookmark) checkIsText(s *stream) error {
	disk := s.file.withOwnHandle()
	if disk.open() != nil {
		return nil // the reading reports it
	}
	defer disk.close()

	text, _ := disk.from(0)
	defer text.Close()
	if err := b.Input.CheckIsText(text, s.Progress.Preamble); err != nil {
		return fmt.Errorf("%s: %w", b.selector.displayName(s), err)
	}
	return nil
}

// planFirstExtents plans the work of the first look, unless extents are to be replayed.
func (b *Bookmark) planFirstExtents() {
	s := &b.state
	if len(s.Extents) == 0 {
		s.LettersFrom = b.deadLetterBytes()
		b.plan(b.collect(time.Now()))
	}
	if len(s.Extents) > 0 && s.Extents[0].stream.Progress.Skip == 0 { // a doubt about the checkpoints names this line
		b.assignPositions(s.Extents[0])
	}
}
