package input

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/table"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// refusal is the reason why none of a source is sent. It is not bad input, because that can be skipped: the flags are wrong, and a run
// with the right ones must find all of the source unsent.
type refusal struct{ text string }

func (e *refusal) Error() string { return e.text }

func refuse(format string, args ...any) error { return &refusal{fmt.Sprintf(format, args...)} }

// IsRefusal reports whether an error of Next is for a source that is readable, but that the options would misread.
func IsRefusal(err error) bool { return errors.As(err, new(*refusal)) }

// refuseSource makes the reader pass over the source of a piece, and returns the error for Next.
func (r *Reader) refuseSource(piece *text.Line, why *refusal) error {
	r.refused = piece.Seq - piece.Number + 1
	r.ended = r.sources == 1 // a pipe may never end
	return &text.ReadError{Name: r.LocationOf(piece.Seq).File, Err: why}
}

// isRefused reports whether a piece belongs to the refused source. It ends the refusal at another one.
func (r *Reader) isRefused(piece *text.Line) bool {
	if piece.Seq == 0 || piece.Seq-piece.Number+1 != r.refused {
		r.refused = 0
	}
	return r.refused > 0
}

// isFirstRecord reports whether only blank lines of a piece's file have become records, in any run.
func (r *Reader) isFirstRecord(piece *text.Line) bool {
	isNewFile := piece.Seq-piece.Number != r.checked.base
	return (isNewFile || !r.checked.begun) && !r.isBegun()
}

// checkFirstRecord refuses a source whose first record suggests that its lines are not records, if the sample confirms it.
func (r *Reader) checkFirstRecord(ctx context.Context, piece *text.Line) error {
	const asItIs = "; --format lines sends the lines as they are"
	o := r.options
	line := bytes.TrimSpace(piece.Bytes)

	endsAtNewlines := r.checked.isText && o.Delimiter == nil && o.CRLF == ""
	splitsJSON := isJSONPrefix(r.record.Key) && o.splitsJSON(line) // a key with a schema is taken whole
	switch {
	case endsAtNewlines && r.lines.IsUnterminated() && bytes.IndexByte(line, '\r') >= 0:
		return refuse(`its lines end in carriage returns only, and would be one record: -D '\r' splits there` + asItIs)
	case isJSONPrefix(line) && text.ParsesAsJSON(r.sampleLines(ctx, piece, 1)):
		return refuse("multi-line JSON begins at line %d, and would be cut into its lines: "+
			"--format json makes a record of each value or array element, and --format raw of the whole file"+asItIs, piece.Number)
	case splitsJSON && table.Most(r.sampleLines(ctx, piece, 0), o.splitsJSON):
		return refuse("--key-separator would split a JSON value at line %d: "+
			"choose a separator that no key contains, such as a tab, or extract the key from the JSON with --key; --format lines splits it there anyway", piece.Number)
	}
	return nil
}

// sampleLines returns the sample that begins with a piece. A pipe gets a short time for it, after the lines that are needed.
func (r *Reader) sampleLines(ctx context.Context, piece *text.Line, needed int) [][]byte {
	lines := [][]byte{piece.Bytes}
	if j := r.joiner; j != nil && j.err != nil { // the next line has failed, or there is none
		return lines
	} else if j != nil && j.hasPending() {
		lines = append(lines, j.piece.Bytes)
	}

	r.sampledSeq = piece.Seq
	defer func() { r.sampledSeq = 0 }()
	if r.pauses() {
		_, _ = r.lines.Peek(ctx, needed, table.SampleBytes) // the next call of Next reports that ctx has ended

		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, table.SamplePatience)
		defer cancel()
	}
	ahead, _ := r.lines.Peek(ctx, table.SampleLines-1, table.SampleBytes) // it returns what has arrived
	return append(lines, slices.DeleteFunc(ahead, isBlank)...)
}

// splitsJSON reports whether a line begins with a JSON value that has the key's separator within.
func (o *Options) splitsJSON(line []byte) bool {
	key, _, found := bytes.Cut(line, o.KeySeparator)
	return o.KeySeparator != nil && found && isJSONPrefix(bytes.TrimSpace(key)) && lenientDecoder(line).SkipValue() == nil
}

// isJSONPrefix reports whether a line is the valid beginning of an object or an array, without its end.
func isJSONPrefix(line []byte) bool {
	return len(line) > 0 && (line[0] == '{' || line[0] == '[') && errors.Is(lenientDecoder(line).SkipValue(), io.ErrUnexpectedEOF)
}

