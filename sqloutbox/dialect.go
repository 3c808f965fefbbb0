package sqloutbox

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"
)

// dialect has all that differs between the databases, and between a table of records and one with a view. The dialects are postgres,
// postgresNumbered, postgresView, mysql, mysqlView and sqlite.
type dialect interface {
	// phrases returns names in braces, each followed by the text that replaces it in statements. The first of a name counts.
	// A statement uses its parameters in the order of their numbers, which all drivers accept.
	phrases(t Table) []string
	// formatArray returns the text form of numbers, which every driver can send.
	formatArray(numbers []int64) string
	// idCondition returns the condition that a row has the id of one of rows, which are also the first argument.
	idCondition(rows []rowRef) string

	// create creates what is missing of LayoutRecord, and createDebezium of LayoutDebezium. That saves the settings if they are new.
	create(ctx context.Context, l *lease, order Order) error
	createDebezium(ctx context.Context, l *lease, settings, saved Debezium, order Order) error
	// loadTable gives the lease a dialect with what it must know of an existing outbox. Then loadRecordColumns gives it the one for
	// the columns of a table of records, or loadView the one for its view.
	loadTable(ctx context.Context, l *lease) error
	loadRecordColumns(ctx context.Context, l *lease) error
	loadView(ctx context.Context, l *lease, settings Debezium) error
	identity() tableIdentity

	// connect opens lease.session, if the database has locks of sessions. It returns a warning about the server's settings.
	connect(ctx context.Context, l *lease) (warning string, err error)
	// begin begins a transaction, and returns where it runs.
	begin(ctx context.Context, l *lease, on connection) (transaction, sessionID, error)
	// autocommits reports whether a statement may run outside a transaction, because there is no pooler.
	autocommits() bool

	// openWriters returns the transactions that may have rows that are not visible yet, or nil if the database does not show them.
	// Transactions need not commit in the order of their ids, so a database has either this or remainingHoles, unless they do.
	openWriters(ctx context.Context, l *lease) (map[string]bool, error)
	// remainingHoles returns the holes that are left once the visible rows have positions.
	remainingHoles(p *positionAssigner, visible []rowRef, outOfOrder bool, now time.Time) idHoles
	// isUnchanged reports whether the outbox is the saved one, and has no row after an id or in the holes. An idle relay does little else.
	isUnchanged(ctx context.Context, l *lease, after int64, holes idHoles) (bool, error)
	// readRows calls each for the wanted rows that the table has, in their order. It asks for the first n of them, and may end once
	// their values have readBytesMax. Of a row whose {row size} is above most, it reads only storedRow.oversize.
	readRows(ctx context.Context, l *lease, wanted []rowRef, most int64, each func(*storedRow)) (n int, err error)
	// commitTime returns when a row was committed, or nil if the table does not have that.
	commitTime(ctx context.Context, l *lease, id int64) (*time.Time, error)
	// deleteUnchanged deletes those rows that still have their checksums.
	deleteUnchanged(ctx context.Context, l *lease, tx querier, rows []rowRef) (deleted int, err error)
	// deleteCountIsReliable reports whether the outbox has no trigger or rule that could count a row as deleted although it stays.
	deleteCountIsReliable(ctx context.Context, l *lease, tx querier) (bool, error)
	// insertRejected runs an insert into {_refused} of rows that are listed in its first argument, and returns their ids.
	insertRejected(ctx context.Context, l *lease, tx querier, insert string, args []any) ([]int64, error)
	// reinsert inserts rejected rows into the outbox as new ones, in their order.
	reinsert(ctx context.Context, l *lease, tx querier, ids []int64, keepTimestamps bool) error
	// excludeWriters keeps other transactions from committing events of the keys that this one has inserted, until it ends.
	excludeWriters(ctx context.Context, l *lease, tx querier) error

	// checkNotReplica returns errReplica if the server is one on which the relay could write.
	checkNotReplica(ctx context.Context, l *lease, on connection) error
	// checkIDsMonotonic returns an error unless ids follow the order in which rows are inserted.
	checkIDsMonotonic(ctx context.Context, l *lease) error
	// checkRowSecurity returns errHidden if row level security keeps the relay from working. It returns a warning if a policy has a
	// condition, which may or may not be true for all rows. It checks the statements with one verb, or all for "".
	checkRowSecurity(ctx context.Context, l *lease, on querier, only string) (warning string, err error)
	// checkReloaded warns if rows wait in a copy of the tables that has their identity.
	checkReloaded(ctx context.Context, q *queue, before *checkpointExtras) error
	// periodicChecks returns what is checked at the start, and then now and again.
	periodicChecks(q *queue) []periodicCheck
	// runUpkeep does what no row waits for, until ctx ends.
	runUpkeep(ctx context.Context, q *queue)
	// checkRead returns an error unless rows that were just read may be sent. last is the last row that the statement returned.
	checkRead(ctx context.Context, q *queue, last rowRef, rows []row) error
	// checkStable returns an error if an updated row is different again each time it is read. It would get new positions forever.
	checkStable(ctx context.Context, l *lease, revoked []rowRef) error
	// reportOmittedInHoles warns of a committed row that a search has passed because the view omits it.
	reportOmittedInHoles(ctx context.Context, p *positionAssigner, holes idHoles) error
}

// periodicCheck returns an error if the relay must not work, or else a warning.
type periodicCheck struct {
	run  func(ctx context.Context, l *lease, on connection) (warning string, err error)
	risk string // what the warning means
}

const riskUnsent, riskTwice = "rows may remain unsent", "rows may be sent twice"

