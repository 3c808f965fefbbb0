package sqloutbox

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
)

// Every statement for Postgres runs in a transaction, and changes nothing in its session. Behind a pooler each transaction may
// run in another session, which applications use before and after it. Outside a transaction the session may even change between
// a statement and its arguments, because many drivers send these in two round trips: the arguments are then used for an
// application's statement.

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

func (postgres) begin(ctx context.Context, l *lease, on connection) (_ transaction, at sessionID, err error) {
	tx, err := on.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelReadCommitted, ReadOnly: l.readOnly})
	if err != nil {
		return nil, at, err
	}
	if err := tx.QueryRowContext(ctx, sessionSetupQuery+l.moreSetup).Scan(&at.server, &at.session, new(string)); err != nil {
		tx.Rollback()
		return nil, at, err
	}
	return tx, at, nil
}

// poolerTries is how often the relay checks for a pooler. One check in four does not detect a busy pooler.
const poolerTries = 8

// connect also finds out whether a pooler shares the session with other clients.
func (d postgres) connect(ctx context.Context, l *lease) (warning string, err error) {
	if err := l.openSession(ctx); err != nil {
		return "", err
	}
	for range poolerTries {
		if l.pooled, err = d.detectPooler(ctx, l); err != nil || l.pooled {
			break
		}
	}
	if err != nil || !l.pooled {
		return "", err
	}
	// An application may have set another search path in a session that the relay gets later.
	path, err := queryValue[string](ctx, l, l.session, `select reset_val from pg_settings where name = 'search_path'`)
	l.moreSetup = ` || set_config('search_path', ` + quoteLiteral(path) + `, true)`
	return "", err
}

// detectPooler reports whether the relay's connection moved to another session, or another connection ran a transaction in its
// session.
func (d postgres) detectPooler(ctx context.Context, l *lease) (bool, error) {
	for range 2 {
		tx, at, err := d.begin(ctx, l, l.session)
		if err != nil {
			return false, err
		}
		if err := tx.Rollback(); err != nil {
			return false, err
		}
		if l.lockSession.session != 0 && l.lockSession.session != at.session {
			return true, nil
		}
		l.lockSession = at
	}
	other, at, err := d.begin(ctx, l, l.db)
	if err != nil {
		return false, err
	}
	return at.session == l.lockSession.session, other.Rollback()
}

// explainPoolerTxError explains err, the error of a transaction that could not begin. It blames a pooler if no
// transaction can begin although queries work.
func explainPoolerTxError(ctx context.Context, db *sql.DB, err error) error {
	for range 2 { // the database may just have become reachable again
		if db.QueryRowContext(ctx, `select 1`).Scan(new(int)) != nil {
			return err
		}
		if tx, again := db.BeginTx(ctx, nil); again == nil {
			tx.Rollback()
			return err
		}
	}
	return fatalError{fmt.Errorf("the database rejects transactions, probably because of a pooler in statement mode: "+
		"set pool_mode=transaction there, or connect to the database directly (%w)", err)}
}

// explainPreparedStatementError explains err if it means that the session lacks a prepared statement, or already has it.
func explainPreparedStatementError(err error) error {
	if state := sqlState(err); state != "26000" && state != "42P05" {
		return err
	}
	return fatalError{fmt.Errorf("the driver prepares statements by name, and a pooler gives each transaction a different session, "+
		"which does not have them: set default_query_exec_mode=exec in the connection string for pgx, "+
		"or max_prepared_statements in PgBouncer 1.21 or newer (%w)", err)}
}

func (d postgres) periodicChecks(q *queue) []periodicCheck {
	reportOrder := func(ctx context.Context, _ *lease, on connection) (string, error) {
		return "", d.reportInsertOrder(ctx, q, on)
	}
	return []periodicCheck{
		{run: d.checkNoCascade}, {d.rowSecurityWarning, riskUnsent}, {d.unloggedWarning, "rows may be lost or sent twice"},
		{d.subscriberWarning, riskTwice}, {d.hiddenTableWarning, riskUnsent}, {d.cyclingIDsWarning, "rows may be sent out of order"},
		{run: reportOrder},
	}
}

func (d postgres) rowSecurityWarning(ctx context.Context, l *lease, on connection) (string, error) {
	return d.checkRowSecurity(ctx, l, on, "")
}

