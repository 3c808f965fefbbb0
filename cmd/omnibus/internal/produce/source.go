package produce

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
	"github.com/omnibus-kafka/omnibus/internal/syserr"
)

// source is where the records of a run come from. Its errors carry the exit code.
type source interface {
	// open prepares the reading, and opens the dead-letter file. It is called before the sink is open.
	open(ctx context.Context) error
	// read gives records to the sink until there are no more, the sink wants no more, or ctx ends.
	read(ctx context.Context)
	// finish completes the summary, after the sink has added the outcomes.
	finish(s *Summary) error
	// close is called in any case, even if open has failed.
	close()

	inputState
}

// inputState describes what a source has read. The methods are those of input.Reader.
type inputState interface {
	Count() uint64
	LocationOf(tag uint64) input.RecordLocation
	Progress() (done, total int64)
	Warnings() []input.Warning
	IsTerminal() bool
}

// lineReader is an input.Reader or a follow.Bookmark.
type lineReader interface {
	inputState
	Next(ctx context.Context) (*omnibus.Record, error)
	BufferedRecords(yield func(*omnibus.Record) bool)
	SupportsFastPath() bool
}

// lineSource is the common part of the sources that take one record after another from a lineReader.
type lineSource struct {
	lineReader
	sink    recordSink
	ledger  *ledger
	restore *restore // nil unless the records are envelopes
	// topic is empty if each record names its own. topics has those that were named.
	topic  string
	topics map[string]bool

	// openSchemas is called last, because it may register schemas.
	openSchemas func(ctx context.Context) error
	// isTerminalClosed is input.Reader.IsTerminalClosed. It is called only for a terminal.
	isTerminalClosed func() bool
	// needsWholeFiles is set if the positions of a file's records depend on all of the files before it.
	needsWholeFiles bool
	// follows and printsAcks are --follow and -o.
	follows, printsAcks bool
	// isPaced is set if records may be taken so slowly that readAheadMax is a long time.
	isPaced bool
	// pacedBytes is the size of the keys, values and line ends of the accepted records, if isPaced.
	pacedBytes atomic.Int64
}

func (l *lineSource) read(ctx context.Context) {
	if l.IsTerminal() {
		l.ledger.errors.printLine("each line you type is a record; Ctrl-D at the beginning of a line ends the input")
	}

	usesFastPath := l.SupportsFastPath() && !l.printsAcks && !l.isPaced
	for {
		if usesFastPath && !l.sendBuffered(ctx) {
			return
		}
		if l.ledger.stop.Load() || !l.sendNext(ctx) {
			return
		}
	}
}

// sendBuffered sends the records that are already read, and reports whether to continue. It is a fast path: for records of
// 100 bytes, the extra work in Next costs a fifth of the producer's time.
func (l *lineSource) sendBuffered(ctx context.Context) bool {
	to, stop := l.sink, &l.ledger.stop
	for record := range l.BufferedRecords {
		if record.Topic == "" {
			record.Topic = l.topic
		}
		if !to.send(ctx, record) || stop.Load() {
			return false
		}
	}
	return true
}

// sendNext sends one record and reports whether to continue.
func (l *lineSource) sendNext(ctx context.Context) bool {
	record, err := l.Next(ctx)
	if err != nil {
		return l.handleReadError(ctx, err)
	}

	if l.topic != "" {
		record.Topic = l.topic
	} else {
		l.topics[record.Topic] = true
	}
	if err := l.restore.admit(ctx, record); err != nil {
		l.ledger.countSkipped()
		l.ledger.failAt(record.Tag, err.Error())
		return false
	}

	more := l.sink.send(ctx, record)
	if l.isPaced {
		l.pacedBytes.Store(int64(l.ledger.bytes + l.ledger.recordsRead()))
	}
	return more
}

// readAheadMax is how far a reader's progress may be from its last record.
const readAheadMax = 1 << 20

// Progress implements inputState. If isPaced, the size of the records estimates it.
func (l *lineSource) Progress() (done, total int64) {
	done, total = l.lineReader.Progress()
	if l.isPaced {
		done = min(max(l.pacedBytes.Load(), done-readAheadMax), done+readAheadMax, total)
	}
	return done, total
}

