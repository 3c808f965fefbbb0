package sqloutbox

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
)

// formatVersion is the version of the relay's tables. A relay rejects newer ones, and upgrades older ones. Version 2 added
// the checksums to the pages.
const formatVersion = 2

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

// Schema returns the statements that create the outbox in Postgres, and the relay's tables. They do not change existing tables,
// except that a table of [LayoutDebezium] gets the additional column and the triggers.
func (t Table) Schema(l Layout) string {
	if d := (Debezium{}).withDefaults(); l == LayoutDebezium {
		return postgres{}.debeziumSchema(t, d, d)
	}
	return postgres{}.schema(t)
}

// Schema returns the statements that create the outbox and the relay's tables. Those for [LayoutDebezium] can run only once, and
// are for a table without an auto_increment column. They end with triggers, between `delimiter` lines for MySQL's client.
// [Table.Create] has none of these limits.
func (t MySQLTable) Schema(l Layout) string {
	if l == LayoutDebezium {
		return mysql{}.debeziumSchema(t.table, Debezium{}.withDefaults())
	}
	return mysql{}.schema(t.table)
}

// Create creates the tables of Schema, in Postgres, MySQL, MariaDB or SQLite.
func (t Table) Create(ctx context.Context, db *sql.DB, layout Layout) error {
	if layout == LayoutDebezium {
		return t.CreateDebezium(ctx, db, Debezium{})
	}
	return t.create(ctx, db, func(l *lease) error {
		// A table with other columns is rejected before the relay's tables record its layout.
		columns := existingColumns(ctx, l, "{table}")
		if name := missingColumn(columns, "topic", "value"); name != "" && existingColumns(ctx, l, "{_relay}") == nil {
			return fmt.Errorf("it has no column %s, which this layout needs: choose the layout that fits its columns (%s) with "+
				"omnibus relay init --layout", name, strings.Join(columns, ", "))
		}
		return l.dialect.create(ctx, l)
	})
}

// create calls steps with the dialect of the database.
func (t Table) create(ctx context.Context, db *sql.DB, steps func(*lease) error) error {
	if err := t.Validate(); err != nil {
		return err
	}
	l := &lease{Table: t, db: db}
	if err := l.detectDialect(ctx); err != nil {
		return err
	}
	if err := steps(l); err != nil {
		return fmt.Errorf("create %s: %w", t, err)
	}
	return nil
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
