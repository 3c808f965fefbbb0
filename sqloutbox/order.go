package sqloutbox

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// errCachedIDs means that ids do not follow the order of the rows. Each session that inserts rows reserves several ids, and
// uses them up while other sessions get larger ones.
var errCachedIDs = errors.New("the outbox's id sequence has a cache, so ids may not follow the order of inserts")

// checkIDsMonotonic returns an error unless ids follow the order in which rows are inserted.
func (l *lease) checkIDsMonotonic(ctx context.Context, hasView bool) error {
	if !l.isPostgres() {
		return nil
	}
	column := "id"
	if hasView {
		column = "omnibus_id"
	}
	sequence, err := l.findIDSequence(ctx, l.db, "seqcache > 1 and attname = $1", column)
	if err != nil || sequence == "" {
		return err
	}
	return fmt.Errorf("%w: execute `alter sequence %s cache 1`, and reconnect all sessions that insert into the outbox", errCachedIDs, sequence)
}

// findIDSequence returns a sequence that belongs to a column of the outbox, or that its default value names, or "". The condition is
// about pg_sequence and pg_attribute.
func (l *lease) findIDSequence(ctx context.Context, on connection, condition string, args ...any) (sequence string, err error) {
	err = l.queryRow(ctx, on, []any{&sequence}, `select coalesce(min(seqrelid::regclass::text), '')
		from pg_attribute a join pg_sequence on seqrelid in (
			select objid from pg_depend where classid = 'pg_class'::regclass and refclassid = 'pg_class'::regclass
				and refobjid = a.attrelid and refobjsubid = a.attnum
			union all select refobjid from pg_attrdef d join pg_depend on classid = 'pg_attrdef'::regclass and objid = d.oid
				where adrelid = a.attrelid and adnum = a.attnum and refclassid = 'pg_class'::regclass)
		where attrelid = {regclass} and `+condition, args...)
	return sequence, err
}

// reportOutOfOrderRows warns of new rows that only a search from the first id could find, and reports whether there are any. Their ids
// were set by hand or set back, or they were hidden or restored.
func (p *positionAssigner) reportOutOfOrderRows(ctx context.Context, visible []outboxRowRef) (found bool, err error) {
	passed := p.begin
	for _, w := range p.writers {
		passed = min(passed, w.from)
	}
	var rows []outboxRowRef
	p.mu.Lock()
	for _, r := range visible {
		if r.id <= passed && !p.mu.known.has(r.id) && !p.holes.has(r.id) {
			rows = append(rows, r)
		}
	}
	p.mu.Unlock()
	if len(rows) == 0 {
		return false, nil
	}
	rows, err = p.lease.withCurrentChecksums(ctx, p.lease.pinnedConnection(), rows) // they may have been rejected since the search
	i := slices.IndexFunc(rows, func(r outboxRowRef) bool { return r.sum != 0 })
	if i >= 0 {
		p.log.Warn("a row appeared below the ids that were sent: later rows of its key may have been sent before it, "+
			"and it may be sent twice if it was hidden or restored", "row", rows[i].id)
	}
	return i >= 0, err
}
