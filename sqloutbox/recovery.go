package sqloutbox

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
)

// openQueue reads the state that an earlier relay saved.
func (l *lease) openQueue(ctx context.Context, again bool, log *slog.Logger) (*queue, error) {
	q := &queue{ctx: ctx, lease: l, resend: again, log: log, sweepLimit: sweepMax} // checkIdentity replaces the lease by one for the current table
	q.mu.known, q.mu.partitionIDs, q.mu.from, q.mu.changed = make(idSet), make(map[broker.TopicPartition]int32), []uint64{0}, make(chan struct{})
	q.mu.edited, q.mu.returned = make(map[uint64]bool), make(map[int64]uint64)
	q.mu.topicIDs = make(map[string]int32)
	if err := q.checkTables(ctx, l.db); err != nil {
		return nil, err
	}
	var checkpoints []byte
	if err := l.queryRow(ctx, l.db, []any{&q.mu.saved, &checkpoints}, `select next, marks from {_relay}`); err != nil {
		return nil, err
	}
	q.mu.next = q.mu.saved
	before, err := q.loadCheckpointExtras(checkpoints)
	if err != nil {
		return nil, err
	}
	if err := q.noteEarlierOvertaking(ctx, &before); err != nil {
		return nil, err
	}
	q.checkTimeline(ctx, before.Timeline)
	if err := l.dialect.checkReloaded(ctx, q, &before); err != nil {
		return nil, err
	}
	if err := q.applyCheckpointLocked(checkpoints); err != nil {
		return nil, err
	}
	if err := q.readPages(ctx); err != nil {
		return nil, err
	}
	// After a restore or a failover, the database may lack rows that an earlier relay sent. So new rows must not get the
	// positions of those rows.
	q.mu.next = firstPosition(q.mu.next)
	if q.mu.unsent = q.mu.next; before.Closed != 0 && before.Closed+1 == l.generation {
		q.mu.unsent = before.Unsent
	}
	q.sizeLimit = before.SizeLimit.next(l.rowBytesMax, l.generation, q.mu.unsent)
	q.loadSchemas(before.Schemas)
	restored, err := q.hasRestoredPages(ctx, &before)
	if err != nil {
		return nil, err
	}
	if err := q.checkIdentity(ctx, before.Outbox, restored); err != nil {
		return nil, err
	}
	if err := q.upgrade(ctx); err != nil {
		return nil, err
	}
	if q.mu.read = q.mu.next; len(q.mu.pages) > 0 {
		q.mu.read = q.mu.pages[0].first
	}
	// The next relay must know the sizeLimit, even if this one ends before the forwarder saves a checkpoint.
	return q, q.saveLocked(ctx, l.db, q.mu.checkpoint)
}

func (q *queue) readPages(ctx context.Context) error {
	var first uint64
	var text string
	return q.lease.query(ctx, q.lease.db, func() error {
		p, err := parsePage(first, text)
		if err != nil {
			return err
		}
		q.addLocked(p)
		q.mu.next = max(q.mu.next, p.end())
		return nil
	}, []any{&first, &text}, `select first, cast("rows" {as text}) from {_order} order by first`)
}

// firstPosition returns the first position of a relay whose predecessors have used those before next. A restored database or a copy
// may have a relay with the same predecessors. The offset keeps their positions apart, in case the tables are merged.
func firstPosition(next uint64) uint64 {
	const offsetMax = 1 << 38 // a quarter of a generation
	return journal.NextGeneration(next) + rand.Uint64N(offsetMax)
}

// resendWarning is the end of each warning about a database that may be older than Kafka's records.
const resendWarning = "rows sent after that state may be sent again, but none is lost"

// checkTimeline warns if Postgres has begun a new timeline, as after a failover or a recovery to a point in time, or if another
// server of MySQL has the outbox.
func (q *queue) checkTimeline(ctx context.Context, before string) {
	q.timeline = before
	// The error is ignored because some hosted servers do not have Postgres's functions.
	_ = q.lease.queryRow(ctx, q.lease.db, []any{&q.timeline}, `select {timeline}`)
	if before != "" && q.timeline != before {
		q.log.Warn("the database was restored or has failed over: "+resendWarning, "timeline", q.timeline, "before", before)
	}
}

// tableIdentity distinguishes an outbox from an earlier table with the same name. Positions refer to ids, and a table that was
// recreated, or truncated with its ids, gives the same ids to other rows. So the relay saves the identity of the table that its
// positions belong to, and each statement that selects rows by their ids checks that the table is still {same}. If it is not,
// the relay starts again: it drops the positions, and all rows in the table get new ones.
type tableIdentity struct {
	// current is an expression for the identity of the current table. same is a condition that it is the saved one.
	current, same string
	// renamedQuery is a query for the saved table's new name, if it was renamed, and whether the outbox's view still shows that
	// table. It may be "".
	renamedQuery string
	// establish gives the table an identity. It is nil if every table has one.
	establish func(ctx context.Context, l *lease, tx querier) error
	// comparable is set if checksums distinguish a row from every later one with its id. Then positions outlast the identity.
	comparable bool
}

