package sqloutbox

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Both queries select rows for {_refused}, and lock the row of the active relay in {_relay}. If another relay has taken over,
// they select no rows, because that relay has already read the rejected ones.
const (
	refusedColumns = `select r.id, coalesce(r.topic, '') as topic, {sent key} as "key", {sent value} as value, r.headers, r.partition,
		coalesce(r.created_at, {now}) as created_at, `
	// rejectRowsQuery selects the given rows, with a reason.
	rejectRowsQuery = refusedColumns + `cast($2 {as text}) as error
		from {rows} r cross join (select 1 from {_relay} where generation = $3 {locked}) working
		where r.id {listed} and {same}`
	// holdRowsQuery selects those of the given rows that follow one of the given rejected rows with the same key. Its partition
	// argument selects rows that name that partition, rows that name none (-1), or all (anyPartition).
	holdRowsQuery = refusedColumns + `replace('` + heldReason + `# of its key, which was refused', '#', cast(f.id {as text})) as error
		from {rows} r join {_refused} f on ` + sameKey + ` and f.id < r.id
			cross join (select 1 from {_relay} where generation = $4 {locked}) working
		where r.id {listed} and f.id {also listed} and cast($3 {as integer}) in (coalesce(r.partition, -1), -2) and {same}`
	anyPartition = -2
	// sameKey is the condition that a row r and a rejected row f have the same topic and key.
	sameKey = `f.topic = {exactly}r.topic and cast(f.key {as bytes}) = cast({sent key} {as bytes})`
)

// Reject implements journal.ExternalQueue.
func (q *queue) Reject(position uint64, reason string) error {
	if q.held != nil {
		q.held.Lock()
		defer q.held.Unlock()
	}
	row, ok := q.row(position)
	if !ok { // the row was rejected twice, or was deleted
		return nil
	}
	rows := []outboxRowRef{row}
	if err := q.avoidIDCollisions(q.ctx, rows); err != nil {
		return err
	}
	behind := strings.HasPrefix(reason, heldReason) // the row is held back by another one, which was logged
	if q.held != nil && !behind {
		if err := q.holdKeyLocked(row.id); err != nil {
			return err
		}
	}
	q.recordSequenceGap(position) // before the row is removed, because readers of the rows after it check for the gap
	moved, err := q.deadLetterRows(q.ctx, q.lease.db, rejectRowsQuery, rows, withoutFourByteRunes(reason))
	if err != nil {
		return err
	}
	if len(moved) > 0 {
		if !behind {
			q.log.Warn("a row was rejected, and moved to the table of rejected rows", "table", q.lease.quotedName("_refused"), "row", row.id, "error", reason)
		}
		return nil
	}
	q.log.Warn("a row was rejected, but not moved: it was updated or deleted, or another relay took over", "row", row.id, "error", reason)
	if rows, err = q.lease.withCurrentChecksums(q.ctx, q.lease.db, rows); err == nil {
		err = q.revokePositions(q.ctx, q.lease.db, rows)
	}
	if errors.Is(err, errTakenOver) {
		return nil
	}
	return err
}

