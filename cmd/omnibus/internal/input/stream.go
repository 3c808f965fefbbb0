package input

import (
	"context"
	"io"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// Stream is an open file. The goroutine that calls Next reads it, and only after the records of the text so far were returned.
// Tags are the numbers of its lines.
type Stream struct {
	// Name is the name of the file in messages.
	Name   string
	Reader io.Reader
	// Followed reports whether it is a file of a log, to which Sources.Preambles apply.
	Followed bool
	// Final reports whether the end of its present text ends its last line, although the file may grow.
	Final bool
	// Continues reports whether the file has followed a rotated one.
	Continues bool
}

// isFollowMode reports whether the input is a log, whose files continue each other.
func (s *Sources) isFollowMode() bool { return s.Follow != nil || s.Stream != nil && s.Stream.Followed }

// openStream returns the only source.
func (r *Reader) openStream(stream *Stream, o *Options, earlier text.UnicodeForm) []text.Source {
	s := &source{
		name: stream.Name, content: r.contentConfig(o, stream.Name), values: o.format().values, done: &r.done,
		followed: stream.Followed, resumed: true,
		open: func() (io.ReadCloser, error) { return io.NopCloser(stream.Reader), nil },
	}
	s.content.Earlier, r.total = earlier, -1
	return []text.Source{{Name: stream.Name, Reader: s}}
}

// LastTag returns the tag of the last line of the record or bad input that was returned last.
func (r *Reader) LastTag() uint64 {
	if r.joiner != nil {
		return r.joiner.last
	}
	return r.lines.Count()
}

// Discard drops the text that was read and has not become records, and reports whether there was any. Next must not be called afterwards.
func (r *Reader) Discard() bool {
	return r.lines.Discard() || r.lines.HasPartialLine() || r.HasPendingMultiline()
}

// HasPartialLine reports whether a part of a line or row was read that belongs to no record yet.
func (r *Reader) HasPartialLine() bool {
	return r.lines.HasPartialLine() || r.lines.Count() == 0 && r.done.Load() > 0 || r.HasPartialRow()
}

// HasPartialRow reports whether a table's row waits for a closing quote. Only a Stream's Read may call it.
func (r *Reader) HasPartialRow() bool {
	tables, ok := r.parser.(*csvParser)
	return ok && tables.rows.HasPartialRow()
}

// IsRowUnclosed reports whether the last piece is a table's row without its closing quote, so that it may continue when the file grows.
func (r *Reader) IsRowUnclosed() bool {
	tables, ok := r.parser.(*csvParser)
	return ok && tables.rows.IsRowUnclosed()
}

// OpenLongRow is table.Reader.OpenLongRow, or 0 for other formats. Only a Stream's Read may call it.
func (r *Reader) OpenLongRow() uint64 {
	if tables, ok := r.parser.(*csvParser); ok {
		return tables.rows.OpenLongRow()
	}
	return 0
}

// HasPendingMultiline reports whether a record of --record-start waits for further lines.
func (r *Reader) HasPendingMultiline() bool { return r.joiner != nil && r.joiner.hasPending() }

// FlushRecord returns the record that waits for further lines, as Next would. It returns nil and no error if there is none. A
// Stream's Read may call it.
func (r *Reader) FlushRecord(ctx context.Context) (*omnibus.Record, error) {
	if !r.HasPendingMultiline() {
		return nil, nil
	}
	record, err := r.buildRecord(ctx, new(r.joiner.takeRecord()), nil)
	if err == errNoRecord {
		return nil, nil
	}
	return record, err
}
