package input

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/table"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// option is the name of a flag in errors, and whether the flag was given.
type option struct {
	name  string
	given bool
}

// names returns the names of the options that were given.
func names(options []option) []string {
	var names []string
	for _, option := range options {
		if option.given {
			names = append(names, option.name)
		}
	}
	return names
}

// Validate sets the options that follow from others, and reports all mistakes, with the names of the flags. Its error is a usage error.
func (o *Options) Validate() error {
	if o.format() == nil {
		return fmt.Errorf("--format is %q, want %s", o.Format, anyOf(Formats()))
	}
	if _, err := strconv.Atoi(o.KeyColumn); o.KeyColumn != "" && o.ValueColumn == "" && !o.Columns.Object() && (err != nil || o.CSVHeader) {
		o.Columns.JSON = o.format().takes&columnFlags != 0 // the table has names, and the whole row is the value
	}
	var m cli.Mistakes
	m.If(o.CRLF != "" && o.CRLF != "keep" && o.CRLF != "strip", "--crlf is %q, want keep or strip", o.CRLF)
	m.If(o.Delimiter != nil && len(o.Delimiter) == 0, "--delimiter is empty, want the text that ends a record: leave the flag out for a newline")
	m.If(o.KeySeparator != nil && len(o.KeySeparator) == 0,
		"--key-separator is empty, want the text between key and value: leave the flag out for records without a key")
	m.If(o.FieldSeparator != nil && (len(o.FieldSeparator) == 0 || bytes.ContainsAny(o.FieldSeparator, "\"\r\n")),
		"--field-separator is %q, want a text such as ; or \\t, without quotes and ends of lines", o.FieldSeparator)
	m.If(!slices.Contains([]string{"", table.QuotesDouble, table.QuotesBackslash, table.QuotesNone}, o.Quotes),
		"--quotes is %q, want double, backslash or none", o.Quotes)
	if keys := names(o.keys()); len(keys) > 1 {
		m.Addf("%s exclude each other: a record has one key", strings.Join(keys, " and "))
	}
	if _, ok := o.Partition.Explicit(); ok && o.KeepPartition {
		m.Addf("--partition and --keep-partition exclude each other: a record goes to one partition")
	}
	_, err := text.EncodingOf(o.Encoding)
	m.Add(err)
	m.Add(o.misplaced()...)
	_, _, err = o.columns()
	m.Add(err)
	m.Add(o.Columns.Validate())
	m.If(o.Columns.Object() && o.ValueColumn != "", "--value-column and a value that is a JSON object exclude each other")
	m.If(o.Columns.TimeZone != "" && o.Columns.Timestamp == "" && o.TimestampPath == "" && !o.Columns.BySchema,
		"--time-zone means nothing without --timestamp-column or --timestamp, or a table with --value-schema")
	_, err = newMapping(o, false)
	m.Add(err)
	return m.Err()
}

// namesColumns reports whether the options require column names in the first row of csv or tsv.
func (o *Options) namesColumns() bool { return o.CSVHeader || o.Columns.Object() }

// returnsEndLines reports whether carriage returns end the lines if the first line ends with one.
func (o *Options) returnsEndLines() bool {
	returns := o.format().returns
	return o.jsonLines() || returns != nil && returns(o)
}

// jsonLines reports whether each line is JSON. Blank lines are skipped then.
func (o *Options) jsonLines() bool { return o.ValueEncoder != nil && o.Format != "raw" }

// CheckFollow returns an error if a file that grows and is rotated cannot be read with these options.
func (o *Options) CheckFollow() error {
	switch {
	case o.Unlined():
		return fmt.Errorf("--follow needs records that are lines, because a rotation can cut a value of --format %s: "+
			"write a JSON value a line, or use --resume alone", o.Format)
	case o.SkipLines > 0:
		return errors.New("--follow and --skip-lines exclude each other: after a rotation the first lines may be data; use --resume alone")
	}
	return nil
}

// keys returns the options that define a key.
func (o *Options) keys() []option {
	return []option{
		{"--fixed-key", o.Key != nil},
		{"--key-separator", o.KeySeparator != nil},
		{"--key", o.KeyPath != ""},
		{"--key-column", o.KeyColumn != ""},
		{"--format " + o.format().name, o.format().keyed},
	}
}

// misplaced returns an error for each option that has no effect in this format.
func (o *Options) misplaced() []error {
	var errs []error
	only := func(group flagGroups, options ...option) {
		if o.format().takes&group != 0 {
			return
		}
		fitting := formatsThatTake(group)
		if group == encodingFlags { // keeps the order of an existing message
			at := slices.Index(fitting, "envelope")
			fitting = append(slices.Delete(fitting, at, at+1), "envelope")
		}
		for _, name := range names(options) {
			errs = append(errs, fmt.Errorf("%s means nothing with --format %s, only with %s", name, o.format().name, strings.Join(fitting, ", ")))
		}
	}
	only(separatorFlags, option{"--key-separator", o.KeySeparator != nil})
	only(expressionFlags, option{"--key", o.KeyPath != ""}, option{"--header", len(o.HeaderPaths) > 0}, option{"--timestamp", o.TimestampPath != ""})
	only(endingFlags, option{"--delimiter", o.Delimiter != nil}, option{"--crlf strip", o.CRLF == "strip"})
	only(nullFlags, option{"--null-marker", o.NullMarker != nil}, option{"--empty-null", o.EmptyNull})
	only(columnFlags,
		option{"--csv-header", o.CSVHeader}, option{"--field-separator", o.FieldSeparator != nil}, option{"--pad-rows", o.PadRows},
		option{"--quotes", o.Quotes != ""}, option{"--escapes", o.Escapes}, option{"--skip-lines", o.SkipLines > 0},
		option{"--key-column", o.KeyColumn != ""}, option{"--value-column", o.ValueColumn != ""})
	only(encodingFlags, option{"--encoding", o.Encoding != ""})
	for _, name := range o.Columns.Given() {
		only(columnFlags, option{name, true})
	}
	only(partitionFlags, option{"--keep-partition", o.KeepPartition})
	return errs
}

// columns returns the indexes of key and value as far as the options define them. -1 means that the first row must decide,
// or that there is no such column.
func (o *Options) columns() (key, value int, err error) {
	if o.ValueColumn == "" && o.KeyColumn != "" && !o.Columns.Object() {
		return 0, 0, fmt.Errorf("--key-column is %q without --value-column: name both, or add --value-json if the first row names the columns", o.KeyColumn)
	}
	number := func(flag, text string) int {
		n, notNumber := strconv.Atoi(text)
		switch {
		case text == "", notNumber != nil && o.namesColumns():
			return -1
		case notNumber != nil:
			err = errors.Join(err, fmt.Errorf("%s is %q, want a number from 1: names need --csv-header", flag, text))
		case n < 1:
			err = errors.Join(err, fmt.Errorf("%s is %d, want a number from 1", flag, n))
		}
		return n - 1
	}
	key, value = number("--key-column", o.KeyColumn), number("--value-column", o.ValueColumn)
	if err == nil && key >= 0 && key == value {
		err = fmt.Errorf("--key-column and --value-column are both %s, want two columns", o.KeyColumn)
	}
	return key, value, err
}
