package sqloutbox

import (
	"cmp"
	"context"
	"crypto/sha256"
	"database/sql"
	"errors"
	"fmt"
	"time"
)

// BackfillOptions say which events [Table.Backfill] writes. From, Topic and Key are required.
type BackfillOptions struct {
	// From is the name of a table with a primary key, optionally with its schema.
	From string
	// Topic is the topic of the events. In [LayoutDebezium] it must fit the TopicPattern.
	Topic string
	// Key is the name of the column that becomes the key: bytes as they are, and other types as text.
	Key string
	// Value is an expression of SQL for the value. The default is a JSON object with all columns of the row.
	Value string
	// Where is a condition of SQL. Rows that do not meet it get no event. By default all rows get one.
	Where string
	// Rate limits the events per second. The default, 0, is no limit.
	Rate int
	// Again starts over if this backfill was completed before. One that was interrupted continues in any case.
	Again bool
	// Progress, if not nil, is called after each transaction, and now and then while the backfill waits.
	Progress func(BackfillProgress)
}

// Validate returns an error if a field has a value that is not allowed.
func (o BackfillOptions) Validate() error {
	switch {
	case o.From == "" || o.Topic == "" || o.Key == "":
		return errors.New("a backfill needs a table, a topic and the column of the key")
	case o.Rate < 0:
		return fmt.Errorf("the rate of a backfill is %d: want 0 or more", o.Rate)
	}
	return validateTopic(o.Topic)
}

// BackfillProgress is how far a backfill has got.
type BackfillProgress struct {
	// Rows is the number of rows that were passed, and Events that of the events that were written. Both include earlier calls.
	Rows, Events int64
	// EarlierEvents is how many of the Events earlier calls have written.
	EarlierEvents int64
	// EstimatedRows is the size of the table by the database's statistics, or 0.
	EstimatedRows int64
	// WaitsForRelay is set while the outbox has too many rows of the topic. WaitsForLock is set while another transaction keeps the
	// next row or its key locked.
	WaitsForRelay, WaitsForLock bool
	// Done is set once all rows were passed.
	Done bool
}

const (
	// backfillRowsMax is the number of rows in one transaction. It has fewer if it would take longer than backfillTxTime, because
	// writers of its rows wait for it. The first transactions are small, since the size of the rows is not known yet.
	backfillRowsMax   = 500
	backfillRowsFirst = 16
	backfillTxTime    = 100 * time.Millisecond
	// backfillBacklog is the number of the topic's rows in the outbox at which a backfill waits, because live events queue behind them.
	backfillBacklog = 20_000
	// backfillPollInterval is the pause before it counts them again.
	backfillPollInterval = 100 * time.Millisecond
)

// backfillTable has a row for each backfill. after_key is a JSON array with the primary key of the last row that was passed.
const backfillTable = `create table if not exists {_backfill} (
  id        varchar(64) primary key,
  source    text not null,
  topic     text not null,
  after_key text,
  passed    bigint not null default 0,
  events    bigint not null default 0,
  done      boolean not null default false
)`

// Backfill writes one event for each row of another table into the outbox, while programs go on changing that table. Each
// transaction locks the next rows by primary key, inserts their events, and saves its position. So each row gets exactly one event,
// in order with the live events of its key. Backfill waits while the relay is behind, and returns when it has written all events.
//
// A call with the same From, Topic, Key, Value and Where continues where the last one ended, and does nothing if that was the end of
// the table. Value and Where are executed as they are, so they must not come from untrusted input. SQLite is not supported.
func (t Table) Backfill(ctx context.Context, db *sql.DB, o BackfillOptions) (BackfillProgress, error) {
	if err := cmp.Or(t.Validate(), o.Validate()); err != nil {
		return BackfillProgress{}, err
	}
	b, err := t.openBackfill(ctx, db, o)
	if err != nil {
		return BackfillProgress{}, err
	}

	if err := b.run(ctx); err != nil {
		return b.progress, fmt.Errorf("backfill from %s: %w", o.From, err)
	}
	return b.progress, nil
}

// backfill is one call of Table.Backfill.
type backfill struct {
	BackfillOptions
	lease   *lease
	dialect backfillDialect
	source  *backfillSource
	target  backfillTarget
	id      string // of its row in {_backfill}

	progress  BackfillProgress
	size      int   // the number of rows in the next transaction
	conflicts int   // how many transactions in a row have met a lock
	room      int64 // how many events may be written before the backlog is counted again
	backlogAt int64 // the outbox has no rows of the topic below this id
	routed    bool  // see checkRouted
}