func (postgres) checkNoCascade(ctx context.Context, l *lease, on connection) (string, error) {
	name := ""
	return "", l.query(ctx, on, func() error { return l.cascadeError(name) }, []any{&name},
		`select conname::text from pg_constraint where conrelid = {regclass} and confrelid = conrelid and confdeltype = 'c'`)
}

// unloggedWarning returns a warning if Postgres resets the outbox, its sequence, a partition of it or one of the relay's tables after a crash.
func (postgres) unloggedWarning(ctx context.Context, l *lease, on connection) (string, error) {
	table := ""
	found, err := l.findRow(ctx, on, []any{&table}, `select oid::regclass::text from pg_class where relpersistence = 'u' and oid in (
		select {regclass} union all select relid from pg_partition_tree({regclass})
		union all select objid from pg_depend join pg_sequence on seqrelid = objid
			where classid = 'pg_class'::regclass and refclassid = 'pg_class'::regclass and refobjid = {regclass}
		union all values (to_regclass($1)), (to_regclass($2)), (to_regclass($3))) order by relkind = 'S', 1 limit 1`,
		l.quotedName("_relay"), l.quotedName("_order"), l.quotedName("_refused"))
	if !found {
		return "", err
	}
	return fmt.Sprintf("%s is unlogged, so a crash of Postgres resets it: stop the relays with SIGTERM, and execute "+
		"`alter table %[1]s set logged`", table), nil
}

// subscriberWarning returns a warning if the outbox gets rows by logical replication.
func (postgres) subscriberWarning(ctx context.Context, l *lease, on connection) (string, error) {
	subscribed, err := queryValue[bool](ctx, l, on, `select exists (select from pg_subscription_rel
		where srrelid in (select {regclass} union all select relid from pg_partition_tree({regclass})))`)
	if err != nil || !subscribed {
		return "", err
	}
	return "a subscription copies rows into the outbox, and their source keeps them: run a relay on one side only", nil
}

// hiddenTableWarning returns a warning if the outbox hides a table of its name in a later schema of search_path.
func (postgres) hiddenTableWarning(ctx context.Context, l *lease, on connection) (string, error) {
	if strings.Contains(string(l.Table), ".") {
		return "", nil
	}
	table, err := queryValue[string](ctx, l, on, `select coalesce(min(hidden.oid::regclass::text), '')
		from pg_class own join pg_class hidden using (relname) join pg_namespace n on n.oid = hidden.relnamespace
		where own.oid = {regclass} and hidden.oid <> own.oid and hidden.relkind in ('r', 'p') and nspname = any (current_schemas(false))`)
	if err != nil || table == "" {
		return "", err
	}
	return fmt.Sprintf("the outbox hides %s in search_path, and this relay does not send that table's rows: "+
		"move them, or give each relay its table with the schema", table), nil
}

// cyclingIDsWarning returns a warning if a sequence of the outbox starts again after its last value.
func (d postgres) cyclingIDsWarning(ctx context.Context, l *lease, on connection) (string, error) {
	sequence, err := d.findIDSequence(ctx, l, on, "seqcycle and attname in ('id', 'omnibus_id')")
	if err != nil || sequence == "" {
		return "", err
	}
	return fmt.Sprintf("%s cycles, and new rows then overtake waiting ones: use bigint ids, and execute `alter sequence %[1]s no cycle`", sequence), nil
}

// checkIDsMonotonic rejects a sequence with a cache. Each session that inserts rows reserves several ids, and uses them up while
// other sessions get larger ones.
func (d postgres) checkIDsMonotonic(ctx context.Context, l *lease) error {
	sequence, err := d.findIDSequence(ctx, l, l.db, "seqcache > 1 and attname = '{serial}'")
	if err != nil || sequence == "" {
		return err
	}
	return fatalError{fmt.Errorf("the outbox's id sequence has a cache, so ids may not follow the order of inserts: "+
		"execute `alter sequence %s cache 1`, and reconnect all sessions that insert into the outbox", sequence)}
}

// findIDSequence returns a sequence that belongs to a column of the outbox, or that its default value names, or "". The condition is
// about pg_sequence and pg_attribute.
func (postgres) findIDSequence(ctx context.Context, l *lease, on connection, condition string) (string, error) {
	return queryValue[string](ctx, l, on, `select coalesce(min(seqrelid::regclass::text), '')
		from pg_attribute a join pg_sequence on seqrelid in (
			select objid from pg_depend where classid = 'pg_class'::regclass and refclassid = 'pg_class'::regclass
				and refobjid = a.attrelid and refobjsubid = a.attnum
			union all select refobjid from pg_attrdef d join pg_depend on classid = 'pg_attrdef'::regclass and objid = d.oid
				where adrelid = a.attrelid and adnum = a.attnum and refclassid = 'pg_class'::regclass)
		where attrelid = {regclass} and `+condition)
}

