package input

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/table"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// Options describe the input and the records made from it. The zero value is for plain lines.
type Options struct {
	// Format is one of Formats. Empty means the first.
	Format string
	// FormatGiven reports whether the user chose Format.
	FormatGiven bool
	// Delimiter ends a record of lines or tsv. Nil means a newline.
	Delimiter []byte
	// RecordStart is a regular expression. A line that does not match it belongs to the record before. Empty means a record a line.
	RecordStart string
	// RecordTimeout is how long such a record waits for further lines. 0 means RecordTimeoutDefault.
	RecordTimeout time.Duration
	// CRLF is "keep" or "strip", for a carriage return at the end of a record of lines or tsv. Empty means that CR LF
	// ends a line as a newline does, unless Delimiter is set.
	CRLF string
	// KeepPlainCRLF changes an empty CRLF: lines of UTF-8 without a byte order mark keep their carriage returns. It has no flag. It is
	// for kcat's dialect, and for stored progress that began in this way.
	KeepPlainCRLF bool
	// KeySeparator separates key and value in a line. Nil means that lines have no key.
	KeySeparator []byte
	// NullMarker is the text that means null, in keys and values of lines and in cells of csv and tsv. Nil means none.
	NullMarker []byte
	// EmptyNull makes empty keys and values of lines null, and empty cells of csv and tsv. It is kcat's -Z.
	EmptyNull bool
	// Key is the key of every record. Nil means none; an empty slice is the empty key.
	Key []byte
	// Headers are added to every record in this order, after the headers of an envelope. Duplicates are kept.
	Headers []omnibus.Header
	// Partition is the partition of every record. The zero value means none.
	Partition omnibus.Partition
	// KeepPartition uses the partition that an envelope has, or a row of a table written by consume.
	KeepPartition bool
	// KeyPath and TimestampPath are jq expressions for a line whose value is JSON. Empty means none.
	KeyPath, TimestampPath string
	// HeaderPaths are headers of the form name=expression, with a jq expression. They are added after Headers.
	HeaderPaths []string
	// CSVHeader reports whether the first row of each file has the column names.
	CSVHeader bool
	// KeyColumn and ValueColumn choose columns of csv and tsv, by number from 1, or by name if CSVHeader is set. If both
	// are empty, CSVHeader selects the columns "key" and "value". Without CSVHeader there must then be two columns, key and
	// value.
	KeyColumn, ValueColumn string
	// Columns holds the options for further columns of csv and tsv.
	Columns table.Columns
	// FieldSeparator separates the fields of csv and tsv. Nil means that it is detected.
	FieldSeparator []byte
	// Quotes and Escapes are those of table.ReaderConfig.
	Quotes  string
	Escapes bool
	// SkipLines is the number of lines at the beginning of each file that are no records.
	SkipLines uint64
	// PadRows adds empty fields at the end of csv and tsv rows that are too short.
	PadRows bool
	// Encoding is the encoding of text without a byte order mark, such as "windows-1252". Empty means UTF-8. With "binary"
	// the input is never treated as text.
	Encoding string
	// ExpectsNULs allows NULs in the first line. It has no flag.
	ExpectsNULs bool
	// DLQ, if not nil, makes the format envelope read a dead-letter file. It has no flags here.
	DLQ *DLQOptions
	// NoDecompress keeps gzip and zstd inputs compressed.
	NoDecompress bool
	// UnpacksRaw makes the format raw decompress its input, as other formats do. It has no flag. It is for stored progress that began
	// in this way.
	UnpacksRaw bool
	// KeyEncoder and ValueEncoder encode keys and values by a schema. Nil means that the content is sent unchanged. They
	// have no flags here.
	KeyEncoder, ValueEncoder Encoder
	// KeySerializer and ValueSerializer name the setting that makes consumers expect a schema id before keys or values.
	// Empty means none. Warn is called for the first key or value without an id, which those consumers cannot read. They
	// have no flags.
	KeySerializer, ValueSerializer string
	Warn                           func(text string)

	hasValueSchema bool
}

