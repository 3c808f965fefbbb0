package produce

import (
	"context"
	"fmt"
	"sync"
	"time"
)

const (
	// copyWatchInterval is how often a copy looks whether it can still end by itself.
	copyWatchInterval = 200 * time.Millisecond
	// stalledAfter is how long the journal may wait without progress after a topic has failed, and all others were read.
	stalledAfter = 5 * time.Second
)

// startWatching fails the topics whose records would wait for ever, and gives up the run when nothing else is left. The watch outlasts
// the reading, whose context it gets.
func (t *topicSource) startWatching(reading context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(reading))

	var watching sync.WaitGroup
	watching.Go(func() {
		defer t.to.factory.Recover()
		t.job.WatchTargets(ctx)
	})
	watching.Go(func() {
		defer t.to.factory.Recover()
		if t.awaitHopeless(ctx, reading) {
			t.ledger.giveUp(errGivenUp)
		}
	})

	return func() {
		cancel()
		watching.Wait()
	}
}

// awaitHopeless reports whether only failed topics have records left, or false when ctx ends.
func (t *topicSource) awaitHopeless(ctx, reading context.Context) bool {
	ticker := time.NewTicker(copyWatchInterval)
	defer ticker.Stop()

	var stall stall
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return false
		}

		if !t.config.Follow { // a service reports the doubt, and waits
			t.failDoubts()
		}
		if !t.job.HasTargets() {
			return true
		}
		if reading.Err() != nil && len(t.job.Failures()) > 0 && stall.hasLasted(t.output.waiting()) {
			return true
		}
	}
}

func (t *topicSource) failDoubts() {
	for topic, doubt := range t.output.doubts() {
		t.job.FailTarget(topic, fmt.Errorf("target %s: in doubt: %w", topic, doubt))
	}
}

// stall tells whether a number of waiting records has stopped falling.
type stall struct {
	waiting int64
	since   time.Time
}

func (s *stall) hasLasted(waiting int64) bool {
	if waiting != s.waiting {
		s.waiting = waiting
		s.since = time.Now()
	}
	return waiting > 0 && time.Since(s.since) >= stalledAfter
}
