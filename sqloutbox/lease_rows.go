package sqloutbox

import (
	"cmp"
	"context"
	"slices"
)

// checksums returns the current checksums of those rows that the table has, by id.
func (l *lease) checksums(ctx context.Context, on querier, rows []outboxRowRef) (map[int64]checksum, error) {
	sums := make(map[int64]checksum)
	var id int64
	var sum checksum
	err := l.query(ctx, on, func() error {
		if _, repeated := sums[id]; repeated {
			return l.repeatedIDError(id)
		}
		sums[id] = sum
		return nil
	}, []any{&id, &sum}, `select id, {checksum} from {rows} where `+l.dialect.idCondition(rows)+` and {comparable}`, l.idListArgument(rows))
	return sums, err
}

// withCurrentChecksums returns rows with the checksums that they have now.
func (l *lease) withCurrentChecksums(ctx context.Context, on connection, rows []outboxRowRef) (now []outboxRowRef, err error) {
	sums, err := l.checksums(ctx, on, rows)
	for _, r := range rows {
		now = append(now, outboxRowRef{r.position, r.id, sums[r.id]})
	}
	return now, err
}

// changedRows returns the rows that are different or missing, with the checksums that they have now.
func (l *lease) changedRows(ctx context.Context, on connection, rows []outboxRowRef) (changed []outboxRowRef, err error) {
	if len(rows) == 0 {
		return nil, nil
	}
	now, err := l.withCurrentChecksums(ctx, on, rows)
	if err != nil {
		return nil, err
	}
	for i := range now {
		if now[i] != rows[i] {
			changed = append(changed, now[i])
		}
	}
	return changed, nil
}

// filterUnchanged returns the rows that still have their checksums.
func (l *lease) filterUnchanged(ctx context.Context, tx querier, rows []outboxRowRef) ([]outboxRowRef, error) {
	now, err := l.checksums(ctx, tx, rows)
	return slices.DeleteFunc(slices.Clone(rows), func(r outboxRowRef) bool { return now[r.id] != r.sum }), err
}

// deleteRows deletes those rows that still have their checksums. It returns the others that the table has, with their current
// checksums.
func (l *lease) deleteRows(ctx context.Context, tx querier, rows []outboxRowRef) (updated []outboxRowRef, err error) {
	if len(rows) == 0 {
		return nil, nil
	}
	deleted, err := l.dialect.deleteUnchanged(ctx, l, tx, rows)
	if err != nil {
		return nil, err
	}
	if deleted < len(rows) {
		if err := l.checkNotHidden(ctx, tx); err != nil {
			return nil, err
		}
	} else if reliable, err := l.dialect.deleteCountIsReliable(ctx, l, tx); err != nil || reliable {
		return nil, err
	}
	left, err := l.checksums(ctx, tx, rows)
	if err != nil || len(left) == 0 {
		return nil, err
	}
	for _, r := range rows {
		switch sum := left[r.id]; sum {
		case 0:
		case r.sum:
			return nil, l.noRowsAffectedError("delete", "")
		default:
			updated = append(updated, outboxRowRef{r.position, r.id, sum})
		}
	}
	return updated, nil
}

// moveRows moves the rows that a query selects, except those that no longer have their checksums.
func (l *lease) moveRows(ctx context.Context, tx querier, query string, rows []outboxRowRef, args ...any) (moved []outboxRowRef, err error) {
	args = slices.Concat([]any{l.idListArgument(rows)}, args, []any{l.generation})
	const insert = `insert into {_refused} (id, topic, "key", value, headers, "partition", created_at, error) `
	copied, err := l.dialect.insertRejected(ctx, l, tx, insert+query, args)
	if err != nil {
		return nil, err
	}
	if len(rows) > 1 || len(copied) == 0 {
		skipped, err := queryValue[int](ctx, l, tx,
			`select count(*) from (`+query+`) selected where id not in (select id from {_refused} where id {listed})`, args...)
		if err != nil || skipped > 0 {
			return nil, cmp.Or(err, l.noRowsAffectedError("insert", "_refused"))
		}
	}
	inserted := newIDSet(copied)
	moved = slices.DeleteFunc(slices.Clone(rows), func(r outboxRowRef) bool { return !inserted.has(r.id) })
	updated, err := l.deleteRows(ctx, tx, moved)
	if err != nil || len(updated) == 0 {
		return moved, err
	}
	n, err := l.exec(ctx, tx, `delete from {_refused} where id {listed}`, l.idListArgument(updated))
	if err == nil && n < len(updated) {
		err = l.noRowsAffectedError("delete", "_refused")
	}
	return excludeRows(moved, updated), err
}

// renumberRejected gives rejected rows ids below all ids that other rows can get, in the same order.
func (l *lease) renumberRejected(ctx context.Context, tx querier) error {
	var lowest, highest int64
	rows := 0
	const query = `select coalesce(min(id), 0), coalesce(max(id), 0), count(*) from {_refused}`
	if err := l.queryRow(ctx, tx, []any{&lowest, &highest, &rows}, query); err != nil {
		return err
	}
	n, err := l.exec(ctx, tx, `update {_refused} set id = id - $1`, max(highest, 0)-min(lowest, 1)+1)
	if err != nil || n >= rows {
		return err
	}
	if err := l.queryRow(ctx, tx, []any{&lowest, &highest, &rows}, query); err != nil || n >= rows { // somebody deleted rows
		return err
	}
	return l.noRowsAffectedError("update", "_refused")
}

// excludeRows removes the rows that have the ids of others.
func excludeRows(rows, others []outboxRowRef) []outboxRowRef {
	ids := newIDSet(idsOf(others))
	return slices.DeleteFunc(rows, func(r outboxRowRef) bool { return ids.has(r.id) })
}

// updatePages saves pages that have changed. The transaction must have locked {_relay}.
func (l *lease) updatePages(ctx context.Context, tx querier, pages []pageUpdate) error {
	for _, p := range pages {
		err := l.execOnPages(ctx, tx, "update", []int64{int64(p.first)},
			`update {_order} set "rows" = $1{touch} where first = $2`, l.dialect.formatArray(p.numbers), int64(p.first))
		if err != nil {
			return err
		}
	}
	return nil
}

// deletePages deletes pages by their first positions. The transaction must have locked {_relay}.
func (l *lease) deletePages(ctx context.Context, tx querier, pages []int64) error {
	if len(pages) == 0 {
		return nil
	}
	return l.execOnPages(ctx, tx, "delete", pages, `delete from {_order} where first {listed}`, l.dialect.formatArray(pages))
}

// execOnPages runs a statement that must change each of the pages, unless somebody has deleted it.
func (l *lease) execOnPages(ctx context.Context, tx querier, verb string, pages []int64, statement string, args ...any) error {
	if n, err := l.exec(ctx, tx, statement, args...); err != nil || n >= len(pages) {
		return err
	}
	if err := l.checkNotHidden(ctx, tx); err != nil {
		return err
	}
	there, err := queryValue[bool](ctx, l, tx, `select exists (select 1 from {_order} where first {listed})`, l.dialect.formatArray(pages))
	if err != nil || !there {
		return err
	}
	return l.noRowsAffectedError(verb, "_order")
}
