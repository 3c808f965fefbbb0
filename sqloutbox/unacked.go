package sqloutbox

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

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
	finished := func(r outboxRowRef) bool { return p.completed.Has(r.position) }
	for from := uint64(0); ; {
		rows := p.selectRows(from, end, pageMax, func(to int32) bool { return to > 0 })
		if len(rows) == 0 {
			return nil
		}
		from = rows[len(rows)-1].position + 1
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
}
