package sqloutbox

import (
	"context"
	"database/sql"
	"errors"
	"strings"
)

// querier is a connection or a transaction. The lease's exec and queries take either, and begin a transaction if they need one.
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

// replacer returns the replacer of the names and phrases in braces, for a database. savedIdentity is as in lease.
func (t Table) replacer(d dialect, savedIdentity string) *strings.Replacer {
	phrases := append(d.phrases(t), "{noted}", quoteLiteral(savedIdentity))
	phrases = append(phrases, d.identity().phrases(strings.NewReplacer(phrases...), savedIdentity != "")...)
	return strings.NewReplacer(phrases...)
}

func (l *lease) setDialect(d dialect) { l.dialect, l.names = d, l.replacer(d, l.savedIdentity) }

// expandSQL returns a statement in which the names and phrases in braces are replaced.
func (l *lease) expandSQL(statement string) string { return l.names.Replace(statement) }

// idListArgument returns the ids of rows as an argument for {listed}.
func (l *lease) idListArgument(rows []rowRef) string { return l.dialect.formatArray(idsOf(rows)) }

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
	return l.session != nil && sqlState(err) == ""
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

// withTx runs statements in on, if that is a transaction, or else in a new one. If the dialect autocommits, each statement is one.
func (l *lease) withTx(ctx context.Context, on querier, f func(tx querier) error) error {
	if c, ok := on.(connection); ok && !l.dialect.autocommits() {
		return l.withAtomicTx(ctx, c, f)
	}
	return f(on)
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

// exec runs a statement, and returns the number of rows that it changed.
func (l *lease) exec(ctx context.Context, on querier, statement string, args ...any) (rows int, err error) {
	err = l.withTx(ctx, on, func(tx querier) error {
		result, err := tx.ExecContext(ctx, l.expandSQL(statement), args...)
		if err != nil {
			return err
		}
		n, err := result.RowsAffected()
		rows = int(n)
		return err
	})
	return rows, err
}

// execEach runs statements until one fails.
func (l *lease) execEach(ctx context.Context, on querier, statements ...string) error {
	for _, statement := range statements {
		if _, err := l.exec(ctx, on, statement); err != nil {
			return err
		}
	}
	return nil
}

// queryRow runs a query, and scans its row.
func (l *lease) queryRow(ctx context.Context, on querier, to []any, query string, args ...any) error {
	return l.withTx(ctx, on, func(tx querier) error { return tx.QueryRowContext(ctx, l.expandSQL(query), args...).Scan(to...) })
}

// findRow is queryRow for a query that may have no row.
func (l *lease) findRow(ctx context.Context, on querier, to []any, query string, args ...any) (found bool, err error) {
	err = l.query(ctx, on, func() error {
		found = true
		return nil
	}, to, query, args...)
	return found && err == nil, err
}

// queryValue returns the result of a query with one row and one column.
func queryValue[T any](ctx context.Context, l *lease, on querier, query string, args ...any) (value T, err error) {
	err = l.queryRow(ctx, on, []any{&value}, query, args...)
	return value, err
}

// queryColumn returns the result of a query with one column.
func queryColumn[T any](ctx context.Context, l *lease, on querier, query string, args ...any) (values []T, err error) {
	var value T
	err = l.query(ctx, on, func() error {
		values = append(values, value)
		return nil
	}, []any{&value}, query, args...)
	return values, err
}

// query runs a query. For each row it scans the columns into the same variables, and then calls each.
func (l *lease) query(ctx context.Context, on querier, each func() error, to []any, query string, args ...any) error {
	return l.withTx(ctx, on, func(tx querier) error {
		rows, err := tx.QueryContext(ctx, l.expandSQL(query), args...)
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
	})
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
