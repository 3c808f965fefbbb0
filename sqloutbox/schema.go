package sqloutbox

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
)

// formatVersion is the version of the relay's tables. A relay rejects newer ones, and upgrades older ones. Version 2 added
// the checksums to the pages.
const formatVersion = 2

// Layout selects the columns of an outbox table.
type Layout string

const (
	// LayoutRecord is a table of records, which [Insert] writes to.
	LayoutRecord Layout = ""
	// LayoutDebezium is the table of Debezium's outbox event router, with one more column that fills itself. A view converts
	// its rows to records. The view's name is the table's name with _rows, and users may change it. Two triggers make
	// a transaction fail that deletes its own event.
	LayoutDebezium Layout = "debezium"
)

// recordTableDDL is the outbox of LayoutRecord. Ids are always generated: a row that was inserted with the id of a finished row
// would count as finished.
const recordTableDDL = `create table if not exists {table} (
  id         {id},
  topic      text not null,
  key        {bytes},
  value      {bytes},
  headers    {json},
  partition  integer,
  created_at {time} not null default ({now}){text columns}
);
`

// textColumns take a key and a value as text, because Postgres reads backslashes in a string for bytea as escapes. They have the
// type text, to which every driver's strings and JSON types can be assigned. The check fails if the trigger did not run.
const textColumns = `,
  key_text   text,
  value_text text,
  constraint omnibus_text_or_bytes check (key_text is null and value_text is null)`

// textTrigger moves the textColumns to key and value, unless the table was created without them.
const textTrigger = `do $do$ begin
  if not exists (select from pg_constraint where conrelid = {regclass} and conname = 'omnibus_text_or_bytes')
    or exists (select from pg_trigger where tgrelid = {regclass} and tgname = 'omnibus_text') then
    return;
  end if;
  create or replace function {_text}() returns trigger language plpgsql as $function$ begin
    if tg_op = 'INSERT' and (num_nonnulls(new.key, new.key_text) = 2 or num_nonnulls(new.value, new.value_text) = 2) then
      raise 'a row of % has both key and key_text, or both value and value_text: set one of each', tg_table_name;
    end if;
    new.key := coalesce(convert_to(new.key_text, 'UTF8'), new.key);
    new.value := coalesce(convert_to(new.value_text, 'UTF8'), new.value);
    new.key_text := null;
    new.value_text := null;
    return new;
  end $function$;
  create trigger omnibus_text before insert or update on {table} for each row
    when (new.key_text is not null or new.value_text is not null) execute function {_text}();
end $do$;
`

// debeziumTableDDL is the outbox of LayoutDebezium. Ids and payloads may have any type, so the view checks it; coalesce
// gives the base type of a domain. A partitioned table cannot have an identity column, so roles that insert rows need a right to its
// sequence.
const debeziumTableDDL = `create table if not exists {table} (
  id            uuid primary key default gen_random_uuid(),
  aggregatetype varchar(255) not null,
  aggregateid   varchar(255) not null,
  type          varchar(255) not null,
  payload       jsonb
);
do $do$ begin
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
do $do$ begin
  create view {_rows} as select
    omnibus_id as id,
    'outbox.event.' || aggregatetype as topic,
    case pg_typeof(coalesce(aggregateid, null))::text when 'bytea' then aggregateid::text::bytea
      when 'character' then convert_to(nullif(concat(aggregateid), ''), 'UTF8') -- a cast would remove the padding
      else convert_to(aggregateid::text, 'UTF8') end as key,
    case pg_typeof(coalesce(payload, null))::text when 'bytea' then payload::text::bytea
      else convert_to(payload::text, 'UTF8') end as value,
    case pg_typeof(coalesce(id, null))::text when 'bytea' then json_build_object('id', json_build_object('base64', encode(id::text::bytea, 'base64')))
      else json_build_object('id', id) end as headers,
    null::integer as partition,
    null::timestamptz as created_at
  from {table}; exception when duplicate_table then null; end $do$;
`

