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
// scans are turned off. That makes other scans look costly enough to be compiled, so JIT is off too. The function runs as the
// table's owner, so that applications need only the right to insert.
//
// The table's own triggers inherit the function's search path, so that has the schemas of this session. It leaves out those in which
// a role without the owner's rights may create objects, since these would run as the owner.
const postgresApplyOrder = `
-- Events get their numbers as their transactions commit, unless the order of inserts was chosen.
do $do$ declare
  outbox pg_class := (select c from pg_class c where oid = {regclass});
  schema_name name := (select nspname from pg_namespace where oid = outbox.relnamespace);
  has_columns boolean := ` + postgresHasNumberColumns + `;
  serial_column text := (select case when has_view then 'omnibus_id' else 'id' end from {_relay});
  assignments text := 'omnibus_committed_at = statement_timestamp(), omnibus_id = ';
  schemas name[] := array(select s from pg_catalog.unnest(current_schemas(false)) s where s !~ '^pg_');
  untrusted name[] := array(select s from pg_catalog.unnest(schemas) s where has_schema_privilege('public', s::text, 'create') or exists (
    select from pg_roles r where has_schema_privilege(r.oid, s::text, 'create') and rolname !~ '^pg_'
      and not pg_has_role(r.oid, outbox.relowner, 'member')));
  path text := 'pg_catalog, ' ||
    coalesce((select string_agg(quote_ident(s::text) || ', ', '') from pg_catalog.unnest(schemas) s where s <> all (untrusted)), '') || 'pg_temp';
  needs_path regprocedure;
  has_whole_trial boolean := false;
  trial_error text;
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
    and outbox.relowner = (select proowner from pg_proc where oid = to_regproc({number function}) and 'jit=off' = any (proconfig)) then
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
  update {table} set omnibus_committed_at = null where ctid = '(0,0)'; -- fails if the table is published without a replica identity
  execute format($create$
    create or replace function %s() returns trigger language plpgsql
      security definer set search_path = %6$s set enable_seqscan = off set jit = off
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

  -- The trigger's update is tried on one row, and rolled back.` + postgresNumberingTrial + `
  -- One row does not take each branch of a procedure. 12 and 13 are the languages internal and C, and 14 is SQL.
  needs_path := (select min(p.oid) from pg_proc p join pg_depend used on refclassid = 'pg_proc'::regclass and refobjid = p.oid
    where untrusted[1] is not null and prolang not in (12, 13) and (prolang <> 14 or not has_whole_trial)
      and not exists (select from pg_catalog.unnest(proconfig) setting where setting like 'search_path=%')
      and (classid, objid) in (
        select tableoid, oid from pg_trigger where tgrelid = outbox.oid and tgtype & 16 > 0 and tgattr = '' and tgname <> 'omnibus_text' -- on any update
        union all select tableoid, oid from pg_constraint where conrelid = outbox.oid
        union all select 'pg_class'::regclass, indexrelid from pg_index where indrelid = outbox.oid));
  if needs_path is not null then
    raise 'its trigger will run as the table''s owner, and may not search the schema %, in which other roles can create objects: name the schemas '
      'in the function, and execute "alter function % set search_path = pg_catalog, pg_temp"; or choose --order insert', untrusted[1], needs_path;
  end if;
  if trial_error is not null then
    raise 'numbering an event at its commit would fail (%): the table''s triggers, policies and constraints must allow its owner to update '
      'a row, with the search path "%"; or choose --order insert', trial_error, path;
  end if;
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

// reportInsertOrder warns once if events are not numbered at commit, and nobody has chosen that.
func (postgres) reportInsertOrder(ctx context.Context, q *queue, on connection) error {
	var order string
	var hasTrigger, hidden bool
	err := q.lease.queryRow(ctx, on, []any{&order, &hasTrigger, &hidden},
		`select `+postgresSavedOrder+`, `+postgresNumbersAtCommit+`, `+postgresUpdatesAreHidden)
	if err != nil {
		return err
	}

	switch {
	case Order(order) == OrderInsert:
	case !hasTrigger:
		q.warnOfInsertOrder(missingOrderTrigger(q.lease.Table, "numbers events at commit, or it is disabled"))
	case hidden:
		q.warnOfInsertOrder(fmt.Sprintf("row level security keeps the trigger of %s from numbering events at commit: "+
			"give the table's owner a policy `using (true)`", q.lease.Table))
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
