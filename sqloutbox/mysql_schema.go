package sqloutbox

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus"
)

// MySQLTable is an outbox table in MySQL or MariaDB, whose statements have other quotes and parameters. [Relay], [Table.Create]
// and [Table.Status] do not need it, because they ask the database what it is.
type MySQLTable struct{ table Table }

// MySQL returns the table for statements of MySQL and MariaDB:
//
//	err := sqloutbox.DefaultTable.MySQL().Insert(ctx, tx, record)
func (t Table) MySQL() MySQLTable { return MySQLTable{t} }

func (t MySQLTable) quotedName(ending string) string {
	return t.table.quotedNameWith(quoteMySQL, ending)
}

// Insert is like [Table.Insert].
func (t MySQLTable) Insert(ctx context.Context, tx Execer, records ...omnibus.Record) error {
	return t.table.insert(ctx, tx, t.Statement, records)
}

// Statement is like [Table.Statement].
func (t MySQLTable) Statement(records ...omnibus.Record) (query string, args []any, err error) {
	columns, args, err := insertArgs(records, func(at time.Time) any { return at.UnixMilli() })
	if err != nil {
		return "", nil, err
	}
	row := "(?" + strings.Repeat(",?", len(columns)-1) + "),"
	values := strings.TrimSuffix(strings.Repeat(row, len(records)), ",")
	return "insert into " + t.quotedName("") + " (`" + strings.Join(columns, "`, `") + "`) values " + values, args, nil
}

// mysqlOptions end each table's definition. Topics that differ in case are different.
const mysqlOptions = ` engine = InnoDB, character set utf8mb4, collate utf8mb4_bin`

// mysqlRecordTable is the outbox of LayoutRecord. The type json would not keep the order of headers.
const mysqlRecordTable = `create table if not exists {table} (
  id          bigint not null auto_increment primary key,
  topic       varchar(255) not null,
  "key"       longblob,
  value       longblob,
  headers     longtext,
  "partition" integer,
  created_at  bigint not null default {now}
)` + mysqlOptions

const (
	mysqlDebeziumTable = `create table if not exists {table} (
  id            char(36) not null default (uuid()) primary key,
  aggregatetype varchar(255) not null,
  aggregateid   varchar(255) not null,
  type          varchar(255) not null,
  payload       json
)` + mysqlOptions
	// mysqlAddSerial is for a table without an auto_increment column. Inserts that name no columns skip an invisible one.
	mysqlAddSerial = `alter table {table} add column omnibus_id bigint not null auto_increment invisible, add unique key (omnibus_id)`
	// mysqlDebeziumView returns bytes as they are, and text in UTF-8. The payload is converted only as it is read (mysqlSettings),
	// because a function would return null above max_allowed_packet.
	mysqlDebeziumView = `create sql security invoker view {_rows} as select
  {serial} as id,
  concat('outbox.event.', aggregatetype) as topic,
  if(charset(aggregateid) = 'binary', cast(concat(aggregateid) as binary), cast(convert(aggregateid using utf8mb4) as binary)) as "key",
  payload as value,
  if(charset(id) = 'binary', concat('{', json_quote('id'), ':', json_object('base64', to_base64(id)), '}'),
    concat(json_object('id', convert(id using utf8mb4)))) as headers,
  cast(null as signed) as "partition",
  cast(null as signed) as created_at
from {table}`
)

// mysqlRelayTables are like relayTables. The row of {_relay} comes last, because a relay starts once it is there.
var mysqlRelayTables = []string{`create table if not exists {_order} (
  first   bigint primary key,
  "rows"  longtext not null,
  updates bigint not null default 0
)` + mysqlOptions, `create table if not exists {_refused} (
  id          bigint primary key,
  topic       text not null,
  "key"       longblob,
  value       longblob,
  headers     longtext,
  "partition" integer,
  created_at  bigint not null,
  error       longtext not null,
  refused_at  bigint not null default {now}
)` + mysqlOptions, `create table if not exists {_relay} (
  one        integer primary key check (one = 1),
  version    integer not null,
  has_view   boolean not null,
  generation bigint not null default 0,
  beat       bigint not null default 0,
  beat_at    bigint not null default 0,
  relay      text not null,
  trouble    longtext not null,
  rate       bigint not null default 0,
  next       bigint not null default 1,
  marks      longtext,
  updates    bigint not null default 0
)` + mysqlOptions, `insert into {_relay} (one, version, has_view, relay, trouble) values (1, 2, {has_view}, '', '')
  on duplicate key update one = one`,
}

