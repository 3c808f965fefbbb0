package sqloutbox

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"time"
)

// A position is revoked if somebody else has deleted, hidden or updated its row. The steps:
//
//  1. Whoever notices it marks the position as absent. The id stays known, so that it gets no other position yet.
//  2. That is saved before a reader returns a later row. Otherwise checkpoints could pass the position, and if the row came back
//     unchanged it would count as sent.
//  3. The positionAssigner forgets the id, and searches from there. Until then it gives no positions, so that no new row overtakes.

// revokePositions revokes the positions of rows. Each comes with its current checksum, which is 0 if the table does not show the row.
func (q *queue) revokePositions(ctx context.Context, on connection, rows []rowRef) error {
	if len(rows) == 0 {
		return nil
	}
	q.saving.Lock()
	defer q.saving.Unlock()
	rows = slices.DeleteFunc(rows, func(r rowRef) bool { // sweep may have removed the row since it was looked for
		_, there := q.row(r.position)
		return !there
	})
	rows, err := q.excludeRejected(ctx, on, rows)
	if err != nil || len(rows) == 0 {
		return err
	}
	updated := slices.DeleteFunc(slices.Clone(rows), func(r rowRef) bool { return r.sum == 0 })
	q.mu.Lock()
	for _, r := range slices.Concat(rows, q.laterRowsOfSameKeysLocked(updated)) {
		q.revokePositionLocked(r)
	}
	q.mu.Unlock()
	if err := q.flushLocked(ctx, on); err != nil {
		return err
	}
	if i := slices.IndexFunc(rows, func(r rowRef) bool { return r.sum == 0 }); i >= 0 {
		q.log.Warn("rows were deleted or hidden by another session, and may not have been sent", "rows", len(rows)-len(updated), "first", rows[i].id)
	}
	q.logUpdatedRows(updated)
	return nil
}

func (q *queue) logUpdatedRows(rows []rowRef) {
	if len(rows) > 0 {
		q.log.Warn("rows were updated, and get new positions; Kafka may also have them as they were before, and later rows of their keys first", "rows", len(rows), "first", rows[0].id)
	}
}

// excludeRejected removes the rows that a relay has moved to the rejected ones, and marks their positions as absent. It returns
// errHidden if that is why rows are missing.
func (q *queue) excludeRejected(ctx context.Context, on connection, rows []rowRef) ([]rowRef, error) {
	if !slices.ContainsFunc(rows, func(r rowRef) bool { return r.sum == 0 }) {
		return rows, nil
	}
	if err := q.lease.checkNotHidden(ctx, on); err != nil {
		return nil, err
	}
	ids, err := queryColumn[int64](ctx, q.lease, on, `select id from {_refused} where id {listed}`, q.lease.idListArgument(rows))
	if err != nil {
		return nil, err
	}
	rejected := newIDSet(ids)
	return slices.DeleteFunc(rows, func(r rowRef) bool {
		moved := r.sum == 0 && rejected.has(r.id)
		if moved {
			q.markRowsRemoved(r)
		}
		return moved
	}), nil
}

// laterRowsOfSameKeysLocked returns the rows that keep the order of a key if they get new positions together with updated rows: later
// rows of that key that have certainly not been sent. A row that may have been sent stays, and so do the key's rows before it.
func (q *queue) laterRowsOfSameKeysLocked(updated []rowRef) (followers []rowRef) {
	first, own := make(map[int32]int64), make(idSet) // the smallest updated id of each key, and all of them
	for _, r := range updated {
		if id, there := first[r.sum.topicAndKeyHash()]; !there || r.id < id {
			first[r.sum.topicAndKeyHash()] = r.id
		}
		own.add(r.id)
	}
	lent := make(map[uint64]bool)
	for _, position := range q.mu.returned {
		lent[position] = true
	}
	for n := len(q.mu.pages) - 1; n >= 0 && len(first) > 0; n-- {
		p := &q.mu.pages[n]
		for i := len(p.rows) - 1; i >= 0; i-- {
			r := p.row(i)
			switch id, there := first[r.sum.topicAndKeyHash()]; {
			case !there || p.partitionIDs[i] == absentPartition || r.id < id || own.has(r.id):
			case p.partitionIDs[i] != 0 || r.position < q.mu.unsent || lent[r.position]:
				delete(first, r.sum.topicAndKeyHash())
			default:
				followers = append(followers, r)
			}
		}
	}
	slices.Reverse(followers)
	return followers
}

