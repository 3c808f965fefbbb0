// Package config implements the command `omnibus config show`. It shows the configuration that results from the defaults,
// the file of --config, the environment and the flags, and the origin of each value.
package config

import (
	"bufio"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
)

// Options holds the command's flags.
type Options struct {
	// Connect holds the configuration to show.
	Connect connect.Flags
	// Why adds the origin of each value.
	Why bool
	// All includes the settings that have no effect in omnibus.
	All bool
	// Output is "text" or "json".
	Output cli.Output
}

// NewCmdConfig returns the command with its only subcommand.
func NewCmdConfig(f *cli.Factory) *cobra.Command {
	return cli.NewGroupCommand("config", "Show the effective configuration", newCmdShow(f))
}

func newCmdShow(f *cli.Factory) *cobra.Command {
	o := &Options{}
	cmd := &cobra.Command{
		Use:   "show",
		Short: "Show each setting's value, and with --why where it comes from",
		Long: `Show the effective value of each Java producer setting and of omnibus's own settings. The sources are the defaults,
--config, the environment and -X; each overrides the one before. No cluster is contacted.

Files of librdkafka, kcat and rpk are shown with Java's setting names, with the original line and name of each value.
Values that are not set are shown with librdkafka's default.

The output is a .properties file in which unset settings are commented out with '#'. With --why it is a table that shows
each value's origin: a flag, a variable, a line of a file, "default", or "implied" if it follows from other settings.
Passwords are hidden. Java settings that have no effect here are omitted unless --all is given.

Invalid settings are reported on standard error, and the rest is shown.

Exit codes: 0 shown, 1 invalid configuration.`,
		Example: `  omnibus config show --config client.properties --why
  omnibus config show --config kcat.conf --dialect librdkafka > client.properties
  omnibus config show -X linger.ms=20 -X acks=1 -o json`,
		Args:    cobra.NoArgs,
		PreRunE: func(*cobra.Command, []string) error { return o.Output.Check() },
		RunE: func(cmd *cobra.Command, _ []string) error {
			return Run(f, o)
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	o.Connect.AddTo(flags)
	flags.BoolVar(&o.Why, "why", false, "print a table with each value's origin")
	flags.BoolVar(&o.All, "all", false, "include Java settings that have no effect here")
	o.Output.AddTo(flags)
	return cmd
}

// Run prints the configuration. The error carries the exit code.
func Run(f *cli.Factory, o *Options) error {
	sources, err := o.Connect.Sources(f.Getenv)
	var config omnibus.Config
	o.Connect.AddLogins(&config, f.Getenv)
	report := buildReport(config, sources, o.Connect.Embedded)
	for _, note := range slices.Concat(sources.Notes, report.notes) {
		f.Logger().Warn(note)
	}
	if printErr := report.print(f.IO, o); printErr != nil && !cli.IsOutputClosed(printErr) {
		return cli.Fatal(printErr)
	}
	if err := errors.Join(err, report.err); err != nil {
		return cli.UsageError(err)
	}
	return nil
}

// print writes the rows in the requested form.
func (r *configReport) print(streams *cli.IO, o *Options) error {
	out := bufio.NewWriter(streams.Out)
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	if o.Why && o.Output == cli.OutputText {
		fmt.Fprintln(table, "NAME\tVALUE\tORIGIN")
	}
	for _, row := range r.rows {
		if row.Support != omnibus.Honoured.String() && !o.All {
			continue
		}
		switch {
		case o.Output == cli.OutputJSON:
			if err := cli.WriteJSONLine(out, row); err != nil {
				return err
			}
		case o.Why:
			fmt.Fprintf(table, "%s\t%s\t%s\n", row.Name, row.Value, row.originText())
		default:
			fmt.Fprintln(out, row.propertiesLine())
		}
	}
	table.Flush() // the writer below keeps any error
	return out.Flush()
}

// propertiesLine returns the row as a line of a .properties file. The line is a comment if it cannot be read back. An unset setting
// gets no value: a file cannot contain null, because Java's client would take the word for the name of a class or a file.
func (r *settingRow) propertiesLine() string {
	if r.isUnset() {
		return "#" + r.Name + "="
	}
	text := r.Name + "=" + escapeProperty(r.Value)
	if r.hidden || r.Name == bootstrapServers && (r.Value == "" || r.Origin == originEmbedded) {
		text = "#" + text
	}
	return text
}

// escapeProperty escapes a value for java.util.Properties.
func escapeProperty(value string) string {
	var text strings.Builder
	for i, r := range value {
		switch {
		case r == ' ' && i == 0, r == '\\':
			text.WriteByte('\\')
			text.WriteRune(r)
		case r < ' ':
			fmt.Fprintf(&text, `\u%04x`, r)
		default:
			text.WriteRune(r)
		}
	}
	return text.String()
}
