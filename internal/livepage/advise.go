package livepage

import (
	"context"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/advice"
)

const (
	// adviceWarmup is the minimum time of observation for advice. Earlier requests wait.
	adviceWarmup = 5 * time.Second
	// adviceTTL is the minimum time for which the same advice is returned.
	adviceTTL = 10 * time.Second
	// adviceIdleTimeout is the time without a request after which the observation ends. The page sends a request as soon as its advice
	// expires.
	adviceIdleTimeout = 30 * time.Second
)

// adviceObserver suggests changes to settings.
type adviceObserver struct {
	producer *omnibus.Producer
	observer *advice.Observer // nil while stopped
}

func newAdviceCache(p *omnibus.Producer) *responseCache {
	return newResponseCache(&adviceObserver{producer: p}, adviceWarmup, adviceIdleTimeout)
}

func (a *adviceObserver) start() { a.observer = advice.Observe(a.producer) }

func (a *adviceObserver) stop() {
	a.observer.Stop()
	a.observer = nil
}

func (a *adviceObserver) poll(context.Context) (any, time.Duration, error) {
	began := time.Now()
	list := append([]advice.Advice{}, a.observer.Advice()...) // an empty list must be [] in JSON, not null
	return list, max(adviceTTL, pollCostFactor*time.Since(began)), nil
}
