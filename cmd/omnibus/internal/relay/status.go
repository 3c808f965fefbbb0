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
		Short: "Show who relays, and how many rows wait",
		Long: `Show who relays a table, how many rows wait, since when and why, and how many were refused.

` + databaseHelp + `

Exit codes: 0 a relay works, even if rows wait, 1 wrong usage, 3 none works, or the database cannot be asked.`,
		Example: `  omnibus relay status postgres://localhost/shop -o json`,
		Args:    cobra.ExactArgs(1),
		PreRunE: func(*cobra.Command, []string) error { return output.Check() },
		RunE: func(cmd *cobra.Command, args []string) error {
			d.URL = args[0]
			return d.status(cmd.Context(), f, output)
		},
	}
	d.addTo(cmd.Flags())
	output.AddTo(cmd.Flags())
	return cmd
}

// status prints the state of the outbox. The error carries the exit code.
func (d *Database) status(ctx context.Context, f *cli.Factory, output cli.Output) error {
	db, err := d.open()
	if err != nil {
		return err
	}
	defer db.Close()
	s, err := sqloutbox.Table(d.Table).Status(ctx, db)
	if err != nil {
		return d.explain(err)
	}
	if err := cli.WriteFailure(output.Print(f.IO.Out, d.text(&s), s)); err != nil {
		return err
	}
	return cli.Exit(cli.When(!s.Working, cli.ExitFatal))
}

// text returns the state for people.
func (d *Database) text(s *sqloutbox.Status) string {
	who := "no relay has worked yet"
	switch {
	case s.Working:
		who = fmt.Sprintf("relayed by %s, %s a second", s.Relay, counted(s.Rate, "row", "rows"))
	case s.Relay != "":
		who = "no relay works; the last one was " + s.Relay
	}
	waiting := "no rows wait"
	if s.Oldest != nil {
		waiting = fmt.Sprintf("%s, the first is row %d for topic %s", counted(s.Rows, "row waits", "rows wait"), s.Oldest.ID, s.Oldest.Topic)
		if s.Oldest.CreatedAt != nil {
			waiting += fmt.Sprintf(", %s old", cli.Duration(time.Since(*s.Oldest.CreatedAt)))
		}
	}
	switch {
	case s.Trouble == "":
	case s.Oldest != nil:
		waiting += ", because of: " + s.Trouble
	default: // rows may be hidden, or the last relay has failed
		waiting += ", but: " + s.Trouble
	}
	return fmt.Sprintf("%s: %s; %s; %s refused", d.Table, who, waiting, counted(s.Refused, "was", "were"))
}

// counted returns a number with the singular or the plural of the words that follow it.
func counted(n int64, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return cli.Count(uint64(n)) + " " + many
}
