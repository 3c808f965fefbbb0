package accumulator

import (
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// TestNoWakeUpIsLost has callers that append a record only after the loop has seen their previous one. If a wake-up were lost,
// the loop and all callers would sleep forever, which synctest reports as a deadlock.
func TestNoWakeUpIsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const callers, rounds = 8, 300
		s := newStop(t, 1<<20, 3, &PartitionConfig{BatchBytes: 200, BatchBytesMax: 300})
		seen := make([]chan struct{}, callers)
		var wg sync.WaitGroup
		for g := range callers {
			seen[g] = make(chan struct{}, 1)
			wg.Go(func() {
				for range rounds {
					_, err := s.Append(t.Context(), s.topic, entry(numbered(uint32(g), 50)), &AppendOptions{Partition: s.partition(g % 3), Wait: time.Second})
					if err != nil {
						t.Error(err)
						return
					}
					<-seen[g]
				}
			})
		}
		s.drain(callers*rounds, func(_ *Partition, value []byte) { seen[value[3]] <- struct{}{} })
		wg.Wait()
		s.empty()
	})
}

func TestPartitionIsInTheInboxOnce(t *testing.T) {
	s := newStop(t, 1<<20, 3, &PartitionConfig{BatchBytes: 100, BatchBytesMax: 1 << 20})
	a, b := s.partition(2), s.partition(0)
	s.add(a, 10)
	s.add(b, 10)
	s.add(a, 200) // the batch is full, and the partition is on the list already
	a.SkipLinger()
	taken := s.Inbox.Take(nil)
	if len(taken) != 2 || taken[0] != a || taken[1] != b || !s.Inbox.Empty() {
		t.Fatalf("took %d partitions", len(taken))
	}
	a.SkipLinger() // between Take and TakeEvents, so the partition need not come back
	if !s.Inbox.Empty() {
		t.Error("back in the inbox before its news were taken")
	}
	waiter, batches := a.TakeEvents(nil)
	if !waiter || len(batches) != 1 || !batches[0].Full.Load() {
		t.Errorf("waiter %v, %d batches", waiter, len(batches))
	}
	a.SkipLinger()
	if got := s.Inbox.Take(taken[:1]); len(got) != 2 || got[0] != a || got[1] != a {
		t.Error("Take does not append to what it is given")
	}
}

func TestInboxWakesAParkedLoopOnce(t *testing.T) {
	s := newStop(t, 1<<20, 2, &PartitionConfig{BatchBytes: 100, BatchBytesMax: 1 << 20})
	woken := func() bool {
		select {
		case <-s.Inbox.C():
			return true
		default:
			return false
		}
	}
	s.add(s.partition(0), 1)
	if woken() {
		t.Error("a running loop was woken")
	}
	s.Inbox.Park()
	s.Inbox.Wake()
	s.Inbox.Wake()
	if !woken() || woken() {
		t.Error("a parked loop is woken once")
	}
	s.Inbox.Park()
	s.Inbox.Unpark()
	s.add(s.partition(1), 1)
	if woken() {
		t.Error("a loop that runs again was woken")
	}
}

func TestTheSenderHearsOnceThatABatchHasTheSizeThatItNamed(t *testing.T) {
	s := newStop(t, 1<<20, 1, &PartitionConfig{BatchBytes: 300, BatchBytesMax: 1 << 20})
	p := s.partition(0)
	s.add(p, 100)
	_, batches := s.news(p)
	b := batches[0]
	check := func(when string, full, told bool) {
		t.Helper()
		if b.Full.Load() != full || s.Inbox.Empty() == told {
			t.Errorf("%s: full %v, news %v", when, b.Full.Load(), !s.Inbox.Empty())
		}
		s.news(p)
	}
	check("after one record", false, false)
	s.add(p, 200)
	check("at 300 bytes", true, true)
	s.add(p, 200)
	check("after that", true, false)
	p.SetFullBatchBytes(1000)
	check("when 1,000 bytes are wanted", false, false)
	s.add(p, 400)
	check("below 1,000 bytes", false, false)
	s.add(p, 400)
	check("above 1,000 bytes", true, true)
	p.SetFullBatchBytes(10_000)
	p.SetFullBatchBytes(400)
	check("when 400 bytes are enough", true, false)
	p.SetFullBatchBytes(10_000)
	s.close(p, b)
	check("closed", true, false)
}

