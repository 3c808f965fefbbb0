package service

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

// find returns the troubles that exist now, and whether there is a producer to ask.
func (w *watcher) find(ctx context.Context, state State) (found findings, known bool) {
	found = make(findings)
	for kind, err := range map[string]error{kindJournal: state.JournalErr, kindDatabase: state.DatabaseErr} {
		if err != nil {
			found[troubleKey{kind: kind}] = err.Error()
		}
	}
	if state.Producer == nil {
		w.cluster = clusterProbe{}
		return found, false
	}
	stats := state.Producer.Stats()
	if err := w.cluster.check(ctx, state.Producer, &stats); err != nil {
		found[troubleKey{kind: kindCluster}] = err.Error()
	}
	topics := waitingTopics(ctx, state.Producer, &stats)
	for _, wait := range stats.JournalWaits {
		if topics[wait.Topic] = wait.Trouble; wait.InDoubt {
			found[troubleKey{kindDoubt, wait.Topic}] = wait.Trouble
		}
	}
	for topic, reason := range topics {
		if _, inDoubt := found[troubleKey{kindDoubt, topic}]; !inDoubt {
			found[troubleKey{kindTopic, topic}] = reason
		}
	}
	if len(topics) == 0 && stats.JournalTrouble != "" {
		found[troubleKey{kind: kindSending}] = stats.JournalTrouble
	}
	return found, true
}

// waitingTopics returns the reason for each topic that lacks its metadata, or has a partition whose last attempt failed.
func waitingTopics(ctx context.Context, p *omnibus.Producer, stats *omnibus.Stats) map[string]string {
	topics := make(map[string]string)
	for _, wait := range stats.TopicWaits {
		topics[wait.Topic] = wait.Trouble
	}
	if stats.Pending > 0 {
		snapshot, _ := p.Snapshot(ctx) // a closed producer has no partitions
		for _, partition := range snapshot.Partitions {
			if partition.Trouble != "" {
				topics[partition.Topic] = partition.Trouble
			}
		}
	}
	return topics
}

// clusterProbe finds outages. It sends requests only after a sign of one, so an idle service stays silent.
type clusterProbe struct {
	failures            int64 // closed connections and failed metadata requests at the last check
	err                 error // of the last ping
	downSince, failedAt time.Time
}

// check returns why no broker responds, or nil.
func (c *clusterProbe) check(ctx context.Context, p *omnibus.Producer, stats *omnibus.Stats) error {
	before := c.failures
	c.failures = stats.ConnectionsClosed + stats.MetadataFailures
	if stats.LastAnswer.After(c.failedAt) {
		c.err = nil
	}
	suspected := c.err != nil || c.failures != before || stats.Pending > 0 || len(stats.TopicWaits) > 0 || stats.LastAnswer.IsZero()
	if !suspected || broker.IsPermanent(c.err) && time.Since(c.failedAt) < loginPause {
		return c.err
	}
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
		c.err, c.failedAt = err, time.Now()
	}
	return c.err
}
