package sqloutbox

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
)

// mysqlView is the dialect of LayoutDebezium in MySQL or MariaDB.
type mysqlView struct {
	mysql
	view
}

func (d mysql) with(v view) mysqlView {
	d.resets = []string{mysqlResetGuard}
	return mysqlView{d, v}
}

func (d mysql) loadView(ctx context.Context, l *lease, settings Debezium) error {
	v, err := newView(ctx, l, settings, quoteMySQL, `select lower(column_name) from information_schema.columns
		where `+tableCondition+` and column_name in %s order by 1`, l.schemaArgs("")...)
	l.setDialect(d.with(v))
	return err
}

func (d mysqlView) phrases(t Table) []string {
	quoted, hash := t.MySQL().quotedName, `crc32(concat_ws(' ', crc32(`+strings.Join(d.eventColumns, `), '', crc32(`)+`)))`
	return slices.Concat([]string{
		"{checksum}", mysqlChecksum(d.eventExpression(quoted(""), quoteMySQL(d.serial.column), hash)),
		"{insert trigger}", mysqlTriggerName(t, "insert").MySQL().quotedName(""),
		"{delete trigger}", mysqlTriggerName(t, "delete").MySQL().quotedName(""),
	}, viewPhrases(quoted), d.mysql.phrases(t))
}

func (d mysqlView) identity() tableIdentity {
	return mysqlMarker{d.settings.RouteColumn, d.settings.PayloadColumn}.identity()
}

const (
	mysqlAddSettings = `alter table {_relay} add column debezium text`
	// mysqlAddSerial is for a table without an auto_increment column. Inserts that name no columns skip an invisible one.
	mysqlAddSerial = `alter table {table} add column omnibus_id bigint not null auto_increment invisible, add unique key (omnibus_id)`
	// mysqlDebeziumView returns bytes as they are, and text in UTF-8. The payload is converted only as it is read (mysqlSettings),
	// because a function would return null above max_allowed_packet. A binary id is sent as Connect's converter for headers sends it.
	mysqlDebeziumView = `create sql security invoker view {rows} as select
  {serial} as id,
  concat(<topic>) as topic,
  if(charset(<key>) = 'binary', cast(concat(<key>) as binary), cast(convert(<key> using utf8mb4) as binary)) as "key",
  <value> as value,
  concat(<headers>) as headers,
  cast(null as signed) as "partition",
  cast(null as signed) as created_at
from {table}`
	mysqlIDHeader = `json_object('id', if(charset(concat(<id>)) = 'binary', convert(replace(to_base64(<id>), char(10), '') using utf8mb4),
    convert(<id> using utf8mb4)))`
	// mysqlPayloadOrTombstone finds text that has only characters up to the space, which Java's trim removes.
	mysqlPayloadOrTombstone = `if(charset(<payload>) <> 'binary'
    and convert(<payload> using utf8mb4) not regexp convert(concat('[^', char(1), '- ]') using utf8mb4), null, <payload>)`
	// mysqlTraceHeader is a member of a JSON object with the property <name>, or null. It has no backslash, whose meaning in a literal
	// depends on sql_mode. A property escapes with it, so char(1) stands in for an escaped one while the others are removed.
	mysqlTraceHeader = `'<name>', nullif(replace(replace(replace(
      substring(regexp_substr(convert(<tracing> using utf8mb4), '(?m)^<name>=[ -~]*'), length('<name>=') + 1),
      char(92, 92 using utf8mb4), char(1 using utf8mb4)), char(92 using utf8mb4), ''), char(1 using utf8mb4), char(92 using utf8mb4)), '')`
)

// mysqlDebeziumDDL returns the statements for the table and for its view.
func mysqlDebeziumDDL(settings Debezium) (table, view string) {
	value := "<payload>"
	if settings.TombstoneOnEmptyPayload {
		value = mysqlPayloadOrTombstone
	}
	headers := mysqlIDHeader
	if settings.TracingColumn != "" { // a patch leaves out its nulls
		headers = "json_merge_patch(" + headers + ", json_object(" + forTraceHeaders(mysqlTraceHeader) + "))"
	}

	table = settings.tableDDL("char(36) not null default (uuid()) primary key", "json") + mysqlOptions
	view = settings.complete(mysqlDebeziumView, strings.Join(settings.topicParts(), ", "), value, headers)
	return table, view
}

