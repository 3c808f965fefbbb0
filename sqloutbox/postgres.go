package sqloutbox

import (
	"context"
	"fmt"
	"strings"
)

// postgres is the dialect of a table of records in Postgres.
type postgres struct{ standard }

func (postgres) phrases(t Table) []string {
	return append([]string{
		"{regclass}", quoteLiteral(t.quotedName("")) + "::regclass",
		"{view}", quoteLiteral(t.quotedName("_rows")),
		"{_text}", t.quotedName("_text"),
		"{_number}", t.quotedName("_number"),
		"{number function}", quoteLiteral(t.quotedName("_number")),
		"{row id}", "id",
		"{checksum}", postgresChecksum(`key`, `hash_array_extended(array[value], 4) # hashtextextended(coalesce(headers::text, '') collate "C", 5)
			# hash_array_extended(array[created_at], 6)`),
		"{id}", "bigint generated always as identity primary key",
		"{bytes}", "bytea",
		"{json}", "json", // not jsonb, which does not keep the order of headers
		"{time}", "timestamptz",
		"{numbers}", "bigint[]",
		"{text columns}", textColumns,
		"{as numbers}", "as bigint[]",
		"{as bytes}", "as bytea",
		"{now}", "now()",
		"{never}", "'epoch'",
		"{heard}", "beat_at > now() - interval '4 seconds'",
		"{created}", "(date_part('epoch', case when isfinite(created_at) then created_at else now() end) * 1000)::bigint", // extract is slower
		"{size}", "coalesce(octet_length(value), 0)",
		"{row size}", postgresRowSize(`octet_length(key)`),
		"{listed}", "= any ($1::bigint[])",
		"{also listed}", "= any ($2::bigint[])",
		"{wanted rows}", postgresWantedRows(t.quotedName("")),
		"{locked}", "for update",
		"{timeline}", "left(pg_walfile_name(pg_current_wal_lsn()), 8)",
		"{lock}", "pg_try_advisory_lock($1::integer, $2::regclass::oid::integer), pg_backend_pid()",
		"{unlock}", "pg_advisory_unlock($1::integer, $2::regclass::oid::integer)",
		"{newer than page}", "exists (select from " + t.quotedName("") + " t where t.id = r.id and age(t.xmin) < age(page.xmin)), false",
	}, standardPhrases(t.quotedName)...)
}

func (postgres) formatArray(numbers []int64) string { return formatNumbers(numbers, "{}") }

// postgresWantedRows returns the phrase {wanted rows}. The offset makes Postgres look up each id. If its statistics say that the table
// is empty, it would join by a scan of the table, with all dead rows.
func postgresWantedRows(table string) string {
	return `unnest($1::bigint[]) with ordinality wanted (wanted_id, n), lateral (select * from ` + table + ` t where t.id = wanted_id offset 0) t`
}

// postgresRowSize returns the phrase {row size}, given the size of the key.
func postgresRowSize(key string) string {
	return `coalesce(` + key + `, 0)::bigint + coalesce(octet_length(value), 0) + coalesce(octet_length(headers::text), 0) / 6`
}

// postgresChecksum returns the expression for a checksum, given the key and a hash of the contents. These hash functions are stable,
// because partitioning depends on them. The one for arrays takes bytea, text and null alike.
func postgresChecksum(key, contents string) string {
	key = `hashtextextended(coalesce(topic::text, '') collate "C", 1) # hash_array_extended(array[` + key + `], 2)`
	rest := `hashint8extended(coalesce(partition, -1)::bigint, 3) # ` + contents
	return `(((` + key + `) & -4294967296) | ((` + rest + `) & 4294967295) | 1)`
}

// identity is the table's oid, and the files of its sequences. DROP, TRUNCATE … RESTART IDENTITY and ALTER SEQUENCE
// change it. VACUUM FULL and other statements that rewrite the table do not. Every role that may read the table may query it.
func (postgres) identity() tableIdentity {
	const now = `(select {regclass}::oid || coalesce(
			string_agg(' ' || pg_relation_filenode(seqrelid), '' order by seqrelid), '')
		from pg_depend join pg_sequence on seqrelid = objid
		where classid = 'pg_class'::regclass and refclassid = 'pg_class'::regclass and refobjid = {regclass})`
	return tableIdentity{current: now, same: now + ` = {noted}`, renamedQuery: `select oid::regclass::text, exists (
			select 1 from pg_depend join pg_rewrite on pg_rewrite.oid = objid
			where classid = 'pg_rewrite'::regclass and ev_class = to_regclass({view}) and refobjid = pg_class.oid)
		from pg_class where oid = split_part({noted}, ' ', 1)::oid and oid <> {regclass}`}
}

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

