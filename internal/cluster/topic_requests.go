package cluster

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// AddTopic declares that records are or will be written to a topic, so that the topic is not dropped. If the topic is not usable,
// AddTopic starts its look-up: at once for a new topic, otherwise after the backoff that follows from the last response. Brokers may
// then create the topic. AddTopic never blocks. For a usable topic it costs a map look-up and, once a second, a write. It should be
// called now and then while the topic is in use.
func (m *Manager) AddTopic(topic string) {
	if t := m.snapshot.Load().Topics.Get(topic); t != nil {
		t.touch(time.Since(m.started))
		if t.Usable() {
			return
		}
	}
	m.mu.Lock()
	m.addPendingLocked(topic, refreshReason{create: true})
	m.mu.Unlock()
}

// Refresh requests topics again because of an error that holds up their records: a broker does not lead or does not know a
// partition. Calls are collected into one request, which waits for the backoff after the topic's last response. The backoff grows
// while responses bring nothing new. Refresh never blocks and counts as a use of the topics.
func (m *Manager) Refresh(topics ...string) {
	m.mu.Lock()
	for _, topic := range topics {
		m.addPendingLocked(topic, refreshReason{byError: true, create: true})
	}
	m.mu.Unlock()
}

// RefreshNow requests all topics again, after the backoff of the last full request, because a connection was lost and any
// partition may have moved. reason is for the log. It never blocks.
func (m *Manager) RefreshNow(reason string) {
	now := time.Now()
	m.mu.Lock()
	at := m.mu.fullRetryAt
	if now.After(at.Add(m.config.Retry.Max)) {
		m.mu.fullTries = 0
	}
	if at.Before(now) {
		at = now
	}
	m.mu.fullAt = earlier(m.mu.fullAt, at)
	m.mu.Unlock()
	m.config.Logger.Debug("metadata refresh", "reason", reason)
	m.wakeLoop()
}

// AddLeaderHint adds a broker's hint about a partition's new leader. It never blocks. The snapshot is updated soon after.
func (m *Manager) AddLeaderHint(h LeaderHint) {
	key := broker.TopicPartition{Topic: h.Topic, Partition: h.Partition}
	m.mu.Lock()
	if held, ok := m.mu.hints[key]; !ok || held.LeaderEpoch < h.LeaderEpoch {
		m.mu.hints[key] = h
	}
	m.mu.Unlock()
	m.wakeLoop()
}

// addPendingLocked adds a topic to the next request, and wakes Run if that request is now due earlier.
func (m *Manager) addPendingLocked(topic string, d refreshReason) *topicState {
	now := time.Now()
	in := m.mu.topics[topic]
	if in == nil {
		in = &topicState{used: new(atomic.Int64)}
		if t := m.snapshot.Load().Topics.Get(topic); t != nil {
			in.used = t.lastUsed
		}
		m.mu.topics[topic] = in
	}
	in.used.Store(int64(now.Sub(m.started)))
	if now.After(in.retryAt.Add(m.config.Retry.Max)) {
		in.tries = 0
	}
	if in.wantedSince.IsZero() {
		in.wantedSince = now
	}
	m.mu.pending[topic] = m.mu.pending[topic].merge(d)
	if in.retryAt.Before(m.mu.planAt) { // not always: each response wakes all waiters, and each plan visits all pending topics
		m.wakeLoop()
	}
	return in
}

// wakeLoop wakes Run.
func (m *Manager) wakeLoop() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// If a caller has waited without success for more partitions, for at least growthWaitMin, others do not wait for them within growthCooldown,
// because a program that uses a wrong partition by mistake often does so again and again.
const (
	growthWaitMin  = 2 * time.Second
	growthCooldown = time.Minute
)

