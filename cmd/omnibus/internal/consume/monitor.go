package consume

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
)

const (
	// clusterTimeout is how long the cluster may be silent. It is longer than the restart of a broker, so that a waiting
	// command need not be started again.
	clusterTimeout = time.Minute
	// attachedTimeout replaces clusterTimeout if another process runs the embedded broker. It can be short: when that
	// process ends, the command connects to its successor or starts the broker itself.
	attachedTimeout = time.Second
)

// clusterMonitor ends the reading when the cluster is gone. Package fetch would retry forever. The monitor is notified of failed
// connections and of responses. Both are frequent during a reading.
type clusterMonitor struct {
	timeout  time.Duration
	attached bool
	end      context.CancelCauseFunc

	mu struct {
		sync.Mutex
		failingSince time.Time // time of the first failure since the last response; zero if there is none
		lastErr      error     // the last failure
	}
}

// watchCluster returns a context that is canceled when the cluster is gone.
func watchCluster(ctx context.Context, target *connect.Target) (context.Context, *clusterMonitor) {
	ctx, end := context.WithCancelCause(ctx)
	w := &clusterMonitor{timeout: clusterTimeout, attached: target.Attached, end: end}
	if w.attached {
		w.timeout = attachedTimeout
	}
	return ctx, w
}

// stop stops the monitor.
func (w *clusterMonitor) stop() { w.end(nil) }

// OnBrokerConnect is called by kgo after each connection attempt.
func (w *clusterMonitor) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err != nil {
		w.recordFailure(err, time.Now())
	}
}

// OnBrokerE2E is called by kgo after each response, and after each request without a response.
func (w *clusterMonitor) OnBrokerE2E(_ kgo.BrokerMetadata, _ int16, e2e kgo.BrokerE2E) {
	if e2e.Err() != nil {
		return // kgo will connect again and call OnBrokerConnect
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mu.failingSince, w.mu.lastErr = time.Time{}, nil
}

func (w *clusterMonitor) recordFailure(err error, now time.Time) {
	w.mu.Lock()
	w.mu.lastErr = err
	if w.mu.failingSince.IsZero() {
		w.mu.failingSince = now
	}
	silent := now.Sub(w.mu.failingSince)
	w.mu.Unlock()
	if silent < w.timeout {
		return
	}
	if w.attached {
		w.end(fmt.Errorf("the broker's process has exited: run the command again; the records that it wrote are still there (%w)", err))
		return
	}
	w.end(fmt.Errorf("no broker has responded for %v: %w", silent.Round(time.Second), err))
}

// addLastError adds the last connection error to an error that only reports a timeout.
func (w *clusterMonitor) addLastError(err error) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.mu.lastErr == nil {
		return err
	}
	return fmt.Errorf("%w: %w", err, w.mu.lastErr)
}
