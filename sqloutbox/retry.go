package sqloutbox

import (
	"bytes"
	"cmp"
	"context"
	"database/sql"
	"errors"
	"slices"
)

// RetryOptions select the rows of [Table.Retry]. The zero value selects all.
type RetryOptions struct {
	// Topic selects the rows of a topic, and Key, unless it is nil, those of a key.
	Topic string
	Key   []byte
	// Unordered also moves rows while the outbox has rows of their topic and key, which then come first.
	Unordered bool
	// KeepTimestamps keeps created_at, in [LayoutRecord]. By default the rows get the current time.
	KeepTimestamps bool
}

var errRetryRaced = errors.New("another session has removed some of the rejected rows meanwhile, or a trigger keeps them: no row was moved")

// Retry moves rejected rows back to the outbox as new rows, in their order and in one transaction. A relay then sends them, or rejects
// them again. Retry leaves the rows of a key while the outbox has others of it, and returns their number as left. An event that is
// written during the call may still overtake the rows of its key.
//
// In [LayoutDebezium], a row becomes an event with the columns of [Debezium]. Other columns that need a value get 0 or the current
// time. If the view does not return the same record for that event, Retry returns an error and moves nothing.
func (t Table) Retry(ctx context.Context, db *sql.DB, o RetryOptions) (moved, left int, err error) {
	l := &lease{Table: t, db: db}
	if err := l.loadTables(ctx); err != nil {
		return 0, 0, err
	}
	state, err := l.readState(ctx)
	if err == nil {
		err = cmp.Or(l.dialect.checkNotReplica(ctx, l, db), l.useLayout(ctx, state.hasView))
	}
	if err != nil {
		return 0, 0, err
	}
	var ids []int64
	err = l.withAtomicTx(ctx, db, func(tx querier) (err error) {
		if ids, left, err = o.selectRows(ctx, l, tx); err != nil {
			return err
		}
		for some := range slices.Chunk(ids, pageMax) {
			if err := l.dialect.reinsert(ctx, l, tx, some, o.KeepTimestamps); err != nil {
				return err
			}
			n, err := l.exec(ctx, tx, `delete from {_refused} where id {listed}`, l.dialect.formatArray(some))
			if err != nil || n < len(some) {
				return cmp.Or(err, errRetryRaced)
			}
		}
		return nil
	})
	if err != nil {
		return 0, 0, err
	}
	return len(ids), left, nil
}

// selectRows returns the ids of the rows to move, in order. It reads both tables in one statement, because a relay may be moving rows.
func (o RetryOptions) selectRows(ctx context.Context, l *lease, tx querier) (ids []int64, left int, err error) {
	waiting := `exists (select 1 from {rows r} where ` + sameKey + ` and {is event})`
	if o.Unordered {
		waiting = `false`
	}
	var id int64
	var topic string
	var key []byte
	var waits bool
	err = l.query(ctx, tx, func() error {
		switch {
		case o.Topic != "" && topic != o.Topic, o.Key != nil && !sameBytes(key, o.Key):
		case waits:
			left++
		default:
			ids = append(ids, id)
		}
		return nil
	}, []any{&id, &topic, &key, &waits}, `select f.id, f.topic, f.key, `+waiting+` from {_refused} f`)
	slices.Sort(ids)
	return ids, left, err
}

// sameBytes tells null from empty.
func sameBytes(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }
