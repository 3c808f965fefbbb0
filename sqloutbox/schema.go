package sqloutbox

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// formatVersion is the newest version of the relay's tables. A relay rejects newer ones. Version 2 added the checksums to the pages.
// Version 3 added omnibus_id to a table of records, and two settings of Debezium. Tables get it only with one of these.
// Version 4 added savedSchemas. Tables get it before the first row is encoded.
const formatVersion = 4

// orderVersion and schemasVersion are the versions 3 and 4.
const (
	orderVersion   = 3
	schemasVersion = 4
)

// checksumsVersion is the version to which a relay upgrades older tables.
const checksumsVersion = 2

// Layout selects the columns of an outbox table.
type Layout string

const (
	// LayoutRecord is a table of records, which [Insert] writes to.
	LayoutRecord Layout = ""
	// LayoutDebezium is the table of Debezium's outbox event router, with one more column that fills itself. A view converts
	// its rows to records. The view's name is the table's name with _rows, and users may change it. Two triggers make
	// a transaction fail that deletes its own event. For other names than the default ones, see [Debezium].
	LayoutDebezium Layout = "debezium"
)

// Order selects the order in which the events of different transactions are sent. The zero value keeps the order that was last
// chosen for a table. If none was, it is OrderCommit. In SQLite both are the same.
type Order string

const (
	// OrderCommit sends the events of a key in the order of their commits, so the statements of a transaction may have any order. In
	// Postgres it costs an update of each event. In MySQL and MariaDB each event locks its key, so transactions that lock in different
	// orders can deadlock.
	OrderCommit Order = "commit"
	// OrderInsert numbers events as they are inserted. A transaction must lock or write the row that an event is about before that.
	OrderInsert Order = "insert"
)

// CreateOptions are the choices of `omnibus relay init`. The zero value is a table of records.
type CreateOptions struct {
	// Layout selects the columns of the outbox.
	Layout Layout
	// Debezium has the router's settings for [LayoutDebezium]. They are saved for the relay, and the zero value stands for the
	// saved ones. A view that exists is kept, so other settings than the saved ones are then an error.
	Debezium Debezium
	// Order is the order of events. It is saved, and existing tables are converted to it.
	Order Order
}

// Validate returns an error if a field has a value that is not allowed.
func (o CreateOptions) Validate() error {
	switch {
	case o.Layout != LayoutRecord && o.Layout != LayoutDebezium:
		return fmt.Errorf("the layout is %q: want LayoutRecord or LayoutDebezium", o.Layout)
	case o.Layout != LayoutDebezium && o.Debezium != Debezium{}:
		return errors.New("the settings of Debezium's router need LayoutDebezium")
	case o.Order != "" && o.Order != OrderCommit && o.Order != OrderInsert:
		return fmt.Errorf("the order is %q: want %s or %s", o.Order, OrderCommit, OrderInsert)
	}
	return o.Debezium.Validate()
}

// recordTableDDL is the outbox of LayoutRecord. Ids are always generated: a row that was inserted with the id of a finished row
// would count as finished.
const recordTableDDL = `create table if not exists {table} (
  id         {id},
  topic      text not null,
  key        {bytes},
  value      {bytes},
  headers    {json},
  partition  integer,
  created_at {time} not null default ({now}){text columns}
);
`

// relayTables are the tables that the relay needs in addition to an outbox.
const relayTables = `
-- The rest belongs to the relay.
create table if not exists {_relay} (
  one        integer primary key check (one = 1),
  version    integer not null,
  has_view   boolean not null,
  generation bigint not null default 0,
  beat       bigint not null default 0,
  beat_at    {time} not null default {never},
  relay      text not null default '',
  trouble    text not null default '',
  rate       bigint not null default 0,
  next       bigint not null default 1,
  marks      text
);
insert into {_relay} (one, version, has_view) values (1, 1, {has_view}) on conflict do nothing;
create table if not exists {_order} (
  first bigint primary key,
  rows  {numbers} not null
);
create table if not exists {_refused} (
  id         bigint primary key,
  topic      text not null,
  key        {bytes},
  value      {bytes},
  headers    {json},
  partition  integer,
  created_at {time} not null,
  error      text not null,
  refused_at {time} not null default ({now})
);
`

