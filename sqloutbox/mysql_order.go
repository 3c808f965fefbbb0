package sqloutbox

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// MySQL keeps each key's order of commits with a trigger. An event first locks its key in {_keys}, until its transaction ends. Only
// then does it take its id, from {_numbers}. So of two transactions with one key, the second gets the larger ids. The outbox's own
// auto_increment cannot do that, because an insert of several rows reserves all their ids before the second row's trigger runs.
//
// The relay needs no more than before: ids still come from one counter, and a row is inserted right after it has got its id (idHoles).

// mysqlOrderTables have a row of each key that was used lately, and no committed row of numbers.
var mysqlOrderTables = []string{`create table if not exists {_keys} (
  hash binary(16) primary key,
  used bigint not null
)` + mysqlOptions, `create table if not exists {_numbers} (
  n bigint not null auto_increment primary key
)` + mysqlOptions}

const (
	// mysqlMinute is the unit of the column used. It is coarse, so that the lock of a busy key seldom writes its row.
	mysqlMinute = `unix_timestamp() div 60`
	// mysqlKeepKey ends an insert into {_keys}. It locks a row that exists, and no gap.
	mysqlKeepKey = ` on duplicate key update used = greatest(used, ` + mysqlMinute + `)`

	// mysqlKeyTriggerBody passes an id that was set by hand through {_numbers} too, so that later ids are above it. It names
	// no database, because a dump may be loaded into another one. The relay's marker shows that the trigger exists (locksKeys).
	mysqlKeyTriggerBody = `begin
  if new.{serial} < 0 then
    set @omnibus_locks_keys = true;
  else
    if <key> is not null then
      insert into {keys here} (hash, used)
        values (<hash>, ` + mysqlMinute + `)
       ` + mysqlKeepKey + `;
    end if;
    insert into {numbers here} (n) values (nullif(new.{serial}, 0));
    set new.{serial} = coalesce(nullif(new.{serial}, 0), last_insert_id());
    delete from {numbers here} where n = new.{serial};
  end if;
end`
	mysqlKeyTriggerHead = `create trigger {key trigger} before insert on {table} for each row `
	mysqlDropKeyTrigger = `drop trigger if exists {key trigger}`

	// mysqlLockOutbox keeps inserts from taking ids between mysqlRaiseNumbers and the creation of the trigger.
	mysqlLockOutbox = `lock tables {table} write, {_numbers} write`
	// mysqlRaiseNumbers makes {_numbers} continue after the outbox's last id, whose row may be gone.
	mysqlRaiseNumbers = `insert ignore into {_numbers} (n) select auto_increment - 1 from information_schema.tables
  where table_schema = {database} and table_name = {name} and auto_increment > 1`
	mysqlClearNumbers = `delete from {_numbers} where n > 0`
	// mysqlFreshStatistics is needed because MySQL caches a table's auto_increment for a day.
	mysqlFreshStatistics = `/*!80003 set session information_schema_stats_expiry = 0 */`
)

// lockedKey says which columns of the outbox make an event's key. Two events have the same topic if they have the same scope.
type lockedKey struct {
	scope string // "" if all events have one topic
	key   string
}

var recordKey = lockedKey{scope: "topic", key: "key"}

func (d Debezium) lockedKey() lockedKey {
	if strings.Contains(d.TopicPattern, routedByValue) {
		return lockedKey{scope: d.RouteColumn, key: d.KeyColumn}
	}
	return lockedKey{key: d.KeyColumn}
}

// hash returns the expression for a row of {_keys}, given those for the columns.
func (k lockedKey) hash(valueOf func(column string) string) string {
	parts := `cast(` + valueOf(k.key) + ` as binary)`
	if k.scope != "" {
		parts = `concat_ws(' ', cast(` + valueOf(k.scope) + ` as binary), ` + parts + `)`
	}
	return `unhex(left(sha2(` + parts + `, 256), 32))`
}

func (k lockedKey) triggerBody() string {
	ofNewRow := func(column string) string { return "new." + quote(column) }
	return strings.NewReplacer("<key>", ofNewRow(k.key), "<hash>", k.hash(ofNewRow)).Replace(mysqlKeyTriggerBody)
}