func (d postgres) schema(t Table, order Order) string {
	return t.replacer(d, "").Replace(recordTableDDL + textTrigger + relayTables + backfillTable + ";\n" + postgresOrderScript(order))
}

// postgresCreateLock precedes a schema, because "if not exists" fails if another process creates the table at the same time.
var postgresCreateLock = fmt.Sprintf(`select pg_advisory_xact_lock(%d)`, lockClass)

// postgresCreateIsolation lets a schema update the row of {_relay} while a relay does.
const postgresCreateIsolation = `set transaction isolation level read committed`

func (d postgres) create(ctx context.Context, l *lease, order Order) error {
	return execScript(ctx, l.db, postgresCreateIsolation, postgresCreateLock, d.schema(l.Table, order))
}

// openWriters looks for the lock that an insert takes of the table or of a partition. Other locks do not matter.
func (postgres) openWriters(ctx context.Context, l *lease) (transactions map[string]bool, err error) {
	names, err := queryColumn[string](ctx, l, l.pinnedConnection(), `select distinct virtualtransaction from pg_locks
		where relation in (select {regclass} union all select relid from pg_partition_tree({regclass})) and mode = 'RowExclusiveLock'
			and database = (select oid from pg_database where datname = current_database())`)
	transactions = make(map[string]bool)
	for _, name := range names {
		transactions[name] = true
	}
	return transactions, err
}

// isUnchanged takes one round trip instead of six: drivers send an Exec without arguments as one message, which is a transaction by
// itself. Planning {same} would take most of the rest, so this looks up the parts of the identity.
func (postgres) isUnchanged(ctx context.Context, l *lease, after int64, _ idHoles) (bool, error) {
	oids := strings.Fields(l.savedIdentity)
	// Unlike exists, min uses the index whatever the statistics say.
	query := fmt.Sprintf(`select 1 where (select min(id) from {rows} where id > '%d'::bigint) is null and {regclass}::oid = %s`, after, quoteLiteral(oids[0]))
	for _, file := range oids[1:] {
		query += ` and pg_filenode_relation(0, ` + quoteLiteral(file) + `) is not null`
	}
	query = l.expandSQL(query)
	if l.moreSetup != "" {
		query = `select ''` + l.moreSetup + `; ` + query
	}
	result, err := l.session.ExecContext(ctx, query)
	if err != nil {
		return false, err
	}
	rows, err := result.RowsAffected()
	return rows == 1, err
}

func (postgres) deleteUnchanged(ctx context.Context, l *lease, tx querier, rows []rowRef) (deleted int, err error) {
	return postgresDeleteUnchanged(ctx, l, tx, rows, "{rows}", "id")
}

// postgresDeleteUnchanged is dialect.deleteUnchanged for a table or a view, given the expression for a row's id there.
func postgresDeleteUnchanged(ctx context.Context, l *lease, tx querier, rows []rowRef, from, id string) (deleted int, err error) {
	sums := make([]int64, len(rows))
	for i, r := range rows {
		sums[i] = int64(r.sum)
	}
	// "is true" keeps Postgres from planning a join, which takes quadratic time if its statistics say that the table is empty.
	return l.exec(ctx, tx, `delete from `+from+` where `+id+` {listed} and {same}
		and ((`+id+`, {checksum}) in (select * from unnest($1::bigint[], $2::bigint[]))) is true`, l.idListArgument(rows), l.dialect.formatArray(sums))
}

// excludeWriters locks the whole table, because events lock no keys. Inserts wait while this waits.
func (postgres) excludeWriters(ctx context.Context, l *lease, tx querier) error {
	return l.execEach(ctx, tx, `set local lock_timeout = '500ms'`, `lock table {table} in share row exclusive mode`)
}

func (postgres) deleteCountIsReliable(ctx context.Context, l *lease, tx querier) (bool, error) {
	return queryValue[bool](ctx, l, tx, `select not relhasrules and not relhassubclass and not exists (
		select from pg_trigger where tgrelid = c.oid and tgtype & 8 <> 0) from pg_class c where oid = {regclass}`) // 8: on delete
}
