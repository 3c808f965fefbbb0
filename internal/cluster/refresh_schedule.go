package cluster

import (
	"errors"
	"fmt"
	"maps"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// topicState is the manager's state of a topic in use, besides its snapshot. It is guarded by Manager.mu, except for used.
type topicState struct {
	// used is when the topic was last used, in nanoseconds since the manager was made. The topic's snapshots share it.
	used *atomic.Int64
	// waiters is the number of WaitForTopic calls that wait for this topic, and latest is the last of them. awaitedSince is since when at
	// least one caller has waited; a caller that retries at once does not reset it. leftAt is when the last waiter gave up.
	waiters      int
	latest       *waiter
	awaitedSince time.Time
	leftAt       time.Time
	// tries is the number of responses in a row that did not help: errors, and responses without changes after an error.
	tries int
	// retryAt is when the topic may be requested again.
	retryAt time.Time
	// responses is the number of responses about the topic. The last one came at respondedAt from the broker at from, with code.
	responses   int
	respondedAt time.Time
	from        string
	code        int16
	// noGrowthWaitUntil is the time before which no caller waits for more partitions, because another one did so without success.
	noGrowthWaitUntil time.Time
	// wantedSince is when callers began to wait for the topic. It is reset when the topic is known and when a wait has failed.
	// missingSince is when the first of the last responses in a row came that did not know the topic.
	wantedSince  time.Time
	missingSince time.Time
}

// refreshReason is why a topic must be requested.
type refreshReason struct {
	// byError is set if the reason is an error. A response to a request that was sent before the error does not settle it.
	byError bool
	// create is set if records wait for the topic, so that it may be created. Without it, a missing topic may have been deleted
	// on purpose.
	create bool
}

// merge returns the combination of both demands.
func (d refreshReason) merge(other refreshReason) refreshReason {
	return refreshReason{byError: d.byError || other.byError, create: d.create || other.create}
}

// nextRequest returns the next request, or when to call it again.
func (m *Manager) nextRequest(now time.Time) (q *metadataRequest, _ time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	q, m.mu.planAt = m.nextRequestLocked(now)
	return q, m.mu.planAt
}

func (m *Manager) nextRequestLocked(now time.Time) (*metadataRequest, time.Time) {
	if m.run.failures > 0 && now.Before(m.run.retryAt) {
		return nil, m.run.retryAt
	}
	m.dropStaleAutoCreatesLocked()
	q := &metadataRequest{topics: make(map[string]struct{}), sentAt: now}
	if !now.Before(m.mu.fullAt) {
		m.requestAllTopicsLocked(q, now)
		return q, time.Time{}
	}
	at := m.mu.fullAt
	for name, d := range m.mu.pending {
		in := m.mu.topics[name]
		switch {
		case now.Before(in.retryAt):
			at = earlier(at, in.retryAt)
			continue
		case d.create && !q.create: // topics that may be created are requested first, in a request of their own
			q.create = true
			clear(q.topics)
		case !d.create && q.create:
			continue
		}
		q.topics[name] = struct{}{}
	}
	if len(q.topics) == 0 {
		return nil, at
	}
	for name := range q.topics {
		delete(m.mu.pending, name)
	}
	return q, time.Time{}
}

// dropStaleAutoCreatesLocked withdraws the permission to create a topic that has become usable. A caller may have missed the topic
// just before its response was published, and no record waits for it any more.
func (m *Manager) dropStaleAutoCreatesLocked() {
	topics := &m.snapshot.Load().Topics
	for name, d := range m.mu.pending {
		if t := topics.Get(name); d.create && !d.byError && t != nil && t.Usable() && m.mu.topics[name].waiters == 0 {
			m.mu.pending[name] = refreshReason{}
		}
	}
}

// requestAllTopicsLocked makes the request one for all topics in use. It allows the creation of topics only if records wait for all of
// them. Otherwise, the topics that records wait for stay pending, in case they are missing.
func (m *Manager) requestAllTopicsLocked(q *metadataRequest, now time.Time) {
	q.full, q.create = true, true
	m.forgetIdleLocked(now)
	for name := range m.mu.topics {
		q.topics[name] = struct{}{}
		q.create = q.create && m.mu.pending[name].create
	}
	for name, d := range m.mu.pending {
		if d.create && !q.create {
			m.mu.pending[name] = refreshReason{create: true}
		} else {
			delete(m.mu.pending, name)
		}
	}
	m.mu.fullAt = now.Add(m.jittered(m.config.MaxAge))
}

// forgetIdleLocked drops the topics that were not used for MaxIdle. Their snapshots are removed with the next response.
func (m *Manager) forgetIdleLocked(now time.Time) {
	oldest := int64(now.Sub(m.started) - m.config.MaxIdle)
	before := len(m.mu.topics)
	for name, in := range m.mu.topics {
		if in.waiters == 0 && in.used.Load() < oldest {
			delete(m.mu.topics, name)
			delete(m.mu.pending, name)
		}
	}
	if len(m.mu.topics) < before/2 { // maps do not shrink
		m.mu.topics, m.mu.pending = maps.Collect(maps.All(m.mu.topics)), maps.Collect(maps.All(m.mu.pending))
	}
}

// handleFailure schedules the next attempt after a request without a valid response.
func (m *Manager) handleFailure(r metadataResult) {
	now := time.Now()
	run := &m.run
	if run.failures == 0 {
		run.failingSince = r.request.sentAt
	}
	run.failures++
	run.retryAt = now.Add(m.backoff(r.err, run.failures))
	m.maybeRebootstrap(now, r.err)

	m.mu.Lock()
	m.mu.stats.Failures++
	// Services also reject good credentials when their rate of logins is exceeded, so these get a second attempt.
	m.mu.authFailed = broker.IsPermanent(r.err) && (broker.IsPermanent(m.mu.lastErr) || !errors.Is(r.err, kerr.SaslAuthenticationFailed))
	m.mu.lastErr = r.err
	if r.request.full {
		m.mu.fullAt = time.Time{}
	}
	for name := range r.request.topics {
		if _, ok := m.mu.topics[name]; ok {
			m.mu.pending[name] = m.mu.pending[name].merge(refreshReason{byError: true, create: r.request.create})
		}
	}
	m.notifyWaitersLocked()
	m.mu.Unlock()
	if n := run.failures; n&(n-1) == 0 {
		m.config.Logger.Warn("metadata request failed", "failures", n, "retry_in", run.retryAt.Sub(now), "error", r.err)
	}
}

// backoff returns the backoff after the given number of failures. If the brokers refuse to authenticate this client, it is longer,
// so that the account is not locked and the brokers' logs do not fill up. Nobody waits for the response in this case.
func (m *Manager) backoff(err error, failures int) time.Duration {
	pause := m.config.Retry.After(failures, m.config.Random.Float64())
	if broker.IsPermanent(err) {
		pause = max(pause, min(authBackoffMin<<min(failures-1, 10), authBackoffMax))
	}
	return pause
}

// The minimum backoff doubles from authBackoffMin to authBackoffMax if the brokers refuse to authenticate this client.
const (
	authBackoffMin = time.Second
	authBackoffMax = 10 * time.Second
)

// maybeRebootstrap returns to the bootstrap list if a broker demands it, or if requests have failed for RebootstrapTrigger.
func (m *Manager) maybeRebootstrap(now time.Time, err error) {
	lastErr := now.Sub(m.run.failingSince)
	switch {
	case errors.Is(err, kerr.RebootstrapRequired):
		// Rebootstrapping solves the problem, so there is no backoff. But that applies only once in a row.
		if m.run.failures == 1 {
			m.run.retryAt = now
		}
		m.client.Rebootstrap("a broker requested it")
	case lastErr >= m.config.RebootstrapTrigger:
		m.run.failingSince = now
		m.client.Rebootstrap(fmt.Sprintf("no metadata for %v", lastErr.Round(time.Millisecond)))
	}
}

// handleResponse merges a valid response into the snapshot and publishes it.
func (m *Manager) handleResponse(r metadataResult) {
	rebootstraps := m.client.RebootstrapCount()
	reset := rebootstraps != m.run.rebootstraps
	m.run.rebootstraps = rebootstraps
	m.run.failures = 0

	m.mu.Lock()
	previous := m.snapshot.Load()
	var forget []string
	if r.request.full {
		for name := range previous.Topics.All() {
			if m.mu.topics[name] == nil {
				forget = append(forget, name)
			}
		}
	}
	for name, t := range r.response.topics {
		if in := m.mu.topics[name]; in != nil {
			t.lastUsed = in.used
		} else {
			delete(r.response.topics, name)
		}
	}
	next, ch := previous.merge(r.response, reset, forget)
	m.recordResponsesLocked(r, next, ch)
	m.recordFullRefreshLocked(r.request, ch)
	m.mu.lastErr = nil
	m.mu.stats.Refreshes++
	m.mu.Unlock()

	m.client.SetBrokers(next.addresses())
	m.publish(previous, next, ch)
	m.logChanges(r, previous, next, ch)
}

// recordResponsesLocked updates the state of all requested topics, including when they may be requested again.
func (m *Manager) recordResponsesLocked(r metadataResult, next *Snapshot, ch metadataDiff) {
	now := time.Now()
	m.mu.respondedAt = now
	changed := make(map[string]bool, len(ch.topics))
	for _, name := range ch.topics {
		changed[name] = true
	}
	jitter := m.config.Random.Float64() // the same for all, so that topics which wait for the same broker stay in one request
	for name := range r.request.topics {
		in := m.mu.topics[name]
		if in == nil {
			continue
		}
		reported := r.response.topics[name]
		healthy := reported != nil && reported.Code == 0
		switch {
		case healthy && changed[name]:
			in.tries = 0
		case !healthy || !r.request.full:
			in.tries++
		}
		in.retryAt = now.Add(m.config.Retry.After(max(1, in.tries), jitter))
		if reported != nil {
			in.recordResponse(now, r.from, reported.Code)
		}
		if changed[name] {
			in.noGrowthWaitUntil = time.Time{}
		}
		d, pending := m.mu.pending[name]
		switch t := next.Topics.Get(name); {
		case reported != nil && needsRecheck(reported.Code, t):
			m.mu.pending[name] = d
		case pending && !d.byError && t != nil && t.Usable():
			delete(m.mu.pending, name)
		}
	}
}

// recordResponse records a response about the topic.
func (in *topicState) recordResponse(now time.Time, from string, code int16) {
	switch {
	case code != kerr.UnknownTopicOrPartition.Code:
		in.missingSince, in.wantedSince = time.Time{}, time.Time{}
	case in.missingSince.IsZero() || now.Sub(in.respondedAt) > missingResetAfter:
		in.missingSince = now
	}
	in.responses++
	in.respondedAt, in.from, in.code = now, from, code
}

// needsRecheck reports whether the topic should be requested again even if nobody waits for it, because it is just being created or a
// known topic seems to be deleted.
func needsRecheck(code int16, t *Topic) bool {
	return code == kerr.LeaderNotAvailable.Code || code == kerr.UnknownTopicOrPartition.Code && len(t.Partitions) > 0
}

// recordFullRefreshLocked sets when errors may cause the next full request.
func (m *Manager) recordFullRefreshLocked(q *metadataRequest, ch metadataDiff) {
	if !q.full {
		return
	}
	if m.mu.fullTries++; ch.differs {
		m.mu.fullTries = 0
	}
	m.mu.fullRetryAt = m.mu.respondedAt.Add(m.config.Retry.After(max(1, m.mu.fullTries), m.config.Random.Float64()))
	if m.mu.fullAt.Before(m.mu.fullRetryAt) {
		m.mu.fullAt = m.mu.fullRetryAt
	}
}

// applyHints applies the hints that have come.
func (m *Manager) applyHints() {
	m.mu.Lock()
	if len(m.mu.hints) == 0 {
		m.mu.Unlock()
		return
	}
	hints := m.mu.hints
	m.mu.hints = make(map[broker.TopicPartition]LeaderHint)
	m.mu.Unlock()
	previous := m.snapshot.Load()
	next, ch := previous.applyHints(hints)
	m.client.SetBrokers(next.addresses())
	m.publish(previous, next, ch)
}

// publish publishes a new snapshot and wakes all waiters. It wakes them even if the snapshot is the old one, because they may wait
// for an error.
func (m *Manager) publish(previous, next *Snapshot, ch metadataDiff) {
	if ch.differs {
		m.snapshot.Store(next)
	}
	m.mu.Lock()
	m.mu.ready = true // not before the snapshot, which callers of WaitReady read next
	m.mu.stats.PartitionsAdded += uint64(ch.partitionsAdded)
	m.mu.stats.LeaderChanges += uint64(ch.leaderChanges)
	m.notifyWaitersLocked()
	m.mu.Unlock()
	if ch.differs && m.config.OnUpdate != nil {
		m.config.OnUpdate(previous, next, ch.topics)
	}
}

// notifyWaitersLocked wakes all waiters.
func (m *Manager) notifyWaitersLocked() {
	close(m.mu.updated)
	m.mu.updated = make(chan struct{})
}

// logChanges logs the changes that matter to operators.
func (m *Manager) logChanges(r metadataResult, previous, next *Snapshot, ch metadataDiff) {
	logger := m.config.Logger
	if previous.ClusterID != "" && previous.ClusterID != next.ClusterID {
		logger.Warn("the brokers now belong to a different cluster", "was", previous.ClusterID, "is", next.ClusterID)
	}
	for _, g := range ch.grown {
		logger.Info("partitions were added to the topic; keys move to other partitions", "topic", g.topic, "from", g.from, "to", g.to)
	}
	for _, name := range ch.recreated {
		logger.Warn("topic was deleted and recreated", "topic", name)
	}
	for _, name := range ch.vanished {
		logger.Warn("topic no longer exists", "topic", name)
	}
	if r.response.skipped > 0 {
		logger.Warn("metadata response is partly invalid; ignoring that part", "from", r.from,
			"parts", r.response.skipped, "first", r.response.skipReasons)
	}
}

// earlier returns the earlier of two times.
func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}
