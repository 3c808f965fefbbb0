package cluster

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// Want declares that records are or will be written to a topic, so that the topic is not dropped. If the topic is not usable,
// Want starts its look-up: at once for a new topic, otherwise after the backoff that follows from the last response. Brokers may
// then create the topic. Want never blocks. For a usable topic it costs a map look-up and, once a second, a write. It should be
// called now and then while the topic is in use.
func (m *Manager) Want(topic string) {
	if t := m.cluster.Load().Topics[topic]; t != nil {
		t.touch(time.Since(m.started))
		if t.Usable() {
			return
		}
	}
	m.mu.Lock()
	m.pendLocked(topic, demand{create: true})
	m.mu.Unlock()
	m.signal()
}

// Refresh requests topics again because of an error that holds up their records: a broker does not lead or does not know a
// partition. Calls are collected into one request, which waits for the backoff after the topic's last response. The backoff grows
// while responses bring nothing new. Refresh never blocks and counts as a use of the topics.
func (m *Manager) Refresh(topics ...string) {
	m.mu.Lock()
	for _, topic := range topics {
		m.pendLocked(topic, demand{byError: true, create: true})
	}
	m.mu.Unlock()
	m.signal()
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
	m.signal()
}

// Hint adds a broker's hint about a partition's new leader. It never blocks. The picture is updated soon after.
func (m *Manager) Hint(h Hint) {
	key := broker.TopicPartition{Topic: h.Topic, Partition: h.Partition}
	m.mu.Lock()
	if held, ok := m.mu.hints[key]; !ok || held.LeaderEpoch < h.LeaderEpoch {
		m.mu.hints[key] = h
	}
	m.mu.Unlock()
	m.signal()
}

