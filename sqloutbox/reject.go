package sqloutbox

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/journal"
)

// Both queries select rows for {_refused}, and lock the row of the active relay in {_relay}. If another relay has taken over,
// they select no rows, because that relay has already read the rejected ones.
const (
	rejectedColumns = `select r.id, coalesce(r.topic, '') as topic, {sent key} as "key", {sent value} as value, r.headers, r.partition,
		coalesce(r.created_at, {now}) as created_at, `
	// rejectRowsQuery selects the given rows, with a reason.
	rejectRowsQuery = rejectedColumns + `cast($2 {as text}) as error
		from {rows r} cross join (select 1 from {_relay} where generation = $3 {locked}) working
		where r.id {listed} and {same}`
	// holdRowsQuery selects those of the given rows that follow one of the given rejected rows with the same key. Its partition
	// argument selects rows that name that partition, rows that name none (-1), or all (anyPartition).
	holdRowsQuery = rejectedColumns + `replace('` + heldReason + `# of its key, which was rejected', '#', cast(f.id {as text})) as error
		from {rows r} join {_refused} f on ` + sameKey + ` and f.id < r.id
			cross join (select 1 from {_relay} where generation = $4 {locked}) working
		where r.id {listed} and f.id {also listed} and cast($3 {as integer}) in (coalesce(r.partition, -1), -2) and {same}`
	anyPartition = -2
	// sameKey is the condition that a row r and a rejected row f have the same topic and key.
	sameKey = `f.topic = {exactly}r.topic and cast(f.key {as bytes}) = cast({sent key} {as bytes})`
)

