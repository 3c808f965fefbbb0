package registry

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"
)

// errorTTL is how long an error is returned for a lookup before the registry is asked again.
const errorTTL = time.Second

// lookupResult is the registry's response to a lookup. Only stale changes after it is made.
type lookupResult struct {
	schema *Schema
	err    error
	stale  atomic.Bool
}

// cacheEntry is one request to the registry. Client.cache has it by its key.
type cacheEntry struct {
	result   *lookupResult // the last one, or nil
	inFlight *pendingLookup
}

// pendingLookup is a lookup in flight.
type pendingLookup struct {
	done   chan struct{} // closed when result is set
	result *lookupResult
}

// lookupFunc sends a lookup to the registry.
type lookupFunc func(context.Context) (*Schema, error)

// cachedLookup returns the response to a lookup. The lookup is sent once, however many goroutines wait for its response. If the known
// response is stale, it returns it at once and the lookup is sent again in the background.
func (c *Client) cachedLookup(ctx context.Context, key string, ttl time.Duration, find lookupFunc) (*lookupResult, error) {
	c.mu.Lock()
	q := c.cache[key]
	if q == nil {
		q = new(cacheEntry)
		c.cache[key] = q
	}
	known := q.result
	if known != nil && !known.stale.Load() {
		c.mu.Unlock()
		return known, known.err
	}
	out := q.inFlight
	if out == nil {
		out = &pendingLookup{done: make(chan struct{})}
		q.inFlight = out
		go c.runLookup(context.WithoutCancel(ctx), key, ttl, find)
	}
	c.mu.Unlock()
	if known != nil && known.err == nil {
		return known, nil
	}
	select {
	case <-out.done:
		return out.result, out.result.err
	case <-ctx.Done():
		return nil, c.canceledError(key, context.Cause(ctx))
	}
}

// runLookup runs a lookup for all waiters. It does not run in a waiter's goroutine or with its context, so a waiter that gives
// up does not affect the others.
func (c *Client) runLookup(ctx context.Context, key string, ttl time.Duration, find lookupFunc) {
	ctx, cancel := context.WithTimeout(ctx, c.config.Timeout)
	defer cancel()
	found := new(lookupResult)
	found.schema, found.err = find(ctx)
	if found.err != nil {
		found.err = fmt.Errorf("%s: %w", displayKey(key), found.err)
		ttl = errorTTL
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	q := c.cache[key]
	out := q.inFlight
	q.inFlight = nil
	switch {
	case found.err != nil && q.result != nil && q.result.err == nil:
		found = q.result // the registry cannot be reached, or rejects access for a while: its last response is still used
		found.stale.Store(false)
		ttl = errorTTL
	case found.err == nil && q.result != nil && q.result.err == nil && found.schema.equal(q.result.schema):
		found = q.result // serializers keep what they derived from it
		found.stale.Store(false)
	}
	q.result, out.result = found, found
	close(out.done)
	if ttl > 0 {
		time.AfterFunc(ttl, func() { c.expireCacheEntry(key, found) })
	}
}

// replaceCached makes s the response to a lookup, without expiry. It reports whether that was the response already.
func (c *Client) replaceCached(key string, s *Schema) (unchanged bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	q := c.cache[key]
	if q == nil {
		q = new(cacheEntry)
		c.cache[key] = q
	}

	if known := q.result; known != nil {
		if known.err == nil && s.equal(known.schema) {
			return true
		}
		known.stale.Store(true)
	}
	q.result = &lookupResult{schema: s}
	return false
}

// expireCacheEntry makes a response stale. An error is removed together with its cache entry, so that lookups that were caused by invalid
// input do not accumulate.
func (c *Client) expireCacheEntry(key string, a *lookupResult) {
	a.stale.Store(true)
	c.mu.Lock()
	defer c.mu.Unlock()
	if q := c.cache[key]; a.err != nil && q != nil && q.result == a && q.inFlight == nil {
		delete(c.cache, key)
	}
}

// equal reports whether the registry returned the same schema as before.
func (s *Schema) equal(before *Schema) bool {
	return s.ID == before.ID && s.Version == before.Version && s.Subject == before.Subject && s.Text == before.Text &&
		s.contract == before.contract
}
