package sqloutbox

import (
	"context"
	"database/sql"
	"fmt"
	"time"
)

// Postgres keeps the order of commits with a deferred trigger. As a transaction commits, the trigger gives each of its events the next
// number of the outbox's sequence, in the column omnibus_id. The transaction still has its locks then. So of two transactions that
// change one row, the second gets the larger numbers, whichever has inserted its event first.
//
// The relay takes that number as a row's id. Until the trigger has run, and if it does not, a row has the number of its insert: in
// a table of records that is the column id. So one sequence orders all rows, with or without the trigger.

// postgresNumbered is the dialect of a table of records that has the column omnibus_id.
type postgresNumbered struct{ postgres }

// postgresRowNumber is the relay's id of a row in such a table. The table has an index of it.
const postgresRowNumber = `coalesce(omnibus_id, id)`

func (d postgresNumbered) phrases(t Table) []string {
	rows := `(select ` + postgresRowNumber + ` as id, topic, key, value, headers, partition, created_at from ` + t.quotedName("") + `)`
	return append([]string{
		"{rows}", rows + " outbox",
		"{rows r}", rows + " r",
		"{row id}", postgresRowNumber,
		"{wanted rows}", postgresWantedRows(rows),
	}, d.postgres.phrases(t)...)
}

func (postgresNumbered) deleteUnchanged(ctx context.Context, l *lease, tx querier, rows []rowRef) (deleted int, err error) {
	return postgresDeleteUnchanged(ctx, l, tx, rows, "{table}", postgresRowNumber)
}

const (
	postgresHasNumberColumns = `exists (select from pg_attribute where attrelid = {regclass} and attname = 'omnibus_committed_at')`
	// postgresNumberTriggers has the trigger of the outbox, and those of its partitions.
	postgresNumberTriggers = `pg_trigger where tgname = 'omnibus_number'
      and tgrelid in (select {regclass} union all select relid from pg_partition_tree({regclass}))`
	postgresNumbersAtCommit = `(select coalesce(bool_and(tgenabled in ('O', 'A')), false) from ` + postgresNumberTriggers + `)`
	// postgresSavedOrder is the Order that was chosen last. {_relay} has its column only if one was ever chosen.
	postgresSavedOrder = `coalesce((select to_jsonb(saved) ->> 'event_order' from {_relay} saved), 'commit')`
)

func (postgres) loadRecordColumns(ctx context.Context, l *lease) error {
	numbered, err := queryValue[bool](ctx, l, l.db, `select `+postgresHasNumberColumns)
	if numbered {
		l.setDialect(postgresNumbered{})
	} else {
		l.setDialect(postgres{})
	}
	return err
}

// postgresSaveOrder saves the Order that replaces its %s.
const postgresSaveOrder = `do $do$ begin
  if not exists (select from {_relay} saved where to_jsonb(saved) ->> 'event_order' is not null) then
    alter table {_relay} add column if not exists event_order text;
  end if;
  update {_relay} set event_order = %s;
end $do$;
`

