package table

import (
	"bytes"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// A spreadsheet that opens a table with the wrong separator takes each line for one cell, and saves it in quotes.

// unquoteLine returns the text of a line that is one cell in quotes. It returns any other line as it is.
func unquoteLine(line []byte) (_ []byte, wasQuoted bool) {
	if len(line) < 2 || line[0] != '"' || line[len(line)-1] != '"' {
		return line, false
	}

	inner := line[1 : len(line)-1]
	if bytes.Count(inner, []byte(`"`)) != 2*bytes.Count(inner, []byte(`""`)) {
		return line, false
	}
	return bytes.ReplaceAll(inner, []byte(`""`), []byte(`"`)), true
}

// checkRowsInQuotes returns an error if the names and the rows below them are a table within quotes.
func checkRowsInQuotes(c *ReaderConfig, s sample) error {
	if c.Separator != "" || c.Quotes == QuotesRows {
		return nil
	}

	inner := sample{number: s.number}
	for _, line := range s.lines {
		text, wasQuoted := unquoteLine(line)
		if !wasQuoted && !isBlank(line) {
			break
		}
		inner.lines = append(inner.lines, text)
	}

	for _, separator := range usualSeparators {
		rows, _ := inner.rows(Dialect{Separator: string(separator), Quotes: QuotesDouble})
		if len(rows) < 2 || !isSplitByDesign(rows[0]) {
			continue
		}
		if slices.ContainsFunc(rows[1:], func(row Row) bool { return len(row.Fields) == len(rows[0].Fields) }) {
			return cli.BadInput("each row is in quotes, and would be one cell",
				"--quotes rows reads the cells within; if the table has one column, add --field-separator")
		}
	}
	return nil
}
