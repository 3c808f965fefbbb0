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

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/table"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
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
	// Seen, if not nil, is called with the bytes read from each file, before decompression, and with no bytes at the end of
	// the file. file is the index in Files.
	Seen func(file int, p []byte)
	// Follow opens the only file again after each rotation. Nil reads the file once.
	Follow *tail.Follower
	// First is [Reader.First] of an earlier reading of the same files. With it, Origin also knows the tags of that reading.
	// Nil means none.
	First []uint64
	// Preambles is [Reader.Preambles] of an earlier reading of the followed log.
	Preambles []Preamble
	// Earlier, if not nil, opens the files unless they are followed, and knows which of their lines Next skips. Files may be empty
	// then.
	Earlier Earlier
	// RecordBytesMax is the maximum size of a record (max.request.size). A longer line is bad input and is never held in
	// memory. Lines of envelope, csv and tsv may be longer, because these formats need more bytes for the same record.
	RecordBytesMax int
}

// Earlier knows how earlier runs read the files.
type Earlier interface {
	text.Earlier
	// OpenFile opens the file with this index in Sources.Files. unpacked reports whether the reader decompresses it.
	OpenFile(file int) (_ io.ReadCloser, unpacked bool, err error)
}

// Origin is the place of a record in the input.
type Origin struct {
	// File is the name of the input as the user gave it, or "standard input".
	File string
	// Line is the record's first line in the file, from 1. It is 0 if the record is the whole file.
	Line uint64
	// ofValues reports whether Line counts the file's values instead.
	ofValues bool
}

// String returns "file:line", as compilers print it.
func (o Origin) String() string {
	switch {
	case o.Line == 0:
		return o.File
	case o.ofValues:
		return fmt.Sprintf("%s, value %d", o.File, o.Line)
	}
	return fmt.Sprintf("%s:%d", o.File, o.Line)
}

// BadInputError describes a piece of the input that cannot become a record. The piece was skipped, and reading may continue
// after it.
type BadInputError struct {
	// Origin is the place of the piece.
	Origin Origin
	// Tag is the tag that the record would have had.
	Tag uint64
	// What is the problem, and Fix is how to solve it.
	What, Fix string
	// Raw is the piece without its delimiter, valid until the next call of Next. It is nil if the piece was too long to
	// keep.
	Raw []byte
}

// Error returns the file, the line, the problem and the fix.
func (e *BadInputError) Error() string { return fmt.Sprintf("%s: %s: %s", e.Origin, e.What, e.Fix) }

// GivenUpError ends the reading at a piece that may be valid. The schema registry failed for this piece, and would fail for
// all later pieces too.
type GivenUpError struct {
	// Origin is the place of the piece. This piece and all later ones were not read.
	Origin Origin
	// Err is the registry's error.
	Err error
}

// Error returns the file, the line and the cause.
func (e *GivenUpError) Error() string { return fmt.Sprintf("%s: given up here: %v", e.Origin, e.Err) }

// Unwrap returns Err.
func (e *GivenUpError) Unwrap() error { return e.Err }

// errNoRecord is returned for a piece that has no record and is not bad input, such as a blank line.
var errNoRecord = errors.New("no record")

// cutter cuts the input into pieces. It is a text.Reader or tables.
type cutter interface {
	Next(ctx context.Context) (text.Line, error)
}

// parser makes records from pieces.
type parser interface {
	// fill sets the key, the value and everything else that the piece defines. The error is a *cli.InputError, errNoRecord, or the
	// error of ctx. The fields set are valid until the next call.
	fill(ctx context.Context, record *omnibus.Record, piece text.Line) error
}

