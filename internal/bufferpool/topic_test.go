package bufferpool

import (
	"testing"
	"testing/synctest"
	"time"
)

// takeAll takes memory for a topic until it gets none, and returns how much it got.
func takeAll(p *Pool, a *Account, t *Topic) (bytes int) {
	for p.TryGet(a, t, 1<<10, Class1K) != nil {
		bytes += 1 << 10
	}
	return bytes
}

func TestTopicsThatFillAnAccountLeaveRoomForTheNext(t *testing.T) {
	p := New(32<<20, Hooks{})
	p.SetAccounts([]int32{1, Callbacks, Spare})
	broker := p.Account(1)

	if got := takeAll(p, broker, new(Topic)); got < 27<<20 {
		t.Errorf("one topic got %d bytes, want 27 of the 32 MiB", got)
	}

	leastUpTo := map[int]int{1: 1800 << 10, 2: 180 << 10, 50: 5 << 10, 200: 2 << 10}
	for n := 1; n <= 200; n++ {
		got := takeAll(p, broker, new(Topic))
		if got < leastUpTo[n] {
			t.Errorf("after %d topics the next got %d bytes, want %d", n, got, leastUpTo[n])
		}
	}
}

func TestAWaiterOfAStuckTopicDoesNotHoldUpOtherTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(1<<20, Hooks{})
		defer p.Close()
		p.SetAccounts([]int32{1, Spare})
		broker := p.Account(1)

		stuck, healthy := new(Topic), new(Topic)
		takeAll(p, broker, stuck)
		go p.Get(t.Context(), broker, stuck, 1<<10, Class1K, time.Hour)
		synctest.Wait()

		first := p.TryGet(broker, healthy, 40<<10, Class64K)
		if first == nil {
			t.Fatal("no memory for the healthy topic")
		}
		time.AfterFunc(time.Second, func() { p.Put(first) })

		began := time.Now()
		if _, err := p.Get(t.Context(), broker, healthy, 40<<10, Class1K, time.Minute); err != nil || time.Since(began) != time.Second {
			t.Errorf("after %v: %v, want the memory that the topic has returned after a second", time.Since(began), err)
		}
	})
}
