package relay

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// layoutRecord is the flag's value for sqloutbox.LayoutRecord.
const layoutRecord = "record"

// initOptions holds the arguments and flags of relay init.
type initOptions struct {
	Database
	layout   string
	order    string
	debezium sqloutbox.Debezium
	print    bool
}

func newCmdInit(f *cli.Factory) *cobra.Command {
	o := &initOptions{}
	cmd := &cobra.Command{
		Use:   "init DATABASE",
		Short: "Create the outbox table and the relay's own tables",
		Long: `Create the outbox table and the relay's own tables. Existing tables get the columns and triggers that they lack.

A trigger keeps the events of a key in the order of their commits. In MySQL and MariaDB it locks the key, so programs that lock
in different orders can deadlock, and must retry. An existing outbox is converted while programs write to it. Upgrade its relays
first: older ones may stop working. --order insert is cheaper, but a program must then lock or write its row before it inserts
the event.

--layout debezium has a view, whose name is the table's with _rows. It makes records of the columns that the flags name,
as Debezium's event router does. If the view exists, it is kept.

` + databaseHelp + `

With --print, the statements are printed for your own migration, and no database is needed. They are for
Postgres, unless DATABASE begins with mysql://.

Exit codes: 0 done, 1 wrong usage, 3 failed.`,
		Example: `  omnibus relay init postgres://localhost/shop
  omnibus relay init postgres://localhost/shop --layout debezium --table outbox --route-column aggregate_type --key-column aggregate_id
  omnibus relay init --print --table shop.outbox
  omnibus relay init --print mysql://`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				o.URL = args[0]
			} else if !o.print {
				return cli.UsageError(errors.New("no DATABASE: specify one, or add --print"))
			}
			return o.run(cmd.Context(), f)
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	o.addSubcommandFlags(flags)
	flags.BoolVar(&o.print, "print", false, "print the statements instead of running them")
	flags.StringVar(&o.order, "order", "", "`order` of events: commit or insert (default as chosen before, or else commit)")
	flags.StringVar(&o.layout, "layout", layoutRecord, "`columns` of the outbox: record (topic, key, value, headers), "+
		"or debezium, as used by Debezium's event router")
	flags.StringVar(&o.debezium.RouteColumn, "route-column", "", "`column` that completes the topic, Debezium's route.by.field (default aggregatetype)")
	flags.StringVar(&o.debezium.KeyColumn, "key-column", "", "`column` for the key, Debezium's table.field.event.key (default aggregateid)")
	flags.StringVar(&o.debezium.PayloadColumn, "payload-column", "", "`column` for the value, Debezium's table.field.event.payload (default payload)")
	flags.StringVar(&o.debezium.IDColumn, "id-column", "", "`column` for the header id, Debezium's table.field.event.id (default id)")
	flags.StringVar(&o.debezium.TopicPattern, "topic-pattern", "", "`topic`, in which ${routedByValue} stands for the route column, "+
		"Debezium's route.topic.replacement (default outbox.event.${routedByValue})")
	flags.BoolVar(&o.debezium.TombstoneOnEmptyPayload, "tombstone-on-empty-payload", false,
		"send a null value for a payload that is empty or blank text, Debezium's route.tombstone.on.empty.payload")
	flags.StringVar(&o.debezium.TracingColumn, "tracing-column", "", "`column` for the headers of a trace, "+
		"Debezium's tracing.span.context.field, usually tracingspancontext (default none)")
	return cmd
}

// createOptions returns the flags as options, or an error if they are not valid.
func (o *initOptions) createOptions() (sqloutbox.CreateOptions, error) {
	options := sqloutbox.CreateOptions{Debezium: o.debezium, Order: sqloutbox.Order(o.order)}
	switch {
	case o.layout == string(sqloutbox.LayoutDebezium):
		options.Layout = sqloutbox.LayoutDebezium
	case o.layout != layoutRecord:
		return options, fmt.Errorf("--layout is %q, want %s or %s", o.layout, layoutRecord, sqloutbox.LayoutDebezium)
	case o.debezium != sqloutbox.Debezium{}:
		return options, errors.New("columns, --topic-pattern and --tombstone-on-empty-payload need --layout debezium")
	}
	return options, cmp.Or(sqloutbox.Table(o.Table).Validate(), options.Validate())
}

// run creates the tables or prints their statements. The error carries the exit code.
func (o *initOptions) run(ctx context.Context, f *cli.Factory) error {
	options, err := o.createOptions()
	if err != nil {
		return cli.UsageError(err)
	}
	table := sqloutbox.Table(o.Table)
	schemaWith := table.SchemaWith
	if isMySQL(o.URL) {
		schemaWith = table.MySQL().SchemaWith
	}
	schema, err := schemaWith(options)
	if err != nil {
		return cli.UsageError(err)
	}

	debezium := options.Layout == sqloutbox.LayoutDebezium
	if debezium {
		fmt.Fprintln(f.IO.Err, "omnibus: if the table gets the column omnibus_id, lastval() and last_insert_id() may return that after an "+
			"insert into it: programs must read their own ids before they insert the event; a transaction that deletes its own event fails "+
			"(in Quarkus, set remove-after-insert=false)")
	}
	if o.print {
		_, err := fmt.Fprint(f.IO.Out, schema)
		return fatal(err)
	}

	db, err := o.open(f)
	if err != nil {
		return err
	}
	defer db.Close()
	if err := table.CreateWith(ctx, db, options); err != nil || !debezium {
		return fatal(err)
	}
	return fatal(warnOfExistingRows(ctx, f.IO.Err, table, db))
}

// warnOfExistingRows warns if a table of Debezium has rows before its first relay. Only the database's log has their order.
func warnOfExistingRows(ctx context.Context, out io.Writer, table sqloutbox.Table, db *sql.DB) error {
	status, err := table.Status(ctx, db)
	if err == nil && status.Rows > 0 && status.Relay == "" {
		fmt.Fprintf(out, "omnibus: %s has %s, which a relay would send, possibly out of order: let the connector send them, and delete them "+
			"before you start a relay\n", table, cli.Plural(int(status.Rows), "row"))
	}
	return err
}
