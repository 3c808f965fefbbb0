package sqloutbox

import (
	"context"
	"fmt"
	"hash/crc32"
	"strings"
)

// Debezium reads the database's log, so its programs may delete an event in the transaction that inserts it. No relay would see that
// row. The guard is a pair of triggers that makes such a delete fail: one notes the first id that a transaction inserts, and the other
// rejects deletes from that id on.

// guardMessage is the error of that delete. MySQL allows 128 characters.
const guardMessage = "omnibus relay cannot send an event that its own transaction deletes: keep the row (in Quarkus, remove-after-insert=false)"

const (
	postgresFirstEvent = `nullif(current_setting('omnibus.first_event', true), '')::bigint`
	postgresIsGuarded  = `(select count(*) = 2 from pg_trigger
    where tgrelid = {regclass} and tgname in ('omnibus_insert', 'omnibus_delete') and tgenabled in ('O', 'A'))`
)

// postgresGuard also checks the row's age, because an update that moves older rows to another partition inserts and deletes them.
const postgresGuard = `do $do$ begin
  if ` + postgresIsGuarded + ` then
    return;
  end if;
  create or replace function {_guard}() returns trigger language plpgsql as $function$ begin
    if tg_op = 'DELETE' then
      raise '` + guardMessage + `';
    end if;
    perform set_config('omnibus.first_event', new.omnibus_id::text, true);
    return new;
  end $function$;
  drop trigger if exists omnibus_insert on {table};
  drop trigger if exists omnibus_delete on {table};
  create trigger omnibus_insert before insert on {table} for each row
    when ((new.omnibus_id >= ` + postgresFirstEvent + `) is not true) execute function {_guard}();
  create trigger omnibus_delete after delete on {table} for each row
    when (old.omnibus_id >= ` + postgresFirstEvent + ` and age(old.xmin) <= 0) execute function {_guard}();
end $do$;
`

// mysqlFindTransaction sets a value that differs between the transactions of a session, because MySQL's variables outlast them. It stays
// null without performance_schema, and then the whole session counts as one transaction. Each product skips the other's comment.
const mysqlFindTransaction = `/*M! set this_transaction = if(@@in_transaction, (select sum(variable_value) from information_schema.session_status
      where variable_name in ('COM_BEGIN', 'COM_COMMIT', 'COM_ROLLBACK', 'COM_XA_START')), now(6)); */
    /*!80016 begin
      declare continue handler for sqlexception begin end;
      set this_transaction = (select event_id from performance_schema.events_transactions_current where thread_id = ps_current_thread_id());
    end; */`

// mysqlTriggers are the guard of MySQL. Finding the transaction is slow, so an insert does it for its first row only.
var mysqlTriggers = []struct{ event, create string }{
	{"insert", `create trigger {insert trigger} after insert on {table} for each row begin
  declare this_transaction varbinary(32);
  if not @omnibus_statement <=> now(6) then
    ` + mysqlFindTransaction + `
    if this_transaction <> @omnibus_transaction then
      set @omnibus_first_event = null;
    end if;
    set @omnibus_statement = now(6), @omnibus_transaction = this_transaction;
  end if;
  if (new.{serial} >= @omnibus_first_event) is not true then
    set @omnibus_first_event = new.{serial};
  end if;
end`},
	{"delete", `create trigger {delete trigger} after delete on {table} for each row begin
  declare this_transaction varbinary(32);
  if old.{serial} >= @omnibus_first_event then
    ` + mysqlFindTransaction + `
    if (this_transaction <> @omnibus_transaction) is not true then
      signal sqlstate '45000' set message_text = '` + guardMessage + `';
    end if;
  end if;
end`},
}

// mysqlResetGuard is an assignment that lets the relay delete rows in a session that it shares with the program that inserted them.
const mysqlResetGuard = `@omnibus_first_event = null`

// trigger returns the name of a trigger, which must be unique in the table's database.
func (t MySQLTable) trigger(event string) Table {
	schema, name := t.table.splitSchemaName()
	return Table(fmt.Sprintf("%somnibus_%s_%08x", schema, event, crc32.ChecksumIEEE([]byte(name))))
}

// mysqlGuardScript returns the statements that create the guard, for MySQL's client.
func mysqlGuardScript() string {
	script := "delimiter //\n"
	for _, trigger := range mysqlTriggers {
		script += trigger.create + "//\n"
	}
	return script + "delimiter ;\n"
}

