// Package credential keeps a token, a password or an access key between logins, and renews it.
//
// Invariants:
//
//  1. Only a login begins a renewal, and one renewal runs at a time. So a hundred connections need one token.
//  2. A credential is renewed after four fifths of its life. That renewal may outlive its login. While it runs, and if it fails, the
//     credential stays in use until it expires.
//  3. A credential that a server has rejected is renewed, whatever its expiry says.
package credential

import (
	"context"
	"sync/atomic"
	"time"
)

const (
	// renewalFactor is the default of Java's sasl.login.refresh.window.factor.
	renewalFactor = 0.8
	// unknownLifeReuse is the time after which a credential without an expiry is renewed.
	unknownLifeReuse = time.Minute
	// rejectedReuse keeps a server that rejects every login from causing a renewal for each connection.
	rejectedReuse = time.Second
	// earlyRenewalWait is how long logins wait for the renewal of a credential that is still valid.
	earlyRenewalWait = time.Second
	// earlyRenewalTimeout ends that renewal if the source hangs. It is the default of socket.connection.setup.timeout.max.ms.
	earlyRenewalTimeout = 30 * time.Second
	// loginTime is the rest of its life that a credential needs to reach a server.
	loginTime = time.Second
	// earlyRenewalBackoff is the pause after a failed renewal of a credential that is still valid.
	earlyRenewalBackoff = 10 * time.Second
)

// Source returns a new credential and its expiry, which is zero if it is unknown.
type Source[T any] func(ctx context.Context) (value T, expires time.Time, err error)

// Cache holds the current credential of a Source. It is safe for concurrent use.
type Cache[T any] struct {
	source Source[T]
	// renewing is held during Get. It is a channel, not a mutex, because waiting must end with a context.
	renewing chan struct{}
	current  atomic.Pointer[entry[T]]
	// background is the last early renewal, or nil.
	background atomic.Pointer[renewal]
}

// entry is one credential. Its times are wall clock times, because the monotonic clock stops while the machine is suspended.
type entry[T any] struct {
	value    T
	obtained time.Time
	renewAt  time.Time
	expires  time.Time
	used     atomic.Bool
	rejected atomic.Bool
	// early is the last renewal that began while the credential was valid, or nil. Cache.renewing guards it.
	early *renewal
}

// renewal is a call of the Source in the background.
type renewal struct {
	began time.Time
	// ended is set before done is closed.
	ended  time.Time
	done   chan struct{}
	cancel context.CancelFunc
}

// NewCache returns an empty Cache.
func NewCache[T any](source Source[T]) *Cache[T] {
	return &Cache[T]{source: source, renewing: make(chan struct{}, 1)}
}

// Get returns the credential for a login. It blocks while the credential is renewed, until ctx ends.
func (c *Cache[T]) Get(ctx context.Context) (value T, err error) {
	select {
	case c.renewing <- struct{}{}:
		defer func() { <-c.renewing }()
	case <-ctx.Done():
		return value, context.Cause(ctx)
	}

	if err := c.update(ctx); err != nil {
		return value, err
	}
	e := c.current.Load()
	e.used.Store(true)
	return e.value, nil
}

// update returns nil when the current credential is fit for a login.
func (c *Cache[T]) update(ctx context.Context) error {
	old := c.current.Load()
	switch {
	case old == nil:
		return c.renew(ctx)
	case !old.isDue():
		return nil
	case old.isValid() && old.early.mayBeRepeated():
		old.early = c.renewInBackground(ctx)
	}

	if err := old.awaitRenewal(ctx); err != nil {
		return err
	}
	if renewed := c.current.Load() != old; renewed || old.isValid() {
		return nil
	}
	return c.renew(ctx)
}

// renewInBackground begins a renewal that does not end with ctx. If it fails, the renewal after the expiry reports the error.
func (c *Cache[T]) renewInBackground(ctx context.Context) *renewal {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), earlyRenewalTimeout)
	r := &renewal{began: now(), done: make(chan struct{}), cancel: cancel}
	c.background.Store(r)

	go func() {
		defer cancel()
		defer func() {
			_ = recover() // the source may be the application's, and only a login can report its panic
			r.ended = now()
			close(r.done)
		}()
		_ = c.renew(ctx)
	}()
	return r
}

// StopRenewal cancels an early renewal that still runs, and waits a moment for its end. The cache stays usable.
func (c *Cache[T]) StopRenewal() {
	r := c.background.Load()
	if r == nil {
		return
	}

	r.cancel()
	select {
	case <-r.done:
	case <-time.After(earlyRenewalWait):
	}
}

// mayBeRepeated reports whether the next early renewal may begin. r may be nil.
func (r *renewal) mayBeRepeated() bool {
	if r == nil {
		return true
	}
	select {
	case <-r.done:
		return now().Sub(r.ended) >= earlyRenewalBackoff
	default:
		return false
	}
}

// awaitRenewal waits for the early renewal, if one runs: briefly if e can serve a login, and else until it ends.
func (e *entry[T]) awaitRenewal(ctx context.Context) error {
	if e.early == nil {
		return nil
	}

	patience := time.After(e.early.began.Add(earlyRenewalWait).Sub(now()))
	for {
		select {
		case <-e.early.done:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-patience:
			if e.isValid() && !e.expiresWithin(loginTime) {
				return nil
			}
		}
	}
}

// Reject records that a server has rejected the credential. It reports whether the next Get renews it. That is not so if it is new.
func (c *Cache[T]) Reject() (renews bool) {
	e := c.current.Load()
	if e == nil || !e.used.Load() { // the server has seen the one before
		return true
	}
	e.rejected.Store(true)
	return !e.isNew()
}

func (c *Cache[T]) renew(ctx context.Context) error {
	value, expires, err := c.source(ctx)
	if err != nil {
		return err
	}

	e := &entry[T]{value: value, obtained: now(), expires: expires}
	reuse := unknownLifeReuse
	if !expires.IsZero() {
		reuse = time.Duration(renewalFactor * float64(expires.Sub(e.obtained)))
	}
	e.renewAt = e.obtained.Add(reuse)
	c.current.Store(e)
	return nil
}

func (e *entry[T]) isDue() bool {
	if e.rejected.Load() && !e.isNew() {
		return true
	}
	return e.hasExpired() || !now().Before(e.renewAt)
}

func (e *entry[T]) isNew() bool { return now().Sub(e.obtained) < rejectedReuse }

func (e *entry[T]) isValid() bool { return !e.rejected.Load() && !e.hasExpired() }

func (e *entry[T]) hasExpired() bool { return e.expiresWithin(0) }

func (e *entry[T]) expiresWithin(d time.Duration) bool {
	return !e.expires.IsZero() && !now().Add(d).Before(e.expires)
}

func now() time.Time { return time.Now().Round(0) }
