package cluster

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// Config is the configuration of a Manager. Durations have no defaults.
type Config struct {
	// MaxAge is the maximum age of the snapshot before all topics are requested again (metadata.max.age.ms). A random part of up
	// to a fifth is subtracted, so that clients which started together do not send their requests together.
	MaxAge time.Duration
	// MaxIdle is how long an unused topic is kept (metadata.max.idle.ms). It is dropped at the next full refresh after that.
	MaxIdle time.Duration
	// Retry is the backoff after a failure or after a response that did not help (retry.backoff.ms, retry.backoff.max.ms). It is
	// at least retryMin, because sending requests as fast as brokers respond helps nobody.
	Retry broker.Backoff
	// RebootstrapTrigger is how long requests may fail before the known brokers are dropped and the bootstrap list is used again
	// (metadata.recovery.rebootstrap.trigger.ms). 0 means at the first failure. ClientConfig.KeepBrokers turns this off.
	RebootstrapTrigger time.Duration
	// DisableAutoCreate prevents brokers from creating missing topics.
	DisableAutoCreate bool
	// Creations, if not nil, gets the topics that brokers create.
	Creations *Creations
	// Client is this client's identity for brokers. It is used in error texts.
	Client broker.Principal
	// OnUpdate, if set, is called with each new snapshot and the names of the topics whose partitions, leaders, epochs, id or
	// error have changed. A topic that was dropped is nil in next. It is called on Run's goroutine, after the snapshot is
	// published, and must not block.
	OnUpdate func(previous, next *Snapshot, changed []string)
	// Random is used for the jitter of backoffs and intervals.
	Random *broker.Random
	// Logger logs new partitions, recreated topics and failing requests. nil means no logging.
	Logger *slog.Logger
}

// retryMin is the minimum of Config.Retry.
const retryMin = 10 * time.Millisecond

// Manager keeps the snapshot of the cluster up to date. Its methods are safe for concurrent use. One goroutine must call Run.
type Manager struct {
	config   Config
	client   *Client
	started  time.Time
	snapshot atomic.Pointer[Snapshot]
	// wake tells Run that there is work. Its capacity is one.
	wake chan struct{}

	mu struct {
		sync.Mutex
		// topics are the topics in use.
		topics map[string]*topicState
		// pending are the topics to be requested as soon as their topicState.retryAt allows.
		pending map[string]refreshReason
		hints   map[broker.TopicPartition]LeaderHint
		// planAt is when Run plans the next request unless it is woken. It is zero while a request is in flight.
		planAt time.Time
		// fullAt is when all topics are to be requested; zero means now.
		fullAt time.Time
		// fullTries is the number of responses to full requests, in a row, that changed nothing. fullRetryAt is when errors may
		// cause the next full request.
		fullTries   int
		fullRetryAt time.Time
		// updated is closed and replaced after each response and each failed request.
		updated chan struct{}
		lastErr error
		// authFailed is set if lastErr is a rejected login that is not worth another attempt.
		authFailed bool
		ready      bool
		stopped    bool
		stats      Stats
		// respondedAt is when the last valid response came.
		respondedAt time.Time
		waits       waitStats
	}

	// run is used only by the goroutine of Run.
	run struct {
		// failures is the number of failed requests in a row. retryAt is when the next request may be sent.
		failures int
		retryAt  time.Time
		// failingSince is when the first of these requests was sent.
		failingSince time.Time
		// rebootstraps is Client.RebootstrapCount at the time of the last valid response.
		rebootstraps uint64
	}
}

// Stats has counters since the manager was made, and the age of the snapshot.
type Stats struct {
	// Age is the time since the last valid response, or -1 before the first.
	Age time.Duration
	// Refreshes counts valid responses, Failures requests without one.
	Refreshes uint64
	Failures  uint64
	// Rebootstraps counts returns to the bootstrap list.
	Rebootstraps uint64
	// PartitionsAdded counts partitions that were added to known topics. Each moves keys to other partitions.
	PartitionsAdded uint64
	// LeaderChanges counts changes of a known partition's leader, including losses.
	LeaderChanges uint64
	// Waits counts the calls that had to wait for a topic, Waiting those that wait now. WaitTime is the total time of all of
	// them.
	Waits, Waiting int64
	WaitTime       time.Duration
}

// NewManager returns a Manager that sends its requests through client. It does nothing before Run.
func NewManager(client *Client, config Config) *Manager {
	config.Logger = cmp.Or(config.Logger, slog.New(slog.DiscardHandler))
	config.Retry.Min = max(config.Retry.Min, retryMin)
	config.Retry.Max = max(config.Retry.Max, retryMin)
	m := &Manager{config: config, client: client, started: time.Now(), wake: make(chan struct{}, 1)}
	m.snapshot.Store(&Snapshot{Brokers: map[int32]Broker{}})
	m.mu.topics = make(map[string]*topicState)
	m.mu.pending = make(map[string]refreshReason)
	m.mu.hints = make(map[broker.TopicPartition]LeaderHint)
	m.mu.updated = make(chan struct{})
	return m
}

