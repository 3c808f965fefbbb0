package folder

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// fileReader stores the records of one file. It is the io.Reader of its input.Reader, and so learns when all text so far has become
// records: then it stores them. Its methods are called with runner.parsing held, except onIdle.
type fileReader struct {
	*readSession
	ctx     context.Context // for Read
	file    tail.File
	records *input.Reader
	// final means that the end of the file's present text ends its last line.
	final bool
	atEnd bool   // it has done so
	lines uint64 // the number of lines that are in the batch, stored or skipped
	head  []byte // the first text, until a line is stored
	// joining is when the record that waits for further lines was first at the end of the log, or zero.
	joining time.Time
	warned  int // the number of the warnings of records that were handled
}

// readFile stores the lines of a file after those of s.at. It returns nil at the end of a file that another may follow.
func (s *readSession) readFile(ctx context.Context, file tail.File, final bool) (err error) {
	s.parsing.Lock()
	defer s.parsing.Unlock()
	r := &fileReader{readSession: s, ctx: ctx, file: file, final: final, lines: s.at.Lines}
	if r.records, err = r.open(); err != nil {
		return fatal(err)
	}
	defer r.records.Close()
	preamble := s.at.Preamble
	s.reading = r
	defer func() { s.reading = nil }()
	for err == nil {
		err = r.handleReadResult(r.records.Next(ctx))
	}
	_, isFatal := errors.AsType[fatalError](err)
	if isFatal || ctx.Err() != nil || s.err != nil || errors.Is(err, errNoteTooLong) {
		s.parsing.reset()
		return err
	}
	complete := err == io.EOF || errors.Is(err, tail.ErrEnd)
	if err == io.EOF {
		s.at.From = 0
	}
	if err := r.storeBatch(complete && (err == io.EOF || !s.at.Pending)); err != nil {
		return err
	}
	if _, bad := errors.AsType[*input.BadInputError](err); bad && s.at.Lines == 0 { // other flags may read the column names in another way
		s.at.Preamble = preamble
		s.commitProgress()
	}
	switch {
	case err != io.EOF:
		return err
	case r.atEnd:
		return tail.ErrEnd
	case !s.Follow && s.follower != nil && s.at.Unended.Line > 0: // with Follow, the input.Reader reports it
		s.Notify(fmt.Sprintf("line %d of %s was incomplete when the file was rotated, and was sent as it is: the rest may be at the start "+
			"of the next file", s.at.Lines, s.at.Path))
	}
	return nil
}

func (r *fileReader) open() (*input.Reader, error) {
	options := *r.Input
	if r.PathKey {
		options.Key = []byte(r.at.Path)
	}
	if r.PathHeader != "" {
		options.Headers = append(slices.Clip(options.Headers), omnibus.Header{Key: r.PathHeader, Value: []byte(r.at.Path)})
	}
	sources := r.sourcesOf(r, r.at, r.once)
	sources.Stream.Continues, sources.SwapColumnNames = r.continues, r.swapColumnNames
	if r.observed.Rotated != 0 {
		sources.FindOtherHeader = func() string { return tail.FindOtherHeader(r.config, r.file.Position().SavedFile) }
	}
	records, err := options.Open(sources)
	if err == nil {
		records.SkipTo(cmp.Or(r.at.Unended.Line, r.at.Lines+1))
	}
	return records, err
}

// sourcesOf returns the input for the text of a file.
func (r *runner) sourcesOf(text io.Reader, at progress, once bool) input.Sources {
	sources := input.Sources{
		Stream:         &input.Stream{Name: at.Path, Reader: text, Followed: !once, Final: !r.Follow},
		RecordBytesMax: r.RecordBytesMax,
	}
	if !once {
		sources.Preambles = []input.Preamble{at.Preamble}
	}
	return sources
}

// handleReadResult handles a result of the input.Reader. It returns nil to continue.
func (r *fileReader) handleReadResult(record *omnibus.Record, err error) error {
	if err != nil {
		return r.handleError(err)
	}
	// A full batch waits for the next record, so that its note says correctly whether the file has further text.
	if b := &r.parsing.batch; b.full() || len(b.records) == r.GroupMax && r.GroupMax > 0 {
		if err := r.storeBatch(false); err != nil {
			return err
		}
	}
	if r.isUnsent(record.Tag, record.Key, record.Value) {
		if record.Tag == r.at.Unended.Line {
			r.Notify(fmt.Sprintf("the last record of %s had no end when it was read, and has grown since: it is sent whole, even if a part was sent before", r.at.Path))
		}
		record.Topic = r.Topic
		r.parsing.add(record, r.lines, r.at.Unended)
	}
	r.skipRecord(record.Tag, record.Key, record.Value)
	return nil
}

