package forwarder

import (
	"context"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// Retention counts from a record's timestamp, so the wait in the queue counts too. Brokers acknowledge a record that is past its
// topic's retention, and delete it at their next check.
const (
	expiredWarning = "records were older than the topic's retention.ms when Kafka received them, so it may delete them within minutes: " +
		"raise retention.ms now, and set message.timestamp.type=LogAppendTime for later outages"
	retentionUnknownWarning = "cannot read the topic's retention.ms: if the records that Kafka has just received are older than that, " +
		"it may delete them within minutes"

	// retentionCheckAge is the age up to which records are not compared with the retention. It is also how long a topic's retention
	// is cached, and the minimum time between its warnings.
	retentionCheckAge     = time.Minute
	retentionCheckTimeout = 5 * time.Second
)

// retentionChecks has the state of the topics that have received old records.
type retentionChecks struct {
	requests sync.WaitGroup
	mu       sync.Mutex
	topics   map[string]*retentionCheck
}

type retentionCheck struct {
	requestedAt time.Time
	retention   time.Duration // 0 if there is no limit, or no response yet
	oldest      time.Duration // the greatest age since the request
	warned      bool          // since the request
	failed      bool          // a request has failed, which is logged once
}

// checkRetention warns if acknowledged records of this age are past their topic's retention. It does not block.
func (f *Forwarder) checkRetention(topic string, age time.Duration) {
	if age <= retentionCheckAge {
		return
	}
	f.retention.mu.Lock()
	defer f.retention.mu.Unlock()
	c := f.retention.topics[topic]
	if c == nil || time.Since(c.requestedAt) > retentionCheckAge {
		c = &retentionCheck{requestedAt: time.Now(), failed: c != nil && c.failed}
		f.retention.topics[topic] = c
		f.retention.requests.Go(func() { f.requestRetention(topic, c) })
	}
	c.oldest = max(c.oldest, age)
	f.warnIfExpiredLocked(topic, c)
}

func (f *Forwarder) requestRetention(topic string, c *retentionCheck) {
	ctx, cancel := context.WithTimeout(f.ctx, retentionCheckTimeout)
	defer cancel()
	settings, err := f.Pipeline().TopicSettings(ctx, topic, timestamp.RetentionSettings())
	f.retention.mu.Lock()
	defer f.retention.mu.Unlock()
	if err != nil && !c.failed {
		c.failed = true
		f.Logger.Warn("topic "+topic+": "+retentionUnknownWarning, "age", c.oldest.Round(time.Second), "error", err)
	}
	c.retention = timestamp.Retention(settings)
	f.warnIfExpiredLocked(topic, c)
}

func (f *Forwarder) warnIfExpiredLocked(topic string, c *retentionCheck) {
	if c.retention > 0 && c.oldest > c.retention && !c.warned {
		c.warned = true
		// The log's rate limit is per message, so one topic cannot hide another.
		f.Logger.Error("topic "+topic+": "+expiredWarning, "age", c.oldest.Round(time.Second), "retention", c.retention)
	}
}