// mysqlOrderPhrases returns the phrases of this file.
func mysqlOrderPhrases(t Table) []string {
	schema, name := t.splitSchemaName()
	database := "database()"
	if schema != "" {
		database = quoteLiteral(strings.TrimSuffix(schema, "."))
	}
	return []string{
		"{_keys}", t.MySQL().quotedName("_keys"),
		"{_numbers}", t.MySQL().quotedName("_numbers"),
		"{keys here}", quoteMySQL(name + "_keys"),
		"{numbers here}", quoteMySQL(name + "_numbers"),
		"{key trigger}", mysqlTriggerName(t, "key").MySQL().quotedName(""),
		"{database}", database,
		"{name}", quoteLiteral(name),
		"{relay name}", quoteLiteral(name + "_relay"),
		"{add order}", quoteLiteral(`alter table ` + t.MySQL().quotedName("_relay") + ` add column event_order text`),
	}
}

// mysqlSaveOrder returns the statements that save an order, in one session. MySQL has no "add column if not exists".
func mysqlSaveOrder(order Order) []string {
	return []string{
		`set @omnibus_alter = if(exists (select 1 from information_schema.columns
  where table_schema = {database} and table_name = {relay name} and column_name = 'event_order'), 'do 0', {add order})`,
		`prepare omnibus_alter from @omnibus_alter`,
		`execute omnibus_alter`,
		`deallocate prepare omnibus_alter`,
		`update {_relay} set event_order = ` + quoteLiteral(string(order)),
	}
}

// mysqlOrderScript returns the statements for MySQL's client that give an outbox an order.
func mysqlOrderScript(k lockedKey, order Order) string {
	var statements []string
	if order != "" {
		statements = mysqlSaveOrder(order)
	}
	if order == OrderInsert {
		return mysqlScript(append(statements, mysqlDropKeyTrigger)...)
	}

	statements = append(statements, mysqlOrderTables...)
	statements = append(statements, mysqlFreshStatistics, mysqlLockOutbox, mysqlRaiseNumbers, mysqlClearNumbers, mysqlDropKeyTrigger)
	return mysqlScript(statements...) + mysqlCompoundScript(mysqlKeyTriggerHead+k.triggerBody()) + mysqlScript(`unlock tables`)
}

func mysqlScript(statements ...string) string { return strings.Join(statements, ";\n") + ";\n" }

// mysqlCompoundScript is mysqlScript for a statement that contains semicolons.
func mysqlCompoundScript(statement string) string {
	return "delimiter //\n" + statement + "//\ndelimiter ;\n"
}

// savedOrder returns the order that was chosen last, or OrderCommit. {_relay} has its column only if one was ever chosen.
func (mysql) savedOrder(ctx context.Context, l *lease) (Order, error) {
	columns, err := l.columnsOf(ctx, "{_relay}")
	if err != nil || !slices.Contains(columns, "event_order") {
		return OrderCommit, err
	}
	return queryValue[Order](ctx, l, l.db, `select coalesce(max(event_order), 'commit') from {_relay}`)
}

// applyOrder gives an outbox of either layout an order. For "" that is the saved one.
func (d mysql) applyOrder(ctx context.Context, l *lease, k lockedKey, order Order) error {
	saved, err := d.savedOrder(ctx, l)
	if err != nil {
		return err
	}
	if order == "" {
		order = saved
	}

	if order == OrderInsert {
		err = d.removeKeyTrigger(ctx, l)
	} else {
		err = d.addKeyTrigger(ctx, l, k)
	}
	if isLockError(err) {
		return errOutboxInUse
	}
	if err != nil || order == saved {
		return err
	}
	return d.saveOrder(ctx, l, order)
}

// saveOrder also saves the new creation time of {_relay}, so that the next relay does not take the table for a restored one.
func (mysql) saveOrder(ctx context.Context, l *lease, order Order) error {
	return l.withTx(ctx, l.db, func(tx querier) error {
		before, err := queryValue[string](ctx, l, tx, `select `+mysqlCreated, l.createdArgs()...)
		if err != nil {
			return err
		}
		if err := l.execEach(ctx, tx, mysqlSaveOrder(order)...); err != nil {
			return err
		}

		after, err := queryValue[string](ctx, l, tx, `select `+mysqlCreated, l.createdArgs()...)
		if err != nil {
			return err
		}
		_, err = l.exec(ctx, tx, `update {_relay} set marks = replace(marks, $1, $2)`, quote(before), quote(after))
		return err
	})
}

// mysqlDDLSettings apply while a trigger is changed. Inserts wait as long as that waits for the table. MariaDB's mode ORACLE has
// another syntax.
var mysqlDDLSettings = []sessionSetting{{"lock_wait_timeout", "2"}, {"sql_mode", `'STRICT_ALL_TABLES'`}}

func (d mysql) removeKeyTrigger(ctx context.Context, l *lease) error {
	if locks, _, err := d.locksKeys(ctx, l, l.db); err != nil || !locks {
		return err
	}
	return withSessionSettings(ctx, l, mysqlDDLSettings, func(tx querier) error { return l.execEach(ctx, tx, mysqlDropKeyTrigger) })
}

