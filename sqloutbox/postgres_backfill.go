package sqloutbox

import (
	"context"
	"fmt"
	"strings"
)

// This file makes postgres a backfillDialect.

func (postgres) backfillStatements() (create, keepExisting string) {
	return backfillTable, `on conflict do nothing`
}

func (postgres) describeSource(ctx context.Context, l *lease, table Table) (*backfillSource, error) {
	_, name := table.splitSchemaName()
	s := &backfillSource{from: table.quotedName(""), json: `to_json(` + quote(name) + `.*)`}

	var c sourceColumn
	var hidesRows bool
	err := l.query(ctx, l.db, func() error {
		c.quoted = quote(name) + "." + quote(c.name)
		s.columns = append(s.columns, c)
		return nil
	}, []any{&s.name, &s.estimatedRows, &hidesRows, &c.name, &c.primaryPlace},
		`select nspname || '.' || relname, greatest(reltuples, 0)::bigint, row_security_active(t.oid), attname::text,
			coalesce((select array_position(conkey, attnum) from pg_constraint where conrelid = t.oid and contype = 'p'), 0)
		from pg_class t join pg_namespace n on n.oid = relnamespace join pg_attribute on attrelid = t.oid
		where t.oid = to_regclass($1) and attnum > 0 and not attisdropped order by attnum`, s.from)
	if err == nil && hidesRows {
		err = fmt.Errorf("%w: row level security could hide rows of %s: use the table's owner, or a role with BYPASSRLS", ErrBackfillSource, s.name)
	}
	return s, err
}

func (postgres) lockedKeyHash(context.Context, *lease, lockedKey, []eventColumn) (string, error) {
	return "", nil
}

func (postgres) lockKeys(context.Context, *lease, querier, []string, bool) error { return nil }

func (postgres) quoteName(name string) string { return quote(name) }

func (postgres) positionText(c sourceColumn) string { return c.quoted + `::text` }

// compareKey uses literals without a type, which Postgres reads as values of their columns.
func (postgres) compareKey(primary []sourceColumn, operator string, position []string) string {
	var columns, literals []string
	for i, c := range primary {
		columns = append(columns, c.quoted)
		literals = append(literals, `E`+quoteLiteral(strings.ReplaceAll(position[i], `\`, `\\`)))
	}
	return fmt.Sprintf(`(%s) %s (%s)`, strings.Join(columns, ", "), operator, strings.Join(literals, ", "))
}

func (postgres) convert(expression string, to tableColumn) string {
	switch {
	case to.binary: // coalesce gives the base type of a domain
		return fmt.Sprintf(`case when pg_typeof(coalesce(%s, null)) = 'bytea'::regtype then %[1]s::text::bytea else convert_to(%[1]s::text, 'UTF8') end`, expression)
	case strings.HasPrefix(to.cast, "::text::character"): // the cast would cut a text that is too long
		return expression + `::text`
	}
	return expression + to.cast
}

func (d postgres) newEventID(to tableColumn) string {
	if to.binary {
		return `uuid_send(gen_random_uuid())`
	}
	return d.convert(`gen_random_uuid()`, to)
}

// selectEvents has a subquery, so that the value is computed once, and a row gets its id after its lock.
func (d postgres) selectEvents(s *backfillSource, columns []eventColumn, from string) string {
	var contents []string
	for _, c := range columns {
		contents = append(contents, c.content(d, "event_key", "event_value"))
	}
	return `select ` + strings.Join(contents, ", ") + ` from (select ` + s.key + ` as event_key, ` + s.value + ` as event_value` + from + `) locked`
}

func (postgres) shareLock(wait bool) string {
	if wait {
		return ` for share`
	}
	return ` for share nowait`
}

func (postgres) withBatchTx(ctx context.Context, l *lease, _ *backfillSource, f func(tx querier) error) error {
	return l.withAtomicTx(ctx, l.db, func(tx querier) error {
		if err := l.execEach(ctx, tx, `set local lock_timeout = '500ms'`); err != nil {
			return err
		}
		return f(tx)
	})
}
