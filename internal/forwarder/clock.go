package forwarder

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

const wrongClock = "brokers reject timestamps that were taken from this machine's clock, so the records wait and are sent with " +
	"the current time; if this repeats, compare the clock with the brokers'"

// clock keeps records from being refused for a timestamp that the journal gave them.
type clock struct {
	// given is set if records may have timestamps that were not taken from this machine's clock.
	given atomic.Bool
	// The timestamps of records before this position were taken before a broker rejected one. The forwarder's goroutine owns it.
	staleBefore uint64
}

// atFault reports whether an error is a broker's rejection of the clock's time.
func (c *clock) atFault(err error) bool {
	return errors.Is(err, kerr.InvalidTimestamp) && !c.given.Load()
}

// timestamp returns the time with which a stored record is sent.
func (c *clock) timestamp(millis int64, position uint64) time.Time {
	if position < c.staleBefore && !c.given.Load() {
		return time.Now()
	}
	return time.UnixMilli(millis)
}

// TimestampGiven must be called before a record with a timestamp of its own is added to the queue.
func (f *Forwarder) TimestampGiven() {
	if !f.clock.given.Load() {
		f.clock.given.Store(true)
		f.checkpointer.Load().SaveSoon()
	}
}
