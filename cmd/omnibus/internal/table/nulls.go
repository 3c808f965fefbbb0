package table

import (
	"context"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// Databases put quotes around a text that would look like null. Other programs put them around every cell, also around null.

// QuotesAllFields reports whether a cell in quotes may be null. The result is the same for all such cells of a source.
func (r *Reader) QuotesAllFields() bool { return r.quotedNull }

// detectQuotedNulls decides that at the first row with such a cell. If a later row contradicts the decision, such cells are bad input
// from there on, because null deletes a key.
func (r *Reader) detectQuotedNulls(ctx context.Context, first bool) error {
	d := &r.dialect
	wasBare, wasQuotedNull := d.bare, r.quotedNull
	d.bare = d.bare || r.config.Quotes != "" || hasUnquoted(r.row.Fields)
	doubtful := !(first && r.config.Header) && slices.ContainsFunc(r.row.Fields, func(f Field) bool { return f.Quoted && r.config.IsNull(f.Text) })
	if doubtful && !d.bare && !r.quotedNull {
		if err := r.fillSample(ctx); err != nil {
			return err
		}
		d.bare = !r.forEachSampleRow(*d, func(_ int, fields []Field) bool { return !hasUnquoted(fields) })
		if r.quotedNull = !d.bare; r.quotedNull {
			r.warn(noteQuotedNull, "quoted cells were treated as null, the first at %s, because all cells are quoted: --quotes double treats them as text")
		}
		if err := r.split(r.row.Bytes); err != nil { // the fields were in text that fillSample has released
			return err
		}
	}
	if d.bare && !wasBare && !first || r.quotedNull && !wasQuotedNull {
		r.saveQuoteMode()
	}
	if doubtful && d.bare && r.quotedNull {
		return cli.BadInput("a quoted cell could be null or text: all cells of the first rows are quoted, but later ones are not",
			"--quotes double treats such cells as text; those before this row were sent as null")
	}
	return nil
}

func hasUnquoted(fields []Field) bool {
	return slices.ContainsFunc(fields, func(f Field) bool { return !f.Quoted })
}