// Encoder encodes keys or values by a schema.
type Encoder interface {
	// Encode encodes content by the schema. content is JSON or, if text is true, a string without quotes. tag and headers
	// are the record's. Encode returns the encoded bytes and the headers to send. The error is a *SchemaMismatchError if content
	// does not fit the schema. Any other error ends the reading.
	Encode(ctx context.Context, tag uint64, headers []omnibus.Header, content []byte, text bool) ([]byte, []omnibus.Header, error)
	// CellTypeOf returns the form of the schema's field with the name of a table's column.
	CellTypeOf(column string) table.CellType
}

// SchemaMismatchError describes a mismatch with the schema. Its text continues a sentence that begins with "the value" or "the
// key".
type SchemaMismatchError struct {
	Text string
	// Fix is empty unless a specific one is known.
	Fix string
}

// Error returns Text.
func (e *SchemaMismatchError) Error() string { return e.Text }

// EnableValueSchema must be called before Validate if values have a schema. The rows of a table then become objects, unless a
// column is the value.
func (o *Options) EnableValueSchema() {
	o.hasValueSchema = true
	o.Columns.BySchema = (o.Format == "csv" || o.Format == "tsv") && o.ValueColumn == ""
}

// AddTo registers the flags with a command. The one-letter flags are the same as kcat's.
func (o *Options) AddTo(flags *pflag.FlagSet) {
	ended := joinWithOr(formatsAccepting(endingFlags))
	tables := joinWithOr(formatsAccepting(columnFlags))
	o.Format = formats[0].name
	flags.Var(formatFlag{o}, "format", "input format: "+formatsHelp())
	flags.VarP(&cli.TextFlag{To: &o.Delimiter, Escapes: true}, "delimiter", "D", "record delimiter for "+ended+` (default \n; also \t, \0, \x1e, or several characters)`)
	flags.StringVar(&o.RecordStart, "record-start", "",
		"a `regexp` for the first line of a record, such as '^\\S'; other lines, such as those of a stack trace, are joined to the previous record")
	flags.DurationVar(&o.RecordTimeout, "record-timeout", 0, "with --record-start: how long the last record waits for further lines (default 1s)")
	flags.StringVar(&o.CRLF, "crlf", "", "carriage returns at the end of lines: keep (they are data) or strip (default: CR LF ends a line)")
	flags.StringVar(&o.Encoding, "encoding", "", "the `encoding` of text that is not UTF-8 and has no byte order mark, such as "+text.CommonEncodings+"; binary for data that is not text")
	flags.BoolVar(&o.NoDecompress, "no-decompress", false, "do not decompress input, such as gzip or zstd; --format raw never does")
	flags.VarP(&cli.TextFlag{To: &o.KeySeparator, Escapes: true}, "key-separator", "K", `separator between a line's key and its value, such as : or \t; a line without it is bad input`)
	flags.Var(&cli.TextFlag{To: &o.NullMarker}, "null-marker", "treat a key, value or table cell with this text as null; a null value is a tombstone")
	flags.BoolVarP(&o.EmptyNull, "empty-null", "Z", false, "treat empty keys and values of lines, and empty table cells, as null")
	flags.VarP(&cli.TextFlag{To: &o.Key}, "fixed-key", "k", "the key of every record")
	flags.VarP(&headersFlag{to: &o.Headers}, "fixed-header", "H", "add a header to every record: `name=value`, or name for a null header (repeatable)")
	flags.VarP(&partitionFlag{to: &o.Partition}, "partition", "p", "send every record to this partition `number`")
	flags.BoolVar(&o.KeepPartition, "keep-partition", false, "use the partition given in an envelope, or in a table written by consume")
	flags.StringVar(&o.KeyPath, "key", "", "a jq `expression` that extracts the key from a line of JSON, such as .user.id")
	flags.StringArrayVar(&o.HeaderPaths, "header", nil, "a jq expression that extracts a header: `name=expression` such as src=.origin (repeatable)")
	flags.StringVar(&o.TimestampPath, "timestamp", "", "a jq `expression` that extracts the timestamp: milliseconds since 1970, or an RFC 3339 string")
	flags.BoolVar(&o.CSVHeader, "csv-header", false, "the first row of each "+tables+" file names the columns")
	flags.StringVar(&o.KeyColumn, "key-column", "", "the `column` of "+tables+" that is the key: a number from 1, or a name in the first row")
	flags.StringVar(&o.ValueColumn, "value-column", "", "the `column` of "+tables+" that is the value")
	o.Columns.AddTo(flags)
	flags.Var(&cli.TextFlag{To: &o.FieldSeparator, Escapes: true}, "field-separator", "field separator for "+tables+` (default: detected from the first rows among , ; \t and |; may be several characters)`)
	flags.StringVar(&o.Quotes, "quotes", "", "the `style` of escaping a quote inside quotes: double (\"\"; the default for csv), backslash (\\\", as in Spark), rows if each row is in quotes, or none if quotes are data")
	flags.BoolVar(&o.Escapes, "escapes", false, `read \N as null, and \t, \n, \\ and \" as Postgres' COPY, MySQL's OUTFILE and Hive write them`)
	flags.Uint64Var(&o.SkipLines, "skip-lines", 0, "the `number` of lines to skip at the beginning of each file, such as a title; also for --format lines")
	flags.BoolVar(&o.PadRows, "pad-rows", false, "treat missing fields at the end of a row of "+tables+" as empty, as when Excel omits them")
	cli.BeginFlagSection(flags, "format", "Input")
	cli.BeginFlagSection(flags, "key-separator", "Record fields")
	cli.BeginFlagSection(flags, "csv-header", "Tables, with --format "+tables)
}

