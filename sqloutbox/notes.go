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

// notes are the fields that the relay adds to the marks of package checkpoint, because tables of all versions have room there.
type notes struct {
	Outbox   string `json:"outbox"` // the identity of the table that the positions belong to
	Gaps     []gap  `json:"gaps"`
	Vanished spans  `json:"vanished"`
	Timeline string `json:"timeline"`
	// Unsent is a position from which on no row was handed over. It is valid only for the generation after Closed, which is
	// that of a relay that has ended.
	Unsent uint64 `json:"unsent"`
	Closed int64  `json:"closed"`
}

// readNotes takes over the notes of the earlier relay.
func (q *queue) readNotes(marks []byte) (before notes, err error) {
	if len(marks) > 0 {
		if err := json.Unmarshal(marks, &before); err != nil {
			return before, fmt.Errorf("the marks of the outbox: %w", err)
		}
	}
	q.mu.vanished, q.mu.gaps = before.Vanished, make(map[broker.TopicPartition]gap)
	for _, g := range before.Gaps {
		q.mu.gaps[broker.TopicPartition{Topic: g.Topic, Partition: g.Partition}] = g
	}
	return before, nil
}

// writeMarks saves marks with the current notes, and with the next position.
func (q *queue) writeMarks(ctx context.Context, tx statements, marks []byte) (next uint64, err error) {
	q.mu.Lock()
	next, q.mu.unnoted = q.mu.next, false
	now := notes{Outbox: q.lease.noted, Gaps: slices.Collect(maps.Values(q.mu.gaps)), Vanished: q.mu.vanished, Timeline: q.timeline}
	if q.mu.closed {
		now.Unsent, now.Closed = max(q.mu.unsent, q.mu.handed+1), q.lease.generation
	}
	added, err := json.Marshal(now)
	q.mu.Unlock()
	all := make(map[string]json.RawMessage)
	if len(marks) > 0 && err == nil {
		err = json.Unmarshal(marks, &all)
	}
	if err := errors.Join(err, json.Unmarshal(added, &all)); err != nil {
		return 0, err
	}
	text, err := json.Marshal(all)
	if err != nil {
		return 0, err
	}
	const statement = `update {_relay} set marks = $1, next = $2 where generation = $3`
	return next, q.lease.update(ctx, tx, statement, string(text), int64(next), q.lease.generation)
}

// sentAgain is the end of each warning about a database that may be older than Kafka's records.
const sentAgain = "rows that were sent after its state may be sent again, and none is lost"

// checkTimeline warns if Postgres has begun a new timeline, as after a failover or a recovery to a point in time.
func (q *queue) checkTimeline(ctx context.Context, before string) {
	q.timeline = before
	if !q.lease.dialect.locks {
		return
	}
	// The error is ignored because some hosted servers do not have these functions.
	_ = q.lease.row(ctx, q.lease.db, []any{&q.timeline}, `select left(pg_walfile_name(pg_current_wal_lsn()), 8)`)
	if before != "" && q.timeline != before {
		q.log.Warn("the database was restored or has failed over: "+sentAgain, "timeline", q.timeline, "before", before)
	}
}
