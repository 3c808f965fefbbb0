package checkpoint

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/idempotence"
)

// A process may save checkpoints and die at any step. The next one reads the log only if the checkpoints are old.
func TestMarksStayOldUntilTheyCoverTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		before := time.Now()
		time.Sleep(30 * 24 * time.Hour)
		var saved Checkpoint
		orders := TopicCheckpoint{Partitions: 2, ByPartition: map[int32]PartitionCheckpoint{0: {From: 1}}}
		l := NewCheckpointer(Checkpoint{At: before, Topics: map[string]TopicCheckpoint{"orders": orders}}, func(m Checkpoint) error { saved = m; return nil })
		defer l.Close()
		l.SetCluster(&fakeCluster{log: []string{"a", "b"}})

		sync := func(step string, want time.Time) {
			t.Helper()
			if err := l.Sync(); err != nil || !saved.At.Equal(want) {
				t.Errorf("%s: saved as of %v (%v), want %v", step, saved.At, err, want)
			}
		}
		sync("before the leaders were asked", before)
		cursor, err := l.Topic("orders").Recover(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		sync("after they were asked", before)
		cursor.advance(0, line(1, "a"))
		sync("after one of two records", before)
		cursor.advance(0, line(2, "b"))
		sync("after both", time.Now())
	})
}

// A journal compares the times of checkpoints to find out which records none of them needs.
func TestMarksOfAJournalTellWhenTheyWereTakenAfterItWasOvertaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewCheckpointer(Checkpoint{OwnTimestamps: true}, func(Checkpoint) error { return nil })
		defer l.Close()
		l.Stop(idempotence.ErrLateRequests)
		if at := l.Checkpoint().At; !at.Equal(time.Now()) {
			t.Errorf("the marks are of %v, want %v", at, time.Now())
		}
	})
}