// policiesQuery finds a statement of the relay that row level security does not allow for all rows, and whether it allows it for none.
// An insert that it does not allow fails by itself. A view accesses its table as the view's owner.
const policiesQuery = `select c.oid::regclass::text, verb, rolname::text, count(*) filter (where polpermissive) = 0
	from (values ({regclass}, 'r', 'select'), ({regclass}, 'd', 'delete'),
		(to_regclass($1), 'r', 'select'), (to_regclass($1), 'w', 'update'),
		(to_regclass($2), 'r', 'select'), (to_regclass($2), 'w', 'update'), (to_regclass($2), 'd', 'delete'),
		(to_regclass($3), 'r', 'select')) needed (relation, command, verb)
	join pg_class c on c.oid = relation and relrowsecurity
	join pg_roles r on rolname = coalesce((select pg_get_userbyid(v.relowner) from pg_class v
		where {has_view} and relation = {regclass} and v.oid = to_regclass({view}) and not exists (
			select from pg_options_to_table(v.reloptions)
			where case when option_name = 'security_invoker' then option_value::boolean end)), current_user)
	left join pg_policy on polrelid = c.oid and polcmd::text in (command, '*') and polqual is not null and exists (
		select from unnest(polroles) grantee where case when grantee = 0 then true else pg_has_role(r.oid, grantee, 'usage') end)
	where $4::text in (verb, '') and not (rolsuper or rolbypassrls) and (relforcerowsecurity or not pg_has_role(r.oid, relowner, 'usage'))
	group by 1, 2, 3
	having count(*) filter (where polpermissive and pg_get_expr(polqual, polrelid) = 'true') = 0
		or bool_or(not polpermissive and pg_get_expr(polqual, polrelid) <> 'true')
	order by 4 desc, 1, 2 desc limit 1`

func (postgres) checkRowSecurity(ctx context.Context, l *lease, on querier, only string) (warning string, err error) {
	table, verb, role, all := "", "", "", false
	found, err := l.findRow(ctx, on, []any{&table, &verb, &role, &all}, policiesQuery,
		l.quotedName("_relay"), l.quotedName("_order"), l.quotedName("_refused"), only)
	if !found {
		return "", err
	}
	allow := fmt.Sprintf("execute `create policy omnibus_relay on %s to %s using (true)`", table, quote(role))
	if all {
		return "", fmt.Errorf("%w: role %s has no policy for %s on %s: %s", errHidden, role, verb, table, allow)
	}
	return fmt.Sprintf("row level security may hide rows: the policies of role %s for %s on %s have conditions; to allow all rows, %s, "+
		"and exempt the role from restrictive policies", role, verb, table, allow), nil
}

// checkRead finds rows with text that the relay does not read, because the table was recreated without its trigger and check.
func (postgres) checkRead(ctx context.Context, q *queue, _ rowRef, rows []row) error {
	if !slices.ContainsFunc(rows, func(r row) bool { return r.record.Key == nil || r.record.Value == nil }) {
		return nil
	}
	l := q.lease
	unchecked, err := queryValue[bool](ctx, l, l.db, `select count(*) = 2 and not exists (
			select from pg_constraint where conrelid = {regclass} and conname = 'omnibus_text_or_bytes' and convalidated)
		from pg_attribute where attrelid = {regclass} and attname in ('key_text', 'value_text')`)
	if err != nil || !unchecked {
		return err
	}
	hasText, err := queryValue[bool](ctx, l, l.db, `select exists (
		select from {table} where key is null and key_text is not null or value is null and value_text is not null)`)
	if err != nil || !hasText {
		return err
	}
	return fatalError{fmt.Errorf(`the outbox lacks the trigger for key_text and value_text: `+
		`run "alter table %s add constraint omnibus_text_or_bytes check (key_text is null and value_text is null) not valid", `+
		`then omnibus relay init, then "update %[1]s set topic = topic; alter table %[1]s validate constraint omnibus_text_or_bytes"`, l.Table)}
}