// Reader returns records from the input. Only one goroutine may call Next and Count; Origin and Progress are safe for
// concurrent use.
type Reader struct {
	lines     *text.Reader
	cutter    cutter
	parser    parser
	whole     bool                       // each source is one record
	ofValues  bool                       // lines are the values of a format, not those of a file
	separated bool                       // lines begin with a key
	stamps    bool                       // a flag gives timestamps, and all were in this century so far
	strip     bool                       // a carriage return at the end of a piece is removed
	texts     bool                       // pieces are lines of any text
	plain     bool                       // each piece is a value, or a key and a value, as it stands; split or template has the other fields
	split     func(*omnibus.Record) bool // for AtHand
	typed     *typed                     // nil unless an input is a terminal
	keyed     bool                       // --key was given and has found a key in each record so far
	coded     *coded                     // nil unless keys or values have a schema
	over      bool                       // the schema registry failed, or the follower has ended
	notes     notes
	follow    *tail.Follower // or nil
	preambles preambles
	done      atomic.Int64
	total     int64 // bytes to read; -1 if unknown

	// owned by the caller of Next
	from     uint64         // records with lower tags are skipped
	last     uint64         // tag of the last piece returned by Next, not AtHand
	named    bool           // some pieces are rows of column names
	template omnibus.Record // fields that all records share
	record   omnibus.Record // the last record; a field, because a variable would be allocated for each record
	count    uint64
	unasked  bool     // no flag says that the input is lines
	opening  bool     // the source's lines were all blank so far
	advice   struct { // the result of adviseEncoding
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
		whole:     o.format().whole,
		ofValues:  o.Unlined(),
		separated: o.KeySeparator != nil,
		stamps:    o.TimestampPath != "" || o.Columns.Timestamp != "",
		strip:     o.CRLF == "strip",
		keyed:     o.KeyPath != "",
		follow:    s.Follow,
		template:  omnibus.Record{Key: o.Key, Partition: o.Partition, Headers: slices.Clip(o.Headers)},
	}
	first := uint64(1)
	if len(s.First) > 0 {
		first = s.First[0]
	}
	preamble := r.preambles.begin(s.Preambles, first)
	sources, err := r.open(s, o, preamble.Form)
	if err != nil {
		return nil, err
	}
	r.coded = newCoded(o)
	if r.parser, err = o.format().parser(o, nulls{marker: o.NullMarker, empty: o.EmptyNull}); err != nil {
		return nil, err
	}
	if text, ok := r.parser.(*texts); ok {
		r.texts = !r.whole && !r.ofValues
		r.unasked = !o.FormatGiven && o.KeySeparator == nil && o.Delimiter == nil
		r.split = text.splitter(r)
		r.plain = text.plain() && !r.strip && r.typed == nil && r.coded == nil
	}
	pieceBytesMax := s.RecordBytesMax
	if most := o.format().pieceBytesMax; most != nil {
		pieceBytesMax = most(pieceBytesMax)
	}
	config := text.Config{
		LineBytesMax: pieceBytesMax, Delimiter: o.Delimiter, CR: o.returnsEndLines(), Whole: r.whole, Repeat: s.Repeat, First: s.First, Follow: s.Follow != nil,
		Earlier: s.Earlier,
	}
	if s.Follow != nil {
		config.Form = r.learnForm
	}
	r.lines = text.NewReader(sources, config)
	if r.typed != nil {
		r.typed.delimiter = o.Delimiter
	}
	r.cutter = r.lines
	if tables, ok := r.parser.(*tables); ok {
		tables.note = r.noteAt
		var follow *table.Following
		if s.Follow != nil {
			follow = &table.Following{Preamble: preamble.Table, IsNames: tables.isExport, Learned: r.learnTable}
		}
		tables.read(r.lines, config.LineBytesMax, follow)
		r.cutter, r.named = tables, true
	}
	return r, nil
}