// revokePositionLocked is step 1 for a row with its current checksum.
func (q *queue) revokePositionLocked(r rowRef) {
	p, i := q.findLocked(r.position)
	if p == nil {
		return
	}
	p.partitionIDs[i] = absentPartition
	q.mu.edited[p.first], q.mu.sweepDue = true, true
	q.mu.vanished.add(r.position, r.position+1, 1)
	q.mu.revoked = append(q.mu.revoked, r)
	q.mu.rekeyed = q.mu.rekeyed || r.sum != 0 && r.sum.topicAndKeyHash() != p.sums[i].topicAndKeyHash()
}

// releaseRevokedRows is step 3.
func (p *positionAssigner) releaseRevokedRows(ctx context.Context) error {
	for {
		p.mu.Lock()
		revoked, rekeyed := p.mu.revoked, p.mu.rekeyed
		p.mu.rekeyed = false
		p.mu.Unlock()
		if len(revoked) == 0 {
			return nil
		}
		if rekeyed { // the same update may have changed earlier rows of the key
			if err := errors.Join(p.lease.dialect.checkStable(ctx, p.lease, revoked), p.recheckPendingRows(ctx)); err != nil {
				return err
			}
			continue
		}
		if err := p.flush(ctx, p.lease.pinnedConnection()); err != nil {
			return err
		}
		p.mu.Lock()
		for _, r := range revoked {
			p.mu.known.remove(r.id)
			p.begin = min(p.begin, r.id-1)
		}
		p.mu.revoked = slices.Clone(p.mu.revoked[len(revoked):])
		p.mu.Unlock()
		if slices.ContainsFunc(revoked, func(r rowRef) bool { return r.sum != 0 }) { // the update may have given them other topics too
			p.forgetDeferredRows()
		}
		return nil
	}
}

// recheckPendingRows compares the rows that were read and could not be sent yet. Readers compare rows when they read them, and sweep
// when it removes them, but a reader returns to only the first of those that wait.
func (q *queue) recheckPendingRows(ctx context.Context) error {
	q.mu.Lock()
	read := q.mu.read
	q.mu.Unlock()
	return q.revokeChangedRows(ctx, q.lease.pinnedConnection(), read, func(to int32) bool { return to == 0 })
}

// stepRecheck is recheckPendingRows for one page of rows, so that new rows need not wait for all.
func (p *positionAssigner) stepRecheck(ctx context.Context) error {
	if p.recheck.from >= p.recheck.to {
		return nil
	}
	rows := p.selectRows(p.recheck.from, p.recheck.to, pageMax, func(to int32) bool { return to == 0 })
	if len(rows) == 0 {
		p.recheck = positionRange{}
		return nil
	}

	began := time.Now()
	different, err := p.lease.changedRows(ctx, p.lease.pinnedConnection(), rows)
	if err != nil {
		return err
	}
	p.recheck.from = rows[len(rows)-1].position + 1
	p.auditAt = p.auditAt.Add(auditFactor * time.Since(began))
	if len(different) > 0 { // one statement has probably changed more rows, which must keep their order
		return p.recheckPendingRows(ctx)
	}
	return nil
}

// revokeChangedRows revokes the positions before end whose rows are different or missing, as far as their page.partitionIDs is selected.
func (q *queue) revokeChangedRows(ctx context.Context, on connection, end uint64, selected func(to int32) bool) error {
	for rows := range q.chunks(end, selected) {
		different, err := q.lease.changedRows(ctx, on, rows)
		if err != nil {
			return err
		}
		if err := q.revokePositions(ctx, on, different); err != nil {
			return err
		}
	}
	return nil
}

// The producer keeps the rows that it was given until Kafka acknowledges them, so during an outage it would send a deleted or updated
// row as it was. It cannot give single records back. So the relay restarts, and reads all rows again.

var errUnackedRowChanged = errors.New("a row was updated or deleted while it waited for Kafka")

// unackedInterval is how often rows are compared that have waited since the last comparison.
const unackedInterval = 2 * time.Second

// unackedCheck is the state of checkUnackedRows.
type unackedCheck struct {
	due time.Time
	end uint64 // the rows before this position had been handed over at the last check
}

