// Package relay implements the command `omnibus relay`. It sends rows that transactions commit to an outbox table of
// Postgres to Kafka, each row once. Package sqloutbox does the work.
package relay

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/lib/pq"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/observe"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// Options holds the command's arguments and flags.
type Options struct {
	Database
	// Connect holds the flags for the connection to the cluster.
	Connect connect.Flags
	// OnDoubt is --on-doubt: what to do if it is unknown which rows a partition has.
	OnDoubt string
	// OnRefused is --on-refused: which other rows follow a refused row to the table of refused rows.
	OnRefused string
	// Observe holds the flags for watching the producer from outside.
	Observe observe.Flags
}

// Database is the database with the outbox.
type Database struct {
	// URL is a URL or libpq's key=value pairs. Missing parts come from the PG environment variables.
	URL   string
	Table string
}

func (d *Database) addTo(flags *pflag.FlagSet) {
	flags.StringVar(&d.Table, "table", string(sqloutbox.DefaultTable), "`name` of the outbox table, with its schema if need be")
}

// open returns a handle for the database without connecting to it. Its errors do not contain the password.
func (d *Database) open() (*sql.DB, error) {
	if err := sqloutbox.Table(d.Table).Validate(); err != nil {
		return nil, cli.Usage(err)
	}
	config, err := parseAddress(d.URL)
	if err != nil {
		return nil, cli.Usage(err)
	}
	if !strings.Contains(d.URL, "sslmode") && os.Getenv("PGSSLMODE") == "" {
		config.SSLMode = pq.SSLModePrefer // as psql does
	}
	config.FallbackApplicationName, config.ApplicationName = "", cmp.Or(config.ApplicationName, "omnibus relay")
	connector, err := pq.NewConnectorConfig(config)
	if err != nil {
		return nil, cli.Usage(errors.New("DATABASE has settings that do not go together, or files that cannot be read: see libpq's sslmode, sslcert and so on"))
	}
	return sql.OpenDB(connector), nil
}

const (
	// bufferDefault is the default of buffer.memory here. It is small because rows wait in their table. besideBuffer is the
	// memory that the relay needs besides the buffer.
	bufferDefault = 8 << 20
	besideBuffer  = 24 << 20
)

// These are the values of --on-doubt and --on-refused.
const (
	onDoubtStop  = "stop"
	onDoubtAgain = "again"

	onRefusedRow = "row"
	onRefusedKey = "key"
)

const databaseHelp = `DATABASE is a URL, postgres://user@host/name, or the key=value pairs of libpq. What it lacks comes from PGHOST, PGUSER,
PGPASSWORD, PGPASSFILE and so on.`

