package table

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// AddTo registers the flags with a command.
func (c *Columns) AddTo(flags *pflag.FlagSet) {
	flags.BoolVar(&c.JSON, "value-json", false, "the value is the row of csv or tsv as a JSON object; the first row names its fields")
	flags.StringSliceVar(&c.JSONColumns, "json-columns", nil, "only these `columns` are in that object, name,… (repeatable)")
	flags.StringSliceVar(&c.NumberColumns, "number-columns", nil, "these `columns` are numbers in that object, name,…; all others are text (repeatable)")
	flags.StringVar(&c.DecimalSign, "decimal-sign", "", "the `sign` before the decimals of these numbers: . or ,")
	flags.StringArrayVar(&c.Headers, "header-column", nil, "the `column` of csv or tsv that is a header of its name; name=column for another name (repeatable)")
	flags.StringVar(&c.Timestamp, "timestamp-column", "", "the `column` of csv or tsv that is the timestamp: as in RFC 3339, or milliseconds since 1970")
	flags.StringVar(&c.TimeZone, "time-zone", "", "the `zone` of times that name none, such as UTC, Europe/Berlin or +01:00")
	flags.BoolVar(&c.OmitEmpty, "omit-empty", false, "leave empty cells out of JSON objects and headers")
}

// Object reports whether rows become JSON objects.
func (c *Columns) Object() bool {
	return c.JSON || c.BySchema || len(c.JSONColumns) > 0 || len(c.NumberColumns) > 0
}

// Given returns the names of the flags that were given.
func (c *Columns) Given() []string {
	var given []string
	for _, flag := range []struct {
		name string
		is   bool
	}{
		{"--value-json", c.JSON}, {"--json-columns", len(c.JSONColumns) > 0}, {"--number-columns", len(c.NumberColumns) > 0},
		{"--decimal-sign", c.DecimalSign != ""}, {"--header-column", len(c.Headers) > 0}, {"--timestamp-column", c.Timestamp != ""},
		{"--omit-empty", c.OmitEmpty},
	} {
		if flag.is {
			given = append(given, flag.name)
		}
	}
	return given
}

// Validate reports mistakes that can be found in the flags alone.
func (c *Columns) Validate() error {
	var m cli.Mistakes
	m.If(c.DecimalSign != "" && c.DecimalSign != "." && c.DecimalSign != ",", "--decimal-sign is %q, want . or ,", c.DecimalSign)
	m.If(c.DecimalSign != "" && len(c.NumberColumns) == 0 && !c.BySchema, "--decimal-sign means nothing without --number-columns")
	m.If(c.OmitEmpty && !c.Object() && len(c.Headers) == 0, "--omit-empty means nothing without --value-json or --header-column")
	_, err := c.Zone()
	return errors.Join(m.Err(), err)
}

// Zone returns the time zone, or nil if none was given.
func (c *Columns) Zone() (*time.Location, error) {
	if c.TimeZone == "" {
		return nil, nil
	}
	if at, err := time.Parse("Z07:00", c.TimeZone); err == nil {
		_, offset := at.Zone()
		return time.FixedZone(c.TimeZone, offset), nil
	}
	zone, err := time.LoadLocation(c.TimeZone)
	if err != nil {
		return nil, fmt.Errorf("--time-zone is %q, which this machine does not know: want a name such as Europe/Berlin, or an offset such as +01:00", c.TimeZone)
	}
	return zone, nil
}