// addKeyTrigger creates the trigger, or replaces one that differs. It locks nothing if the outbox has it.
func (d mysql) addKeyTrigger(ctx context.Context, l *lease, k lockedKey) error {
	if columns := existingColumns(ctx, l, "{table}"); missingColumn(columns, k.key) != "" {
		return fmt.Errorf("it has no column %s, which each event would lock: name the column of the key with --key-column (%s), "+
			"or choose --order insert", k.key, strings.Join(columns, ", "))
	}
	if err := l.execEach(ctx, l.db, mysqlOrderTables...); err != nil {
		return err
	}

	triggers, err := d.findKeyTriggers(ctx, l, k)
	if err != nil {
		return err
	}
	if len(triggers.onOutbox) == 0 {
		if locks, _, err := d.locksKeys(ctx, l, l.db); err != nil || locks { // an account with more privileges has created it
			return err
		}
	}

	err = withSessionSettings(ctx, l, mysqlDDLSettings, func(tx querier) error {
		const (
			remember = `/*!80003 set @omnibus_expiry = @@session.information_schema_stats_expiry */`
			restore  = `/*!80003 set session information_schema_stats_expiry = @omnibus_expiry */`
		)
		defer l.execEach(ctx, tx, restore)
		if err := l.execEach(ctx, tx, remember, mysqlFreshStatistics); err != nil {
			return err
		}

		if triggers.current {
			return d.catchUpNumbers(ctx, l, tx)
		}
		return d.replaceKeyTrigger(ctx, l, tx, k, triggers)
	})
	if err != nil && mysqlPrivilegeErrors.MatchString(err.Error()) {
		return fmt.Errorf("the trigger that keeps the order of commits needs the permissions TRIGGER, LOCK TABLES, SELECT, INSERT, UPDATE and DELETE, "+
			"and with a binary log SUPER or log_bin_trust_function_creators=1: grant them, or choose --order insert (%w)", err)
	}
	return err
}

// mysqlKeyTriggerTrial needs the privileges that the trigger needs. That runs as this account, and without them each insert would fail.
var mysqlKeyTriggerTrial = []string{
	`insert into {_keys} (hash, used) select hash, used from (select '' as hash, 0 as used) none where false on duplicate key update {_keys}.used = {_keys}.used`,
	`update {table} set {serial} = {serial} where false limit 0`,
	`select * from {table} limit 0`,
}

// keyTriggers are those that the account may see. A trigger keeps its name and its statements if its table is renamed.
type keyTriggers struct {
	onOutbox  []string
	current   bool // the outbox has the right one
	nameTaken bool // another table has the one with the outbox's name
}

func (mysql) findKeyTriggers(ctx context.Context, l *lease, k lockedKey) (found keyTriggers, err error) {
	_, ownName := mysqlTriggerName(l.Table, "key").splitSchemaName()
	var name string
	var onOutbox, sameBody bool
	err = l.query(ctx, l.db, func() error {
		if onOutbox {
			found.onOutbox = append(found.onOutbox, name)
		}
		if name == ownName {
			found.current = onOutbox && sameBody
			found.nameTaken = !onOutbox
		}
		return nil
	}, []any{&name, &onOutbox, &sameBody}, `select trigger_name, event_object_table = {name}, action_statement = $1 from information_schema.triggers
		where trigger_schema = {database} and trigger_name regexp '^omnibus_key_[0-9a-f]{8}$' and action_statement is not null`,
		l.expandSQL(k.triggerBody()))
	return found, err
}

func (mysql) replaceKeyTrigger(ctx context.Context, l *lease, tx querier, k lockedKey, old keyTriggers) error {
	if err := l.execEach(ctx, tx, mysqlKeyTriggerTrial...); err != nil {
		return err
	}
	if old.nameTaken { // under the lock, no other table can be changed
		if err := l.execEach(ctx, tx, mysqlDropKeyTrigger); err != nil {
			return err
		}
	}

	if err := l.execEach(ctx, tx, mysqlLockOutbox); err != nil {
		return err
	}
	defer l.execEach(ctx, tx, `unlock tables`)

	statements := []string{mysqlRaiseNumbers, mysqlClearNumbers, mysqlDropKeyTrigger}
	schema, _ := l.splitSchemaName()
	for _, name := range old.onOutbox {
		statements = append(statements, `drop trigger if exists `+Table(schema+name).MySQL().quotedName(""))
	}
	return l.execEach(ctx, tx, append(statements, mysqlKeyTriggerHead+k.triggerBody())...)
}

