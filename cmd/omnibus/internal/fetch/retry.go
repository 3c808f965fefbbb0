package fetch

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

const (
	// pauseMin and pauseMax limit the pause after a failed attempt.
	pauseMin = 50 * time.Millisecond
	pauseMax = 2 * time.Second
	// noticeAfter is how long a trouble lasts before it is reported. Elections take less.
	noticeAfter = 5 * time.Second
)

// Trouble is why requests fail at the moment.
type Trouble struct {
	// Topic is empty if the request is not about one.
	Topic string
	Err   error
	Since time.Time
}

// troubles has the trouble of each endurance that has one.
type troubles struct {
	sync.Mutex
	current map[*endurance]Trouble
}

// Troubles returns the current troubles, in no order.
func (c *Cluster) Troubles() []Trouble {
	c.troubles.Lock()
	defer c.troubles.Unlock()
	return slices.Collect(maps.Values(c.troubles.current))
}

// endurance is the attempts at one thing.
type endurance struct {
	cluster    *Cluster
	topic      string
	hasTrouble bool
	isNotified bool
}

// endure records a trouble that began at a time. It returns an error if the patience is used up.
func (e *endurance) endure(err error, since time.Time) error {
	c := e.cluster
	lasted := time.Since(since)
	if c.Patience > 0 && lasted >= c.Patience {
		return fmt.Errorf("it was not available for %s: %w", cli.FormatDuration(lasted.Round(time.Second)), err)
	}

	e.record(Trouble{Topic: e.topic, Err: err, Since: since})
	if lasted >= noticeAfter && !e.isNotified && c.Notify != nil {
		e.isNotified = true
		c.Notify(e.topic, err)
	}
	return nil
}

func (e *endurance) record(trouble Trouble) {
	t := &e.cluster.troubles
	t.Lock()
	defer t.Unlock()
	if t.current == nil {
		t.current = make(map[*endurance]Trouble)
	}
	t.current[e] = trouble
	e.hasTrouble = true
}

// end forgets the trouble, if there is one.
func (e *endurance) end() {
	if !e.hasTrouble {
		return
	}
	e.hasTrouble = false
	e.isNotified = false

	t := &e.cluster.troubles
	t.Lock()
	defer t.Unlock()
	delete(t.current, e)
}

// retry calls attempt until it succeeds, or its error is final.
func (c *Cluster) retry(ctx context.Context, topic string, attempt func() error) error {
	attempts := &endurance{cluster: c, topic: topic}
	defer attempts.end()

	since := time.Now()
	for {
		err := attempt()
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err == nil {
			c.hasLoggedIn.Store(true)
			return nil
		}
		if c.isPermanent(err) {
			return err
		}
		if err := attempts.endure(err, since); err != nil {
			return err
		}

		select {
		case <-time.After(pauseAfter(since)):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// isPermanent reports whether another attempt would fail in the same way.
func (c *Cluster) isPermanent(err error) bool {
	if errors.Is(err, kerr.SaslAuthenticationFailed) { // a secret that was right has changed, and the next attempt may have the new one
		return !c.hasLoggedIn.Load()
	}
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return !code.Retriable && code != kerr.UnknownServerError
	}
	return errors.Is(err, ErrMissing) || errors.As(err, new(*tls.CertificateVerificationError))
}

// pauseAfter returns the pause before the next attempt of something that has failed since a time.
func pauseAfter(since time.Time) time.Duration {
	return min(max(time.Since(since)/4, pauseMin), pauseMax)
}