// errUnknownDatabase means that there is no dialect for the database.
var errUnknownDatabase = errors.New("an outbox must be in Postgres, MySQL 8.0.23 or newer, MariaDB 10.6 or newer, or SQLite")

// detectDialect asks the database for its version, and sets its dialect.
func (l *lease) detectDialect(ctx context.Context) error {
	version := ""
	tx, err := l.db.BeginTx(ctx, &sql.TxOptions{ReadOnly: true})
	if err != nil {
		return explainPoolerTxError(ctx, l.db, err)
	}
	err = tx.QueryRowContext(ctx, `select version()`).Scan(&version)
	tx.Rollback()
	switch {
	case err == nil && strings.HasPrefix(version, "PostgreSQL"):
		l.setDialect(postgres{})
	case err == nil && supportedMySQL(version):
		l.setDialect(mysql{})
		return checkSessionModes(ctx, l.db)
	case err == nil:
		return fmt.Errorf("%w, but this is %.60q", errUnknownDatabase, version)
	case l.db.QueryRowContext(ctx, `select sqlite_version()`).Scan(&version) == nil:
		l.setDialect(sqlite{})
		return nil
	}
	return err
}

// standard has the methods that most dialects share, and the checks that find nothing.
type standard struct{}

// standardPhrases returns the phrases that apply unless a dialect has others, with the tables' names in the given quotes.
func standardPhrases(quoted func(ending string) string) []string {
	return []string{
		"{table}", quoted(""), "{rows}", quoted(""), "{_relay}", quoted("_relay"), "{_order}", quoted("_order"), "{_refused}", quoted("_refused"),
		"{_rows}", quoted("_rows"),
		"{_backfill}", quoted("_backfill"),
		"{error with note}", "error || '" + overtakenNote + "'",
		"{rows r}", quoted("") + " r",
		"{has_view}", "false",
		"{serial}", "id",
		"{as integer}", "as bigint",
		"{as text}", "as text",
		"{touch}", "",
		"{exactly}", "",
		"{sent key}", "r.key",
		"{sent value}", "r.value",
		"{created of r}", "r.created_at",
		"{is event}", "true",
		"{table has event}", "true",
		"{elsewhere}", "false",
		"{newer than page}", "false, false", // whether the row r, and whether the view, was written after the page
	}
}

func (standard) formatArray(numbers []int64) string { return formatNumbers(numbers, "[]") }
func (standard) idCondition([]rowRef) string        { return `id {listed}` }
func (standard) autocommits() bool                  { return false }

func (standard) loadTable(context.Context, *lease) error                       { return nil }
func (standard) loadRecordColumns(context.Context, *lease) error               { return nil }
func (standard) commitTime(context.Context, *lease, int64) (*time.Time, error) { return nil, nil }
func (standard) openWriters(context.Context, *lease) (map[string]bool, error)  { return nil, nil }
func (standard) remainingHoles(*positionAssigner, []rowRef, bool, time.Time) idHoles {
	return nil
}

func (standard) isUnchanged(ctx context.Context, l *lease, after int64, holes idHoles) (bool, error) {
	return queryValue[bool](ctx, l, l.pinnedConnection(),
		`select {same} and not exists (select 1 from {rows} where (id > $1`+holes.orCondition()+`) and {is event})`, after)
}

func (standard) readRows(ctx context.Context, l *lease, wanted []rowRef, most int64, each func(*storedRow)) (n int, err error) {
	var s storedRow
	last := int64(0)
	// The innermost order keeps Postgres from computing a view's value again for each use of it.
	return len(wanted), l.query(ctx, l.db, func() error {
		if s.n == last {
			return l.repeatedIDError(wanted[s.n-1].id)
		}
		last = s.n
		each(&s)
		return nil
	}, s.columns(), `select n, `+boundedColumns("row_size", most)+` from (
			select *, {row size} as row_size, sum({size}) over (order by n) - {size} as before from (
				select wanted.n, t.* from {wanted rows} where {same} order by n
			) found
		) chunk where before < $2 order by n`, l.idListArgument(wanted), readBytesMax)
}

func (standard) insertRejected(ctx context.Context, l *lease, tx querier, insert string, args []any) ([]int64, error) {
	return queryColumn[int64](ctx, l, tx, insert+` returning id`, args...)
}

func (standard) reinsert(ctx context.Context, l *lease, tx querier, ids []int64, keepTimestamps bool) error {
	columns := `topic, "key", value, headers, "partition"`
	if keepTimestamps {
		columns += `, created_at`
	}
	n, err := l.exec(ctx, tx, `insert into {table} (`+columns+`) select `+columns+` from {_refused} where id {listed} order by id`,
		l.dialect.formatArray(ids))
	if err == nil && n < len(ids) {
		err = errRetryRaced
	}
	return err
}

// excludeWriters has nothing to do: SQLite has one writer, and in MySQL an event locks its key.
func (standard) excludeWriters(context.Context, *lease, querier) error { return nil }

func (standard) runUpkeep(context.Context, *queue) {}

func (standard) checkNotReplica(context.Context, *lease, connection) error { return nil }
func (standard) checkIDsMonotonic(context.Context, *lease) error           { return nil }
func (standard) checkRowSecurity(context.Context, *lease, querier, string) (string, error) {
	return "", nil
}
func (standard) checkReloaded(context.Context, *queue, *checkpointExtras) error         { return nil }
func (standard) periodicChecks(*queue) []periodicCheck                                  { return nil }
func (standard) checkRead(context.Context, *queue, rowRef, []row) error                 { return nil }
func (standard) checkStable(context.Context, *lease, []rowRef) error                    { return nil }
func (standard) reportOmittedInHoles(context.Context, *positionAssigner, idHoles) error { return nil }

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
