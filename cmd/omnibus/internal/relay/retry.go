package relay

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

func newCmdRetry(f *cli.Factory) *cobra.Command {
	d := &Database{}
	var o sqloutbox.RetryOptions
	key := ""
	cmd := &cobra.Command{
		Use:   "retry DATABASE",
		Short: "Move rejected rows back to the outbox, so that they are sent",
		Long: `Move rejected rows back to the outbox, in their order and in one transaction. A relay then sends them, or rejects them again.
First remove the cause: correct the rows in the table ` + string(sqloutbox.DefaultTable) + `_refused, or change the topic.

A row stays if a later row of its key has been sent, or while the outbox has rows of that key. It would arrive behind them,
and its key would end on an outdated event.

` + databaseHelp + `

Exit codes: 0 all selected rows were moved, 1 wrong usage, 2 some rows stay, 3 failed.`,
		Example: `  omnibus relay retry postgres://localhost/shop
  omnibus relay retry postgres://localhost/shop --topic orders --key 17`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if d.URL = args[0]; cmd.Flags().Changed("key") {
				o.Key = []byte(key)
			}
			return d.retry(cmd.Context(), f, o)
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	d.addSubcommandFlags(flags)
	flags.StringVar(&o.Topic, "topic", "", "move only the rows of this `topic`")
	flags.StringVar(&key, "key", "", "move only the rows with this `key`")
	flags.BoolVar(&o.Unordered, "unordered", false, "move rows even if they arrive behind later rows of their key")
	flags.BoolVar(&o.KeepTimestamps, "keep-timestamps", false, "keep the rows' created_at, instead of the current time; not in Debezium's layout")
	return cmd
}

// retry moves the rejected rows, and prints their number. The error carries the exit code.
func (d *Database) retry(ctx context.Context, f *cli.Factory, o sqloutbox.RetryOptions) error {
	db, err := d.open(f)
	if err != nil {
		return err
	}
	defer db.Close()
	moved, left, err := sqloutbox.Table(d.Table).Retry(ctx, db, o)
	if err != nil {
		return d.wrapError(err)
	}
	text := fmt.Sprintf("%s: %s moved back", d.Table, pluralize(int64(moved), "row was", "rows were"))
	if left > 0 {
		text += fmt.Sprintf("; %s, because later rows of the same key are in the outbox or may have been sent: "+
			"delete outdated rows from %s_refused, and repeat this while a relay works; or add --unordered",
			pluralize(int64(left), "stays", "stay"), d.Table)
	}
	if _, err := fmt.Fprintln(f.IO.Out, text); err != nil {
		return cli.OutputWriteError(err)
	}
	return cli.Exit(cli.ExitCodeIf(left > 0, cli.ExitNotWritten))
}