// catchUpNumbers is for an outbox that was restored without {_numbers}. Otherwise it writes nothing, because that would wait for
// each open transaction with an event. It reads the outbox first, since both counters may be rising.
func (mysql) catchUpNumbers(ctx context.Context, l *lease, tx querier) error {
	const next = `select coalesce(max(auto_increment), 1) from information_schema.tables where ` + tableCondition
	nextID, err := queryValue[uint64](ctx, l, tx, next, l.schemaArgs("")...)
	if err != nil {
		return err
	}

	nextNumber, err := queryValue[uint64](ctx, l, tx, next, l.schemaArgs("_numbers")...)
	if err != nil || nextNumber >= nextID {
		return err
	}
	return l.execEach(ctx, tx, mysqlRaiseNumbers, mysqlClearNumbers)
}

// locksKeys reports whether the outbox has the trigger. MySQL hides triggers from most accounts, so this inserts a row with the
// marker's id, and rolls back. known is false if the table's own triggers have rejected that row first.
func (mysql) locksKeys(ctx context.Context, l *lease, on connection) (locks, known bool, err error) {
	tx, err := l.beginTx(ctx, on)
	if err != nil {
		return false, false, err
	}
	defer tx.Rollback()

	if err := l.execEach(ctx, tx, `set @omnibus_locks_keys = false`); err != nil {
		return false, false, err
	}
	_, rejected := l.exec(ctx, tx, `insert ignore into {table} ({serial}) values (-1)`)
	locks, err = queryValue[bool](ctx, l, tx, `select @omnibus_locks_keys`)
	return locks, locks || rejected == nil, err
}

// reportInsertOrder warns once if events do not lock their keys, and nobody has chosen that.
func (d mysql) reportInsertOrder(ctx context.Context, q *queue, on connection) error {
	locks, known, err := d.locksKeys(ctx, q.lease, on)
	if err != nil || locks || !known {
		return err
	}

	order, err := d.savedOrder(ctx, q.lease)
	if err == nil && order != OrderInsert {
		q.warnOfInsertOrder(missingOrderTrigger(q.lease.Table, "locks the keys of events"))
	}
	return err
}

const (
	// keySweepInterval is the pause between two passes over {_keys}.
	keySweepInterval = time.Minute
	// keySweepMax is the number of keys that one transaction deletes.
	keySweepMax = 500
)

// runUpkeep sweeps {_keys}. No row waits for that, so an error is only logged.
func (d mysql) runUpkeep(ctx context.Context, q *queue) {
	for warned := false; ; {
		err := d.sweepKeys(ctx, q)
		if err != nil && !warned && ctx.Err() == nil && d.hasKeyTrigger(q) {
			warned = true
			q.log.Warn("the table of keys grows: the relay's account needs select, update and delete on it", "error", err)
		}
		if sleep(ctx, keySweepInterval) != nil {
			return
		}
	}
}

// hasKeyTrigger tells whether {_keys} is in use. MySQL denies access to a table whether or not it exists.
func (d mysql) hasKeyTrigger(q *queue) bool {
	locks, _, _ := d.locksKeys(q.ctx, q.lease, q.lease.db)
	return locks
}

// sweepKeys deletes the keys that nobody has used for a minute. Busy ones stay: transactions that wait for a row can deadlock if it
// is purged. The sweep itself waits for no lock.
func (mysql) sweepKeys(ctx context.Context, q *queue) error {
	l := q.lease
	for after := ""; ctx.Err() == nil; {
		var hashes []string
		err := l.withAtomicTx(q.ctx, l.db, func(tx querier) (err error) {
			hashes, err = queryColumn[string](q.ctx, l, tx, fmt.Sprintf(`select hex(hash) from {_keys}
				where hash > x'%s' and used < %s - 1 order by hash limit %d for update skip locked`, after, mysqlMinute, keySweepMax))
			if err != nil || len(hashes) == 0 {
				return err
			}
			return l.execEach(q.ctx, tx, `delete k from `+mysqlEachKey(hashes))
		})
		if err != nil || len(hashes) < keySweepMax {
			return err
		}
		after = hashes[len(hashes)-1]
	}
	return nil
}

// mysqlEachKey returns the rows k of {_keys} with hexadecimal hashes. Like {each listed}, it touches no other row.
func mysqlEachKey(hashes []string) string {
	return `(select unhex(h) as hash from json_table(json_array('` + strings.Join(hashes, `', '`) + `'), '$[*]' columns (h char(32) path '$')) hashes)
		listed straight_join {_keys} k force index (primary) on k.hash = listed.hash`
}
