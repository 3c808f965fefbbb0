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
	return t.forDialect(d, "").expandSQL(strings.Join(append([]string{mysqlRecordTable}, mysqlRelayTables...), ";\n") + ";\n")
}

func (d mysql) create(ctx context.Context, l *lease) error {
	if err := execEach(ctx, l, append([]string{mysqlRecordTable}, mysqlRelayTables...)...); err != nil {
		return err
	}
	return d.saveCreated(ctx, l)
}

// saveCreated saves the creation times of new tables, because a dump may be made before the first relay starts.
func (mysql) saveCreated(ctx context.Context, l *lease) error {
	created := ""
	if err := l.queryRow(ctx, l.db, []any{&created}, `select `+mysqlCreated, l.createdArgs()...); err != nil {
		return err
	}
	_, err := l.exec(ctx, l.db, `update {_relay} set marks = json_object('created', $1) where marks is null`, created)
	return err
}

func execEach(ctx context.Context, l *lease, statements ...string) error {
	for _, statement := range statements {
		if _, err := l.exec(ctx, l.db, statement); err != nil {
			return err
		}
	}
	return nil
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

func (d mysql) forTable(ctx context.Context, l *lease) (_ dialect, err error) {
	if d.serial, err = d.findSerialColumn(ctx, l); err == nil && d.serial.column == "" {
		err = noSerialError(l.Table)
	}
	return d, err
}

// findSerialColumn finds the auto_increment column of the outbox. It returns the zero value if there is none.
func (mysql) findSerialColumn(ctx context.Context, l *lease) (s serialColumn, err error) {
	err = l.withTx(ctx, l.db, func(tx querier) error {
		// information_schema does not say whether a table or a right is missing.
		if _, err := l.execRowsAffected(ctx, tx, `select 1 from {table} limit 0`); err != nil {
			return err
		}
		columnType := ""
		err := tx.QueryRowContext(ctx, `select concat(table_schema, '.', table_name), column_name, column_type
			from information_schema.columns where `+tableCondition+` and extra like '%auto_increment%'`, l.schemaArgs("")...).
			Scan(&s.table, &s.column, &columnType)
		if err != nil {
			return err
		}
		if strings.Contains(columnType, "unsigned") {
			return fmt.Errorf("%w: the column %s of the outbox is unsigned, and the relay needs a row with -1: execute "+
				"`alter table %s modify %[2]s bigint not null auto_increment`, or replace a generated my_row_id by another primary key", errUnsupported, s.column, s.table)
		}
		return tx.QueryRowContext(ctx, `select index_name from information_schema.statistics
			where `+tableCondition+` and column_name = $3 and seq_in_index = 1 order by non_unique limit 1`, append(l.schemaArgs(""), s.column)...).
			Scan(&s.index)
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

// identity inserts the row with "ignore", so that further columns of Debezium's layout need no defaults.
func (m mysqlMarker) identity() tableIdentity {
	now := `(select coalesce(max(hex(` + quote(m.token) + `)), '') from {table} where {serial} = -1)`
	return tableIdentity{current: now, same: now + ` = {noted}`, uniqueIDs: `true`, repair: m.replaceCopy, begin: []string{
		`insert ignore into {table} ({serial}, ` + quote(m.token) + `, ` + quote(m.text) + `)
			select -1, replace(uuid(), '-', ' '), json_quote('` + markerText + `')
			from dual where not exists (select 1 from {table} where {serial} = -1)`,
	}}
}

// replaceCopy inserts the marker after that had no effect, and returns the identity. If the rows were copied from
// another table, the old marker has got another id, and its other unique columns conflict with those of the new one.
func (m mysqlMarker) replaceCopy(ctx context.Context, l *lease, tx querier) (identity string, err error) {
	var copies []outboxRowRef
	var id int64
	err = l.query(ctx, tx, func() error {
		copies = append(copies, outboxRowRef{id: id})
		return nil
	}, []any{&id}, `select {serial} from {table}
		where `+quote(m.token)+` like '________ ____ ____ ____ ____________' and cast(`+quote(m.text)+` as char) = json_quote('`+markerText+`')`)
	if err == nil {
		_, err = l.execRowsAffected(ctx, tx, `delete t from {each listed} {table} {by id}`, l.idListArgument(copies))
	}
	if err == nil {
		_, err = l.execRowsAffected(ctx, tx, m.identity().begin[0])
	}
	if err != nil {
		return "", err
	}
	var reasons []string
	code, reason := 0, ""
	err = l.query(ctx, tx, func() error {
		if noDefault := 1364; code != noDefault {
			reasons = append(reasons, reason)
		}
		return nil
	}, []any{new(string), &code, &reason}, `show warnings`)
	if err == nil {
		err = tx.QueryRowContext(ctx, l.expandSQL(`select {identity}`)).Scan(&identity)
	}
	if err == nil && identity == "" && len(reasons) == 0 {
		err = fmt.Errorf("%w: %s rejects the row with the id -1, which the relay needs: make its column %s a text of at least 36 characters",
			errUnsupported, l.Table, m.token)
	} else if err == nil && identity == "" {
		err = fmt.Errorf("%w: %s rejects the row with the id -1, which the relay needs (%s): change that constraint or trigger, or delete the conflicting row",
			errUnsupported, l.Table, strings.Join(reasons, "; "))
	}
	return identity, err
}