// readSample learns from the first rows of data, and refuses a table that they show to be misread. The current row is the first.
func (t *csvParser) readSample() error {
	sample := t.rows.TakeSample()
	if t.export != nil {
		return nil
	}

	if t.rows.HasIndex() && t.others.OmitsFirstColumn() {
		if t.sourceErr = t.mapColumns(t.width); t.sourceErr != nil {
			return t.sourceErr
		}
	}
	t.punctuation = t.findOtherSeparator(sample)
	ambiguous := t.others.LearnDecimalSigns(sample)
	if t.begun || t.inherited { // a table goes on as it began
		return nil
	}

	if err := cmp.Or(t.checkSeparator(), t.rows.SplitNumbers(), t.checkHeaderRow(sample), ambiguous); err != nil {
		return &refusal{err.Error()}
	}
	return nil
}

// checkSeparator returns an error if a separator that was only detected would cut cells.
func (t *csvParser) checkSeparator() error {
	d := t.rows.Dialect()
	if other := t.punctuation; other != "" && t.width > 1 {
		return fmt.Errorf("its cells are separated by %q, and would be split at %q: add --field-separator '%[1]s', or --field-separator '%[2]s' to split there",
			other, d.Separator)
	}

	usual := ","
	if t.tabs {
		usual = "\t"
	}
	mayBeOneCell := d.Contested && !bytes.Contains(t.row.Bytes, []byte(usual)) && t.options.fitsFirstRow(t.row.Fields[:1])
	if mayBeOneCell {
		return fmt.Errorf("line %d may be one cell, or several of which only the first is sent: add --field-separator %q to split it, or --field-separator %q to keep it whole",
			t.row.Number, d.Separator, usual)
	}
	return nil
}

// findOtherSeparator returns the punctuation between the words of the names and of the sample's rows, if that is more than the separator.
func (t *csvParser) findOtherSeparator(sample []table.Row) string {
	names := t.rows.HeaderRow()
	other := table.LikelySeparator(names)
	if other == "" && t.width == 1 && bytes.Count(names, []byte(" ")) > 1 {
		other = " "
	}

	separator := t.rows.Dialect().Separator
	if isSeparatorWithSign(other, separator) {
		return ""
	}

	isMore := strings.Trim(other, separator) != "" && (t.width == 1 || strings.Contains(other, separator))
	hasIt := func(row table.Row) bool {
		return bytes.Count(row.Bytes, []byte(other)) >= bytes.Count(names, []byte(other))
	}
	if !isMore || t.options.FieldSeparator != nil || !table.Most(sample, hasIt) {
		return ""
	}
	return other
}

// isSeparatorWithSign reports whether punctuation is the separator and a sign that belongs to the cell beside it, as in "id,$amount" or
// "No.,Name".
func isSeparatorWithSign(punctuation, separator string) bool {
	const signs = "$€£¥%#@+-."
	before, after, found := strings.Cut(punctuation, separator)
	isOnOneSide := before == "" || after == ""
	return found && isOnOneSide && strings.Trim(before, signs+")?!°") == "" && strings.Trim(after, signs) == ""
}

// guessesHeader reports whether the first row counts as names only because they are needed.
func (t *csvParser) guessesHeader() bool {
	return t.options.needsHeaderRow() && !t.options.CSVHeader && !t.inherited
}

// checkHeaderRow returns an error if a row of data would be the names, or the names would be a record.
func (t *csvParser) checkHeaderRow(sample []table.Row) error {
	names := t.rows.ColumnNames()
	if !t.options.needsHeaderRow() && names.AreMostlyIn(t.row.Fields) {
		return fmt.Errorf("line %d has the names of --columns, and would be a record: add --csv-header, or choose other names if it is data", t.row.Number)
	}
	if !t.guessesHeader() {
		return nil
	}

	for i, name := range names[:min(len(names), comparedColumnsMax)] {
		if isNeverName(name) && isLikeColumn(name, sample, i) {
			return fmt.Errorf("the first row is not a header row, because %.40q is like the cell below it: "+
				"name the columns with --columns, or add --csv-header if these are the column names", name)
		}
	}
	return nil
}

// isLikeColumn reports whether a name has the shape of the cells below it that are not empty.
func isLikeColumn(name string, sample []table.Row, column int) bool {
	var shapes []string
	for _, row := range sample {
		if cell := row.Fields[column].Text; len(cell) > 0 {
			shapes = append(shapes, shapeOf(cell))
		}
	}
	own := shapeOf([]byte(name))
	return table.Most(shapes, func(shape string) bool { return shape == own })
}

// isNeverName reports whether a cell is a time, a hash or an address. A name may mention an address among its words.
func isNeverName(cell string) bool {
	switch shapeOf([]byte(cell)) {
	case shapeTime, shapeHash:
		return true
	case shapeAddress:
		return !strings.Contains(cell, " ")
	}
	return false
}
