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

// statements executes statements.
type statements interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
}

// connection is a database, or one connection to it.
type connection interface {
	statements
	BeginTx(ctx context.Context, options *sql.TxOptions) (*sql.Tx, error)
}

// home is the Postgres session in which a transaction runs.
type home struct {
	server  int64 // when the server started, 0 for any
	session int64 // the id of the session's process
}

// settle is the first statement of each transaction. If the relay is stopped during the transaction, the server ends it after
// silenceMax, because its locks would keep other relays from taking over. Its commit is synchronous even if others are not,
// because the server must still have the positions of rows that are in Kafka.
const settle = `select (extract(epoch from pg_postmaster_start_time()) * 1000000)::bigint, pg_backend_pid(),
	set_config('idle_in_transaction_session_timeout', '4000', true) ||
	set_config('synchronous_commit', replace(current_setting('synchronous_commit'), 'off', 'on'), true)`

var (
	errRestarted = errors.New("the database was started anew, or another server took its place")
	errMoved     = errors.New("a pooler gave the relay another session")
)

// begin begins a transaction. It returns an error if the server was restarted, because it may have lost changes that the relay
// knows. It also returns an error if a pooler has changed the session, because the lock belongs to the old one.
func (l *lease) begin(ctx context.Context, on connection) (*sql.Tx, error) {
	if !l.dialect.locks {
		return on.BeginTx(ctx, nil)
	}
	tx, at, err := l.beginAt(ctx, on)
	switch {
	case err != nil:
		return nil, err
	case l.at.server != 0 && at.server != l.at.server:
		err = errRestarted
	case l.locked && on == connection(l.session) && at.session != l.at.session:
		err = errMoved
	default:
		return tx, nil
	}
	tx.Rollback()
	return nil, err
}

// beginAt begins a transaction of Postgres, and returns where it runs.
func (l *lease) beginAt(ctx context.Context, on connection) (tx *sql.Tx, at home, err error) {
	tx, err = on.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelReadCommitted, ReadOnly: l.reads})
	if err != nil {
		return nil, at, err
	}
	if err := tx.QueryRowContext(ctx, l.settle).Scan(&at.server, &at.session, new(string)); err != nil {
		tx.Rollback()
		return nil, at, err
	}
	return tx, at, nil
}

// run runs statements in a transaction. In SQLite, where there is no pooler, each statement is committed by itself.
func (l *lease) run(ctx context.Context, on connection, f func(statements) error) error {
	if !l.dialect.locks {
		return f(on)
	}
	return l.atomically(ctx, on, f)
}

// exec runs one statement.
func (l *lease) exec(ctx context.Context, on connection, statement string, args ...any) (rows int, err error) {
	err = l.run(ctx, on, func(on statements) error {
		rows, err = l.affected(ctx, on, statement, args...)
		return err
	})
	return rows, err
}

// row runs one query, and scans its row.
func (l *lease) row(ctx context.Context, on connection, to []any, query string, args ...any) error {
	return l.run(ctx, on, func(on statements) error { return on.QueryRowContext(ctx, l.sql(query), args...).Scan(to...) })
}

// rows is query in a transaction of its own.
func (l *lease) rows(ctx context.Context, on connection, each func() error, to []any, query string, args ...any) error {
	return l.run(ctx, on, func(on statements) error { return l.query(ctx, on, each, to, query, args...) })
}

// query runs one query. For each row it scans the columns into the same variables, and then calls each.
func (l *lease) query(ctx context.Context, on statements, each func() error, to []any, query string, args ...any) error {
	rows, err := on.QueryContext(ctx, l.sql(query), args...)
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

// atomically runs statements in one transaction, also in SQLite.
func (l *lease) atomically(ctx context.Context, on connection, f func(tx statements) error) error {
	tx, err := l.begin(ctx, on)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if err := f(tx); err != nil {
		return err
	}
	return tx.Commit()
}
