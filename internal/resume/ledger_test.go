package resume

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/recovery"
)

// TestMarksStayOldUntilTheLeadersWereAsked simulates a process that saves marks and dies before it reaches the cluster.
func TestMarksStayOldUntilTheLeadersWereAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		before := time.Now()
		time.Sleep(30 * 24 * time.Hour)
		var saved Marks
		l := NewLedger(Marks{At: before}, func(m Marks) error { saved = m; return nil })
		defer l.Close()
		l.Attach(func(context.Context, string, *TopicInquiry) (map[int32]Progress, error) { return nil, nil })

		sync := func(want time.Time) {
			t.Helper()
			if err := l.Sync(); err != nil || !saved.At.Equal(want) {
				t.Errorf("saved as of %v (%v), want %v", saved.At, err, want)
			}
		}
		sync(before)
		if _, _, err := l.Topic("orders").Recover(t.Context()); err != nil {
			t.Fatal(err)
		}
		sync(time.Now())
	})
}

// A journal compares the times of marks to find out which records none of them needs.
func TestMarksOfAJournalTellWhenTheyWereTakenAfterItWasOvertaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewLedger(Marks{OwnTimestamps: true}, func(Marks) error { return nil })
		defer l.Close()
		l.Stop(recovery.ErrOvertaken)
		if at := l.Marks().At; !at.Equal(time.Now()) {
			t.Errorf("the marks are of %v, want %v", at, time.Now())
		}
	})
}
