package sqloutbox

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// supportedMySQL reports whether a result of version() is that of MySQL with invisible columns, or of MariaDB with json_table. The
// ids of TiDB and Vitess do not follow the order of inserts.
func supportedMySQL(version string) bool {
	v, least := make([]int, 3), []int{8, 0, 23}
	if _, err := fmt.Sscanf(version, "%d.%d.%d", &v[0], &v[1], &v[2]); err != nil {
		return false
	}
	if strings.Contains(version, "MariaDB") {
		least = []int{10, 6, 0}
	}
	return slices.Compare(v, least) >= 0 && !strings.Contains(version, "TiDB") && !strings.Contains(version, "Vitess")
}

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

// sessionSetting is a variable of MySQL, and an expression for its value.
type sessionSetting struct{ name, value string }

// mysqlSettings apply during a transaction. With the timeouts, the server ends that of a frozen relay after leaseTimeout. The others
// keep results complete and unchanged, whatever the connection is configured for.
var mysqlSettings = [...]sessionSetting{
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
// stands for the elements of a result of dialect.formatArray, also in a literal.
func bindMySQLArgs(query string, args []any) (bound string, left []any) {
	if len(args) == 0 { // the statement may have SQL of the user
		return query, nil
	}

	var b strings.Builder
	var within byte // the quote that has begun a name or a literal, or 0
	for i := 0; i < len(query); i++ {
		switch c := query[i]; {
		case c == within:
			within = 0
		case within == 0 && (c == '`' || c == '\''):
			within = c
		}
		rest, elements := strings.CutPrefix(query[i+1:], "*")
		quoted := within == '`' || within == '\'' && !elements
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

// withSessionSettings runs statements in one transaction, with further settings.
func withSessionSettings(ctx context.Context, l *lease, settings []sessionSetting, f func(tx querier) error) error {
	return l.withAtomicTx(ctx, l.db, func(tx querier) error {
		for _, s := range settings {
			restore, err := setForSession(ctx, tx, s.name, s.value)
			if err != nil {
				return err
			}
			defer restore()
		}
		return f(tx)
	})
}

func (d mysql) periodicChecks(q *queue) []periodicCheck {
	reportOrder := func(ctx context.Context, _ *lease, on connection) (string, error) {
		return "", d.reportInsertOrder(ctx, q, on)
	}
	followCreated := func(ctx context.Context, _ *lease, on connection) (string, error) {
		return "", d.followCreated(ctx, q, on)
	}
	return []periodicCheck{{run: d.checkNoCascade}, {d.checkServer, riskTwice}, {run: reportOrder}, {run: followCreated}}
}

// mysqlCascade matches the name of a foreign key and the table that it refers to.
var mysqlCascade = regexp.MustCompile(`(?m)^ *CONSTRAINT (.+) FOREIGN KEY \(.+\) REFERENCES (.+) \(.+\) ON DELETE CASCADE`)

// checkNoCascade reads the table's definition, because MariaDB's information_schema hides foreign keys from an account with rights only to tables.
func (mysql) checkNoCascade(ctx context.Context, l *lease, on connection) (string, error) {
	name, definition := "", ""
	if err := l.queryRow(ctx, on, []any{&name, &definition}, `show create table {table}`); err != nil {
		return "", err
	}
	for _, key := range mysqlCascade.FindAllStringSubmatch(definition, -1) {
		if strings.Trim(key[2], "`\"") == name {
			return "", l.cascadeError(key[1])
		}
	}
	return "", nil
}

// checkServer returns errUnsupported if the settings of the server or the engines of the tables break the relay's promise. It returns
// a warning instead if commits are not durable and that was accepted, and errReplica for a replica.
func (d mysql) checkServer(ctx context.Context, l *lease, on connection) (warning string, err error) {
	if err := d.checkNotReplica(ctx, l, on); err != nil {
		return "", err
	}
	settings := make(map[string]string)
	err = l.withTx(ctx, on, func(tx querier) error {
		for _, ending := range []string{"", "_relay", "_order", "_refused"} {
			engine := ""
			err := l.query(ctx, tx, func() error {
				return fmt.Errorf("%w: %s%s has the engine %s: execute `alter table %[2]s%[3]s engine = InnoDB`", errUnsupported, l.Table, ending, engine)
			}, []any{&engine}, `select engine from information_schema.tables where `+tableCondition+` and engine <> 'InnoDB'`, l.schemaArgs(ending)...)
			if err != nil {
				return err
			}
		}
		err := l.query(ctx, tx, func() error { return noSerialError(l.Table) }, []any{new(int)}, `select 1 from information_schema.columns where `+tableCondition+
			` and column_name = $3 and extra not like '%auto_increment%'`, append(l.schemaArgs(""), d.serial.column)...)
		if err != nil {
			return err
		}
		name, value := "", ""
		return l.query(ctx, tx, func() error {
			settings[name] = value
			return nil
		}, []any{&name, &value}, `show variables where variable_name in ('innodb_flush_log_at_trx_commit', 'log_bin', 'sync_binlog',
			'binlog_format', 'wsrep_on', 'group_replication_single_primary_mode')`)
	})
	if err != nil {
		return "", err
	}
	return checkSettings(settings, l.relaxed)
}

// checkSessionModes must precede all transactions that set their isolation level.
func checkSessionModes(ctx context.Context, db *sql.DB) error {
	completion, modes := "", ""
	switch err := db.QueryRowContext(ctx, `select @@completion_type, concat(',', @@sql_mode) limit 1`).Scan(&completion, &modes); {
	case err != nil:
		return err
	case completion == "CHAIN":
		return fmt.Errorf("%w: it has completion_type=CHAIN, so a commit begins another transaction: set it to NO_CHAIN", errUnsupported)
	case strings.Contains(modes, ",EMPTY_STRING_IS_NULL"):
		return fmt.Errorf("%w: remove EMPTY_STRING_IS_NULL from its sql_mode", errUnsupported)
	}
	return nil
}

func checkSettings(settings map[string]string, relaxed bool) (warning string, err error) {
	const several = "%w: it has %s, and ids from several primaries do not follow the order of a key's changes: use a single primary"
	logs, lax := settings["log_bin"] == "ON", ""
	switch flush := settings["innodb_flush_log_at_trx_commit"]; {
	case settings["wsrep_on"] == "ON":
		return "", fmt.Errorf(several+" without Galera", errUnsupported, "wsrep_on=ON")
	case settings["group_replication_single_primary_mode"] == "OFF":
		return "", fmt.Errorf(several, errUnsupported, "group_replication_single_primary_mode=OFF")
	case logs && settings["binlog_format"] == "STATEMENT":
		return "", fmt.Errorf("%w: it has binlog_format=STATEMENT, which does not allow READ COMMITTED: set it to ROW or MIXED", errUnsupported)
	case flush != "1" && flush != "3": // MariaDB's 3 syncs more often than 1
		lax = "innodb_flush_log_at_trx_commit"
	case logs && settings["sync_binlog"] != "1":
		lax = "sync_binlog"
	default:
		return "", nil
	}
	warning = fmt.Sprintf("with %s=%s, a crash of the database can undo the relay's commits, and rows are sent twice", lax, settings[lax])
	if relaxed {
		return warning, nil
	}
	return "", fmt.Errorf("%w: %s: set it to 1, or accept this risk with omnibus relay --relaxed-durability (Relay.RelaxedDurability)",
		errUnsupported, warning)
}

// errReplica makes a relay wait. On a replica it would send the rows that the source's relay sends, and its deletes would break the
// replication. Stopped threads do not show a promotion, because they may start again.
var errReplica = errors.New("the server is a replica, where no relay works: connect to its source, " +
	"or execute `reset replica all` if it was promoted")

// checkNotReplica returns errReplica if the server has a source. MariaDB shows every account whether it is applying changes. The rest
// needs the right REPLICATION CLIENT, or REPLICA MONITOR.
func (mysql) checkNotReplica(ctx context.Context, l *lease, on connection) error {
	return l.withTx(ctx, on, func(tx querier) error {
		threads, listSources := 0, `show replica status`
		err := l.query(ctx, tx, func() error {
			if listSources = `show all replicas status`; threads > 0 { // only MariaDB has this variable
				return errReplica
			}
			return nil
		}, []any{new(string), &threads}, `show global status like 'Slaves_running'`)
		if err != nil {
			return err
		}
		sources, err := tx.QueryContext(ctx, listSources)
		if err != nil {
			if strings.Contains(err.Error(), "Error 1227") { // the right is missing
				return nil
			}
			return err
		}
		defer sources.Close()
		if sources.Next() {
			return errReplica
		}
		return sources.Err()
	})
}

// mysqlCreated is an expression for the creation times of the outbox and the relay's table, with the arguments of Table.createdArgs. A
// dump has the times that were saved, but loading it creates new tables. Some forms of ALTER TABLE change them too.
const mysqlCreated = `coalesce((select group_concat(unix_timestamp(create_time) order by table_name separator ' ')
	from information_schema.tables where table_schema = coalesce(nullif($1, ''), database()) and table_name in ($2, $3)), '')`

func (t Table) createdArgs() []any { return append(t.schemaArgs(""), t.schemaArgs("_relay")[1]) }

// followCreated accepts a new creation time of {_relay}, which saveOrder may have altered. A restore would have ended the generation.
func (mysql) followCreated(ctx context.Context, q *queue, on connection) error {
	created, err := queryValue[string](ctx, q.lease, on, `select `+mysqlCreated, q.lease.createdArgs()...)
	if err != nil {
		return err
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	if ofOutbox, _, _ := strings.Cut(created, " "); strings.HasPrefix(q.created, ofOutbox+" ") {
		q.created = created
	}
	return nil
}

// checkReloaded warns if rows wait in tables that are not those of the last checkpoint.
func (mysql) checkReloaded(ctx context.Context, q *queue, before *checkpointExtras) error {
	hasRows, hasMarker := false, false
	err := q.lease.queryRow(ctx, q.lease.db, []any{&q.created, &hasRows, &hasMarker},
		`select `+mysqlCreated+`, exists (select 1 from {table} where {table has event}), {identity} <> ''`, q.lease.createdArgs()...)
	switch {
	case err != nil || !hasRows:
	case hasMarker && before.Outbox == "":
		q.log.Warn("a relay has worked on this outbox, but its checkpoint is gone: rows that it sent and did not delete are sent again")
	case before.Created != "" && q.created != before.Created:
		q.log.Warn("the outbox's tables were recreated or altered: if they were loaded from a dump, rows sent after that state may be sent again; " +
			"if ids were set back after a kill, a new row that equals a sent one with its id counts as sent")
	}
	return err
}
