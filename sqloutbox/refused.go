package sqloutbox

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"strings"
)

// Both queries select rows for {_refused}, and lock the row of the active relay in {_relay}. If another relay has taken over,
// they select no rows, because that relay has already read the refused ones.
const (
	refusedColumns = `select r.id, r.topic, r.key, r.value, r.headers, r.partition, coalesce(r.created_at, {now}), `
	// refuseRows selects the given rows, with a reason.
	refuseRows = refusedColumns + `cast($2 as text)
		from {rows} r cross join (select 1 from {_relay} where generation = $3 {locked}) working
		where r.id {listed} and {same}`
	// holdRows selects those of the given rows that follow one of the given refused rows with the same key. Its partition
	// argument selects rows that name that partition, rows that name none (-1), or all (anyPartition).
	holdRows = refusedColumns + `'` + heldReason + `' || f.id || ' of its key, which was refused'
		from {rows} r join {_refused} f
			on f.topic = r.topic and cast(f.key as {bytes}) = cast(r.key as {bytes}) and f.id < r.id
			cross join (select 1 from {_relay} where generation = $4 {locked}) working
		where r.id {listed} and f.id {also listed} and cast($3 as integer) in (coalesce(r.partition, -1), -2) and {same}`
	anyPartition = -2
)

// Refuse implements journal.Table.
func (q *queue) Refuse(position uint64, reason string) error {
	if q.held != nil {
		q.held.Lock()
		defer q.held.Unlock()
	}
	row, ok := q.row(position)
	if !ok { // the row was refused twice, or was deleted
		return nil
	}
	rows := []positioned{row}
	if err := q.makeRoom(q.ctx, rows); err != nil {
		return err
	}
	behind := strings.HasPrefix(reason, heldReason) // the row is held back by another one, which was logged
	if q.held != nil && !behind {
		if err := q.holdKeyLocked(row.id); err != nil {
			return err
		}
	}
	q.noteGap(position) // before the row is removed, because readers of the rows after it check for the gap
	moved, err := q.setAside(q.ctx, q.lease.db, refuseRows, rows, reason)
	if err != nil {
		return err
	}
	if len(moved) > 0 {
		if !behind {
			q.log.Warn("a row was refused, and is kept in the table of refused ones", "row", row.id, "err", reason)
		}
		return nil
	}
	q.log.Warn("a row was refused, and is not moved: somebody updated or removed it, or another relay took over", "row", row.id, "err", reason)
	if rows, err = q.lease.current(q.ctx, q.lease.db, rows); err == nil {
		err = q.revoke(q.ctx, q.lease.db, rows)
	}
	if errors.Is(err, errTakenOver) {
		return nil
	}
	return err
}

// setAside moves those rows to the refused ones that a query selects, and returns them. In the same transaction it saves the gaps
// that the table does not have yet. If another relay has taken over, it moves none.
func (q *queue) setAside(
	ctx context.Context, on connection, query string, rows []positioned, args ...any,
) (moved []positioned, err error) {
	q.saving.Lock()
	defer q.saving.Unlock()
	unnoted := q.gapsUnnoted()
	err = q.lease.atomically(ctx, on, func(tx statements) (err error) {
		if unnoted {
			_, err = q.writeMarks(ctx, tx, q.Marks())
		}
		if err == nil {
			moved, err = q.lease.move(ctx, tx, query, rows, args...)
		}
		return err
	})
	if err != nil && unnoted {
		q.keepGaps()
	}
	if errors.Is(err, errTakenOver) {
		return nil, nil
	}
	if err != nil {
		q.endIfWrong(err)
		return nil, err
	}
	q.noteAbsent(moved...)
	return moved, nil
}

// move moves the rows that a query selects, except those that no longer have their checksums.
func (l *lease) move(ctx context.Context, tx statements, query string, rows []positioned, args ...any) (moved []positioned, err error) {
	args = slices.Concat([]any{l.ids(rows)}, args, []any{l.generation})
	copied, id := make(idSet), int64(0)
	err = l.query(ctx, tx, func() error {
		copied.add(id)
		return nil
	}, []any{&id}, `insert into {_refused} (id, topic, key, value, headers, partition, created_at, error) `+query+` returning id`, args...)
	if err != nil {
		return nil, err
	}
	if len(rows) > 1 || len(copied) == 0 {
		skipped := 0
		check := l.sql(`select count(*) from (` + query + `) selected where id not in (select id from {_refused} where id {listed})`)
		if err := tx.QueryRowContext(ctx, check, args...).Scan(&skipped); err != nil {
			return nil, err
		}
		if skipped > 0 {
			return nil, l.noEffect("insert", "_refused")
		}
	}
	moved = slices.DeleteFunc(slices.Clone(rows), func(r positioned) bool { return !copied.has(r.id) })
	updated, err := l.deleteRows(ctx, tx, moved)
	if err != nil || len(updated) == 0 {
		return moved, err
	}
	n, err := l.affected(ctx, tx, `delete from {_refused} where id {listed}`, l.ids(updated))
	if err == nil && n < len(updated) {
		err = l.noEffect("delete", "_refused")
	}
	return without(moved, updated), err
}

// without removes the rows that have the ids of others.
func without(rows, others []positioned) []positioned {
	ids := make(idSet)
	for _, r := range others {
		ids.add(r.id)
	}
	return slices.DeleteFunc(rows, func(r positioned) bool { return ids.has(r.id) })
}

// makeRoom calls ageRefused if a refused row has the id of a row that may be moved, because the ids were set back.
func (q *queue) makeRoom(ctx context.Context, rows []positioned) error {
	taken := false
	err := q.lease.row(ctx, q.lease.db, []any{&taken},
		`select exists (select 1 from {rows} join {_refused} using (id) where id {listed})`, q.lease.ids(rows))
	if err != nil || !taken {
		return err
	}
	tx, err := q.lease.begin(ctx, q.lease.db)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if err := q.lease.ageRefused(ctx, tx); err != nil {
		return err
	}
	if err := tx.Commit(); err != nil || q.held == nil {
		return err
	}
	return q.findHeldLocked(ctx)
}

// ageRefused gives refused rows ids below all ids that other rows can get, in the same order.
func (l *lease) ageRefused(ctx context.Context, tx *sql.Tx) error {
	var lowest, highest int64
	rows := 0
	query := l.sql(`select coalesce(min(id), 0), coalesce(max(id), 0), count(*) from {_refused}`)
	if err := tx.QueryRowContext(ctx, query).Scan(&lowest, &highest, &rows); err != nil {
		return err
	}
	n, err := l.affected(ctx, tx, `update {_refused} set id = id - $1`, max(highest, 0)-min(lowest, 1)+1)
	if err != nil || n >= rows {
		return err
	}
	if err := tx.QueryRowContext(ctx, query).Scan(&lowest, &highest, &rows); err != nil || n >= rows { // somebody deleted rows
		return err
	}
	return l.noEffect("update", "_refused")
}