// SchemaWith returns the statements that create the outbox in Postgres, and the relay's tables. Existing tables get what they lack: the
// columns and the trigger of [OrderCommit], and those of [LayoutDebezium]. It fails if the options are not valid.
func (t Table) SchemaWith(o CreateOptions) (string, error) {
	if err := o.Validate(); err != nil {
		return "", err
	}

	if o.Layout == LayoutDebezium {
		return postgres{}.debeziumSchema(t, o.Debezium.withDefaults(), Debezium{}.withDefaults(), o.Order), nil
	}
	return postgres{}.schema(t, o.Order), nil
}

// SchemaWith returns the statements that create the outbox and the relay's tables. Those for [LayoutDebezium] can run only once, and
// are for a table without an auto_increment column. The statements need one session, and have triggers between `delimiter` lines for
// MySQL's client. By default they apply [OrderCommit], whatever was chosen before. [Table.CreateWith] has none of these limits.
func (t MySQLTable) SchemaWith(o CreateOptions) (string, error) {
	if err := o.Validate(); err != nil {
		return "", err
	}

	if o.Layout == LayoutDebezium {
		return mysql{}.debeziumSchema(t.table, o.Debezium.withDefaults(), o.Order), nil
	}
	return mysql{}.schema(t.table, o.Order), nil
}

// CreateWith creates the tables of [Table.SchemaWith], in Postgres, MySQL, MariaDB or SQLite. Programs may write to an outbox while its
// [Order] is changed. That needs the table's owner, and fails if another transaction keeps the table locked for two seconds.
func (t Table) CreateWith(ctx context.Context, db *sql.DB, o CreateOptions) (err error) {
	if err := cmp.Or(t.Validate(), o.Validate()); err != nil {
		return err
	}
	l := &lease{Table: t, db: db}
	if err := l.detectDialect(ctx); err != nil {
		return err
	}

	if o.Layout == LayoutDebezium {
		err = l.createDebezium(ctx, o.Debezium, o.Order)
	} else {
		err = l.createRecordTable(ctx, o.Order)
	}
	if err != nil {
		return fmt.Errorf("create %s: %w", t, err)
	}
	return nil
}

// createRecordTable creates what is missing of LayoutRecord. A table with other columns is rejected before the relay's tables record
// its layout.
func (l *lease) createRecordTable(ctx context.Context, order Order) error {
	columns := existingColumns(ctx, l, "{table}")
	if name := missingColumn(columns, "topic", "value"); name != "" && existingColumns(ctx, l, "{_relay}") == nil {
		return fmt.Errorf("it has no column %s, which this layout needs: choose the layout that fits its columns (%s) with "+
			"omnibus relay init --layout", name, strings.Join(columns, ", "))
	}
	return l.dialect.create(ctx, l, order)
}

// execScript runs scripts in one transaction, without the relay's settings.
func execScript(ctx context.Context, db *sql.DB, scripts ...string) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	for _, script := range scripts {
		if _, err := tx.ExecContext(ctx, script); err != nil {
			return err
		}
	}
	return tx.Commit()
}

// existingColumns returns the columns of a table, or nil. The statements that follow report any error but that of a missing table.
func existingColumns(ctx context.Context, l *lease, table string) []string {
	names, _ := l.columnsOf(ctx, table)
	return names
}

// missingColumn returns the first wanted column that an existing table lacks, or "".
func missingColumn(columns []string, wanted ...string) string {
	for _, want := range wanted {
		if columns != nil && !slices.ContainsFunc(columns, func(name string) bool { return strings.EqualFold(name, want) }) {
			return want
		}
	}
	return ""
}