// formatFlag is --format. Even the default value means something if it is given: the user wants the lines as they are.
type formatFlag struct{ to *Options }

// String returns the format.
func (f formatFlag) String() string { return f.to.Format }

// Set chooses the format.
func (f formatFlag) Set(name string) error {
	f.to.Format = name
	f.to.FormatGiven = true
	return nil
}

// Type returns the argument's name for help texts.
func (f formatFlag) Type() string { return "string" }

// headersFlag collects headers in the order of the command line.
type headersFlag struct{ to *[]omnibus.Header }

// String returns nothing, because there is no default to show.
func (f *headersFlag) String() string { return "" }

// Set adds a header.
func (f *headersFlag) Set(text string) error {
	name, value, ok := strings.Cut(text, "=")
	if name == "" {
		return errors.New("want name=value, or name for a null header")
	}
	if meant := suggestHeaderSyntax(text, name, ok); meant != "" {
		return fmt.Errorf("want name=value: %s", meant)
	}
	header := omnibus.Header{Key: name}
	if ok {
		header.Value = []byte(value)
	}
	*f.to = append(*f.to, header)
	return nil
}

// suggestHeaderSyntax returns the correct form of a header that is written with a colon, as for curl. It returns an empty string for
// any other header. Without this check, such a header would become a null header with a strange name.
func suggestHeaderSyntax(text, name string, hasValue bool) (meant string) {
	before, _, ok := strings.Cut(name, ":")
	colonIsInName := hasValue && !strings.HasPrefix(name[len(before):], ": ")
	if !ok || before == "" || colonIsInName {
		return ""
	}
	return before + "=" + strings.TrimLeft(text[len(before)+1:], " ")
}

// Type returns the argument's name for help texts.
func (f *headersFlag) Type() string { return "name=value" }

// partitionFlag is a partition, or none if the flag was not given.
type partitionFlag struct{ to *omnibus.Partition }

// String returns the partition as errors show it.
func (f *partitionFlag) String() string {
	if f.to == nil {
		return ""
	}
	n, ok := f.to.Explicit()
	if !ok {
		return ""
	}
	return fmt.Sprint(n)
}

// Set parses the partition.
func (f *partitionFlag) Set(text string) error {
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n < 0 {
		return errors.New("want a whole number, 0 or more: omit the flag to partition by key")
	}
	*f.to = omnibus.At(int32(n))
	return nil
}

// Type returns the argument's name for help texts.
func (f *partitionFlag) Type() string { return "number" }
