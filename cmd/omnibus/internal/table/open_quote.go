package table

import (
	"bytes"
	"context"
	"errors"
	"io"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// A stray quote in a followed file holds back all further rows. openQuoteMax is the time after which that is reported.
const openQuoteMax = 10 * time.Second

var errQuoteDeadline = errors.New("the quote is still open")

// HasPartialRow reports whether Next is waiting for a line that closes a quote.
func (r *Reader) HasPartialRow() bool { return r.joining }

// IsRowUnclosed reports whether the last row has ended with the input, within quotes.
func (r *Reader) IsRowUnclosed() bool { return r.ahead != nil && errors.Is(r.ahead.err, io.EOF) }

// OpenLongRow returns the Seq of a row that is too long, while Next skips lines up to its closing quote. Otherwise it returns 0.
func (r *Reader) OpenLongRow() uint64 {
	if r.long.open && r.long.last > r.long.first {
		return r.long.first
	}
	return 0
}

// nextInQuotes returns the next line of the current row.
func (r *Reader) nextInQuotes(ctx context.Context) (text.Line, error) {
	r.joining = true
	defer func() { r.joining = false }()
	if r.config.Follow != nil && !bytes.ContainsAny(r.source.Lookahead(), "\r\n") {
		if r.quoteDeadline.IsZero() {
			r.quoteDeadline = time.Now().Add(openQuoteMax)
		}
		limited, cancel := context.WithDeadlineCause(ctx, r.quoteDeadline, errQuoteDeadline)
		defer cancel()
		if line, err := r.source.Next(limited); err != errQuoteDeadline {
			return line, err
		}
		r.reportOpenQuote()
	}
	return r.source.Next(ctx)
}

func (r *Reader) reportOpenQuote() {
	r.warn(noteOpenQuote, "the row at %s has an unclosed quote, so the lines after it are not sent until a closing quote is written")
}