// TestSetReadyAndAppendsMissNoFullBatch runs both concurrently. The one that comes second must notice that the batch is full.
func TestSetReadyAndAppendsMissNoFullBatch(t *testing.T) {
	for range 300 {
		s := newStop(t, 1<<20, 1, &PartitionConfig{BatchBytes: 1 << 19, BatchBytesMax: 1 << 20})
		p := s.partition(0)
		s.add(p, 10)
		_, batches := s.news(p)
		var both sync.WaitGroup
		both.Go(func() { p.SetFullBatchBytes(500) })
		both.Go(func() {
			for range 10 {
				s.Append(context.Background(), s.topic, entry(make([]byte, 100)), &AppendOptions{Partition: p})
			}
		})
		both.Wait()
		if !batches[0].Full.Load() {
			t.Fatal("nobody saw that the batch is full")
		}
	}
}

// TestWaiterBringsABatchThatIsNotAnnouncedYet: the second record raises no new signal, but the loop must get the batch with it.
// Otherwise the batch would linger for its whole time.
func TestWaiterBringsABatchThatIsNotAnnouncedYet(t *testing.T) {
	s := newStop(t, 1<<20, 1, &PartitionConfig{BatchBytes: 1000, BatchBytesMax: 1000})
	p := s.partition(0)
	s.add(p, 10)
	if _, err := s.Append(t.Context(), s.topic, entry(make([]byte, 10)), &AppendOptions{Partition: p, Waiter: true}); err != nil {
		t.Fatal(err)
	}
	if waiter, batches := s.news(p); !waiter || len(batches) != 1 {
		t.Errorf("waiter %v with %d batches", waiter, len(batches))
	}
}

// TestARecordThatBoardedIsNotMissed: if a signal is raised already, the caller relies on the partition being on the list.
func TestARecordThatBoardedIsNotMissed(t *testing.T) {
	s := newStop(t, 1<<20, 1, &PartitionConfig{BatchBytes: 1000, BatchBytesMax: 1000})
	p := s.partition(0)
	var all sync.WaitGroup
	var missed atomic.Int64
	for range 10_000 {
		for range 4 {
			all.Go(func() {
				s.Append(context.Background(), s.topic, entry(make([]byte, 10)), &AppendOptions{Partition: p})
				if s.Inbox.Empty() {
					missed.Add(1)
				}
			})
		}
		all.Wait()
		_, batches := s.news(p)
		for _, b := range batches {
			s.depart(p, b)
		}
	}
	if n := missed.Load(); n > 0 {
		t.Errorf("%d records boarded and the send loop could not know", n)
	}
}

func TestCloseBatchLeavesAnotherBatchAlone(t *testing.T) {
	s := newStop(t, 1<<20, 1, &PartitionConfig{BatchBytes: 1000, BatchBytesMax: 1000})
	p := s.partition(0)
	s.add(p, 10)
	if p.CloseBatch(recordbatch.New(), 1000); p.mu.open == nil {
		t.Error("closed a batch that was not meant")
	}
}

