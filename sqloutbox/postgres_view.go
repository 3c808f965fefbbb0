package sqloutbox

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// postgresView is the dialect of LayoutDebezium in Postgres.
type postgresView struct {
	postgres
	view
}

func (postgres) loadView(ctx context.Context, l *lease, settings Debezium) error {
	v, err := newView(ctx, l, settings, quote, `select attname::text from pg_attribute where attrelid = {regclass} and attname in %s
		and has_column_privilege(attrelid, attnum, 'select') order by 1`)
	l.setDialect(postgresView{view: v})
	return err
}

func (d postgresView) phrases(t Table) []string {
	table, hash := t.quotedName(""), `hashtextextended(concat_ws(' ', `+strings.Join(d.eventColumns, ", ")+`) collate "C", 7)`
	return slices.Concat([]string{
		"{serial}", "omnibus_id",
		"{row id}", "omnibus_id",
		"{_ids}", t.quotedName("_ids"),
		"{ids}", quoteLiteral(t.quotedName("_ids")),
		"{wanted rows}", postgresWantedRows(t.quotedName("_rows")),
		"{_guard}", t.quotedName("_guard"),
		// The key may be json, which has no functions for a size or a hash. A record has 12 bytes before its column.
		"{row size}", postgresRowSize(`octet_length(record_send(row(key))) - 12`),
		"{checksum}", postgresChecksum(`record_send(row(key))`, d.eventExpression(table, "omnibus_id", hash)),
		"{newer than page}", `exists (select from ` + table + ` t where t.omnibus_id = r.id and age(t.xmin) < age(page.xmin)),
			exists (select from pg_rewrite v where ev_class = to_regclass(` + quoteLiteral(t.quotedName("_rows")) + `) and age(v.xmin) < age(page.xmin))`,
	}, viewPhrases(t.quotedName), d.postgres.phrases(t))
}

// postgresAddSerial adds the column for the ids. A partitioned table cannot have an identity column, so roles that insert rows need a
// right to its sequence.
const postgresAddSerial = `do $do$ begin
  if exists (select from pg_attribute where attrelid = {regclass} and attname = 'omnibus_id') then
    return;
  end if;
  if exists (select from pg_partitioned_table where partrelid = {regclass}) then
    create sequence {_ids};
    grant usage on sequence {_ids} to public;
    alter table {table} add column omnibus_id bigint not null default nextval({ids});
    alter sequence {_ids} owned by {table}.omnibus_id;
    create index on {table} (omnibus_id);
  else
    alter table {table} add column omnibus_id bigint generated always as identity unique;
  end if;
end $do$;
`

// postgresDebeziumView creates the view unless the table's schema has it. Ids and payloads may have any type, so the view checks it;
// coalesce gives the base type of a domain. A binary id is sent as Connect's converter for headers sends it.
const postgresDebeziumView = `do $do$ begin
  if exists (select from pg_class v join pg_class t using (relnamespace) where v.oid = to_regclass({view}) and t.oid = {regclass}) then
    return;
  end if;
  create view {rows} as select
    omnibus_id as id,
    <topic> as topic,
    case pg_typeof(coalesce(<key>, null))::text when 'bytea' then <key>::text::bytea
      when 'character' then convert_to(nullif(concat(<key>), ''), 'UTF8') -- a cast would remove the padding
      else convert_to(<key>::text, 'UTF8') end as key,
    case pg_typeof(coalesce(<payload>, null))::text when 'bytea' then <payload>::text::bytea
      else convert_to(<value>, 'UTF8') end as value,
    <headers> as headers,
    null::integer as partition,
    null::timestamptz as created_at
  from {table};
end $do$;
`

const (
	postgresIDHeader = `case pg_typeof(coalesce(<id>, null))::text
      when 'bytea' then json_build_object('id', replace(encode(<id>::text::bytea, 'base64'), chr(10), ''))
      else json_build_object('id', <id>) end`
	// postgresPayloadOrTombstone finds text that has only characters up to the space, which Java's trim removes.
	postgresPayloadOrTombstone = `case when <payload>::text collate "C" ~ E'[^\\x01- ]' then <payload>::text end`
	// postgresTraceHeader is a member of a JSON object with the property <name>, or null.
	postgresTraceHeader = `'<name>', nullif(regexp_replace(substring(<tracing>::text from '(?n)^<name>=([ -~]*)'), E'\\\\(.)', E'\\1', 'g'), '')`
)

// postgresDebeziumViewDDL returns the statement for the view.
func postgresDebeziumViewDDL(settings Debezium) string {
	value := "<payload>::text"
	if settings.TombstoneOnEmptyPayload {
		value = postgresPayloadOrTombstone
	}
	headers := postgresIDHeader
	if settings.TracingColumn != "" {
		headers = "((" + headers + ")::jsonb || jsonb_strip_nulls(jsonb_build_object(" + forTraceHeaders(postgresTraceHeader) + ")))::json"
	}
	return settings.complete(postgresDebeziumView, strings.Join(settings.topicParts(), "::text || ")+"::text", value, headers)
}

