package sqloutbox

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A transaction of a backfill holds many locks, so it must not wait for another one: the writers of all its rows would wait too, and
// a deadlock would roll back a writer. It fails at once instead, and the next one has fewer rows. Only a transaction with one row waits,
// for its first lock, so that a busy row gets its turn.
//
// Statements with the user's names and SQL run as they are, without phrases and parameters.

// backfillDialect is the part of a dialect that a backfill needs.
type backfillDialect interface {
	// backfillStatements returns the statement that creates {_backfill}, and the end of an insert that keeps an existing row.
	backfillStatements() (create, keepExisting string)
	// describeSource returns a table without its key, value and where.
	describeSource(ctx context.Context, l *lease, table Table) (*backfillSource, error)
	outboxColumns(ctx context.Context, l *lease, tx querier) ([]tableColumn, error)
	// lockedKeyHash returns the expression for the row of {_keys} that a source row's event locks, or "" if events lock none.
	lockedKeyHash(ctx context.Context, l *lease, k lockedKey, columns []eventColumn) (string, error)

	// quoteName returns a quoted identifier.
	quoteName(name string) string
	// positionText returns the expression for a column of the primary key as it is saved. compareKey takes such texts, and returns the
	// condition that compares the primary key with them, by one of the operators >, <= and =.
	positionText(c sourceColumn) string
	compareKey(primary []sourceColumn, operator string, position []string) string
	// convert returns an expression in the form for a column of the outbox. newEventID returns a random id for such a column.
	convert(expression string, to tableColumn) string
	newEventID(to tableColumn) string
	// selectEvents returns the query for an insert, given the rest of a query of the source that begins with "from".
	selectEvents(source *backfillSource, columns []eventColumn, from string) string
	// shareLock ends a query that locks its rows against writers.
	shareLock(wait bool) string

	// withBatchTx runs a transaction in which no statement waits long for a lock.
	withBatchTx(ctx context.Context, l *lease, source *backfillSource, f func(tx querier) error) error
	// lockKeys locks rows of {_keys}.
	lockKeys(ctx context.Context, l *lease, tx querier, hashes []string, wait bool) error
}

// backfillBatch has the rows of one transaction: those after a primary key, and up to another.
type backfillBatch struct {
	after, last []string // after is nil at the beginning of the table
	rows        int
	hashes      []string // see backfillTarget.keyHash
	endsTable   bool
}

// writeBatch runs one transaction, and returns the number of its events.
func (b *backfill) writeBatch(ctx context.Context) (events int64, err error) {
	next := b.progress
	err = b.dialect.withBatchTx(ctx, b.lease, b.source, func(tx querier) error {
		after, err := b.lockPosition(ctx, tx, &next)
		if err != nil || next.Done { // another process may run the same backfill
			return err
		}

		batch, err := b.listRows(ctx, tx, after)
		if err != nil {
			return err
		}
		if batch.rows > 0 {
			if events, err = b.insertEvents(ctx, tx, batch); err != nil {
				return err
			}
		}

		next.Rows += int64(batch.rows)
		next.Events += events
		next.Done = batch.endsTable
		return b.savePosition(ctx, tx, batch.last, next)
	})
	if err != nil {
		return 0, err
	}
	b.progress = next
	return events, nil
}

// lockPosition reads the backfill's row of {_backfill} into a progress, and returns the primary key that it has got to.
func (b *backfill) lockPosition(ctx context.Context, tx querier, p *BackfillProgress) (after []string, err error) {
	var saved string
	err = b.lease.queryRow(ctx, tx, []any{&saved, &p.Rows, &p.Events, &p.Done},
		`select coalesce(after_key, 'null'), passed, events, done from {_backfill} where id = $1 for update`, b.id)
	if errors.Is(err, sql.ErrNoRows) {
		return nil, fmt.Errorf("its row of %s_backfill was deleted", b.lease.Table)
	}
	if err != nil {
		return nil, err
	}

	err = json.Unmarshal([]byte(saved), &after)
	if err != nil || after != nil && len(after) != len(b.source.primary) {
		return nil, fmt.Errorf("its position in %s_backfill is damaged: delete that row to start over", b.lease.Table)
	}
	return after, nil
}

func (b *backfill) savePosition(ctx context.Context, tx querier, last []string, p BackfillProgress) error {
	position, err := json.Marshal(last)
	if err != nil {
		return err
	}

	n, err := b.lease.exec(ctx, tx, `update {_backfill} set after_key = $1, passed = $2, events = $3, done = $4 where id = $5`,
		string(position), p.Rows, p.Events, p.Done, b.id)
	if err == nil && n == 0 {
		return b.lease.noRowsAffectedError("update", "_backfill")
	}
	return err
}

