// Package relay implements the command `omnibus relay`. It sends rows that transactions commit to an outbox table of
// Postgres, MySQL or MariaDB to Kafka, each row once. Package sqloutbox does the work.
package relay

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/observe"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/schema"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/service"
	"github.com/omnibus-kafka/omnibus/metrics"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// Options holds the command's arguments and flags.
type Options struct {
	Database
	// Connect holds the flags for the connection to the cluster.
	Connect connect.Flags
	// OnDoubt is --on-doubt: what to do if it is unknown which rows a partition has.
	OnDoubt string
	// OnRefused is --on-refused: which other rows follow a rejected row to the table of rejected rows.
	OnRefused string
	// RelaxedDurability is --relaxed-durability: work although MySQL does not sync each commit.
	RelaxedDurability bool
	// Schemas holds the flags for the topics' schemas.
	Schemas schema.TopicFlags
	// Observe holds the flags for watching the producer from outside.
	Observe observe.Flags
	// Log holds the flags for the log.
	Log service.LogFlags
}

const (
	// bufferDefault is the default of buffer.memory here. It is small because rows wait in their table. memoryOverhead is the
	// memory that the relay needs besides the buffer.
	bufferDefault  = 8 << 20
	memoryOverhead = 24 << 20
	// gcPercent is the default of GOGC. Most of the heap is buffers, which cost a collection little.
	gcPercent = 100
)

// These are the values of --on-doubt and --on-refused.
const (
	onDoubtStop  = "stop"
	onDoubtAgain = "again"

	onRefusedRow = "row"
	onRefusedKey = "key"
)

// NewCmdRelay returns the command with its subcommands.
func NewCmdRelay(f *cli.Factory) *cobra.Command {
	o := &Options{}
	cmd := &cobra.Command{
		Use:   "relay DATABASE",
		Short: "Send the rows of an outbox table to Kafka exactly once",
		Long: `Send the rows that transactions commit to an outbox table in Postgres, MySQL or MariaDB to Kafka, exactly once and in order
per key, and then delete them. Runs until Ctrl-C or SIGTERM. "omnibus relay init" creates the table.

` + databaseHelp + `

One relay per table is active; the others stand by and take over within 5 seconds. Nothing is lost or duplicated when a relay,
the database or a broker is killed: a row stays in the table, with its sequence number, until Kafka has it.
Rows that Kafka rejects permanently, for example because they are too large, move to the table ` + string(sqloutbox.DefaultTable) + `_refused.
With --value-schema or --key-schema, rows are JSON that is encoded by the topic's schema in a registry. Those that do not fit move there too.

Exit codes: 0 stopped by Ctrl-C or SIGTERM, 1 wrong usage or configuration, 3 the relay cannot continue.`,
		Example: `  omnibus relay init postgres://localhost/shop
  omnibus relay postgres://localhost/shop --brokers localhost:9092`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.URL = args[0]
			if o.OnDoubt != onDoubtStop && o.OnDoubt != onDoubtAgain {
				return cli.UsageError(fmt.Errorf("--on-doubt is %q, want %s or %s", o.OnDoubt, onDoubtStop, onDoubtAgain))
			}
			if o.OnRefused != onRefusedRow && o.OnRefused != onRefusedKey {
				return cli.UsageError(fmt.Errorf("--on-refused is %q, want %s or %s", o.OnRefused, onRefusedRow, onRefusedKey))
			}
			if _, err := o.Schemas.Rules(); err != nil {
				return err
			}
			return Run(cmd.Context(), f, o)
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	o.addFlags(flags)
	flags.StringVar(&o.OnDoubt, "on-doubt", onDoubtStop, "`what` to do if it is unknown which rows a partition has: stop pauses the topic, "+
		"again resends the rows of the last second")
	flags.StringVar(&o.OnRefused, "on-refused", onRefusedRow, "`what` moves to the table of rejected rows when Kafka rejects a row "+
		"permanently: only that row, or also all later rows with its key, to keep their order")
	flags.BoolVar(&o.RelaxedDurability, "relaxed-durability", false, "run even if MySQL or MariaDB does not sync each commit; "+
		"after a crash of the database, rows may be sent twice")
	o.Schemas.AddTo(flags)
	o.Observe.AddTo(flags)
	o.Log.AddTo(flags)
	o.Connect.AddTo(flags)
	cmd.AddCommand(newCmdInit(f), newCmdStatus(f), newCmdRetry(f), newCmdBackfill(f))
	return cmd
}

// Run relays rows until ctx ends. The error carries the exit code.
func Run(ctx context.Context, f *cli.Factory, o *Options) (err error) {
	watchers, err := service.Start(f, o.Log, o.Observe)
	if err != nil {
		return cli.UsageError(err)
	}
	defer watchers.Close()
	schemas, err := o.Schemas.Open(f, &o.Connect, f.Logger(), false)
	if err != nil {
		return err
	}
	target, err := o.Connect.OpenForProduce(ctx, f)
	if err != nil {
		return err
	}
	defer target.CloseAndJoinError(&err)
	target.LogNotes(f.Logger())
	o.cluster = &o.Connect
	db, err := o.open(f)
	if err != nil {
		return err
	}
	defer db.Close()
	if err := checkHandshake(ctx, db); err != nil {
		return cli.UsageError(err)
	}
	target.Config.BufferBytes = cmp.Or(target.Config.BufferBytes, max(bufferDefault, 2*int64(target.Config.MaxRequestBytes)))
	if f.LimitMemory != nil && !o.Connect.Embedded {
		f.LimitMemory(int64(target.Config.BufferBytes) + memoryOverhead)
		f.SetGCDefault(gcPercent)
	}
	r := &sqloutbox.Relay{DB: db, Table: sqloutbox.Table(o.Table), Config: target.Config, Again: o.OnDoubt == onDoubtAgain,
		HoldKeys: o.OnRefused == onRefusedKey, RelaxedDurability: o.RelaxedDurability}
	if !schemas.IsEmpty() {
		r.Schemas = schemas
		r.SchemaRefresh = schemas.Refresh
	}
	polling, stop := context.WithCancel(ctx)
	defer stop()
	o.watch(polling, watchers, r)
	return o.wrapError(r.Run(ctx))
}

// watch lets the service report on a relay, until ctx ends. The table's status is queried only for --metrics.
func (o *Options) watch(ctx context.Context, s *service.Service, r *sqloutbox.Relay) {
	r.Config.Trace = &omnibus.Trace{DataLost: s.OnDataLost}
	backlog := func() (rows, rejected int64, err error) { return 0, 0, nil }
	if o.Observe.Metrics != "" {
		collector := metrics.NewRelayCollector(ctx, r)
		s.Register(collector)
		backlog = collector.Backlog
	}
	s.SetLiveProducer(r.Producer)
	s.Watch(func() service.State {
		rows, rejected, err := backlog()
		producer := r.Producer()
		return service.State{
			Producer: producer, Standby: producer == nil, Backlog: rows, Rejected: rejected,
			DatabaseErr: cmp.Or(r.DatabaseErr(), err), RegistryErr: registryErr(producer),
		}
	})
}

// registryErr returns why the registry cannot be used, while rows wait for it. producer may be nil.
func registryErr(producer *omnibus.Producer) error {
	if producer == nil {
		return nil
	}

	for _, wait := range producer.Stats().JournalWaits {
		if schema.IsRegistryFailure(wait.Err) {
			return wait.Err
		}
	}
	return nil
}