// createMySQLGuard creates the triggers that are missing. A statement may fail because another process was first.
func (l *lease) createMySQLGuard(ctx context.Context, tx querier) error {
	restore, err := setForSession(ctx, tx, "sql_mode", `'STRICT_ALL_TABLES'`) // MariaDB's mode ORACLE has another syntax
	if err != nil {
		return err
	}
	defer restore()
	for _, trigger := range mysqlTriggers {
		exists, onOutbox := false, false
		find := func() error {
			return tx.QueryRowContext(ctx, `select count(*), coalesce(max(event_object_table = $3), false) from information_schema.triggers
				where trigger_schema = coalesce(nullif($1, ''), database()) and trigger_name = $2`,
				append(l.MySQL().trigger(trigger.event).schemaArgs(""), l.schemaArgs("")[1])...).Scan(&exists, &onOutbox)
		}
		err := find()
		if err == nil && exists && !onOutbox { // it has followed a renamed table
			_, err = l.execRowsAffected(ctx, tx, `drop trigger if exists {`+trigger.event+` trigger}`)
		}
		if err == nil && !onOutbox {
			_, err = l.execRowsAffected(ctx, tx, trigger.create)
		}
		if err != nil && (find() != nil || !onOutbox) {
			return fmt.Errorf("its triggers need the right TRIGGER, and with a binary log SUPER or log_bin_trust_function_creators: %w", err)
		}
	}
	return nil
}

// guardWarning adds the guard to a table that lacks it, as those of earlier releases do. It returns a warning if that is not possible.
func (q *queue) guardWarning(ctx context.Context, on connection) (string, error) {
	if !q.lease.hasView || q.guarded {
		return "", nil
	}
	guarded, missing, err := q.lease.findGuard(ctx, on)
	if q.guarded = guarded; err != nil || !missing {
		return "", err
	}
	if q.guardErr == nil { // only once, because inserts wait while this waits for its lock
		if q.guardErr = q.lease.addGuard(ctx); q.guardErr == nil {
			q.log.Info("added the triggers that keep a transaction from deleting its own events")
			q.guarded = true
			return "", nil
		}
	}
	return fmt.Sprintf("%s lacks the triggers that keep a transaction from deleting its own events, which are then lost: "+
		"run omnibus relay init --layout debezium as the table's owner (%v)", q.lease.Table, q.guardErr), nil
}

// findGuard reports whether the table has the guard or lacks it. In MySQL, neither may be known. It hides triggers from the relay's
// account, so this poses as the transaction that inserted the row with the id -1, deletes that, and rolls back.
func (l *lease) findGuard(ctx context.Context, on connection) (guarded, missing bool, err error) {
	if l.isPostgres() {
		err = l.queryRow(ctx, on, []any{&guarded}, `select `+postgresIsGuarded)
		return guarded, !guarded, err
	}
	tx, err := l.beginTx(ctx, on)
	if err != nil {
		return false, false, err
	}
	defer tx.Rollback()
	if _, err := tx.ExecContext(ctx, `set @omnibus_first_event = -1, @omnibus_transaction = null`); err != nil {
		return false, false, err
	}
	deleted, rejected := l.execRowsAffected(ctx, tx, `delete t from {each listed} {table} {by id}`, l.idListArgument([]outboxRowRef{{id: -1}}))
	return rejected != nil && strings.Contains(rejected.Error(), guardMessage), deleted > 0, nil
}

// addGuard creates the guard, unless it has to wait for the table for more than a second.
func (l *lease) addGuard(ctx context.Context) error {
	return l.withTx(ctx, l.db, func(tx querier) error {
		if l.isPostgres() {
			_, err := l.execRowsAffected(ctx, tx, `set local lock_timeout = '1s'; `+postgresGuard)
			return err
		}
		restore, err := setForSession(ctx, tx, "lock_wait_timeout", "1")
		if err != nil {
			return err
		}
		defer restore()
		return l.createMySQLGuard(ctx, tx)
	})
}

// setForSession changes a variable of MySQL until restore is called.
func setForSession(ctx context.Context, tx querier, name, value string) (restore func(), err error) {
	_, err = tx.ExecContext(ctx, fmt.Sprintf(`set @omnibus_%s = @@session.%[1]s, session %[1]s = %s`, name, value))
	return func() { tx.ExecContext(ctx, fmt.Sprintf(`set session %s = @omnibus_%[1]s`, name)) }, err
}
