package input

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// Sources lists the inputs to read, one after the other.
type Sources struct {
	// Files has the file names. "-" is standard input, which is also the input if Files is empty.
	Files []string
	// Stdin is standard input.
	Stdin io.Reader
	// Repeat is how many times to read the files; 0 means once. Open refuses to repeat standard input and pipes, because
	// they cannot be read again.
	Repeat uint64
	// Stream, if not nil, is the only input.
	Stream *Stream
	// SignalDelay delays the end of a pipe whose last record may be incomplete, so that the context of Next ends first. A signal to
	// a whole pipeline can end the writer in the middle of a record, and the end of the input may arrive before the signal.
	SignalDelay time.Duration
	// RecordBytesMax is the maximum size of a record (max.request.size). A longer line is bad input and is never held in
	// memory. Lines of envelope, csv and tsv may be longer, because these formats need more bytes for the same record.
	RecordBytesMax int
}

// errNoRecord is returned for a piece that has no record and is not bad input, such as a blank line.
var errNoRecord = errors.New("no record")

// parser makes records from pieces.
type parser interface {
	// fillRecord sets the key, the value and everything else that the piece defines. The error is a *cli.InputError, errNoRecord, or the
	// error of ctx. The fields set are valid until the next call.
	fillRecord(ctx context.Context, record *omnibus.Record, piece *text.Line) error
}

// Reader returns records from the input. Only one goroutine may call Next and Count; Origin and Progress are safe for
// concurrent use.
type Reader struct {
	lines        *text.Reader
	splitter     splitter
	parser       parser
	delimiter    []byte                     // nil for a newline
	whole        bool                       // each source is one record
	ofValues     bool                       // lines are the values of a format, not those of a file
	separated    bool                       // lines begin with a key
	checkCentury bool                       // a flag gives timestamps, and all were in this century so far
	timed        bool                       // a flag gives timestamps, and has found one in each record so far
	functions    []jqExpression             // expressions that are one word; nil after the first record
	checkOffsets bool                       // times without a zone are read, and none could be a date with an offset so far
	stripCR      bool                       // a carriage return at the end of a piece is removed
	isText       bool                       // pieces are lines of any text
	plain        bool                       // each piece is a value, or a key and a value, as it stands; split or template has the other fields
	split        func(*omnibus.Record) bool // for BufferedRecords
	terminal     *terminal                  // nil unless an input is a terminal
	keyed        bool                       // --key was given and has found a key in each record so far
	hasJQ        bool                       // expressions give the key or headers
	encoder      *schemaEncoder             // nil unless keys or values have a schema
	ended        bool                       // the schema registry failed, or a stream has ended
	notes        *WarningSet
	joiner       *multilineJoiner // nil without --record-start
	table        *csvParser       // nil for other formats
	stream       *streamState     // nil without Sources.Stream
	done         atomic.Int64
	total        int64 // bytes to read; -1 if unknown

	// owned by the caller of Next
	from           uint64         // records with lower tags are skipped
	last           uint64         // tag of the last piece returned by Next, not BufferedRecords
	template       omnibus.Record // fields that all records share
	record         omnibus.Record // the last record; a field, because a variable would be allocated for each record
	trimmed        text.Line      // the result of trimCR
	count          uint64
	formatImplied  bool     // no flag says that the input is lines
	jsonLines      bool     // the source's first line is JSON, and no flag reads the lines
	onlyBlankSoFar bool     // the source's lines were all blank so far
	advice         struct { // the result of suggestEncodings
		source uint64
		text   string
	}
}

// Open checks the options and every file, and begins to read. All files are checked first, so that a misspelled name is
// found before anything is sent. Its errors are usage errors. Close ends the reading.
func (o *Options) Open(s Sources) (*Reader, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	r := &Reader{
		whole:        o.format().whole,
		ofValues:     o.HasOwnFraming(),
		delimiter:    o.Delimiter,
		separated:    o.KeySeparator != nil,
		checkCentury: o.TimestampPath != "" || o.Columns.Timestamp != "",
		timed:        o.TimestampPath != "" || o.Columns.Timestamp != "",
		checkOffsets: o.Columns.TimeZone != "",
		stripCR:      o.CRLF == "strip",
		keyed:        o.KeyPath != "",
		hasJQ:        o.KeyPath != "" || len(o.HeaderPaths) > 0,
		notes:        new(WarningSet),
		template:     omnibus.Record{Key: o.Key, Partition: o.Partition, Headers: slices.Clip(o.Headers)},
	}
	sources, err := r.open(s, o)
	if err != nil {
		return nil, err
	}
	r.encoder = newSchemaEncoder(o)
	if r.parser, err = o.format().parser(o, nullRule{marker: o.NullMarker, empty: o.EmptyNull}); err != nil {
		return nil, err
	}
	if text, ok := r.parser.(*lineParser); ok {
		r.isText = !r.whole && !r.ofValues
		r.formatImplied = !o.FormatGiven && o.KeySeparator == nil && o.Delimiter == nil
		r.split, r.functions = text.keyValueSplitFunc(r), text.mapping.oneWordExpressions()
		r.plain = text.supportsFastPath() && !r.stripCR && r.terminal == nil && r.encoder == nil && o.RecordStart == ""
	}
	pieceBytesMax := s.RecordBytesMax
	if most := o.format().pieceBytesMax; most != nil {
		pieceBytesMax = most(pieceBytesMax)
	}
	config := text.Config{LineBytesMax: pieceBytesMax, Delimiter: o.Delimiter, CR: o.crEndsLines(), Whole: r.whole, Repeat: s.Repeat}
	if s.Stream != nil {
		config.Direct, config.FirstSeq, config.LinesBefore = true, s.Stream.Offset+1, s.Stream.LinesBefore
	}
	r.lines = text.NewReader(sources, config)
	if r.terminal != nil {
		r.terminal.delimiter = o.Delimiter
	}
	r.chooseSplitter(o, s, config.LineBytesMax)
	return r, nil
}

