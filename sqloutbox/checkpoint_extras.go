package sqloutbox

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// checkpointExtras are the fields that the relay adds to the checkpoints of package checkpoint, because tables of all versions have room there.
type checkpointExtras struct {
	Outbox   string        `json:"outbox"` // the identity of the table that the positions belong to
	Gaps     []sequenceGap `json:"gaps"`
	Vanished revokedSpans  `json:"vanished"`
	Timeline string        `json:"timeline"`
	Created  string        `json:"created,omitempty"` // see mysqlCreated
	// Inventory is nil in the checkpoints of earlier versions.
	Inventory *positionInventory `json:"inventory,omitempty"`
	// Unsent is a position from which on no row was handed over. It is valid only for the generation after Closed, which is
	// that of a relay that has ended.
	Unsent uint64 `json:"unsent"`
	Closed int64  `json:"closed"`
}

// loadCheckpointExtras loads the checkpointExtras of the earlier relay.
func (q *queue) loadCheckpointExtras(checkpoints []byte) (before checkpointExtras, err error) {
	if len(checkpoints) > 0 {
		if err := json.Unmarshal(checkpoints, &before); err != nil {
			return before, fmt.Errorf("the checkpoint of the outbox: %w", err)
		}
	}
	q.mu.vanished, q.mu.gaps = before.Vanished, make(map[broker.TopicPartition]sequenceGap)
	for _, g := range before.Gaps {
		q.mu.gaps[broker.TopicPartition{Topic: g.Topic, Partition: g.Partition}] = g
	}
	return before, nil
}

// writeCheckpoint saves checkpoints with the current checkpointExtras, and with the next position.
func (q *queue) writeCheckpoint(ctx context.Context, tx querier, checkpoints []byte) (next uint64, err error) {
	q.mu.Lock()
	next, q.mu.gapsUnsaved = q.mu.next, false
	now := checkpointExtras{Outbox: q.lease.savedIdentity, Gaps: slices.Collect(maps.Values(q.mu.gaps)), Vanished: q.mu.vanished, Timeline: q.timeline}
	now.Created, now.Inventory = q.created, inventoryOf(q.mu.pages, next)
	if q.mu.closed {
		now.Unsent, now.Closed = max(q.mu.unsent, q.mu.lastForwarded+1), q.lease.generation
	}
	added, err := json.Marshal(now)
	q.mu.Unlock()
	all := make(map[string]json.RawMessage)
	if len(checkpoints) > 0 && err == nil {
		err = json.Unmarshal(checkpoints, &all)
	}
	if err := errors.Join(err, json.Unmarshal(added, &all)); err != nil {
		return 0, err
	}
	text, err := json.Marshal(all)
	if err != nil {
		return 0, err
	}
	const statement = `update {_relay} set marks = $1, next = $2{touch} where generation = $3`
	return next, q.lease.updateState(ctx, tx, statement, string(text), int64(next), q.lease.generation)
}

// resendWarning is the end of each warning about a database that may be older than Kafka's records.
const resendWarning = "rows sent after that state may be sent again, but none is lost"

// checkPostgresTimeline warns if Postgres has begun a new timeline, as after a failover or a recovery to a point in time, or if another
// server of MySQL has the outbox.
func (q *queue) checkPostgresTimeline(ctx context.Context, before string) {
	q.timeline = before
	if q.lease.isSQLite() {
		return
	}
	// The error is ignored because some hosted servers do not have Postgres's functions.
	_ = q.lease.queryRow(ctx, q.lease.db, []any{&q.timeline}, `select {timeline}`)
	if before != "" && q.timeline != before {
		q.log.Warn("the database was restored or has failed over: "+resendWarning, "timeline", q.timeline, "before", before)
	}
}