// postgresApplyOrder gives an outbox of either layout the saved order. It locks nothing if the outbox has that order.
//
// Relays must not go on with the column id once rows have other numbers, because their successor would not find the rows of their
// positions. So the conversion ends their generation, and its heartbeat makes a takeover fail that has begun. The rows that have
// positions by then keep their numbers.
//
// The trigger leaves a row alone that has a time of commit, because it was restored or has moved to another partition. It finds its row by
// ctid, because a search in an index makes serializable transactions fail. An outbox's statistics often say that it is empty, so
// scans are turned off. The function runs as the table's owner, so that applications need only the right to insert.
//
// The table's own triggers inherit the function's search path, so that has the schemas of this session. It leaves out those in which
// everybody may create objects, since such an object would run with the owner's rights.
const postgresApplyOrder = `
-- Events get their numbers as their transactions commit, unless the order of inserts was chosen.
do $do$ declare
  outbox pg_class := (select c from pg_class c where oid = {regclass});
  schema_name name := (select nspname from pg_namespace where oid = outbox.relnamespace);
  has_columns boolean := ` + postgresHasNumberColumns + `;
  serial_column text := (select case when has_view then 'omnibus_id' else 'id' end from {_relay});
  assignments text := 'omnibus_committed_at = statement_timestamp(), omnibus_id = ';
  schemas name[] := current_schemas(false);
  trusted name[] := array(select s from unnest(schemas) s where s !~ '^pg_' and not has_schema_privilege('public', s, 'create'));
  path text := array_to_string(array(select quote_ident(s) from unnest('pg_catalog'::name || trusted || 'pg_temp'::name) s), ', ');
  needs_path regprocedure;
begin
  perform set_config('lock_timeout', '2s', true); -- inserts wait while this waits
  if ` + postgresSavedOrder + ` = 'insert' then
    if exists (select from ` + postgresNumberTriggers + `) then
      drop trigger omnibus_number on {table};
    end if;
    return;
  end if;

  update {_relay} set version = greatest(version, 3), generation = generation + (generation > 0)::integer, beat = beat + 1, beat_at = 'epoch'
    where not has_view and (version < 3 or not has_columns);
  if not has_columns then
    alter table {table} add column omnibus_committed_at timestamptz default '-infinity';
    alter table {table} alter column omnibus_committed_at drop default;
  end if;
  if not has_columns and serial_column = 'id' then
    alter table {table} add column omnibus_id bigint;
    if outbox.relkind = 'p' then
      create index on {table} ((` + postgresRowNumber + `));
    else
      create unique index on {table} ((` + postgresRowNumber + `));
    end if;
  end if;
  if ` + postgresNumbersAtCommit + `
    and outbox.relowner = (select proowner from pg_proc where oid = to_regproc({number function})) then
    return;
  end if;

  if exists (select from pg_attribute where attrelid = outbox.oid and attname = 'omnibus_id' and attidentity <> '') then
    assignments := assignments || 'default';
  elsif pg_get_serial_sequence(outbox.oid::regclass::text, serial_column) is not null then
    assignments := assignments || format(
      'nextval(pg_get_serial_sequence(coalesce(pg_partition_root(tableoid::regclass), tableoid::regclass)::text, %L)::regclass)', serial_column);
  else
    raise 'its column % has no sequence of its own: execute "alter sequence ... owned by", or choose --order insert', serial_column;
  end if;
  if exists (select from unnest(schemas) s where s !~ '^pg_' and s <> all (trusted)) then
    needs_path := (select min(tgfoid) from pg_trigger join pg_proc p on p.oid = tgfoid
      where tgrelid = outbox.oid and not tgisinternal and tgtype & 16 > 0 and tgattr = '' and prolang not in (12, 13) -- on any update; not in C
        and not exists (select from unnest(proconfig) setting where setting like 'search_path=%'));
  end if;
  if needs_path is not null then
    raise 'its trigger would not find its tables at commit: execute "alter function % set search_path from current", or choose --order insert',
      needs_path;
  end if;
  update {table} set omnibus_committed_at = null where ctid = '(0,0)'; -- fails if the table is published without a replica identity
  execute format($create$
    create or replace function %s() returns trigger language plpgsql
      security definer set search_path = %6$s set enable_seqscan = off
    as $function$ declare
      target text;
      renumber text;
      renumbered bigint;
    begin
      if tg_table_schema = %2$L and tg_table_name = %3$L then
        update only %2$I.%3$I event set %4$s where ctid = new.ctid;
        if found then
          return null;
        end if;
      end if;
      -- The row is in a partition or in a renamed table, or its transaction has changed it.
      if (select pg_has_role(relowner, 'usage') from pg_class where oid = tg_relid) then
        target := 'only ' || tg_relid::regclass::text;
      else -- the rights to an outbox do not include direct access to its partitions
        target := coalesce(pg_partition_root(tg_relid::regclass), tg_relid::regclass);
      end if;
      renumber := 'update ' || target || ' set ' || %4$L || ' where tableoid = $1';
      execute renumber || ' and ctid = $2' using tg_relid, new.ctid;
      get diagnostics renumbered = row_count;
      if renumbered = 0 then
        execute renumber || ' and %5$I = $2' using tg_relid, new.%5$I;
      end if;
      return null;
    end $function$
  $create$, {number function}, schema_name, outbox.relname, assignments, serial_column, path);
  execute format('alter function %s() owner to %s', {number function}, outbox.relowner::regrole);
  revoke all on function {_number}() from public;
  if exists (select from ` + postgresNumberTriggers + `) then
    drop trigger omnibus_number on {table};
  end if;
  create constraint trigger omnibus_number after insert on {table} deferrable initially deferred
    for each row when (new.omnibus_committed_at is null) execute function {_number}();
exception when lock_not_available then
  raise 'another transaction has used the outbox for seconds, so its order was not changed: try again when that has ended';
end $do$;
`

