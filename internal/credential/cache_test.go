package credential

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// counter is a Source whose credentials are 1, 2, 3 and so on.
type counter struct {
	life  time.Duration // 0 if it is unknown
	calls int
	down  bool
	hangs bool
	takes time.Duration
}

var errDown = errors.New("the source is down")

func (c *counter) next(ctx context.Context) (value int, expires time.Time, err error) {
	c.calls++
	select {
	case <-time.After(c.takes):
	case <-ctx.Done():
		return 0, expires, ctx.Err()
	}

	switch {
	case c.hangs:
		<-ctx.Done()
		return 0, expires, ctx.Err()
	case c.down:
		return 0, expires, errDown
	case c.life > 0:
		expires = time.Now().Add(c.life)
	}
	return c.calls, expires, nil
}

// expect checks the credential after a pause.
func expect(t *testing.T, cache *Cache[int], pause time.Duration, want int) {
	t.Helper()
	time.Sleep(pause)
	if got, err := cache.Get(t.Context()); got != want || err != nil {
		t.Fatalf("after %v: credential %d, %v, want %d", pause, got, err, want)
	}
}

func TestACredentialIsRenewedBeforeItExpires(t *testing.T) {
	for life, reuse := range map[time.Duration]time.Duration{time.Hour: 48 * time.Minute, 0: time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			cache := NewCache((&counter{life: life}).next)
			expect(t, cache, 0, 1)
			expect(t, cache, reuse-time.Second, 1)
			expect(t, cache, time.Second, 2)
		})
	}
}

func TestARejectedCredentialIsRenewedOnceASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := &counter{life: time.Hour}
		cache := NewCache(source.next)
		expect(t, cache, 0, 1)
		cache.Reject()
		expect(t, cache, 0, 1)
		expect(t, cache, time.Second, 2)
		expect(t, cache, time.Minute, 2)

		cache.Reject()
		source.down = true
		if _, err := cache.Get(t.Context()); !errors.Is(err, errDown) {
			t.Errorf("got %v instead of the source's error", err)
		}
	})
}

func TestACredentialOutlastsAnOutageOfItsSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := &counter{life: 1000 * time.Second}
		cache := NewCache(source.next)
		expect(t, cache, 0, 1)

		source.hangs = true
		expect(t, cache, 800*time.Second, 1)
		expect(t, cache, time.Second, 1)
		synctest.Wait()
		if source.calls != 2 {
			t.Errorf("%d calls: each login waits for the source", source.calls)
		}

		time.Sleep(earlyRenewalTimeout)
		synctest.Wait()
		source.hangs, source.down = false, true
		expect(t, cache, 164*time.Second, 1)
		time.Sleep(4 * time.Second)
		if _, err := cache.Get(t.Context()); !errors.Is(err, errDown) {
			t.Errorf("after the expiry: %v", err)
		}
	})
}

func TestASlowRenewalOutlivesItsLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cache := NewCache((&counter{life: 40 * time.Second, takes: 6 * time.Second}).next)
		expect(t, cache, 0, 1)
		time.Sleep(32 * time.Second)

		login, end := context.WithTimeout(t.Context(), 2*time.Second)
		got, err := cache.Get(login)
		end()
		if got != 1 || err != nil {
			t.Fatalf("during the renewal: credential %d, %v", got, err)
		}

		time.Sleep(5500 * time.Millisecond)
		if renews := cache.Reject(); !renews {
			t.Error("the rejection of the old credential counts for the new one")
		}
		expect(t, cache, time.Second, 2)

		expect(t, cache, 35*time.Second, 2)
		expect(t, cache, 2*time.Second, 3) // too little is left of 2, so the login waits
	})
}
