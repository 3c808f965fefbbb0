package live

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/outage"
)

// clusterCheck looks for an outage, which an idle producer would not notice for minutes. It works in the background, because a
// sample must not wait for a broker.
type clusterCheck struct {
	producer *omnibus.Producer
	began    time.Time    // of the last check
	probe    outage.Probe // belongs to the running check
	running  atomic.Bool
	result   atomic.Pointer[checkResult]
}

type checkResult struct {
	err error
	at  time.Time
}

// refresh starts a check, unless the last one is running or is less than a second old.
func (c *clusterCheck) refresh(stats omnibus.Stats) {
	if time.Since(c.began) < time.Second || c.running.Swap(true) {
		return
	}
	c.began = time.Now()
	go func() {
		defer c.running.Store(false)
		err := c.probe.Check(context.Background(), c.producer, &stats)
		c.result.Store(&checkResult{err, time.Now()})
	}()
}

// err returns why no broker responded to the last check, or nil if one has responded since.
func (c *clusterCheck) err(lastAnswer time.Time) error {
	if r := c.result.Load(); r != nil && !lastAnswer.After(r.at) {
		return r.err
	}
	return nil
}
