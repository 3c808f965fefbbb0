package sqloutbox

import (
	"context"
	"database/sql"
	"fmt"
)

// Every statement for Postgres runs in a transaction, and changes nothing in its session. Behind a pooler each transaction may
// run in another session, which applications use before and after it. Outside a transaction the session may even change between
// a statement and its arguments, because many drivers send these in two round trips: the arguments are then used for an
// application's statement.

// sessionSetupQuery is the first statement of each transaction. If the relay is stopped during the transaction, the server ends it after
// leaseTimeout, because its locks would keep other relays from taking over. Its commit is synchronous even if others are not,
// because the server must still have the positions of rows that are in Kafka.
//
// An outbox's statistics are usually missing or out of date. With them the planner sorts a whole backlog to find its first page, and
// compiles statements that take a few milliseconds. The last two settings prevent that.
const sessionSetupQuery = `select (extract(epoch from pg_postmaster_start_time()) * 1000000)::bigint, pg_backend_pid(),
	set_config('idle_in_transaction_session_timeout', '4000', true) ||
	set_config('synchronous_commit', replace(current_setting('synchronous_commit'), 'off', 'on'), true) ||
	set_config('enable_sort', 'off', true) || set_config('jit', 'off', true)`

func (postgres) begin(ctx context.Context, l *lease, on connection) (_ transaction, at sessionID, err error) {
	tx, err := on.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelReadCommitted, ReadOnly: l.readOnly})
	if err != nil {
		return nil, at, err
	}
	if err := tx.QueryRowContext(ctx, sessionSetupQuery+l.moreSetup).Scan(&at.server, &at.session, new(string)); err != nil {
		tx.Rollback()
		return nil, at, err
	}
	return tx, at, nil
}

// poolerTries is how often the relay checks for a pooler. One check in four does not detect a busy pooler.
const poolerTries = 8

// connect also finds out whether a pooler shares the session with other clients.
func (d postgres) connect(ctx context.Context, l *lease) (warning string, err error) {
	if err := l.openSession(ctx); err != nil {
		return "", err
	}
	for range poolerTries {
		if l.pooled, err = d.detectPooler(ctx, l); err != nil || l.pooled {
			break
		}
	}
	if err != nil || !l.pooled {
		return "", err
	}
	// An application may have set another search path in a session that the relay gets later.
	path, err := queryValue[string](ctx, l, l.session, `select reset_val from pg_settings where name = 'search_path'`)
	l.moreSetup = ` || set_config('search_path', ` + quoteLiteral(path) + `, true)`
	return "", err
}

// detectPooler reports whether the relay's connection moved to another session, or another connection ran a transaction in its
// session.
func (d postgres) detectPooler(ctx context.Context, l *lease) (bool, error) {
	for range 2 {
		tx, at, err := d.begin(ctx, l, l.session)
		if err != nil {
			return false, err
		}
		if err := tx.Rollback(); err != nil {
			return false, err
		}
		if l.lockSession.session != 0 && l.lockSession.session != at.session {
			return true, nil
		}
		l.lockSession = at
	}
	other, at, err := d.begin(ctx, l, l.db)
	if err != nil {
		return false, err
	}
	return at.session == l.lockSession.session, other.Rollback()
}

// explainPoolerTxError explains err, the error of a transaction that could not begin. It blames a pooler if no
// transaction can begin although queries work.
func explainPoolerTxError(ctx context.Context, db *sql.DB, err error) error {
	for range 2 { // the database may just have become reachable again
		if db.QueryRowContext(ctx, `select 1`).Scan(new(int)) != nil {
			return err
		}
		if tx, again := db.BeginTx(ctx, nil); again == nil {
			tx.Rollback()
			return err
		}
	}
	return fatalError{fmt.Errorf("the database rejects transactions, probably because of a pooler in statement mode: "+
		"set pool_mode=transaction there, or connect to the database directly (%w)", err)}
}

// explainPreparedStatementError explains err if it means that the session lacks a prepared statement, or already has it.
func explainPreparedStatementError(err error) error {
	if state := sqlState(err); state != "26000" && state != "42P05" {
		return err
	}
	return fatalError{fmt.Errorf("the driver prepares statements by name, and a pooler gives each transaction a different session, "+
		"which does not have them: set default_query_exec_mode=exec in the connection string for pgx, "+
		"or max_prepared_statements in PgBouncer 1.21 or newer (%w)", err)}
}
