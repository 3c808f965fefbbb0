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
	// Unordered also moves rows that will arrive behind later rows of their topic and key.
	Unordered bool
	// KeepTimestamps keeps created_at, in [LayoutRecord]. By default the rows get the current time.
	KeepTimestamps bool
}

var (
	errRetryRaced = errors.New("another session has removed some of the rejected rows meanwhile, or a trigger keeps them: no row was moved")
	// errRetryOvertaken makes Retry begin again.
	errRetryOvertaken = errors.New("other transactions were writing events that could overtake the rejected rows: no row was moved; " +
		"try again, or add --unordered")
)

// retryAttempts is how often Retry begins, if events are written meanwhile.
const retryAttempts = 5

// Retry moves rejected rows back to the outbox as new rows, in their order and in one transaction. A relay then sends them, or rejects
// them again. Retry leaves a row if a later one of its key has been sent, or while the outbox has others of its key. It returns
// their number as left. In Postgres, inserts into the outbox wait while it commits.
//
// In [LayoutDebezium], a row becomes an event with the columns of [Debezium]. Other columns that need a value get 0 or the current
// time. If the view does not return the same record for that event, Retry returns an error and moves nothing.
func (t Table) Retry(ctx context.Context, db *sql.DB, o RetryOptions) (moved, left int, err error) {
	l, _, err := t.openForWriting(ctx, db)
	if err != nil {
		return 0, 0, err
	}

	for attempt := 1; ; attempt++ {
		var selected retrySelection
		err = l.withAtomicTx(ctx, db, func(tx querier) (err error) {
			if selected, err = o.selectRows(ctx, l, tx); err != nil {
				return err
			}
			return o.moveRows(ctx, l, tx, selected)
		})
		if isLockError(err) {
			err = errRetryOvertaken
		}
		if err == nil {
			return len(selected.ids), selected.left, nil
		}

		if !errors.Is(err, errRetryOvertaken) || attempt == retryAttempts {
			return 0, 0, err
		}
		if err := sleep(ctx, retryPause(attempt)); err != nil {
			return 0, 0, err
		}
	}
}

// openForWriting returns a lease with which a command inserts events.
func (t Table) openForWriting(ctx context.Context, db *sql.DB) (l *lease, hasView bool, err error) {
	l = &lease{Table: t, db: db}
	if err := l.loadTables(ctx); err != nil {
		return nil, false, err
	}
	state, err := l.readState(ctx)
	if err != nil {
		return nil, false, err
	}
	return l, state.hasView, cmp.Or(l.dialect.checkNotReplica(ctx, l, db), l.useLayout(ctx, state.hasView))
}

// retrySelection has the rejected rows to move.
type retrySelection struct {
	ids   []int64 // in order
	keyed int     // how many of them have a key
	left  int     // the number of rows that must stay
}

// selectRows reads both tables in one statement, because a relay may be moving and deleting rows.
func (o RetryOptions) selectRows(ctx context.Context, l *lease, tx querier) (s retrySelection, err error) {
	mustStay, err := o.stayCondition(ctx, l, tx)
	if err != nil {
		return s, err
	}

	var id int64
	var topic string
	var key []byte
	var stays bool
	err = l.query(ctx, tx, func() error {
		switch {
		case o.Topic != "" && topic != o.Topic, o.Key != nil && !sameBytes(key, o.Key):
		case stays:
			s.left++
		case key != nil:
			s.keyed++
			fallthrough
		default:
			s.ids = append(s.ids, id)
		}
		return nil
	}, []any{&id, &topic, &key, &stays}, `select f.id, f.topic, f.key, `+mustStay+` from {_refused} f`)
	slices.Sort(s.ids)
	return s, err
}

// stayCondition returns the condition that the rejected row f could be sent behind a later one.
func (o RetryOptions) stayCondition(ctx context.Context, l *lease, tx querier) (string, error) {
	if o.Unordered {
		return `false`, nil
	}

	checkpoints, err := queryValue[[]byte](ctx, l, tx, `select marks from {_relay}`)
	if err != nil {
		return "", err
	}
	extras, err := parseCheckpointExtras(checkpoints)
	if !extras.notesOvertaken() {
		return `f.key is not null`, err
	}
	return `(` + isOvertaken + ` or exists (select 1 from {rows r} where ` + sameKey + ` and {is event}))`, err
}

func (o RetryOptions) moveRows(ctx context.Context, l *lease, tx querier, s retrySelection) error {
	for some := range slices.Chunk(s.ids, pageMax) {
		if err := l.dialect.reinsert(ctx, l, tx, some, o.KeepTimestamps); err != nil {
			return err
		}
	}

	if !o.Unordered && s.keyed > 0 {
		if err := s.checkStillFirst(ctx, l, tx); err != nil {
			return err
		}
	}

	for some := range slices.Chunk(s.ids, pageMax) {
		n, err := l.exec(ctx, tx, `delete from {_refused} where id {listed}`, l.dialect.formatArray(some))
		if err != nil || n < len(some) {
			return cmp.Or(err, errRetryRaced)
		}
	}
	return nil
}

// checkStillFirst returns errRetryOvertaken if an event of the rows' keys was committed since they were selected.
func (s retrySelection) checkStillFirst(ctx context.Context, l *lease, tx querier) error {
	if err := l.dialect.excludeWriters(ctx, l, tx); err != nil {
		return err
	}

	rows, overtaken := 0, false
	err := l.queryRow(ctx, tx, []any{&rows, &overtaken}, `select
		(select count(*) from {rows r} where {is event} and exists (select 1 from {_refused} f where f.id {listed} and `+sameKey+`)),
		exists (select 1 from {_refused} f where f.id {listed} and `+isOvertaken+`)`, l.dialect.formatArray(s.ids))
	if err == nil && (rows > s.keyed || overtaken) {
		return errRetryOvertaken
	}
	return err
}

// sameBytes tells null from empty.
func sameBytes(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }
