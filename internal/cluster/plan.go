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

// interest is the manager's state of a topic in use, besides its picture. It is guarded by Manager.mu, except for used.
type interest struct {
	// used is when the topic was last used, in nanoseconds since the manager was made. The topic's pictures share it.
	used *atomic.Int64
	// waiters is the number of Wait calls that wait for this topic, and latest is the last of them. awaitedSince is since when at
	// least one caller has waited; a caller that retries at once does not reset it. leftAt is when the last waiter gave up.
	waiters      int
	latest       *waiting
	awaitedSince time.Time
	leftAt       time.Time
	// tries is the number of responses in a row that did not help: errors, and responses without changes after an error.
	tries int
	// retryAt is when the topic may be requested again.
	retryAt time.Time
	// answers is the number of responses about the topic. The last one came at answeredAt from the broker at from, with code.
	answers    int
	answeredAt time.Time
	from       string
	code       int16
	// grownUntil is the time before which no caller waits for more partitions, because another one did so in vain.
	grownUntil time.Time
	// wantedSince is when callers began to wait for the topic. It is reset when the topic is known and when a wait has failed.
	// missingSince is when the first of the last responses in a row came that did not know the topic.
	wantedSince  time.Time
	missingSince time.Time
}

// demand is why a topic must be requested.
type demand struct {
	// byError is set if the reason is an error. A response to a request that was sent before the error does not settle it.
	byError bool
	// create is set if records wait for the topic, so that it may be created. Without it, a missing topic may have been deleted
	// on purpose.
	create bool
}

// and returns the combination of both demands.
func (d demand) and(other demand) demand {
	return demand{byError: d.byError || other.byError, create: d.create || other.create}
}