// open checks every source.
func (r *Reader) open(s Sources, o *Options) ([]text.Source, error) {
	if s.Stream != nil {
		return r.openStream(s.Stream, o), nil
	}
	names := s.Files
	if len(names) == 0 {
		names = []string{stdinName}
	}
	var list []text.Source
	var errs []error
	for _, name := range names {
		source, size, err := newSource(name, s.Stdin, r.contentConfig(o, displayName(name)))
		switch {
		case err != nil:
			errs = append(errs, err)
			continue
		case size < 0 && s.Repeat > 1:
			errs = append(errs, fmt.Errorf("%s cannot be read %d times: specify files instead", source.name, s.Repeat))
		}
		source.done, source.values = &r.done, o.format().values
		if size < 0 {
			source.delayEnd(s.SignalDelay, !r.whole)
		}
		if r.terminal == nil {
			r.terminal = findTerminal(name, s.Stdin)
		}
		list = append(list, text.Source{Name: source.name, Reader: source})
		if r.total += size; size < 0 {
			r.total = math.MinInt64 / 2 // stays negative whatever sizes are added
		}
	}
	r.total = max(r.total, -1)
	if r.total > 0 {
		r.total *= int64(max(s.Repeat, 1))
	}
	return list, errors.Join(errs...)
}

// Next returns the next record, or io.EOF after the last. The caller owns the record and its bytes until the next call. Its
// Topic is empty unless an envelope has one. Its Tag is the argument for Origin. Tags are greater than 0 and rise, but not
// always by 1.
//
// A *BadInputError or *SkippedError counts as read, and reading may continue after it.
// After a *text.ReadError, reading continues with
// the next source. A *RegistryError ends the reading. If ctx ends while Next waits for input, Next returns the context's
// cause.
func (r *Reader) Next(ctx context.Context) (*omnibus.Record, error) {
	for !r.ended {
		piece, err := r.splitter.Next(ctx)
		if r.ended = err != nil && r.stream != nil && errors.Is(err, errGrowing); r.ended {
			break
		}
		if r.lines.SawInvalid() {
			r.warnInvalidChar(piece)
		}
		r.last = max(r.last, piece.Seq)
		if r.stream != nil && r.isFinished(piece, err) {
			if r.table != nil && err == nil {
				r.parser.fillRecord(ctx, &r.record, piece) // reads the column names
			}
			continue
		}
		r.from = 0
		if err == nil && r.terminal != nil {
			err = r.terminal.checkTruncation(r.LocationOf(piece.Seq).File, piece.Bytes)
		}
		if record, err := r.buildRecord(ctx, piece, err); err != errNoRecord {
			return record, err
		}
	}
	return nil, io.EOF
}

// buildRecord returns the result of Next for a result of the splitter, or errNoRecord.
func (r *Reader) buildRecord(ctx context.Context, piece *text.Line, err error) (*omnibus.Record, error) {
	if err == nil {
		r.record = r.template
		r.record.Tag = piece.Seq
		err = r.parser.fillRecord(ctx, &r.record, r.trimCR(piece))
	}
	if err == nil && r.encoder != nil {
		err = r.encoder.encode(ctx, &r.record)
		_, misfit := errors.AsType[*cli.InputError](err)
		if r.ended = err != nil && !misfit; r.ended {
			return nil, &RegistryError{r.LocationOf(piece.Seq), err}
		}
	}
	if err != nil {
		return nil, r.wrapLineError(piece, err)
	}
	r.warnAboutRecord(piece)
	r.count++
	return &r.record, nil
}

// warnAboutRecord adds the warnings about the record that was made of a piece.
func (r *Reader) warnAboutRecord(piece *text.Line) {
	if r.isText && (piece.Number == 1 || r.onlyBlankSoFar) {
		if r.onlyBlankSoFar = isBlank(piece.Bytes); !r.onlyBlankSoFar {
			r.checkFirstLine(piece)
		}
	}
	if r.keyed && r.record.Key == nil {
		r.warnNoKey(piece.Seq)
	}
	if r.timed && r.record.Timestamp.IsZero() {
		r.timed = false
		r.warnAt(noteNoTimestamp, piece.Seq, "some records have no timestamp, the first at %s: they got the current time")
	}
	if r.functions != nil {
		r.warnOfFunctions(piece)
	}
	if r.encoder != nil && r.hasJQ {
		r.warnOfUnions(piece)
	}
	if beginsWithBOM(piece.Bytes) && !r.whole && (beginsWithBOM(r.record.Key) || beginsWithBOM(r.record.Value)) {
		r.warnAt(noteBOM, piece.Seq, "a byte order mark at %s became a part of the record: if files were concatenated, name them as arguments instead")
	}
	if r.checkOffsets && r.record.Timestamp.Second() == 0 {
		r.warnDateWithOffset(piece)
	}
	if r.checkCentury {
		r.warnImplausibleYear(piece.Seq, r.record.Timestamp)
	}
}

