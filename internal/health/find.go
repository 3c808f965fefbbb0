package health

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/omnibus-kafka/omnibus"
)

const (
	// inputTroubleTime is how long rejected input stays a trouble.
	inputTroubleTime = 30 * time.Second
	// A broker is silent if a request has waited for silentAfter, and for silentFactor times as long as its requests do on average.
	silentAfter  = 2 * time.Second
	silentFactor = 3
	// filesMax limits the troubles of the kind File. Each is a line of the log and a series of a metric.
	filesMax = 100
)

// The reasons of conditions that have no error. Those about input do not quote it, because /health has no login.
var (
	errSilent        = errors.New("the broker has not responded")
	errUnsentFile    = errors.New("it cannot be read to its end; the log has the cause")
	errRejectedInput = errors.New("the log has the places and the reasons")

	waitErrors = map[string]error{
		"leader":      omnibus.ErrNoLeader,
		"halted":      omnibus.ErrHalted,
		"producer id": errors.New("the cluster has not assigned a producer id yet"),
		"recovery":    errors.New("a response was lost, and the leader has not said yet which records it has"),
	}
)

// conditions has the reason for each condition that exists now.
type conditions map[Subject]error

// add adds a condition, unless err is nil.
func (c conditions) add(s Subject, err error) {
	if err != nil {
		c[s] = err
	}
}

func (c conditions) has(kind Kind) bool {
	for s := range c {
		if s.Kind == kind {
			return true
		}
	}
	return false
}

// finder finds conditions. One goroutine at a time uses it.
type finder struct {
	cluster probe
	brokers map[int32]omnibus.BrokerStats // of the last look

	rejectedInput int64
	rejectedAt    time.Time // when that last grew
}

// find returns the conditions that exist now. It may wait some seconds for the cluster.
func (f *finder) find(ctx context.Context, state *State) conditions {
	found := make(conditions)
	f.findInState(found, state)

	if state.Producer == nil {
		f.cluster = probe{downSince: time.Now()}
		found.add(Subject{Kind: Cluster}, state.ClusterErr)
		return found
	}
	stats := state.Producer.Stats()
	found.add(Subject{Kind: Cluster}, f.cluster.check(ctx, state.Producer, &stats))

	for _, wait := range stats.TopicWaits {
		found.add(Subject{Kind: Topic, Topic: wait.Topic}, wait.Err)
	}
	if stats.Pending > 0 {
		snapshot, _ := state.Producer.Snapshot(ctx) // a closed producer has no partitions
		f.findInSnapshot(found, &snapshot, state.Producer.Stats().Brokers)
	}
	findInJournal(found, &stats)
	return found
}

func (f *finder) findInState(found conditions, state *State) {
	found.add(Subject{Kind: Journal}, state.JournalErr)
	found.add(Subject{Kind: Database}, state.DatabaseErr)
	found.add(Subject{Kind: Source}, state.SourceErr)
	found.add(Subject{Kind: Registry}, state.RegistryErr)

	if state.JournalErr == nil {
		for topic, err := range state.Refusals {
			found.add(Subject{Kind: Journal, Topic: topic}, err)
		}
	}
	for _, path := range state.UnsentFiles[:min(len(state.UnsentFiles), filesMax)] {
		found.add(Subject{Kind: File, File: path}, errUnsentFile)
	}

	if state.RejectedInput > f.rejectedInput {
		f.rejectedAt = time.Now()
	}
	f.rejectedInput = state.RejectedInput // it begins at 0 again if a command restarts its run
	if time.Since(f.rejectedAt) < inputTroubleTime {
		found.add(Subject{Kind: Input}, errRejectedInput)
	}
}

// findInSnapshot blames the leader of each partition that waits, or else its topic.
func (f *finder) findInSnapshot(found conditions, snapshot *omnibus.Snapshot, brokers map[int32]omnibus.BrokerStats) {
	failures := make(map[int32]error)
	for _, b := range snapshot.Brokers {
		failures[b.ID] = brokerFailure(&b, brokers[b.ID], f.brokers[b.ID])
	}
	f.brokers = brokers

	for _, p := range snapshot.Partitions {
		if p.Age < CheckInterval { // a busy topic always has some partition in a short wait or a retry
			continue
		}

		if err := failures[p.Leader]; err != nil {
			found.add(Subject{Kind: Broker, Broker: strconv.Itoa(int(p.Leader))}, err)
		} else {
			found.add(Subject{Kind: Topic, Topic: p.Topic}, cmp.Or(p.Err, waitErrors[p.Wait]))
		}
	}
}

// brokerFailure returns why a broker takes no records, or nil. before are its statistics of the last look.
func brokerFailure(b *omnibus.BrokerSnapshot, now, before omnibus.BrokerStats) error {
	if b.State != "connected" {
		return b.Err
	}

	hasResponded := now.Requests != before.Requests
	if hasResponded || len(b.Requests) == 0 || b.Throttled > 0 {
		return nil
	}
	age := b.Requests[0].Age
	if age < max(silentAfter, silentFactor*now.RequestLatency.Mean()) {
		return nil
	}
	return fmt.Errorf("%w for %v: check %s and the network to it", errSilent, age.Round(time.Second), b.Address)
}

// findInJournal must be the last step, because the journal's reasons replace others, or depend on them.
func findInJournal(found conditions, stats *omnibus.Stats) {
	for _, wait := range stats.JournalWaits {
		topic := Subject{Kind: Topic, Topic: wait.Topic}
		if wait.InDoubt {
			delete(found, topic)
			topic.Kind = Doubt
		}
		found.add(topic, wait.Err)
	}

	if found[Subject{Kind: Journal}] == nil {
		for _, full := range stats.JournalFull {
			found.add(Subject{Kind: Journal, Topic: full.Topic}, full.Err)
		}
	}

	isExplained := found.has(Broker) || found.has(Topic) || found.has(Doubt)
	if !isExplained {
		found.add(Subject{Kind: Sending}, stats.JournalErr)
	}
}
