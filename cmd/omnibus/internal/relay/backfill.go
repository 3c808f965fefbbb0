package relay

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// backfillOptions holds the arguments and flags of relay backfill.
type backfillOptions struct {
	Database
	sqloutbox.BackfillOptions
	rate string
}

func newCmdBackfill(f *cli.Factory) *cobra.Command {
	o := &backfillOptions{}
	cmd := &cobra.Command{
		Use:   "backfill DATABASE --from TABLE --topic TOPIC --key COLUMN",
		Short: "Write an event for each row of a table, in order with live events",
		Long: `Write one event for each row of a table into the outbox, while programs go on changing the table. A relay sends the events.

Each transaction locks the next rows by primary key, inserts their events, and saves the position. So each row gets exactly one
event, and no key ends on an outdated one. The command waits while the relay is behind. The same command continues after an
interruption or a kill, and does nothing once it has reached the end of the table.

` + databaseHelp + `

Exit codes: 0 all events are in the outbox, 1 wrong usage, 3 failed, 130 interrupted.`,
		Example: `  omnibus relay backfill postgres://localhost/shop --from orders --topic orders --key id
  omnibus relay backfill mysql://localhost/shop --from orders --topic orders --key id \
    --value "json_object('state', state)" --where "state <> 'draft'" --rate 2000/s`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.URL = args[0]
			if err := o.check(); err != nil {
				return cli.UsageError(err)
			}
			return o.run(cmd.Context(), f)
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVar(&o.From, "from", "", "`table` whose rows become events, optionally with its schema; it needs a primary key")
	flags.StringVar(&o.Topic, "topic", "", "`topic` of the events")
	flags.StringVar(&o.Key, "key", "", "`column` that becomes the key; it must give the same key as the live events have")
	flags.StringVar(&o.Value, "value", "", "`SQL` expression for the value (default a JSON object with all columns)")
	flags.StringVar(&o.Where, "where", "", "`SQL` condition that a row must meet (default all rows)")
	flags.StringVar(&o.rate, "rate", "", "limit the `rate`, in events per second (500/s)")
	flags.BoolVar(&o.Again, "again", false, "start over if the same backfill was completed before")
	o.addSubcommandFlags(flags)
	return cmd
}

// check parses --rate, and returns an error if the flags are not valid.
func (o *backfillOptions) check() (err error) {
	if o.From == "" || o.Topic == "" || o.Key == "" {
		return errors.New("a backfill needs --from, --topic and --key")
	}
	if o.rate != "" {
		if o.Rate, err = strconv.Atoi(strings.TrimSuffix(o.rate, "/s")); err != nil || o.Rate < 1 {
			return fmt.Errorf("--rate is %q, want a whole number of events per second, such as 500/s", o.rate)
		}
	}
	return o.Validate()
}

// run writes the events, and prints their number. The error carries the exit code.
func (o *backfillOptions) run(ctx context.Context, f *cli.Factory) error {
	db, err := o.open(f)
	if err != nil {
		return err
	}
	defer db.Close()

	display := &backfillDisplay{io: f.IO, from: o.From, shown: time.Now()}
	o.Progress = func(p sqloutbox.BackfillProgress) { display.show(p, time.Now()) }
	p, err := sqloutbox.Table(o.Table).Backfill(ctx, db, o.BackfillOptions)
	display.clear()
	switch {
	case err != nil && cli.Interrupted(ctx):
		fmt.Fprintf(f.IO.Err, "omnibus: %s; the same command continues from there\n", display.describe(p))
		return cli.Exit(cli.ExitInterrupted)
	case errors.Is(err, sqloutbox.ErrBackfillSource):
		return cli.UsageError(err)
	case err != nil && (o.Value != "" || o.Where != ""): // a missing table may be one that they name
		return fatal(err)
	case err != nil:
		return o.wrapError(err)
	}

	text := fmt.Sprintf("%s: %s written to %s for the topic %s", o.From, pluralize(p.Events, "event was", "events were"), o.Table, o.Topic)
	switch {
	case !display.started:
		text += " by an earlier run; --again writes new ones"
	case p.EarlierEvents > 0:
		text += fmt.Sprintf(", %s of them by earlier runs", cli.FormatCount(uint64(p.EarlierEvents)))
	}
	_, err = fmt.Fprintln(f.IO.Out, text)
	return cli.OutputWriteError(err)
}

// These are the intervals of progress on a terminal, and in a log.
const (
	statusInterval = 250 * time.Millisecond
	logInterval    = 10 * time.Second
)

// backfillDisplay shows the progress of a backfill.
type backfillDisplay struct {
	io      *cli.IO
	from    string
	started bool // there was something left to do
	shown   time.Time
}

func (d *backfillDisplay) show(p sqloutbox.BackfillProgress, now time.Time) {
	d.started = true
	switch {
	case d.io.Status != nil && now.Sub(d.shown) >= statusInterval:
		d.shown = now
		d.io.Status(d.describe(p))
	case now.Sub(d.shown) >= logInterval:
		d.shown = now
		fmt.Fprintln(d.io.Notes(), "omnibus:", d.describe(p))
	}
}

func (d *backfillDisplay) clear() {
	if d.io.Status != nil {
		d.io.Status("")
	}
}

func (d *backfillDisplay) describe(p sqloutbox.BackfillProgress) string {
	text := d.from + ": " + pluralize(p.Rows, "row", "rows")
	if p.EstimatedRows > p.Rows {
		text += " of about " + cli.FormatCount(uint64(p.EstimatedRows))
	}
	text += ", " + pluralize(p.Events, "event", "events")

	switch {
	case p.WaitsForRelay:
		text += "; waiting for a relay to send them"
	case p.WaitsForLock:
		text += "; waiting for a row that another transaction has locked"
	}
	return text
}