func (postgres) debeziumSchema(t Table, settings, saved Debezium, order Order) string {
	script := settings.tableDDL("uuid primary key default gen_random_uuid()", "jsonb") + ";\n"
	script += postgresAddSerial + postgresDebeziumViewDDL(settings) + postgresGuard + relayTables + backfillTable + ";\n"
	if settings != saved {
		script += "alter table {_relay} add column if not exists debezium text;\n" + settings.saveStatement() + ";\n"
	}
	return t.replacer(postgresView{}, "").Replace(script + postgresOrderScript(order))
}

func (d postgres) createDebezium(ctx context.Context, l *lease, settings, saved Debezium, order Order) error {
	return execScript(ctx, l.db, postgresCreateIsolation, postgresCreateLock, d.debeziumSchema(l.Table, settings, saved, order))
}

func (postgres) outboxColumns(ctx context.Context, l *lease, tx querier) ([]tableColumn, error) {
	return queryTableColumns(ctx, l, tx, `select attname::text,
			case when 'bytea'::regtype in (t.oid, typbasetype) then '::bytea' else '::text::' || format_type(atttypid, atttypmod) end, '',
			'bytea'::regtype in (t.oid, typbasetype), typcategory = 'D', attnotnull and not atthasdef and attidentity = '', false
		from pg_attribute join pg_type t on t.oid = atttypid where attrelid = {regclass} and attnum > 0 and attgenerated = ''`)
}

func (d postgresView) reinsert(ctx context.Context, l *lease, tx querier, ids []int64, keepTimestamps bool) error {
	columns, err := d.outboxColumns(ctx, l, tx)
	if err != nil {
		return err
	}
	return d.rebuildEvents(ctx, l, tx, ids, keepTimestamps, columns, func(names, values string, args []any) (int64, error) {
		return queryValue[int64](ctx, l, tx, `insert into {table} (`+names+`) overriding system value values (`+values+`) returning {serial}`, args...)
	})
}

// deleteUnchanged locks the rows first. After a wait for an update, the delete would compare the new row, but the subquery of
// eventExpression would still read the old one.
func (d postgresView) deleteUnchanged(ctx context.Context, l *lease, tx querier, rows []rowRef) (deleted int, err error) {
	if len(d.eventColumns) > 0 {
		const lock = `select count(*) from (select from {table} where {serial} {listed} for update) locked`
		if _, err := l.exec(ctx, tx, lock, l.idListArgument(rows)); err != nil {
			return 0, err
		}
	}
	return d.postgres.deleteUnchanged(ctx, l, tx, rows)
}

func (postgresView) deleteCountIsReliable(context.Context, *lease, querier) (bool, error) {
	return false, nil
}

func (d postgresView) periodicChecks(q *queue) []periodicCheck {
	return append(d.postgres.periodicChecks(q), viewChecks(q, d)...)
}

// checkRead finds a column of Debezium's that was renamed and added again. A view of Postgres keeps reading the old one. The
// new one follows all that the view reads. omnibus_id follows the four original ones, unless the user has defined the table.
func (d postgresView) checkRead(ctx context.Context, q *queue, _ rowRef, _ []row) error {
	l, added, others := q.lease, "", ""
	found, err := l.findRow(ctx, l.db, []any{&added, &others}, `with columns as (
			select attnum, attname::text, attname in `+literalList(d.settings.readColumns()...)+` as of_event, attnum in (
				select refobjsubid from pg_rewrite r join pg_depend on classid = 'pg_rewrite'::regclass and objid = r.oid
				where ev_class = to_regclass({view}) and refclassid = 'pg_class'::regclass and refobjid = {regclass}) as is_read
			from pg_attribute where attrelid = {regclass} and attnum > 0)
		select added.attname, string_agg(other.attname, ', ' order by other.attnum) from columns added, columns other
		where added.of_event and added.attnum > all (select attnum from columns where is_read)
			and other.is_read and not other.of_event and other.attname not in ('omnibus_id', 'type')
			and (select attnum > 4 from columns where attname = 'omnibus_id')
		group by 1 order by 1 limit 1`)
	if !found {
		return err
	}
	return fmt.Errorf("%w: it reads %s of %s, and not the newer column %s: fill that column in the rows that wait, drop the view %[3]s_rows, "+
		"and recreate it (omnibus relay init creates the default one)", errWrongView, others, l.Table, added)
}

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

func (postgresView) findGuard(ctx context.Context, l *lease, on connection) (guarded, missing bool, err error) {
	err = l.queryRow(ctx, on, []any{&guarded}, `select `+postgresIsGuarded)
	return guarded, !guarded, err
}

func (postgresView) addGuard(ctx context.Context, l *lease, tx querier) error {
	return l.execEach(ctx, tx, `set local lock_timeout = '1s'; `+postgresGuard)
}