// open checks every source. form is that of the file before a followed one.
func (r *Reader) open(s Sources, o *Options, form text.Form) ([]text.Source, error) {
	names := s.Files
	if len(names) == 0 && s.Earlier == nil {
		names = []string{stdinName}
	}
	var list []text.Source
	var errs []error
	for i, name := range names {
		source, size, err := newSource(name, s.Stdin, r.contentOf(o, nameOf(name)), s.Follow)
		switch {
		case err != nil:
			errs = append(errs, err)
			continue
		case size < 0 && s.Repeat > 1:
			errs = append(errs, fmt.Errorf("%s cannot be read %d times: name files", source.name, s.Repeat))
		}
		source.done, source.content.Earlier, source.values = &r.done, form, o.format().values
		if s.Seen != nil {
			source.seen = func(p []byte) { s.Seen(i, p) }
		}
		if s.Earlier != nil && s.Follow == nil {
			source.openBy(s.Earlier, i)
		}
		if r.typed == nil {
			r.typed = newTyped(name, s.Stdin)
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
// A *BadInputError or *LeftOutError counts as read, and reading may continue after it.
// After a *text.ReadError, reading continues with
// the next source. A *GivenUpError ends the reading. If ctx ends while Next waits for input, Next returns the context's
// cause.
func (r *Reader) Next(ctx context.Context) (*omnibus.Record, error) {
	for !r.over {
		piece, err := r.cutter.Next(ctx)
		if r.over = r.follow != nil && errors.Is(err, tail.ErrEnd); r.over {
			break
		}
		if r.lines.Odd() {
			r.noteOdd(piece)
		}
		r.last = max(r.last, piece.Seq)
		if passed := piece.Seq > 0 && (piece.Seq < r.from || r.lines.Skipped(piece.Seq)) && !unreadable(err); passed && !r.named {
			continue
		} else if passed {
			r.parser.fill(ctx, &r.record, piece) // reads the column names
			continue
		}
		r.from = 0
		if err == nil && r.typed != nil {
			err = r.typed.check(r.Origin(piece.Seq).File, piece.Bytes)
		}
		if err == nil {
			r.record = r.template
			r.record.Tag = piece.Seq
			err = r.parser.fill(ctx, &r.record, r.trimmed(piece))
		}
		if err == nil && r.coded != nil {
			err = r.coded.encode(ctx, &r.record)
			_, misfit := errors.AsType[*cli.InputError](err)
			if r.over = err != nil && !misfit; r.over {
				return nil, &GivenUpError{r.Origin(piece.Seq), err}
			}
		}
		if err == errNoRecord {
			continue
		}
		if err != nil {
			return nil, r.bad(piece, err)
		}
		r.noteRecord(piece)
		r.count++
		return &r.record, nil
	}
	return nil, io.EOF
}

// noteRecord adds the notes about the record that was made of a piece.
func (r *Reader) noteRecord(piece text.Line) {
	if r.texts && (piece.Number == 1 || r.opening) {
		if r.opening = blank(piece.Bytes); !r.opening {
			r.noteFirstLine(piece)
		}
	}
	if r.follow != nil && r.lines.Half() {
		r.noteTorn(piece.Seq)
	}
	if r.keyed && r.record.Key == nil {
		r.noteNoKey(piece.Seq)
	}
	if r.stamps {
		r.noteCentury(piece.Seq, r.record.Timestamp)
	}
}

// unreadable reports whether err has ended a source early.
func unreadable(err error) bool {
	_, ok := errors.AsType[*text.ReadError](err)
	return ok
}

// SkipTo makes Next skip all records before a tag.
func (r *Reader) SkipTo(tag uint64) { r.from = tag }

// Plain reports whether each record is just a line, with a key or headers that are quickly found in it. Only then
// does AtHand return records.
func (r *Reader) Plain() bool { return r.plain }

// AtHand yields the records that were already read, as Next would return them. Only plain readers have such records. The
// caller must call Next for the records that follow. Count includes the yielded records only after AtHand has returned.
func (r *Reader) AtHand(yield func(*omnibus.Record) bool) {
	if !r.plain || r.from > 0 || r.opening {
		return
	}
	before := r.lines.Count()
	defer func() { r.count += r.lines.Count() - before }()
	r.record = r.template
	r.lines.AtHand(&r.record, r.split, yield)
}

// trimmed returns the piece without a carriage return at its end, if the options strip it.
func (r *Reader) trimmed(piece text.Line) text.Line {
	if r.strip {
		piece.Bytes = bytes.TrimSuffix(piece.Bytes, []byte{'\r'})
	}
	return piece
}

// bad converts an error about a piece to the error that Next returns. It counts the piece if it is bad input or left out.
func (r *Reader) bad(piece text.Line, err error) error {
	if tooLong, ok := errors.AsType[*text.TooLongError](err); ok {
		piece.Bytes = nil
		err = cli.BadInput(fmt.Sprintf("it is longer than %d bytes, of which none is kept", tooLong.Limit),
			"raise max.request.size and the topic's max.message.bytes, or split it")
	}
	if wrong, ok := errors.AsType[*cli.InputError](err); ok {
		r.count++
		fix := wrong.Fix
		if before, ok := strings.CutSuffix(fix, text.NameEncoding); ok {
			fix = before + r.adviseEncoding(piece)
		}
		return &BadInputError{Origin: r.Origin(piece.Seq), Tag: piece.Seq, What: wrong.What, Fix: fix, Raw: piece.Bytes}
	}
	if left, ok := errors.AsType[*LeftOutError](err); ok {
		r.count++
		left.Origin = r.Origin(piece.Seq)
	}
	return err
}

// Half returns the tag of the last record if its delimiter is missing, so that the record may continue when the file grows.
// Otherwise it returns 0.
func (r *Reader) Half() uint64 {
	if !r.lines.Half() {
		return 0
	}
	return r.last
}

// Appended reports whether the record with this tag was completed after the follower first reached the end of the log. It is
// never true for a record that was complete when the follower was created, nor without a follower. Once it is true, it is
// true for all later records. It may be false for the first records that were appended. Only the caller of Next may call it.
func (r *Reader) Appended(tag uint64) bool { return r.lines.Appended(tag) }

// Count returns the number of records and pieces of bad input that Next has returned.
func (r *Reader) Count() uint64 { return r.count }

// Origin returns the place of the record with this tag. If the files are read repeatedly, it assumes that they have not
// changed.
func (r *Reader) Origin(tag uint64) Origin {
	file, line := r.lines.Position(tag)
	if r.whole {
		line = 0
	}
	return Origin{File: file, Line: line, ofValues: r.ofValues}
}

// First returns the tag of the first line of each file read so far. It is safe for concurrent use.
func (r *Reader) First() []uint64 { return r.lines.First() }

// Progress returns the number of bytes read from the sources, and their total size, both before decompression. total is -1
// if the size is unknown, as for standard input. The bytes read may be up to a mebibyte ahead of Next.
func (r *Reader) Progress() (done, total int64) { return r.done.Load(), r.total }

// Typed reports whether a user types some of the input at a terminal.
func (r *Reader) Typed() bool { return r.typed != nil }

// Close stops reading. A blocked read, such as that of an idle terminal, ends only with the process.
func (r *Reader) Close() {
	r.lines.Close()
	if r.follow != nil {
		r.follow.Close()
	}
}