// plan returns the next request, or when to call plan again.
func (m *Manager) plan(now time.Time) (*question, time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.run.failures > 0 && now.Before(m.run.retryAt) {
		return nil, m.run.retryAt
	}
	m.dropStaleCreationsLocked()
	q := &question{topics: make(map[string]struct{}), sentAt: now}
	if !now.Before(m.mu.fullAt) {
		m.askForAllLocked(q, now)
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

// dropStaleCreationsLocked withdraws the permission to create a topic that has become usable. A caller may have missed the topic
// just before its response was published, and no record waits for it any more.
func (m *Manager) dropStaleCreationsLocked() {
	topics := m.cluster.Load().Topics
	for name, d := range m.mu.pending {
		if t := topics[name]; d.create && !d.byError && t != nil && t.Usable() && m.mu.topics[name].waiters == 0 {
			m.mu.pending[name] = demand{}
		}
	}
}

// askForAllLocked makes the request one for all topics in use. It allows the creation of topics only if records wait for all of
// them. Otherwise, the topics that records wait for stay pending, in case they are missing.
func (m *Manager) askForAllLocked(q *question, now time.Time) {
	q.full, q.create = true, true
	m.forgetIdleLocked(now)
	for name := range m.mu.topics {
		q.topics[name] = struct{}{}
		q.create = q.create && m.mu.pending[name].create
	}
	for name, d := range m.mu.pending {
		if d.create && !q.create {
			m.mu.pending[name] = demand{create: true}
		} else {
			delete(m.mu.pending, name)
		}
	}
	m.mu.fullAt = now.Add(m.jittered(m.config.MaxAge))
}

// forgetIdleLocked drops the topics that were not used for MaxIdle. Their pictures are removed with the next response.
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

// fail schedules the next attempt after a request without a valid response.
func (m *Manager) fail(r reply) {
	now := time.Now()
	run := &m.run
	if run.failures == 0 {
		run.troubleSince = r.question.sentAt
	}
	run.failures++
	run.retryAt = now.Add(m.pause(r.err, run.failures))
	m.maybeRebootstrap(now, r.err)

	m.mu.Lock()
	m.mu.stats.Failures++
	// Services also reject good credentials when their rate of logins is exceeded, so these get a second attempt.
	m.mu.shutOut = broker.LoginRefused(r.err) && (broker.LoginRefused(m.mu.lastErr) || !errors.Is(r.err, kerr.SaslAuthenticationFailed))
	m.mu.lastErr = r.err
	if r.question.full {
		m.mu.fullAt = time.Time{}
	}
	for name := range r.question.topics {
		if _, ok := m.mu.topics[name]; ok {
			m.mu.pending[name] = m.mu.pending[name].and(demand{byError: true, create: r.question.create})
		}
	}
	m.newsLocked()
	m.mu.Unlock()
	if n := run.failures; n&(n-1) == 0 {
		m.config.Logger.Warn("metadata request failed", "failures", n, "retry_in", run.retryAt.Sub(now), "error", r.err)
	}
}

// pause returns the backoff after the given number of failures. If the brokers refuse to authenticate this client, it is longer,
// so that the account is not locked and the brokers' logs do not fill up. Nobody waits for the response in this case.
func (m *Manager) pause(err error, failures int) time.Duration {
	pause := m.config.Retry.After(failures, m.config.Chance.Float64())
	if broker.LoginRefused(err) {
		pause = max(pause, min(shutOutPauseMin<<min(failures-1, 10), shutOutPauseMax))
	}
	return pause
}

// The minimum backoff doubles from shutOutPauseMin to shutOutPauseMax if the brokers refuse to authenticate this client.
const (
	shutOutPauseMin = time.Second
	shutOutPauseMax = 10 * time.Second
)

// maybeRebootstrap returns to the bootstrap list if a broker demands it, or if requests have failed for RebootstrapTrigger.
func (m *Manager) maybeRebootstrap(now time.Time, err error) {
	trouble := now.Sub(m.run.troubleSince)
	switch {
	case errors.Is(err, kerr.RebootstrapRequired):
		// Rebootstrapping solves the problem, so there is no backoff. But that applies only once in a row.
		if m.run.failures == 1 {
			m.run.retryAt = now
		}
		m.client.Rebootstrap("a broker demands it")
	case trouble >= m.config.RebootstrapTrigger:
		m.run.troubleSince = now
		m.client.Rebootstrap(fmt.Sprintf("no metadata for %v", trouble.Round(time.Millisecond)))
	}
}

// succeed merges a valid response into the picture and publishes it.
func (m *Manager) succeed(r reply) {
	rebootstraps := m.client.Rebootstraps()
	anew := rebootstraps != m.run.rebootstraps
	m.run.rebootstraps = rebootstraps
	m.run.failures = 0

	m.mu.Lock()
	previous := m.cluster.Load()
	var forget []string
	if r.question.full {
		for name := range previous.Topics {
			if m.mu.topics[name] == nil {
				forget = append(forget, name)
			}
		}
	}
	for name, t := range r.answer.topics {
		if in := m.mu.topics[name]; in != nil {
			t.use = in.used
		} else {
			delete(r.answer.topics, name)
		}
	}
	next, ch := previous.merge(r.answer, anew, forget)
	m.noteAnswersLocked(r, next, ch)
	m.noteFullLocked(r.question, ch)
	m.mu.ready = true
	m.mu.lastErr = nil
	m.mu.stats.Refreshes++
	m.mu.Unlock()

	m.client.SetBrokers(next.addresses())
	m.publish(previous, next, ch)
	m.log(r, previous, next, ch)
}

// noteAnswersLocked updates the state of all requested topics, including when they may be requested again.
func (m *Manager) noteAnswersLocked(r reply, next *Cluster, ch change) {
	now := time.Now()
	m.mu.answeredAt = now
	changed := make(map[string]bool, len(ch.topics))
	for _, name := range ch.topics {
		changed[name] = true
	}
	jitter := m.config.Chance.Float64() // the same for all, so that topics which wait for the same broker stay in one request
	for name := range r.question.topics {
		in := m.mu.topics[name]
		if in == nil {
			continue
		}
		told := r.answer.topics[name]
		healthy := told != nil && told.Code == 0
		switch {
		case healthy && changed[name]:
			in.tries = 0
		case !healthy || !r.question.full:
			in.tries++
		}
		in.retryAt = now.Add(m.config.Retry.After(max(1, in.tries), jitter))
		if told != nil {
			in.note(now, r.from, told.Code)
		}
		if changed[name] {
			in.grownUntil = time.Time{}
		}
		d, pending := m.mu.pending[name]
		switch t := next.Topics[name]; {
		case told != nil && doubtful(told.Code, t):
			m.mu.pending[name] = d
		case pending && !d.byError && t != nil && t.Usable():
			delete(m.mu.pending, name)
		}
	}
}

// note records a response about the topic.
func (in *interest) note(now time.Time, from string, code int16) {
	switch {
	case code != kerr.UnknownTopicOrPartition.Code:
		in.missingSince, in.wantedSince = time.Time{}, time.Time{}
	case in.missingSince.IsZero() || now.Sub(in.answeredAt) > missingRest:
		in.missingSince = now
	}
	in.answers++
	in.answeredAt, in.from, in.code = now, from, code
}

// doubtful reports whether the topic should be requested again even if nobody waits for it, because it is just being created or a
// known topic seems to be deleted.
func doubtful(code int16, t *Topic) bool {
	return code == kerr.LeaderNotAvailable.Code || code == kerr.UnknownTopicOrPartition.Code && len(t.Partitions) > 0
}

// noteFullLocked sets when errors may cause the next full request.
func (m *Manager) noteFullLocked(q *question, ch change) {
	if !q.full {
		return
	}
	if m.mu.fullTries++; ch.differs {
		m.mu.fullTries = 0
	}
	m.mu.fullRetryAt = m.mu.answeredAt.Add(m.config.Retry.After(max(1, m.mu.fullTries), m.config.Chance.Float64()))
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
	m.mu.hints = make(map[broker.TopicPartition]Hint)
	m.mu.Unlock()
	previous := m.cluster.Load()
	next, ch := previous.apply(hints)
	m.client.SetBrokers(next.addresses())
	m.publish(previous, next, ch)
}

// publish publishes a new picture and wakes all waiters. It wakes them even if the picture is the old one, because they may wait
// for an error.
func (m *Manager) publish(previous, next *Cluster, ch change) {
	if ch.differs {
		m.cluster.Store(next)
	}
	m.mu.Lock()
	m.mu.stats.PartitionsAdded += uint64(ch.partitionsAdded)
	m.mu.stats.LeaderChanges += uint64(ch.leaderChanges)
	m.newsLocked()
	m.mu.Unlock()
	if ch.differs && m.config.OnUpdate != nil {
		m.config.OnUpdate(previous, next, ch.topics)
	}
}

// newsLocked wakes all waiters.
func (m *Manager) newsLocked() {
	close(m.mu.news)
	m.mu.news = make(chan struct{})
}

// log logs the changes that matter to operators.
func (m *Manager) log(r reply, previous, next *Cluster, ch change) {
	logger := m.config.Logger
	if previous.ClusterID != "" && previous.ClusterID != next.ClusterID {
		logger.Warn("the brokers belong to another cluster now", "was", previous.ClusterID, "is", next.ClusterID)
	}
	for _, g := range ch.grown {
		logger.Info("topic got more partitions; keys move to other partitions", "topic", g.topic, "from", g.from, "to", g.to)
	}
	for _, name := range ch.recreated {
		logger.Warn("topic was deleted and made anew", "topic", name)
	}
	for _, name := range ch.vanished {
		logger.Warn("topic does not exist any more", "topic", name)
	}
	if r.answer.refused > 0 {
		logger.Warn("metadata answer is partly nonsense; that part is ignored", "from", r.from,
			"parts", r.answer.refused, "first", r.answer.refusals)
	}
}

// earlier returns the earlier of two times.
func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}
