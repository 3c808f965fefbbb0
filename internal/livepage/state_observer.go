package livepage

import (
	"context"
	"errors"
	"time"

	"github.com/omnibus-kafka/omnibus"
)

const (
	// pollInterval is the minimum time for which a sample is used again. It becomes pollCostFactor times as long as the sample
	// took, up to pollIntervalMax.
	pollInterval    = 250 * time.Millisecond
	pollIntervalMax = 2 * time.Second
	pollCostFactor  = 50
	// stateIdleTimeout is the time without a request after which the trace is detached. If the page is reloaded within that time, it
	// still has the last minute. A page that is paused or hidden keeps asking.
	stateIdleTimeout = 10 * time.Second
)

// stateObserver takes samples of a producer for the page.
type stateObserver struct {
	producer     *omnibus.Producer
	settings     []setting
	config       *Config
	linger       time.Duration
	monitor      *monitor      // nil while stopped
	pollDuration time.Duration // duration of a sample
}

func newStateObserver(p *omnibus.Producer, c *Config) *stateObserver {
	r := &stateObserver{producer: p, config: c}
	r.settings, r.linger = visibleSettings(p.Config())
	return r
}

func (r *stateObserver) start() { r.monitor = startMonitor(r.producer, r.linger, r.config) }

func (r *stateObserver) stop() {
	r.monitor.stop()
	r.monitor = nil
}

// poll takes a sample of the producer. It also works for a closed one.
func (r *stateObserver) poll(ctx context.Context) (any, time.Duration, error) {
	report := r.monitor.report()

	began := time.Now()
	snapshot, err := r.producer.Snapshot(ctx)
	closed := errors.Is(err, omnibus.ErrClosed)
	if err != nil && !closed {
		return nil, 0, err
	}
	if closed {
		snapshot.At = time.Now()
	}
	s := r.monitor.buildState(r.producer.Stats(), snapshot, closed, report)
	s.Settings = r.settings
	r.pollDuration = min(time.Since(began), r.pollDuration*5/4+time.Millisecond) // other processes delay single readings
	period := min(max(pollInterval, pollCostFactor*r.pollDuration), pollIntervalMax)
	s.NextMillis = period.Milliseconds()
	return s, period, nil
}
