package sqloutbox

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// dialect has the differences between the databases. Its phrases replace their names in statements. A statement uses its
// parameters in the order of their numbers, which all drivers accept.
type dialect struct {
	product  databaseKind
	list     string // the brackets around a list of numbers
	phrases  []string
	identity func(hasView bool) tableIdentity
	checksum func(hasView bool) string // the expression for {checksum}
	serial   string                    // the column of a view's table that has the ids
	// eventColumns are the columns of that table that the checksum covers.
	eventColumns []string
}

// databaseKind is a kind of database. In SQLite, transactions commit in the order of their ids. In the others they do not, and a lock
// can be bound to a session.
type databaseKind string

const (
	productPostgres databaseKind = "Postgres"
	productMySQL    databaseKind = "MySQL" // or MariaDB
	productSQLite   databaseKind = "SQLite"
)

func postgresDialect() *dialect {
	return &dialect{product: productPostgres, list: "{}", identity: postgresIdentity, checksum: postgresChecksum, serial: "omnibus_id", phrases: []string{
		"{id}", "bigint generated always as identity primary key",
		"{bytes}", "bytea",
		"{json}", "json", // not jsonb, which does not keep the order of headers
		"{time}", "timestamptz",
		"{numbers}", "bigint[]",
		"{as numbers}", "as bigint[]",
		"{as bytes}", "as bytea",
		"{now}", "now()",
		"{never}", "'epoch'",
		"{heard}", "beat_at > now() - interval '4 seconds'",
		"{created}", "(date_part('epoch', case when isfinite(created_at) then created_at else now() end) * 1000)::bigint", // extract is slower
		"{size}", "coalesce(octet_length(value), 0)",
		"{listed}", "= any ($1::bigint[])",
		"{also listed}", "= any ($2::bigint[])",
		"{wanted}", "unnest($1::bigint[]) with ordinality wanted (id, n)",
		"{locked}", "for update",
		"{timeline}", "left(pg_walfile_name(pg_current_wal_lsn()), 8)",
		"{lock}", "pg_try_advisory_lock($1::integer, $2::regclass::oid::integer), pg_backend_pid()",
		"{unlock}", "pg_advisory_unlock($1::integer, $2::regclass::oid::integer)",
	}}
}

func sqliteDialect() *dialect {
	return &dialect{product: productSQLite, list: "[]", identity: sqliteIdentity, checksum: sqliteChecksum, phrases: []string{
		"{id}", "integer primary key autoincrement",
		"{bytes}", "blob",
		"{json}", "text",
		"{time}", "integer", // milliseconds
		"{numbers}", "text",
		"{as numbers}", "as text",
		"{as bytes}", "as blob",
		"{now}", sqliteNow,
		"{never}", "0",
		"{heard}", "beat_at > " + sqliteNow + " - 4000",
		"{created}", sqliteCreated,
		"{size}", "coalesce(length(cast(value as blob)), 0)",
		"{listed}", "in (select value from json_each($1))",
		"{also listed}", "in (select value from json_each($2))",
		"{wanted}", "(select value as id, key + 1 as n from json_each($1)) wanted",
		"{locked}", "",
	}}
}

const sqliteNow = "cast((julianday('now') - 2440587.5) * 86400000 as integer)"

// sqliteCreated is created_at in milliseconds. It is text if a record had a timestamp. Text that is no time makes the row invalid.
const sqliteCreated = `case typeof(created_at) when 'text'
	then coalesce(cast(round((julianday(created_at) - 2440587.5) * 86400000) as integer), -1) else created_at end`

// standardPhrases apply unless a dialect has others with the same names.
var standardPhrases = []string{
	"{as integer}", "as bigint",
	"{as text}", "as text",
	"{touch}", "",
	"{exactly}", "",
	"{sent key}", "r.key",
	"{sent value}", "r.value",
	"{is event}", "true",
	"{table has event}", "true",
}

// errUnknownDatabase means that there is no dialect for the database.
var errUnknownDatabase = errors.New("an outbox must be in Postgres, MySQL 8.0.23 or newer, MariaDB 10.6 or newer, or SQLite")

