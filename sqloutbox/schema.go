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
	// a transaction fail that deletes its own event.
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
func (t Table) Schema(l Layout) string { return postgres{}.schema(t, l) }

// Schema returns the statements that create the outbox and the relay's tables. Those for [LayoutDebezium] can run only once, and
// are for a table without an auto_increment column. They end with triggers, between `delimiter` lines for MySQL's client.
// [Table.Create] has none of these limits.
func (t MySQLTable) Schema(l Layout) string { return mysql{}.schema(t.table, l) }

// Create creates the tables of Schema, in Postgres, MySQL, MariaDB or SQLite.
func (t Table) Create(ctx context.Context, db *sql.DB, layout Layout) error {
	if err := t.Validate(); err != nil {
		return err
	}
	d, err := detectDialect(ctx, db)
	if err != nil {
		return err
	}
	if err := d.create(ctx, &lease{outboxTables: t.forDialect(d, ""), db: db}, layout); err != nil {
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

// checkColumns rejects an existing table that lacks a column before the relay's tables record its layout.
func checkColumns(ctx context.Context, l *lease, wanted ...string) error {
	columnsOf := func(table string) (names []string) { // Create reports any error but that of a missing table
		tx, err := l.db.BeginTx(ctx, nil)
		if err != nil {
			return nil
		}
		defer tx.Rollback()
		if rows, err := tx.QueryContext(ctx, l.expandSQL(`select * from `+table+` limit 0`)); err == nil {
			names, _ = rows.Columns()
			rows.Close()
		}
		return names
	}
	columns := columnsOf("{table}")
	for _, want := range wanted {
		found := slices.ContainsFunc(columns, func(name string) bool { return strings.EqualFold(name, want) })
		if len(columns) > 0 && !found && len(columnsOf("{_relay}")) == 0 {
			return fmt.Errorf("it has no column %s, which this layout needs: choose the layout that fits (omnibus relay init --layout), "+
				"or rename one of its columns: %s", want, strings.Join(columns, ", "))
		}
	}
	return nil
}