// checkUnackedRows returns errUnackedRowChanged if the table no longer has a row as the producer has it.
func (p *positionAssigner) checkUnackedRows(ctx context.Context) error {
	began, end := time.Now(), p.unacked.end
	if began.Before(p.unacked.due) {
		return nil
	}
	defer func() { p.unacked.due = began.Add(max(unackedInterval, auditFactor*time.Since(began))) }()
	p.mu.Lock()
	p.unacked.end = p.mu.lastForwarded + 1
	p.mu.Unlock()
	finished := func(r rowRef) bool { return p.completed.Has(r.position) }
	for rows := range p.chunks(end, func(to int32) bool { return to > 0 }) {
		changed, err := p.lease.changedRows(ctx, p.lease.pinnedConnection(), slices.DeleteFunc(rows, finished))
		if err != nil {
			return err
		}
		for _, r := range changed {
			if _, there := p.row(r.position); there && !finished(r) { // it may have been rejected meanwhile
				return fmt.Errorf("%w (row %d)", errUnackedRowChanged, r.id)
			}
		}
	}
	return nil
}

// revokedSpan has the number of revoked positions in [From, To).
type revokedSpan struct {
	From uint64 `json:"from"`
	To   uint64 `json:"to"`
	Rows int    `json:"rows"`
}

// revokedSpans are in the order of From. They are never dropped, because the checkpoint of an idle partition may be before any of them.
type revokedSpans []revokedSpan

// spansMax bounds the number of spans, which are saved with all checkpoints.
const spansMax = 32

// add adds a span. If there are too many then, it merges the two that are closest.
func (s *revokedSpans) add(from, to uint64, rows int) {
	all := *s
	i, _ := slices.BinarySearchFunc(all, from, func(s revokedSpan, from uint64) int { return cmp.Compare(s.From, from) })
	if all = slices.Insert(all, i, revokedSpan{from, to, rows}); len(all) > spansMax {
		distance := func(i int) int64 { return int64(all[i].From - all[i-1].To) }
		i = 1
		for k := 2; k < len(all); k++ {
			if distance(k) < distance(i) {
				i = k
			}
		}
		all[i-1].To, all[i-1].Rows = max(all[i-1].To, all[i].To), all[i-1].Rows+all[i].Rows
		all = slices.Delete(all, i, i+1)
	}
	*s = all
}

// checksum identifies the contents of a row. Its upper half covers the topic and the key, its lower half the other columns. Of
// a view it does not cover value, headers and time, which may be different each time they are read, but the event's columns in its
// table. It is 0 for no row.
//
// Checksums are saved with the positions. If their definition changed, all rows would count as updated.
type checksum int64

// topicAndKeyHash returns the part that is equal for rows with the same topic and key.
func (c checksum) topicAndKeyHash() int32 { return int32(c >> 32) }

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Scan implements sql.Scanner for the phrase {checksum}.
func (c *checksum) Scan(column any) error {
	switch column := column.(type) {
	case nil:
		*c = 0
	case int64:
		*c = checksum(column)
	case []byte:
		key, rest, halves := bytes.Cut(column, []byte(" "))
		if !halves { // some drivers of MySQL return numbers as text
			n, err := strconv.ParseInt(string(column), 10, 64)
			*c = checksum(n)
			return err
		}
		*c = checksum(crc32.Checksum(key, castagnoli))<<32 | checksum(crc32.Checksum(rest, castagnoli)) | 1
	default:
		return fmt.Errorf("the driver returned a checksum of type %T: want int64 or []byte", column)
	}
	return nil
}

// checksums returns the current checksums of those rows that the table has, by id.
func (l *lease) checksums(ctx context.Context, on querier, rows []rowRef) (map[int64]checksum, error) {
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
func (l *lease) withCurrentChecksums(ctx context.Context, on connection, rows []rowRef) (now []rowRef, err error) {
	sums, err := l.checksums(ctx, on, rows)
	for _, r := range rows {
		now = append(now, rowRef{r.position, r.id, sums[r.id]})
	}
	return now, err
}

// changedRows returns the rows that are different or missing, with the checksums that they have now.
func (l *lease) changedRows(ctx context.Context, on connection, rows []rowRef) (changed []rowRef, err error) {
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
func (l *lease) filterUnchanged(ctx context.Context, tx querier, rows []rowRef) ([]rowRef, error) {
	now, err := l.checksums(ctx, tx, rows)
	return slices.DeleteFunc(slices.Clone(rows), func(r rowRef) bool { return now[r.id] != r.sum }), err
}
