package sqloutbox

import (
	"bytes"
	"database/sql"
	"log/slog"
	"math"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim/mysqltest"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
)

func TestSizeLimit_AppliesOnlyToRowsThatNoRelayCanHaveSent(t *testing.T) {
	saved, rows := sizeLimit{Bytes: 100, From: 5, Generation: 7}, []rowRef{{position: 8}, {position: 9}}
	for name, c := range map[string]struct {
		limit sizeLimit
		rows  int
		most  int64
	}{
		"the same limit":          {saved.next(100, 8, 9), 2, 100},
		"a higher limit":          {saved.next(200, 8, 9), 2, 200},
		"a lower limit":           {saved.next(50, 8, 9), 1, math.MaxInt64},
		"a relay in between":      {saved.next(100, 9, 9), 1, math.MaxInt64},
		"an earlier version":      {sizeLimit{}.next(100, 1, 9), 1, math.MaxInt64},
		"nothing was handed over": {saved.next(50, 8, 8), 2, 50},
	} {
		if got, most := c.limit.apply(rows); len(got) != c.rows || most != c.most {
			t.Errorf("%s: %d rows have the limit %d, want %d and %d", name, len(got), most, c.rows, c.most)
		}
	}
}

func TestReader_RejectsALargeRowWithoutReadingIt(t *testing.T) {
	t.Parallel()
	test := func(t *testing.T, db *sql.DB, table Inserter) {
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		must(DefaultTable.CreateWith(t.Context(), db, CreateOptions{}))
		large, fits := bytes.Repeat([]byte("x"), 7<<20), bytes.Repeat([]byte("x"), 1<<20)
		for _, r := range []omnibus.Record{
			{Value: large}, {Key: large}, {Value: fits}, {Headers: []omnibus.Header{{Key: "h", Value: large}}}, {Value: []byte("last")},
		} {
			r.Topic = "orders"
			must(table.Insert(t.Context(), db, r))
		}
		var q *queue
		for range 3 { // the first relay gives the positions, and the first two are killed
			l, err := DefaultTable.acquire(t.Context(), t.Context(), db, false, func(_, _ string) {})
			must(err)
			t.Cleanup(l.close)
			l.rowBytesMax = requestBytesMax(omnibus.Config{})
			q, err = l.openQueue(t.Context(), false, slog.New(slog.DiscardHandler))
			must(err)
			_, err = (&positionAssigner{queue: q, seen: noID, begin: noID}).pollNewRows(t.Context())
			must(err)
			l.resign(t.Context(), "")
		}
		rows := &reader{queue: q, limit: readFirst}
		for _, want := range []int{len(fits), len("last")} {
			r, _, ok, err := rows.TryNext()
			if must(err); !ok || len(r.Value) != want {
				t.Fatalf("the reader does not return the row with %d bytes", want)
			}
		}
		refused, size, reason := 0, 0, ""
		must(db.QueryRow(`select count(*), max(length(value)), max(error) from omnibus_outbox_refused`).Scan(&refused, &size, &reason))
		if refused != 3 || size != len(large) || !strings.Contains(reason, "at least 7340032 bytes, and max.request.size is 1048576") {
			t.Errorf("%d rows are rejected, with a value of %d bytes, because %s", refused, size, reason)
		}
	}
	t.Run("Postgres", func(t *testing.T) {
		db := pgtest.Start(t).Open()
		defer db.Close()
		test(t, db, DefaultTable)
	})
	mysqltest.ForEachInstallation(t, func(t *testing.T, product mysqltest.Installation) {
		_, db := product.Start(t).NewDatabase(t)
		test(t, db, DefaultTable.MySQL())
	})
}

func TestInteger_ScansWhatDriversReturn(t *testing.T) {
	for _, column := range []any{int64(7), uint64(7), []byte("7"), "7"} {
		var n int32
		if err := (integer[int32]{&n}).Scan(column); err != nil || n != 7 {
			t.Errorf("%#v: got %d, %v", column, n, err)
		}
	}
	for _, column := range []any{nil, int64(1 << 32), "seven"} {
		if err := (integer[int32]{new(int32)}).Scan(column); err == nil {
			t.Errorf("%#v: no error", column)
		}
	}
}
