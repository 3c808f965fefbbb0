package relay

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

func newCmdStatus(f *cli.Factory) *cobra.Command {
	d := &Database{}
	var output cli.Output
	cmd := &cobra.Command{
		Use:   "status DATABASE",
		Short: "Show the active relay and the number of waiting rows",
		Long: `Show which relay is active, how many rows are waiting and why, which is the first, and how many were rejected.

` + databaseHelp + `

Exit codes: 0 a relay is active, even if rows are waiting, 1 wrong usage, 3 no relay is active, or the database cannot be queried.`,
		Example: `  omnibus relay status postgres://localhost/shop -o json`,
		Args:    cobra.ExactArgs(1),
		PreRunE: func(*cobra.Command, []string) error { return output.Check() },
		RunE: func(cmd *cobra.Command, args []string) error {
			d.URL = args[0]
			return d.printStatus(cmd.Context(), f, output)
		},
	}
	d.addSubcommandFlags(cmd.Flags())
	output.AddTo(cmd.Flags())
	return cmd
}

// printStatus prints the state of the outbox. The error carries the exit code.
func (d *Database) printStatus(ctx context.Context, f *cli.Factory, output cli.Output) error {
	db, err := d.open(f)
	if err != nil {
		return err
	}
	defer db.Close()
	s, err := sqloutbox.Table(d.Table).Status(ctx, db)
	if err != nil {
		return d.wrapError(err)
	}
	if err := cli.OutputWriteError(output.Print(f.IO.Out, d.formatStatus(&s), s)); err != nil {
		return err
	}
	return cli.Exit(cli.ExitCodeIf(!s.Working, cli.ExitFatal))
}

// formatStatus returns the state for people.
func (d *Database) formatStatus(s *sqloutbox.Status) string {
	who := "no relay has run yet"
	switch {
	case s.Working:
		who = fmt.Sprintf("relayed by %s, %s per second", s.Relay, pluralize(s.Rate, "row", "rows"))
	case s.Relay != "":
		who = "no relay is active; the last one was " + s.Relay
	}
	waiting := "no rows waiting"
	if s.Rows > 0 || s.Oldest != nil {
		waiting = pluralize(s.Rows, "row waiting", "rows waiting")
	}
	if s.Oldest != nil {
		waiting += fmt.Sprintf(", the first is row %d for topic %s", s.Oldest.ID, s.Oldest.Topic)
		switch {
		case s.Oldest.CommittedAt != nil:
			waiting += fmt.Sprintf(", %s old", cli.FormatDuration(max(time.Since(*s.Oldest.CommittedAt), 0)))
		case s.Oldest.CreatedAt != nil: // the program may have set it, so it is no age
			waiting += ", with the timestamp " + s.Oldest.CreatedAt.Format(time.RFC3339)
		}
	}
	switch {
	case s.Trouble == "":
	case s.Oldest != nil:
		waiting += ", because of: " + s.Trouble
	default: // rows may be hidden, or the last relay has failed
		waiting += ", but: " + s.Trouble
	}
	return fmt.Sprintf("%s: %s; %s; %s rejected", d.Table, who, waiting, pluralize(s.Refused, "was", "were"))
}

// pluralize returns a number with the singular or the plural of the words that follow it.
func pluralize(n int64, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return cli.FormatCount(uint64(n)) + " " + many
}