// Some brokers do not know a new topic for a moment, and a topic that brokers create takes a moment too. So a missing topic
// counts as missing only after the brokers have not known it for missingGrace, and after the caller has waited for missingWaitMin,
// since it may just have created the topic. If two responses are further apart than missingResetAfter, missingGrace starts again.
const (
	missingGrace      = 5 * time.Second
	missingWaitMin    = time.Second
	missingResetAfter = time.Minute
)

// WaitForTopic returns the topic as soon as it is usable and has the given partition, or any partition if that is -1. It is for records,
// so brokers may create the topic. WaitForTopic goes on while the topic has no leader, while it is unknown but may just be being created,
// and while it has too few partitions, unless another caller waited for these without success within the last minute.
//
// WaitForTopic fails at once if waiting is useless: the name is invalid, this client is not authorized, or the brokers refuse to
// authenticate it. A response about the topic counts only if it is not older than Config.Retry.Max, because rights may be granted
// and partitions added in the meantime. For a known topic, WaitForTopic costs an atomic load and a map look-up. The error is a
// *TopicError or ErrClosed.
func (m *Manager) WaitForTopic(ctx context.Context, topic string, partition int32) (*Topic, error) {
	return m.waitForTopic(ctx, &waiter{topic: topic, partition: partition, create: true})
}

// Lookup is WaitForTopic for callers that only want information: the topic is not created.
func (m *Manager) Lookup(ctx context.Context, topic string) (*Topic, error) {
	return m.waitForTopic(ctx, &waiter{topic: topic, partition: -1})
}

// LookupFresh is Lookup, but first waits for a new response about the topic.
func (m *Manager) LookupFresh(ctx context.Context, topic string) (*Topic, error) {
	began := time.Now()
	m.mu.Lock()
	in := m.addPendingLocked(topic, refreshReason{byError: true})
	for before := in.responses; in.responses == before && !m.mu.stopped; m.mu.Lock() {
		updated := m.mu.updated
		m.mu.Unlock()
		select {
		case <-updated:
		case <-ctx.Done():
			return nil, m.waitError(&waiter{topic: topic, partition: -1, interest: in, began: began}, context.Cause(ctx))
		}
	}
	m.mu.Unlock()
	return m.Lookup(ctx, topic)
}

// waiter is the state of a WaitForTopic.
type waiter struct {
	topic     string
	partition int32
	create    bool
	interest  *topicState
	began     time.Time
	// since is when callers began to wait for the topic, which may be earlier than began.
	since time.Time
	// before is the number of responses about the topic that this wait ignores.
	before int
}

func (m *Manager) waitForTopic(ctx context.Context, w *waiter) (*Topic, error) {
	if t := m.snapshot.Load().Topics.Get(w.topic); t.hasPartition(w.partition) {
		t.touch(time.Since(m.started))
		return t, nil
	}
	m.beginWait(w)
	defer m.endWait(w)
	for {
		t, updated, err := m.checkWait(w)
		if t != nil || err != nil {
			return t, err
		}
		m.wakeLoop()
		select {
		case <-updated:
		case <-ctx.Done():
			return nil, m.waitError(w, context.Cause(ctx))
		}
	}
}

// beginWait begins a wait.
func (m *Manager) beginWait(w *waiter) {
	m.mu.Lock()
	defer m.mu.Unlock()
	w.began = time.Now()
	m.mu.waits.begin(w.began.Sub(m.started))
	in := m.addPendingLocked(w.topic, refreshReason{create: w.create})
	in.addWaiter(w)
	w.interest, w.since, w.before = in, in.wantedSince, in.responses
	if w.began.Sub(in.respondedAt) < m.config.Retry.Max {
		w.before-- // a response that came a moment ago still counts
	}
}

// FatalError returns the error with which a WaitForTopic for the topic would fail at once, based on recent responses, or nil.
func (m *Manager) FatalError(topic string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	in := m.mu.topics[topic]
	if err := m.authErrorLocked(); err != nil || in == nil || time.Since(in.respondedAt) > 2*m.config.Retry.Max {
		return err
	}
	if isFatalCode(in.code) || in.isMissing(in.wantedSince) {
		return m.waitErrorLocked(&waiter{topic: topic, partition: -1, create: true, interest: in})
	}
	return nil
}