// postgresOrderScript returns the statements that give an outbox an order. For "" that is the saved one.
func postgresOrderScript(order Order) string {
	if order == "" {
		return postgresApplyOrder
	}
	return fmt.Sprintf(postgresSaveOrder, quoteLiteral(string(order))) + postgresApplyOrder
}

// postgresUpdatesAreHidden is the condition that row level security lets the table's owner, and so the trigger, update no row.
const postgresUpdatesAreHidden = `exists (select from pg_class c join pg_roles r on r.oid = relowner
	where c.oid = {regclass} and relrowsecurity and relforcerowsecurity and not (rolsuper or rolbypassrls) and not exists (
		select from pg_policy, unnest(polroles) grantee where polrelid = c.oid and polpermissive and polcmd in ('w', '*')
			and case when grantee = 0 then true else pg_has_role(r.oid, grantee, 'usage') end))`

// reportInsertOrder warns once if events are not numbered at commit, and nobody has chosen that. It is not a trouble of the
// status, because no row waits for it.
func (postgres) reportInsertOrder(ctx context.Context, q *queue, on connection) error {
	var order string
	var hasTrigger, hidden bool
	err := q.lease.queryRow(ctx, on, []any{&order, &hasTrigger, &hidden},
		`select `+postgresSavedOrder+`, `+postgresNumbersAtCommit+`, `+postgresUpdatesAreHidden)
	if err != nil {
		return err
	}

	const risk = "events are sent in the order of their inserts, which may differ from that of their commits"
	warning := ""
	switch {
	case Order(order) == OrderInsert:
	case !hasTrigger:
		warning = fmt.Sprintf("%s lacks the trigger that numbers events at commit, or it is disabled: "+
			"run `omnibus relay init DATABASE --table %[1]s` as the table's owner, with --order insert if programs lock their rows first", q.lease.Table)
	case hidden:
		warning = fmt.Sprintf("row level security keeps the trigger of %s from numbering events at commit: "+
			"give the table's owner a policy `using (true)`", q.lease.Table)
	}

	if warning != "" {
		q.lease.orderWarning.Do(func() { q.log.Warn(risk, "error", warning) })
	}
	return nil
}

func (postgres) commitTime(ctx context.Context, l *lease, id int64) (*time.Time, error) {
	readable, err := queryValue[bool](ctx, l, l.db, `select exists (select from pg_attribute
		where attrelid = {regclass} and attname = 'omnibus_committed_at' and has_column_privilege(attrelid, attnum, 'select'))`)
	if err != nil || !readable {
		return nil, err
	}

	millis, err := queryValue[sql.NullInt64](ctx, l, l.db, `select (date_part('epoch', min(omnibus_committed_at)) * 1000)::bigint
		from {table} where {row id} = $1 and isfinite(omnibus_committed_at)`, id)
	return timeOrNil(millis), err
}
