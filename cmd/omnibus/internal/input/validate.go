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

// flagUse is the name of a flag in errors, and whether the flag was given.
type flagUse struct {
	name  string
	given bool
}

// givenFlagNames returns the names of the options that were given.
func givenFlagNames(options []flagUse) []string {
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
		return fmt.Errorf("--format is %q, want %s", o.Format, joinWithOr(Formats()))
	}
	if _, err := strconv.Atoi(o.KeyColumn); o.KeyColumn != "" && o.ValueColumn == "" && !o.Columns.BuildsJSONObject() && (err != nil || o.hasColumnNames()) {
		o.Columns.JSON = o.format().accepts&columnFlags != 0 // the table has names, and the whole row is the value
	}
	var m cli.UsageErrors
	m.AddIf(o.CRLF != "" && o.CRLF != "keep" && o.CRLF != "strip", "--crlf is %q, want keep or strip", o.CRLF)
	m.AddIf(o.Delimiter != nil && len(o.Delimiter) == 0, "--delimiter is empty, want the text that ends a record: omit the flag for a newline")
	m.AddIf(o.KeySeparator != nil && len(o.KeySeparator) == 0,
		"--key-separator is empty, want the text between key and value: omit the flag for records without a key")
	m.AddIf(o.FieldSeparator != nil && (len(o.FieldSeparator) == 0 || bytes.ContainsAny(o.FieldSeparator, "\"\r\n")),
		"--field-separator is %q, want a separator such as ; or \\t, without quotes or line breaks", o.FieldSeparator)
	m.AddIf(!slices.Contains([]string{"", table.QuotesDouble, table.QuotesBackslash, table.QuotesRows, table.QuotesNone}, o.Quotes),
		"--quotes is %q, want double, backslash, rows or none", o.Quotes)
	if keys := givenFlagNames(o.keyFlags()); len(keys) > 1 {
		m.Addf("%s cannot be used together: a record has one key", strings.Join(keys, " and "))
	}
	if _, ok := o.Partition.Explicit(); ok && o.KeepPartition {
		m.Addf("--partition and --keep-partition cannot be used together: a record goes to one partition")
	}
	_, err := text.LookupEncoding(o.Encoding)
	m.Add(err)
	m.Add(o.inapplicableFlagErrors()...)
	m.Add(o.checkRecordStart())
	m.Add(o.checkColumns())
	m.Add(o.Columns.Validate())
	m.AddIf(o.Columns.BuildsJSONObject() && o.ValueColumn != "", "--value-column cannot be used when the value is a JSON object of the row")
	m.AddIf(o.Columns.TimeZone != "" && !o.isTimed() && !o.hasValueSchema, "--time-zone has no effect without --timestamp-column, --timestamp or --value-schema")
	m.AddIf(o.Columns.DateOrder != "" && !o.isTimed() && !o.hasValueSchema, "--date-order has no effect without --timestamp-column, --timestamp or --value-schema")
	_, err = newJQMapping(o, false)
	m.Add(err)
	return m.Err()
}

// needsHeaderRow reports whether the options require column names in the first row of csv or tsv.
func (o *Options) needsHeaderRow() bool {
	return o.CSVHeader || (o.Columns.BuildsJSONObject() && o.Columns.Names == nil)
}

// hasColumnNames reports whether the first row or --columns names the columns.
func (o *Options) hasColumnNames() bool { return o.needsHeaderRow() || o.Columns.Names != nil }

// firstRowMayWrap reports whether a quote in a file's first line is known to enclose a cell, which may have several lines.
func (o *Options) firstRowMayWrap() bool {
	hasDoubleQuotes := !o.Escapes && (o.Quotes == "" || o.Quotes == table.QuotesDouble)
	return hasDoubleQuotes && o.SkipLines == 0 && (o.Format == "csv" || o.needsHeaderRow())
}

// crEndsLines reports whether carriage returns end the lines if the first line ends with one.
func (o *Options) crEndsLines() bool {
	returns := o.format().crEndsLine
	return o.isJSONLines() || (returns != nil && returns(o))
}

// isJSONLines reports whether each line is JSON. Blank lines are skipped then.
func (o *Options) isJSONLines() bool { return o.ValueEncoder != nil && o.Format != "raw" }

