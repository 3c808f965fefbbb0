package relay

import (
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

func TestStatusCountsInSingularAndPlural(t *testing.T) {
	for n, want := range map[int64]string{
		1:    "outbox: relayed by r, 1 row per second; 1 row waiting, the first is row 7 for topic t; 1 was rejected",
		1200: "outbox: relayed by r, 1,200 rows per second; 1,200 rows waiting, the first is row 7 for topic t; 1,200 were rejected",
	} {
		s := &sqloutbox.Status{Relay: "r", Working: true, Rate: n, Rows: n, Refused: n, Oldest: &sqloutbox.Row{ID: 7, Topic: "t"}}
		if got := (&Database{Table: "outbox"}).formatStatus(s); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestStatusTakesNoAgeFromARecordsTimestamp(t *testing.T) {
	created := time.Date(2020, 1, 2, 3, 4, 5, 0, time.UTC)
	for want, committed := range map[string]*time.Time{
		"topic t, with the timestamp 2020-01-02T03:04:05Z;": nil,
		"topic t, 3 d old;": new(time.Now().Add(-72 * time.Hour)),
	} {
		s := &sqloutbox.Status{Rows: 1, Oldest: &sqloutbox.Row{Topic: "t", CreatedAt: &created, CommittedAt: committed}}
		if got := new(Database).formatStatus(s); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestStatusHasTheTroubleEvenIfItSeesNoRows(t *testing.T) {
	s := &sqloutbox.Status{Trouble: "rows are hidden"}
	const want = "outbox: no relay has run yet; no rows waiting, but: rows are hidden; 0 were rejected"
	if got := (&Database{Table: "outbox"}).formatStatus(s); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
