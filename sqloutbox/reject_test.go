package sqloutbox

import (
	"database/sql"
	"errors"
	"log/slog"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
)

// A process that was frozen or killed may still have such a statement in flight.
func TestARelayThatWasReplacedRefusesNothing(t *testing.T) {
	t.Parallel()
	db := pgtest.Start(t).Open()
	defer db.Close()
	if err := DefaultTable.CreateWith(t.Context(), db, CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	if _, err := db.Exec(`insert into omnibus_outbox (topic, key) values ('orders', 'a'), ('orders', 'a'), ('orders', 'a')`); err != nil {
		t.Fatal(err)
	}
	replaced, working := work(t, db), work(t, db)
	for _, step := range []struct {
		who  *queue
		what string
		want int
	}{{replaced, "refuses", 0}, {working, "refuses", 1}, {replaced, "holds", 1}, {working, "holds", 3}} {
		first, err := working.mu.pages[0].first, error(nil)
		if step.what == "refuses" {
			err = step.who.rejectRow(first, "too large")
		} else {
			err = step.who.holdLaterRowsLocked(first, topicKey{"orders", "a"}, -1)
		}
		if err != nil {
			t.Fatal(err)
		}
		rows := 0
		if err := db.QueryRow(`select count(*) from omnibus_outbox_refused`).Scan(&rows); err != nil {
			t.Fatal(err)
		}
		if rows != step.want {
			t.Errorf("who was replaced %t, %s: %d rows were moved, want %d", step.who == replaced, step.what, rows, step.want)
		}
	}
}

// A relay that was frozen continues with its old state. If it removed positions of rows, these would be sent again.
func TestARelayThatWasReplacedForgetsNoPosition(t *testing.T) {
	t.Parallel()
	db := pgtest.Start(t).Open()
	defer db.Close()
	if err := DefaultTable.CreateWith(t.Context(), db, CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	if _, err := db.Exec(`insert into omnibus_outbox (topic, key) values ('orders', 'a')`); err != nil {
		t.Fatal(err)
	}
	replaced := work(t, db)
	if err := replaced.saveEncoded(nil); err != nil {
		t.Fatal(err)
	}
	position := work(t, db).State().Oldest
	if err := replaced.rejectRow(position, "too large"); err != nil {
		t.Fatal(err)
	}
	if err := replaced.Close(); !errors.Is(err, errTakenOver) {
		t.Errorf("who was replaced ends with %v", err)
	}
	if now := work(t, db).State().Oldest; now != position {
		t.Errorf("the row has position %d, and had %d", now, position)
	}
}

// Kafka may refuse a row when there are no other changes to save.
func TestARefusedRowIsNotCountedAmongThoseThatWait(t *testing.T) {
	t.Parallel()
	db := pgtest.Start(t).Open()
	defer db.Close()
	if err := DefaultTable.CreateWith(t.Context(), db, CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	if _, err := db.Exec(`insert into omnibus_outbox (topic) values ('orders')`); err != nil {
		t.Fatal(err)
	}
	q := work(t, db)
	sweep := func() {
		for q.sweepDue() {
			if err := q.sweepFinishedRows(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := q.saveEncoded(nil); err != nil {
		t.Fatal(err)
	}
	sweep()
	if err := q.rejectRow(q.State().Oldest, "too large"); err != nil {
		t.Fatal(err)
	}
	if sweep(); q.Count(0) != 0 {
		t.Errorf("%d rows wait", q.Count(0))
	}
}

// work starts a relay that gives positions to rows. Another one can take over at once.
func work(t *testing.T, db *sql.DB) *queue {
	t.Helper()
	l, err := DefaultTable.acquire(t.Context(), t.Context(), db, false, func(_, _ string) {})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.close)
	q, err := l.openQueue(t.Context(), false, slog.Default())
	if err != nil {
		t.Fatal(err)
	}
	if err := q.enableKeyHolding(false); err != nil {
		t.Fatal(err)
	}
	if _, err := (&positionAssigner{queue: q, seen: noID, begin: noID}).pollNewRows(t.Context()); err != nil {
		t.Fatal(err)
	}
	l.resign(t.Context(), "")
	return q
}

// An earlier relay may have rows of a held key in flight. If they arrive after they were moved, other rows must not be mistaken
// for them.
func TestWhereHeldRowsAreMissingIsNotedWhenTheyAreMoved(t *testing.T) {
	t.Parallel()
	db := pgtest.Start(t).Open()
	defer db.Close()
	if err := DefaultTable.CreateWith(t.Context(), db, CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	_, err := db.Exec(`insert into omnibus_outbox (topic, key, partition) values ('orders', 'a', 0), ('orders', 'a', 1), ('orders', 'a', 1)`)
	if err != nil {
		t.Fatal(err)
	}
	q := work(t, db)
	refused := q.State().Oldest
	marks := checkpoint.Checkpoint{Topics: map[string]checkpoint.TopicCheckpoint{"orders": {ByPartition: map[int32]checkpoint.PartitionCheckpoint{1: {ProducerID: 7, From: refused}}}}}
	if err := errors.Join(q.Save(marks), q.rejectRow(refused, "too large")); err != nil {
		t.Fatal(err)
	}
	q.Assign(refused+1, "orders", 1)
	reason, err := q.holdReason(refused+1, &journal.Record{Topic: "orders", Key: []byte("a"), Partition: 1})
	if err != nil || reason == "" {
		t.Fatalf("the second row is not held: %v", err)
	}
	if gap := work(t, db).Assign(0, "orders", 1); gap != refused+1 { // the relay died before it moved the second row
		t.Errorf("the next relay knows of a gap at %d, want %d", gap, refused+1)
	}
}

// An earlier relay that ignored keys may already have sent rows of the same key to other partitions.
func TestRowsBehindARefusedOneAreHeldOneByOneWhereKeysWereIgnored(t *testing.T) {
	t.Parallel()
	for rule, want := range map[partitioner.SavedPartitioner]int{{IgnoreKeys: true}: 0, {}: 2} {
		t.Run(rule.String(), func(t *testing.T) {
			db := pgtest.Start(t).Open()
			defer db.Close()
			if err := DefaultTable.CreateWith(t.Context(), db, CreateOptions{}); err != nil {
				t.Fatal(err)
			}
			if _, err := db.Exec(`insert into omnibus_outbox (topic, key) select 'orders', 'a' from generate_series(1, 4)`); err != nil {
				t.Fatal(err)
			}
			q := work(t, db)
			marks := checkpoint.Checkpoint{Topics: map[string]checkpoint.TopicCheckpoint{"orders": {Partitions: 2, Rule: rule.String()}}}
			refused := q.State().Oldest
			if err := errors.Join(q.Save(marks), q.rejectRow(refused, "too large")); err != nil {
				t.Fatal(err)
			}
			reason, err := q.holdReason(refused+1, &journal.Record{Topic: "orders", Key: []byte("a"), Partition: -1})
			if err != nil || reason == "" {
				t.Fatalf("the second row is not held: %v", err)
			}
			moved := 0
			if err := db.QueryRow(`select count(*) from omnibus_outbox_refused where id > 6`).Scan(&moved); err != nil {
				t.Fatal(err)
			}
			if moved != want {
				t.Errorf("%d rows that the journal did not ask for were moved, want %d", moved, want)
			}
		})
	}
}

// A row after one that is too large may be held before the next epoch has a sequence. The marks then never get another epoch,
// and the next relay must not mistake records of this epoch for rows that are still to be sent.
func TestAHeldRowLeavesNoGapBehindWhichRecordsHaveNumbers(t *testing.T) {
	t.Parallel()
	db := pgtest.Start(t).Open()
	defer db.Close()
	if err := DefaultTable.CreateWith(t.Context(), db, CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	_, err := db.Exec(`insert into omnibus_outbox (topic, key, partition) values ('orders', 'a', 1), ('orders', 'a', 1), ('orders', 'b', 1)`)
	if err != nil {
		t.Fatal(err)
	}
	q := work(t, db)
	refused := q.State().Oldest
	save := func(from uint64) error {
		marks := checkpoint.Checkpoint{Topics: map[string]checkpoint.TopicCheckpoint{"orders": {ByPartition: map[int32]checkpoint.PartitionCheckpoint{1: {ProducerID: 7, Epoch: 1, From: from}}}}}
		return q.Save(marks)
	}
	if err := errors.Join(q.rejectRow(refused, "too large"), save(refused+1)); err != nil {
		t.Fatal(err)
	}
	q.Assign(refused+1, "orders", 1)
	if _, err := q.holdReason(refused+1, &journal.Record{Topic: "orders", Key: []byte("a"), Partition: 1}); err != nil {
		t.Fatal(err)
	}
	if gap := q.Assign(0, "orders", 1); gap != refused+1 {
		t.Fatalf("the gap is at %d, want %d", gap, refused+1)
	}
	if err := save(refused + 2); err != nil { // the third row is about to be sent
		t.Fatal(err)
	}
	for who, q := range map[string]*queue{"this": q, "the next": work(t, db)} {
		if gap := q.Assign(0, "orders", 1); gap != 0 {
			t.Errorf("%s relay knows of a gap at %d", who, gap)
		}
	}
}