// CheckFollow returns an error if a file that grows and is rotated cannot be read with these options.
func (o *Options) CheckFollow() error {
	switch {
	case o.HasOwnFraming():
		return fmt.Errorf("--follow requires one record per line, because a rotation can split a value of --format %s: "+
			"write one JSON value per line, or use --resume without --follow", o.Format)
	case o.SkipLines > 0:
		return errors.New("--follow and --skip-lines cannot be used together: after a rotation the first lines may be data; use --resume without --follow")
	}
	return nil
}

// PartitionsByKey reports whether a key may decide the partition of a record. A table may have a column of keys without any flag.
func (o *Options) PartitionsByKey() bool {
	_, fixed := o.Partition.Explicit()
	return !fixed && (len(givenFlagNames(o.keyFlags())) > 0 || o.format().accepts&columnFlags != 0)
}

// keyFlags returns the options that define a key.
func (o *Options) keyFlags() []flagUse {
	return []flagUse{
		{"--fixed-key", o.Key != nil},
		{"--key-separator", o.KeySeparator != nil},
		{"--key", o.KeyPath != ""},
		{"--key-column", o.KeyColumn != ""},
		{"--format " + o.format().name, o.format().hasKeys},
	}
}

// inapplicableFlagErrors returns an error for each option that has no effect in this format.
func (o *Options) inapplicableFlagErrors() []error {
	var errs []error
	only := func(group flagGroups, options ...flagUse) {
		if o.format().accepts&group != 0 {
			return
		}
		for _, name := range givenFlagNames(options) {
			errs = append(errs, fmt.Errorf("%s has no effect with --format %s, only with %s", name, o.format().name, strings.Join(formatsAccepting(group), ", ")))
		}
	}
	only(separatorFlags, flagUse{"--key-separator", o.KeySeparator != nil}, flagUse{"--record-start", o.RecordStart != ""})
	only(expressionFlags, flagUse{"--key", o.KeyPath != ""}, flagUse{"--header", len(o.HeaderPaths) > 0}, flagUse{"--timestamp", o.TimestampPath != ""})
	only(endingFlags, flagUse{"--delimiter", o.Delimiter != nil}, flagUse{"--crlf strip", o.CRLF == "strip"})
	only(nullFlags, flagUse{"--null-marker", o.NullMarker != nil}, flagUse{"--empty-null", o.EmptyNull})
	only(columnFlags,
		flagUse{"--csv-header", o.CSVHeader}, flagUse{"--field-separator", o.FieldSeparator != nil}, flagUse{"--pad-rows", o.PadRows},
		flagUse{"--quotes", o.Quotes != ""}, flagUse{"--escapes", o.Escapes},
		flagUse{"--key-column", o.KeyColumn != ""}, flagUse{"--value-column", o.ValueColumn != ""})
	only(skipFlags, flagUse{"--skip-lines", o.SkipLines > 0})
	only(encodingFlags, flagUse{"--encoding", o.Encoding != ""})
	for _, name := range o.Columns.GivenFlags() {
		only(columnFlags, flagUse{name, true})
	}
	only(partitionFlags, flagUse{"--keep-partition", o.KeepPartition})
	return errs
}

// checkColumns returns the mistakes in --key-column and --value-column.
func (o *Options) checkColumns() error {
	var m cli.UsageErrors
	m.AddIf(o.IsTable() && o.ValueColumn == "" && o.KeyColumn != "" && !o.Columns.BuildsJSONObject(),
		"--key-column is %q without --value-column: specify both, or add --value-json if the first row names the columns", o.KeyColumn)
	for _, flag := range [][2]string{{"--key-column", o.KeyColumn}, {"--value-column", o.ValueColumn}} {
		n, err := strconv.Atoi(flag[1])
		m.AddIf(o.IsTable() && flag[1] != "" && err != nil && !o.hasColumnNames(), "%s is %q, want a number from 1: column names require --csv-header or --columns", flag[0], flag[1])
		m.AddIf(err == nil && n < 1, "%s is %d, want a number from 1", flag[0], n)
	}
	_, err := strconv.Atoi(o.KeyColumn)
	m.AddIf(err == nil && o.KeyColumn == o.ValueColumn, "--key-column and --value-column are both %s, want two columns", o.KeyColumn)
	return m.Err()
}
