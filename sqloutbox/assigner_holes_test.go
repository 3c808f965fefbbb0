package sqloutbox

import (
	"database/sql"
	"io"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim/mysqltest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

func TestHoles_KeepEveryUnseenIDAndStayFew(t *testing.T) {
	random := rand.New(rand.NewPCG(testutil.Seed(t), 0))
	var s idHoles
	var unseen []int64
	last := int64(0)
	for search := range 300 {
		var visible []rowRef
		first := last + 1
		for range 1 + random.IntN(20) {
			last++
			unseen = append(unseen, last)
		}
		unseen = slices.DeleteFunc(unseen, func(id int64) bool {
			commits := id >= first && random.IntN(3) > 0 || random.IntN(100) == 0
			if commits {
				visible = append(visible, rowRef{id: id})
			}
			return commits
		})
		s = append(s, idHole{first, last, time.Duration(search/40) * holePeriod}).without(visible).merged()
		if len(s) > holesMax {
			t.Fatalf("search %d left %d holes", search, len(s))
		}
		for _, id := range unseen {
			if !s.has(id) {
				t.Fatalf("search %d lost the id %d", search, id)
			}
		}
		if len(visible) > 0 && visible[len(visible)-1].id == last && s.has(last) {
			t.Fatalf("search %d kept the newest id, which it saw", search)
		}
	}
}

// newMySQLAssigner returns a positionAssigner for an empty outbox on a new server.
func newMySQLAssigner(t *testing.T, product mysqltest.Installation, log io.Writer) (*positionAssigner, *sql.DB) {
	t.Helper()
	_, db := product.Start(t).NewDatabase(t)
	if err := DefaultTable.CreateWith(t.Context(), db, CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	l, err := DefaultTable.acquire(t.Context(), t.Context(), db, false, func(_, _ string) {})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.close)
	q, err := l.openQueue(t.Context(), false, slog.New(slog.NewTextHandler(log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	return &positionAssigner{queue: q, seen: noID, begin: noID, started: time.Now()}, db
}

func TestMySQLHoles_DoNotEnlargeASearch(t *testing.T) {
	t.Parallel()
	mysqltest.ForEachInstallation(t, func(t *testing.T, product mysqltest.Installation) {
		p, db := newMySQLAssigner(t, product, io.Discard)
		for range 3 {
			records := slices.Repeat([]omnibus.Record{{Topic: "a"}}, pageMax)
			if err := DefaultTable.MySQL().Insert(t.Context(), db, records...); err != nil {
				t.Fatal(err)
			}
		}
		if n, err := p.pollNewRows(t.Context()); n != pageMax || err != nil || len(p.holes) == 0 {
			t.Fatalf("the first search: %d rows, %v, and the holes %v", n, err, p.holes)
		}
		if rows, all, err := p.queryVisibleRows(t.Context(), p.begin); len(rows) != pageMax || all || err != nil {
			t.Errorf("the second search: got %d rows, %v, %v; want the %d that can get a position, and more to follow", len(rows), all, err, pageMax)
		}
	})
}

func TestMySQLHoles_AreDroppedOnlyWhenOldAndEmpty(t *testing.T) {
	t.Parallel()
	mysqltest.ForEachInstallation(t, func(t *testing.T, product mysqltest.Installation) {
		var log strings.Builder
		p, db := newMySQLAssigner(t, product, &log)
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		check := func(after time.Duration, found int, want ...idHole) {
			t.Helper()
			p.nextFullScan = time.Now().Add(time.Hour)
			must(p.pruneIDHoles(t.Context(), time.Now().Add(after)))
			n, err := p.pollNewRows(t.Context())
			must(err)
			if n != found || !slices.EqualFunc(p.holes, want, func(a, b idHole) bool { return a.first == b.first && a.last == b.last }) {
				t.Fatalf("found %d rows, with the holes %v; want %d and %v", n, p.holes, found, want)
			}
		}
		tx, err := db.Begin()
		must(err)
		defer tx.Rollback()
		_, err = db.Exec(`insert into omnibus_outbox (id, topic) values (1, 'a'), (3, 'a'), (9, 'a'), (11, 'a')`)
		must(err)
		_, err = tx.Exec(`insert into omnibus_outbox (id, topic) values (6, 'a')`)
		must(err)
		all := []idHole{{noID + 1, 0, 0}, {2, 2, 0}, {4, 8, 0}, {10, 10, 0}}
		check(0, 4, all...)
		_, err = db.Exec(`insert into omnibus_outbox (id, topic) values (10, 'a')`) // as if it had waited for a lock
		must(err)
		check(0, 1, all[:3]...)
		check(time.Hour, 0, idHole{6, 8, 0})
		must(tx.Commit())
		must(DefaultTable.MySQL().Insert(t.Context(), db, omnibus.Record{Topic: "a"}))
		check(time.Hour, 2, idHole{7, 8, 0})
		check(time.Hour, 0)

		_, err = db.Exec(`insert into omnibus_outbox (id, topic) values (4, 'a')`)
		must(err)
		p.nextFullScan = time.Time{}
		if n, err := p.pollNewRows(t.Context()); n != 1 || err != nil || !p.holes.has(2) || !strings.Contains(log.String(), "appeared below") {
			t.Errorf("after an id was set by hand: %d rows, %v, the holes %v, and the log %q", n, err, p.holes, &log)
		}
	})
}

func TestInRuns(t *testing.T) {
	for want, ids := range map[string][]int64{
		"false": nil,
		"(id between 1 and 3 or id between 90 and 90)": {3, 90, 1, 2},
		"(id between 1 and 7) and id + 0 in (1,4,7)":   {1, 4, 7},
	} {
		var rows []rowRef
		for _, id := range ids {
			rows = append(rows, rowRef{id: id})
		}
		if got := idRangesCondition(rows); got != want {
			t.Errorf("%v: got %s, want %s", ids, got, want)
		}
	}
}

func TestSupportedMySQL(t *testing.T) {
	for version, want := range map[string]bool{
		"8.0.23": true, "8.0.39-30": true, "9.6.0": true, "10.6.0-MariaDB": true, "12.1.2-MariaDB-log": true,
		"8.0.22": false, "5.7.44-log": false, "10.5.29-MariaDB": false, "8.5.11-TiDB-v9.0.0": false, "8.0.40-Vitess": false, "v1.2": false,
	} {
		if supportedMySQL(version) != want {
			t.Errorf("%s: want %v", version, want)
		}
	}
}

func TestCheckSettings_RejectsSeveralPrimaries(t *testing.T) {
	for name, value := range map[string]string{"wsrep_on": "ON", "group_replication_single_primary_mode": "OFF"} {
		if _, err := checkSettings(map[string]string{"innodb_flush_log_at_trx_commit": "1", name: value}, true); !isFatal(err) {
			t.Errorf("%s=%s: got %v", name, value, err)
		}
	}
}

func TestNextSweepLimit(t *testing.T) {
	for _, c := range []struct {
		limit, rows int
		took        time.Duration
		want        int
	}{
		{sweepMax, 3, 900 * time.Millisecond, sweepMax},
		{sweepMax, sweepMax, 3 * time.Second, sweepMax / 3},
		{sweepMax, 3, time.Minute, sweepMin},
		{sweepMin, sweepMin, time.Millisecond, sweepMax},
	} {
		if got := nextSweepLimit(c.limit, c.rows, c.took); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