// authErrorLocked returns an error if no broker has ever responded because they refuse to authenticate this client. After the first
// response it returns nil, because a later rejection may come from a password or a certificate that is being changed.
func (m *Manager) authErrorLocked() error {
	if m.mu.ready || !m.mu.authFailed {
		return nil
	}
	return m.mu.lastErr
}

// hasPartition reports whether the topic is usable and has the partition. t may be nil.
func (t *Topic) hasPartition(partition int32) bool {
	return t != nil && t.Usable() && int(partition) < len(t.Partitions)
}

// checkWait checks whether a wait is over. It returns the topic, a final error, or a channel that is closed when the caller must check
// again. In the last case the topic is requested again. A response that rejects the topic counts only if it came after w.before
// others.
func (m *Manager) checkWait(w *waiter) (*Topic, chan struct{}, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	t, in := m.snapshot.Load().Topics.Get(w.topic), w.interest
	switch {
	case t.hasPartition(w.partition):
		in.awaitedSince = time.Now()
		return t, nil, nil
	case m.mu.stopped:
		return nil, nil, ErrClosed
	case in.responses > w.before && (isFatalCode(in.code) || t != nil && t.Usable() && time.Now().Before(in.noGrowthWaitUntil)):
		return nil, nil, m.waitErrorLocked(w)
	case in.respondedAt.After(w.began) && in.isMissing(w.since) && (t == nil || len(t.Partitions) == 0):
		in.wantedSince = time.Time{}
		return nil, nil, m.waitErrorLocked(w)
	case m.authErrorLocked() != nil:
		e := m.waitErrorLocked(w)
		e.Cause = m.mu.lastErr
		return nil, nil, e
	}
	m.addPendingLocked(w.topic, refreshReason{create: w.create})
	return nil, m.mu.updated, nil
}

// isMissing reports whether the topic has been unknown for long enough to count as not existing. since is when the caller began to
// wait.
func (in *topicState) isMissing(since time.Time) bool {
	return !in.missingSince.IsZero() && in.respondedAt.Sub(in.missingSince) >= missingGrace && in.respondedAt.Sub(since) >= missingWaitMin
}

// endWait ends a wait.
func (m *Manager) endWait(w *waiter) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	m.mu.waits.end(w.began.Sub(m.started), now.Sub(m.started))
	if w.interest.waiters--; w.interest.waiters == 0 {
		w.interest.latest, w.interest.leftAt = nil, now
	}
}

// waitError returns the error of a wait whose context has ended.
func (m *Manager) waitError(w *waiter, cause error) error {
	in, waited := w.interest, time.Since(w.began)
	m.mu.Lock()
	e := m.waitErrorLocked(w)
	in.wantedSince = time.Time{}
	e.Waited, e.Ended, e.Cause = waited, cause, m.mu.lastErr
	if waited >= growthWaitMin && int(w.partition) >= e.Partitions && in.respondedAt.After(time.Now().Add(-waited)) {
		in.noGrowthWaitUntil = time.Now().Add(growthCooldown)
	}
	m.mu.Unlock()
	if e.Cause == nil && e.Code == 0 && e.Partitions == 0 {
		e.Cause = m.client.DelayReason() // there was no response yet
	}
	return e
}

// waitErrorLocked returns an error with the known state of an unavailable topic.
func (m *Manager) waitErrorLocked(w *waiter) *TopicError {
	e := &TopicError{
		Topic: w.topic, Partition: w.partition, Code: w.interest.code, From: w.interest.from, client: m.config.Client,
		lookupOnly: !w.create, autoCreateDisabled: m.config.DisableAutoCreate,
	}
	if t := m.snapshot.Load().Topics.Get(w.topic); t != nil {
		e.Partitions = len(t.Partitions)
	}
	return e
}
