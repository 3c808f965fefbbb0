package input

import (
	"context"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/table"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// splitter cuts the input into pieces. A piece is valid until the next call. It is passed by pointer, because copying it at each
// step would cost a twentieth of a row's CPU time.
type splitter interface {
	Next(ctx context.Context) (*text.Line, error)
}

// lineSplitter is the splitter for a text.Reader or a joiner.
type lineSplitter struct {
	next  func(ctx context.Context) (text.Line, error)
	piece text.Line
}

// Next implements splitter.
func (s *lineSplitter) Next(ctx context.Context) (_ *text.Line, err error) {
	s.piece, err = s.next(ctx)
	return &s.piece, err
}

// chooseSplitter sets how lines become pieces.
func (r *Reader) chooseSplitter(o *Options, s Sources, bytesMax int) {
	r.splitter = &lineSplitter{next: r.lines.Next}
	if tables, ok := r.parser.(*csvParser); ok {
		tables.note = r.warnAt
		var follow *table.FollowConfig
		if r.stream != nil {
			follow, tables.sharedNames = r.tableConfig(tables), r.stream.SwapColumnNames
		}
		tables.setSource(r.lines, bytesMax, follow)
		r.splitter, r.table = tables, tables
	}
	if o.RecordStart != "" {
		r.joiner = newMultilineJoiner(r, o, bytesMax, r.total < 0 && s.Stream == nil)
		r.splitter = &lineSplitter{next: r.joiner.Next}
	}
}
