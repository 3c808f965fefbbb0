package forwarder

import (
	"context"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// Retention counts from a record's timestamp, so the wait in the source counts too. Brokers acknowledge a record that is past its
// topic's retention, and delete it at their next check.
const (
	expiredWarning = "records were older than the topic's retention.ms when their delivery was confirmed, so Kafka may delete them " +
		"within minutes: raise retention.ms now, and set message.timestamp.type=LogAppendTime for later outages"
	retentionUnknownWarning = "cannot read the topic's retention.ms: if the records that Kafka has just received are older than that, " +
		"it may delete them within minutes"

	// retentionCheckAge is the age up to which records are not compared with the retention, and the minimum time between two
	// warnings of a topic.
	retentionCheckAge = time.Minute
	// retentionCheckPause is the minimum time between two rounds of requests, and the timeout of a round.
	retentionCheckPause = 5 * time.Second
)

// retentionChecker compares the age of records with their topic's retention, once they are acknowledged or a restart has found them in Kafka.
type retentionChecker struct {
	wake chan struct{}
	mu   struct {
		sync.Mutex
		oldest map[string]time.Duration // by topic, since the last round
	}
	// These belong to the goroutine of checkRetention.
	warnedAt map[string]time.Time
	unknown  map[string]time.Time // since when a topic's retention cannot be read
}

func newRetentionChecker() *retentionChecker {
	c := &retentionChecker{wake: make(chan struct{}, 1), warnedAt: make(map[string]time.Time), unknown: make(map[string]time.Time)}
	c.mu.oldest = make(map[string]time.Duration)
	return c
}

// add records the age of delivered records. It does not block.
func (c *retentionChecker) add(topic string, age time.Duration) {
	if age <= retentionCheckAge {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.oldest[topic] = max(c.mu.oldest[topic], age)
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

func (c *retentionChecker) take() map[string]time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	oldest := c.mu.oldest
	c.mu.oldest = make(map[string]time.Duration)
	return oldest
}

// checkRetention compares the ages as they are added, and a last time when finish is closed.
func (s *session) checkRetention(ctx context.Context, finish <-chan struct{}) {
	defer s.compareWithRetention(ctx)
	for {
		select {
		case <-s.retention.wake:
		case <-finish:
			return
		}
		s.compareWithRetention(ctx)
		select {
		case <-time.After(retentionCheckPause):
		case <-finish:
			return
		}
	}
}

// compareWithRetention is one round. Its messages name the topic, because the log's rate limit is per message.
func (s *session) compareWithRetention(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, retentionCheckPause)
	defer cancel()
	c := s.retention
	for topic, age := range c.take() {
		if time.Since(c.warnedAt[topic]) < retentionCheckAge {
			continue
		}
		settings, err := s.pipeline.TopicSettings(ctx, topic, timestamp.RetentionSettings())
		if err != nil {
			if c.unknown[topic].IsZero() {
				c.unknown[topic] = time.Now()
				s.Logger.Warn("topic "+topic+": "+retentionUnknownWarning, "age", age.Round(time.Second), "error", err)
			}
			if time.Since(c.unknown[topic]) < retentionCheckAge { // after an outage, the first requests often fail
				c.add(topic, age)
			}
			continue
		}
		delete(c.unknown, topic)
		if retention := timestamp.Retention(settings); retention > 0 && age > retention {
			c.warnedAt[topic] = time.Now()
			s.Logger.Error("topic "+topic+": "+expiredWarning, "age", age.Round(time.Second), "retention", retention)
		}
	}
}
