package sqloutbox

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
)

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

func (d mysql) schema(t Table) string {
	return t.replacer(d, "").Replace(strings.Join(append([]string{mysqlRecordTable}, mysqlRelayTables...), ";\n") + ";\n")
}

func (d mysql) create(ctx context.Context, l *lease) error {
	if err := l.execEach(ctx, l.db, append([]string{mysqlRecordTable}, mysqlRelayTables...)...); err != nil {
		return err
	}
	return d.saveCreated(ctx, l)
}

// saveCreated saves the creation times of new tables, because a dump may be made before the first relay starts.
func (mysql) saveCreated(ctx context.Context, l *lease) error {
	created, err := queryValue[string](ctx, l, l.db, `select `+mysqlCreated, l.createdArgs()...)
	if err == nil {
		_, err = l.exec(ctx, l.db, `update {_relay} set marks = json_object('created', $1) where marks is null`, created)
	}
	return err
}

// serialColumn is the auto_increment column of an outbox.
type serialColumn struct {
	table         string // with its database
	column, index string
}

// tableCondition is the condition for a table in information_schema, with the arguments of Table.schemaArgs.
const tableCondition = `table_schema = coalesce(nullif($1, ''), database()) and table_name = $2`

func (t Table) schemaArgs(ending string) []any {
	schema, name := t.splitSchemaName()
	return []any{strings.TrimSuffix(schema, "."), name + ending}
}

func (d mysql) loadTable(ctx context.Context, l *lease) (err error) {
	if d.serial, err = d.findSerialColumn(ctx, l); err == nil && d.serial.column == "" {
		return noSerialError(l.Table)
	}
	l.setDialect(d)
	return err
}

// findSerialColumn finds the auto_increment column of the outbox. It returns the zero value if there is none.
func (mysql) findSerialColumn(ctx context.Context, l *lease) (s serialColumn, err error) {
	err = l.withTx(ctx, l.db, func(tx querier) error {
		// information_schema does not say whether a table or a right is missing.
		if _, err := l.exec(ctx, tx, `select 1 from {table} limit 0`); err != nil {
			return err
		}
		columnType := ""
		err := l.queryRow(ctx, tx, []any{&s.table, &s.column, &columnType}, `select concat(table_schema, '.', table_name), column_name, column_type
			from information_schema.columns where `+tableCondition+` and extra like '%auto_increment%'`, l.schemaArgs("")...)
		if err != nil {
			return err
		}
		if strings.Contains(columnType, "unsigned") {
			return fmt.Errorf("%w: the column %s of the outbox is unsigned, and the relay needs a row with -1: execute "+
				"`alter table %s modify %[2]s bigint not null auto_increment`, or replace a generated my_row_id by another primary key", errUnsupported, s.column, s.table)
		}
		return l.queryRow(ctx, tx, []any{&s.index}, `select index_name from information_schema.statistics
			where `+tableCondition+` and column_name = $3 and seq_in_index = 1 order by non_unique limit 1`, append(l.schemaArgs(""), s.column)...)
	})
	if errors.Is(err, sql.ErrNoRows) {
		return serialColumn{}, nil
	}
	return s, err
}

var errNoSerial = errors.New("the outbox has no auto_increment column that is the first column of an index")

func noSerialError(t Table) error {
	return fmt.Errorf("%w: %w (%s): run omnibus relay init; if a migration has changed that column, make it `bigint not null auto_increment` again",
		errUnsupported, errNoSerial, t)
}

func (mysql) identity() tableIdentity {
	i := mysqlMarker{"topic", "value"}.identity()
	i.comparable = true
	return i
}

// mysqlMarker is a row with the id -1, which TRUNCATE and DROP remove. It has the identity of the outbox, because MySQL has no id of a
// table that every account may read.
type mysqlMarker struct {
	// token is the column for the identity. That is not a valid topic, so that a copy of the row with another id is rejected.
	token string
	text  string // the column for markerText
}

const markerText = "omnibus relay needs this row, and does not send it"

// identity is the marker's token.
func (m mysqlMarker) identity() tableIdentity {
	now := `(select coalesce(max(hex(` + quote(m.token) + `)), '') from {table} where {serial} = -1)`
	return tableIdentity{current: now, same: now + ` = {noted}`, establish: m.establish}
}

// establish inserts the marker if it is missing. If the rows were copied from another table, the old marker has got another id, and its
// other unique columns conflict with those of the new one. So it is deleted.
func (m mysqlMarker) establish(ctx context.Context, l *lease, tx querier) error {
	if there, _, err := m.insert(ctx, l, tx); err != nil || there {
		return err
	}
	copies, err := queryColumn[int64](ctx, l, tx, `select {serial} from {table}
		where `+quote(m.token)+` like '________ ____ ____ ____ ____________' and cast(`+quote(m.text)+` as char) = json_quote('`+markerText+`')`)
	if err != nil {
		return err
	}
	if _, err := l.exec(ctx, tx, mysqlDeleteListed, l.dialect.formatArray(copies)); err != nil {
		return err
	}
	switch there, reasons, err := m.insert(ctx, l, tx); {
	case err != nil || there:
		return err
	case len(reasons) == 0:
		return fmt.Errorf("%w: %s rejects the row with the id -1, which the relay needs: make its column %s a text of at least 36 characters",
			errUnsupported, l.Table, m.token)
	default:
		return fmt.Errorf("%w: %s rejects the row with the id -1, which the relay needs (%s): change that constraint or trigger, or delete the conflicting row",
			errUnsupported, l.Table, strings.Join(reasons, "; "))
	}
}

// insert reports whether the table has the marker afterwards, and MySQL's reasons if not. It uses "ignore", so that further columns of
// Debezium's layout need no defaults.
func (m mysqlMarker) insert(ctx context.Context, l *lease, tx querier) (there bool, reasons []string, err error) {
	_, err = l.exec(ctx, tx, `insert ignore into {table} ({serial}, `+quote(m.token)+`, `+quote(m.text)+`)
		select -1, replace(uuid(), '-', ' '), json_quote('`+markerText+`') from dual where not exists (select 1 from {table} where {serial} = -1)`)
	if err != nil {
		return false, nil, err
	}
	code, reason := 0, ""
	err = l.query(ctx, tx, func() error {
		if noDefault := 1364; code != noDefault {
			reasons = append(reasons, reason)
		}
		return nil
	}, []any{new(string), &code, &reason}, `show warnings`)
	if err == nil {
		there, err = queryValue[bool](ctx, l, tx, `select {identity} <> ''`)
	}
	return there, reasons, err
}
