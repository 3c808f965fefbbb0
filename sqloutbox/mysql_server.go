package sqloutbox

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

var (
	// errUnsupported means that a setting of MySQL, or a property of a table, would break the relay's promise.
	errUnsupported = errors.New("the relay cannot work with this database")
	errNoSerial    = errors.New("the outbox has no auto_increment column that is the first column of an index")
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

// serialColumn is the auto_increment column of an outbox.
type serialColumn struct {
	table         string // with its database
	column, index string
}

// tableCondition is the condition for a table in information_schema, with the arguments of Table.schemaArgs.
const tableCondition = `table_schema = coalesce(nullif($1, ''), database()) and table_name = $2`

func (t Table) schemaArgs(ending string) []any {
	schema, name := t.splitSchemaName()
	return []any{strings.TrimSuffix(schema, "."), name + ending}
}

// findSerialColumn finds the auto_increment column of the outbox. It returns the zero value if there is none.
func (l *lease) findSerialColumn(ctx context.Context) (s serialColumn, err error) {
	err = l.withTx(ctx, l.db, func(tx querier) error {
		// information_schema does not say whether a table or a right is missing.
		if _, err := l.execRowsAffected(ctx, tx, `select 1 from {table} limit 0`); err != nil {
			return err
		}
		columnType := ""
		err := tx.QueryRowContext(ctx, `select concat(table_schema, '.', table_name), column_name, column_type
			from information_schema.columns where `+tableCondition+` and extra like '%auto_increment%'`, l.schemaArgs("")...).
			Scan(&s.table, &s.column, &columnType)
		if err != nil {
			return err
		}
		if strings.Contains(columnType, "unsigned") {
			return fmt.Errorf("%w: the column %s of the outbox is unsigned, and the relay needs a row with -1: execute "+
				"`alter table %s modify %[2]s bigint not null auto_increment`, or replace a generated my_row_id by another primary key", errUnsupported, s.column, s.table)
		}
		return tx.QueryRowContext(ctx, `select index_name from information_schema.statistics
			where `+tableCondition+` and column_name = $3 and seq_in_index = 1 order by non_unique limit 1`, append(l.schemaArgs(""), s.column)...).
			Scan(&s.index)
	})
	if errors.Is(err, sql.ErrNoRows) {
		return serialColumn{}, nil
	}
	return s, err
}

func (l *lease) noSerialError() error {
	return fmt.Errorf("%w: %w (%s): run omnibus relay init; if a migration has changed that column, make it `bigint not null auto_increment` again",
		errUnsupported, errNoSerial, l.Table)
}

// checkMySQLSettings returns errUnsupported if the settings of the server or the engines of the tables break the relay's promise. It returns
// a warning instead if commits are not durable and that was accepted, and errReplica for a replica.
func (l *lease) checkMySQLSettings(ctx context.Context, on connection) (warning string, err error) {
	if err := l.checkNotReplica(ctx, on); err != nil {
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
		err := l.query(ctx, tx, l.noSerialError, []any{new(int)}, `select 1 from information_schema.columns where `+tableCondition+
			` and column_name = $3 and extra not like '%auto_increment%'`, append(l.schemaArgs(""), strings.Trim(l.dialect.serial, "`"))...)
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

// fatalMySQLErrors are MySQL's errors for a missing database, table, column or right, a rejected login and an invalid view. Drivers
// have no common interface for the number, so this is the text of go-sql-driver/mysql.
var fatalMySQLErrors = regexp.MustCompile(`\bError (1044|1045|1046|1049|1054|1130|1142|1143|1146|1356|1449|1698|1820|1862|3118|3159|4151)\b`)

func isFatalMySQLError(err error) bool {
	return err != nil && fatalMySQLErrors.MatchString(err.Error())
}
