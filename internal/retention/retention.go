// Package retention finds records that have waited for longer than their topic keeps them. Retention counts from a record's timestamp.
// Brokers acknowledge a record that is past it, and delete the record at their next check.
package retention

import (
	"context"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

const (
	// AgeMin is the age up to which records are not compared with the retention, and the minimum time between two reports of a topic.
	AgeMin = time.Minute
	// Timeout limits a round of requests. It is also the minimum time between two rounds.
	Timeout = 5 * time.Second
)

// Checker compares the age of delivered records with their topic's retention, in the background.
type Checker struct {
	// Expired reports that a topic got records of an age beyond its retention.
	Expired func(topic string, age, retention time.Duration)
	// Unknown reports that a topic's settings cannot be read, once until they were.
	Unknown func(topic string, age time.Duration, err error)

	mu struct {
		sync.Mutex
		oldest map[string]time.Duration // by topic, since the last round
		wake   chan struct{}
	}
	// These belong to the goroutine of Start.
	reportedAt   map[string]time.Time
	unknownSince map[string]time.Time
}

// Settings returns a topic's settings, at least timestamp.RetentionSettings.
type Settings func(ctx context.Context, topic string) (map[string]string, error)

// Add records the age of delivered records. It does not block.
func (c *Checker) Add(topic string, age time.Duration) {
	if age <= AgeMin {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.oldest == nil {
		c.mu.oldest = make(map[string]time.Duration)
	}
	c.mu.oldest[topic] = max(c.mu.oldest[topic], age)
	select {
	case c.mu.wake <- struct{}{}:
	default:
	}
}

// Start compares the ages as they are added. stop compares them a last time, and waits for that. Start may be called again after it.
func (c *Checker) Start(ctx context.Context, settings Settings) (stop func()) {
	if c.reportedAt == nil {
		c.reportedAt, c.unknownSince = make(map[string]time.Time), make(map[string]time.Time)
	}
	wake, finish := make(chan struct{}, 1), make(chan struct{})
	c.mu.Lock()
	if c.mu.wake = wake; len(c.mu.oldest) > 0 {
		wake <- struct{}{}
	}
	c.mu.Unlock()
	var running sync.WaitGroup
	running.Go(func() {
		defer c.compare(ctx, settings)
		for {
			select {
			case <-wake:
			case <-finish:
				return
			}
			c.compare(ctx, settings)
			select {
			case <-time.After(Timeout):
			case <-finish:
				return
			}
		}
	})
	return sync.OnceFunc(func() {
		close(finish)
		running.Wait()
	})
}

// compare is one round.
func (c *Checker) compare(ctx context.Context, settings Settings) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	c.mu.Lock()
	oldest := c.mu.oldest
	c.mu.oldest = nil
	c.mu.Unlock()
	for topic, age := range oldest {
		if time.Since(c.reportedAt[topic]) < AgeMin {
			continue
		}
		values, err := settings(ctx, topic)
		if err != nil {
			if c.unknownSince[topic].IsZero() {
				c.unknownSince[topic] = time.Now()
				c.Unknown(topic, age.Round(time.Second), err)
			}
			if time.Since(c.unknownSince[topic]) < AgeMin { // after an outage, the first requests often fail
				c.Add(topic, age)
			}
			continue
		}
		delete(c.unknownSince, topic)
		if retention := timestamp.Retention(values); retention > 0 && age > retention {
			c.reportedAt[topic] = time.Now()
			c.Expired(topic, age.Round(time.Second), retention)
		}
	}
}
