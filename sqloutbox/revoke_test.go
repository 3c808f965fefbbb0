package sqloutbox

import (
	"database/sql"
	"errors"
	"math"
	"slices"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// tenRows returns an outbox with ten rows of different keys.
func tenRows(t *testing.T) *sql.DB {
	t.Helper()
	db := pgtest.Start(t).Open()
	t.Cleanup(func() { db.Close() })
	execute(t, db, SchemaOf(DefaultTable, LayoutRecord)+
		`insert into omnibus_outbox (topic, key, partition) select 'orders', i::text::bytea, 0 from generate_series(1, 10) i`)
	return db
}

func execute(t *testing.T, db *sql.DB, statements string) {
	t.Helper()
	if _, err := db.Exec(statements); err != nil {
		t.Fatal(err)
	}
}

// readKeys reads all rows, and returns their keys.
func readKeys(t *testing.T, q *queue) (keys []string) {
	t.Helper()
	for r := q.ReadFrom(0); ; {
		record, _, ok, err := r.TryNext()
		if err != nil {
			t.Fatal(err)
		}
		if !ok {
			return keys
		}
		keys = append(keys, string(record.Key))
	}
}

// finish saves marks by which the first rows were sent.
func finish(t *testing.T, q *queue, rows int) {
	t.Helper()
	first := q.State().Oldest
	for i := range uint64(rows) {
		q.Assign(first+i, "orders", 0)
	}
	q.Complete(rows, func(i int) uint64 { return first + uint64(i) })
	marks := checkpoint.Checkpoint{Topics: map[string]checkpoint.TopicCheckpoint{"orders": {ByPartition: map[int32]checkpoint.PartitionCheckpoint{0: {From: first + uint64(rows)}}}}}
	if err := q.Save(marks); err != nil {
		t.Fatal(err)
	}
}

func TestOnlyRowsThatOthersRemovedOrUpdatedHaveVanished(t *testing.T) {
	t.Parallel()
	db := tenRows(t)
	q := work(t, db)
	first := q.State().Oldest
	finish(t, q, 2)
	if err := errors.Join(q.sweepFinishedRows(t.Context()), q.rejectRow(first+2, "too large")); err != nil {
		t.Fatal(err)
	}
	q = work(t, db)
	if keys := readKeys(t, q); len(keys) != 7 || q.CountLost(0, math.MaxUint64) != 0 {
		t.Fatalf("after a kill the keys are %v, and %d rows have vanished", keys, q.CountLost(0, math.MaxUint64))
	}
	execute(t, db, `delete from omnibus_outbox where id in (5, 10); update omnibus_outbox set value = 'new' where id = 7`)
	for _, relay := range []string{"the relay that notices it", "the next relay"} {
		q = work(t, db)
		readKeys(t, q)
		for _, c := range [][3]int{{0, 4, 0}, {0, 5, 1}, {5, 9, 1}, {0, 10, 3}, {10, 99, 0}} {
			if got := q.CountLost(first+uint64(c[0]), first+uint64(c[1])); got != c[2] {
				t.Errorf("%s: %d rows have vanished in [%d, %d), want %d", relay, got, c[0], c[1], c[2])
			}
		}
	}
}

// Marks may have passed the position in the meantime.
func TestARowThatComesBackUnchangedDoesNotGetItsPositionBack(t *testing.T) {
	t.Parallel()
	db := tenRows(t)
	q := work(t, db)
	execute(t, db, `update omnibus_outbox set partition = 1 where id = 1`)
	readKeys(t, q)
	execute(t, db, `update omnibus_outbox set partition = 0 where id = 1`)
	if keys := readKeys(t, work(t, db)); slices.Index(keys, "1") != 9 {
		t.Errorf("the keys are %v, want 1 as the last of 10", keys)
	}
}

func TestARowIsNotDeletedIfItsUpdateCommitsWhileTheDeleteWaits(t *testing.T) {
	t.Parallel()
	db := tenRows(t)
	q := work(t, db)
	finish(t, q, 10)
	tx, err := db.Begin()
	if err != nil {
		t.Fatal(err)
	}
	defer tx.Rollback()
	if _, err := tx.Exec(`update omnibus_outbox set value = 'new' where id = 4`); err != nil {
		t.Fatal(err)
	}
	swept := make(chan error, 1)
	go func() { swept <- q.sweepFinishedRows(t.Context()) }()
	testutil.Eventually(t, "the delete waits", func() (waits bool) {
		return db.QueryRow(`select exists (select from pg_locks where not granted)`).Scan(&waits) == nil && waits
	})
	if err := errors.Join(tx.Commit(), <-swept); err != nil {
		t.Fatal(err)
	}
	if keys := readKeys(t, work(t, db)); !slices.Equal(keys, []string{"4"}) {
		t.Errorf("the keys %v are left, want 4", keys)
	}
}

func TestFinishedRowsAndPagesThatOthersDeletedAreNoError(t *testing.T) {
	t.Parallel()
	db := tenRows(t)
	q := work(t, db)
	finish(t, q, 10)
	execute(t, db, `delete from omnibus_outbox where id < 5; delete from omnibus_outbox_order`)
	if err := q.Close(); err != nil || q.Count(0) != 0 {
		t.Errorf("%d rows are left (%v)", q.Count(0), err)
	}
}

// The rows of a key would change their order if the second one got a new position while the third is sent.
func TestNoRowFollowsAnUpdatedOnePastARowThatMayBeSent(t *testing.T) {
	t.Parallel()
	db := tenRows(t)
	execute(t, db, `update omnibus_outbox set key = 'k' where id < 5`)
	q := work(t, db)
	if _, _, _, err := q.ReadFrom(q.State().Oldest + 2).TryNext(); err != nil {
		t.Fatal(err)
	}
	execute(t, db, `update omnibus_outbox set value = 'new' where id = 1`)
	readKeys(t, q)
	if len(q.mu.revoked) != 2 || q.mu.revoked[0].id != 11 || q.mu.revoked[1].id != 14 {
		t.Errorf("revoked are %v, want the rows 11 and 14", q.mu.revoked)
	}
	execute(t, db, `insert into omnibus_outbox (topic, key) values ('orders', 'k')`)
	next := q.State().Next
	if _, err := (&positionAssigner{queue: q, seen: noID, begin: noID}).pollNewRows(t.Context()); err != nil || q.State().Next != next {
		t.Errorf("a new row got a position before the revoked ones (%v)", err)
	}
}

func TestMergedSpansStillCountEachPosition(t *testing.T) {
	var q queue
	const rows, distance = 10 * spansMax, 3
	for i := range uint64(rows) {
		position := i * 7 % rows * distance
		q.mu.vanished.add(position, position+1, 1)
	}
	if got := q.CountLost(0, math.MaxUint64); got != rows || len(q.mu.vanished) > spansMax {
		t.Errorf("%d spans count %d positions, want %d", len(q.mu.vanished), got, rows)
	}
	for i := range uint64(rows) {
		if got := q.CountLost(i*distance, (i+1)*distance); got < 1 {
			t.Errorf("position %d is not counted", i*distance)
		}
	}
}