// isReadError reports whether err has ended a source early.
func isReadError(err error) bool {
	_, ok := errors.AsType[*text.ReadError](err)
	return ok
}

// SupportsFastPath reports whether each record is just a line, with a key or headers that are quickly found in it. Only then
// does BufferedRecords return records.
func (r *Reader) SupportsFastPath() bool { return r.plain }

// BufferedRecords yields the records that were already read, as Next would return them. Only plain readers have such records. The
// caller must call Next for the records that follow. Count includes the yielded records only after BufferedRecords has returned.
func (r *Reader) BufferedRecords(yield func(*omnibus.Record) bool) {
	if !r.plain || r.from > 0 || r.onlyBlankSoFar {
		return
	}
	before := r.lines.Count()
	defer func() { r.count += r.lines.Count() - before }()
	r.record = r.template
	r.lines.BufferedLines(&r.record, r.split, yield)
}

// trimCR returns the piece without a carriage return at its end, if the options strip it. The result is valid until the next call.
func (r *Reader) trimCR(piece *text.Line) *text.Line {
	if !r.stripCR {
		return piece
	}
	r.trimmed = *piece
	r.trimmed.Bytes = bytes.TrimSuffix(piece.Bytes, []byte{'\r'})
	return &r.trimmed
}

// wrapLineError converts an error about a piece to the error that Next returns. It counts the piece if it is bad input or left out.
func (r *Reader) wrapLineError(piece *text.Line, err error) error {
	if tooLong, ok := errors.AsType[*text.TooLongError](err); ok {
		piece = &text.Line{Seq: piece.Seq, Number: piece.Number}
		err = cli.BadInput(fmt.Sprintf("it is longer than %d bytes, so its content was discarded", tooLong.Limit),
			"raise max.request.size and the topic's max.message.bytes, or split it")
	}
	if wrong, ok := errors.AsType[*cli.InputError](err); ok {
		r.count++
		fix := wrong.Fix
		if before, ok := strings.CutSuffix(fix, text.EncodingHint); ok {
			fix = before + r.suggestEncodings(piece)
		}
		bad := &BadInputError{Origin: r.LocationOf(piece.Seq), Tag: piece.Seq, What: wrong.What, Fix: fix, Raw: piece.Bytes, Delimiter: r.delimiter}
		if tables, ok := r.parser.(*csvParser); ok {
			if more := bytes.Count(piece.Bytes, []byte{'\n'}); more > 0 { // a stray quote joins many rows
				bad.What += fmt.Sprintf(" (the row extends to line %d)", piece.Number+uint64(more))
			}
			bad.Names = tables.headerRow()
			bad.EndsFile = tables.rows.Unreadable() || tables.sourceErr != nil && tables.base == piece.Seq-piece.Number
		}
		return bad
	}
	if left, ok := errors.AsType[*SkippedError](err); ok {
		r.count++
		left.Origin = r.LocationOf(piece.Seq)
	}
	return err
}

// UnterminatedLineTag returns the tag of the last record if its delimiter is missing, so that the record may continue when the file grows.
// Otherwise it returns 0.
func (r *Reader) UnterminatedLineTag() uint64 {
	if !r.lines.IsUnterminated() || r.joiner != nil && r.joiner.hasPending() {
		return 0
	}
	return r.last
}

// Count returns the number of records and pieces of bad input that Next has returned.
func (r *Reader) Count() uint64 { return r.count }

// LocationOf returns the place of the record with this tag. If the files are read repeatedly, it assumes that they have not
// changed.
func (r *Reader) LocationOf(tag uint64) RecordLocation {
	file, line := r.lines.Position(tag)
	if r.whole {
		line = 0
	}
	return RecordLocation{File: file, Line: line, ofValues: r.ofValues}
}

// Progress returns the number of bytes read from the sources, and their total size, both before decompression. total is -1
// if the size is unknown, as for standard input. The bytes read may be up to a mebibyte ahead of Next.
func (r *Reader) Progress() (done, total int64) { return r.done.Load(), r.total }

// IsTerminal reports whether a user types some of the input at a terminal.
func (r *Reader) IsTerminal() bool { return r.terminal != nil }

// IsTerminalClosed reports whether that terminal was closed, which discards its unread lines.
func (r *Reader) IsTerminalClosed() bool { return r.IsTerminal() && r.terminal.isClosed() }

// Close stops reading. A blocked read, such as that of an idle terminal, ends only with the process.
func (r *Reader) Close() { r.lines.Close() }
