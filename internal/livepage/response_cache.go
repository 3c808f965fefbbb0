package livepage

import (
	"context"
	"encoding/json"
	"time"
)

// observer observes a producer, and returns responses for viewers. Only one request at a time calls its methods.
type observer interface {
	// start begins to observe, and stop ends it.
	start()
	stop()
	// poll returns the response, and how long it may be used again.
	poll(ctx context.Context) (answer any, fresh time.Duration, err error)
}

// responseCache provides the same response to all viewers. Only one request at a time holds the lock. It makes a new response if the last
// one is too old. The first request starts the observer, and the observer is stopped after some time without requests.
type responseCache struct {
	observer    observer
	warmup      time.Duration // time of observation before the first response
	idleTimeout time.Duration // time after the last request until the observer is stopped

	lock chan struct{} // holds an element while a request holds the lock, which guards the following fields

	started    time.Time // zero while the observer is stopped
	body       []byte    // in JSON
	expiresAt  time.Time // end of the time for which the response is used
	timer      *time.Timer
	generation int // how often the lock was taken
}

func newResponseCache(o observer, first, idle time.Duration) *responseCache {
	return &responseCache{observer: o, warmup: first, idleTimeout: idle, lock: make(chan struct{}, 1)}
}

// get returns the current response, or a new one if that is too old. If derive is not nil, get returns its result instead. derive may
// use the observer.
func (s *responseCache) get(ctx context.Context, derive func() any) ([]byte, error) {
	select {
	case s.lock <- struct{}{}:
		defer s.unlock()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if err := s.refresh(ctx); err != nil {
		return nil, err
	}
	if derive != nil {
		return json.Marshal(derive())
	}
	return s.body, nil
}

// refresh makes a new response if the last one is too old.
func (s *responseCache) refresh(ctx context.Context) error {
	if s.started.IsZero() {
		s.observer.start()
		s.started = time.Now()
	}
	if time.Now().Before(s.expiresAt) {
		return nil
	}
	if err := sleep(ctx, s.warmup-time.Since(s.started)); err != nil {
		return err
	}
	began := time.Now()
	resp, fresh, err := s.observer.poll(ctx)
	if err != nil {
		return err
	}
	encoded, err := json.Marshal(resp)
	if err != nil {
		return err
	}
	s.body, s.expiresAt = encoded, began.Add(fresh)
	return nil
}

// unlock releases the lock, and schedules the end of the observer in case no other request follows.
func (s *responseCache) unlock() {
	if s.timer != nil {
		s.timer.Stop()
	}
	s.generation++
	last := s.generation
	s.timer = time.AfterFunc(s.idleTimeout, func() { s.stopIfIdle(last) })
	<-s.lock
}

// stopIfIdle stops the observer, unless the lock was taken again after generation last, or is held now. In these cases, a later
// call stops it.
func (s *responseCache) stopIfIdle(last int) {
	select {
	case s.lock <- struct{}{}:
		if s.generation == last {
			s.observer.stop()
			s.started, s.body, s.expiresAt = time.Time{}, nil, time.Time{}
		}
		<-s.lock
	default:
	}
}

func sleep(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return nil
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
