package table

import "github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"

// pandas and R write the labels of their rows in a first column without a name. If it only counts the rows, it has no content.

// indexName is the name of such a column if it has content.
const indexName = "index"

// FirstColumn is what the rows so far have shown of an unnamed first column. Package follow stores it as JSON.
type FirstColumn struct {
	// IsIndex reports whether the sample has shown that it does not count the rows.
	IsIndex bool `json:"is_index,omitempty"`
	// Start is the number with which it has begun: 0 for pandas, 1 for R. It begins there again where files were concatenated.
	Start uint64 `json:"start,omitempty"`
	// Next is the number after the last one, or 0 before the first. Gap is the number of rows since then that had none.
	Next uint64 `json:"next,omitempty"`
	Gap  uint64 `json:"gap,omitempty"`
	// AnyStart reports whether the rows before the first known one were read by a version that did not count them.
	AnyStart bool `json:"any_start,omitempty"`
}

// count passes a row with this first cell, and reports whether that is empty or counts the rows.
func (c *FirstColumn) count(cell []byte) bool {
	n, isNumber := parseRowNumber(cell)
	if !isNumber || !c.allows(n) {
		c.Gap++
		return len(cell) == 0
	}

	if c.Next == 0 {
		c.Start = min(n, 1)
	}
	c.Next = n + 1
	c.Gap = 0
	return true
}

// parseRowNumber runs for each row, and is faster than package strconv. Leading zeros show an id.
func parseRowNumber(cell []byte) (n uint64, ok bool) {
	const digitsMax = 18
	hasLeadingZero := len(cell) > 1 && cell[0] == '0'
	if len(cell) == 0 || len(cell) > digitsMax || hasLeadingZero {
		return 0, false
	}

	for _, c := range cell {
		if c < '0' || c > '9' {
			return 0, false
		}
		n = 10*n + uint64(c-'0')
	}
	return n, true
}

func (c *FirstColumn) allows(n uint64) bool {
	if c.Next == 0 {
		return c.AnyStart || n <= c.Gap+1
	}
	follows := n >= c.Next && n <= c.Next+c.Gap
	beginsAgain := n == c.Start || (c.AnyStart && n <= 1)
	return follows || beginsAgain
}

// beginUnnamed reports whether the first of several columns has no name.
func (c ColumnNames) beginUnnamed() bool { return len(c) > 1 && c[0] == "" }

// nameOf returns the name that a column has in records.
func (c ColumnNames) nameOf(column int) string {
	if column == 0 && c.beginUnnamed() {
		return indexName
	}
	return c[column]
}

// countsRows reports whether the first column is taken for the numbers of the rows.
func (s *sourceState) countsRows() bool { return s.columns.beginUnnamed() && !s.first.IsIndex }

// settleFirstColumn makes an unnamed first column the index unless it counts the rows of the sample.
func (r *Reader) settleFirstColumn(rows []Row) {
	s := &r.source
	if !s.countsRows() {
		return
	}

	counter := s.first
	for _, row := range rows {
		mayBeFooter := len(row.Fields) == 1
		if !counter.count(row.Fields[0].Text) && !mayBeFooter {
			s.first = FirstColumn{IsIndex: true}
			return
		}
	}
}

// countRow passes the current row of data. err is the error of reading it.
func (r *Reader) countRow(err error) {
	s := &r.source
	if !s.countsRows() {
		return
	}

	var cell []byte
	if err == nil {
		cell = r.row.Fields[0].Text
	}
	s.isRowCounted = s.first.count(cell)
	if follow := r.config.Follow; follow != nil {
		follow.OnFirstColumn(r.row.Seq, s.first)
	}
}

// HasIndex reports whether the table's first column has no name, but content. It is known when Next has returned a row of data.
func (r *Reader) HasIndex() bool { return r.source.columns.beginUnnamed() && r.source.first.IsIndex }

// CheckRowNumber returns an error if the unnamed first column has stopped counting at the current row.
func (r *Reader) CheckRowNumber() error {
	if r.source.isRowCounted || !r.source.countsRows() {
		return nil
	}
	return cli.BadInput("column 1 has no name and was left out because it counted the rows, but here it has "+quoteCell(r.row.Fields[0].Text),
		"--csv-header --columns "+indexName+" keeps it, and --json-columns with the other columns leaves it out")
}
