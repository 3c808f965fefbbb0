package relay

import (
	"testing"

	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

func TestStatusCountsInSingularAndPlural(t *testing.T) {
	for n, want := range map[int64]string{
		1:    "outbox: relayed by r, 1 row a second; 1 row waits, the first is row 7 for topic t; 1 was refused",
		1200: "outbox: relayed by r, 1,200 rows a second; 1,200 rows wait, the first is row 7 for topic t; 1,200 were refused",
	} {
		s := &sqloutbox.Status{Relay: "r", Working: true, Rate: n, Rows: n, Refused: n, Oldest: &sqloutbox.Row{ID: 7, Topic: "t"}}
		if got := (&Database{Table: "outbox"}).text(s); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestStatusHasTheTroubleEvenIfItSeesNoRows(t *testing.T) {
	s := &sqloutbox.Status{Trouble: "rows are hidden"}
	const want = "outbox: no relay has worked yet; no rows wait, but: rows are hidden; 0 were refused"
	if got := (&Database{Table: "outbox"}).text(s); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
