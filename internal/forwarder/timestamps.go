package forwarder

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

const wrongClockWarning = "brokers reject timestamps from this machine's clock, so the records wait and will be sent with the current time; " +
	"if this repeats, compare the clock with the brokers'"

// timestampAdjuster keeps records from being rejected for a timestamp that the journal gave them.
type timestampAdjuster struct {
	// given is set if records may have timestamps that were not taken from this machine's clock.
	given atomic.Bool
	// The timestamps of records before this position were taken before a broker rejected one. The forwarder's goroutine owns it.
	staleBefore uint64
}

// isTimestampRejection reports whether an error is a broker's rejection of the clock's time.
func (c *timestampAdjuster) isTimestampRejection(err error) bool {
	return errors.Is(err, kerr.InvalidTimestamp) && !c.given.Load()
}

// sendTimestamp returns the time with which a stored record is sent.
func (c *timestampAdjuster) sendTimestamp(millis int64, position uint64) time.Time {
	if position < c.staleBefore && !c.given.Load() {
		return time.Now()
	}
	return time.UnixMilli(millis)
}

// MarkUserTimestamp must be called before a record with a timestamp of its own is added to the queue.
func (f *Forwarder) MarkUserTimestamp() {
	if !f.clock.given.Load() {
		f.disk.MarkOwnTimestamps() // first, because other callers append once given is set
		f.clock.given.Store(true)
	}
}