func (d mysql) debeziumSchema(t Table, settings Debezium, order Order) string {
	table, createView := mysqlDebeziumDDL(settings)
	statements := append([]string{table, mysqlAddSerial, createView}, mysqlRelayTables...)
	if settings != (Debezium{}).withDefaults() {
		statements = append(statements, mysqlAddSettings, settings.saveStatement())
	}
	script := mysqlScript(statements...)
	for _, trigger := range mysqlTriggers {
		script += mysqlCompoundScript(trigger.create)
	}
	d.serial.column = "omnibus_id"
	return t.replacer(d.with(view{}), "").Replace(script + mysqlOrderScript(settings.lockedKey(), order))
}

// createDebezium has steps that check whether they are still needed, because each statement commits by itself.
func (d mysql) createDebezium(ctx context.Context, l *lease, settings, saved Debezium, order Order) (err error) {
	if err := checkDebeziumColumns(ctx, l, settings.RouteColumn, settings.PayloadColumn); err != nil { // for the mysqlMarker
		return err
	}
	table, createView := mysqlDebeziumDDL(settings)
	if err := l.execEach(ctx, l.db, table); err != nil {
		return err
	}
	if d.serial, err = d.findSerialColumn(ctx, l); err == nil && d.serial.column == "" {
		failed := d.addAutoIncrementColumn(ctx, l)
		if d.serial, err = d.findSerialColumn(ctx, l); d.serial.column == "" {
			err = cmp.Or(failed, err, errNoSerial)
		}
	}
	if err != nil {
		return err
	}
	withView := d.with(view{settings: settings})
	l.setDialect(withView)
	if err := execUnless(ctx, l, `select 1 from {rows} limit 0`, createView); err != nil {
		return err
	}
	err = l.execEach(ctx, l.db, mysqlRelayTables...)
	if err == nil && settings != saved {
		if err = execUnless(ctx, l, `select debezium from {_relay} limit 0`, mysqlAddSettings); err == nil {
			err = l.execEach(ctx, l.db, settings.saveStatement())
		}
	}
	if err == nil {
		err = d.saveCreated(ctx, l)
	}
	if err != nil {
		return err
	}
	if err := l.withTx(ctx, l.db, func(tx querier) error { return withView.createGuard(ctx, l, tx) }); err != nil {
		return err
	}
	return d.applyOrder(ctx, l, settings.lockedKey(), order)
}

// execUnless runs a statement unless a probe works. The statement may fail because another process was first.
func execUnless(ctx context.Context, l *lease, probe, statement string) error {
	if l.execEach(ctx, l.db, probe) == nil {
		return nil
	}
	if err := l.execEach(ctx, l.db, statement); err != nil && l.execEach(ctx, l.db, probe) != nil {
		return err
	}
	return nil
}

func (mysql) addAutoIncrementColumn(ctx context.Context, l *lease) error {
	statement := mysqlAddSerial
	partitioned, err := queryValue[bool](ctx, l, l.db, `select create_options like '%partitioned%' from information_schema.tables where `+tableCondition,
		l.schemaArgs("")...)
	if err != nil {
		return err
	}
	if partitioned { // its unique keys must have the partitioning columns
		statement = strings.Replace(statement, "unique key", "key", 1)
	}
	return l.execEach(ctx, l.db, statement)
}

func (mysql) outboxColumns(ctx context.Context, l *lease, tx querier) ([]tableColumn, error) {
	return queryTableColumns(ctx, l, tx, `select column_name, '', coalesce(character_set_name, ''),
			data_type like '%binary' or data_type like '%blob',
			data_type in ('date', 'datetime', 'timestamp'), is_nullable = 'NO' and column_default is null, extra like '%auto_increment%'
		from information_schema.columns where `+tableCondition+` and coalesce(generation_expression, '') = ''`, l.schemaArgs("")...)
}

func (d mysqlView) reinsert(ctx context.Context, l *lease, tx querier, ids []int64, keepTimestamps bool) error {
	columns, err := d.outboxColumns(ctx, l, tx)
	if err != nil {
		return err
	}
	return d.rebuildEvents(ctx, l, tx, ids, keepTimestamps, columns, func(names, values string, args []any) (int64, error) {
		result, err := tx.ExecContext(ctx, l.expandSQL(`insert into {table} (`+names+`) values (`+values+`)`), args...)
		if err != nil {
			return 0, err
		}
		return result.LastInsertId()
	})
}

func (d mysqlView) periodicChecks(q *queue) []periodicCheck {
	return append(d.mysql.periodicChecks(q), viewChecks(q, d)...)
}