// Schema returns the statements that create the outbox and the relay's tables. Those for [LayoutDebezium] can run only once, and
// are for a table without an auto_increment column. They end with triggers, between `delimiter` lines for MySQL's client.
// [Table.Create] has none of these limits.
func (t MySQLTable) Schema(l Layout) string {
	outbox, guard := []string{mysqlRecordTable}, ""
	if l == LayoutDebezium {
		outbox, guard = []string{mysqlDebeziumTable, mysqlAddSerial, mysqlDebeziumView}, mysqlGuardScript()
	}
	return t.table.forDialect(mysqlDialect(serialColumn{column: "omnibus_id"}), l == LayoutDebezium, "").
		expandSQL(strings.Join(slices.Concat(outbox, mysqlRelayTables), ";\n") + ";\n" + guard)
}

// create is Table.Create. Each statement commits by itself, so each step first checks whether it is still needed.
func (t MySQLTable) create(ctx context.Context, db *sql.DB, layout Layout) (err error) {
	l := &lease{outboxTables: t.table.forDialect(mysqlDialect(serialColumn{}), layout == LayoutDebezium, ""), db: db}
	if l.hasView {
		err = l.createDebeziumOutbox(ctx)
	} else {
		err = l.execDDL(ctx, mysqlRecordTable)
	}
	if err == nil {
		err = l.execDDL(ctx, mysqlRelayTables...)
	}
	if err == nil {
		err = l.saveCreated(ctx)
	}
	if err == nil && l.hasView {
		err = l.withTx(ctx, db, func(tx querier) error { return l.createMySQLGuard(ctx, tx) })
	}
	if err != nil {
		return fmt.Errorf("create %s: %w", t.table, err)
	}
	return nil
}

func (l *lease) execDDL(ctx context.Context, statements ...string) error {
	for _, statement := range statements {
		if _, err := l.exec(ctx, l.db, statement); err != nil {
			return err
		}
	}
	return nil
}

// createDebeziumOutbox creates the outbox of LayoutDebezium and its view. A statement may fail because another process was first.
func (l *lease) createDebeziumOutbox(ctx context.Context) error {
	if err := l.execDDL(ctx, mysqlDebeziumTable); err != nil {
		return err
	}
	s, err := l.findSerialColumn(ctx)
	if err == nil && s.column == "" {
		failed := l.addAutoIncrementColumn(ctx)
		if s, err = l.findSerialColumn(ctx); s.column == "" {
			err = cmp.Or(failed, err, errNoSerial)
		}
	}
	if err != nil {
		return err
	}
	l.outboxTables = l.forDialect(mysqlDialect(s), true, "")
	const probe = `select 1 from {_rows} limit 0`
	if l.execDDL(ctx, probe) == nil {
		return nil
	}
	if err := l.execDDL(ctx, mysqlDebeziumView); err != nil && l.execDDL(ctx, probe) != nil {
		return err
	}
	return nil
}

func (l *lease) addAutoIncrementColumn(ctx context.Context) error {
	statement, partitioned := mysqlAddSerial, false
	err := l.queryRow(ctx, l.db, []any{&partitioned}, `select create_options like '%partitioned%' from information_schema.tables where `+tableCondition,
		l.schemaArgs("")...)
	if err != nil {
		return err
	}
	if partitioned { // its unique keys must have the partitioning columns
		statement = strings.Replace(statement, "unique key", "key", 1)
	}
	return l.execDDL(ctx, statement)
}