// isAfter returns the condition that a row of the source is after a position, which is nil at the beginning.
func (b *backfill) isAfter(position []string) string {
	if position == nil {
		return "true"
	}
	return b.dialect.compareKey(b.source.primary, ">", position)
}

// isIn returns the condition that a row is in a batch. A single row is looked up, because MySQL also locks the row after a range.
func (b *backfill) isIn(batch backfillBatch) string {
	if batch.rows == 1 {
		return b.dialect.compareKey(b.source.primary, "=", batch.last)
	}
	return b.isAfter(batch.after) + ` and ` + b.dialect.compareKey(b.source.primary, "<=", batch.last)
}

// rowsWhere returns a query of the source from its "from" on.
func (b *backfill) rowsWhere(condition string) string {
	var order []string
	for _, c := range b.source.primary {
		order = append(order, c.quoted)
	}
	return ` from ` + b.source.from + ` where ` + condition + ` order by ` + strings.Join(order, ", ")
}

// listRows finds the next rows, without locking them.
func (b *backfill) listRows(ctx context.Context, tx querier, after []string) (batch backfillBatch, err error) {
	from := b.rowsWhere(b.isAfter(after))

	var matches bool
	var hash sql.NullString
	batch = backfillBatch{after: after, last: make([]string, len(b.source.primary))}
	columns := []string{b.source.where + ` is true`, b.target.keyHash}
	to := []any{&matches, &hash}
	for i, c := range b.source.primary {
		columns = append(columns, b.dialect.positionText(c))
		to = append(to, &batch.last[i])
	}

	rows, err := tx.QueryContext(ctx, fmt.Sprintf(`select %s%s limit %d`, strings.Join(columns, ", "), from, b.size))
	if err != nil {
		return batch, err
	}
	defer rows.Close()

	events := 0
	for events < b.eventsMax() && rows.Next() {
		if err := rows.Scan(to...); err != nil {
			return batch, err
		}
		batch.rows++
		if matches {
			events++
		}
		if matches && hash.Valid {
			batch.hashes = append(batch.hashes, hash.String)
		}
	}

	batch.endsTable = batch.rows < b.size && events < b.eventsMax()
	switch {
	case batch.rows == 0:
		batch.last = after
	case slices.Equal(batch.last, after):
		return batch, fmt.Errorf("its primary key %q does not equal its own text: use a table with another type of key", after)
	}
	return batch, rows.Err()
}

// insertEvents locks the rows and their keys, and inserts their events.
func (b *backfill) insertEvents(ctx context.Context, tx querier, batch backfillBatch) (events int64, err error) {
	if err := b.lockBatch(ctx, tx, batch); err != nil {
		return 0, err
	}

	// This locks again, because rows may have been added since.
	from := b.rowsWhere(b.isIn(batch) + ` and ` + b.source.where)
	query := b.dialect.selectEvents(b.source, b.target.columns, from+b.dialect.shareLock(false))
	result, err := tx.ExecContext(ctx, b.target.insertInto+query)
	if err != nil {
		return 0, err
	}

	if events, err = result.RowsAffected(); err != nil || events == 0 {
		return 0, err
	}
	return events, b.checkRouted(ctx, tx)
}

// lockBatch locks in a statement of its own, so that the insert's ids and its snapshot of other tables come after the locks.
func (b *backfill) lockBatch(ctx context.Context, tx querier, batch backfillBatch) error {
	from := b.rowsWhere(b.isIn(batch))
	lockRows := func(wait bool) error {
		_, err := tx.ExecContext(ctx, `select 1`+from+b.dialect.shareLock(wait))
		return err
	}
	lockKeys := func(wait bool) error { return b.dialect.lockKeys(ctx, b.lease, tx, batch.hashes, wait) }

	// Keys come first, because a new one can be locked only by an insert, which may wait. A single row takes turns: it gets both
	// locks of a busy row only in the order in which the writers take them.
	first, second := lockKeys, lockRows
	single := batch.rows == 1
	if single && (len(batch.hashes) == 0 || b.conflicts%2 == 1) {
		first, second = lockRows, lockKeys
	}
	if err := first(single); err != nil {
		return err
	}
	return second(false)
}

// checkRouted checks once that the view, which may be the user's own, gives the new events their topic.
func (b *backfill) checkRouted(ctx context.Context, tx querier) (err error) {
	if b.routed {
		return nil
	}

	b.routed, err = queryValue[bool](ctx, b.lease, tx, `select exists (select 1 from {rows} where id >= $1 and topic = {exactly}$2)`, b.backlogAt, b.Topic)
	if err == nil && !b.routed {
		return fmt.Errorf("the view %s_rows does not give its events the topic %s: name the topic as the view does, "+
			"and give omnibus relay init the view's --topic-pattern", b.lease.Table, b.Topic)
	}
	return err
}