// reportOmittedInHoles is needed because a row that the view returns later looks like a late commit.
func (mysqlView) reportOmittedInHoles(ctx context.Context, p *positionAssigner, holes idHoles) error {
	if len(holes) == 0 {
		return nil
	}
	id, err := queryValue[int64](ctx, p.lease, p.lease.pinnedConnection(), `select coalesce(max(id), 0) from (select {serial} as id from {table}) t
		where (false`+holes.orCondition()+`) and {is event} and (select 1 from {rows} v where v.id = t.id limit 1) is null`)
	if id != 0 && id != p.lastOmitted {
		p.lastOmitted = id
		p.log.Warn("rows may be sent out of order", "error", describeOmittedRow(p.lease.Table, id))
	}
	return err
}

func (d mysqlView) checkRead(ctx context.Context, q *queue, last rowRef, _ []row) error {
	if q.viewChecked.Load() {
		return nil
	}
	proven, err := d.checkViewTable(ctx, q.lease, last)
	q.viewChecked.Store(proven)
	return err
}

// checkViewTable checks that a view of MySQL reads the table from which the relay deletes. Its definition needs a further right, so this
// deletes a row, looks for it in the view, and rolls back. proven is false if another session has deleted the row.
func (mysqlView) checkViewTable(ctx context.Context, l *lease, row rowRef) (proven bool, err error) {
	tx, err := l.beginTx(ctx, l.db)
	if err != nil {
		return false, err
	}
	defer tx.Rollback()
	rows := []rowRef{row}
	deleted, err := l.exec(ctx, tx, mysqlDeleteListed, l.idListArgument(rows))
	if err != nil {
		return false, err
	}
	left, err := l.checksums(ctx, tx, rows)
	if len(left) > 0 {
		err = fmt.Errorf("%w: its row %d is from another table than %s, as after a dump was loaded into another database: correct the view %[3]s_rows",
			errWrongView, row.id, l.Table)
	}
	return deleted > 0 && err == nil, err
}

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

// mysqlTriggerName returns the name of a trigger, which must be unique in the table's database.
func mysqlTriggerName(t Table, event string) Table {
	schema, name := t.splitSchemaName()
	return Table(fmt.Sprintf("%somnibus_%s_%08x", schema, event, crc32.ChecksumIEEE([]byte(name))))
}

// createGuard creates the triggers that are missing. A statement may fail because another process was first.
func (mysqlView) createGuard(ctx context.Context, l *lease, tx querier) error {
	restore, err := setForSession(ctx, tx, "sql_mode", `'STRICT_ALL_TABLES'`) // MariaDB's mode ORACLE has another syntax
	if err != nil {
		return err
	}
	defer restore()
	for _, trigger := range mysqlTriggers {
		exists, onOutbox := false, false
		find := func() error {
			return l.queryRow(ctx, tx, []any{&exists, &onOutbox}, `select count(*), coalesce(max(event_object_table = $3), false) from information_schema.triggers
				where trigger_schema = coalesce(nullif($1, ''), database()) and trigger_name = $2`,
				append(mysqlTriggerName(l.Table, trigger.event).schemaArgs(""), l.schemaArgs("")[1])...)
		}
		err := find()
		if err == nil && exists && !onOutbox { // it has followed a renamed table
			_, err = l.exec(ctx, tx, `drop trigger if exists {`+trigger.event+` trigger}`)
		}
		if err == nil && !onOutbox {
			_, err = l.exec(ctx, tx, trigger.create)
		}
		if err != nil && (find() != nil || !onOutbox) {
			return fmt.Errorf("its triggers need the permission TRIGGER, and with a binary log SUPER or log_bin_trust_function_creators: %w", err)
		}
	}
	return nil
}

// findGuard poses as the transaction that inserted the row with the id -1, deletes that, and rolls back. MySQL hides triggers from the
// relay's account.
func (mysqlView) findGuard(ctx context.Context, l *lease, on connection) (guarded, missing bool, err error) {
	tx, err := l.beginTx(ctx, on)
	if err != nil {
		return false, false, err
	}
	defer tx.Rollback()
	if _, err := tx.ExecContext(ctx, `set @omnibus_first_event = -1, @omnibus_transaction = null`); err != nil {
		return false, false, err
	}
	deleted, rejected := l.exec(ctx, tx, mysqlDeleteListed, l.dialect.formatArray([]int64{-1}))
	return rejected != nil && strings.Contains(rejected.Error(), guardMessage), deleted > 0, nil
}

func (d mysqlView) addGuard(ctx context.Context, l *lease, tx querier) error {
	restore, err := setForSession(ctx, tx, "lock_wait_timeout", "1")
	if err != nil {
		return err
	}
	defer restore()
	return d.createGuard(ctx, l, tx)
}
