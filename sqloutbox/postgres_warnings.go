package sqloutbox

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
)

// unloggedWarning returns a warning if Postgres resets the outbox, its sequence, a partition of it or one of the relay's tables after a crash.
func (l *lease) unloggedWarning(ctx context.Context, on connection) (string, error) {
	if !l.isPostgres() {
		return "", nil
	}
	table := ""
	err := l.queryRow(ctx, on, []any{&table}, `select oid::regclass::text from pg_class where relpersistence = 'u' and oid in (
		select {regclass} union all select relid from pg_partition_tree({regclass})
		union all select objid from pg_depend join pg_sequence on seqrelid = objid
			where classid = 'pg_class'::regclass and refclassid = 'pg_class'::regclass and refobjid = {regclass}
		union all values (to_regclass($1)), (to_regclass($2)), (to_regclass($3))) order by relkind = 'S', 1 limit 1`,
		l.quotedName("_relay"), l.quotedName("_order"), l.quotedName("_refused"))
	if errors.Is(err, sql.ErrNoRows) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%s is unlogged, so a crash of Postgres resets it: stop the relays with SIGTERM, and execute "+
		"`alter table %[1]s set logged`", table), nil
}

// subscriberWarning returns a warning if the outbox gets rows by logical replication.
func (l *lease) subscriberWarning(ctx context.Context, on connection) (string, error) {
	if !l.isPostgres() {
		return "", nil
	}
	subscribed := false
	err := l.queryRow(ctx, on, []any{&subscribed}, `select exists (select from pg_subscription_rel
		where srrelid in (select {regclass} union all select relid from pg_partition_tree({regclass})))`)
	if err != nil || !subscribed {
		return "", err
	}
	return "a subscription copies rows into the outbox, and their source keeps them: run a relay on one side only", nil
}

// hiddenTableWarning returns a warning if the outbox hides a table of its name in a later schema of search_path.
func (l *lease) hiddenTableWarning(ctx context.Context, on connection) (string, error) {
	if !l.isPostgres() || strings.Contains(string(l.Table), ".") {
		return "", nil
	}
	table := ""
	err := l.queryRow(ctx, on, []any{&table}, `select coalesce(min(hidden.oid::regclass::text), '')
		from pg_class own join pg_class hidden using (relname) join pg_namespace n on n.oid = hidden.relnamespace
		where own.oid = {regclass} and hidden.oid <> own.oid and hidden.relkind in ('r', 'p') and nspname = any (current_schemas(false))`)
	if err != nil || table == "" {
		return "", err
	}
	return fmt.Sprintf("the outbox hides %s in search_path, and this relay does not send that table's rows: "+
		"move them, or give each relay its table with the schema", table), nil
}

// cyclingIDsWarning returns a warning if a sequence of the outbox starts again after its last value.
func (l *lease) cyclingIDsWarning(ctx context.Context, on connection) (string, error) {
	if !l.isPostgres() {
		return "", nil
	}
	sequence, err := l.findIDSequence(ctx, on, "seqcycle and attname in ('id', 'omnibus_id')")
	if err != nil || sequence == "" {
		return "", err
	}
	return fmt.Sprintf("%s cycles, and new rows then overtake waiting ones: use bigint ids, and execute `alter sequence %[1]s no cycle`", sequence), nil
}
