// Package credential keeps a token, a password or an access key between logins, and renews it.
//
// Invariants:
//
//  1. Nothing runs in the background. The login that finds the credential due renews it, and other logins wait for that. So a
//     hundred connections need one token.
//  2. A credential is renewed after four fifths of its life. If that fails, it stays in use until it expires.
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
	// earlyRenewalTimeout leaves a login the time to use the old credential, if the source hangs.
	earlyRenewalTimeout = 5 * time.Second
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
}

// entry is one credential. Its times are wall clock times, because the monotonic clock stops while the machine is suspended.
type entry[T any] struct {
	value    T
	obtained time.Time
	renewAt  time.Time
	expires  time.Time
	rejected atomic.Bool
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

	old := c.current.Load()
	switch {
	case old == nil:
		return c.renew(ctx)
	case !old.isDue():
		return old.value, nil
	case !old.isValid():
		return c.renew(ctx)
	}

	ctx, cancel := context.WithTimeout(ctx, earlyRenewalTimeout)
	defer cancel()
	value, err = c.renew(ctx)
	if err != nil && old.isValid() {
		old.renewAt = now().Add(earlyRenewalBackoff)
		return old.value, nil
	}
	return value, err
}

// Reject records that a server has rejected the credential. It reports whether the next Get renews it. That is not so if it is new.
func (c *Cache[T]) Reject() (renews bool) {
	e := c.current.Load()
	if e == nil {
		return true
	}
	e.rejected.Store(true)
	return !e.isNew()
}

func (c *Cache[T]) renew(ctx context.Context) (T, error) {
	value, expires, err := c.source(ctx)
	if err != nil {
		return value, err
	}

	e := &entry[T]{value: value, obtained: now(), expires: expires}
	reuse := unknownLifeReuse
	if !expires.IsZero() {
		reuse = time.Duration(renewalFactor * float64(expires.Sub(e.obtained)))
	}
	e.renewAt = e.obtained.Add(reuse)
	c.current.Store(e)
	return value, nil
}

func (e *entry[T]) isDue() bool {
	if e.rejected.Load() && !e.isNew() {
		return true
	}
	return e.hasExpired() || !now().Before(e.renewAt)
}

func (e *entry[T]) isNew() bool { return now().Sub(e.obtained) < rejectedReuse }

func (e *entry[T]) isValid() bool { return !e.rejected.Load() && !e.hasExpired() }

func (e *entry[T]) hasExpired() bool { return !e.expires.IsZero() && !now().Before(e.expires) }

func now() time.Time { return time.Now().Round(0) }