// detectDialect asks the database for its version, and returns its dialect.
func detectDialect(ctx context.Context, db *sql.DB) (*dialect, error) {
	version := ""
	tx, err := db.BeginTx(ctx, &sql.TxOptions{ReadOnly: true})
	if err != nil {
		return nil, explainPoolerTxError(ctx, db, err)
	}
	err = tx.QueryRowContext(ctx, `select version()`).Scan(&version)
	tx.Rollback()
	switch {
	case err == nil && strings.HasPrefix(version, "PostgreSQL"):
		return postgresDialect(), nil
	case err == nil && supportedMySQL(version):
		return mysqlDialect(serialColumn{}), checkSessionModes(ctx, db)
	case err == nil:
		return nil, fmt.Errorf("%w, but this is %.60q", errUnknownDatabase, version)
	case db.QueryRowContext(ctx, `select sqlite_version()`).Scan(&version) == nil:
		return sqliteDialect(), nil
	}
	return nil, err
}

// formatArray returns the text form of numbers, which every driver can send.
func (d *dialect) formatArray(numbers []int64) string { return formatNumbers(numbers, d.list) }

func formatNumbers(numbers []int64, brackets string) string {
	buffer := numberBuffers.Get().(*[]byte)
	defer numberBuffers.Put(buffer)
	b := append((*buffer)[:0], brackets[0])
	for i, n := range numbers {
		if i > 0 {
			b = append(b, ',')
		}
		b = strconv.AppendInt(b, n, 10)
	}
	*buffer = append(b, brackets[1])
	return string(*buffer)
}

var numberBuffers = sync.Pool{New: func() any { return new([]byte) }}

func (d *dialect) parseArray(text string) (numbers []int64, err error) {
	for part := range strings.SplitSeq(strings.Trim(text, d.list), ",") {
		n, err := strconv.ParseInt(part, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("the outbox's saved positions are damaged: %w", err)
		}
		numbers = append(numbers, n)
	}
	return numbers, nil
}

// outboxTables are an outbox and the relay's tables for it, in a given database.
type outboxTables struct {
	Table
	dialect       *dialect
	hasView       bool   // the outbox has a view that returns its rows as records
	savedIdentity string // the identity of the outbox that statements apply to, or "" for any
	names         *strings.Replacer
}

// forDialect returns the tables with the names and phrases of a database.
func (t Table) forDialect(d *dialect, hasView bool, noted string) *outboxTables {
	rows := ""
	if hasView {
		rows = "_rows"
	}
	quoted := t.quotedName
	if d.product == productMySQL {
		quoted = t.MySQL().quotedName
	}
	names := slices.Concat([]string{
		"{table}", quoted(""), "{rows}", quoted(rows), "{_rows}", quoted("_rows"), "{_relay}", quoted("_relay"),
		"{_order}", quoted("_order"), "{_refused}", quoted("_refused"), "{has_view}", fmt.Sprint(hasView),
		"{_ids}", t.quotedName("_ids"), "{ids}", quoteLiteral(t.quotedName("_ids")), "{_text}", t.quotedName("_text"),
		"{_guard}", t.quotedName("_guard"),
		"{insert trigger}", t.MySQL().trigger("insert").MySQL().quotedName(""), "{delete trigger}", t.MySQL().trigger("delete").MySQL().quotedName(""),
		"{checksum}", strings.Replace(d.checksum(hasView), "{event}", d.eventExpression(quoted("")), 1),
	}, d.phrases, standardPhrases)
	names = append(names, d.identity(hasView).sqlFragments(t, noted, names)...)
	return &outboxTables{Table: t, dialect: d, hasView: hasView, savedIdentity: noted, names: strings.NewReplacer(names...)}
}

func (t *outboxTables) isPostgres() bool { return t.dialect.product == productPostgres }
func (t *outboxTables) isMySQL() bool    { return t.dialect.product == productMySQL }
func (t *outboxTables) isSQLite() bool   { return t.dialect.product == productSQLite }

// expandSQL returns a statement in which the names and phrases in braces are replaced.
func (t *outboxTables) expandSQL(statement string) string { return t.names.Replace(statement) }
