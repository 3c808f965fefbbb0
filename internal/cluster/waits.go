package cluster

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// WaitReason is the reason why callers wait for a topic.
type WaitReason uint8

// The reasons.
const (
	WaitResponse  WaitReason = iota // no broker has responded yet
	WaitLogin                       // the brokers refuse to authenticate this client
	WaitMissing                     // the topic does not exist
	WaitLeader                      // the topic was just created, or has no leaders
	WaitPartition                   // the topic has too few partitions
	WaitReasons
)

// waitStats counts the calls that had to wait. Calls that find their topic at once are not included.
type waitStats struct {
	calls, waiting int64
	ended          time.Duration // total time of the waits that have ended
	began          time.Duration // sum of the start times of the others, since the manager was made
}

func (w *waitStats) begin(at time.Duration) {
	w.calls++
	w.waiting++
	w.began += at
}

func (w *waitStats) end(began, now time.Duration) {
	w.waiting--
	w.began -= began
	w.ended += now - began
}

// total returns the total time of all waits until now.
func (w *waitStats) total(now time.Duration) time.Duration {
	return w.ended + time.Duration(w.waiting)*now - w.began
}

// waitContinuation is how soon after a wait a new one counts as its continuation.
const waitContinuation = time.Second

// addWaiter counts one more waiter.
func (in *topicState) addWaiter(w *waiter) {
	if in.waiters == 0 && w.began.Sub(in.leftAt) > waitContinuation {
		in.awaitedSince = w.began
	}
	in.waiters++
	in.latest = w
}

// TopicWait is a topic that callers wait for.
type TopicWait struct {
	Topic string
	// Callers is the number of blocked callers. Age is how long at least one has been blocked. A caller that gives up and retries
	// at once does not reset it.
	Callers int64
	Age     time.Duration
	Reason  WaitReason
	// Err is the error that the wait would return now.
	Err *TopicError
}

// PendingWaits returns the topics that callers wait for now, in no order.
func (m *Manager) PendingWaits() []TopicWait {
	m.mu.Lock()
	if m.mu.waits.waiting == 0 {
		m.mu.Unlock()
		return nil
	}
	now := time.Now() // after locking, because a wait may begin until then
	var all []TopicWait
	for name, in := range m.mu.topics {
		if in.waiters == 0 {
			continue
		}
		w := TopicWait{Topic: name, Callers: int64(in.waiters), Age: now.Sub(in.awaitedSince)}
		w.Reason, w.Err = m.waitReasonLocked(in.latest)
		w.Err.Waited = w.Age
		all = append(all, w)
	}
	m.mu.Unlock()
	unheard := m.client.DelayReason()
	for _, w := range all {
		if w.Reason == WaitResponse && w.Err.Cause == nil {
			w.Err.Cause = unheard
		}
	}
	return all
}

// DelayReason returns why a topic is not usable, as a *TopicError, or nil if it is usable or nobody has asked for it.
func (m *Manager) DelayReason(topic string) error {
	unheard := m.client.DelayReason()
	m.mu.Lock()
	defer m.mu.Unlock()
	in := m.mu.topics[topic]
	if in == nil || m.snapshot.Load().Topics.Get(topic).hasPartition(-1) {
		return nil
	}
	reason, e := m.waitReasonLocked(&waiter{topic: topic, partition: -1, create: true, interest: in})
	if reason == WaitResponse && e.Cause == nil {
		e.Cause = unheard
	}
	if !in.awaitedSince.IsZero() {
		e.Waited = time.Since(in.awaitedSince)
	}
	return e
}

// Rejects reports whether the cluster has just responded with an error for the topic, or has never let this client log in.
func (m *Manager) Rejects(topic string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	in := m.mu.topics[topic]
	return in != nil && in.code != 0 && m.heardLocked(in) || !m.mu.ready && broker.IsPermanent(m.mu.lastErr)
}

// Failing reports whether the last request got no response.
func (m *Manager) Failing() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.lastErr != nil
}

// heardLocked reports whether the last response about a topic is still current.
func (m *Manager) heardLocked(in *topicState) bool {
	return m.mu.lastErr == nil && time.Since(in.respondedAt) < 2*m.config.Retry.Max+responseStaleAfter
}

// responseStaleAfter is how long after its backoff a response may be missing before the previous one counts as outdated.
const responseStaleAfter = time.Second

// waitReasonLocked returns why a waiter waits, based on the last response.
func (m *Manager) waitReasonLocked(w *waiter) (WaitReason, *TopicError) {
	e := m.waitErrorLocked(w)
	e.Cause = m.mu.lastErr
	heard := m.heardLocked(w.interest)
	if !heard {
		e.Code = 0 // the code is outdated
	}
	switch {
	case broker.IsPermanent(e.Cause):
		return WaitLogin, e
	case !heard:
		return WaitResponse, e
	case e.Code == kerr.UnknownTopicOrPartition.Code:
		return WaitMissing, e
	case e.Code == kerr.LeaderNotAvailable.Code:
		return WaitLeader, e
	case e.Partitions > 0 && int(w.partition) >= e.Partitions:
		return WaitPartition, e
	}
	e.Code = 0 // an old rejection, which is being checked again
	return WaitResponse, e
}
