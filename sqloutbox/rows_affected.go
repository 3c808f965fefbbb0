package sqloutbox

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
)

var (
	// errNoEffect means that a statement succeeded, and left rows unchanged that it should have changed.
	errNoEffect = errors.New("a relay statement changed fewer rows than expected")
	// errHidden means that row level security hides all rows of a table from a statement of the relay.
	errHidden = errors.New("row level security hides rows")
)

// noRowsAffectedError returns errNoEffect for the outbox, or the relay's table with an ending.
func (t *outboxTables) noRowsAffectedError(verb, ending string) error {
	return fmt.Errorf("%w (%s, table %s%s): remove the trigger, rule or row level security policy that prevents it",
		errNoEffect, verb, t.Table, ending)
}

// execRowsAffected runs a statement, and returns the number of rows that it changed.
func (l *lease) execRowsAffected(ctx context.Context, on querier, statement string, args ...any) (int, error) {
	result, err := on.ExecContext(ctx, l.expandSQL(statement), args...)
	if err != nil {
		return 0, err
	}
	rows, err := result.RowsAffected()
	return int(rows), err
}

// updateState runs an update of {_relay} that applies only to this relay's generation. It returns errTakenOver if that has ended.
func (l *lease) updateState(ctx context.Context, on querier, statement string, args ...any) error {
	if n, err := l.execRowsAffected(ctx, on, statement, args...); err != nil || n > 0 {
		return err
	}
	if err := l.checkStillActive(ctx, on); err != nil {
		return err
	}
	return l.noRowsAffectedError("update", "_relay")
}

// updateStateInTx is updateState in a transaction of its own.
func (l *lease) updateStateInTx(ctx context.Context, on connection, statement string, args ...any) error {
	return l.withTx(ctx, on, func(on querier) error { return l.updateState(ctx, on, statement, args...) })
}

// lockState locks the row of {_relay}, so that no other relay takes over until the transaction ends.
func (l *lease) lockState(ctx context.Context, tx querier) error {
	return l.updateState(ctx, tx, `update {_relay} set generation = generation{touch} where generation = $1`, l.generation)
}

// checkStillActive returns errTakenOver or errHidden if that is why a statement found no row of this generation.
func (l *lease) checkStillActive(ctx context.Context, on querier) error {
	if _, err := l.checkRowSecurity(ctx, on); err != nil {
		return err
	}
	generation := int64(0)
	err := on.QueryRowContext(ctx, l.expandSQL(`select generation from {_relay}`)).Scan(&generation)
	if errors.Is(err, sql.ErrNoRows) || err == nil && generation != l.generation {
		return errTakenOver
	}
	return err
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

// checkRowSecurity returns errHidden if row level security keeps the relay from working. It returns a warning if a policy has a
// condition, which may or may not be true for all rows.
func (l *lease) checkRowSecurity(ctx context.Context, on querier) (warning string, err error) {
	return l.checkRowSecurityFor(ctx, on, "")
}

// checkRowSecurityFor is checkRowSecurity for the statements with one verb, or "" for all.
func (l *lease) checkRowSecurityFor(ctx context.Context, on querier, only string) (warning string, err error) {
	if !l.isPostgres() {
		return "", nil
	}
	table, verb, role, all := "", "", "", false
	err = on.QueryRowContext(ctx, l.expandSQL(policiesQuery), l.quotedName("_relay"), l.quotedName("_order"), l.quotedName("_refused"), only).
		Scan(&table, &verb, &role, &all)
	if errors.Is(err, sql.ErrNoRows) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	allow := fmt.Sprintf("execute `create policy omnibus_relay on %s to %s using (true)`", table, quote(role))
	if all {
		return "", fmt.Errorf("%w: role %s has no policy for %s on %s: %s", errHidden, role, verb, table, allow)
	}
	return fmt.Sprintf("row level security may hide rows: the policies of role %s for %s on %s have conditions; to allow all rows, %s, "+
		"and exempt the role from restrictive policies", role, verb, table, allow), nil
}

// rowSecurityWarning is checkRowSecurity in a transaction of its own.
func (l *lease) rowSecurityWarning(ctx context.Context, on connection) (warning string, err error) {
	err = l.withTx(ctx, on, func(on querier) error {
		warning, err = l.checkRowSecurity(ctx, on)
		return err
	})
	return warning, err
}

// explainMissingStateRow explains sql.ErrNoRows from a query of {_relay}. It returns other errors as they are.
func (l *lease) explainMissingStateRow(ctx context.Context, on connection, err error) error {
	if !errors.Is(err, sql.ErrNoRows) {
		return err
	}
	if _, err := l.rowSecurityWarning(ctx, on); err != nil {
		return err
	}
	return fmt.Errorf("%s_relay has no visible row: it was deleted or not restored (run omnibus relay init again), or a row level security policy hides it", l.Table)
}

// stopIfFatal makes the positionAssigner end the relay if an error needs a change by a person. The producer would retry forever.
func (q *queue) stopIfFatal(err error) {
	if isFatal(err) {
		q.fatal.Store(&err)
	}
}

// watchRowSecurity logs new warnings about the tables or the server's settings, and keeps them for the status.
func (q *queue) watchRowSecurity(ctx context.Context, on connection) error {
	if err := q.lease.checkNoCascade(ctx, on); err != nil {
		return err
	}
	type check struct {
		run  func(context.Context, connection) (string, error)
		risk string
	}
	const unsent, twice = "rows may remain unsent", "rows may be sent twice"
	l, first := q.lease, check{q.lease.rowSecurityWarning, unsent}
	if l.isMySQL() {
		first = check{l.checkMySQLSettings, twice}
	}
	var warnings []string
	before := cmp.Or(q.warning.Load(), new(""))
	for _, c := range []check{
		first, {l.omittedRowWarning, unsent}, {l.unloggedWarning, "rows may be lost or sent twice"}, {l.subscriberWarning, twice},
		{l.hiddenTableWarning, unsent}, {l.cyclingIDsWarning, "rows may be sent out of order"}, {q.guardWarning, "events may be lost"},
	} {
		text, err := c.run(ctx, on)
		if err != nil {
			return err
		}
		if text == "" {
			continue
		}
		if warnings = append(warnings, text); !strings.Contains(*before, text) {
			q.log.Warn(c.risk, "error", text)
		}
	}
	q.warning.Store(new(strings.Join(warnings, "; ")))
	return nil
}
