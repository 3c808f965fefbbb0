package sqloutbox

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// connect does not look for a pooler: MySQL's proxies keep a session that has a lock for its client.
func (d mysql) connect(ctx context.Context, l *lease) (warning string, err error) {
	if warning, err = d.checkServer(ctx, l, l.db); err != nil {
		return "", err
	}
	if err := l.openSession(ctx); err != nil {
		return "", err
	}
	tx, at, err := d.begin(ctx, l, l.session)
	if l.lockSession = at; err != nil {
		return "", err
	}
	return warning, tx.Rollback()
}

// mysqlSettings apply during a transaction. With the timeouts, the server ends that of a frozen relay after leaseTimeout. The others
// keep results complete and unchanged, whatever the connection is configured for.
var mysqlSettings = [...]struct{ name, value string }{
	{"wait_timeout", "4"},
	{"net_read_timeout", "4"},
	{"net_write_timeout", "4"},
	{"sql_select_limit", "18446744073709551615"},
	{"sql_safe_updates", "0"},
	{"character_set_results", "utf8mb4"},
}

// errReadOnly makes a relay wait. It is checked because an administrator's account could write to a replica.
var errReadOnly = errors.New("the database is read-only; it may be a replica")

// mysqlTransaction is a transaction that restores the settings of its session, which applications may use next. It does not use
// sql.Tx, whose commit has no context.
type mysqlTransaction struct {
	ctx      context.Context
	conn     *sql.Conn // nil once the transaction has ended
	borrowed bool      // conn goes back to the pool
	restore  string
}

// begin uses READ COMMITTED, which takes no gap locks, for which inserts would wait.
func (d mysql) begin(ctx context.Context, l *lease, on connection) (_ transaction, at sessionID, err error) {
	tx := &mysqlTransaction{ctx: ctx}
	if tx.conn, _ = on.(*sql.Conn); tx.conn == nil {
		if tx.conn, err = l.db.Conn(ctx); err != nil {
			return nil, at, err
		}
		tx.borrowed = true
	}
	isolation := "read committed"
	if l.readUncommitted {
		isolation = "read uncommitted"
	}
	if err = tx.execAll("set transaction isolation level "+isolation, "start transaction"); err == nil {
		at, err = tx.applySessionSettings(l.readOnly, d.resets)
	}
	if err != nil {
		tx.releaseConn(err)
		return nil, at, err
	}
	return tx, at, nil
}

// applySessionSettings checks the server, and applies mysqlSettings. Outside the transaction, a proxy might send its query to a replica.
func (tx *mysqlTransaction) applySessionSettings(reads bool, resets []string) (at sessionID, err error) {
	var before [len(mysqlSettings)]sql.NullString
	readOnly := ""
	query := `select crc32(concat_ws(' ', @@server_id, @@hostname, @@port)) + 1, connection_id(), @@global.read_only`
	to := []any{&at.server, &at.session, &readOnly}
	for i, s := range mysqlSettings {
		query, to = query+", @@session."+s.name, append(to, &before[i])
	}
	if err := tx.conn.QueryRowContext(tx.ctx, query).Scan(to...); err != nil {
		return at, err
	}
	if !reads && readOnly != "0" && readOnly != "OFF" {
		return at, errReadOnly
	}
	var during, after []string
	for i, s := range mysqlSettings {
		during, after = append(during, s.name+" = "+s.value), append(after, s.name+" = "+cmp.Or(before[i].String, "null"))
	}
	during, after = append(during, resets...), append(after, resets...)
	tx.restore = "set session " + strings.Join(after, ", ")
	return at, tx.execAll("set session " + strings.Join(during, ", "))
}

func (tx *mysqlTransaction) execAll(statements ...string) error {
	for _, statement := range statements {
		if _, err := tx.conn.ExecContext(tx.ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// releaseConn gives up the connection. After an error its state is not known, so it is closed.
func (tx *mysqlTransaction) releaseConn(err error) {
	if err != nil {
		tx.conn.Raw(func(any) error { return driver.ErrBadConn })
	}
	if tx.borrowed {
		tx.conn.Close()
	}
	tx.conn = nil
}

func (tx *mysqlTransaction) commitOrRollback(verb string) error {
	if tx.conn == nil {
		return sql.ErrTxDone
	}
	err := tx.execAll(verb + " and no chain no release")
	if err != nil {
		tx.releaseConn(err)
	} else {
		tx.releaseConn(tx.execAll(tx.restore))
	}
	return err
}

// Commit implements transaction, like the following methods.
func (tx *mysqlTransaction) Commit() error { return tx.commitOrRollback("commit") }

func (tx *mysqlTransaction) Rollback() error { return tx.commitOrRollback("rollback") }

func (tx *mysqlTransaction) QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	query, args = bindMySQLArgs(query, args)
	return tx.conn.QueryContext(ctx, query, args...)
}

func (tx *mysqlTransaction) QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row {
	query, args = bindMySQLArgs(query, args)
	return tx.conn.QueryRowContext(ctx, query, args...)
}

func (tx *mysqlTransaction) ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error) {
	query, args = bindMySQLArgs(query, args)
	return tx.conn.ExecContext(ctx, query, args...)
}

// bindMySQLArgs converts the parameters $1 to $9 to MySQL's. Integers become literals, so that most statements need not be prepared. $*1
// stands for the elements of a result of dialect.formatArray.
func bindMySQLArgs(query string, args []any) (bound string, left []any) {
	var b strings.Builder
	for i, quoted := 0, false; i < len(query); i++ {
		quoted = quoted != (query[i] == '`')
		rest, elements := strings.CutPrefix(query[i+1:], "*")
		if quoted || query[i] != '$' || rest == "" || rest[0] < '1' || rest[0] > '9' {
			b.WriteByte(query[i])
			continue
		}
		i = len(query) - len(rest)
		switch arg := args[rest[0]-'1'].(type) {
		case int64:
			b.WriteString(strconv.FormatInt(arg, 10))
		case int, int32:
			fmt.Fprint(&b, arg)
		default:
			if elements {
				b.WriteString(cmp.Or(strings.Trim(arg.(string), "[]"), "null"))
			} else {
				b.WriteByte('?')
				left = append(left, arg)
			}
		}
	}
	return b.String(), left
}

// setForSession changes a variable of MySQL until restore is called.
func setForSession(ctx context.Context, tx querier, name, value string) (restore func(), err error) {
	_, err = tx.ExecContext(ctx, fmt.Sprintf(`set @omnibus_%s = @@session.%[1]s, session %[1]s = %s`, name, value))
	return func() { tx.ExecContext(ctx, fmt.Sprintf(`set session %s = @omnibus_%[1]s`, name)) }, err
}
