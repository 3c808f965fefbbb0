package service

import (
	"context"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/outage"
)

// find returns the troubles that exist now, and whether there is a producer to ask.
func (w *watcher) find(ctx context.Context, state State) (found findings, known bool) {
	found = make(findings)
	for kind, err := range map[string]error{kindJournal: state.JournalErr, kindDatabase: state.DatabaseErr, kindSource: state.SourceErr} {
		if err != nil {
			found[troubleKey{kind: kind}] = err.Error()
		}
	}
	if state.JournalErr == nil {
		for topic, err := range state.Refusals {
			found[troubleKey{kindJournal, topic}] = err.Error()
		}
	}
	if state.Producer == nil {
		w.cluster = outage.Probe{}
		return found, false
	}
	stats := state.Producer.Stats()
	if err := w.cluster.Check(ctx, state.Producer, &stats); err != nil {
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