func (r *fileReader) handleError(err error) error {
	if _, over := errors.AsType[*input.RegistryError](err); over {
		return fatal(err)
	}
	bad, ok := errors.AsType[*input.BadInputError](err)
	if !ok {
		return err
	}
	if r.isUnsent(bad.Tag, nil, bad.Raw) {
		if r.StopAtBadInput {
			return bad
		}
		if err := r.Output.Skip(bad); err != nil {
			return fatal(err)
		}
	}
	r.skipRecord(bad.Tag, nil, bad.Raw)
	return nil
}

// isUnsent reports whether a record must be sent.
func (r *fileReader) isUnsent(tag uint64, key, value []byte) bool {
	return r.at.From == 0 && (tag != r.at.Unended.Line || r.checksum(key, value) != r.at.Unended.CRC)
}

// skipRecord moves past the record that was returned last.
func (r *fileReader) skipRecord(tag uint64, key, value []byte) {
	r.lines, r.at.Unended, r.joining = r.records.LastTag(), unterminatedRecord{}, time.Time{}
	if r.records.UnterminatedLineTag() == 0 && !r.records.IsRowUnclosed() && r.Input.Format != "raw" {
		return
	}
	r.at.Unended = unterminatedRecord{tag, r.checksum(key, value)}
	if r.atEnd && !r.Follow && !r.gone && r.at.From == 0 && tail.MayStillGrow(r.at.Path, r.at.Modified) {
		r.notifyOnce(tail.UnterminatedMessage(r.at.Path))
	}
	if now := r.file.Position(); r.atEnd && r.at.From == 0 && now.Info != nil && now.Inode == r.observed.Inode &&
		now.Bytes < now.Info.Size() && tail.TextEnd(r.at.Path, now.Info.Size()) == now.Bytes {
		r.notifyOnce("the NULs after the last line of " + r.at.Path + " count as preallocated space, and were omitted: --encoding binary keeps them")
	}
}

func (r *fileReader) checksum(key, value []byte) uint32 {
	if r.PathKey { // a rename must not change the checksum
		key = nil
	}
	return crc32.Update(crc32.ChecksumIEEE(key), crc32.IEEETable, value)
}

// Read stores the records so far, and reads on.
func (r *fileReader) Read(p []byte) (n int, err error) {
	if err := r.storeBatch(!r.records.HasPartialLine() && !r.records.HasPendingMultiline()); err != nil {
		return 0, err
	}
	skipped := r.at.From
	if skipped > 0 {
		if skipped -= r.file.Position().Bytes; skipped > 0 {
			p = p[:min(int64(len(p)), skipped)]
		} else if err := r.flushMultilineRecord(); err != nil {
			return 0, err
		}
	}
	n, err = r.readWithLockReleased(p)
	if n > 0 && r.compared < headBytes {
		r.reportCopiedText()
	}
	if n > 0 && r.needsTurn && r.file.Position().Inode == r.observed.Inode {
		r.at.Part, r.at.Pending, r.err = r.file.Position().SavedFile, true, errReassign
		r.commitProgress()
		return 0, r.err
	}
	if n > 0 && r.at.Lines == 0 && len(r.head) < headBytes {
		r.head = append(r.head, p[:min(n, headBytes)]...)
		r.reportReturnedText(r.head)
		r.recordSample(r.head)
	}
	if r.needsTurn = r.needsTurn && n == 0; n > 0 && skipped <= 0 {
		r.at.From = 0
	}
	if r.final && errors.Is(err, tail.ErrEnd) {
		r.atEnd, err = true, io.EOF
	}
	return n, err
}