// NewCmdRelay returns the command with its subcommands.
func NewCmdRelay(f *cli.Factory) *cobra.Command {
	o := &Options{}
	cmd := &cobra.Command{
		Use:   "relay DATABASE",
		Short: "Send the rows of an outbox table to Kafka, each once",
		Long: `Send what transactions commit to an outbox table of Postgres to Kafka, each row exactly once and in the order of its key,
and delete it, until Ctrl-C or SIGTERM. "omnibus relay init" makes the table.

` + databaseHelp + `

One relay of a table works; others stand by and take over within 5 seconds. Nothing is lost or written twice when a relay,
the database or a broker is killed: what was sent is in the table until Kafka has it, with the numbers that it was sent under.
Rows that Kafka refuses for good, because they are too large for example, go to the table ` + string(sqloutbox.DefaultTable) + `_refused.

Exit codes: 0 stopped by Ctrl-C or SIGTERM, 1 wrong usage or configuration, 3 it cannot go on.`,
		Example: `  omnibus relay init postgres://localhost/shop
  omnibus relay postgres://localhost/shop --brokers localhost:9092`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.URL = args[0]
			if o.OnDoubt != onDoubtStop && o.OnDoubt != onDoubtAgain {
				return cli.Usage(fmt.Errorf("--on-doubt is %q, want %s or %s", o.OnDoubt, onDoubtStop, onDoubtAgain))
			}
			if o.OnRefused != onRefusedRow && o.OnRefused != onRefusedKey {
				return cli.Usage(fmt.Errorf("--on-refused is %q, want %s or %s", o.OnRefused, onRefusedRow, onRefusedKey))
			}
			return Run(cmd.Context(), f, o)
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	o.addTo(flags)
	flags.StringVar(&o.OnDoubt, "on-doubt", onDoubtStop, "`what` to do where nobody can tell which rows a partition has: stop sends no more "+
		"of the topic, again sends those of the last second again")
	flags.StringVar(&o.OnRefused, "on-refused", onRefusedRow, "`what` goes to the table of refused rows when Kafka refuses one for good: "+
		"that row, or all from there on with its key, so that none overtakes it")
	o.Observe.AddTo(flags)
	o.Connect.AddTo(flags)
	cmd.AddCommand(newCmdInit(f), newCmdStatus(f))
	return cmd
}

// Run relays rows until ctx ends. The error carries the exit code.
func Run(ctx context.Context, f *cli.Factory, o *Options) (err error) {
	watchers, err := o.Observe.Listen(f.IO.Err)
	if err != nil {
		return cli.Usage(err)
	}
	defer watchers.Close()
	target, err := o.Connect.OpenSending(ctx, f)
	if err != nil {
		return err
	}
	defer target.End(&err)
	target.Log(f.Logger())
	db, err := o.open()
	if err != nil {
		return err
	}
	defer db.Close()
	target.Config.BufferBytes = cmp.Or(target.Config.BufferBytes, max(bufferDefault, 2*int64(target.Config.MaxRequestBytes)))
	if f.LimitMemory != nil && !o.Connect.Embedded {
		f.LimitMemory(int64(target.Config.BufferBytes) + besideBuffer)
	}
	r := &sqloutbox.Relay{DB: db, Table: sqloutbox.Table(o.Table), Config: target.Config, Again: o.OnDoubt == onDoubtAgain,
		HoldKeys: o.OnRefused == onRefusedKey}
	watchers.Follow(r.Producer)
	if o.Observe.Metrics != "" {
		outbox := watchOutbox(ctx, r)
		defer outbox.close()
		watchers.Register(outbox)
	}
	return o.explain(r.Run(ctx))
}

// explain adds the exit code to a database error. It returns nil for nil.
func (d *Database) explain(err error) error {
	if failure, ok := errors.AsType[*pq.Error](err); ok && failure.SQLState() == noTable {
		return cli.Usage(fmt.Errorf("there is no outbox %s: make it with omnibus relay init", d.Table))
	}
	return fatal(err)
}

// noTable is the SQLSTATE for a table that does not exist.
const noTable = "42P01"

// layoutRecord is the flag's value for sqloutbox.LayoutRecord.
const layoutRecord = "record"

func newCmdInit(f *cli.Factory) *cobra.Command {
	d := &Database{}
	show, layout := false, ""
	cmd := &cobra.Command{
		Use:   "init DATABASE",
		Short: "Make the outbox table, and those that the relay needs",
		Long: `Make the outbox table, and those that the relay needs beside it. What is there already stays as it is.

` + databaseHelp + `

With --print the statements are printed, for a migration of your own, and no database is needed.

Exit codes: 0 done, 1 wrong usage, 3 not done.`,
		Example: `  omnibus relay init postgres://localhost/shop
  omnibus relay init --print --table shop.outbox`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			table, columns := sqloutbox.Table(d.Table), sqloutbox.Layout(layout)
			switch columns {
			case layoutRecord:
				columns = sqloutbox.LayoutRecord
			case sqloutbox.LayoutDebezium:
			default:
				return cli.Usage(fmt.Errorf("--layout is %q, want %s or %s", layout, layoutRecord, sqloutbox.LayoutDebezium))
			}
			if err := table.Validate(); err != nil {
				return cli.Usage(err)
			}
			if show {
				_, err := fmt.Fprint(f.IO.Out, table.Schema(columns))
				return fatal(err)
			}
			if len(args) == 0 {
				return cli.Usage(errors.New("no DATABASE: name one, or add --print"))
			}
			d.URL = args[0]
			db, err := d.open()
			if err != nil {
				return err
			}
			defer db.Close()
			return fatal(table.Create(cmd.Context(), db, columns))
		},
	}
	d.addTo(cmd.Flags())
	cmd.Flags().StringVar(&layout, "layout", layoutRecord, "`columns` of the outbox: record (topic, key, value, headers), or debezium "+
		"(aggregatetype, aggregateid, payload), which its event router had")
	cmd.Flags().BoolVar(&show, "print", false, "print the statements, and change nothing")
	return cmd
}

// fatal adds the exit code to err.
func fatal(err error) error {
	if err == nil || errors.Is(err, os.ErrClosed) || cli.OutputClosed(err) {
		return nil
	}
	return cli.Fatal(err)
}
