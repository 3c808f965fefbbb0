package health

import (
	"context"
	"errors"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

const (
	// pingTimeout is how long all brokers must be silent for an outage.
	pingTimeout = 5 * time.Second
	// loginPause is the pause after a rejected login, so that the account is not locked.
	loginPause = time.Minute
)

// probe finds outages. It sends requests only after a sign of one, so an idle producer stays silent. The zero value is ready, and
// is for one goroutine.
type probe struct {
	failures            int64     // closed connections and failed metadata requests at the last check
	signAt              time.Time // when that number last changed; only a later response clears the cluster
	err                 error     // of the last ping
	downSince, failedAt time.Time
}

// check returns why no broker responds, or nil. stats are the current ones of p. It may block for some seconds.
func (c *probe) check(ctx context.Context, p *omnibus.Producer, stats *omnibus.Stats) error {
	if n := stats.ConnectionsClosed + stats.MetadataFailures; n != c.failures {
		c.failures = n
		c.signAt = time.Now()
	}
	if stats.LastAnswer.After(c.failedAt) {
		c.err = nil
	}

	recordsWait := stats.Pending > 0 || len(stats.TopicWaits) > 0
	isSuspected := c.err != nil || recordsWait || !stats.LastAnswer.After(c.signAt)
	isLoginPaused := broker.IsPermanent(c.err) && time.Since(c.failedAt) < loginPause
	if isSuspected && !isLoginPaused {
		c.ping(ctx, p)
	}
	return c.err
}

// ping asks the cluster, and records the result.
func (c *probe) ping(ctx context.Context, p *omnibus.Producer) {
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()

	switch err := p.Ping(ctx); {
	case errors.Is(err, omnibus.ErrClosed): // says nothing about the cluster
	case err == nil || p.Stats().LastAnswer.After(began):
		c.err = nil
	default:
		if c.err == nil {
			c.downSince = began
		}
		c.err = err
		c.failedAt = time.Now()
	}
}
