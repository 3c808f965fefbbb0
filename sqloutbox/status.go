package sqloutbox

import (
	"context"
	"database/sql"
	"errors"
	"time"
)

// Status is the state of a table and its relay.
type Status struct {
	// Relay is the name of the last active relay. Working is set if its last heartbeat is at most a few seconds old.
	Relay   string `json:"relay"`
	Working bool   `json:"working"`
	// Rate is the number of rows per second that Kafka acknowledged recently.
	Rate int64 `json:"rate"`
	// Trouble is the latest error of the relay that makes rows wait or has ended it, or a warning that row level security or the view hides
	// rows, that commits are not durable, or that Kafka has lost rows, or "".
	Trouble string `json:"trouble"`
	// Rows is the number of rows that wait, or were sent and will soon be removed. Refused is the number of rows that Kafka
	// rejected permanently.
	Rows    int64 `json:"rows"`
	Refused int64 `json:"refused"`
	// Oldest is the row with the smallest id, or nil if there are no rows.
	Oldest *Row `json:"oldest"`
	// LastID is the largest id of a row, or 0 if there are no rows.
	LastID int64 `json:"-"`
}

// Row is a row of the outbox.
type Row struct {
	// ID is the row's number: its column omnibus_id if it has one, or else its id.
	ID int64 `json:"id"`
	// Topic is the topic of its record.
	Topic string `json:"topic"`
	// CreatedAt is the record's timestamp, by default when the row's transaction began. It is nil if the table does not have it.
	CreatedAt *time.Time `json:"created_at"`
	// CommittedAt is since when the row waits, by the database's clock. It is nil unless the row was numbered at commit ([OrderCommit]).
	CommittedAt *time.Time `json:"committed_at"`
}

// Status reads the status from the database.
func (t Table) Status(ctx context.Context, db *sql.DB) (s Status, err error) {
	l := &lease{Table: t, db: db, readOnly: true}
	if err := l.loadTables(ctx); err != nil {
		return s, err
	}
	hasView := false
	err = l.queryRow(ctx, db, []any{&hasView, &s.Relay, &s.Working, &s.Rate, &s.Trouble, &s.Rows, &s.Refused},
		`select has_view, relay, length(relay) > 0 and {heard}, rate, trouble,
		(select count(*) from {table} where {table has event}), (select count(*) from {_refused}) from {_relay}`)
	if err != nil {
		return s, l.explainMissingStateRow(ctx, db, err)
	}
	if !s.Working {
		s.Rate = 0
		if err := l.dialect.checkNotReplica(ctx, l, db); errors.Is(err, errReplica) { // a relay writes nothing there
			s.Trouble = err.Error()
		}
	}
	var oldest Row
	created := sql.NullInt64{}
	if err := l.useLayout(ctx, hasView); err != nil {
		return s, err
	}
	if s.Trouble == "" {
		// Row level security may hide rows from the role that reads the status.
		if s.Trouble, err = l.dialect.checkRowSecurity(ctx, l, db, "select"); errors.Is(err, errHidden) {
			s.Trouble = err.Error()
		} else if err != nil {
			return s, err
		}
	}
	err = l.queryRow(ctx, db, []any{&oldest.ID, &oldest.Topic, &created, &s.LastID},
		`select id, coalesce(topic, ''), case when created_at is not null then {created} end, (select max(id) from {rows})
		from {rows} where {is event} order by id limit 1`)
	if errors.Is(err, sql.ErrNoRows) {
		return s, nil
	}
	if err != nil {
		return s, err
	}

	s.Oldest = &oldest
	oldest.CreatedAt = timeOrNil(created)
	oldest.CommittedAt, err = l.dialect.commitTime(ctx, l, oldest.ID)
	return s, err
}

// timeOrNil converts milliseconds since 1970.
func timeOrNil(millis sql.NullInt64) *time.Time {
	if !millis.Valid {
		return nil
	}
	return new(time.UnixMilli(millis.Int64).UTC())
}