// rejectRow moves the row at a position to the rejected ones.
func (q *queue) rejectRow(position uint64, reason string) error {
	if q.held != nil {
		q.held.Lock()
		defer q.held.Unlock()
	}
	row, ok := q.row(position)
	if !ok { // the row was rejected twice, or was deleted
		return nil
	}
	rows := []rowRef{row}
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
	moved, err := q.moveToRejected(q.ctx, q.lease.db, rejectRowsQuery, rows, withoutFourByteRunes(reason))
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

// moveToRejected moves those rows to the rejected ones that a query selects, and returns them. In the same transaction it saves the gaps
// that the table does not have yet. If another relay has taken over, it moves none.
func (q *queue) moveToRejected(
	ctx context.Context, on connection, query string, rows []rowRef, args ...any,
) (moved []rowRef, err error) {
	q.saving.Lock()
	defer q.saving.Unlock()
	q.moving.Store(true)
	defer q.moving.Store(false)
	unsaved := q.gapsUnsaved.Load()
	err = q.lease.withAtomicTx(ctx, on, func(tx querier) (err error) {
		if unsaved {
			_, err = q.writeCheckpoint(ctx, tx, q.Checkpoint())
		}
		if err == nil {
			moved, err = q.lease.moveRows(ctx, tx, query, rows, args...)
		}
		return err
	})
	if err != nil && unsaved {
		q.gapsUnsaved.Store(true)
	}
	if errors.Is(err, errTakenOver) {
		return nil, nil
	}
	if err != nil {
		q.rejectedKeys = nil // the commit may have succeeded
		q.stopIfFatal(err)
		return nil, err
	}
	if len(moved) > 0 {
		q.rejectedKeys = nil
	}
	q.markRowsRemoved(moved...)
	return moved, nil
}

// moveRows moves the rows that a query selects, except those that no longer have their checksums.
func (l *lease) moveRows(ctx context.Context, tx querier, query string, rows []rowRef, args ...any) (moved []rowRef, err error) {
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
	moved = slices.DeleteFunc(slices.Clone(rows), func(r rowRef) bool { return !inserted.has(r.id) })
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

// avoidIDCollisions renumbers the rejected rows if a rejected row has the id of a row that may be moved, because the ids were set back.
func (q *queue) avoidIDCollisions(ctx context.Context, rows []rowRef) error {
	taken, err := queryValue[bool](ctx, q.lease, q.lease.db,
		`select exists (select 1 from {rows} join {_refused} using (id) where id {listed})`, q.lease.idListArgument(rows))
	if err != nil || !taken {
		return err
	}
	return q.moveRejectedToFront(ctx)
}

// moveRejectedToFront calls renumberRejected in a transaction of its own.
func (q *queue) moveRejectedToFront(ctx context.Context) error {
	err := q.lease.withAtomicTx(ctx, q.lease.db, func(tx querier) error { return q.lease.renumberRejected(ctx, tx) })
	if err != nil || q.held == nil {
		return err
	}
	return q.reloadHeldKeysLocked(ctx)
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

// If queue.held is set, a rejected row holds back later rows with the same key.
//
// Rows that have no position yet are moved to the rejected ones together. Of the rows with a position, Kafka may have some
// although the outcome is not known yet. So holdReason is called for the first row that Kafka does not have, and later rows of the
// same partition are moved with it.

// heldKeys has the keys with rejected rows.
type heldKeys struct {
	sync.Mutex // held while rows get positions, or are rejected
	// first has the first rejected row of each key, as far as the relay knows: people repair rejected rows. The map is replaced
	// as a whole, under the lock.
	first      atomic.Pointer[map[topicKey]int64]
	ignoreKeys bool      // the relay's configuration
	logged     time.Time // when it was last logged that new rows were moved
}

type topicKey struct{ topic, key string }

// heldReason is the beginning of the reason for rows that are held back.
const heldReason = "it waits behind row "

// enableKeyHolding makes rejected rows hold back their keys, including rows that were rejected before.
func (q *queue) enableKeyHolding(ignoreKeys bool) error {
	q.held = &heldKeys{ignoreKeys: ignoreKeys}
	return q.reloadHeldKeysLocked(q.ctx)
}

// reportHeldKeys warns if an earlier relay has held back keys, which this one does not.
func (q *queue) reportHeldKeys() error {
	held, err := queryValue[bool](q.ctx, q.lease, q.lease.db, `select exists (select 1 from {_refused} where error like '`+heldReason+`%')`)
	if held {
		q.log.Warn("an earlier relay held back the keys of rejected rows, but this one sends their new rows: " +
			"start all relays with --on-refused key (Relay.HoldKeys)")
	}
	return err
}

func (q *queue) reloadHeldKeysLocked(ctx context.Context) error {
	first := make(map[topicKey]int64)
	var topic string
	var key []byte
	var id int64
	err := q.lease.query(ctx, q.lease.db, func() error {
		first[topicKey{topic, string(key)}] = id
		return nil
	}, []any{&topic, &key, &id}, `select topic, "key", min(id) from {_refused} where "key" is not null group by topic, "key"`)
	if err != nil {
		return err
	}
	q.held.first.Store(&first)
	return nil
}

// queryHeldKeysLocked returns the first rejected row of each key with rejected rows.
func (q *queue) queryHeldKeysLocked(ctx context.Context) (map[topicKey]int64, error) {
	first := *q.held.first.Load()
	if len(first) == 0 {
		return nil, nil
	}
	ids := q.lease.dialect.formatArray(slices.Collect(maps.Values(first)))
	left, err := queryValue[int](ctx, q.lease, q.lease.db, `select count(*) from {_refused} where id {listed}`, ids)
	if err == nil && left < len(first) { // some of them were repaired
		err = q.reloadHeldKeysLocked(ctx)
	}
	return *q.held.first.Load(), err
}

// holdReason returns why a record must not be sent, or "". Kafka does not have it, and so no later record of its partition. The
// record may still be under way if the rejected one belongs to another partition.
func (q *queue) holdReason(position uint64, r *journal.Record) (reason string, err error) {
	row, ok := q.row(position)
	at := topicKey{r.Topic, string(r.Key)}
	if first, held := (*q.held.first.Load())[at]; !ok || r.Key == nil || !held || row.id <= first {
		return "", nil
	}
	q.held.Lock()
	defer q.held.Unlock()
	keys, err := q.queryHeldKeysLocked(q.ctx)
	first, held := keys[at]
	if err != nil || !held || row.id <= first {
		return "", err
	}
	q.recordSequenceGap(position)
	if r.Partition >= 0 || len(r.Key) > 0 && !q.keySpansPartitions(r.Topic, position) {
		err = q.holdLaterRowsLocked(position, at, r.Partition)
	}
	return fmt.Sprint(heldReason, first, " of its key, which was rejected"), err
}

// keySpansPartitions reports whether the rows of one key may be in several partitions. Then holdReason must decide about each of them. An
// earlier relay may have ignored keys even if this one does not. An encoded key moves with the version of its schema.
func (q *queue) keySpansPartitions(topic string, position uint64) bool {
	spread, _ := q.mappingAt(topic, position)
	return spread.IgnoresKeys(q.held.ignoreKeys) || q.encoder.encodesKeys(topic)
}

// holdLaterRowsLocked moves the rows of a key after a position that go to the same partition: rows that name that partition or, if
// partition is negative, rows that name none.
func (q *queue) holdLaterRowsLocked(position uint64, key topicKey, partition int32) error {
	end := uint64(math.MaxUint64)
	if partition < 0 {
		_, end = q.mappingAt(key.topic, position)
	}
	for position < end {
		rows := q.rowsFrom(position+1, sweepMax)
		if len(rows) == 0 {
			break
		}
		position = rows[len(rows)-1].position
		rows = slices.DeleteFunc(rows, func(r rowRef) bool { return r.position >= end })
		if err := q.avoidIDCollisions(q.ctx, rows); err != nil {
			return err
		}
		first := q.lease.dialect.formatArray([]int64{(*q.held.first.Load())[key]})
		if _, err := q.moveToRejected(q.ctx, q.lease.db, holdRowsQuery, rows, first, partition); err != nil {
			return err
		}
	}
	return nil
}

// holdNewRowsLocked moves those rows without positions that follow a rejected row with the same key. It returns the others.
func (q *queue) holdNewRowsLocked(ctx context.Context, rows []rowRef) ([]rowRef, error) {
	keys, err := q.queryHeldKeysLocked(ctx)
	if err != nil || len(keys) == 0 || len(rows) == 0 {
		return rows, err
	}
	if err := q.avoidIDCollisions(ctx, rows); err != nil {
		return nil, err
	}
	if err := q.checkLowerIDsLocked(ctx, rows); err != nil {
		return nil, err
	}
	first := q.lease.dialect.formatArray(slices.Collect(maps.Values(*q.held.first.Load())))
	moved, err := q.moveToRejected(ctx, q.lease.pinnedConnection(), holdRowsQuery, rows, first, anyPartition)
	if len(moved) > 0 && time.Since(q.held.logged) >= time.Second {
		q.held.logged = time.Now()
		q.log.Warn("new rows were moved to the table of rejected rows, because their key has a row there", "table", q.lease.quotedName("_refused"), "first", moved[0].id)
	}
	return excludeRows(rows, moved), err
}

// checkLowerIDsLocked looks for new rows with a lower id than a rejected row of their key. Such a row may be the older one, if it was
// updated or restored. If it was created after the rejection, the ids were set back, and the rejected rows must come first.
func (q *queue) checkLowerIDsLocked(ctx context.Context, rows []rowRef) error {
	var later, undated sql.NullInt64
	lowest := slices.MinFunc(rows, func(a, b rowRef) int { return cmp.Compare(a.id, b.id) }).id
	err := q.lease.queryRow(ctx, q.lease.db, []any{&later, &undated},
		`select min(case when {created of r} > f.refused_at then r.id end), min(case when r.created_at is null then r.id end)
		from {rows r} join {_refused} f on `+sameKey+` and f.id > r.id where r.id {listed} and f.id > $2`, q.lease.idListArgument(rows), lowest)
	switch {
	case err != nil:
		return err
	case later.Valid:
		return q.moveRejectedToFront(ctx)
	case undated.Valid:
		q.log.Warn("a row has a lower id than a rejected row of its key, and is sent: if the ids were set back, it overtakes that row",
			"row", undated.Int64)
	}
	return nil
}

// holdKeyLocked makes a row hold back its key. It must be called before the row is moved, because holdReason first reads the map
// without the lock.
func (q *queue) holdKeyLocked(id int64) error {
	var topic string
	var key []byte
	found, err := q.lease.findRow(q.ctx, q.lease.db, []any{&topic, &key}, `select coalesce(topic, ''), "key" from {rows} where id = $1 limit 1`, id)
	if !found || key == nil { // the row was removed, or has no key
		return err
	}
	first, at := maps.Clone(*q.held.first.Load()), topicKey{topic, string(key)}
	if before, held := first[at]; !held || id < before {
		first[at] = id
		q.held.first.Store(&first)
	}
	return nil
}
