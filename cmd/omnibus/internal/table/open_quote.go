package table

import (
	"context"
	"errors"
	"io"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// OpenRow returns the Seq of a row that was begun and needs further text, or 0.
func (r *Reader) OpenRow() uint64 {
	if r.long.open && r.long.last > r.long.first {
		return r.long.first
	}
	return r.openSeq
}

// IsRowUnclosed reports whether the last row has ended with the input, within quotes.
func (r *Reader) IsRowUnclosed() bool { return r.ahead != nil && errors.Is(r.ahead.err, io.EOF) }

// nextInQuotes returns the next line of the current row.
func (r *Reader) nextInQuotes(ctx context.Context) (text.Line, error) {
	r.joining = true
	defer func() { r.joining = false }()
	return r.source.Next(ctx)
}
