package forwarder

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/internal/journal"
)

const wrongClockWarning = "brokers reject timestamps from this machine's clock, so the records wait and will be sent with the current time; " +
	"either they have waited longer than the topic's message.timestamp.before.max.ms, or the clock differs from the brokers'"

// timestampAdjuster keeps records from being rejected for a timestamp that the journal gave them.
type timestampAdjuster struct {
	// given is set if records may have timestamps that were not taken from this machine's clock.
	given atomic.Bool
	// staleBefore has a position for each topic that has rejected a timestamp. Earlier records got theirs before that. The
	// forwarder's goroutine owns it.
	staleBefore map[string]uint64
}

// isTimestampRejection reports whether an error is a broker's rejection of the clock's time.
func (c *timestampAdjuster) isTimestampRejection(err error) bool {
	return errors.Is(err, kerr.InvalidTimestamp) && !c.given.Load()
}

// markStale has the records of a topic before a position sent with the current time. It reports whether the topic is marked for the first time.
func (c *timestampAdjuster) markStale(topic string, before uint64) (first bool) {
	if c.staleBefore == nil {
		c.staleBefore = make(map[string]uint64)
	}
	first = c.staleBefore[topic] == 0
	c.staleBefore[topic] = before
	return first
}

// sendTimestamp returns the time with which a stored record is sent.
func (c *timestampAdjuster) sendTimestamp(r *journal.Record, position uint64) time.Time {
	if position < c.staleBefore[r.Topic] && !c.given.Load() {
		return time.Now()
	}
	return time.UnixMilli(r.Timestamp)
}

// MarkUserTimestamp must be called before a record with a timestamp of its own is added to the queue.
func (f *Forwarder) MarkUserTimestamp() {
	if !f.clock.given.Load() {
		f.disk.MarkOwnTimestamps() // first, because other callers append once given is set
		f.clock.given.Store(true)
	}
}
