package accumulator

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheAlarmRingsEarlyButNeverLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clock := NewClock()
		inbox := NewInbox(clock)
		var got []time.Duration
		for _, dues := range [][]time.Duration{{9, 5}, {10, 20}, {20}, {1}} {
			inbox.Park()
			for _, due := range dues {
				inbox.WakeBy(due)
			}
			<-inbox.C()
			got = append(got, clock.Now())
		}
		if want := []time.Duration{5, 10, 20, 20}; !slices.Equal(got, want) {
			t.Errorf("it rang at %v, want %v", got, want)
		}
		if late, again := inbox.TakeAlarmDelay(), inbox.TakeAlarmDelay(); late != 19 || again != 0 {
			t.Errorf("the last ring was %v late, and then %v", late, again)
		}
	})
}

func TestABatchThatLingersWakesTheLoopOnlyWhenItIsDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const delay = 5 * time.Millisecond
		s := newStop(t, 1<<20, 1, &PartitionConfig{BatchBytes: 1000, BatchBytesMax: 1 << 20, NoticeDelay: delay})
		p := s.partition(0)
		for _, c := range []struct {
			name   string
			append func()
			want   time.Duration
		}{
			{"the first batch", func() { s.add(p, 1) }, 0},
			{"a later batch", func() { s.add(p, 1) }, delay},
			{"a batch that becomes full", func() { s.add(p, 1); s.add(p, 1000) }, 0},
			{"a batch that a caller waits for", func() { s.add(p, 1); p.SkipLinger() }, 0},
		} {
			time.Sleep(time.Second)
			began := time.Now()
			s.Inbox.Park()
			c.append()
			<-s.Inbox.C()
			s.Inbox.Take(nil)
			_, fresh := p.TakeEvents(nil)
			if time.Since(began) != c.want || len(fresh) != 1 {
				t.Fatalf("%s: woken after %v with %d batches, want %v", c.name, time.Since(began), len(fresh), c.want)
			}
			p.CloseBatch(fresh[0], 1000)
		}
	})
}