// relayTables are the tables that the relay needs in addition to an outbox.
const relayTables = `
-- The rest belongs to the relay.
create table if not exists {_relay} (
  one        integer primary key check (one = 1),
  version    integer not null,
  has_view   boolean not null,
  generation bigint not null default 0,
  beat       bigint not null default 0,
  beat_at    {time} not null default {never},
  relay      text not null default '',
  trouble    text not null default '',
  rate       bigint not null default 0,
  next       bigint not null default 1,
  marks      text
);
insert into {_relay} (one, version, has_view) values (1, 1, {has_view}) on conflict do nothing;
create table if not exists {_order} (
  first bigint primary key,
  rows  {numbers} not null
);
create table if not exists {_refused} (
  id         bigint primary key,
  topic      text not null,
  key        {bytes},
  value      {bytes},
  headers    {json},
  partition  integer,
  created_at {time} not null,
  error      text not null,
  refused_at {time} not null default ({now})
);
`

// Schema returns the statements that create the outbox in Postgres, and the relay's tables. They do not change existing tables,
// except that a table of [LayoutDebezium] gets the additional column and the triggers.
func (t Table) Schema(l Layout) string { return t.schema(postgresDialect(), l) }

func (t Table) schema(d *dialect, l Layout) string {
	var table string
	switch {
	case l == LayoutDebezium:
		table = debeziumTableDDL + postgresGuard
	case d.product == productPostgres:
		table = strings.Replace(recordTableDDL, "{text columns}", textColumns, 1) + textTrigger
	default: // SQLite stores text in any column as it is
		table = strings.Replace(recordTableDDL, "{text columns}", "", 1)
	}
	return t.forDialect(d, l == LayoutDebezium, "").expandSQL(table + relayTables)
}

// nameMax is the maximum length of a table's name. Postgres would truncate the names of the relay's tables if it were longer.
const nameMax = 63 - len("_refused")

// Validate returns an error if a table cannot have the name.
func (t Table) Validate() error {
	_, name := t.splitSchemaName()
	if name == "" || len(name) > nameMax {
		return fmt.Errorf("the name of the outbox is %q: want 1 to %d bytes", name, nameMax)
	}
	return nil
}

// Create creates the tables of Schema, in Postgres, MySQL, MariaDB or SQLite.
func (t Table) Create(ctx context.Context, db *sql.DB, l Layout) error {
	if err := t.Validate(); err != nil {
		return err
	}
	d, err := detectDialect(ctx, db)
	if err != nil {
		return err
	}
	if err := t.checkLayout(ctx, db, d, l); err != nil {
		return err
	}
	if d.product == productMySQL {
		return t.MySQL().create(ctx, db, l)
	}
	if l == LayoutDebezium && d.product == productSQLite {
		return fmt.Errorf("the layout %s is for Postgres and MySQL, but this is %s", l, d.product)
	}
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if d.product == productPostgres { // "if not exists" fails if another process creates the table at the same time
		if _, err := tx.ExecContext(ctx, `select pg_advisory_xact_lock($1)`, lockClass); err != nil {
			return err
		}
	}
	if _, err := tx.ExecContext(ctx, t.schema(d, l)); err != nil {
		return fmt.Errorf("create %s: %w", t, err)
	}
	return tx.Commit()
}

// checkLayout rejects an existing table with other columns before the relay's tables record its layout.
func (t Table) checkLayout(ctx context.Context, db *sql.DB, d *dialect, l Layout) error {
	if l == LayoutDebezium && d.product != productMySQL { // only the view reads the table
		return nil
	}
	columnsOf := func(table string) (names []string) { // Create reports any error but that of a missing table
		tx, err := db.BeginTx(ctx, nil)
		if err != nil {
			return nil
		}
		defer tx.Rollback()
		if rows, err := tx.QueryContext(ctx, t.forDialect(d, false, "").expandSQL(`select * from `+table+` limit 0`)); err == nil {
			names, _ = rows.Columns()
			rows.Close()
		}
		return names
	}
	columns := columnsOf("{table}")
	topic, value := markerColumns(l == LayoutDebezium)
	for _, want := range []string{topic, value} {
		found := slices.ContainsFunc(columns, func(name string) bool { return strings.EqualFold(name, want) })
		if len(columns) > 0 && !found && len(columnsOf("{_relay}")) == 0 {
			return fmt.Errorf("%s has no column %s, which this layout needs: choose the layout that fits (omnibus relay init --layout), "+
				"or rename one of its columns: %s", t, want, strings.Join(columns, ", "))
		}
	}
	return nil
}