func (r *fileReader) readWithLockReleased(p []byte) (int, error) {
	r.parsing.Unlock()
	defer r.parsing.Lock()
	if r.ctx.Err() != nil {
		return 0, context.Cause(r.ctx)
	}
	n, err := r.file.Read(p)
	if n > 0 && r.continues && r.at.Part.Bytes == 0 { // the file has left the backlog, and the journal may be full
		r.updateProgress(false)
		r.commitProgress()
	}
	return n, err
}

// flushMultilineRecord takes the record of --record-start that waits for further lines.
func (r *fileReader) flushMultilineRecord() error {
	record, err := r.records.FlushRecord(r.ctx)
	if record == nil && err == nil {
		return nil
	}
	return r.handleReadResult(record, err)
}

// onIdle is called by the follower, within Read, at the end of the log. It reports whether a record waits for further lines.
func (r *fileReader) onIdle(ctx context.Context) (joining bool, err error) {
	quiet := time.Since(r.active)
	if r.records.HasPendingMultiline() && quiet < cmp.Or(r.Input.RecordTimeout, input.RecordTimeoutDefault) {
		r.checkGrowingRecord()
		return true, nil
	}
	if line := r.records.OpenLongRow(); line > 0 {
		r.notifyOnce(fmt.Sprintf("the row at %s:%d is too long, and has an unclosed quote: all later lines are skipped until a closing one", r.at.Path, line))
	}
	r.unreportedLine = !r.final && r.records.HasPartialLine() && r.at.From == 0 && r.at.Unended.Line == 0
	if waited := r.trackPartialRecord(); r.unreportedLine && (quiet > lingerMin-2*scanIntervalFinite || waited > partialRecordMax) {
		r.unreportedLine = false
		if r.records.HasPartialRow() {
			r.notifyOnce(fmt.Sprintf("%s has an unclosed quote: its lines after line %d wait for the closing one", r.at.Path, r.lines))
		} else {
			r.notifyOnce(fmt.Sprintf("the last line of %s is not terminated: waiting for the rest; without --follow it is sent as it is", r.at.Path))
		}
	}
	if !r.records.HasPendingMultiline() && r.at.Pending == r.records.HasPartialLine() {
		return false, nil
	}
	r.parsing.Lock()
	defer r.parsing.Unlock()
	if err := cmp.Or(r.flushMultilineRecord(), r.storeBatch(!r.records.HasPartialLine())); err != nil {
		return false, err
	}
	r.at.Pending = r.records.HasPartialLine() // and not the NULs of preallocation
	r.commitProgress()
	return false, nil
}

// partialRecordMax is how long a line or row may grow without an end before that is reported.
const partialRecordMax = 10 * time.Second

// trackPartialRecord returns how long the log has ended with the same incomplete record, also in earlier sessions.
func (r *fileReader) trackPartialRecord() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.entry
	if !r.unreportedLine {
		e.partialLine = 0
	} else if e.partialLine != r.lines+1 {
		e.partialLine, e.partialSince = r.lines+1, time.Now()
	}
	return time.Since(e.partialSince)
}

// checkGrowingRecord warns of a record that gets lines for a long time, and keeps it from blocking other files.
func (r *fileReader) checkGrowingRecord() {
	r.joining = cmp.Or(r.joining, time.Now())
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.entry.stalled = r.active.Sub(r.joining) > barrierWaitMax; r.entry.stalled {
		r.notifyOnce(r.at.Path + " keeps getting lines that --record-start does not match: they wait, and are sent as one record")
		r.endTurn()
	}
}

// storeBatch stores the batch with the progress. drained reports whether all text that was read has become records.
func (r *fileReader) storeBatch(drained bool) error {
	r.reportWarnings()
	r.updateProgress(drained)
	b := &r.parsing.batch
	defer b.reset()
	for from := 0; from < len(b.records); {
		err := r.enqueue(b.records[from:], r.lines, r.at.Unended)
		if errors.Is(err, errNoteTooLong) {
			return err
		}
		refused, ok := errors.AsType[*omnibus.RecordError](err)
		if !ok || !errors.Is(err, omnibus.ErrInvalidRecord) && !errors.Is(err, omnibus.ErrRecordTooLarge) {
			return fatal(err)
		}
		i := slices.IndexFunc(b.records, func(record omnibus.Record) bool { return record.Tag == refused.Tag })
		if err := r.handleRejected(from, i, refused); err != nil {
			return err
		}
		from = i + 1
	}
	r.at.Lines = r.lines
	r.commitProgress()
	return nil
}