func (t Table) openBackfill(ctx context.Context, db *sql.DB, o BackfillOptions) (*backfill, error) {
	l, hasView, err := t.openForWriting(ctx, db)
	if err != nil {
		return nil, err
	}
	d, supported := l.dialect.(backfillDialect)
	if !supported {
		return nil, errors.New("a backfill needs Postgres, MySQL or MariaDB")
	}

	b := &backfill{BackfillOptions: o, lease: l, dialect: d, size: backfillRowsFirst, backlogAt: noID, routed: !hasView}
	if b.source, err = openBackfillSource(ctx, l, d, o); err != nil {
		return nil, err
	}
	if b.target, err = openBackfillTarget(ctx, l, d, b.source, o.Topic, hasView); err != nil {
		return nil, err
	}

	b.id = fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", []any{b.source.name, b.source.primaryNames(), o.Topic, o.Key, o.Value, o.Where})))
	b.progress.EstimatedRows = b.source.estimatedRows
	return b, b.register(ctx)
}

// register adds the backfill's row to {_backfill}, unless it is there, and reads it.
func (b *backfill) register(ctx context.Context) error {
	l := b.lease
	create, keep := b.dialect.backfillStatements()
	if err := execUnless(ctx, l, `select 1 from {_backfill} limit 0`, create); err != nil {
		return fmt.Errorf("cannot use or create %s_backfill: run omnibus relay init, and grant select, insert and update on it (%w)", l.Table, err)
	}

	return l.withAtomicTx(ctx, l.db, func(tx querier) error {
		_, err := l.exec(ctx, tx, `insert into {_backfill} (id, source, topic) values ($1, $2, $3) `+keep, b.id, b.source.name, b.Topic)
		if err == nil && b.Again {
			_, err = l.exec(ctx, tx, `update {_backfill} set after_key = null, passed = 0, events = 0, done = false where id = $1 and done`, b.id)
		}
		if err != nil {
			return err
		}

		_, err = b.lockPosition(ctx, tx, &b.progress)
		b.progress.EarlierEvents = b.progress.Events
		return err
	})
}

func (b *backfill) run(ctx context.Context) error {
	for !b.progress.Done {
		if err := b.awaitRoom(ctx); err != nil {
			return err
		}

		began := time.Now()
		events, err := b.writeBatch(ctx)
		pause := time.Duration(0)
		switch {
		case isLockError(err):
			pause = b.backOff()
		case err != nil:
			return err
		default:
			b.adapt(time.Since(began))
			b.room -= events
			pause = b.timeOf(events) - time.Since(began)
		}

		b.report()
		if b.progress.Done {
			break
		}
		if err := sleep(ctx, pause); err != nil {
			return err
		}
	}
	return nil
}

func (b *backfill) report() {
	if b.Progress != nil {
		b.Progress(b.progress)
	}
}

// timeOf returns how long events take at the rate.
func (b *backfill) timeOf(events int64) time.Duration {
	if b.Rate == 0 {
		return 0
	}
	return time.Duration(events) * time.Second / time.Duration(b.Rate)
}

// eventsMax returns the number of events in one transaction that keeps the rate even.
func (b *backfill) eventsMax() int {
	if b.Rate == 0 {
		return backfillRowsMax
	}
	return max(b.Rate/int(time.Second/backfillTxTime), 1)
}

// adapt sets the size after a transaction that has committed.
func (b *backfill) adapt(took time.Duration) {
	b.conflicts = 0
	b.progress.WaitsForLock = false
	fitting := int(time.Duration(b.size) * backfillTxTime / (took + 1))
	b.size = min(max(fitting, b.size/2, backfillRowsFirst), 2*b.size, backfillRowsMax)
}

// backOff makes the next transaction smaller after one that has met a lock, and returns the pause before it.
func (b *backfill) backOff() time.Duration {
	b.conflicts++
	b.progress.WaitsForLock = b.size == 1
	b.size = max(b.size/2, 1)
	return min(time.Duration(b.conflicts)*time.Millisecond, backfillPollInterval)
}

// awaitRoom waits until the outbox has few enough rows of the topic. Rows of other topics may wait for ever, and do not count.
func (b *backfill) awaitRoom(ctx context.Context) error {
	for b.room <= 0 {
		began := time.Now()
		var waiting int64
		err := b.lease.queryRow(ctx, b.lease.db, []any{&waiting, &b.backlogAt},
			`select count(*), coalesce(min(id), (select max(id) from {rows}), $1)
			from (select id from {rows} where id >= $1 and topic = {exactly}$2 order by id limit $3) waiting`, b.backlogAt, b.Topic, backfillBacklog)
		if err != nil {
			return err
		}

		b.progress.WaitsForRelay = waiting >= backfillBacklog
		if !b.progress.WaitsForRelay {
			b.room = max(backfillBacklog-waiting, pageMax) // counting costs as much as a transaction
			return nil
		}

		b.report()
		if err := sleep(ctx, max(backfillPollInterval, pollIntervalFactor*time.Since(began))); err != nil {
			return err
		}
	}
	return nil
}