// phrases returns the phrases for a table with a saved identity, or for any table. The identity's expressions may use other names.
func (i tableIdentity) phrases(names *strings.Replacer, saved bool) []string {
	same := "true"
	if saved {
		same = names.Replace(i.same)
	}
	comparable := same
	if i.comparable { // otherwise the loss of the identity would hide rows that are still there, and they would be sent again
		comparable = "true"
	}
	return []string{"{identity}", names.Replace(i.current), "{same}", same, "{comparable}", comparable}
}

// errTableReplaced means that the ids with positions may belong to other rows.
var errTableReplaced = errors.New("the outbox was recreated, or its ids restarted")

// checkIdentity checks whether the positions belong to the current table. If they do not, or if some were restored, it drops them.
func (q *queue) checkIdentity(ctx context.Context, before string, restored bool) error {
	noted, replaced := q.lease.withIdentity(before), false
	if before != "" {
		if err := noted.queryRow(ctx, q.lease.db, []any{&replaced}, `select not ({same})`); err != nil {
			return err
		}
		if !replaced && !restored {
			q.lease = noted
			return nil
		}
	}
	continued, err := restored, error(nil) // the ids still give the order of waiting and rejected rows
	if replaced && !restored {
		if continued, err = q.compareWithReplacedTable(ctx); err != nil {
			return err
		}
	}
	return q.lease.withAtomicTx(ctx, q.lease.db, func(tx querier) error {
		// This statement comes first, so that no other relay takes over meanwhile.
		err := q.lease.lockState(ctx, tx)
		if err == nil && replaced {
			err = q.reportReplacedTable(ctx, tx, noted)
		}
		if err == nil && restored {
			q.log.Warn("the outbox has rows from another state than the relay's checkpoint, as after a partial restore: " +
				"sending all of its rows, including those that were sent before")
		}
		if err == nil && (restored || replaced && !q.lease.dialect.identity().comparable) {
			err = q.dropPositions(ctx, tx)
		}
		if err == nil && replaced && !continued {
			err = q.lease.renumberRejected(ctx, tx)
		}
		if err != nil {
			return err
		}
		return q.saveIdentity(ctx, tx)
	})
}

// compareWithReplacedTable reports whether the table still has one of the oldest rows with a position, as after a dump was loaded. If
// positions outlast the identity, it revokes those of the rows that differ.
func (q *queue) compareWithReplacedTable(ctx context.Context) (continued bool, err error) {
	if q.hasPagesWithoutChecksums() {
		return false, nil
	}
	if q.lease.dialect.identity().comparable {
		if err := q.revokeChangedRows(ctx, q.lease.db, math.MaxUint64, isPresent); err != nil {
			return false, err
		}
	}
	n, err := q.countUnchanged(ctx, q.rowsFrom(0, pageMax))
	return n > 0, err
}

// reportReplacedTable logs that the outbox is not the saved one. It fails if the view still shows that.
func (q *queue) reportReplacedTable(ctx context.Context, tx querier, noted *lease) error {
	if q.lease.dialect.identity().comparable {
		q.log.Warn("the outbox was emptied or recreated, or its row -1 was deleted or changed: all new rows are sent; " +
			"if you copy rows from the old table, those that were sent and not yet deleted are sent twice")
		return nil
	}
	q.log.Warn("the outbox was recreated or restored from a dump, or its ids restarted: sending all of its rows, " +
		"including those that were sent before")
	renamed := q.lease.dialect.identity().renamedQuery
	if renamed == "" {
		return nil
	}
	name, shown := "", false
	found, err := noted.findRow(ctx, tx, []any{&name, &shown}, renamed)
	if !found {
		return err
	}
	if shown {
		return fatalError{fmt.Errorf("the view of the outbox refers to a table that was renamed: "+
			"drop the view, and recreate it with omnibus relay init (it refers to %s)", name)}
	}
	q.log.Warn("rows remaining in the old outbox are not sent: insert them into this one; "+
		"unless the relay was stopped first, some were sent already and are then sent twice", "earlier", name)
	return nil
}

// dropPositions drops all positions, so that all rows get new ones.
func (q *queue) dropPositions(ctx context.Context, tx querier) error {
	var pages []int64
	for _, p := range q.mu.pages {
		pages = append(pages, int64(p.first))
		q.mu.vanished.add(p.first, p.end(), len(p.rows))
	}
	if err := q.lease.deletePages(ctx, tx, pages); err != nil {
		return err
	}
	q.mu.pages, q.mu.known, q.mu.gaps = nil, make(idSet), make(map[broker.TopicPartition]sequenceGap)
	return nil
}

// saveIdentity saves the identity of the current table.
func (q *queue) saveIdentity(ctx context.Context, tx querier) error {
	if establish := q.lease.dialect.identity().establish; establish != nil {
		if err := establish(ctx, q.lease, tx); err != nil {
			return err
		}
	}
	now, err := queryValue[string](ctx, q.lease, tx, `select {identity}`)
	if err != nil {
		return err
	}
	q.lease = q.lease.withIdentity(now)
	q.mu.saved, err = q.writeCheckpoint(ctx, tx, q.mu.checkpoint)
	return err
}

// A checkpoint counts each row before it as sent. That holds only for the rows that had positions when it was saved. A restore of
// only some tables, or into tables that were used since, can add others. So the checkpoint lists its positions.

// hasRestoredPages reports whether the table has rows with positions that the checkpoint does not know.
func (q *queue) hasRestoredPages(ctx context.Context, before *checkpointExtras) (bool, error) {
	for i := 1; i < len(q.mu.pages); i++ {
		if q.mu.pages[i].first < q.mu.pages[i-1].end() {
			return true, nil
		}
	}
	v := before.Inventory
	if v == nil && before.Outbox == "" { // no relay has saved a checkpoint, which precedes the first page
		v = inventoryOf(nil, math.MaxUint64)
	}
	if v == nil || q.hasPagesWithoutChecksums() {
		return false, nil
	}
	ranges, err := v.unlisted()
	if err != nil {
		return false, err
	}
	var unlisted []rowRef
	for _, r := range ranges {
		unlisted = append(unlisted, q.selectRows(r.from, r.to, math.MaxInt, isPresent)...)
	}
	n, err := q.countUnchanged(ctx, unlisted)
	return n > 0, err
}

// countUnchanged returns how many rows the table has. A rejected row stays in its page, but not in the table.
func (q *queue) countUnchanged(ctx context.Context, all []rowRef) (n int, err error) {
	for rows := range slices.Chunk(all, pageMax) {
		changed, err := q.lease.changedRows(ctx, q.lease.db, rows)
		if err != nil {
			return 0, err
		}
		n += len(rows) - len(changed)
	}
	return n, nil
}

// hasPagesWithoutChecksums reports whether there are pages of format 1. It may be called only while the queue is opened.
func (q *queue) hasPagesWithoutChecksums() bool {
	return slices.ContainsFunc(q.mu.pages, func(p page) bool { return p.sums == nil })
}

// upgrade adds checksums to the pages of format 1. A row may have been updated since it got its position, and checkpoints of its new
// partition would then count it as sent. So the position is revoked if anything shows that:
//
//   - In Postgres, the row's transaction is younger than the page's.
//   - The row is before its partition's checkpoint, and either the view is younger than the page, or the earlier relay has resigned
//     and so has removed all rows that it had finished.
func (q *queue) upgrade(ctx context.Context) error {
	var updated []rowRef
	for n := range q.mu.pages {
		p := &q.mu.pages[n]
		if p.sums != nil {
			continue
		}
		p.sums = make([]checksum, len(p.rows))
		var r struct {
			n                     int
			sum                   checksum
			topic                 string
			key                   []byte
			partition             int32
			rowIsNewer, viewIsNew bool
		}
		err := q.lease.query(ctx, q.lease.db, func() error {
			p.sums[r.n-1] = r.sum
			row := p.row(r.n - 1)
			if r.rowIsNewer || (r.viewIsNew || q.lease.swept) && q.isBeforeCheckpoint(row.position, r.topic, r.key, r.partition) {
				updated = append(updated, row)
			}
			return nil
		}, []any{&r.n, &r.sum, &r.topic, &r.key, &r.partition, &r.rowIsNewer, &r.viewIsNew},
			`select n, sum, topic, key, coalesce(partition, -1), {newer than page}
			from (select n, {checksum} as sum, t.id, t.topic, t.key, t.partition from {wanted rows} where {same}) r
			cross join {_order} page where page.first = $2`, q.lease.dialect.formatArray(p.rows), int64(p.first))
		if err != nil {
			return err
		}
		q.mu.edited[p.first] = true
	}
	if err := q.revokePositions(ctx, q.lease.db, updated); err != nil {
		return err
	}
	return q.flush(ctx, q.lease.db)
}

// isBeforeCheckpoint reports whether the saved checkpoints count a row as sent. If they do not say how rows are partitioned, the checkpoints of all
// partitions must do so.
func (q *queue) isBeforeCheckpoint(position uint64, topic string, key []byte, partition int32) bool {
	spread, _ := q.mappingAt(topic, position)
	if rule, err := partitioner.ParseSavedPartitioner(spread.Rule); err == nil && partition < 0 && spread.Partitions > 0 {
		picker := rule.NewPicker(spread.Partitions)
		partition = picker.Partition(key, position)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.mu.awaitingMove[position] {
		return false
	}
	if partition >= 0 {
		return position < q.mu.from[q.mu.partitionIDs[broker.TopicPartition{Topic: topic, Partition: partition}]]
	}
	before := false
	for in, n := range q.mu.partitionIDs {
		if in.Topic == topic {
			if before = position < q.mu.from[n]; !before {
				break
			}
		}
	}
	return before
}