// pendLocked adds a topic to the next request.
func (m *Manager) pendLocked(topic string, d demand) *interest {
	now := time.Now()
	in := m.mu.topics[topic]
	if in == nil {
		in = &interest{used: new(atomic.Int64)}
		if t := m.cluster.Load().Topics[topic]; t != nil {
			in.used = t.use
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
	m.mu.pending[topic] = m.mu.pending[topic].and(d)
	return in
}

// signal wakes Run.
func (m *Manager) signal() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// If a caller has waited in vain for more partitions, for at least growthWaitMin, others do not wait for them within growthRest,
// because a program that uses a wrong partition by mistake often does so again and again.
const (
	growthWaitMin = 2 * time.Second
	growthRest    = time.Minute
)

// Some brokers do not know a new topic for a moment, and a topic that brokers create takes a moment too. So a missing topic
// counts as missing only after the brokers have not known it for missingGrace, and after the caller has waited for missingAgain,
// since it may just have created the topic. If two responses are further apart than missingRest, missingGrace starts again.
const (
	missingGrace = 5 * time.Second
	missingAgain = time.Second
	missingRest  = time.Minute
)

// Wait returns the topic as soon as it is usable and has the given partition, or any partition if that is -1. It is for records,
// so brokers may create the topic. Wait goes on while the topic has no leader, while it is unknown but may just be being created,
// and while it has too few partitions, unless another caller waited for these in vain within the last minute.
//
// Wait fails at once if waiting is useless: the name is invalid, this client is not authorized, or the brokers refuse to
// authenticate it. A response about the topic counts only if it is not older than Config.Retry.Max, because rights may be granted
// and partitions added in the meantime. For a known topic, Wait costs an atomic load and a map look-up. The error is a
// *TopicError or ErrClosed.
func (m *Manager) Wait(ctx context.Context, topic string, partition int32) (*Topic, error) {
	return m.wait(ctx, &waiting{topic: topic, partition: partition, create: true})
}

// Look is Wait for callers that only want information: the topic is not created.
func (m *Manager) Look(ctx context.Context, topic string) (*Topic, error) {
	return m.wait(ctx, &waiting{topic: topic, partition: -1})
}

// LookAgain is Look, but first waits for a new response about the topic.
func (m *Manager) LookAgain(ctx context.Context, topic string) (*Topic, error) {
	began := time.Now()
	m.mu.Lock()
	in := m.pendLocked(topic, demand{byError: true})
	for before := in.answers; in.answers == before && !m.mu.stopped; m.mu.Lock() {
		news := m.mu.news
		m.mu.Unlock()
		m.signal()
		select {
		case <-news:
		case <-ctx.Done():
			return nil, m.failure(&waiting{topic: topic, partition: -1, interest: in, began: began}, context.Cause(ctx))
		}
	}
	m.mu.Unlock()
	return m.Look(ctx, topic)
}

// waiting is the state of a Wait.
type waiting struct {
	topic     string
	partition int32
	create    bool
	interest  *interest
	began     time.Time
	// since is when callers began to wait for the topic, which may be earlier than began.
	since time.Time
	// before is the number of responses about the topic that this wait ignores.
	before int
}

func (m *Manager) wait(ctx context.Context, w *waiting) (*Topic, error) {
	if t := m.cluster.Load().Topics[w.topic]; t.has(w.partition) {
		t.touch(time.Since(m.started))
		return t, nil
	}
	m.enter(w)
	defer m.leave(w)
	for {
		t, news, err := m.look(w)
		if t != nil || err != nil {
			return t, err
		}
		m.signal()
		select {
		case <-news:
		case <-ctx.Done():
			return nil, m.failure(w, context.Cause(ctx))
		}
	}
}

// enter begins a wait.
func (m *Manager) enter(w *waiting) {
	m.mu.Lock()
	defer m.mu.Unlock()
	w.began = time.Now()
	m.mu.waits.begin(w.began.Sub(m.started))
	in := m.pendLocked(w.topic, demand{create: w.create})
	in.join(w)
	w.interest, w.since, w.before = in, in.wantedSince, in.answers
	if w.began.Sub(in.answeredAt) < m.config.Retry.Max {
		w.before-- // a response that came a moment ago still counts
	}
}

// Refusal returns the error with which a Wait for the topic would fail at once, based on recent responses, or nil.
func (m *Manager) Refusal(topic string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	in := m.mu.topics[topic]
	if err := m.shutOutLocked(); err != nil || in == nil || time.Since(in.answeredAt) > 2*m.config.Retry.Max {
		return err
	}
	if refused(in.code) || in.missing(in.wantedSince) {
		return m.failureLocked(&waiting{topic: topic, partition: -1, create: true, interest: in})
	}
	return nil
}

// shutOutLocked returns an error if no broker has ever responded because they refuse to authenticate this client. After the first
// response it returns nil, because a later refusal may come from a password or a certificate that is being changed.
func (m *Manager) shutOutLocked() error {
	if m.mu.ready || !m.mu.shutOut {
		return nil
	}
	return m.mu.lastErr
}

// has reports whether the topic is usable and has the partition. t may be nil.
func (t *Topic) has(partition int32) bool {
	return t != nil && t.Usable() && int(partition) < len(t.Partitions)
}

// look checks whether a wait is over. It returns the topic, a final error, or a channel that is closed when the caller must check
// again. In the last case the topic is requested again. A response that refuses the topic counts only if it came after w.before
// others.
func (m *Manager) look(w *waiting) (*Topic, chan struct{}, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	t, in := m.cluster.Load().Topics[w.topic], w.interest
	switch {
	case t.has(w.partition):
		in.awaitedSince = time.Now()
		return t, nil, nil
	case m.mu.stopped:
		return nil, nil, ErrClosed
	case in.answers > w.before && (refused(in.code) || t != nil && t.Usable() && time.Now().Before(in.grownUntil)):
		return nil, nil, m.failureLocked(w)
	case in.answeredAt.After(w.began) && in.missing(w.since) && (t == nil || len(t.Partitions) == 0):
		in.wantedSince = time.Time{}
		return nil, nil, m.failureLocked(w)
	case m.shutOutLocked() != nil:
		e := m.failureLocked(w)
		e.Cause = m.mu.lastErr
		return nil, nil, e
	}
	m.pendLocked(w.topic, demand{create: w.create})
	return nil, m.mu.news, nil
}

// missing reports whether the topic has been unknown for long enough to count as not existing. since is when the caller began to
// wait.
func (in *interest) missing(since time.Time) bool {
	return !in.missingSince.IsZero() && in.answeredAt.Sub(in.missingSince) >= missingGrace && in.answeredAt.Sub(since) >= missingAgain
}

// leave ends a wait.
func (m *Manager) leave(w *waiting) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	m.mu.waits.end(w.began.Sub(m.started), now.Sub(m.started))
	if w.interest.waiters--; w.interest.waiters == 0 {
		w.interest.latest, w.interest.leftAt = nil, now
	}
}

// failure returns the error of a wait whose context has ended.
func (m *Manager) failure(w *waiting, cause error) error {
	in, waited := w.interest, time.Since(w.began)
	m.mu.Lock()
	e := m.failureLocked(w)
	in.wantedSince = time.Time{}
	e.Waited, e.Ended, e.Cause = waited, cause, m.mu.lastErr
	if waited >= growthWaitMin && int(w.partition) >= e.Partitions && in.answeredAt.After(time.Now().Add(-waited)) {
		in.grownUntil = time.Now().Add(growthRest)
	}
	m.mu.Unlock()
	if e.Cause == nil && e.Code == 0 && e.Partitions == 0 {
		e.Cause = m.client.Trouble() // there was no response yet
	}
	return e
}

// failureLocked returns an error with the known state of an unavailable topic.
func (m *Manager) failureLocked(w *waiting) *TopicError {
	e := &TopicError{
		Topic: w.topic, Partition: w.partition, Code: w.interest.code, From: w.interest.from, client: m.config.Client,
		looked: !w.create, kept: m.config.KeepMissing,
	}
	if t := m.cluster.Load().Topics[w.topic]; t != nil {
		e.Partitions = len(t.Partitions)
	}
	return e
}