// handleReadError handles an error of input.Reader.Next and reports whether to continue. Input that was read is counted even if the
// reading was canceled meanwhile.
func (l *lineSource) handleReadError(ctx context.Context, err error) bool {
	if left, ok := errors.AsType[*input.SkippedError](err); ok {
		if left.Letter.Raw {
			return l.ledger.handleBadInput(left.Letter, left)
		}
		l.ledger.countLeftOut()
		l.ledger.writeDeadLetter(left.Letter)
		return true
	}
	if bad, ok := errors.AsType[*input.BadInputError](err); ok {
		l.ledger.markBadPlace(badInputPlace{tag: bad.Tag, belowHeader: bad.Names != nil, endsFile: bad.EndsFile})
		return l.ledger.handleBadInput(bad.DeadLetter(l.topic, classBadInput), bad)
	}

	if l.isHangUp(err) {
		l.ledger.markInterrupted()
		return false
	}
	if errors.Is(err, io.EOF) || ctx.Err() != nil {
		return false
	}

	l.ledger.errors.printLine(err.Error())
	if !errors.As(err, new(*text.ReadError)) || l.follows { // the registry or the bookmark has failed, or the input has no other end
		l.ledger.markFailed()
		return false
	}

	l.ledger.markUnreadable()
	if l.needsWholeFiles {
		l.ledger.errors.printLine("stopped here: " + unreadFileAdvice(err))
		return false
	}
	return l.ledger.continueAfterBadInput()
}

// isHangUp reports whether a read has failed because its terminal was closed. A read that waits at that moment fails, and a later one
// returns EOF. Both may precede SIGHUP.
func (l *lineSource) isHangUp(err error) bool {
	if !l.IsTerminal() {
		return false
	}
	return syserr.IsIOError(err) || (errors.Is(err, io.EOF) && l.isTerminalClosed())
}

// unreadFileAdvice returns how a run with a bookmark gets past a file that it has not read.
func unreadFileAdvice(err error) string {
	if input.IsRefusal(err) {
		return "add that flag or correct the file; if the bookmark rejects the flag because records were sent without it, send this file with another command"
	}
	return "run the command again when the file is complete and readable"
}

// streamSource reads files or standard input once, from the beginning.
type streamSource struct {
	*lineSource
	to      *destination
	format  *input.Options
	sources input.Sources
	reader  *input.Reader
	// warnsOfCutLine asks for a warning if the input ends in the middle of a line.
	warnsOfCutLine bool
}

// signalDelay is input.Sources.SignalDelay.
const signalDelay = 100 * time.Millisecond

func (s *streamSource) open(ctx context.Context) error {
	if err := s.restore.open(ctx, &s.sources); err != nil {
		return err
	}

	s.sources.RecordBytesMax = int(s.to.setting("max.request.size"))
	reader, err := s.format.Open(s.sources)
	if err != nil {
		return cli.UsageError(err)
	}
	s.use(reader)

	if err := s.ledger.openDLQ(); err != nil {
		return err
	}
	return s.openSchemas(ctx)
}

// use makes reader the input.
func (s *streamSource) use(reader *input.Reader) {
	s.reader = reader
	s.lineReader = reader
	s.isTerminalClosed = reader.IsTerminalClosed
}

func (s *streamSource) read(ctx context.Context) {
	s.lineSource.read(ctx)
	if s.warnsOfCutLine && s.reader.UnterminatedLineTag() > 0 {
		s.ledger.errors.printLine("the last line has no newline: if its writer was stopped, that record is incomplete")
	}
}

func (s *streamSource) finish(summary *Summary) error {
	if s.topic == "" {
		summary.Topic = strings.Join(slices.Sorted(maps.Keys(s.topics)), ",")
	}
	if s.ledger.lastTag > 0 && !summary.status.transactions {
		summary.status.last = s.LocationOf(s.ledger.lastTag).String()
	}
	summary.status.skipsLines = s.format.SkipLines > 0
	return nil
}

func (s *streamSource) close() {
	if s.reader != nil {
		s.reader.Close()
	}
}
