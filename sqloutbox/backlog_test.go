package sqloutbox

import (
	"testing"
	"time"
)

func TestARowsAgeDoesNotCountFromAnOlderTimestamp(t *testing.T) {
	var history pollHistory
	for _, poll := range []struct {
		why                         string
		at, oldest, last, timestamp int64
		since                       int64
	}{
		{"the first poll knows only the timestamp", 100, 1, 5, 10, 10},
		{"the row came after the first poll", 105, 6, 9, 10, 100},
		{"it still waits", 110, 6, 20, 10, 100},
		{"the second poll has seen this row", 115, 9, 30, 10, 100},
		{"but not this one", 120, 10, 30, 10, 105},
		{"a later timestamp is more exact", 125, 21, 30, 112, 112},
		{"ids were set back", 130, 1, 2, 128, 128},
		{"polls from before that do not count", 135, 31, 31, 10, 130},
	} {
		status := Status{LastID: poll.last, Oldest: &Row{ID: poll.oldest, CreatedAt: new(time.Unix(poll.timestamp, 0))}}
		if since := history.add(time.Unix(poll.at, 0), &status).Unix(); since != poll.since {
			t.Errorf("%s: since %d, want %d", poll.why, since, poll.since)
		}
	}
	committed := Status{LastID: 31, Oldest: &Row{ID: 31, CommittedAt: new(time.Unix(133, 0))}}
	if since := history.add(time.Unix(137, 0), &committed).Unix(); since != 133 {
		t.Errorf("a row with the time of its commit: since %d, want 133", since)
	}
	if since := history.add(time.Unix(140, 0), new(Status)); !since.IsZero() || len(history) != 1 {
		t.Errorf("an empty table: since %v, with %d polls", since, len(history))
	}
}
