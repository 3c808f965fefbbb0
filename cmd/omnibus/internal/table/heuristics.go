package table

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// Any text can be read as a table. This file checks whether the result makes sense.

// These are the classes of notes, which are part of the command's interface.
const (
	noteNames       = "names_repeated"
	noteRule        = "rule_skipped"
	noteQuotes      = "quotes_kept"
	noteUnquoted    = "quotes_removed"
	noteSplit       = "other_separator"
	noteHex         = "hex_as_text"
	noteClock       = "clock_as_count"
	noteNumberText  = "number_as_text"
	noteJoined      = "rows_joined"
	noteEscapes     = "escapes_kept"
	noteWaiting     = "waiting_for_rows"
	noteQuotedNull  = "quoted_null"
	noteNoNames     = "names_like_data"
	noteSeparator   = "longer_separator"
	noteLongRow     = "long_row"
	noteHeaderSent  = "header_as_record"
	noteOtherHeader = "other_header"
	noteAllSkipped  = "all_lines_skipped"
	noteEmptyRows   = "empty_rows"
)

// warn reports something about the current row. format has a %s for its place.
func (r *Reader) warn(class, format string) { r.warnAt(class, r.row.Seq, format) }

// warnAt is warn for the line with a Seq.
func (r *Reader) warnAt(class string, seq uint64, format string) {
	if r.config.Note != nil {
		r.config.Note(class, seq, format)
	}
}

var (
	markup = regexp.MustCompile(`^\s*<[A-Za-z?!][^,;\t|]*(>|\s[\w:]+=)`)
	json   = regexp.MustCompile(`^\s*(\[\s*)?\{\s*("|$)|^\s*\[\s*$`)
	// punctuation matches what may stand between two names.
	punctuation = regexp.MustCompile(`[^\pL\pN\s_"]+`)
)

// checkHeaderRow returns an error if the first line is not a row of names.
func (r *Reader) checkHeaderRow() error {
	line := r.row.Bytes
	switch {
	case isHorizontalRule(line):
		return errASCIITable()
	case markup.Match(line):
		return cli.BadInput("this is HTML or XML, not a text table", "open it in a spreadsheet and save it as CSV")
	case json.Match(line):
		return cli.BadInput("this is JSON, not a table", "read it with --format json")
	case r.config.Separator != "":
		return nil
	}
	// Separators such as |@| and ~|~ are the same in both directions, unlike a comma before @timestamp.
	if s := LikelySeparator(line); len(s) == 3 && s[0] == s[2] && s[0] != s[1] && bytes.ContainsAny([]byte(s), usualSeparators) {
		return cli.BadInput(fmt.Sprintf("the column names are separated by %q", s), fmt.Sprintf("add --field-separator '%s', or specify another separator", s))
	}
	return nil
}

// LikelySeparator returns the punctuation between the words of a line if it is the same everywhere, or else "".
func LikelySeparator(line []byte) string {
	found := slices.CompactFunc(punctuation.FindAll(line[:min(len(line), sampleBytes)], -1), bytes.Equal)
	if len(found) != 1 || bytes.HasPrefix(line, found[0]) {
		return ""
	}
	return string(found[0])
}

// isHorizontalRule reports whether a line is a horizontal rule.
func isHorizontalRule(line []byte) bool {
	return len(bytes.Trim(line, "-=+:| \t,;─━═┌┬┐╭╮┏┳┓╔╦╗├┼┤│")) == 0 && slices.ContainsFunc([]string{"--", "==", "──", "━━", "══"},
		func(stroke string) bool { return bytes.Contains(line, []byte(stroke)) })
}

func errASCIITable() error {
	return cli.BadInput("this table is formatted for display, with borders", "export it as csv or tsv, as with psql --csv or mysql --batch")
}

// checkHeaderUnderline checks the row below the names. It reports whether that only underlines them, as sqlcmd does.
func (r *Reader) checkHeaderUnderline() (skip bool, err error) {
	switch {
	case !isHorizontalRule(r.row.Bytes):
	case !r.padded && !slices.ContainsFunc(r.row.Fields, func(f Field) bool { return len(f.Text) == 0 || len(bytes.Trim(f.Text, "-")) > 0 }):
		r.warn(noteRule, "the dashes below the names, at %s, were skipped")
		return true, nil
	case bytes.ContainsAny(r.row.Bytes, "|+ ─"):
		r.sourceErr = errASCIITable()
	}
	return false, r.sourceErr
}

// checkTitleRow returns an error if the first row is a title or a note above a table. Such a row has one field, but nearly all rows
// after it have the same larger number of fields. If it begins with "# ", one such row is enough. A separator before a blank is
// taken for punctuation.
func (r *Reader) checkTitleRow(ctx context.Context) error {
	if r.config.Separator != "" || r.firstRowColumnCount(r.dialect) != 1 || len(bytes.Trim(r.row.Bytes, usualSeparators)) == 0 {
		return nil
	}
	if err := r.fillSample(ctx); err != nil {
		return err
	}
	for _, separator := range separators {
		rows, widths, widest, above := 0, make(map[int]int), 1, uint64(0)
		r.forEachSampleRow(r.newDialect(string(separator)), func(row int, fields []Field) bool {
			if rows = row; row == 0 {
				return usedColumnCount(fields) == 1
			}
			if usedColumnCount(fields) > 1 && !bytes.HasPrefix(fields[1].Text, []byte{' '}) {
				widths[len(fields)]++
			}
			if usedColumnCount(fields) > widest && widths[len(fields)] > 0 {
				widest, above = usedColumnCount(fields), r.row.Number+r.sampledLine-2
			}
			return true
		})
		for _, same := range widths {
			if same*4 >= rows*3 || bytes.HasPrefix(r.row.Bytes, []byte("# ")) {
				return cli.BadInput("this is not a header row: it has one field, but the rows after it have more",
					fmt.Sprintf("--skip-lines %d skips the lines above the header row; if the table has one column, add --field-separator", above))
			}
		}
	}
	return nil
}

// firstRowColumnCount returns usedColumnCount for the current line, or 0 if that is not a complete row.
func (r *Reader) firstRowColumnCount(d dialect) (n int) {
	r.sampleLines = 0
	r.forEachSampleRow(d, func(_ int, fields []Field) bool {
		n = usedColumnCount(fields)
		return false
	})
	return n
}

// usedColumnCount returns the number of fields without the empty ones at the end, with which spreadsheets pad a title.
func usedColumnCount(fields []Field) int {
	n := len(fields)
	for n > 1 && len(fields[n-1].Text) == 0 {
		n--
	}
	return n
}
