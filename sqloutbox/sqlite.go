package sqloutbox

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// sqlite is the dialect of SQLite, whose transactions commit in the order of their ids.
type sqlite struct{ standard }

func (sqlite) phrases(t Table) []string {
	schema, name := t.splitSchemaName()
	return append([]string{
		"{name}", quoteLiteral(name),
		"{sequences}", Table(schema + "sqlite_sequence").quotedName(""),
		"{schema}", Table(schema + "sqlite_master").quotedName(""),
		"{checksum}", sqliteChecksum,
		"{id}", "integer primary key autoincrement",
		"{bytes}", "blob",
		"{json}", "text",
		"{time}", "integer", // milliseconds
		"{numbers}", "text",
		"{text columns}", "", // any column stores text as it is
		"{as numbers}", "as text",
		"{as bytes}", "as blob",
		"{now}", sqliteNow,
		"{never}", "0",
		"{heard}", "beat_at > " + sqliteNow + " - 4000",
		"{created}", sqliteCreated,
		"{created of r}", strings.ReplaceAll(sqliteCreated, "created_at", "r.created_at"),
		"{size}", "coalesce(length(cast(value as blob)), 0)",
		"{row size}", "coalesce(length(cast(key as blob)), 0) + coalesce(length(cast(value as blob)), 0) + coalesce(length(headers), 0) / 6",
		"{listed}", "in (select value from json_each($1))",
		"{also listed}", "in (select value from json_each($2))",
		"{wanted rows}", "(select value as id, key + 1 as n from json_each($1)) wanted join " + t.quotedName("") + " t using (id)",
		"{locked}", "",
		"{timeline}", "''",
	}, standardPhrases(t.quotedName)...)
}

const sqliteNow = "cast((julianday('now') - 2440587.5) * 86400000 as integer)"

// sqliteCreated is created_at in milliseconds. It is text if a record had a timestamp. Text that is no time makes the row invalid.
const sqliteCreated = `case typeof(created_at) when 'text'
	then coalesce(cast(round((julianday(created_at) - 2440587.5) * 86400000) as integer), -1) else created_at end`

// sqliteChecksum is the expression for the two halves of a row, with a space between them. SQLite has no hash function,
// so checksum.Scan computes the checksum.
const sqliteChecksum = `cast(hex(quote(topic) || quote(key)) || ' ' || quote(partition) || ' ' || quote(created_at) || quote(headers) ||
		typeof(value) || coalesce(value, '') as blob)`

// identity is the last id of the table. SQLite has nothing else that distinguishes the table from an earlier one. So the
// relay raises the last id to the current time in milliseconds. If ids start again, they are lower.
func (d sqlite) identity() tableIdentity {
	const now = `(select coalesce(max(seq), 0) from {sequences} where name = {name} collate nocase)`
	return tableIdentity{current: now, same: now + ` >= cast({noted} as integer)`, establish: d.raiseLastID}
}

func (sqlite) raiseLastID(ctx context.Context, l *lease, tx querier) error {
	unique, err := queryValue[bool](ctx, l, tx, `select exists (select 1 from {schema}
		where type = 'table' and name = {name} collate nocase and sql like '%autoincrement%')`)
	if err != nil {
		return err
	}
	if !unique {
		return fatalError{errors.New("the outbox reuses the ids of deleted rows: recreate it with `id integer primary key autoincrement`")}
	}
	return l.execEach(ctx, tx,
		`insert into {sequences} (name, seq) select {name}, 0 where not exists (select 1 from {sequences} where name = {name} collate nocase)`,
		`update {sequences} set seq = max(seq, {now}) where name = {name} collate nocase`)
}

var errSQLiteView = fmt.Errorf("the layout %s is for Postgres and MySQL, but this is SQLite", LayoutDebezium)

func (sqlite) create(ctx context.Context, l *lease, _ Order) error {
	return execScript(ctx, l.db, l.expandSQL(recordTableDDL+relayTables))
}

func (sqlite) createDebezium(context.Context, *lease, Debezium, Debezium, Order) error {
	return errSQLiteView
}

func (sqlite) loadView(context.Context, *lease, Debezium) error { return errSQLiteView }
func (sqlite) connect(context.Context, *lease) (string, error)  { return "", nil }
func (sqlite) autocommits() bool                                { return true }

func (sqlite) begin(ctx context.Context, _ *lease, on connection) (transaction, sessionID, error) {
	tx, err := on.BeginTx(ctx, nil)
	return tx, sessionID{}, err
}

// deleteUnchanged compares first: no other transaction writes until this one ends.
func (sqlite) deleteUnchanged(ctx context.Context, l *lease, tx querier, rows []rowRef) (deleted int, err error) {
	if rows, err = l.filterUnchanged(ctx, tx, rows); err != nil {
		return 0, err
	}
	return l.exec(ctx, tx, `delete from {rows} where id {listed}`, l.idListArgument(rows))
}

func (sqlite) deleteCountIsReliable(context.Context, *lease, querier) (bool, error) {
	return false, nil
}