func TestLeaderSaysWhatKeepsItsPartitions(t *testing.T) {
	s := newStop(t, 1<<20, 1, &PartitionConfig{BatchBytes: 1000, BatchBytesMax: 1000})
	p := s.partition(0)
	var away, slow error
	leader := &Leader{Account: s.pool.Account(1), DownErr: func() error { return away }, SlowErr: func() error { return slow }}
	if p.DelayReason() != nil || p.StalledSince() != 0 {
		t.Error("trouble from the start")
	}
	p.SetLeader(leader)
	leader.SetStalled(3 * time.Second)
	if p.StalledSince() != 3*time.Second || p.BufferAccount() != leader.Account {
		t.Error("the leader's state does not show")
	}
	refused := errors.New("refused")
	p.SetLastError(nil)
	for _, step := range []struct {
		do   func()
		want error
	}{
		{func() {}, nil},
		{func() { slow = errors.New("slow") }, errors.New("slow")},
		{func() { p.SetLastError(refused) }, refused},
		{func() { away = errors.New("away") }, errors.New("away")},
		{func() { away = nil }, refused},
		{func() { p.SetLastError(nil) }, errors.New("slow")},
	} {
		step.do()
		if got := p.DelayReason(); (got == nil) != (step.want == nil) || (got != nil && got.Error() != step.want.Error()) {
			t.Errorf("trouble %v, want %v", got, step.want)
		}
	}
}

func TestClockCountsFromItsStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStop(t, 1<<20, 1, &PartitionConfig{})
		time.Sleep(5 * time.Second)
		if s.Clock.Now() != 5*time.Second {
			t.Errorf("now %v", s.Clock.Now())
		}
	})
}

func TestTheClockTicksAfterABurstAndElseIsExact(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := NewClock()
		exact := func() int64 { return time.Now().UnixMilli() }
		ticking := func() bool { return c.coarse.Load() != 0 }
		for range 3 {
			if c.Millis() != exact() || ticking() {
				t.Error("an idle clock is not exact")
			}
			time.Sleep(7 * time.Millisecond)
		}
		burst := func() {
			for range burstReadings + 1 {
				c.Millis()
			}
			if !ticking() {
				t.Error("a burst does not start the ticking")
			}
		}
		burst()
		for began := time.Now(); time.Since(began) < 2*burstTicks*clockTick; time.Sleep(300 * time.Microsecond) {
			if late := exact() - c.Millis(); late < 0 || late > 1 || ticking() != (time.Since(began) < burstTicks*clockTick) {
				t.Fatalf("after %v: %d ms late, ticking %v", time.Since(began), late, ticking())
			}
		}
		time.Sleep(clockTick)
		burst()
		time.Sleep(3 * clockTick)
		if ticking() || c.Millis() != exact() {
			t.Error("it ticks on although nobody asks")
		}
		burst()
		time.Sleep(clockTick / 2)
		c.Stop()
		if c.startTicking(); ticking() || c.Millis() != exact() {
			t.Error("a stopped clock is not exact")
		}
	})
}

func TestSuccessIsNotedWithoutAnAllocation(t *testing.T) {
	p := newStop(t, 1<<20, 1, &PartitionConfig{BatchBytes: 1000, BatchBytesMax: 1 << 20}).partition(0)
	if allocations := testing.AllocsPerRun(100, func() { p.SetLastError(nil) }); allocations != 0 {
		t.Errorf("%v allocations, once a batch", allocations)
	}
	p.SetLastError(ErrFull)
	if err := p.DelayReason(); err != ErrFull {
		t.Errorf("trouble: %v", err)
	}
	if p.SetLastError(nil); p.DelayReason() != nil {
		t.Errorf("trouble: %v", p.DelayReason())
	}
}

func TestAHashsPartitionIsItsRemainder(t *testing.T) {
	for _, count := range []int{1, 2, 3, 6, 7, 64, 1000, 9973} {
		s := newStop(t, 1<<20, count, &PartitionConfig{BatchBytes: 200, BatchBytesMax: 300})
		for _, hash := range []uint32{0, 1, 2, 5, 6, 999, 1 << 30, math.MaxInt32 - 1, math.MaxInt32} {
			for near := range uint32(3) {
				h := hash + near*uint32(count)
				if got, want := s.topic.PartitionForHash(h).Number, int32(h%uint32(count)); got != want {
					t.Errorf("%d partitions: hash %d goes to %d, wanted %d", count, h, got, want)
				}
			}
		}
	}
}
