package sqloutbox

import (
	"context"
	"database/sql"
	"errors"
)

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

var (
	errRestarted      = errors.New("the database was restarted, or another server replaced it")
	errSessionChanged = errors.New("a pooler gave the relay a different session")
)

// pinnedConnection returns the connection for the goroutine that remembers which rows exist. Its session ends if the server crashes, after
// which the database may have fewer rows.
func (l *lease) pinnedConnection() connection {
	if l.session != nil {
		return l.session
	}
	return l.db
}

// isSessionLost reports whether an error means that the session is lost: it is not a response from Postgres. Drivers of MySQL have no
// common way to show that, so there the relay begins again after every error, deadlocks and lock timeouts included.
func (l *lease) isSessionLost(err error) bool {
	var response interface{ SQLState() string }
	return l.session != nil && !errors.As(err, &response)
}

// beginTx begins a transaction. It returns an error if the server was restarted, because it may have lost changes that the relay
// knows. It also returns an error if a pooler has changed the session, because the lock belongs to the old one.
func (l *lease) beginTx(ctx context.Context, on connection) (transaction, error) {
	tx, at, err := l.dialect.begin(ctx, l, on)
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

// withTx runs statements in a transaction. If the dialect autocommits, each statement is one.
func (l *lease) withTx(ctx context.Context, on connection, f func(querier) error) error {
	if l.dialect.autocommits() {
		return f(on)
	}
	return l.withAtomicTx(ctx, on, f)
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

// exec runs one statement.
func (l *lease) exec(ctx context.Context, on connection, statement string, args ...any) (rows int, err error) {
	err = l.withTx(ctx, on, func(on querier) error {
		rows, err = l.execRowsAffected(ctx, on, statement, args...)
		return err
	})
	return rows, err
}

// execRowsAffected runs a statement, and returns the number of rows that it changed.
func (l *lease) execRowsAffected(ctx context.Context, on querier, statement string, args ...any) (int, error) {
	result, err := on.ExecContext(ctx, l.expandSQL(statement), args...)
	if err != nil {
		return 0, err
	}
	rows, err := result.RowsAffected()
	return int(rows), err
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

// queryIDs returns the result of a query with one column.
func (l *lease) queryIDs(ctx context.Context, on querier, query string, args ...any) (idSet, error) {
	ids, id := make(idSet), int64(0)
	return ids, l.query(ctx, on, func() error {
		ids.add(id)
		return nil
	}, []any{&id}, query, args...)
}

// columnsOf returns the names of a table's columns.
func (l *lease) columnsOf(ctx context.Context, table string) (names []string, err error) {
	err = l.withTx(ctx, l.db, func(tx querier) error {
		rows, err := tx.QueryContext(ctx, l.expandSQL(`select * from `+table+` limit 0`))
		if err != nil {
			return err
		}
		defer rows.Close()
		names, err = rows.Columns()
		return err
	})
	return names, err
}

// checkNotHidden returns errHidden if row level security keeps the relay from working.
func (l *lease) checkNotHidden(ctx context.Context, on querier) error {
	_, err := l.dialect.checkRowSecurity(ctx, l, on, "")
	return err
}

// rowSecurityWarning is checkRowSecurity in a transaction of its own.
func rowSecurityWarning(ctx context.Context, l *lease, on connection) (warning string, err error) {
	err = l.withTx(ctx, on, func(on querier) error {
		warning, err = l.dialect.checkRowSecurity(ctx, l, on, "")
		return err
	})
	return warning, err
}
