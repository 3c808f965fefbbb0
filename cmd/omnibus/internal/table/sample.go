package table

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// These limit a sample.
const (
	SampleLines = 100
	SampleBytes = 64 << 10
	// SamplePatience is how long a pipe may take for a sample that is useful, but not needed.
	SamplePatience = time.Second
)

// waitingNoteAfter is how long the Reader waits for a sample that is needed before it says so.
const waitingNoteAfter = 2 * time.Second

// sample is the beginning of a table. A short one has at least the first line of data, and the names above it.
type sample struct {
	lines  [][]byte
	number uint64 // of the first line
	short  bool
}

// errShortSample is returned if only the whole sample can settle a doubt.
var errShortSample = errors.New("the first rows leave a doubt")

// first returns the first n lines.
func (s sample) first(n int) sample {
	s.lines = s.lines[:min(n, len(s.lines))]
	return s
}

// rows returns the rows before the first that cannot be read, and its error. After such a row, the start of the next one is unknown.
func (s sample) rows(d Dialect) (rows []Row, err error) {
	for i := 0; i < len(s.lines) && err == nil; i++ {
		row := Row{Line: text.Line{Bytes: s.lines[i], Number: s.number + uint64(i)}}
		if isBlank(row.Bytes) {
			continue
		}

		p := splitter{Dialect: d}
		row.Fields, err = p.split(nil, row.Bytes)
		if end := p.continuation(row.Bytes, err); end != nil {
			row.Bytes = slices.Clip(row.Bytes)
			for end.open && i+1 < len(s.lines) {
				i++
				row.Bytes = append(append(row.Bytes, '\n'), s.lines[i]...)
				end.scan(s.lines[i], true)
			}
			row.Fields, err = p.split(nil, row.Bytes)
		}
		if err == nil {
			rows = append(rows, row)
		}
	}
	return rows, err
}

// all reports whether there are rows, and ok is true for each of them.
func (s sample) all(d Dialect, ok func(row Row) bool) bool {
	rows, _ := s.rows(d)
	return len(rows) > 0 && !slices.ContainsFunc(rows, func(row Row) bool { return !ok(row) })
}

// Most reports whether there are items, and ok is true for three quarters of them. That is what counts as the evidence of a sample,
// which may have a footer or a damaged row.
func Most[T any](items []T, ok func(T) bool) bool {
	count := 0
	for _, item := range items {
		if ok(item) {
			count++
		}
	}
	return count > 0 && count*4 >= len(items)*3
}

// sample returns up to n lines from the current one on. If ctx ends, it also returns those that have arrived.
func (r *Reader) sample(ctx context.Context, n int) (sample, error) {
	r.row.Bytes = bytes.Clone(r.row.Bytes)
	ahead, err := r.lines.Peek(ctx, n-1, SampleBytes)

	s := sample{lines: [][]byte{r.row.Bytes}, number: r.row.Number}
	for _, line := range ahead {
		s.lines = append(s.lines, r.config.content(line))
	}
	return s, err
}

// promptSample returns the whole sample, or a short one if a pipe pauses.
func (r *Reader) promptSample(ctx context.Context) (sample, error) {
	if !r.config.Pauses {
		return r.sample(ctx, SampleLines)
	}

	if r.source.deadline.IsZero() {
		r.source.deadline = time.Now().Add(SamplePatience)
	}
	ctx, cancel := context.WithDeadlineCause(ctx, r.source.deadline, errShortSample)
	defer cancel()

	s, err := r.sample(ctx, SampleLines)
	if err == errShortSample {
		s.short = true
		return s, nil
	}
	return s, err
}

// decide sets the dialect. If a short sample leaves a doubt, it waits for the whole one however long that takes. So the dialect does
// not depend on how fast the bytes arrive.
func (r *Reader) decide(ctx context.Context) error {
	r.source.decided = true
	s, err := r.sample(ctx, r.config.headLines())
	s.short = true
	if err == nil && r.config.Header { // only later rows can show that the first one is a title
		s, err = r.promptSample(ctx)
	}
	if err != nil {
		return err
	}

	r.splitter.Dialect, err = decideDialect(&r.config, s)
	if err != errShortSample {
		return err
	}

	seq := r.row.Seq
	defer time.AfterFunc(waitingNoteAfter, func() { r.config.Note(NoteWaiting, seq) }).Stop()
	if s, err = r.sample(ctx, SampleLines); err != nil {
		return err
	}
	r.splitter.Dialect, err = decideDialect(&r.config, s)
	return err
}

// settle decides how rows end, and what an unnamed first column is. The current row is the first one of data, and begins the sample.
func (r *Reader) settle() {
	s := &r.source
	rows, _ := s.below.rows(r.splitter.Dialect)
	if len(rows) == 0 { // the row is longer than a sample
		rows = []Row{r.row}
		rows[0].Fields = slices.Clone(r.row.Fields)
	}
	rows = slices.DeleteFunc(rows, func(row Row) bool { return row.Empty() || s.repeatsNames(row.Fields) })
	r.settleFirstColumn(rows)

	width := len(s.columns)
	rows = slices.DeleteFunc(rows, func(row Row) bool { return len(row.Fields) < width })
	r.settleSurplus(rows)

	s.settled = true
	s.below = sample{}
	r.saveFindings()

	for _, row := range rows {
		if row.trimSurplus(width, s.surplus) {
			s.firstRows = append(s.firstRows, row)
		}
	}
}

// TakeSample returns the first rows of data that fit the column names, once. They are known when Next has returned the first of them.
func (r *Reader) TakeSample() []Row {
	rows := r.source.firstRows
	r.source.firstRows = nil
	return rows
}
