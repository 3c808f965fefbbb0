package sqloutbox

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// dialect has the differences between the databases. Its phrases replace their names in statements. A statement uses its
// parameters in the order of their numbers, which all drivers accept.
type dialect struct {
	name string
	// locks is set if a lock can be bound to a session, and if the locks of a table show which transactions write it. In a
	// database without such locks, transactions commit in the order of their ids.
	locks    bool
	list     string // the brackets around a list of numbers
	phrases  []string
	identity identity
	checksum func(hasView bool) string // the expression for {checksum}
}

func postgres() *dialect {
	return &dialect{name: "Postgres", locks: true, list: "{}", identity: postgresIdentity(), checksum: postgresChecksum, phrases: []string{
		"{id}", "bigint generated always as identity primary key",
		"{bytes}", "bytea",
		"{json}", "json", // not jsonb, which does not keep the order of headers
		"{time}", "timestamptz",
		"{numbers}", "bigint[]",
		"{now}", "now()",
		"{never}", "'epoch'",
		"{heard}", "beat_at > now() - interval '4 seconds'",
		"{created}", "(date_part('epoch', case when isfinite(created_at) then created_at else now() end) * 1000)::bigint", // extract is slower
		"{size}", "coalesce(octet_length(value), 0)",
		"{listed}", "= any ($1::bigint[])",
		"{also listed}", "= any ($2::bigint[])",
		"{wanted}", "unnest($1::bigint[]) with ordinality wanted (id, n)",
		"{locked}", "for update",
	}}
}

func sqlite() *dialect {
	return &dialect{name: "SQLite", list: "[]", identity: sqliteIdentity(), checksum: sqliteChecksum, phrases: []string{
		"{id}", "integer primary key autoincrement",
		"{bytes}", "blob",
		"{json}", "text",
		"{time}", "integer", // milliseconds
		"{numbers}", "text",
		"{now}", sqliteNow,
		"{never}", "0",
		"{heard}", "beat_at > " + sqliteNow + " - 4000",
		"{created}", "created_at",
		"{size}", "coalesce(length(cast(value as blob)), 0)",
		"{listed}", "in (select value from json_each($1))",
		"{also listed}", "in (select value from json_each($2))",
		"{wanted}", "(select value as id, key + 1 as n from json_each($1)) wanted",
		"{locked}", "",
	}}
}

const sqliteNow = "cast((julianday('now') - 2440587.5) * 86400000 as integer)"

// errUnknownDatabase means that the database is neither Postgres nor SQLite.
var errUnknownDatabase = errors.New("an outbox can be in Postgres or SQLite")

// dialectOf asks the database for its version, and returns its dialect.
func dialectOf(ctx context.Context, db *sql.DB) (*dialect, error) {
	version := ""
	tx, err := db.BeginTx(ctx, &sql.TxOptions{ReadOnly: true})
	if err != nil {
		return nil, explainNoTransaction(ctx, db, err)
	}
	err = tx.QueryRowContext(ctx, `select version()`).Scan(&version)
	tx.Rollback()
	switch {
	case err == nil && strings.HasPrefix(version, "PostgreSQL"):
		return postgres(), nil
	case err == nil:
		return nil, fmt.Errorf("%w, and this is %.60q", errUnknownDatabase, version)
	case db.QueryRowContext(ctx, `select sqlite_version()`).Scan(&version) == nil:
		return sqlite(), nil
	}
	return nil, err
}

// array returns the text form of numbers, which every driver can send.
func (d *dialect) array(numbers []int64) string {
	b := append(make([]byte, 0, 2+16*len(numbers)), d.list[0])
	for i, n := range numbers {
		if i > 0 {
			b = append(b, ',')
		}
		b = strconv.AppendInt(b, n, 10)
	}
	return string(append(b, d.list[1]))
}

func (d *dialect) parseArray(text string) (numbers []int64, err error) {
	for part := range strings.SplitSeq(strings.Trim(text, d.list), ",") {
		n, err := strconv.ParseInt(part, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("the positions of the outbox are damaged: %w", err)
		}
		numbers = append(numbers, n)
	}
	return numbers, nil
}

// tables are an outbox and the relay's tables for it, in a given database.
type tables struct {
	Table
	dialect *dialect
	hasView bool   // the outbox has a view that returns its rows as records
	noted   string // the identity of the outbox that statements apply to, or "" for any
	names   *strings.Replacer
}

// in returns the tables with the names and phrases of a database.
func (t Table) in(d *dialect, hasView bool, noted string) *tables {
	rows := ""
	if hasView {
		rows = "_rows"
	}
	names := append([]string{
		"{table}", t.quoted(""), "{rows}", t.quoted(rows), "{_rows}", t.quoted("_rows"), "{_relay}", t.quoted("_relay"),
		"{_order}", t.quoted("_order"), "{_refused}", t.quoted("_refused"), "{has_view}", fmt.Sprint(hasView),
		"{_ids}", t.quoted("_ids"), "{ids}", literal(t.quoted("_ids")), "{_text}", t.quoted("_text"),
		"{checksum}", d.checksum(hasView),
	}, d.phrases...)
	names = append(names, d.identity.of(t, noted)...)
	return &tables{Table: t, dialect: d, hasView: hasView, noted: noted, names: strings.NewReplacer(names...)}
}

// sql returns a statement in which the names and phrases in braces are replaced.
func (t *tables) sql(statement string) string { return t.names.Replace(statement) }
