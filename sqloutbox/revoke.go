package sqloutbox

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// A position is revoked if somebody else has deleted, hidden or updated its row. The steps:
//
//  1. Whoever notices it marks the position as absent. The id stays known, so that it gets no other position yet.
//  2. That is saved before a reader returns a later row. Otherwise marks could pass the position, and if the row came back
//     unchanged it would count as sent.
//  3. The planner forgets the id, and searches from there. Until then it gives no positions, so that no new row overtakes.

// revoke revokes the positions of rows. Each comes with its current checksum, which is 0 if the table does not show the row.
func (q *queue) revoke(ctx context.Context, on connection, rows []positioned) error {
	if len(rows) == 0 {
		return nil
	}
	q.saving.Lock()
	defer q.saving.Unlock()
	rows = slices.DeleteFunc(rows, func(r positioned) bool { // sweep may have removed the row since it was looked for
		_, there := q.row(r.position)
		return !there
	})
	rows, err := q.withoutRefused(ctx, on, rows)
	if err != nil || len(rows) == 0 {
		return err
	}
	updated := slices.DeleteFunc(slices.Clone(rows), func(r positioned) bool { return r.sum == 0 })
	q.mu.Lock()
	for _, r := range slices.Concat(rows, q.followersLocked(updated)) {
		q.revokeLocked(r)
	}
	q.mu.Unlock()
	if err := q.flushLocked(ctx, on); err != nil {
		return err
	}
	if i := slices.IndexFunc(rows, func(r positioned) bool { return r.sum == 0 }); i >= 0 {
		q.log.Warn("rows were deleted or hidden by somebody else, and may not have been sent", "rows", len(rows)-len(updated), "first", rows[i].id)
	}
	q.logUpdated(updated)
	return nil
}

func (q *queue) logUpdated(rows []positioned) {
	if len(rows) > 0 {
		q.log.Warn("rows were updated, and get new positions; Kafka may also have them as they were before", "rows", len(rows), "first", rows[0].id)
	}
}

// withoutRefused removes the rows that a relay has moved to the refused ones, and marks their positions as absent. It returns
// errHidden if that is why rows are missing.
func (q *queue) withoutRefused(ctx context.Context, on connection, rows []positioned) ([]positioned, error) {
	if !slices.ContainsFunc(rows, func(r positioned) bool { return r.sum == 0 }) {
		return rows, nil
	}
	refused, id := make(idSet), int64(0)
	err := q.lease.run(ctx, on, func(on statements) error {
		if _, err := q.lease.checkPolicies(ctx, on); err != nil {
			return err
		}
		return q.lease.query(ctx, on, func() error {
			refused.add(id)
			return nil
		}, []any{&id}, `select id from {_refused} where id {listed}`, q.lease.ids(rows))
	})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(rows, func(r positioned) bool {
		moved := r.sum == 0 && refused.has(r.id)
		if moved {
			q.noteAbsent(r)
		}
		return moved
	}), nil
}

// followersLocked returns the rows that keep the order of a key if they get new positions together with updated rows: later
// rows of that key that have certainly not been sent. A row that may have been sent stays, and so do the key's rows before it.
func (q *queue) followersLocked(updated []positioned) (followers []positioned) {
	first, own := make(map[int32]int64), make(idSet) // the smallest updated id of each key, and all of them
	for _, r := range updated {
		if id, there := first[r.sum.key()]; !there || r.id < id {
			first[r.sum.key()] = r.id
		}
		own.add(r.id)
	}
	lent := make(map[uint64]bool)
	for _, position := range q.mu.lent {
		lent[position] = true
	}
	for n := len(q.mu.pages) - 1; n >= 0 && len(first) > 0; n-- {
		p := &q.mu.pages[n]
		for i := len(p.rows) - 1; i >= 0; i-- {
			r := p.row(i)
			switch id, there := first[r.sum.key()]; {
			case !there || p.to[i] == absent || r.id < id || own.has(r.id):
			case p.to[i] != 0 || r.position < q.mu.unsent || lent[r.position]:
				delete(first, r.sum.key())
			default:
				followers = append(followers, r)
			}
		}
	}
	slices.Reverse(followers)
	return followers
}

// revokeLocked is step 1 for a row with its current checksum.
func (q *queue) revokeLocked(r positioned) {
	p, i := q.findLocked(r.position)
	if p == nil {
		return
	}
	p.to[i] = absent
	q.mu.edited[p.first], q.mu.due = true, true
	q.mu.vanished.add(r.position, r.position+1, 1)
	q.mu.revoked = append(q.mu.revoked, r)
	q.mu.rekeyed = q.mu.rekeyed || r.sum != 0 && r.sum.key() != p.sums[i].key()
}

// release is step 3.
func (p *planner) release(ctx context.Context) error {
	for {
		p.mu.Lock()
		revoked, rekeyed := p.mu.revoked, p.mu.rekeyed
		p.mu.rekeyed = false
		p.mu.Unlock()
		if len(revoked) == 0 {
			return nil
		}
		if rekeyed { // the same update may have changed earlier rows of the key
			if err := errors.Join(p.checkView(ctx, revoked), p.checkWaiting(ctx)); err != nil {
				return err
			}
			continue
		}
		if err := p.flush(ctx, p.lease.only()); err != nil {
			return err
		}
		p.mu.Lock()
		for _, r := range revoked {
			p.mu.known.remove(r.id)
			p.begin = min(p.begin, r.id-1)
		}
		p.mu.revoked = slices.Clone(p.mu.revoked[len(revoked):])
		p.mu.Unlock()
		return nil
	}
}

// checkWaiting compares the rows that were read and could not be sent yet. Readers compare rows when they read them, and sweep
// when it removes them, but a reader returns to only the first of those that wait.
func (q *queue) checkWaiting(ctx context.Context) error {
	q.mu.Lock()
	read := q.mu.read
	q.mu.Unlock()
	for from := uint64(0); ; {
		rows := q.collect(from, read, pageMax, func(to int32) bool { return to == 0 })
		if len(rows) == 0 {
			return nil
		}
		from = rows[len(rows)-1].position + 1
		now, err := q.lease.current(ctx, q.lease.only(), rows)
		if err != nil {
			return err
		}
		var different []positioned
		for i := range now {
			if now[i] != rows[i] {
				different = append(different, now[i])
			}
		}
		if err := q.revoke(ctx, q.lease.only(), different); err != nil {
			return err
		}
	}
}

// errVolatileView means that rows would get new positions for ever.
var errVolatileView = errors.New("the view of the outbox returns another topic, key or partition each time a row is read: " +
	"compute them from the row's columns only")

// checkView returns errVolatileView if an updated row is different again each time it is read.
func (q *queue) checkView(ctx context.Context, revoked []positioned) error {
	i := slices.IndexFunc(revoked, func(r positioned) bool { return r.sum != 0 })
	if !q.lease.hasView || i < 0 {
		return nil
	}
	last := revoked[i]
	for range 5 {
		now, err := q.lease.current(ctx, q.lease.only(), []positioned{last})
		if err != nil || now[0] == last {
			return err
		}
		last = now[0]
	}
	return fmt.Errorf("%w (row %d)", errVolatileView, last.id)
}