// Snapshot returns the latest snapshot, never nil. It costs one atomic load.
func (m *Manager) Snapshot() *Snapshot { return m.snapshot.Load() }

// Stats returns the counters.
func (m *Manager) Stats() Stats {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.mu.stats
	s.Rebootstraps = m.client.RebootstrapCount()
	s.Age = -1
	if !m.mu.respondedAt.IsZero() {
		s.Age = time.Since(m.mu.respondedAt)
	}
	s.Waits, s.Waiting, s.WaitTime = m.mu.waits.calls, m.mu.waits.waiting, m.mu.waits.total(time.Since(m.started))
	return s
}

// WaitReady waits for the first response of the cluster. Its error wraps ctx's, and says how the brokers failed or what is missing.
// If the brokers refuse to authenticate this client, WaitReady returns after the second attempt.
func (m *Manager) WaitReady(ctx context.Context) error {
	start := time.Now()
	for {
		m.mu.Lock()
		ready, stopped, updated, cause := m.mu.ready, m.mu.stopped, m.mu.updated, m.mu.lastErr
		shutOut := m.authErrorLocked()
		m.mu.Unlock()
		switch {
		case ready:
			return nil
		case stopped:
			return ErrClosed
		case shutOut != nil:
			return shutOut
		}
		select {
		case <-updated:
		case <-ctx.Done():
			if cause == nil {
				cause = m.client.DelayReason()
			}
			return contextError(ctx, time.Since(start), cause)
		}
	}
}

// Run keeps the snapshot up to date until ctx ends. It must be called once. It requests all topics at once, and later whenever
// errors, new topics or the snapshot's age require it. Each request runs on its own goroutine, so that hints are still applied,
// and Run waits for it before it returns. After Run has returned, waits end with ErrClosed.
func (m *Manager) Run(ctx context.Context) {
	defer m.stop()
	responses := make(chan metadataResult, 1)
	asking := false
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		m.applyHints()
		if !asking {
			q, at := m.nextRequest(time.Now())
			if q != nil {
				asking = true
				go func() { responses <- m.fetchMetadata(ctx, q) }()
			} else {
				timer.Reset(time.Until(at))
			}
		}
		select {
		case <-ctx.Done():
			if asking {
				<-responses
			}
			return
		case r := <-responses:
			asking = false
			if r.err == nil {
				m.handleResponse(r)
			} else if ctx.Err() == nil {
				m.handleFailure(r)
			}
		case <-m.wake:
		case <-timer.C:
		}
	}
}

// stop ends all waits.
func (m *Manager) stop() {
	m.mu.Lock()
	m.mu.stopped = true
	m.notifyWaitersLocked()
	m.mu.Unlock()
}

// metadataRequest describes a Metadata request.
type metadataRequest struct {
	topics map[string]struct{}
	// full means that the request is for all topics in use. create means that records wait for each of its topics, so the brokers
	// may create them.
	full   bool
	create bool
	sentAt time.Time
}

// metadataResult is the result of a metadataRequest.
type metadataResult struct {
	request  *metadataRequest
	response *metadataResponse
	from     string
	err      error
}

// fetchMetadata gets the metadata of a request's topics, and has them created if the request allows it.
func (m *Manager) fetchMetadata(ctx context.Context, q *metadataRequest) metadataResult {
	mayCreate := q.create && !m.config.DisableAutoCreate
	creations := m.config.Creations
	if creations == nil {
		return m.requestMetadata(ctx, q, mayCreate)
	}

	r := m.requestMetadata(ctx, q, false)
	if r.err == nil && mayCreate && creations.addMissing(r.response) {
		r = m.requestMetadata(ctx, q, true)
	}
	if r.err == nil {
		creations.markCreated(r.response)
	}
	return r
}

// requestMetadata sends one Metadata request to a broker.
func (m *Manager) requestMetadata(ctx context.Context, q *metadataRequest, mayCreate bool) metadataResult {
	request := kmsg.NewPtrMetadataRequest()
	request.AllowAutoTopicCreation = mayCreate
	// Not nil, because null requests all topics of the cluster.
	request.Topics = make([]kmsg.MetadataRequestTopic, 0, len(q.topics))
	for name := range q.topics {
		topic := kmsg.NewMetadataRequestTopic()
		topic.Topic = kmsg.StringPtr(name)
		request.Topics = append(request.Topics, topic)
	}
	response, from, err := m.client.RequestAny(ctx, request)
	if err != nil {
		return metadataResult{request: q, err: err}
	}
	a, err := decode(response.(*kmsg.MetadataResponse), q.topics)
	if err != nil {
		err = &UnreachableError{Attempts: []FailedAttempt{{Address: from, Err: err}}} // there was a response, but it is useless
	}
	return metadataResult{request: q, response: a, from: from, err: err}
}

// jittered subtracts a random part of up to a fifth from a period.
func (m *Manager) jittered(period time.Duration) time.Duration {
	return period - time.Duration(m.config.Random.Float64()*0.2*float64(period))
}
