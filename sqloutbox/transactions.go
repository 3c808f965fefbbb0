package sqloutbox

import (
	"context"
	"database/sql"
	"errors"
)

// Every statement for Postgres runs in a transaction, and changes nothing in its session. Behind a pooler each transaction may
// run in another session, which applications use before and after it. Outside a transaction the session may even change between
// a statement and its arguments, because many drivers send these in two round trips: the arguments are then used for an
// application's statement.

// querier executes statements.
type querier interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
}

// connection is a database, or one connection to it.
type connection interface {
	querier
	BeginTx(ctx context.Context, options *sql.TxOptions) (*sql.Tx, error)
}

// transaction is a *sql.Tx, or its equivalent for MySQL.
type transaction interface {
	querier
	Commit() error
	Rollback() error
}

// sessionID is the session in which a transaction runs.
type sessionID struct {
	server  int64 // when Postgres started, or which server of MySQL it is; 0 for any
	session int64 // the id of the session's process
}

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

var (
	errRestarted      = errors.New("the database was restarted, or another server replaced it")
	errSessionChanged = errors.New("a pooler gave the relay a different session")
)

// beginTx begins a transaction. It returns an error if the server was restarted, because it may have lost changes that the relay
// knows. It also returns an error if a pooler has changed the session, because the lock belongs to the old one.
func (l *lease) beginTx(ctx context.Context, on connection) (tx transaction, err error) {
	var at sessionID
	switch l.dialect.product {
	case productSQLite:
		return on.BeginTx(ctx, nil)
	case productMySQL:
		tx, at, err = l.beginMySQLTx(ctx, on)
	case productPostgres:
		tx, at, err = l.beginPostgresTx(ctx, on)
	}
	switch {
	case err != nil:
		return nil, err
	case l.lockSession.server != 0 && at.server != l.lockSession.server:
		err = errRestarted
	case on == connection(l.session) && l.locked && at.session != l.lockSession.session:
		err = errSessionChanged
	default:
		return tx, nil
	}
	tx.Rollback()
	return nil, err
}

// beginPostgresTx begins a transaction of Postgres, and returns where it runs.
func (l *lease) beginPostgresTx(ctx context.Context, on connection) (tx *sql.Tx, at sessionID, err error) {
	tx, err = on.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelReadCommitted, ReadOnly: l.readOnly})
	if err != nil {
		return nil, at, err
	}
	if err := tx.QueryRowContext(ctx, l.setupStatement).Scan(&at.server, &at.session, new(string)); err != nil {
		tx.Rollback()
		return nil, at, err
	}
	return tx, at, nil
}

// withTx runs statements in a transaction. In SQLite, where there is no pooler, each statement is committed by itself.
func (l *lease) withTx(ctx context.Context, on connection, f func(querier) error) error {
	if l.isSQLite() {
		return f(on)
	}
	return l.withAtomicTx(ctx, on, f)
}

// exec runs one statement.
func (l *lease) exec(ctx context.Context, on connection, statement string, args ...any) (rows int, err error) {
	err = l.withTx(ctx, on, func(on querier) error {
		rows, err = l.execRowsAffected(ctx, on, statement, args...)
		return err
	})
	return rows, err
}

// queryRow runs one query, and scans its row.
func (l *lease) queryRow(ctx context.Context, on connection, to []any, query string, args ...any) error {
	return l.withTx(ctx, on, func(on querier) error { return on.QueryRowContext(ctx, l.expandSQL(query), args...).Scan(to...) })
}

// queryInTx is like query, in a transaction of its own.
func (l *lease) queryInTx(ctx context.Context, on connection, each func() error, to []any, query string, args ...any) error {
	return l.withTx(ctx, on, func(on querier) error { return l.query(ctx, on, each, to, query, args...) })
}

// query runs one query. For each row it scans the columns into the same variables, and then calls each.
func (l *lease) query(ctx context.Context, on querier, each func() error, to []any, query string, args ...any) error {
	rows, err := on.QueryContext(ctx, l.expandSQL(query), args...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		if err := rows.Scan(to...); err != nil {
			return err
		}
		if err := each(); err != nil {
			return err
		}
	}
	return rows.Err()
}

// withAtomicTx runs statements in one transaction, also in SQLite.
func (l *lease) withAtomicTx(ctx context.Context, on connection, f func(tx querier) error) error {
	tx, err := l.beginTx(ctx, on)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if err := f(tx); err != nil {
		return err
	}
	return tx.Commit()
}