// handleRejected stores the records from one index on that precede one which the producer has rejected, and handles that as bad input.
func (r *fileReader) handleRejected(from, i int, refused *omnibus.RecordError) error {
	b, pending, last := &r.parsing.batch, r.at.Pending, r.at.Unended
	r.at.Pending = true
	if i > from {
		if err := r.enqueue(b.records[from:i], b.before[i].lines, b.before[i].unended); err != nil {
			return fatal(err)
		}
	}
	bad := &input.BadInputError{
		Origin: r.records.LocationOf(refused.Tag), Tag: refused.Tag, What: "it is not a valid record", Fix: refused.Err.Error(), Raw: b.records[i].Value,
	}
	if r.StopAtBadInput {
		r.lines, r.at.Unended = b.before[i].lines, b.before[i].unended
		return bad
	}
	r.at.Pending, r.at.Unended = pending, last
	return fatal(r.Output.Skip(bad))
}

// updateProgress updates what the progress says about the file.
func (r *fileReader) updateProgress(drained bool) {
	now := r.file.Position()
	if now.Bytes < r.at.Part.Bytes { // an earlier session has read further
		return
	}
	if now.Bytes > r.at.Part.Bytes && now.Info != nil {
		r.active = now.Info.ModTime()
		if r.hasReachedEnd() || r.active.After(time.Now()) { // the file's clock may be another machine's
			r.active = time.Now()
		}
	}
	if now.Bytes > 0 {
		r.at.Part = now.SavedFile
	}
	if r.at.Pending = (!drained || now.More) && now.Bytes > 0; now.Info != nil && now.Bytes > 0 {
		r.at.Modified = now.Info.ModTime()
	}
	partialHeader := r.atEnd && r.lines == 0 && !bytes.ContainsAny(r.head, "\r\n") // the next session reads it again
	if preambles := r.records.Preambles(); len(preambles) > 0 && !partialHeader {
		r.at.Preamble = preambles[len(preambles)-1]
		r.at.Preamble.From = min(r.at.Preamble.From, 1) // the tags of each file begin at 1
	}
}

func (r *fileReader) hasReachedEnd() bool { return r.follower != nil && r.follower.CaughtUp() }

// noteBytesMax is the limit of omnibus.JournalNote.Value.
const noteBytesMax = 64 << 10

var errNoteTooLong = errors.New("its column names and the checksums of its rotated files do not fit into the journal's note")

// enqueue stores records that end with a line.
func (r *fileReader) enqueue(records []omnibus.Record, lines uint64, last unterminatedRecord) error {
	if r.reportChangedKey(); records[0].Key != nil {
		r.checkOrder()
	}
	next := r.at
	next.Seq, next.Lines, next.Unended = next.Seq+1, lines, last
	value, err := json.Marshal(new(next.withPaths(tail.EscapePath)))
	if err != nil {
		return err
	}
	if len(value) > noteBytesMax {
		return fmt.Errorf("%s: %w: they take %d bytes, want at most %d; send this file by itself, without a pattern", next.Path, errNoteTooLong, len(value), noteBytesMax)
	}
	if err := r.Output.Store(r.ctx, next.Path, records, omnibus.JournalNote{Name: journalNoteName(r.entry.index), Value: value}); err != nil {
		return err
	}
	r.at = next
	r.commitProgress()
	return nil
}

// commitProgress makes the session's progress that of the entry.
func (s *readSession) commitProgress() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.at.Part.Bytes > 0 || s.at.Seq != s.entry.Seq {
		s.entry.progress = s.at
	}
	if !s.once && (s.continues || s.at.Part.Bytes > s.observed.Size+turnBytesSpare) {
		s.endTurn()
	}
}

// reportWarnings prints the warnings about the input. One that concerns all files is repeated after reportInterval.
func (r *fileReader) reportWarnings() {
	for _, note := range r.records.Warnings()[r.warned:] {
		if r.warned++; note.IsAboutOneFile() {
			r.notifyOnce(note.Text)
		} else if time.Since(r.parsing.noted[note.Class]) > reportInterval {
			r.parsing.noted[note.Class] = time.Now()
			r.Notify(note.Text + " (for an hour, this run names no other file with this problem)")
		}
	}
}