// withoutFourByteRunes escapes the characters that a session of MySQL with utf8mb3 cannot send.
func withoutFourByteRunes(text string) string {
	var b strings.Builder
	for _, r := range text {
		if r > 0xffff {
			fmt.Fprintf(&b, `\U%08x`, r)
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}

// deadLetterRows moves those rows to the rejected ones that a query selects, and returns them. In the same transaction it saves the gaps
// that the table does not have yet. If another relay has taken over, it moves none.
func (q *queue) deadLetterRows(
	ctx context.Context, on connection, query string, rows []outboxRowRef, args ...any,
) (moved []outboxRowRef, err error) {
	q.saving.Lock()
	defer q.saving.Unlock()
	unnoted := q.hasUnsavedGaps()
	err = q.lease.withAtomicTx(ctx, on, func(tx querier) (err error) {
		if unnoted {
			_, err = q.writeCheckpoint(ctx, tx, q.Checkpoint())
		}
		if err == nil {
			moved, err = q.lease.moveRowsToDeadLetters(ctx, tx, query, rows, args...)
		}
		return err
	})
	if err != nil && unnoted {
		q.markGapsUnsaved()
	}
	if errors.Is(err, errTakenOver) {
		return nil, nil
	}
	if err != nil {
		q.stopIfFatal(err)
		return nil, err
	}
	q.markRowsRemoved(moved...)
	return moved, nil
}

// moveRowsToDeadLetters moves the rows that a query selects, except those that no longer have their checksums.
func (l *lease) moveRowsToDeadLetters(ctx context.Context, tx querier, query string, rows []outboxRowRef, args ...any) (moved []outboxRowRef, err error) {
	args = slices.Concat([]any{l.idListArgument(rows)}, args, []any{l.generation})
	copied, err := l.copyToDeadLetters(ctx, tx, query, args)
	if err != nil {
		return nil, err
	}
	if len(rows) > 1 || len(copied) == 0 {
		skipped := 0
		check := l.expandSQL(`select count(*) from (` + query + `) selected where id not in (select id from {_refused} where id {listed})`)
		if err := tx.QueryRowContext(ctx, check, args...).Scan(&skipped); err != nil {
			return nil, err
		}
		if skipped > 0 {
			return nil, l.noRowsAffectedError("insert", "_refused")
		}
	}
	moved = slices.DeleteFunc(slices.Clone(rows), func(r outboxRowRef) bool { return !copied.has(r.id) })
	updated, err := l.deleteRows(ctx, tx, moved)
	if err != nil || len(updated) == 0 {
		return moved, err
	}
	n, err := l.execRowsAffected(ctx, tx, `delete from {_refused} where id {listed}`, l.idListArgument(updated))
	if err == nil && n < len(updated) {
		err = l.noRowsAffectedError("delete", "_refused")
	}
	return excludeRows(moved, updated), err
}

// copyToDeadLetters inserts the rows that a query selects from those listed in its first argument, and returns their ids.
func (l *lease) copyToDeadLetters(ctx context.Context, tx querier, query string, args []any) (idSet, error) {
	insert := `insert into {_refused} (id, topic, "key", value, headers, "partition", created_at, error) ` + query
	if !l.isMySQL() {
		return l.queryIDs(ctx, tx, insert+` returning id`, args...)
	}
	const listed = `select id from {_refused} where id {listed}`
	before, err := l.queryIDs(ctx, tx, listed, args[0])
	if err != nil {
		return nil, err
	}
	if _, err := l.execRowsAffected(ctx, tx, insert, args...); err != nil {
		return nil, err
	}
	if err := l.checkWarnings(ctx, tx); err != nil {
		return nil, err
	}
	copied, err := l.queryIDs(ctx, tx, listed, args[0])
	copied.removeAll(before)
	return copied, err
}

// queryIDs returns the result of a query with one column.
func (l *lease) queryIDs(ctx context.Context, on querier, query string, args ...any) (idSet, error) {
	ids, id := make(idSet), int64(0)
	return ids, l.query(ctx, on, func() error {
		ids.add(id)
		return nil
	}, []any{&id}, query, args...)
}

// excludeRows removes the rows that have the ids of others.
func excludeRows(rows, others []outboxRowRef) []outboxRowRef {
	ids := make(idSet)
	for _, r := range others {
		ids.add(r.id)
	}
	return slices.DeleteFunc(rows, func(r outboxRowRef) bool { return ids.has(r.id) })
}

// avoidIDCollisions renumbers the rejected rows if a rejected row has the id of a row that may be moved, because the ids were set back.
func (q *queue) avoidIDCollisions(ctx context.Context, rows []outboxRowRef) error {
	taken := false
	err := q.lease.queryRow(ctx, q.lease.db, []any{&taken},
		`select exists (select 1 from {rows} join {_refused} using (id) where id {listed})`, q.lease.idListArgument(rows))
	if err != nil || !taken {
		return err
	}
	return q.moveRejectedToFront(ctx)
}

// moveRejectedToFront calls renumberRejected in a transaction of its own.
func (q *queue) moveRejectedToFront(ctx context.Context) error {
	tx, err := q.lease.beginTx(ctx, q.lease.db)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if err := q.lease.renumberRejected(ctx, tx); err != nil {
		return err
	}
	if err := tx.Commit(); err != nil || q.held == nil {
		return err
	}
	return q.reloadHeldKeysLocked(ctx)
}

// renumberRejected gives rejected rows ids below all ids that other rows can get, in the same order.
func (l *lease) renumberRejected(ctx context.Context, tx querier) error {
	var lowest, highest int64
	rows := 0
	query := l.expandSQL(`select coalesce(min(id), 0), coalesce(max(id), 0), count(*) from {_refused}`)
	if err := tx.QueryRowContext(ctx, query).Scan(&lowest, &highest, &rows); err != nil {
		return err
	}
	n, err := l.execRowsAffected(ctx, tx, `update {_refused} set id = id - $1`, max(highest, 0)-min(lowest, 1)+1)
	if err != nil || n >= rows {
		return err
	}
	if err := tx.QueryRowContext(ctx, query).Scan(&lowest, &highest, &rows); err != nil || n >= rows { // somebody deleted rows
		return err
	}
	return l.noRowsAffectedError("update", "_refused")
}
